/// What some words of ASCII letters mean, in either case. As in PostgreSQL's dates and intervals, ten letters of each count.
struct WordTable<Meaning: Sendable>: Sendable {
  private let codes: [UInt64]
  private let meanings: [Meaning]

  init(_ words: [String: Meaning]) {
    let sorted = words.map { (code: Self.code($0.key.utf8), meaning: $0.value) }.sorted { $0.code < $1.code }
    (codes, meanings) = (sorted.map(\.code), sorted.map(\.meaning))
  }

  private static func code(_ letters: some Sequence<UInt8>) -> UInt64 {
    letters.prefix(10).reduce(0) { $0 << 5 | UInt64($1 & 31) }
  }

  subscript(letters: Bytes) -> Meaning? {
    let code = Self.code(letters)
    var (low, high) = (0, codes.count)
    while low < high {
      let middle = (low + high) / 2
      if codes[middle] < code { low = middle + 1 } else { high = middle }
    }
    return low < codes.count && codes[low] == code ? meanings[low] : nil
  }
}
