// The operators ~ ~* !~ !~*, regexp_…, substring(text from pattern), SIMILAR TO.

internal import Platform
internal import Syntax

extension FunctionRegistry {
  mutating func addPatterns() {
    addLike()
    for left in [TypeID.text, .name, .bpchar] {
      for (name, folds, negated) in [
        ("~", false, false), ("~*", true, false), ("!~", false, true), ("!~*", true, true),
      ] {
        infix(name, left, .text, .bool, negator: negated ? String(name.dropFirst()) : "!" + name) {
          (a, c) throws(SQLError) in
          var flags = RegexFlags()
          flags.ignoreCase = folds
          let regex = try RegexCache.regex(a[1].bytes, flags)
          return Value(try regex.matches(a[0].bytes) != negated)
        }
      }
    }
    addMatching()
    addReplacing()
    scalar("similar_escape", [.text, .text], .text, strict: false) { (a, c) throws(SQLError) in
      if a[0].isNull { return .null }
      return Value(
        c.arena.copy(try RegexFunctions.similar(a[0].string, escape: a[1].isNull ? "\\" : a[1].string)))
    }
    scalar("similar_to_escape", [.text], .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try RegexFunctions.similar(a[0].string, escape: "\\")))
    }
    scalar("similar_to_escape", [.text, .text], .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try RegexFunctions.similar(a[0].string, escape: a[1].string)))
    }
  }

  private mutating func addMatching() {
    for hasFlags in [false, true] {
      let types: [TypeID] = hasFlags ? [.text, .text, .text] : [.text, .text]
      @Sendable func flags(_ a: Arguments, _ name: String) throws(SQLError) -> RegexFlags {
        hasFlags ? try RegexFunctions.flags(a[2], of: name) : RegexFlags()
      }
      scalar("regexp_match", types, TypeID(1009)) { (a, c) throws(SQLError) in
        let search = try RegexFunctions.Search(a[0].bytes, a[1].bytes, try flags(a, "regexp_match"))
        guard let match = try search.find(withGroups: true) else { return .null }
        return try search.groups(match, c.arena)
      }
      add(
        SetFunction("regexp_matches", types, columns: [(name: "regexp_matches", type: TypeID(1009))]) {
          (a, c) throws(SQLError) in
          let flags = hasFlags ? try RegexFlags(a[2].string) : RegexFlags()
          let search = try RegexFunctions.Search(c.stateArena.copy(a[0].bytes), a[1].bytes, flags)
          var rows: [[Value]] = []
          try search.forEach(withGroups: true) { (match) throws(SQLError) in
            rows.append([try search.groups(match, c.stateArena)])
            return flags.isGlobal
          }
          return RowsIterator(rows)
        })
      add(
        SetFunction("regexp_split_to_table", types, columns: [(name: "regexp_split_to_table", type: .text)]) {
          (a, c) throws(SQLError) in
          let flags = try flags(a, "regexp_split_to_table")
          let search = try RegexFunctions.Search(c.stateArena.copy(a[0].bytes), a[1].bytes, flags)
          return ValuesIterator(try search.split())
        })
      scalar("regexp_split_to_array", types, TypeID(1009)) { (a, c) throws(SQLError) in
        let search = try RegexFunctions.Search(a[0].bytes, a[1].bytes, try flags(a, "regexp_split_to_array"))
        return try ArrayBuilder.make(try search.split(), element: .text, c.arena)
      }
      scalar("regexp_like", types, .bool) { (a, c) throws(SQLError) in
        let search = try RegexFunctions.Search(a[0].bytes, a[1].bytes, try flags(a, "regexp_like"))
        return Value(try search.matches())
      }
    }
    scalar("regexp_count", [.text, .text, .int4, .text], .int4, defaults: [.int(1), .text("")]) {
      (a, c) throws(SQLError) in
      let start = try RegexFunctions.start(a[2].int)
      let search = try RegexFunctions.Search(
        a[0].bytes, a[1].bytes, try RegexFunctions.flags(a[3], of: "regexp_count"))
      var count = 0
      try search.forEach(from: start, withGroups: false) { _ in
        count += 1
        return true
      }
      return Value(count)
    }
    scalar(
      "regexp_substr", [.text, .text, .int4, .int4, .text, .int4], .text,
      defaults: [.int(1), .int(1), .text(""), .int(0)]
    ) { (a, c) throws(SQLError) in
      let start = try RegexFunctions.start(a[2].int)
      let n = try RegexFunctions.number("n", a[3], 1...)
      let group = try RegexFunctions.number("subexpr", a[5], 0...)
      let search = try RegexFunctions.Search(
        a[0].bytes, a[1].bytes, try RegexFunctions.flags(a[4], of: "regexp_substr"))
      return try search.find(n, from: start, group: group).map { Value(search.bytes($0)) } ?? .null
    }
    scalar(
      "regexp_instr", [.text, .text, .int4, .int4, .int4, .text, .int4], .int4,
      defaults: [.int(1), .int(1), .int(0), .text(""), .int(0)]
    ) { (a, c) throws(SQLError) in
      let start = try RegexFunctions.start(a[2].int)
      let n = try RegexFunctions.number("n", a[3], 1...)
      let wantsEnd = try RegexFunctions.number("endoption", a[4], 0...1) == 1
      let group = try RegexFunctions.number("subexpr", a[6], 0...)
      let search = try RegexFunctions.Search(
        a[0].bytes, a[1].bytes, try RegexFunctions.flags(a[5], of: "regexp_instr"))
      guard let range = try search.find(n, from: start, group: group) else { return Value(0) }
      return Value(TextScan.characterCount(a[0].bytes.prefix(wantsEnd ? range.upperBound : range.lowerBound)) + 1)
    }
    // substring(text FROM pattern FOR escape): the standard's regular expression.
    scalar("substring", [.text, .text, .text], .text) { (a, c) throws(SQLError) in
      let pattern = c.arena.copy(try RegexFunctions.similar(a[1].string, escape: a[2].string))
      return try RegexFunctions.substring(a[0].bytes, pattern, c)
    }
    scalar("substring", [.text, .text], .text) { (a, c) throws(SQLError) in
      try RegexFunctions.substring(a[0].bytes, a[1].bytes, c)
    }
  }

  private mutating func addReplacing() {
    scalar("regexp_replace", [.text, .text, .text], .text) { (a, c) throws(SQLError) in
      try RegexFunctions.replace(a, RegexFlags(), from: 0, nth: 1, c)
    }
    scalar("regexp_replace", [.text, .text, .text, .text], .text) { (a, c) throws(SQLError) in
      let flags = try RegexFlags(a[3].string)
      return try RegexFunctions.replace(a, flags, from: 0, nth: flags.isGlobal ? 0 : 1, c)
    }
    scalar("regexp_replace", [.text, .text, .text, .int4, .int4, .text], .text, defaults: [.int(1), .text("")]) {
      (a, c) throws(SQLError) in
      let start = try RegexFunctions.start(a[3].int)
      let n = try RegexFunctions.number("n", a[4], 0...)
      return try RegexFunctions.replace(a, try RegexFlags(a[5].string), from: start, nth: n, c)
    }
  }
}

enum RegexFunctions {
  /// The argument `name`, which must lie within `range`.
  static func number(_ name: String, _ value: Value, _ range: some RangeExpression<Int64>) throws(SQLError) -> Int {
    guard range.contains(value.int) else {
      throw SQLError(.invalidParameterValue, "invalid value for parameter \"\(name)\": \(value.int)")
    }
    return Int(value.int)
  }
  /// The place of the first character to look at, from 0.
  static func start(_ position: Int64) throws(SQLError) -> Int { try number("start", Value(position), 1...) - 1 }

  /// The flags of a function that finds one match, or as many as it says.
  static func flags(_ text: Value, of function: String) throws(SQLError) -> RegexFlags {
    let flags = try RegexFlags(text.string)
    guard !flags.isGlobal else {
      throw SQLError(
        .invalidParameterValue, "\(function)() does not support the \"global\" option",
        hint: function == "regexp_match" ? "Use the regexp_matches function instead." : nil)
    }
    return flags
  }

  /// A text with its expression.
  struct Search {
    private let source: Bytes
    private let regex: Regex

    init(_ source: Bytes, _ pattern: Bytes, _ flags: RegexFlags) throws(SQLError) {
      self.source = source
      regex = try RegexCache.regex(pattern, flags)
    }

    var groupCount: Int { regex.groupCount }

    func bytes(_ range: Range<Int>) -> Bytes { source[range] }

    func matches() throws(SQLError) -> Bool { try regex.matches(source) }

    /// Tells the matches that begin at character `from` or behind it, as long as `body` says true.
    func forEach(from: Int = 0, withGroups: Bool, _ body: (Regex.Match) throws(SQLError) -> Bool) throws(SQLError) {
      guard from == 0 || from <= TextScan.characterCount(source) else { return }
      var at = TextScan.byteOffset(ofCharacter: from, in: source)
      var meter = StopMeter()
      while let match = try regex.find(source, from: at, withGroups: withGroups, &meter), try body(match) {
        try meter.spend(64)
        at = match.range.upperBound
        if match.range.isEmpty { at = at < source.count ? source.scalar(at: at).next : at + 1 }
      }
    }

    /// The `n`th match, from 1.
    func find(_ n: Int = 1, from: Int = 0, withGroups: Bool) throws(SQLError) -> Regex.Match? {
      var (left, found) = (n, Regex.Match?.none)
      try forEach(from: from, withGroups: withGroups) { match in
        left -= 1
        if left == 0 { found = match }
        return left > 0
      }
      return found
    }

    /// A group of the `n`th match. Without any, the first is the whole match.
    func find(_ n: Int = 1, from: Int = 0, group: Int) throws(SQLError) -> Range<Int>? {
      try find(n, from: from, withGroups: group > 0)?.group(groupCount == 0 && group == 1 ? 0 : group)
    }

    func groups(_ match: Regex.Match, _ arena: Arena) throws(SQLError) -> Value {
      var values: [Value] = []
      if groupCount == 0 {
        values.append(Value(bytes(match.range)))
      } else {
        for index in 1...groupCount { values.append(match.group(index).map { Value(bytes($0)) } ?? .null) }
      }
      return try ArrayBuilder.make(values, element: .text, arena)
    }

    func split() throws(SQLError) -> [Value] {
      var parts: [Value] = []
      parts.reserveCapacity(16)
      var at = 0
      var lastEnd = 0
      try forEach(withGroups: false) { match in
        // An empty match splits between characters, but neither at the ends nor right behind another match.
        if match.range.lowerBound < source.count, match.range.upperBound > lastEnd {
          parts.append(Value(source[at..<match.range.lowerBound]))
          at = match.range.upperBound
        }
        lastEnd = match.range.upperBound
        return true
      }
      parts.append(Value(source.dropFirst(at)))
      return parts
    }
  }

  /// substring(text FROM pattern): the first group, or the match where there is none.
  static func substring(_ text: Bytes, _ pattern: Bytes, _ context: EvaluationContext) throws(SQLError) -> Value {
    let search = try Search(text, pattern, RegexFlags())
    return try search.find(group: 1).map { Value(search.bytes($0)) } ?? .null
  }

  /// Replaces the nth match (0: all): \1…\9 are groups, \& the whole match, \\ a backslash.
  static func replace(
    _ a: Arguments, _ flags: RegexFlags, from: Int, nth: Int, _ context: EvaluationContext
  ) throws(SQLError) -> Value {
    let search = try Search(a[0].bytes, a[1].bytes, flags)
    var buffer = ByteBuffer(capacity: a[0].bytes.count + 16)
    var at = 0
    var count = 0
    let withGroups = a[2].bytes.firstIndex(of: 0x5c as UInt8) != nil
    try search.forEach(from: from, withGroups: withGroups) { (match) throws(SQLError) in
      count += 1
      guard count >= nth else { return true }
      buffer.append(search.bytes(at..<match.range.lowerBound))
      try fill(a[2].bytes, match, search, into: &buffer)
      at = match.range.upperBound
      return nth == 0
    }
    buffer.append(a[0].bytes.dropFirst(at))
    return Value(buffer.copied(into: context.arena))
  }

  private static func fill(
    _ template: Bytes, _ match: Regex.Match, _ search: Search, into buffer: inout ByteBuffer
  ) throws(SQLError) {
    var at = 0
    while at < template.count {
      guard template[at] == 0x5c, at + 1 < template.count else {
        buffer.append(template[at])
        at += 1
        continue
      }
      let next = template[at + 1]
      at += 2
      switch next {
      case UInt8(ascii: "&"): buffer.append(search.bytes(match.range))
      case 49...57: if let range = match.group(Int(next - 48)) { buffer.append(search.bytes(range)) }
      case 0x5c: buffer.append(next)
      default:
        buffer.append(0x5c as UInt8)
        buffer.append(next)
      }
      try TextFunctions.checkLength(buffer.count)
    }
    try TextFunctions.checkLength(buffer.count)
  }

  /// SIMILAR TO's pattern as a regular expression.
  static func similar(_ pattern: String, escape: String) throws(SQLError) -> String {
    guard escape.unicodeScalars.count <= 1 else {
      throw SQLError(
        .invalidEscape, "invalid escape string", hint: "Escape string must be empty or one character.")
    }
    let escapeScalar = escape.unicodeScalars.first
    var result = "^(?:"
    var inBracket = false
    var isEscaped = false
    var separators = 0
    var meter = StopMeter()
    for scalar in pattern.unicodeScalars {
      try meter.spend(16)
      if isEscaped, scalar == "\"", !inBracket {
        // `a#"b#"c`: the part between is what substring() gives; before it as little as possible is taken.
        guard separators < 2 else {
          throw SQLError(
            SQLState(rawValue: "2200C"),
            "SQL regular expression may not contain more than two escape-double-quote separators")
        }
        result += separators == 0 ? "){1,1}?((?:" : ")){1,1}(?:"
        separators += 1
        isEscaped = false
      } else if isEscaped {
        result += "\\"
        result.unicodeScalars.append(scalar)
        isEscaped = false
      } else if scalar == escapeScalar {
        isEscaped = true
      } else if inBracket {
        if scalar == "\\" { result += "\\" }
        result.unicodeScalars.append(scalar)
        if scalar == "]" { inBracket = false }
      } else {
        switch scalar {
        case "%": result += ".*"
        case "_": result += "."
        case "(": result += "(?:"
        case "[":
          result += "["
          inBracket = true
        case "\\", ".", "^", "$":
          result += "\\"
          result.unicodeScalars.append(scalar)
        default: result.unicodeScalars.append(scalar)
        }
      }
    }
    // Behind a single separator all is wanted.
    return result + (separators == 1 ? "))$" : ")$")
  }
}
