internal import Syntax
internal import Values

extension Binder {
  /// SELECT with the ORDER BY, LIMIT and locking of the query around it.
  func select(_ select: Syntax.Select, _ query: Syntax.Query, _ scope: Scope) throws(SQLError) -> BoundQuery {
    var parts = SelectParts(firstSlot: slotCount)
    let levelsBeside = exchange(&listLevels, with: 0)
    defer { listLevels = max(listLevels, levelsBeside) }
    var plan = try from(select.from, scope)
    if let condition = select.condition {
      plan = .filter(plan, try self.condition(condition, scope, .whereClause, "WHERE"))
    }
    let context = SelectContext()
    context.namedWindows = select.windows
    scope.select = context
    parts.outputs = try targets(select.targets, scope, .select)
    try groupBy(select, scope, &parts)
    if let having = select.having { parts.having = try condition(having, scope, .having, "HAVING") }
    parts.order = try orderBy(query.orderBy, parts.outputs, scope)
    if case .on(let expressions) = select.distinct {
      for expression in expressions {
        let bound = try resolver.settle(try outputReference(expression, parts.outputs, scope, .distinctOn))
        try checkEquality(bound, at: bound.position)
        parts.distinctOn.append(bound)
      }
      try checkDistinctOn(parts)
    }
    for index in context.windows.indices { parts.windows.append(context.windows[index]) }
    parts.outerAggregates = context.outerAggregates
    parts.outerGroupings = context.outerGroupings

    // What is grouped by makes its rows before the groups are made, and everything else after.
    let before = setCalls(context.setCalls, of: parts.keys.map(\.expression))
    plan = projectSets(plan, context.setCalls.filter { before.contains($0.slots[0]) })
    try refuseAggregates(in: context.setCalls.filter { before.contains($0.slots[0]) })
    parts.setCalls = context.setCalls.filter { !before.contains($0.slots[0]) }
    if parts.isGrouped {
      try refuseRecursion(parts, scope)
      plan = try group(plan, &parts, context)
    }
    if !parts.windows.isEmpty { plan = try windows(plan, &parts) }
    parts.areSetsLate = areSetsLate(parts)
    if !parts.areSetsLate { plan = projectSets(plan, parts.setCalls) }
    plan = try distinct(plan, select.distinct, &parts)
    return try finish(plan, parts, query, scope)
  }

  /// The parts of a SELECT while it is bound: every expression in one place, so that grouping and windows rewrite all.
  struct SelectParts {
    /// Those before it are of the queries around.
    let firstSlot: FrameSlot
    var outputs: [OutputColumn] = []
    var keys: [GroupKey] = []
    var sets: [[Int]] = []
    var hasGroupBy = false
    var having: TypedExpression?
    var order: [SortKey] = []
    var distinctOn: [TypedExpression] = []
    var windows: [BoundWindow] = []
    /// Set-returning functions whose rows are made after grouping and windows.
    var setCalls: [FunctionScanNode.Item] = []
    var outerAggregates: [AggregateItem] = []
    var outerGroupings: [(arguments: [TypedExpression], slot: FrameSlot)] = []
    /// Whether they are made of the rows that DISTINCT ON leaves.
    var areSetsLate = false

    var isGrouped: Bool { hasGroupBy || having != nil || hasAggregates }

    var hasAggregates: Bool {
      func aggregates(_ expression: TypedExpression) -> Bool {
        expression.contains {
          if case .aggregate = $0.node { true } else { $0.type == Binder.groupingMarker }
        }
      }
      if !outerAggregates.isEmpty || !outerGroupings.isEmpty || having.map(aggregates) == true { return true }
      return setCalls.contains { $0.call.expressions.contains(where: aggregates) }
        || outputs.contains { aggregates($0.expression) } || order.contains { aggregates($0.expression) }
        || distinctOn.contains(where: aggregates)
        || windows.contains {
          $0.partition.contains(where: aggregates) || $0.order.contains { aggregates($0.expression) }
        }
    }

    mutating func rewrite(_ change: (TypedExpression) throws(SQLError) -> TypedExpression) throws(SQLError) {
      for index in outputs.indices { outputs[index].expression = try change(outputs[index].expression) }
      if let condition = having { having = try change(condition) }
      for index in order.indices { order[index].expression = try change(order[index].expression) }
      for index in distinctOn.indices { distinctOn[index] = try change(distinctOn[index]) }
      for window in windows.indices {
        for index in windows[window].partition.indices {
          windows[window].partition[index] = try change(windows[window].partition[index])
        }
        for index in windows[window].order.indices {
          windows[window].order[index].expression = try change(windows[window].order[index].expression)
        }
      }
      for index in setCalls.indices { try setCalls[index].call.rewrite(change) }
    }
  }

  // MARK: The list

  /// A select or RETURNING list: stars expanded, names found, literals settled.
  func targets(
    _ targets: [Syntax.Target], _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> [OutputColumn] {
    var outputs: [OutputColumn] = []
    for target in targets {
      if case .star(let qualifier) = target.expression.kind {
        let columns = try star(qualifier, scope, at: target.expression.position)
        if meanings != nil { meanings?.stars[target.expression.position] = columns.map { name(of: $0, scope) } }
        for column in columns {
          outputs.append(
            OutputColumn(
              name: column.name, expression: column.expression, table: column.table, columnNumber: column.number))
        }
        continue
      }
      if case .fieldStar(let operand) = target.expression.kind {
        outputs += try fields(operand, scope, clause)
        continue
      }
      let subqueryCount = subqueries.count
      let bound = try bind(target.expression, scope, clause)
      if subqueries.count > subqueryCount {
        scope.select?.outputsWithSubqueries.append((target.expression, outputs.count))
      }
      // A literal of a select list stays unknown: a set operation or INSERT around it decides.
      let expression = clause == .select ? bound : try resolver.settle(bound)
      var output = OutputColumn(name: target.alias ?? outputName(target.expression), expression: expression)
      if case .column(let parts) = target.expression.kind {
        let found =
          parts.count == 1
          ? try scope.column(parts[0], at: target.position)
          : try scope.item(parts[parts.count - 2], schema: nil, at: target.position)?.columns
            .first { $0.name == parts[parts.count - 1] }
        output.table = found?.table
        output.columnNumber = found?.number
      }
      outputs.append(output)
    }
    guard outputs.count <= 1664 else {
      throw SQLError(.tooManyColumns, "target lists can have at most 1664 entries")
    }
    return outputs
  }

  /// What `(operand).*` stands for in a list.
  private func fields(
    _ operand: Syntax.Expression, _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> [OutputColumn] {
    let fields = try self.fields(ofOperand: operand, scope, clause)
    meanings?.stars[operand.position] = fields.map { [$0.name] }
    var outputs: [OutputColumn] = []
    for field in fields {
      outputs.append(OutputColumn(name: field.name, expression: try resolver.settle(field.value)))
    }
    return outputs
  }

  /// A name by which the column can be found in the scope, with its table's where that says which it is.
  private func name(of column: ScopeColumn, _ scope: Scope) -> [String] {
    let items = scope.namespace.items
    let item = items.first { item in
      item.columns.contains { $0.name == column.name && $0.expression.isSame(as: column.expression) }
    }
    guard let item, !item.alias.isEmpty, items.count(where: { $0.alias == item.alias }) == 1 else {
      return [column.name]
    }
    return [item.alias, column.name]
  }

  private func star(_ qualifier: [String], _ scope: Scope, at position: Int) throws(SQLError) -> [ScopeColumn] {
    if qualifier.isEmpty {
      guard !scope.namespace.items.isEmpty else {
        throw SQLError(.syntaxError, "SELECT * with no tables specified is not valid", position: place(position))
      }
      for column in scope.namespace.columns { note(column) }
      return scope.namespace.columns
    }
    let name = qualifier[qualifier.count - 1]
    let schema = qualifier.count > 1 ? qualifier[qualifier.count - 2] : nil
    guard let item = try scope.item(name, schema: schema, at: position) else {
      throw SQLError(
        .undefinedTable, "missing FROM-clause entry for table \"\(name)\"", position: place(position))
    }
    for column in item.columns { note(column) }
    return item.columns
  }

  // MARK: GROUP BY, ORDER BY, DISTINCT ON by number and by output name

  /// ORDER BY and DISTINCT ON: a number or an output's name means the output; anything else is an expression.
  private func outputReference(
    _ syntax: Syntax.Expression, _ outputs: [OutputColumn], _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> TypedExpression {
    if let ordinal = try ordinal(syntax, outputs.count, clause) { return outputs[ordinal].expression }
    if case .column(let parts) = syntax.kind, parts.count == 1 {
      let found = outputs.filter { $0.name == parts[0] }
      if let first = found.first {
        guard found.allSatisfy({ $0.expression.isSame(as: first.expression) }) else {
          throw SQLError(
            .ambiguousColumn, "\(clause.phrase) \"\(parts[0])\" is ambiguous", position: place(syntax.position))
        }
        return first.expression
      }
    }
    if let place = try output(repeatedBy: syntax, scope, clause) { return outputs[place].expression }
    let key = try resolver.settle(try bind(syntax, scope, clause))
    return key.callsVolatile ? outputs.first { $0.expression.isSame(as: key) }?.expression ?? key : key
  }

  /// The place of an output with subqueries that is written as this is.
  private func output(repeatedBy syntax: Syntax.Expression, _ scope: Scope, _ clause: Clause) throws(SQLError) -> Int? {
    guard let outputs = scope.select?.outputsWithSubqueries else { return nil }
    try meter.spend(8 * outputs.count)
    guard let place = outputs.first(where: { $0.syntax.isWritten(as: syntax) })?.place else { return nil }
    // A view follows what is renamed by the places of its names.
    if meanings != nil { _ = try bind(syntax, scope, clause) }
    return place
  }

  private func ordinal(
    _ syntax: Syntax.Expression, _ count: Int, _ clause: Clause
  ) throws(SQLError) -> Int? {
    switch syntax.kind {
    case .number(let text):
      guard let n = Int(text) else {
        throw SQLError(
          .syntaxError, "non-integer constant in \(clause.phrase)", position: place(syntax.position))
      }
      guard (1...max(count, 1)).contains(n), n <= count else {
        throw SQLError(
          .invalidColumnReference, "\(clause.phrase) position \(n) is not in select list",
          position: place(syntax.position))
      }
      return n - 1
    case .string, .null, .boolean:
      if case .boolean = syntax.kind { return nil }
      throw SQLError(.syntaxError, "non-integer constant in \(clause.phrase)", position: place(syntax.position))
    default: return nil
    }
  }

  func orderBy(
    _ items: [Syntax.SortItem], _ outputs: [OutputColumn], _ scope: Scope
  ) throws(SQLError) -> [SortKey] {
    var keys: [SortKey] = []
    for item in items {
      let key = try sortKey(item, try outputReference(item.expression, outputs, scope, .orderBy))
      try meter.spend(8 * keys.count)
      let isKey = sameValue(as: key.expression, outputs)
      if keys.contains(where: { isKey($0.expression) }) { continue }
      keys.append(key)
    }
    return keys
  }

  private func groupBy(
    _ select: Syntax.Select, _ scope: Scope, _ parts: inout SelectParts
  ) throws(SQLError) {
    parts.hasGroupBy = !select.groupBy.isEmpty
    var sets: [[Int]] = [[]]
    for element in select.groupBy {
      let alternatives = try groupingSets(element, scope, &parts)
      try checkSets(sets.count * alternatives.count)
      sets = sets.flatMap { left in
        alternatives.map { right in left + right.filter { !left.contains($0) } }
      }
    }
    if select.groupByDistinct {
      var seen: Set<Set<Int>> = []
      sets = sets.filter { seen.insert(Set($0)).inserted }
    }
    parts.sets = sets
    if sets.count > 1 { clausesAgainstInlining += 1 }
    // Outputs that are keys read them: where a grouping set leaves the key out, they are null.
    for index in parts.outputs.indices {
      guard let key = parts.outputs[index].key else { continue }
      let expression = parts.outputs[index].expression
      parts.outputs[index].expression = .column(parts.keys[key].slot, expression.type, at: expression.position)
    }
  }

  private func checkSets(_ count: Int) throws(SQLError) {
    guard count <= 4096 else { throw SQLError(.tooComplex, "too many grouping sets present (maximum 4096)") }
  }

  /// The grouping sets of one element, as indexes of keys.
  private func groupingSets(
    _ element: Syntax.GroupingElement, _ scope: Scope, _ parts: inout SelectParts
  ) throws(SQLError) -> [[Int]] {
    func all(_ elements: [Syntax.GroupingElement], _ parts: inout SelectParts) throws(SQLError) -> [[Int]] {
      var result: [[Int]] = []
      for element in elements { result.append(try groupingSets(element, scope, &parts).first ?? []) }
      return result
    }
    switch element {
    case .empty: return [[]]
    case .expression(let expression):
      if case .row(let items, _) = expression.kind {
        var keys: [Int] = []
        for item in items { keys.append(try groupKey(item, scope, &parts)) }
        return [keys]
      }
      return [[try groupKey(expression, scope, &parts)]]
    case .rollup(let elements):
      try checkSets(elements.count + 1)
      let lists = try all(elements, &parts)
      return (0...lists.count).reversed().map { n in lists.prefix(n).flatMap { $0 } }
    case .cube(let elements):
      guard elements.count <= 12 else { throw SQLError(.tooManyColumns, "CUBE is limited to 12 elements") }
      let lists = try all(elements, &parts)
      return (0..<(1 << lists.count)).reversed().map { mask in
        lists.indices.filter { mask >> (lists.count - 1 - $0) & 1 == 1 }.flatMap { lists[$0] }
      }
    case .sets(let elements):
      var result: [[Int]] = []
      for element in elements {
        result += try groupingSets(element, scope, &parts)
        try checkSets(result.count)
      }
      return result
    }
  }

  private func groupKey(
    _ syntax: Syntax.Expression, _ scope: Scope, _ parts: inout SelectParts
  ) throws(SQLError) -> Int {
    try meter.spend(8 * (parts.outputs.count + parts.keys.count))
    let expression: TypedExpression
    // The output that is meant: two outputs are two keys, even where they are written the same.
    var output: Int?
    if let n = try ordinal(syntax, parts.outputs.count, .groupBy) {
      output = n
    } else if case .column(let names) = syntax.kind, names.count == 1,
      try scope.namespace.columns.named(names[0], at: syntax.position) == nil
    {
      // A column of FROM comes before an output's name here: the other way round than in ORDER BY, as in PostgreSQL.
      output = parts.outputs.firstIndex { $0.name == names[0] }
      meanings?.outputs[syntax.position] = output.map { $0 + 1 }
    } else {
      output = try self.output(repeatedBy: syntax, scope, .groupBy)
    }
    if let output {
      if let known = parts.outputs[output].key { return known }
      parts.outputs[output].expression = try resolver.settle(parts.outputs[output].expression)
      expression = parts.outputs[output].expression
    } else {
      expression = try resolver.settle(try bind(syntax, scope, .groupBy))
      output = parts.outputs.firstIndex { $0.expression.isSame(as: expression) }
      if let output, let known = parts.outputs[output].key { return known }
    }
    if expression.contains({ if case .aggregate = $0.node { true } else { false } }) {
      throw SQLError(
        .groupingError, "aggregate functions are not allowed in GROUP BY", position: place(syntax.position))
    }
    if expression.contains({ if case .window = $0.node { true } else { false } }) {
      throw SQLError(
        .windowingError, "window functions are not allowed in GROUP BY", position: place(syntax.position))
    }
    try checkEquality(expression, at: place(syntax.position))
    if output == nil, let index = parts.keys.firstIndex(where: { $0.expression.isSame(as: expression) }) {
      return index
    }
    // Groups are written into the slot: it must be this query's, and no other key's.
    let own = expression.columnSlot.flatMap { slot in
      slot < parts.firstSlot || parts.keys.contains { $0.slot == slot } ? nil : slot
    }
    let slot = own ?? newSlot(expression.type)
    parts.keys.append(GroupKey(expression: expression, slot: slot))
    if let output { parts.outputs[output].key = parts.keys.count - 1 }
    return parts.keys.count - 1
  }

  /// What is grouped, partitioned or made distinct has to be comparable.
  func checkEquality(_ expression: TypedExpression, at position: Int?) throws(SQLError) {
    guard ValueOrder(expression.type.id) == nil else { return }
    throw SQLError(
      .undefinedFunction, "could not identify an equality operator for type \(expression.type.description)",
      position: position)
  }

  /// PostgreSQL sorts before functions make their rows where neither ORDER BY nor DISTINCT ON reads them: so each row that
  /// DISTINCT ON leaves has all of theirs.
  private func areSetsLate(_ parts: SelectParts) -> Bool {
    guard !parts.distinctOn.isEmpty, !parts.order.isEmpty, !parts.setCalls.isEmpty
    else { return false }
    return setCalls(parts.setCalls, of: parts.distinctOn + parts.order.map(\.expression)).isEmpty
  }

  private func checkDistinctOn(_ parts: SelectParts) throws(SQLError) {
    guard !parts.order.isEmpty else { return }
    // What is grouped by may be named by its output or be written again.
    func plain(_ expression: TypedExpression) -> TypedExpression {
      parts.keys.first { $0.expression.isSame(as: expression) }.map { .column($0.slot, expression.type) } ?? expression
    }
    for (index, key) in parts.order.enumerated() {
      if index >= parts.distinctOn.count { break }
      try meter.spend(16 * parts.distinctOn.count * (1 + parts.keys.count))
      guard parts.distinctOn.contains(where: { plain($0).isSame(as: plain(key.expression)) }) else {
        throw SQLError(
          .invalidColumnReference, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions",
          position: parts.distinctOn.first?.position)
      }
    }
  }

  // MARK: DISTINCT, ORDER BY, LIMIT

  private func distinct(
    _ input: LogicalPlan, _ distinct: Syntax.Distinct?, _ parts: inout SelectParts
  ) throws(SQLError) -> LogicalPlan {
    guard case .rows = distinct else { return input }
    for index in parts.outputs.indices {
      parts.outputs[index].expression = try resolver.settle(parts.outputs[index].expression)
    }
    for output in parts.outputs { try checkEquality(output.expression, at: output.expression.position) }
    for key in parts.order {
      try meter.spend(8 * parts.outputs.count)
      guard parts.outputs.contains(where: { $0.expression.isSame(as: key.expression) }) else {
        throw SQLError(
          .invalidColumnReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
          position: key.expression.position)
      }
    }
    var computed: [(slot: FrameSlot, expression: TypedExpression)] = []
    for index in parts.outputs.indices {
      try meter.spend(8 * (parts.outputs.count + parts.order.count))
      materialise(parts.outputs[index].expression, &computed, &parts)
    }
    let projected: LogicalPlan = computed.isEmpty ? input : .project(input, computed)
    return .distinct(projected, slots: parts.outputs.map(\.expression))
  }

  /// Tells what has the value of `expression`. Volatile outputs that are written alike have a value each, and so have the keys
  /// that name them.
  private func sameValue(as expression: TypedExpression, _ outputs: [OutputColumn]) -> (TypedExpression) -> Bool {
    let isOwn = expression.callsVolatile && outputs.contains { $0.expression.isSame(as: expression) }
    return { $0.isSame(as: expression) && (!isOwn || $0.position == expression.position) }
  }

  /// Computes `expression` into a slot once, and lets every part that is the same expression read the slot.
  private func materialise(
    _ expression: TypedExpression, _ computed: inout [(slot: FrameSlot, expression: TypedExpression)],
    _ parts: inout SelectParts
  ) {
    guard expression.columnSlot == nil else { return }
    let slot = newSlot(expression.type)
    computed.append((slot, expression))
    let isMeant = sameValue(as: expression, parts.outputs)
    for index in parts.outputs.indices where isMeant(parts.outputs[index].expression) {
      parts.outputs[index].expression = .column(slot, expression.type, at: expression.position)
    }
    for index in parts.order.indices where isMeant(parts.order[index].expression) {
      parts.order[index].expression = .column(slot, expression.type, at: expression.position)
    }
    for index in parts.distinctOn.indices where isMeant(parts.distinctOn[index]) {
      parts.distinctOn[index] = .column(slot, expression.type, at: expression.position)
    }
  }

  private func finish(
    _ input: LogicalPlan, _ start: SelectParts, _ query: Syntax.Query, _ scope: Scope
  ) throws(SQLError) -> BoundQuery {
    var parts = start
    var plan = input
    var computed: [(slot: FrameSlot, expression: TypedExpression)] = []
    // Sort keys are computed once, and before the sort: ORDER BY random() must order by what it shows.
    let others = parts.outputs.count + parts.order.count + parts.distinctOn.count
    for index in parts.order.indices {
      try meter.spend(8 * others)
      materialise(parts.order[index].expression, &computed, &parts)
    }
    for index in parts.distinctOn.indices { materialise(parts.distinctOn[index], &computed, &parts) }
    if !computed.isEmpty { plan = .project(plan, computed) }
    // PostgreSQL sorts by what DISTINCT ON names, and programs read its groups in that order.
    let unordered = parts.distinctOn.filter { key in !parts.order.contains { $0.expression.isSame(as: key) } }
    let order = parts.order + unordered.map { SortKey($0) }
    if !order.isEmpty { plan = .sort(plan, order) }
    if !parts.distinctOn.isEmpty { plan = .distinct(plan, slots: parts.distinctOn) }
    if parts.areSetsLate { plan = projectSets(plan, parts.setCalls) }
    plan = try lock(plan, query.locking, scope)
    // Other outputs are computed for the rows that are given; volatile ones also for those that OFFSET passes over.
    computed = []
    for (index, output) in parts.outputs.enumerated() where query.offset != nil && output.expression.callsVolatile {
      let slot = newSlot(output.expression.type)
      computed.append((slot, output.expression))
      parts.outputs[index].expression.node = .column(slot)
    }
    if !computed.isEmpty { plan = .project(plan, computed) }
    plan = try limit(plan, query, parts.order, scope)
    return BoundQuery(plan: plan, columns: parts.outputs)
  }

  /// LIMIT and OFFSET: of the names in `scope` they may use those of the queries around this one, and of WITH.
  func limit(
    _ plan: LogicalPlan, _ query: Syntax.Query, _ order: [SortKey], _ scope: Scope
  ) throws(SQLError) -> LogicalPlan {
    let outer = Scope(parent: scope.parent)
    outer.commonTables = scope.commonTables
    func count(_ syntax: Syntax.Expression?, _ construct: String) throws(SQLError) -> TypedExpression? {
      guard let syntax else { return nil }
      do throws(SQLError) { return try resolver.bigint(try bind(syntax, outer, .limit), construct) } catch {
        guard error.state == .undefinedColumn || error.state == .undefinedTable,
          (try? bind(syntax, scope, .limit)) != nil
        else { throw error }
        throw SQLError(
          .invalidColumnReference, "argument of \(construct) must not contain variables", position: error.position)
      }
    }
    let count_ = try count(query.limit?.count, "LIMIT")
    let offset = try count(query.offset, "OFFSET")
    guard count_ != nil || offset != nil else { return plan }
    var ties: [SortKey]?
    if query.limit?.withTies == true {
      guard !order.isEmpty else {
        throw SQLError(.syntaxError, "WITH TIES cannot be specified without ORDER BY clause")
      }
      ties = order
    }
    return .limit(plan, count: count_, offset: offset, withTies: ties)
  }
}
