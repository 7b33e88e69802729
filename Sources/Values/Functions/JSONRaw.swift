// Navigation in JSON text without building a tree: the text was checked when it was stored, so a value is skipped by
// counting brackets outside of strings.

internal import Platform
package import Syntax

package enum JSONRaw {
  /// The items of an array or the members of an object, one after the other.
  struct Cursor {
    private let text: Bytes
    private var at = 0
    private let isObject: Bool
    private var meter = StopMeter()
    /// With its quotes.
    private(set) var key = Bytes.empty
    /// Whether the key has no escapes.
    private var isKeyPlain = true
    private(set) var value = Bytes.empty
    /// Of the member or item in the text.
    private(set) var range = 0..<0

    /// Over nothing where the text is of another kind.
    @inline(__always) init(_ text: Bytes, _ kind: JSONKind) {
      self.text = text
      isObject = kind == .object
      skipSpace()
      at = at < text.count && !kind.isScalar && JSONKind(text[at]) == kind ? at + 1 : text.count
    }

    /// Key and value as they stand in the text.
    var entry: Bytes { text[range] }

    @inline(__always) private mutating func skipSpace() { while at < text.count, text[at] <= 32 { at &+= 1 } }

    mutating func next() throws(SQLError) -> Bool {
      skipSpace()
      if at < text.count, text[at] == UInt8(ascii: ",") {
        at &+= 1
        skipSpace()
      }
      let start = at
      if isObject {
        guard at < text.count, text[at] == 0x22 else { return false }
        let end = JSONText.plainEnd(text, at &+ 1)
        isKeyPlain = end < text.count && text[end] == 0x22
        at = isKeyPlain ? end &+ 1 : JSONRaw.endOfString(text, at)
        key = text[start..<at]
        skipSpace()
        at = min(at &+ 1, text.count)
        skipSpace()
      }
      let end = JSONRaw.endOfValue(text, at)
      guard end > at else { return false }
      try meter.spend(end &- start &+ 4)
      (value, range, at) = (text[at..<end], start..<end, end)
      return true
    }

    /// The characters of the key.
    @inline(__always) func name(_ arena: Arena) throws(SQLError) -> Bytes {
      isKeyPlain ? key[1..<key.count &- 1] : try JSONRaw.characters(key, arena)
    }

    /// Where the key stands to `name` in jsonb's order.
    @inline(__always) func order(to name: Bytes) throws(SQLError) -> Int {
      if isKeyPlain { return JSONOrder.compare(keys: key[1..<key.count &- 1], name) }
      let arena = Arena(initialBytes: 64)
      defer { withExtendedLifetime(arena) {} }
      return JSONOrder.compare(keys: try self.name(arena), name)
    }
  }

  /// The end of the string that begins at `at`.
  @inline(__always) private static func endOfString(_ text: Bytes, _ start: Int) -> Int {
    var at = JSONText.plainEnd(text, start &+ 1)
    while at < text.count, text[at] != 0x22 { at = JSONText.plainEnd(text, at &+ (text[at] == 0x5c ? 2 : 1)) }
    return min(at &+ 1, text.count)
  }

  /// The end of the value that begins at `start`.
  static func endOfValue(_ text: Bytes, _ start: Int) -> Int {
    guard start < text.count else { return start }
    if text[start] == 0x22 { return endOfString(text, start) }
    var at = start
    // Square and curly brackets differ in one bit.
    guard text[at] | 0x20 == UInt8(ascii: "{") else {
      while at < text.count, text[at] > 32, text[at] != UInt8(ascii: ","), text[at] | 0x20 != UInt8(ascii: "}") {
        at &+= 1
      }
      return at
    }
    var depth = 0
    repeat {
      let byte = text[at]
      at = byte == 0x22 ? endOfString(text, at) : at &+ 1
      if byte | 0x20 == UInt8(ascii: "{") { depth &+= 1 } else if byte | 0x20 == UInt8(ascii: "}") { depth &-= 1 }
    } while depth > 0 && at < text.count
    return at
  }

  /// The elements of an array, as their text.
  package static func items(_ text: Bytes) throws(SQLError) -> [Bytes] {
    var items: [Bytes] = []
    var cursor = Cursor(text, .array)
    while try cursor.next() { items.append(cursor.value) }
    return items
  }

  /// How many elements an array has.
  static func count(_ text: Bytes) throws(SQLError) -> Int {
    var count = 0
    var cursor = Cursor(text, .array)
    while try cursor.next() { count += 1 }
    return count
  }

  /// What stands between the quotes of a string, if it has no escapes.
  @inline(__always) static func plain(_ quoted: Bytes) -> Bytes? {
    quoted.count >= 2 && JSONText.plainEnd(quoted, 1) == quoted.count - 1 ? quoted[1..<quoted.count - 1] : nil
  }

  /// The characters of a string: within it, or in `arena`.
  static func characters(_ quoted: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    // As text a character of number nought cannot be: jsonb refuses it, json when it is asked for it.
    var reader = JSONReader(quoted, isBinary: true)
    return quoted.isEmpty ? quoted : try reader.string(arena).text
  }

  /// The member named `key`: the last, if there are several. In jsonb there are not, and the keys are in order.
  static func member(_ text: Bytes, _ key: Bytes, isBinary: Bool) throws(SQLError) -> Bytes? {
    var found: Bytes?
    var cursor = Cursor(text, .object)
    while try cursor.next() {
      let order = try cursor.order(to: key)
      if order == 0 { found = cursor.value }
      if isBinary, order >= 0 { break }
    }
    return found
  }

  /// Element `index`; negative counts from the end.
  static func item(_ text: Bytes, _ index: Int) throws(SQLError) -> Bytes? {
    var left = index < 0 ? try count(text) + index : index
    var cursor = Cursor(text, .array)
    while left >= 0, try cursor.next() {
      if left == 0 { return cursor.value }
      left -= 1
    }
    return nil
  }

  static func path(_ text: Bytes, _ keys: [Value], isBinary: Bool, _ context: inout EvaluationContext) throws(SQLError)
    -> Bytes?
  {
    var at = text
    for key in keys {
      if key.isNull { return nil }
      let step: DocumentStep? = JSONKind(at) == .object ? .member(key.bytes) : Int(key.string).map { .item($0) }
      guard let next = try step?.find(in: at, isBinary: isBinary, &context) else { return nil }
      at = next
    }
    return at
  }

  static func value(_ raw: Bytes?) -> Value { raw.map { Value($0) } ?? .null }

  /// As ->> gives it: strings decoded, null as SQL's null, all else as its text.
  static func text(_ raw: Bytes?, _ arena: Arena) throws(SQLError) -> Value {
    guard let raw, raw.count > 0 else { return .null }
    if raw[0] == 0x22 { return Value(try characters(raw, arena)) }
    if raw.count == 4, raw[0] == UInt8(ascii: "n") { return .null }
    return Value(raw)
  }
}

extension FunctionRegistry {
  /// -> ->> #> #>>: for json the member's own text, as it was written.
  mutating func addJSONAccess(_ type: TypeID, _ prefix: String) {
    let texts = TypeID(1009)
    let isBinary = type == .jsonb
    infix("->", type, .text, type) { (a, c) throws(SQLError) in
      JSONRaw.value(try DocumentStep.member(a[1].bytes).find(in: a[0].bytes, isBinary: isBinary, &c))
    }
    // To these operators a jsonb scalar is an array of itself.
    let element: @Sendable (Arguments, inout EvaluationContext) throws(SQLError) -> Bytes? = {
      (a, c) throws(SQLError) in
      if isBinary, JSONKind(a[0].bytes).isScalar { return a[1].int == 0 || a[1].int == -1 ? a[0].bytes : nil }
      return try DocumentStep.item(Int(a[1].int)).find(in: a[0].bytes, isBinary: isBinary, &c)
    }
    infix("->", type, .int4, type) { (a, c) throws(SQLError) in JSONRaw.value(try element(a, &c)) }
    infix("->>", type, .text, .text) { (a, c) throws(SQLError) in
      try JSONRaw.text(try DocumentStep.member(a[1].bytes).find(in: a[0].bytes, isBinary: isBinary, &c), c.arena)
    }
    infix("->>", type, .int4, .text) { (a, c) throws(SQLError) in
      try JSONRaw.text(try element(a, &c), c.arena)
    }
    infix("#>", type, texts, type) { (a, c) throws(SQLError) in
      JSONRaw.value(try JSONRaw.path(a[0].bytes, try ArrayView(a[1].bytes).values, isBinary: isBinary, &c))
    }
    infix("#>>", type, texts, .text) { (a, c) throws(SQLError) in
      try JSONRaw.text(try JSONRaw.path(a[0].bytes, try ArrayView(a[1].bytes).values, isBinary: isBinary, &c), c.arena)
    }
    scalar("\(prefix)_extract_path", [type], type, variadic: .text) { (a, c) throws(SQLError) in
      JSONRaw.value(try JSONRaw.path(a[0].bytes, (1..<a.count).map { a[$0] }, isBinary: isBinary, &c))
    }
    scalar("\(prefix)_extract_path_text", [type], .text, variadic: .text) { (a, c) throws(SQLError) in
      try JSONRaw.text(try JSONRaw.path(a[0].bytes, (1..<a.count).map { a[$0] }, isBinary: isBinary, &c), c.arena)
    }
  }
}
