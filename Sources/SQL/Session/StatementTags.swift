// Tracing libraries put a comment with the request's number before or behind each statement, so that no text comes twice.

extension String {
  /// The same statement, with the same places, whatever such comments say. It tells so only among texts of which one is valid.
  var withoutTags: String {
    let (star, slash) = (UInt8(ascii: "*"), UInt8(ascii: "/"))
    let (opening, closing) = ([slash, star], [star, slash])
    let ending = utf8.last == UInt8(ascii: ";") ? utf8.dropLast() : utf8[...]
    guard utf8.first == slash || ending.last == slash, utf8.count <= RepeatedStatements.longestText else { return self }
    var bytes = Array(ending)
    // What looks like the last comment may begin within quotes. Then only `--` could make the rest valid, and a `--` before it
    // would end with a line.
    if bytes.suffix(2).elementsEqual(closing), let start = bytes.dropLast(2).lastIndex(of: star), start >= 2,
      bytes[start - 1] == slash, bytes[start - 2] != star, bytes[(start + 1)...].dropLast(2).isPlainTag
    {
      bytes.removeSubrange((start - 1)...)
    } else if ending.count < utf8.count {
      bytes.append(UInt8(ascii: ";"))
    }
    if bytes.starts(with: opening), let end = bytes.dropFirst(2).firstIndex(of: star),
      bytes[end...].starts(with: closing), bytes[2..<end].isPlainTag
    {
      for index in 0...(end + 1) { bytes[index] = UInt8(ascii: " ") }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}

extension ArraySlice<UInt8> {
  /// Of what lies between two stars: whether it is one line of ASCII that begins no other comment.
  fileprivate var isPlainTag: Bool {
    let dash = UInt8(ascii: "-")
    return last != UInt8(ascii: "/") && allSatisfy { 0x20..<0x7F ~= $0 }
      && !zip(self, dropFirst()).contains { $0 == dash && $1 == dash }
  }
}
