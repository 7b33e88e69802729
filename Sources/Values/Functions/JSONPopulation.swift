internal import Platform
internal import Syntax

// JSON objects as rows: json_to_recordset(…) AS x (a int, …), json_populate_record(NULL::t, …).
//
// The binder knows the fields, from the column definition list or from the composite type, and makes a function for them.

/// What members of JSON objects are read into.
package struct JSONPopulation: Sendable {
  package struct Field: Sendable {
    var name: String
    var type: SQLType
    /// Checks the domains in it.
    var check: ScalarFunction?
    package init(_ name: String, _ type: SQLType, check: ScalarFunction?) {
      self.name = name
      self.type = type
      self.check = check
    }
  }
  /// The function's name, for what it returns and for errors.
  let name: String
  let source: TypeID
  let fields: [Field]
  /// The type of the rows, whose first argument is the row that members are put into; nil where columns were defined.
  let rowType: TypeID?
  /// Checks the domain that the rows are of.
  let check: ScalarFunction?
  private let columns: Columns

  private struct Columns {
    let names: [[UInt8]]
    let types: [SQLType]
  }

  package init(
    _ name: String, _ source: TypeID, _ fields: [Field], rowType: TypeID? = nil, check: ScalarFunction? = nil
  ) {
    self.check = check
    self.name = name
    self.source = source
    self.fields = fields
    self.rowType = rowType
    columns = Columns(names: fields.map { Array($0.name.utf8) }, types: fields.map(\.type))
  }

  private func arguments(_ count: Int) -> [TypeID] {
    guard let rowType else { return [source] }
    return [rowType, source] + (count > 2 ? [.bool] : [])
  }

  /// `json_populate_record`: one row, as a value.
  package func value(argumentCount: Int) -> ScalarFunction {
    let type = rowType ?? .record
    let names = type == .record ? RecordView.names(fields.map(\.name)) : []
    return ScalarFunction(name, arguments(argumentCount), returns: type, .stable, strict: false) {
      (a, c) throws(SQLError) in
      guard !a[1].isNull else { return a[0] }
      let base = a[0].isNull ? nil : try RecordView(a[0].bytes)
      let values = try row(a[1].bytes, base, c.arena, &c)
      return try TypeCodec.makeRecord(values, columns.types, c.arena, names: names)
    }
  }

  /// The functions that make rows.
  package func rows(argumentCount: Int = 1) -> SetFunction {
    let isSet = name.hasSuffix("set")
    return SetFunction(
      name, arguments(argumentCount), columns: fields.map { (name: $0.name, type: $0.type.id) }, .stable,
      strict: false, rowType: rowType
    ) { (a, c) throws(SQLError) in
      let given = a[rowType == nil ? 0 : 1]
      // A row without members to put into it stays what it is.
      let isKept = given.isNull && !isSet && rowType != nil
      if given.isNull, !isKept { return RowsIterator([]) }
      // What is made here outlives the arguments.
      let arena = c.stateArena
      let text = isKept ? arena.copy("{}") : arena.copy(given.bytes)
      let base = rowType == nil || a[0].isNull ? nil : try RecordView(arena.copy(a[0].bytes))
      guard isSet else { return RowsIterator([try row(text, base, arena, &c)]) }
      let opening = text.first(where: { !TextScan.isSpace($0) })
      guard opening == UInt8(ascii: "[") else {
        let kind = source == .jsonb ? "a non-array" : opening == UInt8(ascii: "{") ? "an object" : "a scalar"
        throw SQLError(.invalidParameterValue, "cannot call \(name) on \(kind)")
      }
      var rows: [[Value]] = []
      for item in try JSONRaw.items(text) {
        guard item.first(where: { _ in true }) == UInt8(ascii: "{") else {
          throw SQLError(.invalidParameterValue, "argument of \(name) must be an array of objects")
        }
        rows.append(try row(item, base, arena, &c))
      }
      return RowsIterator(rows)
    }
  }

  /// The members that the fields name; what is missing is as in `base`.
  private func row(
    _ object: Bytes, _ base: RecordView?, _ arena: Arena, _ context: inout EvaluationContext
  ) throws(SQLError) -> [Value] {
    let values = try Self.members(object, columns, base, context.format, arena)
    for index in fields.indices { try fields[index].check?.check(values[index], &context) }
    if let check { try check.check(try TypeCodec.makeRecord(values, columns.types, arena), &context) }
    return values
  }

  private static func members(
    _ object: Bytes, _ columns: Columns, _ base: RecordView?, _ format: TextFormat,
    _ arena: Arena
  ) throws(SQLError) -> [Value] {
    let opening = object.first(where: { !TextScan.isSpace($0) })
    guard opening == UInt8(ascii: "{") else {
      throw SQLError(
        .invalidParameterValue,
        "cannot call populate_composite on \(opening == UInt8(ascii: "[") ? "an array" : "a scalar")")
    }
    // First the text of each field's member, from one pass over the object.
    var values = [Value](repeating: .null, count: columns.names.count)
    var cursor = JSONRaw.Cursor(object, .object)
    var meter = StopMeter()
    while try cursor.next() {
      let name = try cursor.name(arena)
      try meter.spend(values.count)
      for index in values.indices where columns.names[index].count == name.count {
        if columns.names[index].elementsEqual(name) { values[index] = Value(cursor.value) }
      }
    }
    for index in values.indices {
      let old = try base?.value(index)
      values[index] =
        values[index].isNull
        ? old ?? .null
        : try value(values[index].bytes, columns.types[index], over: old, key: columns.names[index], format, arena)
    }
    return values
  }

  /// A member as a value of `type`; what a row in it leaves out is as in `base`.
  private static func value(
    _ raw: Bytes, _ type: SQLType, over base: Value? = nil, key: [UInt8], _ format: TextFormat, _ arena: Arena
  ) throws(SQLError) -> Value {
    let text = try JSONRaw.text(raw, arena)
    if text.isNull { return .null }
    if type.id == .json || type.id == .jsonb { return try TypeCodec.parse(raw, type.base, arena, format) }
    var input = text.bytes
    if raw[0] != UInt8(ascii: "\"") {
      if let attributes = TypeScope.attributes(type.id) {
        let columns = Columns(names: attributes.map { Array($0.name.utf8) }, types: attributes.map(\.type))
        let row = try base.flatMap { (base) throws(SQLError) in try base.isNull ? nil : RecordView(base.bytes) }
        return try TypeCodec.makeRecord(try members(raw, columns, row, format, arena), columns.types, arena)
      }
      if let element = type.id.element {
        guard raw[0] == UInt8(ascii: "[") else {
          throw SQLError(
            .invalidText, "expected JSON array",
            hint: "See the value of key \"\(String(decoding: key, as: UTF8.self))\".")
        }
        var buffer = ByteBuffer()
        try arrayText(raw, SQLType(element), key: key, format, into: &buffer, arena)
        input = buffer.copied(into: arena)
      }
    }
    let parsed = try TypeCodec.parse(input, SQLType(type.id), arena, format)
    return try TypeModifier.apply(parsed, type.base, explicit: false, arena)
  }

  private static func isHollow(_ raw: Bytes) throws(SQLError) -> Bool {
    guard raw.first(where: { _ in true }) == UInt8(ascii: "[") else { return false }
    for item in try JSONRaw.items(raw) { if try !isHollow(item) { return false } }
    return true
  }

  /// A JSON array as the text of an SQL array.
  private static func arrayText(
    _ raw: Bytes, _ element: SQLType, key: [UInt8], _ format: TextFormat, into buffer: inout ByteBuffer, _ arena: Arena
  ) throws(SQLError) {
    let isJSON = element.id == .json || element.id == .jsonb
    buffer.append(UInt8(ascii: "{"))
    // Arrays of nothing are nothing, however deep.
    for (index, item) in (try isHollow(raw) ? [] : JSONRaw.items(raw)).enumerated() {
      if index > 0 { buffer.append(UInt8(ascii: ",")) }
      if item.first(where: { _ in true }) == UInt8(ascii: "["), !isJSON {
        try arrayText(item, element, key: key, format, into: &buffer, arena)
        continue
      }
      var text = try JSONRaw.text(item, arena)
      if isJSON, !text.isNull { text = Value(item) }
      if text.isNull {
        buffer.append("NULL" as StaticString)
        continue
      }
      if element.id.isComposite {
        text = Value(try TypeCodec.text(try value(item, element, key: key, format, arena), element.id, arena, format))
      }
      buffer.append(UInt8(ascii: "\""))
      for byte in text.bytes {
        if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { buffer.append(UInt8(ascii: "\\")) }
        buffer.append(byte)
      }
      buffer.append(UInt8(ascii: "\""))
    }
    buffer.append(UInt8(ascii: "}"))
  }
}

extension FunctionRegistry {
  /// json_populate_record(base, …) makes rows of the type of `base`. For composite types the binder has a function; here is
  /// what others are told.
  mutating func addJSONPopulation(_ type: TypeID, _ prefix: String) {
    for isSet in [false, true] {
      let name = "\(prefix)_populate_record" + (isSet ? "set" : "")
      let refuse: @Sendable (SQLType) -> SQLError = { base in
        guard base.id == .record else {
          return SQLError(.datatypeMismatch, "first argument of \(name) must be a row type")
        }
        let other = "\(prefix)_to_record" + (isSet ? "set" : "")
        return SQLError(
          .featureNotSupported, "\(name) of a row without a type of its own is not supported",
          hint: "Cast it to a composite type, or use \(other)(…) AS x (name type, …).")
      }
      for arguments in [[TypeID.anyelement, type]] + (type == .json ? [[.anyelement, type, .bool]] : []) {
        guard isSet else {
          add(
            ScalarFunction(
              name, arguments, returns: .anyelement, .stable, strict: false,
              specialise: { (types) throws(SQLError) in throw refuse(types[0]) }
            ) { (_, _) throws(SQLError) in .null })
          continue
        }
        add(
          SetFunction(
            name, arguments, columns: [(name: name, type: .anyelement)], .stable, strict: false,
            specialise: { (types) throws(SQLError) in throw refuse(types[0]) }
          ) { (_, _) throws(SQLError) in RowsIterator([]) })
      }
    }
  }
}
