internal import Syntax
internal import Values

extension Binder {
  /// Puts grouping over `input`: aggregates and keys become slots, and any other column of the input is an error.
  func group(_ input: LogicalPlan, _ parts: inout SelectParts, _ context: SelectContext) throws(SQLError) -> LogicalPlan
  {
    let firsts = addDependentKeys(input, &parts)
    let rewriter = GroupingRewriter(
      self, inputSlots: input.slots, keys: parts.keys, firsts: firsts, written: context.writtenSubqueries)
    try parts.rewrite { (expression) throws(SQLError) in try rewriter.rewrite(expression) }
    for grouping in parts.outerGroupings { try rewriter.addGrouping(grouping.arguments, grouping.slot) }
    let aggregates = rewriter.aggregates + parts.outerAggregates
    for direct in aggregates.compactMap(\.call.directArgument) { try rewriter.check(direct: direct, parts.sets) }
    // HAVING alone makes one group of whatever there is: nothing has to be read for it.
    let node = AggregateNode(
      input: parts.hasGroupBy || !aggregates.isEmpty ? input : .oneRow, keys: parts.keys,
      sets: parts.hasGroupBy ? parts.sets : [[]], aggregates: aggregates, groupings: rewriter.groupings)
    var plan = LogicalPlan.aggregate(node)
    if let having = parts.having { plan = .filter(plan, having) }
    return plan
  }

  /// Nil unless it tells all rows of the scan apart: children may have their parent's keys again.
  func primaryKey(of scan: TableScan) -> SlotSet? {
    guard scan.table.searchablePrimary?.refusesDuplicates == true else { return nil }
    if !scan.isOnly, let family = catalog.family(of: scan.table), !scan.table.isPartitioned || !family.sharesPrimaryKey
    {
      return nil
    }
    let key = SlotSet(scan.table.primaryKeyColumns.map { scan.base + $0 - 1 })
    return key.isEmpty ? nil : key
  }

  /// A table's columns depend on its primary key: once that is grouped by, they may be used (PostgreSQL since 9.1).
  ///
  /// - Returns: what stands for those that are no keys, since their values cannot be compared or may differ after all: the first
  ///   value of the group, in the column's own slot.
  private func addDependentKeys(_ input: LogicalPlan, _ parts: inout SelectParts) -> [AggregateItem] {
    guard !parts.keys.isEmpty, let first = parts.sets.first else { return [] }
    // Of several grouping sets what is in all of them.
    let common = parts.sets.dropFirst().reduce(Set(first)) { $0.intersection($1) }
    let grouped = SlotSet(common.compactMap { parts.keys[$0].expression.columnSlot })
    let keys = SlotSet(parts.keys.compactMap(\.expression.columnSlot))
    var used: SlotSet = []
    for output in parts.outputs { collectSlots(output.expression, &used) }
    for key in parts.order { collectSlots(key.expression, &used) }
    if let having = parts.having { collectSlots(having, &used) }
    for key in parts.distinctOn { collectSlots(key, &used) }
    for argument in parts.setCalls.flatMap(\.call.expressions) { collectSlots(argument, &used) }
    for window in parts.windows {
      for key in window.partition + window.order.map(\.expression) { collectSlots(key, &used) }
    }
    var added: [GroupKey] = []
    var firsts: [AggregateItem] = []
    // A subquery's totals have a key again, with nulls beside it.
    var totalled = SlotSet()
    input.forEachNode { node in
      if case .aggregate(let below) = node, below.sets.count > 1 { totalled.formUnion(below.keys.map(\.slot)) }
      guard case .scan(let scan) = node else { return }
      let primary = scan.table.primaryKeyColumns
      guard !primary.isEmpty, primary.allSatisfy({ grouped.contains(scan.base + $0 - 1) }) else { return }
      let isUnique = primaryKey(of: scan)?.isDisjoint(with: totalled) == true
      for column in scan.table.live {
        let slot = scan.slot(column)
        guard used.contains(slot), !keys.contains(slot) else { continue }
        keysUsed.insert(scan.table.id)
        let value = TypedExpression.column(slot, column.type)
        if isUnique, ValueOrder(column.type.id) != nil {
          added.append(GroupKey(expression: value, slot: slot))
        } else {
          firsts.append(AggregateItem(call: AggregateCall(.first(column.type.id), [value]), slot: slot))
        }
      }
    }
    for key in added {
      parts.keys.append(key)
      for index in parts.sets.indices { parts.sets[index].append(parts.keys.count - 1) }
    }
    return firsts
  }

  /// Puts window functions over `input`: each window is a node, each call a slot.
  func windows(_ input: LogicalPlan, _ parts: inout SelectParts) throws(SQLError) -> LogicalPlan {
    var items: [[WindowNode.Item]] = Array(repeating: [], count: parts.windows.count)
    var places = Array(repeating: ExpressionPlaces(), count: items.count)
    func rewrite(_ expression: TypedExpression) -> TypedExpression {
      guard case .window(let call) = expression.node else { return expression.mapChildren(rewrite) }
      let print = ExpressionPlaces.Fingerprint(expression)
      let same = places[call.window].first(for: print) {
        TypedExpression(.window(items[call.window][$0].call), expression.type).isSame(as: expression)
      }
      if let same { return .column(items[call.window][same].slot, expression.type, at: expression.position) }
      let slot = newSlot(expression.type)
      places[call.window].add(items[call.window].count, for: print)
      items[call.window].append(WindowNode.Item(call: call, slot: slot))
      return .column(slot, expression.type, at: expression.position)
    }
    for index in parts.outputs.indices {
      try meter.spend(16)
      parts.outputs[index].expression = rewrite(parts.outputs[index].expression)
    }
    for index in parts.order.indices { parts.order[index].expression = rewrite(parts.order[index].expression) }
    for index in parts.distinctOn.indices { parts.distinctOn[index] = rewrite(parts.distinctOn[index]) }
    for index in parts.setCalls.indices { parts.setCalls[index].call.rewrite(rewrite) }
    // A key is computed for the sort, and again to find where it changes.
    var drawn: [(slot: FrameSlot, expression: TypedExpression)] = []
    func steady(_ key: TypedExpression) -> TypedExpression {
      guard key.callsVolatile else { return key }
      if let known = drawn.first(where: { $0.expression.isSame(as: key) }) { return .column(known.slot, key.type) }
      drawn.append((newSlot(key.type), key))
      return .column(drawn[drawn.count - 1].slot, key.type)
    }
    // Those that sort alike come together, at the place of the last of them.
    var sorts: [[WindowNode]] = []
    for (window, items) in zip(parts.windows, items) where !items.isEmpty {
      try deepen()
      try meter.spend(16 * sorts.count)
      var node = WindowNode(
        input: .oneRow, partition: window.partition.map(steady), order: window.order, frame: window.frame, items: items)
      for place in node.order.indices { node.order[place].expression = steady(node.order[place].expression) }
      node.frame = try withEnds(window.frame, along: node.order)
      var alike = sorts.firstIndex { $0[0].hasKeys(of: node) }.map { sorts.remove(at: $0) } ?? []
      if let last = alike.indices.last, alike[last].canTake(node) {
        alike[last].items += items
      } else {
        alike.append(node)
      }
      sorts.append(alike)
    }
    var plan = drawn.isEmpty ? input : .project(input, drawn)
    for var node in sorts.joined() {
      node.input = plan
      plan = .window(node)
    }
    return plan
  }
}

extension WindowNode {
  /// Whether a window with the same keys may be computed in the same node. One that numbers its rows stays by itself, since a
  /// filter on those numbers may end it early.
  fileprivate func canTake(_ other: WindowNode) -> Bool {
    frame.isSame(as: other.frame) && [items, other.items].joined().allSatisfy { $0.counting == nil }
  }
}

/// Replaces keys and aggregates by slots, and refuses ungrouped columns.
private final class GroupingRewriter {
  let binder: Binder
  let inputSlots: SlotSet
  let keys: [GroupKey]
  /// The columns of the input that can be used as they are.
  let keySlots: SlotSet
  private(set) var aggregates: [AggregateItem]
  private var aggregatePlaces = ExpressionPlaces()
  var groupings: [(keys: [Int], slot: FrameSlot)] = []
  /// The words of subqueries; empty where no key has one.
  private let written: [Int: Syntax.Query]

  /// - Parameter firsts: aggregates that stand for columns: see `addDependentKeys`.
  init(_ binder: Binder, inputSlots: SlotSet, keys: [GroupKey], firsts: [AggregateItem], written: [Int: Syntax.Query]) {
    self.binder = binder
    self.written = keys.contains(where: \.expression.hasSubplan) ? written : [:]
    self.inputSlots = inputSlots
    self.keys = keys
    aggregates = firsts
    keySlots = SlotSet(keys.map(\.slot) + firsts.map(\.slot))
  }

  /// A direct argument is computed from a group's first row, which has to stand for all of them.
  func check(direct: TypedExpression, _ sets: [[Int]]) throws(SQLError) {
    var used: SlotSet = []
    do throws(SQLError) { binder.collectSlots(try rewrite(direct), &used) } catch var error {
      if error.state == .groupingError {
        error.detail = "Direct arguments of an ordered-set aggregate must use only grouped columns."
      }
      throw error
    }
    for key in keys.indices where used.contains(keys[key].slot) && !sets.allSatisfy({ $0.contains(key) }) {
      throw SQLError(
        .featureNotSupported, "a direct argument of an ordered-set aggregate must be grouped by in every grouping set",
        position: direct.position)
    }
  }

  func addGrouping(_ arguments: [TypedExpression], _ slot: FrameSlot) throws(SQLError) {
    var indexes: [Int] = []
    for argument in arguments {
      guard let index = keys.firstIndex(where: { $0.expression.isSame(as: argument, subqueries: areAlike) }) else {
        throw SQLError(
          .groupingError, "arguments to GROUPING must be grouping expressions of the associated query level",
          position: argument.position)
      }
      indexes.append(index)
    }
    groupings.append((indexes, slot))
  }

  /// A column as a part of a whole row that is grouped by: `to_json(t)` and its kin ask for the columns of `t` one by one.
  private func fieldOfKey(_ slot: FrameSlot, at position: Int?) -> TypedExpression? {
    for key in keys {
      guard case .row(let parts, _) = key.expression.node,
        let place = parts.firstIndex(where: { $0.columnSlot == slot })
      else { continue }
      let row = TypedExpression.column(key.slot, key.expression.type)
      return TypedExpression(.field(row, place), parts[place].type, at: position)
    }
    return nil
  }

  private func isUngrouped(_ slot: FrameSlot) -> Bool { inputSlots.contains(slot) && !keySlots.contains(slot) }

  /// A subquery is bound anew wherever it stands: `GROUP BY (SELECT …) HAVING (SELECT …) > 1` has two. One that
  /// can be computed of the groups is so, as in PostgreSQL.
  private func areAlike(_ a: Int, _ b: Int) -> Bool {
    guard a != b, let first = written[a], let second = written[b],
      binder.subqueries[b].outer.contains(where: isUngrouped)
    else { return a == b }
    switch (binder.subqueries[a].kind, binder.subqueries[b].kind) {
    case (.scalar, .scalar), (.exists, .exists), (.array, .array): return first.isWritten(as: second)
    default: return false
    }
  }

  func rewrite(_ expression: TypedExpression) throws(SQLError) -> TypedExpression {
    try binder.meter.spend(8 * (1 + keys.count))
    if expression.constantValue == nil,
      let key = keys.first(where: { $0.expression.isSame(as: expression, subqueries: areAlike) })
    {
      return .column(key.slot, expression.type, at: expression.position)
    }
    switch expression.node {
    case .aggregate(let call):
      let print = ExpressionPlaces.Fingerprint(expression)
      let same = aggregatePlaces.first(for: print) {
        TypedExpression(.aggregate(aggregates[$0].call), expression.type).isSame(as: expression)
      }
      if let same { return .column(aggregates[same].slot, expression.type, at: expression.position) }
      let slot = binder.newSlot(expression.type)
      if !expression.callsVolatile { aggregatePlaces.add(aggregates.count, for: print) }
      aggregates.append(AggregateItem(call: call, slot: slot))
      return .column(slot, expression.type, at: expression.position)
    case .row(let arguments, _) where expression.type == Binder.groupingMarker:
      let slot = binder.newSlot(.int4)
      try addGrouping(arguments, slot)
      return .column(slot, .int4, at: expression.position)
    case .column(let slot):
      guard isUngrouped(slot) else { return expression }
      if let field = fieldOfKey(slot, at: expression.position) { return field }
      throw SQLError(
        .groupingError,
        "column \"\(binder.describe(slot))\" must appear in the GROUP BY clause or be used in an aggregate function",
        position: expression.position)
    case .subplan(let id, _, _):
      for slot in binder.subqueries[id].outer where isUngrouped(slot) {
        throw SQLError(
          .groupingError, "subquery uses ungrouped column \"\(binder.describe(slot))\" from outer query",
          position: expression.position)
      }
      return try expression.mapChildren { (child) throws(SQLError) in try rewrite(child) }
    default:
      return try expression.mapChildren { (child) throws(SQLError) in try rewrite(child) }
    }
  }
}
