internal import Syntax

/// What a query asks of one label: `astro*`, `Science@`, `dark_matter%`.
struct LabelWord {
  var text: Bytes
  /// `*`: the label may go on.
  var isPrefix = false
  /// `@`: upper and lower case are one.
  var isFolded = false
  /// `%`: the words between underscores are looked for one by one.
  var isOfWords = false

  /// The flags behind a label, in any order.
  static func read(_ reader: inout LabelReader) throws(SQLError) -> LabelWord {
    var word = LabelWord(text: try reader.label())
    while let next = reader.next {
      switch next {
      case UInt8(ascii: "*"): word.isPrefix = true
      case UInt8(ascii: "@"): word.isFolded = true
      case UInt8(ascii: "%"): word.isOfWords = true
      default: return word
      }
      reader.advance()
    }
    return word
  }

  func write(into buffer: inout ByteBuffer) {
    buffer.append(text)
    if isOfWords { buffer.append(UInt8(ascii: "%")) }
    if isFolded { buffer.append(UInt8(ascii: "@")) }
    if isPrefix { buffer.append(UInt8(ascii: "*")) }
  }

  func matches(_ label: Bytes) -> Bool {
    guard isFolded else { return matchesAsWritten(text, label) }
    return Bytes.with(FoldedText.folded(text)) { own in
      Bytes.with(FoldedText.folded(label)) { matchesAsWritten(own, $0) }
    }
  }

  /// False where it matches no label of the path.
  func mayBe(in path: Bytes) -> Bool { isFolded || isOfWords || path.firstIndex(of: text) != nil }

  private func matchesAsWritten(_ own: Bytes, _ label: Bytes) -> Bool {
    func fits(_ own: Bytes, _ other: Bytes) -> Bool { isPrefix ? other.starts(with: own) : other.equals(own) }
    guard isOfWords else { return fits(own, label) }
    let words = LabelWord.words(label)
    return LabelWord.words(own).allSatisfy { word in words.contains { fits(word, $0) } }
  }

  private static func words(_ text: Bytes) -> [Bytes] {
    var words: [Bytes] = []
    var start = 0
    while start < text.count {
      let end = text.firstIndex(of: UInt8(ascii: "_"), from: start) ?? text.count
      if end > start { words.append(text[start..<end]) }
      start = end + 1
    }
    return words
  }
}
