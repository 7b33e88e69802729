internal import Platform
internal import Syntax
internal import Values

// EXPLAIN's text, in PostgreSQL's shape.

/// Prints a plan.
struct PlanPrinter {
  private let plan: PlannedStatement
  private let binder: Binder
  let costs: Bool
  private let verbose: Bool
  var timing = true
  /// What has run it, for EXPLAIN ANALYZE.
  var measured: StatementRunner?
  /// By the identities of their nodes.
  private var instruments: [Int: InstrumentedSource] { measured?.state.instruments ?? [:] }
  private var output: [String] = []
  /// What the lines say, for EXPLAIN (FORMAT JSON).
  var records: [PlanRecord] = []
  private var heading: String?
  /// The statement was run, and the subquery that is printed was not.
  private var isUnreached = false
  /// What the members of a table are called, by their scans: `t_1`, `t_2`, ….
  private var memberNames: [Int: String] = [:]
  private var memberCounts: [String: Int] = [:]
  /// What lies in the slots that operators compute.
  private let computed: [FrameSlot: TypedExpression]

  init(_ plan: PlannedStatement, _ binder: Binder, costs: Bool, verbose: Bool) {
    self.plan = plan
    self.binder = binder
    self.costs = costs
    self.verbose = verbose
    computed = plan.computedSlots
  }

  static func milliseconds(_ nanoseconds: Int64) -> String {
    let micros = nanoseconds / 1000
    let fraction = String(1000 + micros % 1000).dropFirst()
    return "\(micros / 1000).\(fraction)"
  }

  mutating func lines() -> [String] {
    output = []
    emitAll(0, "")
    guard let measured, let (runner, binder) = measured.secondPlan else { return output }
    var second = PlanPrinter(runner.plan, binder, costs: costs, verbose: verbose)
    let title = "Second Plan (\(measured.wasCutOff ? "answered" : "given up"))"
    (second.measured, second.timing, second.heading) = (runner, timing, title)
    second.emitAll(2, "->  ")
    records += second.records
    return output + ["  \(title)"] + second.output
  }

  private mutating func emitAll(_ depth: Int, _ arrow: String) {
    noteSubqueries(plan.columns.map(\.expression))
    // Subqueries and common tables are made before the main plan.
    switch plan.body {
    case .query(let node): emit(node, depth, arrow)
    case .modification(let modification): emit(modification, 0)
    }
    let kept = keptCommonTables
    for (index, common) in plan.commonTables.enumerated() where common.references != 1 || kept.contains(index) {
      output.append("  CTE \(common.name)")
      heading = "CTE \(common.name)"
      switch common.body {
      case .query(let node, let columns):
        noteSubqueries(columns)
        emit(node, 2, "->  ")
      case .modification(let modification): emit(modification, 2)
      }
    }
    var printed: Set<Int> = []
    // Those within a subquery have smaller numbers, and become known with it.
    while let index = usedSubqueries.subtracting(printed).min() {
      let subquery = plan.subqueries[index]
      printed.insert(index)
      noteSubqueries(subquery.columns)
      heading = "\(subquery.isConstant ? "InitPlan" : "SubPlan") \(index + 1)"
      output.append("  \(heading!)")
      // A subquery gets its operators when it is first asked.
      isUnreached = !instruments.isEmpty
      subquery.plan.visit { if instruments[$0.identity] != nil { isUnreached = false } }
      emit(subquery.plan, 2, "->  ")
      isUnreached = false
      // Whether it comes to that, only running tells.
      guard let keys = subquery.keys, instruments[keys.plan.identity] != nil else { continue }
      heading = "hashed SubPlan \(index + 1)"
      output.append("  \(heading!)")
      emit(keys.plan, 2, "->  ")
    }
  }
  /// Not all that were bound are run: some have become joins, and some are columns that nobody reads.
  private var usedSubqueries: Set<Int> = []

  private mutating func noteSubqueries(_ expressions: [TypedExpression]) {
    for expression in expressions {
      if case .subplan(let id, _, _) = expression.node { usedSubqueries.insert(id) }
      noteSubqueries(expression.children)
    }
  }

  /// Those that are computed apart: they write, or someone reads them as common tables.
  private var keptCommonTables: Set<Int> {
    var found: Set<Int> = []
    func visit(_ node: PlanNode) { node.visit { if case .common(let id, _, _) = $0.kind { found.insert(id) } } }
    switch plan.body {
    case .query(let node): visit(node)
    case .modification(let modification): visit(modification.source)
    }
    for subquery in plan.subqueries { visit(subquery.plan) }
    for (id, common) in plan.commonTables.enumerated() {
      if case .query(let node, _) = common.body { visit(node) }
      if case .modification = common.body { found.insert(id) }
    }
    return found
  }

  private mutating func emit(_ modification: PlannedModification, _ depth: Int) {
    let verb =
      switch modification.bound.kind {
      case .insert: "Insert"
      case .update: "Update"
      case .delete: "Delete"
      case .merge: "Merge"
      }
    noteSubqueries(modification.lateExpressions)
    let name = modification.bound.table.name
    let alias = modification.bound.alias == name ? "" : " \(modification.bound.alias)"
    line(depth, "", "\(verb) on \(name)\(alias)", modification.source, nil)
    if case .insert = modification.bound.kind {
    } else {
      modification.source.visit { node in
        guard case .scan(let plan) = node.kind, plan.scan.isMember,
          plan.scan.keySlot == modification.bound.keySlot
        else { return }
        nameMember(node)
        output.append(
          String(repeating: " ", count: depth == 0 ? 2 : 6 * depth + 2) + "\(verb) on \(relation(plan.scan, node))")
      }
    }
    emit(modification.source, depth + 1, "->  ")
  }

  /// An estimate of rows: that of a join of many tables has no bound.
  static func count(_ rows: Double) -> Int { Int(estimate: max(rows.rounded(), 1), atMost: 1e18) }

  private mutating func line(
    _ depth: Int, _ arrow: String, _ text: String, _ node: PlanNode, _ measured: InstrumentedSource?
  ) {
    let measure = measured.map(PlanRecord.Measure.init) ?? (isUnreached ? PlanRecord.Measure() : nil)
    records.append(PlanRecord(depth: depth, title: text, heading: heading, node: node, measure: measure))
    heading = nil
    var text = indent(depth, arrow) + text
    if costs {
      text += "  (cost=\(fixed(node.startup))..\(fixed(node.cost)) rows=\(PlanPrinter.count(node.rows)))"
    }
    if let measure {
      let time = timing ? "time=\(measure.startup)..\(measure.total) " : ""
      text += measure.loops == 0 ? " (never executed)" : " (actual \(time)rows=\(measure.rows) loops=\(measure.loops))"
    }
    output.append(text)
  }

  func fixed(_ x: Double) -> String {
    let hundredths = Int(estimate: x * 100, atMost: 1e17)
    return "\(hundredths / 100).\(String(100 + hundredths % 100).dropFirst())"
  }

  private func indent(_ depth: Int, _ arrow: String) -> String {
    depth == 0 ? "" : String(repeating: " ", count: 6 * depth - 4) + arrow
  }
  private mutating func detail(_ depth: Int, _ label: String, _ text: String) {
    if !records.isEmpty { records[records.count - 1].details.append((label, text)) }
    output.append(String(repeating: " ", count: depth == 0 ? 2 : 6 * depth + 2) + "\(label): \(text)")
  }

  /// Numbers the scan of a member, unless it has a number.
  private mutating func nameMember(_ node: PlanNode) {
    guard case .scan(let plan) = node.kind, plan.scan.isMember, memberNames[node.identity] == nil else { return }
    memberCounts[plan.scan.alias, default: 0] += 1
    memberNames[node.identity] = "\(plan.scan.alias)_\(memberCounts[plan.scan.alias] ?? 1)"
  }

  /// A table and its alias.
  private func relation(_ scan: TableScan, _ node: PlanNode) -> String {
    let alias = memberNames[node.identity] ?? scan.alias
    return alias == scan.table.name ? alias : "\(scan.table.name) \(alias)"
  }

  private mutating func emit(_ node: PlanNode, _ depth: Int, _ arrow: String) {
    noteSubqueries(node.kind.unprintedExpressions)
    // Projections that only compute are part of what is below them in PostgreSQL's output.
    if case .project(let input, _) = node.kind, !verbose {
      emit(input, depth, arrow)
      return
    }
    let measured = instruments[node.identity]
    line(depth, arrow, title(node), node, measured)
    details(node, depth)
    if let measured {
      for text in measured.told { output.append(String(repeating: " ", count: depth == 0 ? 2 : 6 * depth + 2) + text) }
    }
    var inputs = node.kind.inputs
    if case .members = node.kind {
      let removed = (measured?.inner as? MembersSource)?.removed ?? []
      inputs = inputs.indices.filter { !removed.contains($0) }.map { inputs[$0] }
      for input in inputs { input.visit { nameMember($0) } }
    }
    for input in inputs { emit(input, depth + 1, "->  ") }
  }

  private func title(_ node: PlanNode) -> String {
    switch node.kind {
    case .oneRow: return "Result"
    case .empty, .gate: return "Result"
    case .scan(let plan):
      let relation = relation(plan.scan, node)
      let path = plan.path
      if path.identities != nil { return "Tid Scan on \(relation)" }
      if let index = path.index {
        return
          "Index \(path.isIndexOnly ? "Only " : "")Scan \(path.reverse ? "Backward " : "")using \(index.name) on \(relation)"
      }
      if path.hasBounds || path.reverse, let primary = plan.scan.table.primaryIndex {
        return "Index Scan \(path.reverse ? "Backward " : "")using \(primary.name) on \(relation)"
      }
      return "Seq Scan on \(relation)"
    case .system(let scan):
      let alias = scan.alias == scan.relation.name ? "" : " \(scan.alias)"
      return "\(scan.keys.isEmpty ? "Seq" : "Index") Scan on \(scan.relation.name)\(alias)"
    case .values, .constants: return "Values Scan"
    case .function(let function):
      if case .set(let set, _)? = function.items.first?.call {
        return "Function Scan on \(set.name)\(function.alias == set.name ? "" : " \(function.alias)")"
      }
      return "Function Scan on \(function.alias)"
    case .filter: return "Filter"
    case .project: return "Project"
    case .projectSet: return "ProjectSet"
    case .nestedLoop(let kind, _, _, _, _): return "Nested Loop\(suffix(kind))"
    case .hashJoin(let kind, _, _, let keys, _, _, _):
      return "\(keys.isEmpty && kind != .full ? "Band" : "Hash")\(suffix(kind)) Join".replacingJoin
    case .mergeJoin(let plan, _, _): return "Merge\(suffix(plan.kind)) Join".replacingJoin
    case .materialize: return "Materialize"
    case .memoize: return "Memoize"
    case .thinning: return "Partial Unique"
    case .aggregate(_, _, let strategy):
      return strategy == .plain ? "Aggregate" : strategy == .hashed ? "HashAggregate" : "GroupAggregate"
    case .window: return "WindowAgg"
    case .distinct(_, _, _, let sorted): return sorted ? "Unique" : "HashAggregate"
    case .sort(_, _, _, let presorted): return presorted > 0 ? "Incremental Sort" : "Sort"
    case .topN: return "Sort"
    case .limit: return "Limit"
    case .append: return "Append"
    case .members(let members): return members.order.isEmpty ? "Append" : "Merge Append"
    case .setOperation(let operation, _, _):
      return "HashSetOp \(operation.kind == .intersect ? "Intersect" : "Except")\(operation.all ? " All" : "")"
    case .common(_, _, let name): return "CTE Scan on \(name)"
    case .recursive: return "Recursive Union"
    case .working: return "WorkTable Scan"
    case .lock: return "LockRows"
    }
  }

  private func suffix(_ kind: JoinKind) -> String {
    switch kind {
    case .inner: ""
    case .left: " Left Join"
    case .right: " Right Join"
    case .full: " Full Join"
    case .semi: " Semi Join"
    case .anti: " Anti Join"
    case .rightSemi: " Right Semi Join"
    case .rightAnti: " Right Anti Join"
    }
  }

  private func text(of skips: Skips, _ plan: ScanPlan) -> String {
    let table = plan.scan.table
    let keys = (plan.path.index?.keys ?? []) + (table.primaryIndex?.keys ?? [])
    let names = keys.prefix(skips.firsts?.columns ?? skips.later?.columns ?? 0).map { key in
      key.column.map { table.column($0).name } ?? "expression"
    }
    return (skips.firsts.map { "first \($0.count) of" } ?? "for") + " each (\(names.joined(separator: ", ")))"
  }

  private mutating func details(_ node: PlanNode, _ depth: Int) {
    var printer = ExpressionPrinter(binder, computed)
    func names(_ slots: [FrameSlot]) -> String {
      slots.map { printer.text(.column($0, binder.slotTypes[$0])) }.joined(separator: ", ")
    }
    func join(_ label: String, _ keys: [(TypedExpression, TypedExpression)], _ condition: TypedExpression?) {
      let parts = keys.map { "(\(printer.text($0)) = \(printer.text($1)))" }
      if !parts.isEmpty { detail(depth, label, parts.count == 1 ? parts[0] : "(\(parts.joined(separator: " AND ")))") }
      if let condition { detail(depth, "Join Filter", printer.condition(condition)) }
    }
    switch node.kind {
    case .empty: detail(depth, "One-Time Filter", "false")
    case .scan(let plan):
      if let condition = TypedExpression.conjunction(plan.path.conditions) {
        detail(depth, plan.path.identities == nil ? "Index Cond" : "TID Cond", printer.condition(condition))
      }
      let others = Set(
        plan.path.listing?.lists.map(\.index.name).filter { $0 != plan.path.listing?.lists[0].index.name } ?? [])
      if !others.isEmpty { detail(depth, "Intersected With", others.sorted().joined(separator: ", ")) }
      if let skips = plan.path.skips { detail(depth, "Skip", text(of: skips, plan)) }
      if plan.path.fetchesLongColumns {
        detail(depth, "Long Columns", plan.otherPlaces.map { plan.scan.table.columns[$0].name }.joined(separator: ", "))
      }
      if let nearest = plan.path.nearest { detail(depth, "Order By", printer.condition(nearest.distance)) }
      if let filter = plan.entryFilter { detail(depth, "Index Filter", printer.condition(filter)) }
      if let filter = plan.filter { detail(depth, "Filter", printer.condition(filter)) }
    case .gate(_, let condition): detail(depth, "One-Time Filter", printer.condition(condition))
    case .filter(_, let condition): detail(depth, "Filter", printer.condition(condition))
    case .nestedLoop(_, _, _, let condition, _):
      if let condition { detail(depth, "Join Filter", printer.condition(condition)) }
    case .memoize(_, let plan): detail(depth, "Cache Key", names(plan.keys))
    case .thinning(_, let slots): if !slots.isEmpty { detail(depth, "Group Key", names(slots)) }
    case .hashJoin(_, _, _, let keys, let condition, _, _):
      join("Hash Cond", keys.map { ($0.probe, $0.build) }, condition)
    case .mergeJoin(let plan, _, _):
      join("Merge Cond", plan.keys.map { ($0.left.expression, $0.right.expression) }, plan.condition)
    case .aggregate(let aggregate, _, _):
      if !aggregate.keys.isEmpty {
        detail(
          depth, "Group Key",
          aggregate.keys.dropLast(aggregate.dependentKeyCount).map { printer.text($0.expression) }.joined(
            separator: ", "))
      }
    case .distinct(_, let keys, _, let sorted):
      if !sorted { detail(depth, "Group Key", keys.map { printer.text($0) }.joined(separator: ", ")) }
    case .members(let members) where !members.order.isEmpty:
      detail(depth, "Sort Key", members.order.map { printer.key($0) }.joined(separator: ", "))
    case .sort(_, let keys, _, let presorted):
      detail(depth, "Sort Key", keys.map { printer.key($0) }.joined(separator: ", "))
      if presorted > 0 {
        detail(depth, "Presorted Key", keys.prefix(presorted).map { printer.key($0) }.joined(separator: ", "))
      }
    case .topN(_, let keys, _, _, _):
      detail(depth, "Sort Key", keys.map { printer.key($0) }.joined(separator: ", "))
    default: break
    }
    usedSubqueries.formUnion(printer.subqueries)
  }
}

extension PhysicalOperator {
  /// What it computes, of which no line tells.
  fileprivate var unprintedExpressions: [TypedExpression] {
    switch self {
    case .values(let rows, _): rows.flatMap { $0 }
    case .constants(let rows, _): rows.expressions
    case .function(let function), .projectSet(_, let function): function.expressions
    case .project(_, let items): items.map(\.expression)
    case .aggregate(let aggregate, _, _): LogicalPlan.aggregate(aggregate).expressions
    case .window(let window, _, _): LogicalPlan.window(window).expressions
    case .topN(_, _, _, let count, let offset): [count, offset].compactMap { $0 }
    case .limit(_, let count, let offset, _): [count, offset].compactMap { $0 }
    case .append(let parts, _): parts.flatMap(\.columns)
    case .setOperation(let operation, _, _): operation.leftColumns + operation.rightColumns
    case .recursive(let recursive, _, _): recursive.initialColumns + recursive.stepColumns
    case .scan(let plan): plan.scan.asOf.map { [$0] } ?? []
    case .system(let scan): scan.keys.map(\.value)
    case .oneRow, .empty, .filter, .gate, .nestedLoop, .hashJoin, .materialize, .memoize, .distinct, .sort, .members,
      .mergeJoin, .thinning, .common, .working, .lock:
      []
    }
  }
}

extension PlannedStatement {
  /// What lies in slots that are no columns of relations.
  fileprivate var computedSlots: [FrameSlot: TypedExpression] {
    var found: [FrameSlot: TypedExpression] = [:]
    func add(_ slot: FrameSlot, _ value: TypedExpression) {
      // What depends on a grouped key lies where it lay.
      guard value.columnSlot != slot, !value.children.contains(where: { $0.columnSlot == slot }) else { return }
      found[slot] = value
    }
    func look(_ node: PlanNode) {
      node.visit { node in
        switch node.kind {
        case .project(_, let items): for item in items { add(item.slot, item.expression) }
        case .aggregate(let aggregate, _, _):
          for key in aggregate.keys { add(key.slot, key.expression) }
          for item in aggregate.aggregates {
            add(item.slot, TypedExpression(.aggregate(item.call), slotTypes[item.slot]))
          }
        case .window(let window, _, _):
          for item in window.items { add(item.slot, TypedExpression(.window(item.call), slotTypes[item.slot])) }
        case .append(let parts, let slots):
          for (slot, value) in zip(slots, parts.first?.columns ?? []) { add(slot, value) }
        default: break
        }
      }
    }
    switch body {
    case .query(let node): look(node)
    case .modification(let modification): look(modification.source)
    }
    for subquery in subqueries { look(subquery.plan) }
    for table in commonTables {
      switch table.body {
      case .query(let node, _): look(node)
      case .modification(let modification): look(modification.source)
      }
    }
    return found
  }
}

extension String {
  /// `Hash Left Join Join` → `Hash Left Join`.
  fileprivate var replacingJoin: String {
    hasSuffix(" Join Join") ? String(dropLast(5)) : self
  }
}

/// Prints bound expressions for EXPLAIN.
struct ExpressionPrinter {
  private let binder: Binder
  private let computed: [FrameSlot: TypedExpression]
  /// Values that are computed of each other, each of the last one twice, would have a text without end.
  private var expansionsLeft = 2000
  private(set) var subqueries: Set<Int> = []
  init(_ binder: Binder, _ computed: [FrameSlot: TypedExpression]) {
    self.binder = binder
    self.computed = computed
  }

  mutating func key(_ key: SortKey) -> String {
    var result = text(key.expression)
    if key.descending { result += " DESC" }
    if key.nullsFirst != key.descending { result += key.nullsFirst ? " NULLS FIRST" : " NULLS LAST" }
    return result
  }

  mutating func condition(_ expression: TypedExpression) -> String {
    let result = text(expression)
    return result.hasPrefix("(") ? result : "(\(result))"
  }

  private mutating func list(_ expressions: [TypedExpression], _ separator: String = ", ") -> String {
    var parts: [String] = []
    for expression in expressions { parts.append(text(expression)) }
    return parts.joined(separator: separator)
  }

  mutating func text(_ expression: TypedExpression) -> String {
    switch expression.node {
    case .constant(let datum): return constant(datum, expression.type)
    case .parameter(let n): return "$\(n)"
    case .column(let slot):
      if let name = binder.slotNames[slot] { return name.column }
      guard let value = computed[slot], expansionsLeft > 0, !StackGuard.isLow else { return "#\(slot)" }
      expansionsLeft -= 1
      return value.columnSlot == nil ? "(\(text(value)))" : text(value)
    case .slot(let n): return "$slot\(n)"
    case .call where RowIdentity.isIdentity(expression): return "ctid"
    case .call(let function, let arguments): return call(function, arguments)
    case .aggregate(let call): return self.call(call.function, call.arguments)
    case .window(let call):
      switch call.function {
      case .aggregate(let function): return self.call(function, call.arguments) + " OVER (?)"
      case .ranking(let function): return "\(function.rawValue)(\(list(call.arguments))) OVER (?)"
      }
    case .and(let parts): return "(\(list(parts, " AND ")))"
    case .or(let parts): return "(\(list(parts, " OR ")))"
    case .not(let inner): return "(NOT \(text(inner)))"
    case .isNull(let inner, let negated): return "(\(text(inner)) IS \(negated ? "NOT " : "")NULL)"
    case .isTruth(let inner, let test, let negated):
      let word = test == .isTrue ? "TRUE" : test == .isFalse ? "FALSE" : "UNKNOWN"
      return "(\(text(inner)) IS \(negated ? "NOT " : "")\(word))"
    case .isDistinct(let a, let b, let negated):
      return "(\(text(a)) IS \(negated ? "NOT " : "")DISTINCT FROM \(text(b)))"
    case .cases: return "CASE … END"
    case .caseOperand: return "CASE"
    case .coalesce(let parts): return "COALESCE(\(list(parts)))"
    case .nullif(let a, let b, _): return "NULLIF(\(text(a)), \(text(b)))"
    case .extreme(let parts, let greatest): return "\(greatest ? "GREATEST" : "LEAST")(\(list(parts)))"
    case .inList(let subject, let items, _, let negated):
      if let array = array(items) { return "(\(text(subject)) \(negated ? "<> ALL" : "= ANY") (\(array)))" }
      return "(\(text(subject)) \(negated ? "NOT IN" : "IN") (\(list(items))))"
    case .quantified(let subject, let array, let function, let all):
      return "(\(text(subject)) \(function.symbol ?? "=") \(all ? "ALL" : "ANY") (\(text(array))))"
    case .cast(let inner, let method):
      if case .relabel = method { return text(inner) }
      return "(\(text(inner)))::\(expression.type.description)"
    case .array(let parts): return "ARRAY[\(list(parts))]"
    case .subscripts(let base, let indexes): return text(base) + "[\(list(indexes))]"
    case .slice(let base, _): return text(base) + "[:]"
    case .rowCompare(let comparison, let a, let b):
      let op: String =
        switch comparison {
        case .equal: "="
        case .notEqual: "<>"
        case .less: "<"
        case .lessOrEqual: "<="
        case .greater: ">"
        case .greaterOrEqual: ">="
        }
      return "(ROW(\(list(a))) \(op) ROW(\(list(b))))"
    case .row(let parts, _): return "ROW(\(list(parts)))"
    case .field(let record, let index):
      let names = TypeScope.attributes(record.type.id)?.map(\.name) ?? []
      return "(\(text(record))).\(SQLWriter.quoted(index < names.count ? names[index] : "f\(index + 1)"))"
    case .subplan(let id, let arguments, _):
      subqueries.insert(id)
      let plan = "SubPlan \(id + 1)"
      if case .column = binder.subqueries[id].kind, case .constant(.int(let place))? = arguments.first?.node {
        return "(\(plan)).col\(place + 1)"
      }
      guard case .quantified(let comparisons, let isAll, let negated) = binder.subqueries[id].kind else {
        return "(\(plan))"
      }
      let test = "(\(list(arguments)) \(comparisons.first?.symbol ?? "=") \(isAll ? "ALL" : "ANY") (\(plan)))"
      return negated ? "(NOT \(test))" : test
    case .collate(let inner, _): return text(inner)
    }
  }

  /// Constants as the array that PostgreSQL makes of them; nil if there are others.
  private func array(_ items: [TypedExpression]) -> String? {
    guard let type = items.first?.type.id, let array = type.info.array else { return nil }
    let data = items.compactMap(\.constantValue)
    guard data.count == items.count, let value = try? SystemCatalog.array(data, type) else { return nil }
    return constant(value, SQLType(array))
  }

  private mutating func call(_ function: ScalarFunction, _ arguments: [TypedExpression]) -> String {
    if arguments.count == 2, let symbol = symbol(function) {
      return "(\(text(arguments[0])) \(symbol) \(text(arguments[1])))"
    }
    return "\(function.name)(\(list(arguments)))"
  }

  private mutating func call(_ function: AggregateFunction, _ arguments: [TypedExpression]) -> String {
    "\(function.name)(\(function.kind == .countAll ? "*" : list(arguments)))"
  }

  private func symbol(_ function: ScalarFunction) -> String? {
    switch function.intrinsic {
    case .compare(let comparison, _)?: return comparison.symbol
    case .arithmetic(let operation, _)?:
      switch operation {
      case .add: return "+"
      case .subtract: return "-"
      case .multiply: return "*"
      case .divide: return "/"
      case .remainder: return "%"
      }
    case .like(let insensitive, let negated)?:
      return (negated ? "!~~" : "~~") + (insensitive ? "*" : "")
    default:
      return function.symbol
    }
  }

  private func constant(_ datum: Datum, _ type: SQLType) -> String {
    if datum == .null { return "NULL::\(type.description)" }
    let arena = Arena(initialBytes: 64)
    let text = withExtendedLifetime(arena) { (try? TypeCodec.string(datum.value(in: arena), type.id)) ?? "?" }
    switch type.id {
    case .int4, .bool, .numeric: return text.hasPrefix("-") ? "'\(text)'::\(type.description)" : text
    case .int8: return "'\(text)'::bigint"
    default: return "\(SQLWriter.literal(text))::\(SQLType(type.id).description)"
    }
  }
}
