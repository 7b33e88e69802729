// From meaning to a way to compute it.
//
// Predicates go down as far as their slots allow; a table is read by the cheapest of its own order and its indexes; inner
// joins are ordered greedily, cheapest first, and joined by hash, merge, index lookups or loops; an order that a scan gives
// anyway is not sorted again. Costs count rows read in order as 1.
//
// 1. A predicate is tested exactly once on every row for which the query needs it, or implied by an index bound.
// 2. Predicates with subqueries are tested after those without.
// 3. What an outer join must not see before it pads with nulls is not pushed below it.

internal import Platform
internal import Values

/// Plans one bound statement.
final class Planner {
  let binder: Binder
  let rowCount: (TableDescriptor) -> Double
  let statistics: StatisticsStore
  /// The samples of tables that were asked for, by table and by where its columns begin.
  var samples: [ObjectID: [FrameSlot: SampledTable?]] = [:]
  /// The parts of the predicates of partial indexes, likewise.
  var indexPredicates: [(index: ObjectID, base: FrameSlot, parts: [TypedExpression])] = []
  /// What the store has said, which all sessions ask.
  private var found: [ObjectID: TableStatistics] = [:]
  /// Row counts asked for already.
  private var counts: [ObjectID: Double] = [:]
  /// Where the rows lie that it has counted.
  private(set) var counted: Set<ObjectID> = []
  /// Where the columns of members begin that do not have the shape of the table that is named.
  private var memberBases: [FrameSlot: [ObjectID: FrameSlot]] = [:]
  /// Set where a tree was too deep to be planned: the plan is then not to be run.
  private(set) var isTooDeep = false
  /// `enable_memoize`.
  var mayMemoize = true
  /// `enable_mergejoin`.
  var mayMerge = true
  /// `enable_bitmapscan`.
  var mayCombineIndexes = true
  /// `enable_seqscan`.
  var mayReadWhole = true
  /// How many more derived tables may be planned again, for an order.
  private var replanningsLeft = 32
  /// How many more may be, to give the order of a join.
  var leadsLeft = 256
  var workMemoryBytes = 0
  /// All that is read may then conflict, and to remember a row that an index names costs about as much as to search for it.
  var isSerializable = false
  var rowsRead = RowsRead.all
  /// Whether a plan may count on coming across the rows for a limit soon, and whether one that was considered does.
  var mayHope = true
  var hasHoped = false
  /// The statement, if it is a query. Nothing else gets a second plan.
  private(set) var query: BoundQuery?
  var isQuery: Bool { query != nil }
  /// Its columns of which nothing but the size is asked, once a table with long rows was met.
  var measuredSlots: SlotSet?
  var cursorFraction = 1.0
  var pureSubqueries: [Int: Bool] = [:]
  /// By the number of their routine; nil for those that are called.
  var inlinedFunctions: [UInt32: ScalarFunction?] = [:]
  var pureCommonTables: [Int: Bool] = [:]
  /// Set where the statement was told to end, or its plan wants too much memory: the plan is then not to be run.
  private(set) var isStopped = false
  /// Of how many partitions or children a table may be read, and whether one would of more: the plan is then not to be run.
  var mostMembers = Int.max
  var hasTooManyMembers = false
  /// The subqueries that have become joins.
  var joinedSubqueries: Set<Int> = []
  /// Those that some plan asks row by row, which may be chosen instead of the join.
  var askedSubqueries: Set<Int> = []
  /// What the parameters are, where the plan is for one execution.
  let values: ParameterValues?
  /// Where it is set, what those values decide is noted.
  var choices: ValueChoices?
  /// What is decided, where the plan is for a kind of values.
  var kind: (choices: ValueChoices, kind: ValueChoices.Kind)?
  /// Whether parameters choose rows of a small table, whose share of a large one no `SampleGauge` tells: see `ChosenKeys`.
  var missesChosenKeys = false
  /// What some parameters and settings are taken for, in estimates: see `FrequentValues`.
  var assumed: [AssumedValue] = []
  /// See `PlannedStatement.dependsOnValues`.
  var dependsOnValues = false
  let forecast: Forecast
  /// The partitions and children that scans read, by where their columns begin, and the one that is being planned.
  var readMembers: [FrameSlot: ReadMembers] = [:]
  var plannedMember: (base: FrameSlot, table: TableDescriptor)?
  /// Of the columns of the unions that were planned.
  var unitedSpreads: [FrameSlot: Spread] = [:]
  /// The expressions of keys that were bound, by table and text.
  var keyExpressions: [ObjectID: [[UInt8]: TypedExpression]] = [:]
  /// A foreign key mostly asks for values that few rows have, or none, however common the average one is.
  var seeksRareValues = false
  /// Whether a table that was asked for has any, and whether a plan is being made that fetches them late.
  private(set) var hasLongColumns = false
  var isPuttingOff = false
  var tablesOfLocks: [ObjectID] = []
  /// How many derived tables are being planned for lookups, one within the other.
  var lookupDepth = 0
  /// Whether what is being planned may be computed time and again for another reason: see `repeatedly`.
  private var isRepeated = false
  var isComputedOnce: Bool { !isRepeated && lookupDepth == 0 }
  /// How many more may be, within two others.
  var deepLookupsLeft = 64
  /// How many different values columns count as having: in a lookup for `ChosenKeys`, and see `Hope.worstDistinct`.
  var assumedDistinct: [FrameSlot: Double] = [:]
  /// No skip scan is planned that is expected to seek so often: see `withFewSeeks`.
  var mostSeeks = Double.infinity
  /// The common tables that are planned, and how many are being so, one for the other.
  var commonTables: [Int: PlannedCommonTable] = [:]
  var commonDepth = 0
  /// By where their columns begin.
  private(set) lazy var scannedTables = binder.scannedTables.sorted { $0.base < $1.base }
  private var meter = StopMeter()

  /// - Parameter rowCount: the rows of a table of which nothing is known.
  init(
    binder: Binder, statistics: StatisticsStore, values: ParameterValues?, forecast: Forecast,
    rowCount: @escaping (TableDescriptor) -> Double
  ) {
    self.values = values
    self.forecast = forecast
    self.binder = binder
    self.statistics = statistics
    self.rowCount = rowCount
  }

  /// Measured, with everything in memory; one row read in order takes some 85 ns.
  enum Cost {
    /// Beginning to read at a key, and finding the one row of a key.
    static let seek = 60.0
    static let point = 25.0
    /// Of those for one list.
    static let mostCountedSeeks = 64
    static let leastRows = 1000.0
    /// A row that an index names.
    static let fetch = 20.0
    /// One that lies behind the last: see `NeighbourRows`.
    static let neighbour = 5.0
    /// Of a column that abridged rows lack.
    static let longByte = 0.01
    static let indexRow = 1.8
    /// An entry of a list that is in the table's order.
    static let listed = 0.8
    static let test = 0.3
    /// Of the parts of a value, and of what `isSlow`.
    static let itemTest = 3.0
    static let slowCall = 100.0
    static let hashBuild = 3.5
    static let hashProbe = 1.8
    static let merge = 1.0
    static let output = 0.3
    static let compare = 0.25
    /// Two rows that are tried with each other.
    static let pair = 2.5
    /// What a setting rules out is still done where there is no other way.
    static let forbidden = 1e12
  }

  func known(_ table: TableDescriptor) -> TableStatistics? {
    if let known = found[table.storage] { return known }
    let known = statistics.find(table.storage)
    found[table.storage] = known
    if known?.sample.hasAbridged == true { hasLongColumns = true }
    return known
  }

  func rows(_ table: TableDescriptor) -> Double {
    if let known = counts[table.id] { return known }
    if table.isPartitioned {
      let count = binder.catalog.members(of: table).reduce(0) { $0 + rows($1) }
      counts[table.id] = max(count, 1)
      return max(count, 1)
    }
    counted.insert(table.storage)
    let count = known(table)?.rows ?? rowCount(table)
    counts[table.id] = max(count, 1)
    return max(count, 1)
  }

  /// Where the columns of a member are put, for a scan of the table that is named.
  func memberSlots(_ table: TableDescriptor, of scan: TableScan) -> FrameSlot {
    if let known = memberBases[scan.base]?[table.id] { return known }
    let base = binder.newSlots(table.columns.map(\.type))
    for column in table.live { binder.slotNames[base + column.place] = (scan.alias, column.name) }
    memberBases[scan.base, default: [:]][table.id] = base
    return base
  }

  /// The slots that an expression reads, its subqueries' outer ones included.
  func slots(_ expression: TypedExpression) -> SlotSet {
    var used: SlotSet = []
    binder.collectSlots(expression, &used)
    _ = mustStop(after: 4 + used.count)
    return used
  }
  func slots(_ expressions: [TypedExpression]) -> SlotSet {
    expressions.reduce(into: []) { binder.collectSlots($1, &$0) }
  }

  /// Whether planning is to end. `steps`: what was done since the last look.
  func mustStop(after steps: Int = 16) -> Bool {
    if !isStopped, meter.isRaised(after: steps) { isStopped = true }
    return isStopped
  }

  /// Whether a derived table may be planned once more. Without a bound that would double within doubles.
  func spendOnReplanning() -> Bool {
    replanningsLeft -= 1
    return replanningsLeft >= 0
  }

  /// Plans what depends on the rows around it, or on the round of a recursion.
  func repeatedly(if isSo: Bool = true, _ make: () -> PlanNode) -> PlanNode {
    let before = isRepeated
    isRepeated = before || isSo
    defer { isRepeated = before }
    return make()
  }

  // MARK: Statements

  func plan(_ query: BoundQuery) -> PlannedStatement {
    (self.query, measuredSlots) = (query, nil)
    let needed = slots(query.columns.map(\.expression))
    let root =
      if case .limit = query.plan { plan(query.plan, needed: needed) } else {
        forRowsRead(
          query.plan, needed: needed,
          otherwise: withLongColumns(of: query.plan, needed: needed) { plan(query.plan, needed: $0) })
      }
    var columns = query.columns
    for index in columns.indices { columns[index].expression = folded(columns[index].expression, for: root.rows) }
    var planned = finish(.query(root), columns)
    planned.hope = Hope(planned, of: query, self)
    return planned
  }

  func plan(_ modification: BoundModification) -> PlannedStatement {
    finish(.modification(planned(modification)), modification.returning)
  }

  private func finish(_ body: PlannedStatement.Body, _ columns: [OutputColumn]) -> PlannedStatement {
    let commons = binder.commonTables.indices.map(commonTable)
    var isOnlyRead = if case .query = body { true } else { false }
    for table in commons { if case .modification = table.body { isOnlyRead = false } }
    let subqueries = plannedSubqueries(isOnlyRead: isOnlyRead)
    var planned = PlannedStatement(
      body: body, columns: columns, slotTypes: binder.slotTypes, parameterTypes: binder.resolver.parameterTypes,
      subqueries: subqueries, commonTables: commons, relations: binder.relationsUsed,
      routineVolatility: binder.routineVolatility,
      dependsOnValues: dependsOnValues, tablesOfLocks: tablesOfLocks, readsRowVersions: binder.readsRowVersions)
    planned.frequentValues = frequentValues(of: planned)
    return planned
  }

  func planned(_ modification: BoundModification) -> PlannedModification {
    var needed: SlotSet = [modification.keySlot]
    var setPlaces: Set<Int> = []
    var readsRowsLate = false
    switch modification.kind {
    case .insert(let insert):
      needed.formUnion(slots(insert.values))
      readsRowsLate = insert.conflict?.condition != nil && hasLongRows(modification.table)
    case .update(let update):
      needed.formUnion(slots(update.assignments.map(\.value)))
      needed.formUnion(modification.table.columns.map { modification.base + $0.place })
      setPlaces = Set(update.assignments.map(\.place))
    case .delete: needed.formUnion(deletedPlaces(modification.table).map { modification.base + $0 })
    case .merge(let merge):
      needed.formUnion(slots(merge.expressions))
      readsRowsLate = hasLongRows(modification.table)
      if !readsRowsLate { needed.formUnion(modification.table.columns.map { modification.base + $0.place }) }
    }
    if let recheck = modification.recheck { needed.formUnion(slots(recheck)) }
    if case .insert = modification.kind {} else { needed.formUnion(slots(modification.returning.map(\.expression))) }
    let source = plan(modification.source, needed: needed)
    let saved = needed.intersection(modification.source.slots).sorted()
    return PlannedModification(
      bound: modification, source: source, mustMaterialize: mustMaterialize(modification, source, setPlaces),
      saved: saved, rowPlaces: readsRowsLate ? [] : places(modification), readsRowsLate: readsRowsLate)
  }

  /// The columns of the old row that an UPDATE or DELETE looks at.
  private func places(_ modification: BoundModification) -> [Int] {
    if case .delete = modification.kind { return deletedPlaces(modification.table) }
    return modification.table.columns.map(\.place)
  }

  /// What the deletion of a row must know of it: the columns of its index entries, and those that others refer to.
  private func deletedPlaces(_ table: TableDescriptor) -> [Int] {
    // Triggers are shown the whole row, and members have indexes of their own.
    if binder.catalog.triggers[table.id] != nil || binder.catalog.hasMembers(table) { return table.live.map(\.place) }
    var places: Set<Int> = []
    for index in table.secondaryIndexes {
      guard index.predicate != nil || index.keys.contains(where: { $0.column == nil }) else {
        for key in index.keys { places.insert(key.column! - 1) }
        continue
      }
      let scan = TableScan(table: table, base: 0, alias: table.name)
      var parts = index.keys.map { expression(of: $0, scan) }
      if let predicate = index.predicate {
        parts.append(try? binder.rowCondition(predicate.tree, table, .indexPredicate))
      }
      for part in parts {
        guard let part else { return table.columns.map(\.place) }
        places.formUnion(self.places(slots(part), scan))
      }
    }
    for reference in binder.catalog.references(to: table) {
      places.formUnion(reference.key.referencedColumns.map { $0 - 1 })
    }
    return places.sorted()
  }

  /// Whether the source could meet what the statement writes: another scan of the table, a subquery, a scan of an
  /// index that the update moves rows in, or a condition that may fail of them.
  private func mustMaterialize(
    _ modification: BoundModification, _ source: PlanNode, _ setPlaces: Set<Int>
  ) -> Bool {
    if modification.isTriggered { return true }
    if case .merge = modification.kind { return true }
    if !binder.subqueries.isEmpty || !binder.commonTables.isEmpty { return true }
    if !binder.catalog.references(to: modification.table).isEmpty { return true }
    if source.isJoined, mayFailOfOwnWrites(modification, Array(setPlaces)) { return true }
    let family = binder.catalog.family(of: modification.table)
    // Rows that go to other partitions would be met again there.
    if let family, modification.table.isPartitioned, !setPlaces.isEmpty,
      family.hasTriggers || family.movesRows(setPlaces)
    {
      return true
    }
    func isWritten(_ storage: ObjectID) -> Bool {
      family.map { $0.byStorage[storage.rawValue] != nil } ?? (storage == modification.table.storage)
    }
    var others = 0
    var moves = false
    func visit(_ node: PlanNode) {
      if case .scan(let scan) = node.kind, isWritten(scan.scan.table.storage) {
        if scan.scan.keySlot != modification.keySlot { others += 1 }
        // A member numbers its columns in its own way.
        let table = scan.scan.table
        let own =
          table.id == modification.table.id
          ? Array(setPlaces) : setPlaces.compactMap { table.column($0 + 1, of: modification.table).map { $0 - 1 } }
        // An entry ends with the row's key.
        for key in (scan.path.index?.keys ?? []) + (scan.scan.table.primaryIndex?.keys ?? []) {
          if let column = key.column, table.changes(column, whenSetting: own) { moves = true }
          if key.expression != nil { moves = true }
        }
      }
      for input in node.kind.inputs { visit(input) }
    }
    visit(source)
    return moves || others > 0
  }

  /// A join may find a row again that the update has written. It is passed over, but only once it has been tested.
  private func mayFailOfOwnWrites(_ modification: BoundModification, _ setPlaces: [Int]) -> Bool {
    guard !setPlaces.isEmpty, let conditions = modification.recheck?.conjuncts else { return false }
    let table = modification.table
    let read = slots(conditions.filter { $0.contains { !$0.onlyCompares } })
    return table.live.contains {
      read.contains(modification.base + $0.place) && table.changes($0.place + 1, whenSetting: setPlaces)
    }
  }

  // MARK: Trees

  /// The plan of `node`, with `filters` tested at or below it.
  ///
  /// - Parameters:
  ///   - needed: the slots that are read above.
  ///   - wanted: an order that would be welcome.
  ///   - limit: how many rows will be taken, if that is known.
  func plan(
    _ node: LogicalPlan, needed: SlotSet, filters: [TypedExpression] = [], wanted: [SortKey] = [],
    limit: Double? = nil
  ) -> PlanNode {
    if isTooDeep || StackGuard.isLow {
      isTooDeep = true
      return PlanNode(.empty, rows: 0, cost: 0)
    }
    if mustStop(after: 64 + needed.count) { return PlanNode(.empty, rows: 0, cost: 0) }
    switch node {
    case .oneRow: return filtered(PlanNode(.oneRow, rows: 1, cost: 0), filters)
    case .scan(var scan):
      guard let key = scan.keySlot ?? scan.possibleKeySlot, needed.contains(key) || slots(filters).contains(key) else {
        let plain = read(scan, needed: needed, filters: filters, wanted: wanted, limit: limit)
        let isReadToEnd = wanted.isEmpty ? limit == nil : Planner.shared(plain.order, wanted) == 0
        return (isReadToEnd ? keepingFew(of: scan, needed: needed, filters: filters, otherwise: plain) : nil) ?? plain
      }
      if let named = byIdentities(scan, key: key, needed: needed, filters: filters) { return named }
      // The key is known when the row has passed the scan's own filter.
      scan.keySlot = key
      let (below, above) = split(filters) { !$0.contains(key) }
      let needed = needed.union(slots(above))
      return filtered(
        read(scan, needed: needed, filters: below, wanted: wanted, limit: above.isEmpty ? limit : nil), above)
    case .system(let relation, let slots, let alias):
      return system(relation, slots, alias: alias, needed: needed, filters: filters)
    case .values(let rows, let slots):
      let count = Double(rows.count)
      return filtered(PlanNode(.values(rows, slots: slots), rows: count, cost: count * 0.2), filters)
    case .constants(let rows, let slots):
      let count = Double(rows.count)
      return filtered(PlanNode(.constants(rows, slots: slots), rows: count, cost: count * 0.2), filters)
    case .function(let function):
      // A series is made as quickly as it is read back.
      if case .set(let set, _)? = function.items.first?.call, set.name == "generate_series" {
        return filtered(functionScan(function), filters)
      }
      return filtered(functionScan(function), of: node, by: filters, needed: needed)
    case .filter(let input, let condition):
      return filter(input, condition, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .project(let input, let items):
      return project(input, items, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .projectSet(let input, let function):
      let own = SlotSet(function.slots)
      let (below, above) = split(filters, acrossRows: { slots($0).isDisjoint(with: own) })
      let order = Array(wanted.prefix { slots($0.expression).isDisjoint(with: own) })
      let child = plan(
        input, needed: needed.union(slots(function.expressions)).union(slots(above)), filters: below, wanted: order,
        limit: above.isEmpty && !order.isEmpty ? limit : nil)
      let count = child.rows * rows(of: function, otherwise: 10)
      return filtered(
        PlanNode(
          .projectSet(child, function), rows: count, startup: child.startup,
          cost: child.cost + count, order: Array(order.prefix(Planner.shared(child.order, order)))), above)
    case .join: return join(node, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .aggregate(let aggregate):
      return self.aggregate(aggregate, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .window(let window):
      return self.window(window, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .distinct(let input, let keys):
      return distinct(input, keys, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .sort(let input, let keys): return sort(input, keys, needed: needed, filters: filters, limit: limit)
    case .limit(let input, let count, let offset, let ties):
      let order: [SortKey] = if case .sort(_, let keys) = input { keys } else { [] }
      let taken = filters.isEmpty && Planner.satisfies(order, wanted) ? limit : nil
      let first = withLongColumns(of: node, needed: needed.union(slots(filters))) {
        self.limit(input, count, offset, ties, needed: $0, taken: taken)
      }
      return filtered(first, of: node, by: filters, needed: needed)
    case .lock(let lock): return self.lock(lock, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .barrier(let input): return barrier(input, needed: needed, filters: filters, wanted: wanted, limit: limit)
    case .setOperation(let operation):
      let plain = setOperation(operation, needed: needed, filters: filters)
      return merged(operation, needed: needed, filters: filters, wanted: wanted, limit: limit, otherwise: plain)
        ?? plain
    case .common(let id, let slots, let name):
      if let inlined = inlined(id, slots) {
        return plan(inlined, needed: needed, filters: filters, wanted: wanted, limit: limit)
      }
      return read(commonTable: id, slots, name: name, filters: filters)
    case .recursive(let recursive):
      let initial = plan(recursive.initial, needed: slots(recursive.initialColumns))
      let step = repeatedly { plan(recursive.step, needed: slots(recursive.stepColumns)) }
      let rows = initial.rows * 10
      return filtered(
        PlanNode(.recursive(recursive, initial, step), rows: rows, cost: initial.cost + 10 * step.cost), filters)
    case .working(let id, let slots):
      return filtered(PlanNode(.working(id, slots: slots), rows: 100, cost: 50), filters)
    }
  }

  /// Rows that the query around leaves out are not locked, as in PostgreSQL.
  private func lock(_ lock: LockNode, needed: SlotSet, filters: [TypedExpression], wanted: [SortKey], limit: Double?)
    -> PlanNode
  {
    tablesOfLocks += lock.targets.map(\.table.id).filter { !tablesOfLocks.contains($0) }
    let inner = needed.union(slots(filters + lock.rechecks.map(\.expression))).union(lock.targets.map(\.keySlot))
    let (below, above) = split(filters, acrossRows: isMovable)
    let child = plan(lock.input, needed: inner, filters: below, wanted: wanted, limit: above.isEmpty ? limit : nil)
    var lock = lock
    lock.rechecks += below.map { .test($0) }
    return filtered(
      PlanNode(
        .lock(lock, child), rows: child.rows, startup: child.startup, cost: child.cost + child.rows * 2,
        order: child.order), above)
  }

  /// The predicates of which `isBelow` holds for their slots, and the others.
  func split(
    _ filters: [TypedExpression], _ isBelow: (SlotSet) -> Bool
  ) -> (below: [TypedExpression], above: [TypedExpression]) {
    var below: [TypedExpression] = []
    var above: [TypedExpression] = []
    for filter in filters { if isBelow(slots(filter)) { below.append(filter) } else { above.append(filter) } }
    return (below, above)
  }

  /// The same around an operator that drops, multiplies or compares rows. `random() < 0.1` is asked of those that come out.
  func split(_ filters: [TypedExpression], acrossRows isBelow: (TypedExpression) -> Bool) -> (
    below: [TypedExpression], above: [TypedExpression]
  ) {
    var (below, above) = ([TypedExpression](), [TypedExpression]())
    for filter in filters {
      if isBelow(filter), !filter.callsVolatile { below.append(filter) } else { above.append(filter) }
    }
    return (below, above)
  }

  func filtered(_ node: PlanNode, _ filters: [TypedExpression]) -> PlanNode {
    guard let condition = TypedExpression.conjunction(ordered(filters)) else { return node }
    if condition.conjuncts.contains(where: \.isNeverTrue) { return PlanNode(.empty, rows: 0, cost: 0) }
    let rows = node.rows * filters.reduce(1) { $0 * selectivity($1) }
    return PlanNode(
      .filter(node, condition), rows: rows, startup: node.startup, cost: node.cost + node.rows * Cost.test,
      order: node.order)
  }

  /// Conditions as they are tested: cheap ones first; true ones not at all.
  func ordered(_ filters: [TypedExpression]) -> [TypedExpression] {
    var filters = filters
    if let slow = filters.dropLast().firstIndex(where: \.isSlow), !filters.contains(where: \.callsVolatile) {
      // Only what cannot fail: `is_number(x) AND x::int > 0`.
      let later = Array(filters[slow...])
      filters.replaceSubrange(slow..., with: later.filter { !$0.mayFail } + later.filter(\.mayFail))
    }
    guard filters.contains(where: { $0.constantValue != nil || $0.hasSubplan }) else { return filters }
    let kept = filters.filter { $0.constantValue != .bool(true) }
    kept.forEach(noteAsked)
    return kept.filter { !$0.hasSubplan } + kept.filter(\.hasSubplan)
  }

  private func functionScan(_ function: FunctionScanNode) -> PlanNode {
    let rows = rows(of: function, otherwise: 100)
    return PlanNode(.function(function), rows: rows, cost: rows)
  }

  private func rows(of function: FunctionScanNode, otherwise guess: Double) -> Double {
    var rows = 1.0
    for item in function.items {
      guard case .set(let set, var arguments) = item.call else { continue }
      // Series and arrays that are known are counted; everything else is a guess.
      if set.name == "generate_series" || set.name == "unnest" { arguments = arguments.map { folded(withValues($0)) } }
      if set.name == "unnest", let count = arguments.first.flatMap(elementCount) {
        rows = max(rows, Double(count))
      } else if set.name == "generate_series", arguments.count >= 2, case .int(let from)? = arguments[0].constantValue,
        case .int(let to)? = arguments[1].constantValue
      {
        var step = 1.0
        if arguments.count > 2, case .int(let given)? = arguments[2].constantValue, given != 0 { step = Double(given) }
        rows = max(rows, ((Double(to) - Double(from)) / step).rounded(.down) + 1)
      } else {
        rows = max(rows, set.name == "unnest" ? 10 : guess)
      }
    }
    return rows
  }

  /// The length of an array, where that is known.
  func elementCount(_ array: TypedExpression) -> Int? {
    guard case .parameter(let number) = array.node, let value = values?[number] else { return array.elementCount }
    return TypedExpression.constant(value, array.type).elementCount
  }

  private func project(
    _ input: LogicalPlan, _ items: [(slot: FrameSlot, expression: TypedExpression)], needed: SlotSet,
    filters: [TypedExpression], wanted: [SortKey], limit: Double?
  ) -> PlanNode {
    let own = Dictionary(items.map { ($0.slot, $0.expression) }, uniquingKeysWith: { a, _ in a })
    let computed = SlotSet(own.keys)
    var below: [TypedExpression] = []
    var above: [TypedExpression] = []
    // The volatile outputs of a query with LIMIT are computed for all that it gives.
    let takesAll = if case .limit = input { items.contains(where: \.expression.callsVolatile) } else { false }
    for filter in filters {
      let used = slots(filter).intersection(computed)
      if takesAll {
        above.append(filter)
      } else if used.isEmpty {
        below.append(filter)
      } else if canReplace(own, in: filter), used.allSatisfy({ isMovable(own[$0]!) }) {
        below.append(substitute(filter, own))
      } else {
        above.append(filter)
      }
    }
    let kept = items.filter {
      needed.contains($0.slot) || slots(above).contains($0.slot) || $0.expression.callsVolatile
    }
    let inner = needed.union(slots(kept.map(\.expression))).union(slots(above)).subtracting(computed)
    let isOwn = wanted.contains { !slots($0.expression).isDisjoint(with: computed) }
    var (order, limit) = (isOwn ? self.order(wanted, below: own) : wanted, limit)
    if order.count < wanted.count {
      // Rows that are equal in its first keys are all read, and sorted above. A join may make any number of them.
      let peers = order.compactMap { self.peers(in: $0.expression) }.min()
      limit = if let limit, let peers, input.scannedTable != nil { limit + peers } else { nil }
      if limit == nil { order = [] }
    }
    let (rows, pushed) = settled(input, below, after: own.values)
    var child = plan(rows, needed: inner, filters: pushed, wanted: order, limit: limit)
    // Above, the order is known by what is computed here.
    if isOwn { child.order = Array(wanted.prefix(Planner.shared(child.order, order))) }
    if kept.isEmpty { return filtered(child, above) }
    // Items are computed in their order, so one node does for a query over a query.
    var (source, all) = (child, kept.map { (slot: $0.slot, expression: folded($0.expression, for: child.rows)) })
    if case .project(let inner, let first) = child.kind {
      (source, all) = (inner, merged(first, all, needed.union(slots(above))))
    }
    let node = PlanNode(
      .project(source, all), rows: child.rows,
      startup: child.startup, cost: child.cost + child.rows * Cost.test,
      order: child.order)
    return filtered(node, above)
  }

  private typealias Items = [(slot: FrameSlot, expression: TypedExpression)]

  /// The items of two nodes, without those of the first that merely copy a value for the second.
  private func merged(_ first: Items, _ second: Items, _ needed: SlotSet) -> Items {
    var (kept, copies, read) = (Items(), [FrameSlot: TypedExpression](), needed.union(slots(first.map(\.expression))))
    let written = SlotSet(second.map(\.slot))
    // Subqueries read slots by their numbers.
    for item in second where item.expression.hasSubplan { read.formUnion(slots(item.expression)) }
    for item in first {
      if let source = item.expression.columnSlot, !read.contains(item.slot), !written.contains(source) {
        copies[item.slot] = item.expression
      } else {
        kept.append(item)
      }
    }
    return kept + second.map { ($0.slot, substitute($0.expression, copies)) }
  }

  /// An order in terms of what the slots are computed of, as far as that can be said.
  private func order(_ wanted: [SortKey], below own: [FrameSlot: TypedExpression]) -> [SortKey] {
    var order: [SortKey] = []
    for var key in wanted {
      let used = slots(key.expression).intersection(SlotSet(own.keys))
      guard canReplace(own, in: key.expression), used.allSatisfy({ isMovable(own[$0]!) }) else { break }
      key.expression = substitute(key.expression, own)
      order.append(key)
    }
    return order
  }

  /// Whether computing the expression elsewhere, or twice, changes nothing.
  func isMovable(_ expression: TypedExpression) -> Bool {
    !expression.callsVolatile && !expression.hasSubplan
  }

  /// Whether it has a subquery that may run for each row.
  func hasCorrelatedSubquery(_ expression: TypedExpression) -> Bool {
    expression.contains {
      if case .subplan(let id, _, _) = $0.node { !binder.subqueries[id].outer.isEmpty } else { false }
    }
  }
}

extension TypedExpression {
  /// The expression under casts that change neither a value nor how it compares, as those to citext and char(n) do.
  var withoutRelabel: TypedExpression {
    switch node {
    case .cast(let inner, .relabel) where ValueOrder(inner.type.id) == ValueOrder(type.id): inner.withoutRelabel
    case .cast(let inner, .modifier) where type.widens(inner.type, ignoresZone: false): inner.withoutRelabel
    case .collate(let inner, _): inner.withoutRelabel
    default: self
    }
  }
}
