/// CREATE and DROP of operators and casts.
extension SQLParser {
  mutating func parseCreateOperator(_ position: Int) throws(SQLError) -> Statement {
    try refuseClasses("CREATE", position)
    let name = try parseAnyOperator()
    var (left, right): (Syntax.TypeName?, Syntax.TypeName?)
    var function: QualifiedName?
    var (commutator, negator): (Syntax.OperatorName?, Syntax.OperatorName?)
    _ = try parenthesized { (parser) throws(SQLError) in
      let option = try parser.parseLabel()
      // HASHES and MERGES say what a planner may do.
      guard parser.take(.equals) else { return }
      switch option {
      case "leftarg": left = try parser.parseTypeName()
      case "rightarg": right = try parser.parseTypeName()
      case "function", "procedure": function = try parser.parseQualifiedName()
      case "commutator": commutator = try parser.parseOperatorOption()
      case "negator": negator = try parser.parseOperatorOption()
      default: _ = try parser.parseQualifiedName()
      }
    }
    func invalid(_ message: String, detail: String? = nil) -> SQLError {
      SQLError(SQLState(rawValue: "42P13"), message, detail: detail)
    }
    guard let function else { throw invalid("operator function must be specified") }
    guard let right else {
      guard left != nil else { throw invalid("operator argument types must be specified") }
      throw invalid(
        "operator right argument type must be specified", detail: "Postfix operators are not supported.")
    }
    return .createOperator(
      Syntax.CreateOperator(
        name: name, left: left, right: right, function: function, commutator: commutator, negator: negator,
        position: position))
  }

  /// `<>` or `OPERATOR(public.<>)`.
  private mutating func parseOperatorOption() throws(SQLError) -> Syntax.OperatorName {
    at(.operator) ? try parseQualifiedOperator() : try parseAnyOperator()
  }

  /// OPERATOR CLASS and OPERATOR FAMILY.
  private mutating func refuseClasses(_ verb: String, _ position: Int) throws(SQLError) {
    try expect(.operator)
    let word = lexer.source(token).uppercased()
    guard ["CLASS", "FAMILY"].contains(word), peek().kind != .dot else { return }
    throw unsupported("\(verb) OPERATOR \(word)", at: position)
  }

  mutating func parseCreateCast(_ position: Int) throws(SQLError) -> Statement {
    try expect(.cast)
    let (source, target) = try parseCastTypes()
    var cast = Syntax.CreateCast(source: source, target: target, position: position)
    if at(.without) { throw unsupported("CREATE CAST ... WITHOUT FUNCTION", at: position) }
    try expect(.with)
    if !take(.inout) {
      try expect(.function)
      cast.function = try parseRoutineReference()
    }
    if take(.as) {
      guard at(.implicit) || at(.assignment) else { throw unexpected() }
      cast.context = at(.implicit) ? .implicit : .assignment
      advance()
    }
    return .createCast(cast)
  }

  /// `(int AS mood)`.
  private mutating func parseCastTypes() throws(SQLError) -> (Syntax.TypeName, Syntax.TypeName) {
    try expect(.leftParen)
    let source = try parseTypeName()
    try expect(.as)
    let target = try parseTypeName()
    try expect(.rightParen)
    return (source, target)
  }

  mutating func parseDropOperator(_ position: Int) throws(SQLError) -> Statement {
    try refuseClasses("DROP", position)
    let ifExists = try takeIfExists()
    let signs = try list { (parser) throws(SQLError) -> Syntax.DropSigns.Sign in
      let name = try parser.parseAnyOperator()
      try parser.expect(.leftParen)
      let left: Syntax.TypeName? = parser.take(.none) ? nil : try parser.parseTypeName()
      try parser.expect(.comma)
      let right = try parser.parseTypeName()
      try parser.expect(.rightParen)
      return .operator(name, left: left, right: right)
    }
    return .dropSigns(
      Syntax.DropSigns(signs: signs, ifExists: ifExists, behavior: parseDropBehavior(), position: position))
  }

  mutating func parseDropCast(_ position: Int) throws(SQLError) -> Statement {
    try expect(.cast)
    let ifExists = try takeIfExists()
    let (source, target) = try parseCastTypes()
    return .dropSigns(
      Syntax.DropSigns(
        signs: [.cast(source, target)], ifExists: ifExists, behavior: parseDropBehavior(), position: position))
  }
}
