internal import Platform
internal import Syntax

// Large documents, of jsonb or hstore, that are asked again and again, as by `FOR i IN … LOOP item := list -> i`.
//
// The stored text has no offsets. When a document has been read through a few times, a copy is kept with the places of its
// members. Values do not say where they come from, so each answer first compares the text with the copy, as far as the answer
// depends on it. That is far quicker than reading it, and no outline can be out of date.
//
// An outline that has compared itself with all of a text knows it by its address, for the text's `Tenure`. What the variables and
// arguments of running functions hold has one. Who gives one document for row after row gives a `LastingText` of it.

extension TypeID {
  /// Whether its large values get outlines.
  package var isDocument: Bool { self == .jsonb || self == .hstore }
}

/// A document that is the same for many rows: a parameter, or what a subquery has computed.
package struct RepeatedDocument {
  /// How often its bytes are to be compared before it is copied: a short query that asks for early members never gains by that.
  private static let leastComparisons = 16

  private var uses = 0
  /// What the outlines had compared when it was first taken for a repeated one.
  private var comparedBytes = 0
  private var lasting: LastingText?

  package init() {}

  /// `value`, or an equal one that lasts until this is made anew. It must be the same document at each call.
  package mutating func given(_ value: Value, _ outlines: @autoclosure () -> DocumentOutlines) -> Value {
    if let lasting { return Value(lasting.bytes) }
    uses += 1
    guard uses % DocumentOutlines.leastReadings == 0, !value.isNull,
      DocumentOutlines.sizesBytes.contains(value.bytes.count)
    else { return value }
    let outlines = outlines()
    if uses == DocumentOutlines.leastReadings { comparedBytes = outlines.comparedBytes }
    if outlines.comparedBytes - comparedBytes >= Self.leastComparisons * value.bytes.count, !ProcessMemory.isTight {
      lasting = outlines.makeLasting(value.bytes)
    }
    return value
  }
}

/// A copy that never changes; who has its tenure keeps it alive.
private final class LastingText: Tenure {
  private let arena = Arena(initialBytes: 64)
  let bytes: Bytes

  init(_ text: Bytes) { bytes = arena.copy(text) }
}

/// What is asked of an object, an array or an hstore.
enum DocumentStep {
  case member(Bytes)
  /// Negative counts from the end.
  case item(Int)
  /// It finds the pair as it is stored, with its name.
  case pair(Bytes)

  func find(in text: Bytes, isBinary: Bool, _ context: inout EvaluationContext) throws(SQLError) -> Bytes? {
    try isBinary ? find(in: text, DocumentOutlines.of(text, &context)) : read(text, isBinary: false)
  }

  /// Not in a json, whose members have no order.
  func find(in text: Bytes, _ outlines: DocumentOutlines?) throws(SQLError) -> Bytes? {
    guard DocumentOutlines.sizesBytes.contains(text.count), let outlines else { return try read(text, isBinary: true) }
    return try outlines.find(self, in: text)
  }

  fileprivate func read(_ text: Bytes, isBinary: Bool) throws(SQLError) -> Bytes? {
    switch self {
    case .member(let key): try JSONRaw.member(text, key, isBinary: isBinary)
    case .item(let index): try JSONRaw.item(text, index)
    case .pair(let name): try TextPairs.stored(name, in: text)
    }
  }

  fileprivate var isOfPairs: Bool { if case .pair = self { true } else { false } }

  fileprivate func applies(to text: Bytes) -> Bool {
    switch self {
    case .member: JSONKind(text) == .object
    case .item: JSONKind(text) == .array
    case .pair: true
    }
  }
}

/// The documents that a session has asked last, told apart by their sizes.
///
/// No outline of a jsonb answers for an hstore: their first bytes differ.
package final class DocumentOutlines {
  private struct Document {
    var sizeBytes = 0
    var askedAt = 0
    /// Since an outline was last made.
    var readBytes = 0
    var outline: DocumentOutline?
  }
  static let sizesBytes = 1024...16 << 20
  fileprivate static let leastReadings = 8
  private static let mostDocuments = 4

  private var documents = [Document](repeating: Document(), count: DocumentOutlines.mostDocuments)
  /// The latest last.
  private var lasting: [LastingText] = []
  private var questions = 0
  /// By all outlines so far.
  fileprivate private(set) var comparedBytes = 0
  private let tenureInFunctions: (Bytes) -> Tenure?

  /// - Parameter tenureInFunctions: that of a text, if a running function holds it.
  package init(tenureInFunctions: @escaping (Bytes) -> Tenure?) { self.tenureInFunctions = tenureInFunctions }

  /// The session's, unless the document is too small to have one.
  static func of(_ text: Bytes, _ context: inout EvaluationContext) -> DocumentOutlines? {
    text.count < sizesBytes.lowerBound ? nil : unsafe context.host?.outlines
  }

  /// How many elements a jsonb array has.
  static func count(_ text: Bytes, _ outlines: DocumentOutlines?) throws(SQLError) -> Int {
    if let count = try outlines?.outlinedCount(of: text, isPairs: false) { count } else { try JSONRaw.count(text) }
  }

  /// How many members a text has, if it has an outline. If not, the caller is taken to read all of it.
  func outlinedCount(of text: Bytes, isPairs: Bool) throws(SQLError) -> Int? {
    guard Self.sizesBytes.contains(text.count) else { return nil }
    let place = place(of: text)
    if let count = documents[place].outline?.count(of: text, &comparedBytes) { return count }
    try noteRead(text.count, of: text, isPairs: isPairs, place)
    return nil
  }

  fileprivate func find(_ step: DocumentStep, in text: Bytes) throws(SQLError) -> Bytes? {
    guard step.applies(to: text) else { return nil }
    let place = place(of: text)
    if let known = documents[place].outline?.find(step, in: text, &comparedBytes) { return known }
    let found = try step.read(text, isBinary: true)
    var read = found.map { unsafe $0.start - text.start + $0.count } ?? text.count / 2
    if case .item(..<0) = step { read += text.count }
    try noteRead(read, of: text, isPairs: step.isOfPairs, place)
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
    documents[place].outline?.recognize(text) {
      lasting.first { $0.bytes.contains(part: text) } ?? tenureInFunctions(text)
    }
    return place
  }

  fileprivate func makeLasting(_ text: Bytes) -> LastingText {
    // A query may name one parameter in several places.
    if let known = lasting.last(where: { $0.bytes.equals(text) }) { return known }
    let made = LastingText(text)
    lasting = lasting.suffix(Self.mostDocuments - 1) + [made]
    return made
  }

  private func noteRead(_ sizeBytes: Int, of text: Bytes, isPairs: Bool, _ place: Int) throws(SQLError) {
    documents[place].readBytes += sizeBytes
    // The rows of a table may all have one size: ever fewer of them are outlined in vain.
    let readings = documents[place].outline.map { $0.answers < Self.leastReadings ? 2 * $0.readings : 0 } ?? 0
    // An hstore is read far quicker than a jsonb, and outlined no quicker.
    let due = max(readings, Self.leastReadings * (isPairs ? 8 : 1))
    guard documents[place].readBytes / text.count >= due, !ProcessMemory.isTight else { return }
    documents[place].readBytes = 0
    documents[place].outline = try DocumentOutline(text, isPairs: isPairs, after: due)
  }
}

/// Where the members or elements of one document lie.
private final class DocumentOutline {
  private let arena = Arena(initialBytes: 64)
  private let copy: Bytes
  private var keys: [Bytes] = []
  private var values: [Range<Int32>] = []
  /// The text that it was last found to be equal to as a whole.
  private var known: (text: Bytes, tenure: Tenure)?
  /// For answers since it last tried to recognize a text.
  private var comparedBytes = 0
  /// After how many it was made.
  let readings: Int
  private(set) var answers = 0

  init(_ text: Bytes, isPairs: Bool, after readings: Int) throws(SQLError) {
    self.readings = readings
    copy = arena.copy(text)
    if isPairs {
      try TextPairs.forEach(in: copy) { name, place in
        keys.append(name)
        values.append(Int32(place.lowerBound)..<Int32(place.upperBound))
      }
      return
    }
    let kind = JSONKind(text)
    var cursor = JSONRaw.Cursor(copy, kind)
    while try cursor.next() {
      if kind == .object { keys.append(try cursor.name(arena)) }
      values.append(Int32(cursor.range.upperBound - cursor.value.count)..<Int32(cursor.range.upperBound))
    }
  }

  /// Before it is asked about a text of its size. Texts may take turns, so it waits until answers have cost more than this does.
  func recognize(_ text: Bytes, tenure: () -> Tenure?) {
    guard comparedBytes >= DocumentOutlines.leastReadings * copy.count, !knows(text) else { return }
    comparedBytes = 0
    if let tenure = tenure(), text.equals(copy) { known = (text, tenure) }
  }

  private func knows(_ text: Bytes) -> Bool { unsafe known?.text.start == text.start && known?.tenure.isOver == false }

  /// Nil if the text is another.
  func count(of text: Bytes, _ work: inout Int) -> Int? {
    isOf(text, through: values.count, &work) ? values.count : nil
  }

  /// Nil if the text is another; else what is there, if anything.
  func find(_ step: DocumentStep, in text: Bytes, _ work: inout Int) -> Bytes?? {
    let place: Int
    switch step {
    case .item(let index):
      guard isOf(text, through: index, &work) else { return nil }
      place = index < 0 ? values.count + index : index
    case .member(let key), .pair(let key):
      place = firstPlace(from: key)
      guard isOf(text, through: place, &work) else { return nil }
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
  ///
  /// - Parameter work: grows by the bytes that were found to be the same.
  private func isOf(_ text: Bytes, through place: Int, _ work: inout Int) -> Bool {
    let end = values.indices.contains(place) ? min(Int(values[place].upperBound) + 1, copy.count) : copy.count
    if !knows(text) {
      guard text.prefix(end).equals(copy.prefix(end)) else { return false }
      comparedBytes += end
      work += end
    }
    answers += 1
    return true
  }
}
