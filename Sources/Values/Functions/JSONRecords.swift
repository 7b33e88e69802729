internal import Syntax

// Rows as JSON objects: to_json(t), row_to_json(t).
//
// Of a row whose fields lie side by side no record is made: the binder makes a function of them for the one place. Any other
// value of a row is written like other values (JSONFunctions.write).

package enum JSONRecords {
  /// Functions that take a row for an object with the row's names.
  package static let takingRows: Set<String> = [
    "row_to_json", "to_json", "to_jsonb", "json_agg", "jsonb_agg", "json_build_array", "jsonb_build_array",
    "json_build_object", "jsonb_build_object", "json_object_agg", "jsonb_object_agg", "array_to_json",
  ]

  /// The fields as one JSON object: `{"a":1,"b":"x"}`. A row that may be missing is null where all of it is.
  package static func object(_ names: [String], _ types: [TypeID], isMissable: Bool) -> ScalarFunction {
    let keys = names.map { name in
      var buffer = ByteBuffer()
      JSONText.writeString(name, into: &buffer)
      return buffer.array
    }
    return ScalarFunction("row_to_json", types, returns: .json, .stable, strict: false) { (a, c) throws(SQLError) in
      if isMissable, (0..<a.count).allSatisfy({ a[$0].isNull }) { return .null }
      var buffer = ByteBuffer()
      let format = c.format
      buffer.append(UInt8(ascii: "{"))
      for index in keys.indices {
        if index > 0 { buffer.append(UInt8(ascii: ",")) }
        buffer.append(keys[index])
        buffer.append(UInt8(ascii: ":"))
        try JSONFunctions.write(a[index], types[index], format, into: &buffer)
      }
      buffer.append(UInt8(ascii: "}"))
      return Value(buffer.copied(into: c.arena))
    }
  }

  /// json_agg of rows, which come as JSON.
  package static let rowList = list(.json, isBinary: false, areRows: true)

  /// json_agg and jsonb_agg.
  static func list(_ source: TypeID, isBinary: Bool, areRows: Bool = false) -> AggregateFunction {
    // What has parts begins a line in json.
    let hasParts = !isBinary && (areRows || source.element != nil || source.isRecord)
    return AggregateFunction.typed(
      isBinary ? "jsonb_agg" : "json_agg", [source], isBinary ? .jsonb : .json, strict: false, start: GrowingBytes(),
      { (s, a, c) throws(SQLError) in
        var buffer = ByteBuffer()
        buffer.append(s.bytes.isEmpty ? "[" as StaticString : ", " as StaticString)
        if hasParts, !s.bytes.isEmpty, !a[0].isNull { buffer.append("\n " as StaticString) }
        try JSONFunctions.write(a[0], source, c.format, into: &buffer)
        try s.append(buffer.bytes, c.stateArena)
      },
      finish: { (s, c) throws(SQLError) in
        if s.bytes.isEmpty { return .null }
        let text = try TextFunctions.joined([s.bytes, Bytes("]")], c.arena)
        return isBinary ? Value(try JSONText.canonical(text.bytes, c.arena)) : text
      })
  }
}
