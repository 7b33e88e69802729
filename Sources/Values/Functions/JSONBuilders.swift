internal import Syntax

// Values as JSON: to_json, json_build_array, json_build_object.

extension FunctionRegistry {
  mutating func addJSONBuilders(_ type: TypeID, _ prefix: String, _ isBinary: Bool) {
    func variadicAny(
      _ name: String,
      _ body: @escaping @Sendable (Arguments, [SQLType], inout ByteBuffer, TextFormat) throws(SQLError) -> Void
    ) {
      let specialise: @Sendable ([SQLType]) throws(SQLError) -> ScalarFunction = { (types) throws(SQLError) in
        ScalarFunction(name, types.map(\.id), returns: type, .stable, strict: false) { (a, c) throws(SQLError) in
          var buffer = ByteBuffer()
          try body(a, types, &buffer, c.format)
          return Value(isBinary ? try JSONText.canonical(buffer.bytes, c.arena) : buffer.copied(into: c.arena))
        }
      }
      let unused: ScalarImplementation = { (_, _) throws(SQLError) in .null }
      add(
        ScalarFunction(
          name, [], variadic: .any, returns: type, .stable, strict: false, specialise: specialise, body: unused))
      add(ScalarFunction(name, [], returns: type, .stable, strict: false, specialise: specialise, body: unused))
    }
    variadicAny("\(prefix)_build_array") { (values, types, buffer, format) throws(SQLError) in
      buffer.append(UInt8(ascii: "["))
      for index in 0..<values.count {
        if index > 0 { buffer.append(", " as StaticString) }
        try JSONFunctions.write(values[index], types[index].id, format, into: &buffer)
      }
      buffer.append(UInt8(ascii: "]"))
    }
    variadicAny("\(prefix)_build_object") { (values, types, buffer, format) throws(SQLError) in
      guard values.count % 2 == 0 else {
        throw SQLError(
          .invalidParameterValue, "argument list must have even number of elements",
          hint: "The arguments of \(prefix)_build_object() must consist of alternating keys and values.")
      }
      buffer.append(UInt8(ascii: "{"))
      for index in stride(from: 0, to: values.count, by: 2) {
        let (key, keyType) = (values[index], types[index].id)
        guard !key.isNull else {
          throw SQLError(.invalidParameterValue, "argument \(index + 1): key must not be null")
        }
        guard keyType == .text || keyType.element == nil, keyType != .record, keyType != .json, keyType != .jsonb
        else {
          throw SQLError(.invalidParameterValue, "key value must be scalar, not array, composite, or json")
        }
        if index > 0 { buffer.append(", " as StaticString) }
        try JSONFunctions.write(string: key, keyType, format, into: &buffer)
        buffer.append(" : " as StaticString)
        try JSONFunctions.write(values[index + 1], types[index + 1].id, format, into: &buffer)
      }
      buffer.append(UInt8(ascii: "}"))
    }
    add(
      ScalarFunction(
        "to_\(prefix)", [.any], returns: type, .stable,
        specialise: { (types) throws(SQLError) in
          let source = types[0].id
          return ScalarFunction("to_\(prefix)", [source], returns: type, .stable) { (a, c) throws(SQLError) in
            var buffer = ByteBuffer()
            try JSONFunctions.write(a[0], source, c.format, into: &buffer)
            return Value(isBinary ? try JSONText.canonical(buffer.bytes, c.arena) : buffer.copied(into: c.arena))
          }
        }
      ) { (_, _) throws(SQLError) in .null })
    guard !isBinary else { return }
    add(
      ScalarFunction(
        "row_to_json", [.record, .bool], returns: .json, .stable,
        specialise: { (types) throws(SQLError) in
          let row = types[0].id
          return ScalarFunction("row_to_json", [row, .bool], returns: .json, .stable) { (a, c) throws(SQLError) in
            var buffer = ByteBuffer()
            try JSONFunctions.write(record: a[0].bytes, row, a[1].bool ? ",\n " : ",", c.format, into: &buffer)
            return Value(buffer.copied(into: c.arena))
          }
        }
      ) { (_, _) throws(SQLError) in .null })
    for arguments in [[TypeID.anyarray], [.anyarray, .bool]] {
      add(
        ScalarFunction(
          "array_to_json", arguments, returns: .json, .stable,
          specialise: { (types) throws(SQLError) in
            let element = types[0].element ?? .text
            return ScalarFunction("array_to_json", types.map(\.id), returns: .json, .stable) {
              (a, c) throws(SQLError) in
              var buffer = ByteBuffer()
              let separator = a.count > 1 && a[1].bool ? ",\n " : ","
              try JSONFunctions.write(try ArrayView(a[0].bytes), element, separator, c.format, into: &buffer)
              return Value(buffer.copied(into: c.arena))
            }
          }
        ) { (_, _) throws(SQLError) in .null })
    }
  }
}

extension FunctionRegistry {
  /// json_object: members from a list of keys and values, from pairs, or from keys and values apart.
  mutating func addJSONObjects(_ type: TypeID, _ prefix: String, _ isBinary: Bool) {
    let texts = TypeID(1009)
    let object: @Sendable ([(Value, Value)], Arena) throws(SQLError) -> Value = { (pairs, arena) throws(SQLError) in
      var buffer = ByteBuffer()
      buffer.append(UInt8(ascii: "{"))
      for (index, (key, value)) in pairs.enumerated() {
        guard !key.isNull else {
          throw SQLError(SQLState(rawValue: "22004"), "null value not allowed for object key")
        }
        if index > 0 { buffer.append(", " as StaticString) }
        JSONText.writeString(key.bytes, into: &buffer)
        buffer.append(" : " as StaticString)
        if value.isNull {
          buffer.append("null" as StaticString)
        } else {
          JSONText.writeString(value.bytes, into: &buffer)
        }
      }
      buffer.append(UInt8(ascii: "}"))
      return Value(isBinary ? try JSONText.canonical(buffer.bytes, arena) : buffer.copied(into: arena))
    }
    scalar("\(prefix)_object", [texts], type) { (a, c) throws(SQLError) in
      let view = try ArrayView(a[0].bytes)
      switch view.dimensions {
      case 0: break
      case 1 where view.count % 2 == 1:
        throw SQLError(SQLState(rawValue: "2202E"), "array must have even number of elements")
      case 2 where view.length(1) != 2:
        throw SQLError(SQLState(rawValue: "2202E"), "array must have two columns")
      case 1, 2: break
      default: throw SQLError(SQLState(rawValue: "2202E"), "wrong number of array subscripts")
      }
      let values = try view.values
      return try object(stride(from: 0, to: values.count, by: 2).map { (values[$0], values[$0 + 1]) }, c.arena)
    }
    scalar("\(prefix)_object", [texts, texts], type) { (a, c) throws(SQLError) in
      let (keys, values) = (try ArrayView(a[0].bytes), try ArrayView(a[1].bytes))
      guard keys.dimensions <= 1, keys.dimensions == values.dimensions else {
        throw SQLError(SQLState(rawValue: "2202E"), "wrong number of array subscripts")
      }
      guard keys.count == values.count else {
        throw SQLError(SQLState(rawValue: "2202E"), "mismatched array dimensions")
      }
      return try object(Array(zip(try keys.values, try values.values)), c.arena)
    }
  }
}

extension JSONFunctions {
  /// Appends a value as JSON: numbers and Booleans as such, arrays as arrays, json as its text, times in ISO 8601, all
  /// else as strings.
  static func write(
    _ value: Value, _ type: TypeID, _ format: TextFormat, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    if value.isNull {
      buffer.append("null" as StaticString)
      return
    }
    switch type {
    case .bool: buffer.append(value.bool ? "true" as StaticString : "false" as StaticString)
    case .json, .jsonb: buffer.append(value.bytes)
    case .text, .varchar: JSONText.writeString(value.bytes, into: &buffer)
    case .int2, .int4, .int8, .float4, .float8, .numeric:
      let start = buffer.count
      try TypeCodec.format(value, type, into: &buffer, format)
      // NaN and infinities are not JSON numbers.
      if TextScan.isDigit(buffer[buffer.count - 1]) { return }
      buffer.truncate(to: start)
      try write(string: value, type, format, into: &buffer)
    case .date, .timestamp, .timestamptz: try write(moment: value, type, format, into: &buffer)
    case _ where type.isRecord: try write(record: value.bytes, type, ",", format, into: &buffer)
    default:
      guard let element = type.element else {
        try write(string: value, type, format, into: &buffer)
        return
      }
      try write(try ArrayView(value.bytes), element, ",", format, into: &buffer)
    }
  }

  /// The text of a value as a string.
  static func write(
    string value: Value, _ type: TypeID, _ format: TextFormat, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    if type == .text { return JSONText.writeString(value.bytes, into: &buffer) }
    let start = buffer.count
    buffer.append(0x22 as UInt8)
    try TypeCodec.format(value, type, into: &buffer, format)
    if JSONText.plainEnd(buffer.bytes, start + 1) == buffer.count { return buffer.append(0x22 as UInt8) }
    let text = buffer.bytes.dropFirst(start + 1).array
    buffer.truncate(to: start)
    Bytes.with(text) { JSONText.writeString($0, into: &buffer) }
  }

  /// ISO 8601, whatever DateStyle says: with a T before the time, and the minutes of the zone.
  private static func write(
    moment value: Value, _ type: TypeID, _ format: TextFormat, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    guard format.dateStyle == .iso else {
      var format = format
      format.dateStyle = .iso
      return try write(moment: value, type, format, into: &buffer)
    }
    buffer.append(0x22 as UInt8)
    let start = buffer.count
    try TypeCodec.format(value, type, into: &buffer, format)
    if type != .date, let space = buffer.bytes.firstIndex(of: 32 as UInt8, from: start) {
      buffer[space] = UInt8(ascii: "T")
      let isBC = buffer[buffer.count - 1] == UInt8(ascii: "C")
      let end = buffer.count - (isBC ? 3 : 0)
      if type == .timestamptz, buffer[end - 3] != UInt8(ascii: ":") {
        buffer.truncate(to: end)
        buffer.append(isBC ? ":00 BC" as StaticString : ":00" as StaticString)
      }
    }
    buffer.append(0x22 as UInt8)
  }

  /// A row as an object: `{"a":1,"b":"x"}`. The fields of a row that does not know their names are f1, f2, ….
  fileprivate static func write(
    record: Bytes, _ type: TypeID, _ separator: String, _ format: TextFormat, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    let view = try RecordView(record)
    defer { withExtendedLifetime(view) {} }
    let attributes = TypeScope.attributes(type) ?? []
    buffer.append(UInt8(ascii: "{"))
    for index in 0..<view.count {
      if index > 0 { buffer.append(separator) }
      let name = index < attributes.count ? attributes[index].name : view.name(index) ?? "f\(index + 1)"
      JSONText.writeString(name, into: &buffer)
      buffer.append(UInt8(ascii: ":"))
      try write(try view.value(index), view.type(index), format, into: &buffer)
    }
    buffer.append(UInt8(ascii: "}"))
  }

  /// An array with `separator` between its outermost elements.
  static func write(
    _ view: ArrayView, _ element: TypeID, _ separator: String, _ format: TextFormat, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    var index = 0
    guard view.count > 0 else { return buffer.append("[]" as StaticString) }
    try writeLevel(view, element, 0, &index, separator, format, into: &buffer)
  }

  private static func writeLevel(
    _ view: ArrayView, _ element: TypeID, _ depth: Int, _ index: inout Int, _ separator: String, _ format: TextFormat,
    into buffer: inout ByteBuffer
  ) throws(SQLError) {
    buffer.append(UInt8(ascii: "["))
    for n in 0..<view.length(depth) {
      if n > 0 { buffer.append(separator) }
      if depth + 1 < view.dimensions {
        try writeLevel(view, element, depth + 1, &index, ",", format, into: &buffer)
      } else {
        try write(try view.value(index), element, format, into: &buffer)
        index += 1
      }
    }
    buffer.append(UInt8(ascii: "]"))
  }
}
