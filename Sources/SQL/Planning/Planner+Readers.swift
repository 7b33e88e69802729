internal import Platform
internal import Values

// What all readers of a table of WITH ask of it.
//
//   WITH yearly AS (SELECT shop, year, sum(amount) … GROUP BY 1, 2)
//   SELECT … FROM yearly a JOIN yearly b USING (shop) WHERE a.year = 2025 AND b.year = 2024
//
// The table is computed once, for `year IN (2025, 2024)`.
//
// 1. Only comparisons with constants and parameters count. They fail of nulls, so they count behind outer joins, too.
// 2. People count on such a table to be computed by itself. So the column must not come of what might fail, and the table must have
//    no join with a condition or a subquery's column that might: in another order of joins that would meet other rows.

/// The rows of a table of WITH that any reader has a use for.
struct WantedRows {
  /// For each column that all readers bound, a condition over slot 0.
  fileprivate var bounds: [(place: Int, condition: TypedExpression)] = []

  var places: [Int] { bounds.map(\.place) }

  /// With the table's columns from `base` on.
  func conditions(at base: FrameSlot) -> [TypedExpression] {
    bounds.flatMap { $0.condition.shifted(by: base + $0.place).conjuncts }
  }
}

extension Planner {
  private typealias Reader = (slots: [FrameSlot], conditions: [TypedExpression])
  private enum Origin { case stored, partOfTime }
  private static let mostReaders = 16
  /// For each, the whole statement is looked through.
  private static let mostCommonTables = 64

  /// Nil where it is all of them, as far as is known.
  func wantedRows(ofCommonTable id: Int) -> WantedRows? {
    let table = binder.commonTables[id]
    guard let statement = query, table.materialized == nil, 2...Self.mostReaders ~= table.references,
      binder.commonTables.count <= Self.mostCommonTables, case .query(let own) = table.body, isPure(own)
    else { return nil }
    var trees = [statement.plan] + binder.subqueries.map(\.query.plan)
    for other in binder.commonTables {
      guard case .query(let query) = other.body else { return nil }
      trees.append(query.plan)
    }
    var readers: [Reader] = []
    for tree in trees {
      guard addReaders(of: id, in: tree, under: [], to: &readers) else { return nil }
    }
    guard Set(readers.map(\.slots)).count == table.references else { return nil }
    var wanted = WantedRows()
    for place in own.columns.indices {
      let asked = readers.compactMap { slots, conditions in
        TypedExpression.conjunction(conditions.filter { $0.boundedSlot == slots[place] })?.shifted(by: -slots[place])
      }
      guard asked.count == readers.count, let origin = origin(of: own.columns[place].expression, in: own.plan) else {
        continue
      }
      let arms = asked.reduce(into: [TypedExpression]()) { if !$0.has($1) { $0.append($1) } }
      let condition = arms.count == 1 ? arms[0] : .list(of: arms) ?? TypedExpression(.or(arms), .bool)
      // Each comparison would compute the part anew, which takes longer than to group a row.
      if origin == .stored || condition.boundedSlot != nil { wanted.bounds.append((place, condition)) }
    }
    return wanted.bounds.isEmpty || mayFailInAnotherOrder(own.plan) ? nil : wanted
  }

  private func mayFailInAnotherOrder(_ rows: LogicalPlan) -> Bool {
    var (joins, conditions) = (false, [TypedExpression]())
    rows.forEachNode { node in
      switch node {
      case .join(_, _, _, let condition):
        (joins, conditions) = (true, conditions + (condition?.conjuncts ?? []))
        // A subquery that is looked up computes its columns for the partners alone; one that is hashed, for all rows.
        for side in node.inputs where side.inputs.count < 2 {
          side.forEachNode { if case .project(_, let items) = $0 { conditions += items.map(\.expression) } }
        }
      case .filter(let input, let condition):
        joins = joins || condition.hasSubplan
        // Groups are the same in any order.
        let results = aggregated(in: input)
        conditions += condition.conjuncts.filter { slots($0).isDisjoint(with: results) }
      default: break
      }
    }
    return joins
      && conditions.contains { $0.contains { !$0.onlyCompares && $0.contains(\.isColumn) && $0.mayNeedGuard } }
  }

  /// Where the rows are groups: their aggregates, and what is computed of those.
  private func aggregated(in rows: LogicalPlan) -> SlotSet {
    guard !StackGuard.isLow else { return [] }
    switch rows {
    case .aggregate(let groups): return SlotSet(groups.aggregates.map(\.slot))
    case .filter(let input, _): return aggregated(in: input)
    case .project(let input, let items):
      let below = aggregated(in: input)
      return below.union(items.filter { !slots($0.expression).isDisjoint(with: below) }.map(\.slot))
    default: return []
    }
  }

  /// False where the tree is too deep to tell.
  ///
  /// - Parameter conditions: of no use is a row of `node` that fails one of their parts.
  private func addReaders(
    of id: Int, in node: LogicalPlan, under conditions: [TypedExpression], to readers: inout [Reader]
  ) -> Bool {
    guard !StackGuard.isLow, !mustStop() else { return false }
    switch node {
    case .common(id, let slots, _):
      let own = SlotSet(slots)
      let reading = conditions.flatMap(\.conjuncts).filter { self.slots($0).isSubset(of: own) }
      readers.append((slots, reading.flatMap(parts)))
      return true
    case .filter(let input, let condition):
      return addReaders(of: id, in: input, under: conditions + [condition], to: &readers)
    case .join(let kind, let left, let right, let condition):
      let all = conditions + [condition].compactMap(\.self)
      return addReaders(of: id, in: left, under: kind.givesLoneLeftRows ? conditions : all, to: &readers)
        && addReaders(of: id, in: right, under: kind.givesLoneRightRows ? conditions : all, to: &readers)
    default: return node.inputs.allSatisfy { addReaders(of: id, in: $0, under: [], to: &readers) }
    }
  }

  /// Nil unless a value of `rows` comes from their tables' columns in ways that do not fail.
  private func origin(of value: TypedExpression, in rows: LogicalPlan) -> Origin? {
    var (stored, made) = (SlotSet(), [FrameSlot: [TypedExpression]]())
    rows.forEachNode { node in
      switch node {
      case .scan(let scan): stored.formUnion(scan.slots)
      case .project(_, let items): for (slot, expression) in items { made[slot, default: []].append(expression) }
      case .aggregate(let groups): for key in groups.keys { made[key.slot, default: []].append(key.expression) }
      case .setOperation(let operation):
        for (place, slot) in operation.slots.enumerated() {
          made[slot] = [operation.leftColumns[place], operation.rightColumns[place]]
        }
      default: break
      }
    }
    var (open, seen, origin) = ([value], SlotSet(), Origin.stored)
    while let next = open.popLast() {
      guard !next.contains({ !$0.isLeakproofStep && !$0.takesPartOfTime }) else { return nil }
      if next.mayFail { origin = .partOfTime }
      for slot in next.columnsUsed where !stored.contains(slot) && !seen.contains(slot) {
        guard let sources = made[slot] else { return nil }
        seen.insert(slot)
        open += sources
      }
    }
    return origin
  }
}

extension TypedExpression {
  /// The column that it compares with what reads no row.
  fileprivate var boundedSlot: FrameSlot? {
    guard columnsUsed.count == 1, !contains({ !$0.isLeakproofStep && !$0.widensParameter }) else { return nil }
    switch node {
    case .inList(let subject, _, _, false), .quantified(let subject, _, _, false):
      return subject.withoutRelabel.columnSlot
    default: return comparison.flatMap { $0.1.withoutRelabel.columnSlot ?? $0.2.withoutRelabel.columnSlot }
    }
  }

  private var widensParameter: Bool {
    guard case .cast(let operand, .function) = node, operand.isBareParameter else { return false }
    return [.int2, .int4, .int8].contains(operand.type.id) && [.numeric, .float8].contains(type.id)
      && type == SQLType(type.id)
  }

  /// An OR of equalities and lists as one list; nil unless all compare the same in the same way.
  fileprivate static func list(of arms: [TypedExpression]) -> TypedExpression? {
    var found: (subject: TypedExpression, equal: ScalarFunction)?
    var values: [TypedExpression] = []
    for arm in arms {
      let own: (subject: TypedExpression, equal: ScalarFunction)
      switch arm.node {
      case .inList(let subject, let list, let equal, false): (own, values) = ((subject, equal), values + list)
      case .call(let equal, let sides) where arm.comparison?.0 == .equal:
        (own, values) = ((sides[0], equal), values + [sides[1]])
      default: return nil
      }
      if let found, found.equal !== own.equal || !found.subject.isSame(as: own.subject) { return nil }
      found = own
    }
    return found.map { TypedExpression(.inList($0.subject, values, comparison: $0.equal, negated: false), .bool) }
  }

  /// Whether this step gives a year, a month, an hour or the like, as reports group by. Only a wrong unit, or a date hundreds of
  /// thousands of years off, makes that fail.
  fileprivate var takesPartOfTime: Bool {
    switch node {
    case .cast(let time, .function): type.id.isDay && time.type.id.isDay
    case .call(let function, let operands):
      function.routine == 0 && ["extract", "date_part", "date_trunc"].contains(function.name) && operands.count == 2
        && operands[0].constantValue != nil && operands[1].type.id.isDay
    default: false
    }
  }
}
