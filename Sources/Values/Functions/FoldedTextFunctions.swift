internal import Syntax

// What the extension citext brings: comparisons, patterns and searches that know no case. They are in the registry of a
// database that has the extension, and only there.

extension FunctionRegistry {
  package mutating func addFoldedText() {
    let text: [TypeID] = [.text, .varchar, .bpchar]
    for other in text {
      add(
        CastEntry(source: .citext, target: other, context: other == .bpchar ? .assignment : .implicit, method: .relabel)
      )
      let method: TypedExpression.CastMethod = other == .bpchar ? cast(from: .bpchar, to: .text)!.method : .relabel
      add(CastEntry(source: other, target: .citext, context: .assignment, method: method))
    }
    compare(.citext, .citext, nil)
    for (name, isMaximum) in [("max", true), ("min", false)] {
      add(AggregateFunction.extreme(name, .citext, .citext, ValueOrder(.citext)!, maximum: isMaximum))
    }
    for (name, insensitive) in [
      ("~~", "~~*"), ("!~~", "!~~*"), ("~~*", "~~*"), ("!~~*", "!~~*"), ("~", "~*"), ("!~", "!~*"), ("~*", "~*"),
      ("!~*", "!~*"),
    ] {
      guard let entry = exactOperator(insensitive, .text, .text) else { continue }
      for right in [TypeID.citext, .text] {
        let function = ScalarFunction(
          "texticlike", [.citext, right], returns: .bool, symbol: name, body: entry.function.body)
        add(
          Operator(name, .citext, right, function, negator: name.hasPrefix("!") ? String(name.dropFirst()) : "!" + name)
        )
      }
    }
    addFoldedPatterns()
    addFoldedSearches()
  }

  /// The functions of regular expressions, with the flag `i` unless `c` is given.
  private mutating func addFoldedPatterns() {
    for (name, result) in [("regexp_match", TypeID(1009)), ("regexp_split_to_array", TypeID(1009))] {
      guard let own = scalars[name]?.first(where: { $0.arguments == [.text, .text, .text] }) else { continue }
      for types in [[TypeID.citext, .citext], [.citext, .citext, .text]] {
        scalar(name, types, result) { (a, c) throws(SQLError) in
          try FoldedFunctions.call(own, [a[0], a[1], FoldedFunctions.flags(a, 2, c.arena)], &c)
        }
      }
    }
    if let own = scalars["regexp_replace"]?.first(where: { $0.arguments == [.text, .text, .text, .text] }) {
      for types in [[TypeID.citext, .citext, .text], [.citext, .citext, .text, .text]] {
        scalar("regexp_replace", types, .text) { (a, c) throws(SQLError) in
          try FoldedFunctions.call(own, [a[0], a[1], a[2], FoldedFunctions.flags(a, 3, c.arena)], &c)
        }
      }
    }
    for name in ["regexp_matches", "regexp_split_to_table"] {
      guard let own = sets[name]?.first(where: { $0.arguments == [.text, .text, .text] }) else { continue }
      for types in [[TypeID.citext, .citext], [.citext, .citext, .text]] {
        add(
          SetFunction(name, types, columns: own.columns) { (a, c) throws(SQLError) in
            let values = [a[0], a[1], FoldedFunctions.flags(a, 2, c.arena)]
            return try FoldedFunctions.withArguments(values) { (arguments) throws(SQLError) in
              try own.begin(arguments, &c)
            }
          })
      }
    }
  }

  private mutating func addFoldedSearches() {
    func own(_ name: String, _ types: [TypeID]) -> ScalarFunction? { scalars[name]?.first { $0.arguments == types } }
    guard let replace = own("regexp_replace", [.text, .text, .text, .text]),
      let split = own("regexp_split_to_array", [.text, .text, .text]), let position = own("strpos", [.text, .text]),
      let translate = own("translate", [.text, .text, .text])
    else { return }
    scalar("strpos", [.citext, .citext], .int4) { (a, c) throws(SQLError) in
      let folded = [a[0], a[1]].map { Value(c.arena.copy(FoldedText.folded($0.bytes))) }
      return try FoldedFunctions.call(position, folded, &c)
    }
    scalar("replace", [.citext, .citext, .citext], .text) { (a, c) throws(SQLError) in
      // What is put in is a pattern's replacement, as in PostgreSQL's own definition.
      let pattern = FoldedFunctions.literal(a[1].bytes, c.arena)
      return try FoldedFunctions.call(replace, [a[0], pattern, a[2], Value(c.arena.copy("gi"))], &c)
    }
    scalar("split_part", [.citext, .citext, .int4], .text) { (a, c) throws(SQLError) in
      let pattern = FoldedFunctions.literal(a[1].bytes, c.arena)
      let parts = try FoldedFunctions.call(split, [a[0], pattern, Value(c.arena.copy("i"))], &c)
      let view = try ArrayView(parts.bytes)
      return a[2].int >= 1 && a[2].int <= view.count ? try view.value(Int(a[2].int) - 1) : .null
    }
    scalar("translate", [.citext, .citext, .text], .text) { (a, c) throws(SQLError) in
      let lower = Value(c.arena.copy(FoldedText.folded(a[1].bytes)))
      let upper = try LetterCase.upper.applied(to: a[1].bytes, c.arena)
      let first = try FoldedFunctions.call(translate, [a[0], lower, a[2]], &c)
      return try FoldedFunctions.call(translate, [first, upper, a[2]], &c)
    }
  }
}

private enum FoldedFunctions {
  static func call(
    _ function: ScalarFunction, _ values: [Value], _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    try withArguments(values) { (arguments) throws(SQLError) in try function.body(arguments, &context) }
  }

  static func withArguments<R>(_ values: [Value], _ body: (Arguments) throws(SQLError) -> R) throws(SQLError) -> R {
    let result: Result<R, SQLError> = unsafe values.withUnsafeBufferPointer { buffer in
      do throws(SQLError) {
        return .success(try body(unsafe Arguments(buffer.baseAddress!, count: buffer.count)))
      } catch { return .failure(error) }
    }
    return try result.get()
  }

  /// The flags given at `index`, and `i` unless case is to matter.
  static func flags(_ arguments: Arguments, _ index: Int, _ arena: Arena) -> Value {
    let given = index < arguments.count ? arguments[index].string : ""
    return Value(arena.copy(given.contains("c") ? given : given + "i"))
  }

  /// A pattern that means the text itself.
  static func literal(_ text: Bytes, _ arena: Arena) -> Value {
    var pattern: [UInt8] = []
    for byte in text {
      let isWord = byte >= 0x80 || TextScan.isLetter(byte) || TextScan.isDigit(byte) || byte == UInt8(ascii: "_")
      if !isWord { pattern.append(UInt8(ascii: "\\")) }
      pattern.append(byte)
    }
    return Value(arena.copy(pattern))
  }
}
