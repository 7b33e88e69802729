internal import Platform
internal import Syntax
internal import Transactions
internal import Values

// Plans for statements that differ in their constants alone (StatementPattern.swift): what drivers send that write values into
// the text, and what functions put together for EXECUTE. Planning a statement that finds few rows takes several times as
// long as running it.
//
// 1. A pattern is planned when it comes for the second time, and kept by the rules of a prepared statement, for the
//    settings that it was made under (`Settings.meaning`). Where the usual patterns do not come again, one is learned
//    (VaryingConstants.swift).
// 2. Its plan is used where no value could have a much better one (PlannedStatement+Sharing.swift), and else those for
//    kinds of values (KindPlans.swift). Where that is not certain, it is set aside for a while when it has been slow.
// 3. Where the pattern cannot be planned, or a string is no value of its type or does not fit its column, the statement is
//    planned itself, and says so. That one does not fit its cast is found only when a row gets to it.
// 4. A statement that comes by Parse is described by that plan. It runs by it while its types and columns are still those, and
//    only a few times: one that lasts is better off with its own.

/// The plans of a session's patterns.
struct SharedPlans {
  final class Plan {
    let key: StatementPattern.Key
    let hash: Int
    /// Whether a slow run tells against it whatever its fitness: constants that were folded may be computed for each row now.
    let isOnTrial: Bool
    let statement: PreparedStatement
    var lastUse: UInt64 = 0
    /// How many statements are planned themselves before it is tried again.
    var pause = 0
    var fitness = PlannedStatement.Fitness.certain
    /// The runs since it was made, and how often in a row it was made anew after hardly any.
    private var runs = Plan.enoughRuns
    private var wasted = 0
    private static let enoughRuns = 4

    init(_ pattern: StatementPattern, text: String) {
      (key, hash, isOnTrial) = (pattern.key, pattern.hash, pattern.isLearned && !pattern.constants.isEmpty)
      statement = PreparedStatement(text: text, statement: key.statement, position: 0, parameterTypes: key.types)
    }

    var servesAll: Bool { pause == 0 && (fitness == .certain || fitness == .likely) }

    func setAside() {
      (pause, runs, wasted) = (1000, Self.enoughRuns, 0)
      statement.runner = nil
    }

    /// False where it is made anew all the time, as when roles take turns: that costs more than a plan for known values.
    func noteUse(isNew: Bool, isRun: Bool) -> Bool {
      if isNew { (runs, wasted) = (0, runs < Self.enoughRuns ? wasted + 1 : 0) }
      if isRun { runs += 1 }
      return wasted < 3
    }
  }

  /// The scan of each partition has its own copy of all parameters, at about a kilobyte each.
  static func mostMembers(parameters: Int) -> Int { (RepeatedStatements.hasPlenty ? 1200 : 100) / (parameters + 8) }

  /// By then a plan of its own has soon paid: it needs no search, and knows its constants. One of a list is dear, and has to
  /// make room for those of other lengths.
  fileprivate static func mostRuns(ofParse statement: PreparedStatement) -> Int {
    statement.pattern?.sources == nil ? 4 : 64
  }

  private var kept: [Plan] = []
  private var seen = SeenHashes()
  private var varying = VaryingConstants()
  private var uses: UInt64 = 0
  fileprivate var runs = 0

  /// The statement that is kept for a pattern, as far as hashes tell.
  func statement(like pattern: StatementPattern) -> PreparedStatement? {
    kept.first { $0.hash == pattern.hash }?.statement
  }

  /// The pattern by which a text may share a plan.
  ///
  /// - Parameter types: of its first parameters.
  mutating func pattern(of parsed: Syntax.ParsedStatement, text: String, types: [SQLType] = []) -> StatementPattern? {
    guard text.utf8.count <= RepeatedStatements.longestText,
      max(parsed.parameterCount, types.count) <= TakenConstants.most
    else { return nil }
    let statement = parsed.statement
    let given = types + repeatElement(.unknown, count: max(0, parsed.parameterCount - types.count))
    let usual = StatementPattern(statement, text: text, given: given)
    if let usual, kept.contains(where: { $0.hash == usual.hash }) { return usual }
    guard let learned = varying.pattern(of: statement, text: text, given: given) else { return usual }
    // The usual pattern knows more of its constants: one that comes again is better, unless the other's plan needs none of them.
    guard let usual, !kept.contains(where: { $0.hash == learned.hash && $0.servesAll }), seen.repeats(usual.hash) else {
      return learned
    }
    return usual
  }

  /// The same for a client's Parse, whose lists of parameters are filled up.
  mutating func pattern(ofParse parsed: Syntax.ParsedStatement, text: String, types: [SQLType], escapes: Bool)
    -> StatementPattern?
  {
    // A batch has many parameters, and no list.
    if case .insert = parsed.statement { return pattern(of: parsed, text: text, types: types) }
    guard let filled = FilledText(text, parameterCount: max(parsed.parameterCount, types.count), escapes: escapes),
      let longer = try? SQLParser.parseStatement(filled.text, escapes: escapes)
    else { return pattern(of: parsed, text: text, types: types) }
    var pattern = pattern(
      of: longer, text: filled.text, types: filled.sources.map { $0 < types.count ? types[$0] : .unknown })
    pattern?.sources = filled.sources
    return pattern
  }

  /// The pattern's, unless it comes for the first time or is set aside.
  ///
  /// - Parameter last: one that is known to be the pattern's, and may still be kept.
  mutating func plan(for pattern: StatementPattern, text: String, last: Plan?, mayAdd: Bool) -> Plan? {
    uses += 1
    if let known = kept.first(where: { $0.hash == pattern.hash && ($0 === last || $0.key == pattern.key) }) {
      known.lastUse = uses
      guard known.pause > 0 else { return known }
      known.pause -= 1
      return nil
    }
    guard mayAdd, seen.repeats(pattern.hash), !ProcessMemory.isTight else { return nil }
    while kept.count >= RepeatedStatements.mostKept,
      let oldest = kept.indices.min(by: { kept[$0].lastUse < kept[$1].lastUse })
    {
      kept.remove(at: oldest)
    }
    let plan = Plan(pattern, text: text)
    plan.lastUse = uses
    kept.append(plan)
    return plan
  }
}

extension PreparedStatement {
  /// An error of its run, with the place in its own text where it has run by another's plan.
  func placed(_ error: SQLError) -> SQLError {
    guard let shared else { return error }
    var told = error
    told.position = pattern?.position(of: error, in: shared.key.statement)
    return told
  }
}

extension SQLSession {
  /// How many statements have run by the plan of their pattern.
  package var sharedPlanRuns: Int { sharedPlans.runs }

  /// Tells a statement of Parse its types and columns by the plan of its pattern; false if it is to be planned itself.
  ///
  /// - Parameter mayAdd: whether a plan may be made for the pattern.
  func describeByPattern(_ prepared: PreparedStatement, mayAdd: Bool) throws(SQLError) -> Bool {
    // The texts of all lengths would not find room for plans of their own.
    let isFilled = prepared.pattern?.sources != nil
    guard let pattern = prepared.pattern,
      let (plan, runner, _, _) = try sharedPlan(prepared, .describing(mayAdd: mayAdd || isFilled))
    else { return false }
    let types = runner.plan.parameterTypes
    // Its constants mean what they do now, also where its own plan would be made after `TimeZone` has changed.
    if prepared.hasName, plan.statement.mayHaveTimes || types[pattern.key.givenCount...].contains(where: \.id.isOfTime)
    {
      return false
    }
    guard let own = pattern.ownTypes(types) else { return false }
    prepared.describe(parameterTypes: own, columns: plan.statement.columns)
    prepared.inference = (plan.statement.catalogSerial, searchPath)
    (prepared.shared, prepared.plannedSettings) = (plan, settings.meaning)
    return true
  }

  /// The runner of the statement's pattern, and the values of all its parameters; nil if it is to be planned itself.
  func sharedRunner(_ prepared: PreparedStatement, _ given: [Datum] = []) throws(SQLError)
    -> (runner: StatementRunner, values: [Datum])?
  {
    guard let (plan, runner, constants, isNew) = try sharedPlan(prepared, .running) else { return nil }
    if prepared.isFromParse {
      guard prepared.pattern?.ownTypes(runner.plan.parameterTypes) == prepared.parameterTypes,
        prepared.hasColumns(plan.statement.columns)
      else { return nil }
      prepared.sharedRuns += 1
    }
    // Who has read all of a table meets everybody who writes to it.
    if plan.fitness == .withWholeTables, transaction?.isolation == .serializable { return nil }
    let values = given.isEmpty ? constants : (prepared.pattern?.givenValues(given) ?? []) + constants
    var ofKind: StatementRunner?
    if plan.fitness == .byKinds {
      // Its second statement may be the same text again, which then keeps a plan of its own.
      guard !isNew, mayPlanForValues else { return nil }
      ofKind = try kindRunner(ofPattern: plan.statement, beside: runner, .given(values))
      guard ofKind != nil else { return nil }
    }
    prepared.shared = plan
    sharedPlans.runs += 1
    prepared.plannedSettings = settings.meaning
    if let ofKind { return (ofKind, values) }
    guard !runner.servesAllValues else { return (runner, values) }
    return (try self.runner(plan.statement, inPlaceOf: runner, .given(values), nil), values)
  }

  private enum Use: Equatable { case running, describing(mayAdd: Bool) }

  /// The plan of the statement's pattern, with its runner for any values and the statement's constants as values.
  private func sharedPlan(_ prepared: PreparedStatement, _ use: Use) throws(SQLError)
    -> (plan: SharedPlans.Plan, runner: StatementRunner, constants: [Datum], isNew: Bool)?
  {
    let isDynamic = !prepared.isSimple && !prepared.isFromParse
    let (last, mayAdd) = (exchange(&prepared.shared, with: nil), use != .describing(mayAdd: false))
    if prepared.isFromParse, prepared.runner != nil || prepared.sharedRuns >= SharedPlans.mostRuns(ofParse: prepared) {
      prepared.pattern = nil
    }
    guard let pattern = prepared.pattern, prepared.runner == nil,
      let plan = isDynamic
        ? dynamicPlans.plan(for: pattern, text: prepared.text, last: last, mayAdd: mayAdd)
        : sharedPlans.plan(for: pattern, text: prepared.text, last: last, mayAdd: mayAdd)
    else { return nil }
    if plan.statement.plannedSettings != settings.meaning { plan.statement.runner = nil }
    plan.statement.mostMembers = SharedPlans.mostMembers(parameters: pattern.key.types.count)
    let known = plan.statement.runner
    let runner: StatementRunner
    do throws(SQLError) { runner = try self.runner(plan.statement, isToRun: use == .running) } catch {
      // Waiting for a table is the same for both.
      guard ["42", "22", "0A", "3F"].contains(error.state.rawValue.prefix(2)) else { throw error }
      plan.setAside()
      return nil
    }
    if runner !== known {
      guard !plan.statement.mayPass,
        zip(pattern.key.types, runner.plan.parameterTypes).dropFirst(pattern.key.givenCount).allSatisfy({
          $0 != .unknown || $1.id.readsAsConstantsDo
        }),
        let fitness = pattern.constants.isEmpty
          ? .certain
          : runner.plan.fitness(
            database.statistics, isReplanned: runner.replanning?.isForIntervals == false,
            trustsBounds: !pattern.isLearned),
        // Statements in functions have no clock of their own to be judged by.
        fitness == .certain || !isDynamic
      else {
        plan.setAside()
        return nil
      }
      plan.fitness = fitness
    }
    guard plan.noteUse(isNew: runner !== known, isRun: use == .running) else {
      plan.setAside()
      // A migration's definitions soon come to an end.
      if localCatalog != nil { plan.pause /= 20 }
      return nil
    }
    return values(of: pattern, as: runner.plan.parameterTypes, plan.statement).map {
      (plan, runner, $0, runner !== known)
    }
  }

  private func values(of pattern: StatementPattern, as types: [SQLType], _ planned: PreparedStatement)
    -> [Datum]?
  {
    var arena: Arena?
    let given = pattern.key.givenCount
    let values: [Datum]? = try? zip(pattern.constants, types[given...]).map { (constant, type) throws(SQLError) in
      switch constant {
      case .integer(let value): return .int(value)
      case .text(let text):
        let room = arena ?? Arena(initialBytes: 256)
        arena = room
        return try Bytes.with(text) { (bytes) throws(SQLError) in try parameter(bytes, type, isBinary: false, room) }
      }
    }
    guard let values, let arena else { return values }
    for (number, type) in planned.fittedParameters where number > given {
      guard (try? TypeModifier.apply(values[number - given - 1].value(in: arena), type, explicit: false, arena)) != nil
      else {
        return nil
      }
    }
    return values
  }

  /// After the statement has run by its pattern's plan.
  func judge(_ plan: SharedPlans.Plan) {
    guard plan.fitness != .certain || plan.isOnTrial else { return }
    if SlowStatements.roughClock() &- statementStart > sharingPatience { plan.setAside() }
  }
}

extension TypeID {
  /// Whether settings say how its texts are read.
  fileprivate var isOfTime: Bool {
    [.date, .time, .timetz, .timestamp, .timestamptz, .interval].contains(element ?? self)
  }

  /// Whether a text is the same value as a parameter as it is as a constant: not where a column's fields say how it is read, as
  /// with intervals, or where it names what the catalog has.
  fileprivate var readsAsConstantsDo: Bool {
    switch element ?? self {
    case .bool, .int2, .int4, .int8, .float4, .float8, .numeric, .text, .varchar, .bpchar, .bytea, .uuid, .date, .time,
      .timetz, .timestamp, .timestamptz, .json, .jsonb, .inet, .cidr, .citext, .hstore:
      true
    default: (element ?? self).isEnumeration
    }
  }
}
