internal import Syntax

/// What a path works on: a part of a jsonb where it lies, a value that the path has made, or a date or time.
struct JSONItem {
  /// Canonical text; that of a moment is not there.
  let text: Bytes
  /// Nil for a moment.
  let kind: JSONKind?
  private(set) var moment: JSONMoment?

  @inline(__always) init(_ text: Bytes) { (self.text, kind) = (text, JSONKind(text)) }
  init(_ moment: JSONMoment) { (text, kind, self.moment) = (.empty, nil, moment) }
  init(_ truth: Bool?) { self.init(truth.map { $0 ? Bytes("true") : Bytes("false") } ?? Bytes("null")) }

  init(number: Value, _ arena: Arena) {
    var buffer = ByteBuffer(capacity: 32)
    NumericText.write(number, into: &buffer)
    self.init(buffer.copied(into: arena))
  }

  init(string: String, _ arena: Arena) { self.init(arena.copy(JSONText.quoted(string))) }

  var typeName: String { kind?.name ?? moment?.type.info.displayName ?? "" }

  /// Over the elements of an array or the members of an object.
  var cursor: JSONRaw.Cursor { JSONRaw.Cursor(text, kind ?? .null) }

  /// As a jsonb, in which a moment is a string.
  func json(_ arena: Arena) -> Bytes { moment.map { JSONItem(string: $0.text, arena).text } ?? text }
}
