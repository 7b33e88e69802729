// Operators and functions of json and jsonb.

internal import Platform
internal import Syntax

extension FunctionRegistry {
  mutating func addJSON() {
    for type in [TypeID.json, .jsonb] {
      let isBinary = type == .jsonb
      let prefix = isBinary ? "jsonb" : "json"
      addJSONAccess(type, prefix)
      scalar("\(prefix)_typeof", [type], .text) { (a, c) throws(SQLError) in
        Value(c.arena.copy(JSONKind(a[0].bytes).name))
      }
      scalar("\(prefix)_array_length", [type], .int4) { (a, c) throws(SQLError) in
        let kind = JSONKind(a[0].bytes)
        guard kind == .array else {
          throw SQLError(
            .invalidParameterValue, "cannot get array length of \(kind == .object ? "a non-array" : "a scalar")")
        }
        return Value(try isBinary ? DocumentOutlines.count(a[0].bytes, .of(a[0].bytes, &c)) : JSONRaw.count(a[0].bytes))
      }
      scalar("\(prefix)_strip_nulls", [type], type) { (a, c) throws(SQLError) in
        var buffer = ByteBuffer(capacity: a[0].bytes.count)
        var meter = StopMeter()
        let text = TextScan.trimmed(a[0].bytes)
        try JSONFunctions.stripNulls(text, isBinary: isBinary, 0, &buffer, c.arena, &meter)
        return Value(buffer.copied(into: c.arena))
      }
      addJSONSets(type, prefix, isBinary)
      addJSONBuilders(type, prefix, isBinary)
      addJSONObjects(type, prefix, isBinary)
      addJSONAggregates(type, prefix, isBinary)
      addJSONPopulation(type, prefix)
    }
    addBinaryJSON()
    addJSONPaths()
  }

  private mutating func addBinaryJSON() {
    infix("@>", .jsonb, .jsonb, .bool, commutator: "<@") { (a, c) throws(SQLError) in
      Value(try JSONContainment.contains(a[0].bytes, a[1].bytes, &c))
    }
    infix("<@", .jsonb, .jsonb, .bool, commutator: "@>") { (a, c) throws(SQLError) in
      Value(try JSONContainment.contains(a[1].bytes, a[0].bytes, &c))
    }
    infix("?", .jsonb, .text, .bool) { (a, c) throws(SQLError) in
      Value(try JSONFunctions.has(a[0].bytes, a[1].bytes, &c))
    }
    for (name, all) in [("?|", false), ("?&", true)] {
      infix(name, .jsonb, TypeID(1009), .bool) { (a, c) throws(SQLError) in
        var meter = StopMeter()
        for key in try ArrayView(a[1].bytes).values where !key.isNull {
          try meter.spend(a[0].bytes.count)
          if try JSONFunctions.has(a[0].bytes, key.bytes, &c) != all { return Value(!all) }
        }
        return Value(all)
      }
    }
    infix("||", .jsonb, .jsonb, .jsonb) { (a, c) throws(SQLError) in
      try JSONEdit.concatenate(a[0].bytes, a[1].bytes, c.arena)
    }
    infix("-", .jsonb, .text, .jsonb) { (a, c) throws(SQLError) in try JSONEdit.removing(a[0].bytes, [a[1]], c.arena) }
    infix("-", .jsonb, TypeID(1009), .jsonb) { (a, c) throws(SQLError) in
      try JSONEdit.removing(a[0].bytes, try ArrayView(a[1].bytes).values, c.arena)
    }
    infix("-", .jsonb, .int4, .jsonb) { (a, c) throws(SQLError) in
      try JSONEdit.removing(a[0].bytes, index: Int(a[1].int), c.arena)
    }
    infix("#-", .jsonb, TypeID(1009), .jsonb) { (a, c) throws(SQLError) in
      try JSONEdit.delete.applied(to: a[0], at: a[1], c.arena)
    }
    scalar("jsonb_set", [.jsonb, TypeID(1009), .jsonb, .bool], .jsonb, defaults: [.bool(true)]) {
      (a, c) throws(SQLError) in
      try JSONEdit.set(a[2].bytes, create: a[3].bool).applied(to: a[0], at: a[1], c.arena)
    }
    scalar(
      "jsonb_set_lax", [.jsonb, TypeID(1009), .jsonb, .bool, .text], .jsonb, strict: false,
      defaults: [.bool(true), .bytes([UInt8]("use_json_null".utf8))]
    ) { (a, c) throws(SQLError) in
      if a[0].isNull || a[1].isNull || a[3].isNull { return .null }
      let edit = try JSONEdit.lax(a[2], create: a[3].bool, whenNull: a[4])
      return try edit?.applied(to: a[0], at: a[1], c.arena) ?? a[0]
    }
    scalar("jsonb_insert", [.jsonb, TypeID(1009), .jsonb, .bool], .jsonb, defaults: [.bool(false)]) {
      (a, c) throws(SQLError) in
      try JSONEdit.insert(a[2].bytes, after: a[3].bool).applied(to: a[0], at: a[1], c.arena)
    }
    scalar("jsonb_pretty", [.jsonb], .text) { (a, c) throws(SQLError) in
      var buffer = ByteBuffer()
      try JSONFunctions.pretty(a[0].bytes, &buffer)
      return Value(buffer.copied(into: c.arena))
    }
  }

  private mutating func addJSONSets(_ type: TypeID, _ prefix: String, _ isBinary: Bool) {
    add(
      SetFunction("\(prefix)_object_keys", [type], columns: [(name: "\(prefix)_object_keys", type: .text)]) {
        (a, c) throws(SQLError) in
        let kind = JSONKind(a[0].bytes)
        guard kind == .object else {
          throw SQLError(
            .invalidParameterValue,
            "cannot call \(prefix)_object_keys on \(kind == .array ? "an array" : "a scalar")")
        }
        var keys: [Value] = []
        var cursor = JSONRaw.Cursor(a[0].bytes, .object)
        while try cursor.next() { keys.append(Value(c.stateArena.copy(try cursor.name(c.arena)))) }
        return ValuesIterator(keys)
      })
    for isText in [false, true] {
      let suffix = isText ? "_text" : ""
      let valueType: TypeID = isText ? .text : type
      add(
        SetFunction(
          "\(prefix)_array_elements\(suffix)", [type], columns: [(name: "value", type: valueType)], named: true
        ) { (a, c) throws(SQLError) in
          let arena = c.stateArena
          let source = arena.copy(a[0].bytes)
          let kind = JSONKind(source)
          guard kind == .array else {
            throw SQLError(
              .invalidParameterValue, "cannot extract elements from \(kind == .object ? "an object" : "a scalar")")
          }
          var values: [Value] = []
          var cursor = JSONRaw.Cursor(source, .array)
          while try cursor.next() {
            values.append(isText ? try JSONRaw.text(cursor.value, arena) : Value(cursor.value))
          }
          return ValuesIterator(values)
        })
      add(
        SetFunction(
          "\(prefix)_each\(suffix)", [type], columns: [(name: "key", type: .text), (name: "value", type: valueType)]
        ) { (a, c) throws(SQLError) in
          let arena = c.stateArena
          let source = arena.copy(a[0].bytes)
          guard JSONKind(source) == .object else {
            throw SQLError(.invalidParameterValue, "cannot call \(prefix)_each\(suffix) on a non-object")
          }
          var values: [Value] = []
          var cursor = JSONRaw.Cursor(source, .object)
          while try cursor.next() {
            values.append(Value(try cursor.name(arena)))
            values.append(isText ? try JSONRaw.text(cursor.value, arena) : Value(cursor.value))
          }
          return ValuesIterator(values, width: 2)
        })
    }
  }

  private mutating func addJSONAggregates(_ type: TypeID, _ prefix: String, _ isBinary: Bool) {
    let listed: @Sendable ([SQLType]) throws(SQLError) -> AggregateFunction = { (types) throws(SQLError) in
      JSONRecords.list(types[0].id, isBinary: isBinary)
    }
    let unused: @Sendable (AggregateFunction.State, inout EvaluationContext) throws(SQLError) -> Value = {
      (_, _) throws(SQLError) in .null
    }
    unsafe add(
      AggregateFunction(
        "\(prefix)_agg", [.any], returns: type, stateSize: 16, strict: false, specialise: listed,
        accumulate: { (_, _, _) throws(SQLError) in }, finish: unused))
    let keyed: @Sendable ([SQLType]) throws(SQLError) -> AggregateFunction = { (types) throws(SQLError) in
      let (keyType, valueType) = (types[0].id, types[1].id)
      return AggregateFunction.typed(
        "\(prefix)_object_agg", [keyType, valueType], type, strict: false, start: GrowingBytes(),
        { (s, a, c) throws(SQLError) in
          guard !a[0].isNull else { throw SQLError(.invalidParameterValue, "field name must not be null") }
          var buffer = ByteBuffer()
          buffer.append(s.bytes.isEmpty ? "{ " as StaticString : ", " as StaticString)
          try JSONFunctions.write(string: a[0], keyType, c.format, into: &buffer)
          buffer.append(" : " as StaticString)
          try JSONFunctions.write(a[1], valueType, c.format, into: &buffer)
          try s.append(buffer.bytes, c.stateArena)
        },
        finish: { (s, c) throws(SQLError) in
          if s.bytes.isEmpty { return .null }
          let text = try TextFunctions.joined([s.bytes, Bytes(" }")], c.arena)
          return isBinary ? Value(try JSONText.canonical(text.bytes, c.arena)) : text
        })
    }
    unsafe add(
      AggregateFunction(
        "\(prefix)_object_agg", [.any, .any], returns: type, stateSize: 16, strict: false, specialise: keyed,
        accumulate: { (_, _, _) throws(SQLError) in }, finish: unused))
  }
}

enum JSONFunctions {
  static func parse(_ value: Value) throws(SQLError) -> JSON { try JSONText.parse(value.bytes) }

  static func result(_ json: JSON, _ isBinary: Bool, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer()
    JSONText.write(json, into: &buffer, spaced: false)
    return Value(isBinary ? try JSONText.canonical(buffer.bytes, arena) : buffer.copied(into: arena))
  }

  static func keys(_ array: Value) throws(SQLError) -> [String?] {
    try ArrayView(array.bytes).values.map { $0.isNull ? nil : $0.string }
  }

  /// Of json also without blanks, and with strings as jsonb writes them.
  static func stripNulls(
    _ text: Bytes, isBinary: Bool, _ depth: Int, _ buffer: inout ByteBuffer, _ arena: Arena, _ meter: inout StopMeter
  ) throws(SQLError) {
    guard depth < JSONText.depthLimit else { throw JSONText.tooDeep() }
    try meter.spend(text.count)
    let kind = JSONKind(text)
    guard !kind.isScalar else {
      guard kind == .string, !isBinary, JSONRaw.plain(text) == nil else { return buffer.append(text) }
      var reader = JSONReader(text, isBinary: false)
      return JSONText.writeString(try reader.string(arena).text, into: &buffer)
    }
    buffer.append(text[0])
    let start = buffer.count
    var cursor = JSONRaw.Cursor(text, kind)
    while try cursor.next() {
      if kind == .object, JSONKind(cursor.value) == .null { continue }
      if buffer.count > start { buffer.append(isBinary ? ", " as StaticString : "," as StaticString) }
      if kind == .object {
        try stripNulls(cursor.key, isBinary: isBinary, depth, &buffer, arena, &meter)
        buffer.append(isBinary ? ": " as StaticString : ":" as StaticString)
      }
      try stripNulls(cursor.value, isBinary: isBinary, depth + 1, &buffer, arena, &meter)
    }
    buffer.append(text[text.count - 1])
  }

  /// Whether a jsonb has the key, or the string as an element, or is it.
  static func has(_ text: Bytes, _ key: Bytes, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    let arena = context.arena
    func isKey(_ value: Bytes) throws(SQLError) -> Bool {
      guard JSONKind(value) == .string else { return false }
      let mark = arena.mark
      defer { arena.rewind(to: mark) }
      return try JSONRaw.characters(value, arena).equals(key)
    }
    if JSONKind(text) == .object { return try DocumentStep.member(key).find(in: text, isBinary: true, &context) != nil }
    var cursor = JSONRaw.Cursor(text, .array)
    while try cursor.next() { if try isKey(cursor.value) { return true } }
    return try isKey(text)
  }

  /// A jsonb with a line for each member and element.
  static func pretty(_ text: Bytes, _ buffer: inout ByteBuffer) throws(SQLError) {
    var (at, depth) = (0, 0)
    var meter = StopMeter()
    func newline() throws(SQLError) {
      // The blanks of a deep document may be many times its text.
      try TextFunctions.checkLength(buffer.count)
      try meter.spend(16 + depth)
      buffer.append(10 as UInt8)
      buffer.append(repeating: 32, count: depth * 4)
    }
    while at < text.count {
      let byte = text[at]
      let end = byte == 0x22 ? JSONRaw.endOfValue(text, at) : at + 1
      if byte | 0x20 == UInt8(ascii: "}") {
        depth -= 1
        try newline()
      }
      buffer.append(text[at..<end])
      at = end
      if byte == UInt8(ascii: ",") {
        at += 1
        try newline()
      } else if byte | 0x20 == UInt8(ascii: "{") {
        depth += 1
        if at < text.count, text[at] | 0x20 != UInt8(ascii: "}") { try newline() }
      }
    }
  }
}
