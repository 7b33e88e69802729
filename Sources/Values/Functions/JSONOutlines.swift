internal import Platform
internal import Syntax

// Large jsonb documents that are asked again and again, as by `FOR i IN … LOOP item := list -> i`.
//
// The stored text has no offsets. When a document has been read through a few times, a copy is kept with the places of its
// members. Values do not say where they come from, so each answer first compares the text with the copy, as far as the answer
// depends on it. That is far quicker than reading it, and no outline can be out of date.

/// What is asked of an object or array.
enum JSONStep {
  case member(Bytes)
  /// Negative counts from the end.
  case item(Int)

  func find(in text: Bytes, isBinary: Bool, _ context: inout EvaluationContext) throws(SQLError) -> Bytes? {
    try isBinary ? find(in: text, JSONOutlines.of(text, &context)) : read(text, isBinary: false)
  }

  /// In a jsonb.
  func find(in text: Bytes, _ outlines: JSONOutlines?) throws(SQLError) -> Bytes? {
    guard JSONOutlines.sizesBytes.contains(text.count), let outlines else { return try read(text, isBinary: true) }
    return try outlines.find(self, in: text)
  }

  fileprivate func read(_ text: Bytes, isBinary: Bool) throws(SQLError) -> Bytes? {
    switch self {
    case .member(let key): try JSONRaw.member(text, key, isBinary: isBinary)
    case .item(let index): try JSONRaw.item(text, index)
    }
  }

  fileprivate var container: JSONKind { if case .member = self { .object } else { .array } }
}

/// The documents that a session has asked last, told apart by their sizes.
package final class JSONOutlines {
  private struct Document {
    var sizeBytes = 0
    var askedAt = 0
    /// Since an outline was last made.
    var readBytes = 0
    var outline: JSONOutline?
  }
  fileprivate static let sizesBytes = 1024...16 << 20
  private static let leastReadings = 8

  private var documents = [Document](repeating: Document(), count: 4)
  private var questions = 0

  package init() {}

  /// The session's, unless the document is too small to have one.
  static func of(_ text: Bytes, _ context: inout EvaluationContext) -> JSONOutlines? {
    text.count < sizesBytes.lowerBound ? nil : unsafe context.host?.outlines
  }

  /// How many elements a jsonb array has.
  static func count(_ text: Bytes, _ outlines: JSONOutlines?) throws(SQLError) -> Int {
    guard sizesBytes.contains(text.count), let outlines else {
      return try JSONRaw.count(text)
    }
    let place = outlines.place(of: text)
    if let count = outlines.documents[place].outline?.count(of: text) { return count }
    try outlines.noteRead(text.count, of: text, place)
    return try JSONRaw.count(text)
  }

  fileprivate func find(_ step: JSONStep, in text: Bytes) throws(SQLError) -> Bytes? {
    guard JSONKind(text) == step.container else { return nil }
    let place = place(of: text)
    if let known = documents[place].outline?.find(step, in: text) { return known }
    let found = try step.read(text, isBinary: true)
    var read = found.map { unsafe $0.start - text.start + $0.count } ?? text.count / 2
    if case .item(..<0) = step { read += text.count }
    try noteRead(read, of: text, place)
    return found
  }

  private func place(of text: Bytes) -> Int {
    questions += 1
    var place = 0
    for other in documents.indices where documents[place].sizeBytes != text.count {
      if documents[other].sizeBytes == text.count || documents[other].askedAt < documents[place].askedAt {
        place = other
      }
    }
    if documents[place].sizeBytes != text.count { documents[place] = Document(sizeBytes: text.count) }
    documents[place].askedAt = questions
    return place
  }

  private func noteRead(_ sizeBytes: Int, of text: Bytes, _ place: Int) throws(SQLError) {
    documents[place].readBytes += sizeBytes
    // The rows of a table may all have one size: ever fewer of them are outlined in vain.
    let readings = documents[place].outline.map { $0.answers < Self.leastReadings ? 2 * $0.readings : 0 } ?? 0
    let due = max(readings, Self.leastReadings)
    guard documents[place].readBytes / text.count >= due, !ProcessMemory.isTight else { return }
    documents[place].readBytes = 0
    documents[place].outline = try JSONOutline(text, after: due)
  }
}

/// Where the members or elements of one document lie.
private final class JSONOutline {
  private let arena = Arena(initialBytes: 64)
  private let copy: Bytes
  private var keys: [Bytes] = []
  private var values: [Range<Int32>] = []
  /// After how many it was made.
  let readings: Int
  private(set) var answers = 0

  init(_ text: Bytes, after readings: Int) throws(SQLError) {
    self.readings = readings
    copy = arena.copy(text)
    let kind = JSONKind(text)
    var cursor = JSONRaw.Cursor(copy, kind)
    while try cursor.next() {
      if kind == .object { keys.append(try cursor.name(arena)) }
      values.append(Int32(cursor.range.upperBound - cursor.value.count)..<Int32(cursor.range.upperBound))
    }
  }

  /// Nil if the text is another.
  func count(of text: Bytes) -> Int? { isOf(text, through: values.count) ? values.count : nil }

  /// Nil if the text is another; else what is there, if anything.
  func find(_ step: JSONStep, in text: Bytes) -> Bytes?? {
    let place: Int
    switch step {
    case .item(let index):
      guard isOf(text, through: index) else { return nil }
      place = index < 0 ? values.count + index : index
    case .member(let key):
      place = firstPlace(from: key)
      guard isOf(text, through: place) else { return nil }
      if place < keys.count, !keys[place].equals(key) { return .some(nil) }
    }
    guard values.indices.contains(place) else { return .some(nil) }
    return text[Int(values[place].lowerBound)..<Int(values[place].upperBound)]
  }

  private func firstPlace(from key: Bytes) -> Int {
    var (low, high) = (0, keys.count)
    while low < high {
      let middle = (low + high) / 2
      if JSONOrder.compare(keys: keys[middle], key) < 0 { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Whether the text is the same up to a value and the byte that ends it; all of it, where there is no such value.
  private func isOf(_ text: Bytes, through place: Int) -> Bool {
    let end = values.indices.contains(place) ? min(Int(values[place].upperBound) + 1, copy.count) : copy.count
    guard text.prefix(end).equals(copy.prefix(end)) else { return false }
    answers += 1
    return true
  }
}
