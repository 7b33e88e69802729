/// CREATE AGGREGATE: what makes one row's state of another's.
extension SQLParser {
  /// From the name on.
  mutating func parseCreateAggregate(orReplace: Bool, _ position: Int) throws(SQLError) -> Statement {
    var routine = Syntax.CreateRoutine(
      kind: .aggregate, orReplace: orReplace, name: try parseQualifiedName(), position: position)
    // In the old form the options say the argument's type.
    let isOld = at(.leftParen) && after(peek()).kind == .equals
    if !isOld { routine.parameters = try parseAggregateParameters() }
    var options = AggregateOptions()
    _ = try parenthesized { (parser) throws(SQLError) in try parser.parseAggregateOption(&options) }
    func missing(_ what: String) -> SQLError {
      SQLError(SQLState(rawValue: "42P13"), "aggregate \(what) must be specified")
    }
    guard let state = options.state else { throw missing("stype") }
    guard let step = options.step else { throw missing("sfunc") }
    if isOld {
      guard let base = options.base else { throw missing("input type") }
      if base.name.parts.last?.lowercased() != "any" {
        routine.parameters = [Syntax.RoutineParameter(type: Syntax.RoutineType(type: base))]
      }
    } else if options.base != nil {
      throw SQLError(SQLState(rawValue: "42P13"), "basetype is redundant with aggregate input type specification")
    }
    routine.aggregate = Syntax.AggregateParts(
      step: step, state: state, final: options.final, finalTakesAll: options.finalTakesAll, start: options.start)
    return .createRoutine(routine)
  }

  private struct AggregateOptions {
    var step: QualifiedName?
    var state: Syntax.TypeName?
    var base: Syntax.TypeName?
    var final: QualifiedName?
    var finalTakesAll = false
    var start: String?
  }

  /// `(integer, text)`, `(*)`.
  mutating func parseAggregateParameters() throws(SQLError) -> [Syntax.RoutineParameter] {
    guard at(.leftParen) else { throw unexpected() }
    if peek().kind == .star {
      advance()
      advance()
      try expect(.rightParen)
      return []
    }
    if peek().keyword == .order { throw unsupported("ordered-set aggregates of one's own") }
    return try parseRoutineParameters(allowsDefaults: false)
  }

  /// What only says how to be faster, PostgreSQL's planner reads: it is taken and forgotten.
  private mutating func parseAggregateOption(_ options: inout AggregateOptions) throws(SQLError) {
    let position = here
    let name = try parseLabel()
    guard take(.equals) else {
      if name == "finalfunc_extra" { options.finalTakesAll = true }
      if name == "hypothetical" { throw unsupported("hypothetical-set aggregates of one's own", at: position) }
      return
    }
    switch name {
    case "sfunc", "sfunc1": options.step = try parseAggregateFunction()
    case "finalfunc": options.final = try parseAggregateFunction()
    case "stype", "stype1": options.state = try parseTypeName()
    case "basetype":
      options.base =
        at(.string)
        ? Syntax.TypeName(name: QualifiedName([try parseString()], position: position)) : try parseTypeName()
    case "initcond", "initcond1":
      if at(.string) {
        options.start = try parseString()
      } else if [.integer, .decimal, .plus, .minus].contains(token.kind) {
        options.start = try parseNumber()
      } else {
        options.start = try parseLabel()
      }
    case "finalfunc_extra": options.finalTakesAll = try parseLabel() != "false"
    default:
      var depth = 0
      while depth > 0 || !(at(.comma) || at(.rightParen)), token.kind != .end {
        if at(.leftParen) { depth += 1 }
        if at(.rightParen) { depth -= 1 }
        advance()
      }
    }
  }

  private mutating func parseAggregateFunction() throws(SQLError) -> QualifiedName {
    let position = here
    return at(.string) ? QualifiedName([try parseString()], position: position) : try parseQualifiedName()
  }
}
