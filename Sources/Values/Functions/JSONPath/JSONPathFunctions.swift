internal import Platform
internal import Syntax

// jsonb_path_exists, _match, _query, _query_array, _query_first, the same with _tz, which may ask for the session's time
// zone, and the operators @? and @@.

extension FunctionRegistry {
  mutating func addJSONPaths() {
    for (suffix, isZoned) in [("", false), ("_tz", true)] { addJSONPaths(suffix, isZoned: isZoned) }
    infix("@?", .jsonb, .jsonpath, .bool) { (a, c) throws(SQLError) in
      try JSONPathFunctions.exists(a, silent: true, isZoned: false, &c)
    }
    infix("@@", .jsonb, .jsonpath, .bool) { (a, c) throws(SQLError) in
      try JSONPathFunctions.matches(a, silent: true, isZoned: false, &c)
    }
  }

  private mutating func addJSONPaths(_ suffix: String, isZoned: Bool) {
    let arguments: [TypeID] = [.jsonb, .jsonpath, .jsonb, .bool]
    let defaults: [Datum] = [.text("{}"), .bool(false)]
    let volatility = isZoned ? Volatility.stable : .immutable
    scalar("jsonb_path_exists" + suffix, arguments, .bool, volatility, defaults: defaults) { (a, c) throws(SQLError) in
      try JSONPathFunctions.exists(a, silent: a[3].bool, isZoned: isZoned, &c)
    }
    scalar("jsonb_path_match" + suffix, arguments, .bool, volatility, defaults: defaults) { (a, c) throws(SQLError) in
      try JSONPathFunctions.matches(a, silent: a[3].bool, isZoned: isZoned, &c)
    }
    scalar("jsonb_path_query_array" + suffix, arguments, .jsonb, volatility, defaults: defaults) {
      (a, c) throws(SQLError) in
      let found = try JSONPathFunctions.items(a, silent: a[3].bool, isZoned: isZoned, &c).found
      var buffer = ByteBuffer()
      buffer.append(UInt8(ascii: "["))
      for item in found {
        if buffer.count > 1 { buffer.appendSeparator(",") }
        try TextFunctions.checkLength(buffer.count + item.text.count)
        let text = item.json(c.arena)
        // The array is one level more.
        if text.count > JSONText.depthLimit,
          text.count(where: { $0 | 0x20 == UInt8(ascii: "{") }) >= JSONText.depthLimit - 1
        {
          var reader = JSONReader(text, isBinary: true)
          try reader.pass(1)
        }
        buffer.append(text)
      }
      buffer.append(UInt8(ascii: "]"))
      return Value(buffer.copied(into: c.arena))
    }
    scalar("jsonb_path_query_first" + suffix, arguments, .jsonb, volatility, defaults: defaults) {
      (a, c) throws(SQLError) in
      let found = try JSONPathFunctions.items(a, silent: a[3].bool, isZoned: isZoned, &c).found
      return JSONRaw.value(found.first?.json(c.arena))
    }
    let name = "jsonb_path_query" + suffix
    for count in 2...4 {
      add(
        SetFunction(name, Array(arguments.prefix(count)), columns: [(name: name, type: .jsonb)], volatility) {
          (a, c) throws(SQLError) in
          let silent = a.count > 3 && a[3].bool
          let found = try JSONPathFunctions.items(a, silent: silent, isZoned: isZoned, &c).found
          var values: [Value] = []
          var meter = StopMeter()
          for item in found {
            try meter.spend(16 + item.text.count)
            values.append(Value(c.stateArena.copy(item.json(c.arena))))
          }
          return ValuesIterator(values)
        })
    }
  }
}

enum JSONPathFunctions {
  /// The items, and whether an error that is not to be told ended them.
  ///
  /// - Parameter isZoned: whether values that have no zone may take the session's.
  static func items(
    _ a: Arguments, silent: Bool, isZoned: Bool, _ context: inout EvaluationContext, onlyExistence: Bool = false
  ) throws(SQLError) -> (found: [JSONItem], failed: Bool, isStrict: Bool) {
    let path = try JSONPath.of(a[1])
    var variables = Bytes("{}")
    if a.count > 2 {
      variables = a[2].bytes
      guard JSONKind(variables) == .object else {
        throw SQLError(
          .invalidParameterValue, "\"vars\" argument is not an object",
          detail: "Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.")
      }
    }
    var executor = JSONPathExecutor(path, a[0].bytes, variables, isZoned: isZoned, &context)
    do throws(SQLError) {
      try executor.run(onlyExistence: onlyExistence)
    } catch {
      // Class 22 is what the document does not fit: a missing variable is the caller's mistake, and an end is an end.
      guard silent, error.state.rawValue.hasPrefix("22") else { throw error }
      return (executor.found, true, path.isStrict)
    }
    return (executor.found, false, path.isStrict)
  }

  static func exists(_ a: Arguments, silent: Bool, isZoned: Bool, _ context: inout EvaluationContext) throws(SQLError)
    -> Value
  {
    let (found, failed, isStrict) = try items(a, silent: silent, isZoned: isZoned, &context, onlyExistence: true)
    // A strict path says nothing unless all of it can be followed; a lax one ends with the first item.
    return failed && (found.isEmpty || isStrict) ? .null : Value(!found.isEmpty)
  }

  static func matches(_ a: Arguments, silent: Bool, isZoned: Bool, _ context: inout EvaluationContext) throws(SQLError)
    -> Value
  {
    let found = try items(a, silent: silent, isZoned: isZoned, &context).found
    if found.count == 1 {
      if found[0].kind == .boolean { return Value(found[0].text.count == 4) }
      if found[0].kind == .null { return .null }
    }
    if silent { return .null }
    throw SQLError(SQLState(rawValue: "22038"), "single boolean result is expected")
  }
}
