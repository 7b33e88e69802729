/// A few words and what each stands for, asked about every word of a text: a Dictionary's hashing would take longer than stemming.
struct Vocabulary<Meaning: Sendable>: Sendable {
  private let entries: [(word: [UInt8], meaning: Meaning)]
  /// By hash, the place of an entry + 1; most are 0.
  private var slots: [UInt16]

  init(_ entries: [(word: [UInt8], meaning: Meaning)]) {
    self.entries = entries
    slots = Array(repeating: 0, count: 8 << (Int.bitWidth - entries.count.leadingZeroBitCount))
    for (place, entry) in entries.enumerated() { slots[slot(of: entry.word)] = UInt16(place + 1) }
  }

  subscript(word: [UInt8]) -> Meaning? {
    let number = Int(slots[slot(of: word)])
    return number == 0 ? nil : entries[number - 1].meaning
  }

  /// Where it is, or would be.
  private func slot(of word: [UInt8]) -> Int {
    var slot = Int(truncatingIfNeeded: Bytes.with(word) { ValueOrder.hash($0) }) & (slots.count - 1)
    while slots[slot] != 0, entries[Int(slots[slot]) - 1].word != word { slot = (slot + 1) & (slots.count - 1) }
    return slot
  }
}

extension Vocabulary<Void> {
  /// - Parameter text: words with blanks between them.
  init(_ text: String) { self.init(text.split(separator: " ").map { ([UInt8]($0.utf8), ()) }) }

  func contains(_ word: [UInt8]) -> Bool { self[word] != nil }
}
