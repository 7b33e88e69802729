internal import Syntax

// hstore: see Types/TextPairs.swift for its values, and Items/ItemClass.swift for its GIN indexes.

extension Extension {
  private static let texts = TypeID.text.info.array!

  static let pairs: Extension = Extension(
    name: "hstore", version: "1.8", comment: "data type for storing sets of (key, value) pairs",
    functions: made + searched + changed + listed + documents + records, rows: rows, operators: signs, types: [.hstore],
    extend: { registry in
      registry.compare(.hstore, .hstore, nil, isOrdered: false)
      for (source, target, function) in [
        (texts, TypeID.hstore, "hstore"), (.hstore, .json, "hstore_to_json"), (.hstore, .jsonb, "hstore_to_jsonb"),
      ] {
        guard let method = pairs.function(function, [source]) else { continue }
        registry.add(CastEntry(source: source, target: target, context: .explicit, method: .function(method)))
      }
    })

  private static let signs: [Symbol] = [
    Symbol("->", .hstore, .text, "fetchval"), Symbol("->", .hstore, texts, "slice_array"),
    Symbol("?", .hstore, .text, "exist"), Symbol("?|", .hstore, texts, "exists_any"),
    Symbol("?&", .hstore, texts, "exists_all"), Symbol("-", .hstore, .text, "delete"),
    Symbol("-", .hstore, texts, "delete"), Symbol("-", .hstore, .hstore, "delete"),
    Symbol("||", .hstore, .hstore, "hs_concat"), Symbol("@>", .hstore, .hstore, "hs_contains", commutator: "<@"),
    Symbol("<@", .hstore, .hstore, "hs_contained", commutator: "@>"), Symbol("%%", nil, .hstore, "hstore_to_array"),
    Symbol("%#", nil, .hstore, "hstore_to_matrix"), Symbol("#=", .anyelement, .hstore, "populate_record"),
  ]

  // MARK: Making

  private static let made: [ScalarFunction] =
    ["hstore", "tconvert"].map { name in
      ScalarFunction(name, [.text, .text], returns: .hstore, strict: false) { (a, c) throws(SQLError) in
        a[0].isNull ? .null : try TextPairs.make([(a[0].bytes, a[1].isNull ? nil : a[1].bytes)], c.arena)
      }
    } + [
      ScalarFunction("hstore", [texts], returns: .hstore) { (a, c) throws(SQLError) in
        let view = try ArrayView(a[0].bytes)
        func refused(_ message: String) -> SQLError { SQLError(SQLState(rawValue: "2202E"), message) }
        guard view.dimensions <= 2 else { throw refused("wrong number of array subscripts") }
        if view.dimensions == 1, view.count % 2 == 1 { throw refused("array must have even number of elements") }
        if view.dimensions == 2, view.length(1) != 2 { throw refused("array must have two columns") }
        let values = try view.values
        return try value(of: stride(from: 0, to: values.count, by: 2).map { (values[$0], values[$0 + 1]) }, c.arena)
      },
      ScalarFunction("hstore", [texts, texts], returns: .hstore, strict: false) { (a, c) throws(SQLError) in
        if a[0].isNull { return .null }
        let names = try ArrayView(a[0].bytes).values
        guard !a[1].isNull else { return try value(of: names.map { ($0, .null) }, c.arena) }
        let values = try ArrayView(a[1].bytes).values
        guard names.count == values.count else {
          throw SQLError(SQLState(rawValue: "2202E"), "arrays must have same bounds")
        }
        return try value(of: Array(zip(names, values)), c.arena)
      },
    ]

  private static func value(of list: [(Value, Value)], _ arena: Arena) throws(SQLError) -> Value {
    if list.contains(where: { $0.0.isNull }) {
      throw SQLError(SQLState(rawValue: "22004"), "null value not allowed for hstore key")
    }
    return try TextPairs.make(list.map { ($0.bytes, $1.isNull ? nil : $1.bytes) }, arena)
  }

  // MARK: Looking

  private static func value(_ bytes: Bytes?) -> Value { bytes.map { Value($0) } ?? .null }
  /// The elements of an array that are not null.
  private static func names(_ array: Value) throws(SQLError) -> [Bytes] {
    try ArrayView(array.bytes).values.filter { !$0.isNull }.map(\.bytes)
  }

  /// Whether some name of an array is in an hstore; or, if not `isThere`, some is missing.
  private static func hasName(
    _ a: Arguments, _ context: inout EvaluationContext, isThere: Bool
  ) throws(SQLError) -> Bool {
    let names = try names(a[1])
    let finder = try TextPairs.Finder(a[0], names: names.count, &context)
    for name in names where try (finder.find(name, &context) != nil) == isThere { return true }
    return false
  }

  private static func contains(_ a: Value, _ b: Value, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    // Equal pairs have equal bytes.
    guard a.bytes.count >= b.bytes.count else { return false }
    let wanted = try TextPairs(b).list
    let finder = try TextPairs.Finder(a, names: wanted.count, &context)
    for pair in wanted where !TextPairs.isValue(try finder.find(pair.name, &context), of: pair) { return false }
    return true
  }

  private static let searched: [ScalarFunction] =
    [
      ScalarFunction("fetchval", [.hstore, .text], returns: .text) { (a, c) throws(SQLError) in
        value(try TextPairs.find(a[1].bytes, in: a[0], &c) ?? nil)
      },
      ScalarFunction("slice_array", [.hstore, texts], returns: texts) { (a, c) throws(SQLError) in
        var found = try ArrayView(a[1].bytes).values
        let finder = try TextPairs.Finder(a[0], names: found.count, &c)
        for place in found.indices where !found[place].isNull {
          found[place] = value(try finder.find(found[place].bytes, &c) ?? nil)
        }
        return try ArrayBuilder.make(found, element: .text, c.arena)
      },
      ScalarFunction("slice", [.hstore, texts], returns: .hstore) { (a, c) throws(SQLError) in
        let names = try names(a[1])
        let finder = try TextPairs.Finder(a[0], names: names.count, &c)
        var found: [TextPairs.Pair] = []
        for name in names { if let value = try finder.find(name, &c) { found.append((name, value)) } }
        return try TextPairs.make(found, c.arena)
      },
      ScalarFunction("exists_any", [.hstore, texts], returns: .bool) { (a, c) throws(SQLError) in
        Value(try hasName(a, &c, isThere: true))
      },
      ScalarFunction("exists_all", [.hstore, texts], returns: .bool) { (a, c) throws(SQLError) in
        Value(try !hasName(a, &c, isThere: false))
      },
      ScalarFunction("hs_contains", [.hstore, .hstore], returns: .bool) { (a, c) throws(SQLError) in
        Value(try contains(a[0], a[1], &c))
      },
      ScalarFunction("hs_contained", [.hstore, .hstore], returns: .bool) { (a, c) throws(SQLError) in
        Value(try contains(a[1], a[0], &c))
      },
    ]
    + ["exist", "isexists"].map { name in
      ScalarFunction(name, [.hstore, .text], returns: .bool) { (a, c) throws(SQLError) in
        Value(try TextPairs.find(a[1].bytes, in: a[0], &c) != nil)
      }
    }
    + ["defined", "isdefined"].map { name in
      ScalarFunction(name, [.hstore, .text], returns: .bool) { (a, c) throws(SQLError) in
        Value(try (TextPairs.find(a[1].bytes, in: a[0], &c) ?? nil) != nil)
      }
    }

  // MARK: Changing

  private static let changed: [ScalarFunction] = [
    ScalarFunction("delete", [.hstore, .text], returns: .hstore) { (a, c) throws(SQLError) in
      try TextPairs.merging(TextPairs.make([(a[1].bytes, nil)], c.arena), into: a[0], adds: false, c.arena)
    },
    ScalarFunction("delete", [.hstore, texts], returns: .hstore) { (a, c) throws(SQLError) in
      try TextPairs.merging(TextPairs.make(names(a[1]).map { ($0, nil) }, c.arena), into: a[0], adds: false, c.arena)
    },
    ScalarFunction("delete", [.hstore, .hstore], returns: .hstore) { (a, c) throws(SQLError) in
      let gone = try TextPairs(a[1])
      return try TextPairs.make(try TextPairs(a[0]).list.filter { !gone.has($0) }, c.arena)
    },
    ScalarFunction("hs_concat", [.hstore, .hstore], returns: .hstore) { (a, c) throws(SQLError) in
      try TextPairs.merging(a[1], into: a[0], c.arena)
    },
  ]

  // MARK: Lists

  private static let listed: [ScalarFunction] = [
    ScalarFunction("akeys", [.hstore], returns: texts) { (a, c) throws(SQLError) in
      try ArrayBuilder.make(try TextPairs(a[0]).list.map { Value($0.name) }, element: .text, c.arena)
    },
    ScalarFunction("avals", [.hstore], returns: texts) { (a, c) throws(SQLError) in
      try ArrayBuilder.make(try TextPairs(a[0]).list.map { value($0.value) }, element: .text, c.arena)
    },
    ScalarFunction("hstore_to_array", [.hstore], returns: texts) { (a, c) throws(SQLError) in
      let items = try TextPairs(a[0]).list.flatMap { [Value($0.name), value($0.value)] }
      return try ArrayBuilder.make(items, element: .text, c.arena)
    },
    ScalarFunction("hstore_to_matrix", [.hstore], returns: texts) { (a, c) throws(SQLError) in
      let items = try TextPairs(a[0]).list.flatMap { [Value($0.name), value($0.value)] }
      let dimensions = items.isEmpty ? [] : [(length: items.count / 2, lowerBound: 1), (length: 2, lowerBound: 1)]
      return try ArrayBuilder.make(items, element: .text, dimensions: dimensions, c.arena)
    },
  ]

  private static let rows: [SetFunction] = [
    listing("skeys", [("skeys", .text)]) { [Value($0.name)] },
    listing("svals", [("svals", .text)]) { [value($0.value)] },
    listing("each", [("key", .text), ("value", .text)]) { [Value($0.name), value($0.value)] },
  ]

  private static func listing(
    _ name: String, _ columns: [(name: String, type: TypeID)], _ row: @escaping @Sendable (TextPairs.Pair) -> [Value]
  ) -> SetFunction {
    SetFunction(name, [.hstore], columns: columns, named: columns.count > 1) { (a, c) throws(SQLError) in
      RowsIterator(try TextPairs(a[0].copied(into: c.stateArena)).list.map(row))
    }
  }

  // MARK: Documents

  private static let documents: [ScalarFunction] = [
    ("hstore_to_json", TypeID.json, false), ("hstore_to_json_loose", .json, true), ("hstore_to_jsonb", .jsonb, false),
    ("hstore_to_jsonb_loose", .jsonb, true),
  ].map { name, type, isLoose in
    ScalarFunction(name, [.hstore], returns: type) { (a, c) throws(SQLError) in
      var buffer = ByteBuffer()
      buffer.append(UInt8(ascii: "{"))
      for (index, pair) in try TextPairs(a[0]).list.enumerated() {
        if index > 0 { buffer.append(", " as StaticString) }
        JSONText.writeString(pair.name.string, into: &buffer)
        buffer.append(": " as StaticString)
        write(pair.value, isLoose: isLoose, into: &buffer)
      }
      buffer.append(UInt8(ascii: "}"))
      return Value(type == .jsonb ? try JSONText.canonical(buffer.bytes, c.arena) : buffer.copied(into: c.arena))
    }
  }

  /// - Parameter isLoose: what reads as a number or a Boolean becomes one.
  private static func write(_ value: Bytes?, isLoose: Bool, into buffer: inout ByteBuffer) {
    guard let value else { return buffer.append("null" as StaticString) }
    let text = value.string
    if isLoose, text == "t" || text == "f" {
      buffer.append(text == "t" ? "true" : "false")
    } else if isLoose, isNumber(value) {
      buffer.append(value)
    } else {
      JSONText.writeString(text, into: &buffer)
    }
  }

  /// Whether the text is a number of JSON's.
  private static func isNumber(_ text: Bytes) -> Bool {
    guard let last = text.dropFirst(text.count - 1).first(where: { _ in true }), TextScan.isDigit(last),
      text[0] == UInt8(ascii: "-") || TextScan.isDigit(text[0])
    else { return false }
    let arena = Arena(initialBytes: 64)
    return (try? JSONText.validated(text, arena)) != nil
  }

  // MARK: Records

  /// Rows by the names of their fields, as triggers compare and change them.
  private static let records: [ScalarFunction] = [
    ScalarFunction(
      "hstore", [.record], returns: .hstore, .stable, strict: false, specialise: { ofRecord($0.first) },
      body: ofRecord(nil).body),
    ScalarFunction(
      "populate_record", [.anyelement, .hstore], returns: .anyelement, .stable, strict: false,
      specialise: { (types) throws(SQLError) in try population(types) }
    ) { (a, _) throws(SQLError) in a[0] },
  ]

  private static func ofRecord(_ type: SQLType?) -> ScalarFunction {
    let names = type.flatMap { TypeScope.attributes($0.id) }?.map { Array($0.name.utf8) }
    return ScalarFunction("hstore", [type?.id ?? .record], returns: .hstore, .stable, strict: false) {
      (a, c) throws(SQLError) in
      if a[0].isNull {
        // A row that is not there has its fields all the same.
        return try names.map { (names) throws(SQLError) in
          try TextPairs.make(names.map { (c.arena.copy($0), nil) }, c.arena)
        } ?? .null
      }
      let view = try RecordView(a[0].bytes)
      defer { withExtendedLifetime(view) {} }
      var pairs: [TextPairs.Pair] = []
      var buffer = ByteBuffer()
      for index in 0..<view.count {
        let name =
          names.flatMap { index < $0.count ? $0[index] : nil } ?? Array((view.name(index) ?? "f\(index + 1)").utf8)
        let field = try view.value(index)
        buffer.removeAll()
        if !field.isNull { try TypeCodec.format(field, view.type(index), into: &buffer, c.format) }
        pairs.append((c.arena.copy(name), field.isNull ? nil : buffer.copied(into: c.arena)))
      }
      return try TextPairs.make(pairs, c.arena)
    }
  }

  private static func population(_ types: [SQLType]) throws(SQLError) -> ScalarFunction {
    guard let type = types.first, let attributes = TypeScope.attributes(type.id) else {
      throw SQLError(.datatypeMismatch, "first argument must be a rowtype")
    }
    let names = attributes.map { Array($0.name.utf8) }
    return ScalarFunction("populate_record", [type.id, .hstore], returns: type.id, .stable, strict: false) {
      (a, c) throws(SQLError) in
      if a[1].isNull { return a[0] }
      let base = a[0].isNull ? nil : try RecordView(a[0].bytes)
      defer { withExtendedLifetime(base) {} }
      let pairs = try TextPairs(a[1])
      var values: [Value] = []
      for (index, attribute) in attributes.enumerated() {
        guard let text = Bytes.with(names[index], { pairs[$0] }) else {
          values.append(try base?.value(index) ?? .null)
          continue
        }
        guard let text else {
          values.append(.null)
          continue
        }
        guard attribute.type.domain == 0 else {
          throw SQLError(
            .featureNotSupported, "populate_record() of a field with a domain is not supported",
            hint: "Assign the field \"\(attribute.name)\" by itself.")
        }
        let value = try TypeCodec.parse(text, attribute.type, c.arena, c.format)
        values.append(try TypeModifier.apply(value, attribute.type, explicit: false, c.arena))
      }
      return try TypeCodec.makeRecord(values, attributes.map(\.type), c.arena)
    }
  }
}

extension TextPairs {
  /// Whether the pair is here, with the same value.
  fileprivate func has(_ pair: Pair) -> Bool { Self.isValue(self[pair.name], of: pair) }

  fileprivate static func isValue(_ found: Bytes??, of pair: Pair) -> Bool {
    guard let own = found else { return false }
    guard let own, let value = pair.value else { return own == nil && pair.value == nil }
    return own.equals(value)
  }
}
