// Changes to a jsonb. Its parts are canonical text as the whole is, so they are copied as they are.

internal import Platform
internal import Syntax

/// What is done at the end of a path.
enum JSONEdit {
  case set(Bytes, create: Bool)
  case insert(Bytes, after: Bool)
  case delete

  /// What is put in a place that is not there.
  private var created: Bytes? {
    switch self {
    case .set(let value, let create): create ? value : nil
    case .insert(let value, _): value
    case .delete: nil
    }
  }

  /// What jsonb_set_lax does for a value that may be an SQL null; nil for nothing.
  static func lax(_ value: Value, create: Bool, whenNull treatment: Value) throws(SQLError) -> JSONEdit? {
    let choice = treatment.isNull ? nil : treatment.string
    guard choice != nil, value.isNull else {
      if choice == nil { throw unknownTreatment() }
      return .set(value.bytes, create: create)
    }
    switch choice {
    case "use_json_null": return .set(Bytes("null"), create: create)
    case "delete_key": return .delete
    case "return_target": return nil
    case "raise_exception":
      throw SQLError(
        SQLState(rawValue: "22004"), "JSON value must not be null",
        detail: "Exception was raised because null_value_treatment is \"raise_exception\".",
        hint: "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.")
    default: throw unknownTreatment()
    }
  }
  private static func unknownTreatment() -> SQLError {
    SQLError(
      .invalidParameterValue,
      "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"")
  }

  /// The document with one place changed. A null in the path is an error only where the path gets as far.
  func applied(to document: Value, at path: Value, _ arena: Arena) throws(SQLError) -> Value {
    let (text, path) = (document.bytes, try ArrayView(path.bytes))
    guard path.dimensions <= 1 else {
      throw SQLError(SQLState(rawValue: "2202E"), "wrong number of array subscripts")
    }
    guard !JSONKind(text).isScalar else {
      if case .delete = self { throw SQLError(.invalidParameterValue, "cannot delete path in scalar") }
      throw SQLError(.invalidParameterValue, "cannot set path in scalar")
    }
    if text.count == 2, created == nil { return document }
    var container = 0..<text.count
    var meter = StopMeter()
    for level in 0..<path.count {
      let key = try path.value(level)
      guard !key.isNull else {
        throw SQLError(SQLState(rawValue: "22004"), "path element at position \(level + 1) is null")
      }
      try meter.spend(container.count)
      // Nothing lies below a scalar.
      guard !JSONKind(text[container]).isScalar else { break }
      let place = try Place(text, container, key.bytes, level: level)
      if level == path.count - 1 {
        guard let edited = try applied(at: place, key.bytes, arena) else { break }
        return edited.count > JSONText.depthLimit && nests(below: path.count)
          ? Value(try JSONText.validated(edited, arena)) : Value(edited)
      }
      guard let value = place.value else { break }
      container = value
    }
    return document
  }

  /// Whether the new value may make the document too deep.
  private func nests(below depth: Int) -> Bool {
    switch self {
    case .set(let value, _), .insert(let value, _):
      depth + value.count(where: { $0 | 0x20 == UInt8(ascii: "{") }) >= JSONText.depthLimit
    case .delete: false
    }
  }

  private func applied(at place: Place, _ key: Bytes, _ arena: Arena) throws(SQLError) -> Bytes? {
    guard let old = place.value else {
      guard let created else { return nil }
      guard place.isMember else { return try place.inserting(created, arena) }
      var member = ByteBuffer(capacity: key.count + created.count + 8)
      JSONText.writeString(key, into: &member)
      member.appendSeparator(":")
      member.append(created)
      return try place.inserting(member.bytes, arena)
    }
    switch self {
    case .set(let value, _): return try place.replacing(old, by: value, .empty, arena)
    case .delete: return try place.removing(old, arena)
    case .insert(let value, let after):
      guard !place.isMember else {
        throw SQLError(
          .invalidParameterValue, "cannot replace existing key",
          hint: "Try using the function jsonb_set to replace key value.")
      }
      guard after else { return try place.inserting(value, arena) }
      return try place.replacing(old.upperBound..<old.upperBound, by: Bytes(", "), value, arena)
    }
  }

  /// A member or an element in the text of a document, or where it would be.
  private struct Place {
    let text: Bytes
    /// With its brackets.
    let container: Range<Int>
    /// Of the key or the element; of the one that would follow, or of the closing bracket, where it is not there.
    private var start: Int
    private(set) var value: Range<Int>?
    var isMember: Bool { text[container.lowerBound] == UInt8(ascii: "{") }

    init(_ text: Bytes, _ container: Range<Int>, index: Int) throws(SQLError) {
      (self.text, self.container, start) = (text, container, container.upperBound - 1)
      var left = index < 0 ? try JSONRaw.count(text[container]) + index : index
      var cursor = JSONRaw.Cursor(text[container], .array)
      while try cursor.next() {
        if left <= 0 {
          stand(on: cursor, isThere: left == 0)
          break
        }
        left -= 1
      }
    }

    init(_ text: Bytes, _ container: Range<Int>, name: Bytes) throws(SQLError) {
      (self.text, self.container, start) = (text, container, container.upperBound - 1)
      var cursor = JSONRaw.Cursor(text[container], .object)
      while try cursor.next() {
        let order = try cursor.order(to: name)
        if order >= 0 {
          stand(on: cursor, isThere: order == 0)
          break
        }
      }
    }

    init(_ text: Bytes, _ container: Range<Int>, _ key: Bytes, level: Int) throws(SQLError) {
      if JSONKind(text[container]) == .object {
        try self.init(text, container, name: key)
      } else if let index = Int32(key.string.drop { $0.isWhitespace }) {
        try self.init(text, container, index: Int(index))
      } else {
        throw SQLError(.invalidText, "path element at position \(level + 1) is not an integer: \"\(key.string)\"")
      }
    }

    private mutating func stand(on cursor: JSONRaw.Cursor, isThere: Bool) {
      start = container.lowerBound + cursor.range.lowerBound
      let end = container.lowerBound + cursor.range.upperBound
      if isThere { value = end - cursor.value.count..<end }
    }

    func replacing(_ range: Range<Int>, by first: Bytes, _ second: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
      try TextFunctions.joined([text.prefix(range.lowerBound), first, second, text.dropFirst(range.upperBound)], arena)
        .bytes
    }

    func inserting(_ entry: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
      if start < container.upperBound - 1 { return try replacing(start..<start, by: entry, Bytes(", "), arena) }
      return try replacing(start..<start, by: container.count > 2 ? Bytes(", ") : .empty, entry, arena)
    }

    /// With the separator behind it, or else the one before it.
    func removing(_ value: Range<Int>, _ arena: Arena) throws(SQLError) -> Bytes {
      if value.upperBound < container.upperBound - 1 {
        return try replacing(start..<value.upperBound + 2, by: .empty, .empty, arena)
      }
      return try replacing(max(start - 2, container.lowerBound + 1)..<value.upperBound, by: .empty, .empty, arena)
    }
  }

  // MARK: Operators

  /// Of two objects the members of both, the second's where they have the same key; of all else the elements.
  static func concatenate(_ a: Bytes, _ b: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    try TextFunctions.checkLength(a.count + b.count + 4)
    var buffer = ByteBuffer(capacity: a.count + b.count + 4)
    func add(_ entry: Bytes) {
      if buffer.count > 1, !entry.isEmpty { buffer.appendSeparator(",") }
      buffer.append(entry)
    }
    guard JSONKind(a) == .object, JSONKind(b) == .object else {
      buffer.append(UInt8(ascii: "["))
      for side in [a, b] { add(JSONKind(side) == .array ? side.prefix(side.count - 1).dropFirst(1) : side) }
      buffer.append(UInt8(ascii: "]"))
      return Value(buffer.copied(into: arena))
    }
    buffer.append(UInt8(ascii: "{"))
    var (left, right) = (JSONRaw.Cursor(a, .object), JSONRaw.Cursor(b, .object))
    var hasLeft = try left.next()
    while try right.next() {
      let name = try right.name(arena)
      while hasLeft, case let order = try left.order(to: name), order <= 0 {
        if order < 0 { add(left.entry) }
        hasLeft = try left.next()
      }
      add(right.entry)
    }
    if hasLeft { add(a.prefix(a.count - 1).dropFirst(left.range.lowerBound)) }
    buffer.append(UInt8(ascii: "}"))
    return Value(buffer.copied(into: arena))
  }

  /// Without the members of these names, or the elements that are these strings.
  static func removing(_ text: Bytes, _ keys: [Value], _ arena: Arena) throws(SQLError) -> Value {
    let kind = JSONKind(text)
    guard !kind.isScalar else { throw SQLError(.invalidParameterValue, "cannot delete from scalar") }
    var buffer = ByteBuffer(capacity: text.count)
    buffer.append(text[0])
    var cursor = JSONRaw.Cursor(text, kind)
    var meter = StopMeter()
    while try cursor.next() {
      if kind == .object || JSONKind(cursor.value) == .string {
        let name = kind == .object ? try cursor.name(arena) : try JSONRaw.characters(cursor.value, arena)
        try meter.spend(keys.count)
        if keys.contains(where: { !$0.isNull && $0.bytes.equals(name) }) { continue }
      }
      if buffer.count > 1 { buffer.appendSeparator(",") }
      buffer.append(cursor.entry)
    }
    buffer.append(text[text.count - 1])
    return Value(buffer.copied(into: arena))
  }

  static func removing(_ text: Bytes, index: Int, _ arena: Arena) throws(SQLError) -> Value {
    let kind = JSONKind(text)
    guard kind == .array else {
      throw SQLError(
        .invalidParameterValue,
        kind == .object ? "cannot delete from object using integer index" : "cannot delete from scalar")
    }
    let place = try Place(text, 0..<text.count, index: index)
    guard let value = place.value else { return Value(text) }
    return Value(try place.removing(value, arena))
  }
}
