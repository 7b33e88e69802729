internal import Values

/// Plans the joins of one cluster: `JoinOrder` says what is joined with what, this how: by index lookups for each row of the
/// other side, by a hash table, by merging, or every row with every other where nothing better connects them.
final class JoinPlanner {
  struct Part {
    var node: PlanNode
    var set: RelationSet
    var slots: SlotSet
    /// The relation, if it is a single one.
    var leaf: Int? { self.set.nonzeroBitCount == 1 ? self.set.trailingZeroBitCount : nil }
  }
  struct LookupKey: Hashable {
    var relation: Int
    /// Which of the conditions that connect the relation can be used.
    var conditions: UInt64
  }

  let planner: Planner
  let cluster: JoinCluster
  /// See `Planner.useKnownValues`.
  private let valuesLeft: [FrameSlot: Double]
  var bases: [PlanNode] = []
  var order = JoinOrder()
  /// For each class.
  var chosenKeys: [ChosenKeys?] = []
  /// For each class, the tables in which its column is not unique.
  private lazy var referring: [RelationSet] = cluster.classes.map { known in
    known.members.reduce(0) {
      planner.isKey($1.column) || cluster.leaves[$1.leaf].plan.scannedTable == nil ? $0 : $0 | bit($1.leaf)
    }
  }
  private lazy var steady = planner.steadyRelations(of: cluster)
  lazy var isRepeatable: Bool =
    planner.binder.routineVolatility != .volatile && !cluster.conditions.contains(where: \.expression.callsVolatile)
    && cluster.leaves.allSatisfy { $0.plan.isRepeatable && !($0.on + $0.filters).contains(where: \.callsVolatile) }
  var lookups: [LookupKey: PlanNode?] = [:]
  /// Those that were planned for a relation, with what they were planned of.
  var made: [[(conditions: [TypedExpression], needed: SlotSet, node: PlanNode?)]]

  init(_ planner: Planner, _ cluster: JoinCluster, valuesLeft: [FrameSlot: Double]) {
    self.valuesLeft = valuesLeft
    self.planner = planner
    self.cluster = cluster
    made = Array(repeating: [], count: cluster.leaves.count)
    for (index, leaf) in cluster.leaves.enumerated() {
      var base = planner.repeatedly(if: leaf.isLateral) {
        planner.plan(leaf.plan, needed: cluster.needed(behind: bit(index)), filters: leaf.filters)
      }
      if leaf.kind == .semi || leaf.kind == .anti {
        base = planner.thinned(base, of: leaf.plan, computed: leaf.filters + leaf.on)
      }
      base.cost = JoinPlanner.cost(base)
      bases.append(base)
    }
    chosenKeys = cluster.classes.map { known in
      let isOfTenant = known.members.contains { $0.column.columnSlot.flatMap { valuesLeft[$0] } != nil }
      return isOfTenant ? nil : ChosenKeys(known, in: cluster, planner)
    }
    for case let chosen? in chosenKeys { bases[chosen.leaf].rows = chosen.count }
    var sparse: RelationSet = 0
    order.classes = zip(cluster.classes, chosenKeys).map { size($0, $1, sparse: &sparse) }
    for (index, condition) in cluster.conditions.enumerated() {
      order.conditions.append(
        JoinOrder.Condition(
          relations: condition.relations, selectivity: selectivity(ofCondition: index),
          isEquality: condition.expression.isJoinEquality))
    }
    for index in cluster.leaves.indices { addRelation(index) }
    order.mustStop = { planner.mustStop(after: 256) }
    order.lookup = { [unowned self] relation, others in
      self.lookup(relation, from: others).map { self.cost(of: $0, relation, from: others) }
    }
  }

  func bit(_ relation: Int) -> RelationSet { 1 << RelationSet(relation) }

  func single(_ set: RelationSet) -> Int? { set.nonzeroBitCount == 1 ? set.trailingZeroBitCount : nil }

  // MARK: Sizes

  private func distinctValues(_ column: TypedExpression) -> Double? {
    column.withoutRelabel.columnSlot.flatMap { valuesLeft[$0] } ?? planner.distinctValues(column)
  }

  /// What a condition leaves of the rows that the relations' own conditions let through.
  private func selectivity(ofCondition index: Int) -> Double {
    let condition = cluster.conditions[index]
    if let (comparison, a, b) = condition.expression.anyComparison, comparison == .equal {
      let counts = [a, b].compactMap(planner.distinctValues)
      if counts.count == 2 { return 1 / max(counts[0], counts[1], 1) }
      // Few values of one expression do not make those of another few.
      if !a.withoutRelabel.isColumn { return min(planner.selectivity(condition.expression), 0.005) }
    }
    let comparesRows = if case .rowCompare = condition.expression.node { true } else { false }
    if comparesRows || condition.expression.anyComparison != nil {
      // The two ends of an interval say more together than each alone. Among thousands, those nearby are looked at.
      let nearby = cluster.conditions[..<index].suffix(planner.mustStop(after: 256) ? 0 : 64)
      let before = nearby.filter { $0.relations == condition.relations }.map(\.expression)
      return planner.selectivity(together: before + [condition.expression])
        / max(planner.selectivity(together: before), 1e-9)
    }
    return cluster.leaves.reduce(share(condition.expression)) { rest, leaf in
      guard leaf.kind == .inner, let part = planner.impliedPart(condition.expression, leaf.slots) else { return rest }
      return min(1, rest / max(share(part), 0.0001))
    }
  }

  /// The fraction of joined rows that satisfy a condition: by samples as far as its parts read one table each.
  private func share(_ condition: TypedExpression) -> Double {
    guard !planner.mustStop(after: 256), cluster.conditions.count <= 64 else { return planner.selectivity(condition) }
    if let index = single(cluster.relations(planner.slots(condition))) {
      let leaf = cluster.leaves[index]
      let own = leaf.plan.scannedTable.map { planner.fraction([condition], of: $0) } ?? planner.selectivity(condition)
      guard leaf.kind == .left, condition.contains({ if case .isNull(_, false) = $0.node { true } else { false } }),
        !condition.rejectsNulls(leaf.slots)
      else { return own }
      // It asks for the rows without a partner.
      let (covered, matches, _) = partners(leaf, bases[index])
      let alone = (1 - covered * min(1, matches)) / max(1, covered * matches)
      return max(alone + (1 - alone) * own, 0.01)
    }
    switch condition.node {
    case .or(let arms) where arms.count <= 16: return 1 - arms.reduce(1) { $0 * (1 - share($1)) }
    case .and(let parts) where parts.count <= 16: return parts.reduce(1) { $0 * share($1) }
    default: return planner.selectivity(condition)
    }
  }

  /// The fraction of a relation's rows that have a value in a column. Its conditions may choose those that have.
  private func present(_ column: TypedExpression, in relation: Int) -> Double {
    let leaf = cluster.leaves[relation]
    guard case .scan(let scan) = leaf.plan, let present = planner.spread(of: column)?.present, present < 0.9,
      column.withoutRelabel.columnSlot.map(scan.columnSlots.contains) == true
    else { return 1 }
    if leaf.filters.isEmpty, scan.guards.isEmpty { return present }
    guard let sample = planner.sample(of: scan), let filled = sample.rows(withValuesIn: column),
      case let (passing, _, untried) = sample.hits(leaf.filters.map(planner.foreseen)), untried.isEmpty,
      passing.rowCount >= SampledTable.leastRows
    else { return 1 }
    return Double((passing & filled).rowCount + 1) / Double(passing.rowCount + 1)
  }

  /// - Parameter sparse: the relations whose nulls another class has counted. Columns are often null together.
  private func size(_ known: JoinCluster.EqualityClass, _ chosen: ChosenKeys?, sparse: inout RelationSet)
    -> JoinOrder.Class
  {
    let assumed =
      chosen?.distinct.ofPassing
      ?? known.members.compactMap { $0.column.withoutRelabel.columnSlot.flatMap { planner.assumedDistinct[$0] } }.min()
    let referred = assumed == nil ? ReferredKeys(known, in: cluster, bases, planner) : nil
    return JoinOrder.Class(
      known.members.map { member in
        if let assumed { return .init(member.leaf, distinct: assumed) }
        if let referred, referred.leaf == member.leaf { return .init(member.leaf, distinct: referred.distinct) }
        guard let count = distinctValues(member.column) else {
          return .init(member.leaf, distinct: bases[member.leaf].rows)
        }
        let present = sparse & bit(member.leaf) == 0 ? present(member.column, in: member.leaf) : 1
        if present < 1 { sparse |= bit(member.leaf) }
        return .init(member.leaf, distinct: count, present: present)
      })
  }

  private func addRelation(_ index: Int) {
    let leaf = cluster.leaves[index]
    let base = bases[index]
    let table = leaf.plan.scannedTable
    var relation = JoinOrder.Relation(
      rows: base.rows, cost: base.cost, total: table.map(planner.rows(of:)) ?? base.rows, kind: leaf.kind)
    relation.isRepeated = leaf.isLateral
    relation.requires = cluster.relations(leaf.reads) & ~bit(index)
    if leaf.kind != .inner {
      let read = cluster.relations(leaf.on.reduce(into: leaf.reads) { $0.formUnion(planner.slots($1)) }) & ~bit(index)
      relation.requires = read == 0 ? bit(leaf.anchor) : read
      relation.factor = factor(leaf, base)
      for part in leaf.on {
        order.conditions.append(
          JoinOrder.Condition(
            relations: relation.requires | bit(index), selectivity: 1, isEquality: part.isJoinEquality))
      }
    }
    if let table { relation.keys = keys(of: table, index) }
    order.relations.append(relation)
  }

  /// A small table that is read whole costs as if it had some rows more: see `Planner.scan`.
  private static func cost(_ base: PlanNode) -> Double {
    if case .scan = base.kind, !base.hasBounds { max(base.cost, Planner.Cost.leastRows / 4) } else { base.cost }
  }

  /// The classes of the columns of each unique key that has several.
  private func keys(of scan: TableScan, _ leaf: Int) -> [[Int]] {
    scan.table.indexes.compactMap { index in
      guard index.isUnique, index.predicate == nil, index.keys.count > 1 else { return nil }
      let places = index.keys.compactMap { key in
        cluster.classes.firstIndex {
          $0.members.contains { member in
            member.leaf == leaf && key.column != nil && member.column.columnSlot == scan.base + key.column! - 1
          }
        }
      }
      return places.count == index.keys.count ? places : nil
    }
  }

  /// What an outer, semi or anti join makes of the rows of its left side.
  private func factor(_ leaf: JoinLeaf, _ base: PlanNode) -> Double {
    let (covered, matches, byOneKey) = partners(leaf, base)
    switch leaf.kind {
    // Keys and conditions may go together. But three values of a unique column are three rows, however large the table is.
    case .semi: return max(min(0.001, byOneKey), covered * min(1, matches))
    // What is joined or computed may have far fewer keys than rows.
    case .anti: return max(leaf.plan.scannedTable == nil ? 0.3 : 0.05, 1 - covered * min(1, matches))
    default: return max(1, covered * matches)
    }
  }

  /// The fraction of the left side's rows whose keys such a join finds, and how many partners each of those has; and the fraction
  /// that a unique column of the left side would leave by itself.
  private func partners(_ leaf: JoinLeaf, _ base: PlanNode) -> (covered: Double, matches: Double, byOneKey: Double) {
    var (covered, byOneKey) = (1.0, 1.0)
    var partners = max(base.rows, 0.001)
    // Nulls find nothing, and are not found.
    var (asking, found) = (1.0, 1.0)
    var others: [TypedExpression] = []
    for part in leaf.on {
      guard let (comparison, a, b) = part.anyComparison, comparison == .equal else {
        others.append(part)
        continue
      }
      let (outer, inner) = planner.slots(a).isDisjoint(with: leaf.slots) ? (a, b) : (b, a)
      let (left, right) = (single(cluster.relations(planner.slots(outer))), single(cluster.relations(leaf.slots)))
      // Not for a semi join: another join may have left them out already.
      if let left, leaf.kind != .semi { asking = min(asking, present(outer, in: left)) }
      if let right { found = min(found, present(inner, in: right)) }
      var kept = min(distinctValues(inner) ?? base.rows, max(base.rows * found, 1))
      // In any other column a few values, as a large tenant's, may be those of most rows.
      let isUnique = leaf.kind != .left && planner.isKey(outer.withoutRelabel)
      if isUnique, kept > 1 { kept = min(kept, planner.mostValues(of: inner, in: leaf)) }
      if let keys = distinctValues(outer) {
        covered *= min(1, kept / max(keys, 1))
        if isUnique { byOneKey = min(byOneKey, max(kept, 1) / max(keys, 1)) }
      } else {
        let rows = left.map { bases[$0].rows } ?? 1
        covered *= min(0.5, kept / max(1, min(rows, 200)))
      }
      partners /= max(kept, 1)
    }
    let matches = max(partners * found, leaf.on.count > others.count ? 1 : 0) * planner.selectivity(together: others)
    return (covered * asking, matches, byOneKey)
  }

  // MARK: The whole

  /// - Parameters:
  ///   - wanted: an order that would be welcome.
  ///   - limit: how many rows will be taken, if that is known.
  func plan(wanted: [SortKey], limit: Double?) -> PlanNode {
    guard !wanted.isEmpty, !planner.mustStop(after: 16 * wanted.count) else {
      return plan(by: [], asked: [], limit: limit)
    }
    let ties = JoinTies(cluster, planner)
    let places = ties.deciding(wanted)
    var node = plan(by: places.map { wanted[$0] }, asked: wanted.dropFirst(places.first ?? wanted.count), limit: limit)
    let shared = zip(ties.deciding(node.order), places).prefix { have, want in
      let (have, want) = (node.order[have], wanted[want])
      return cluster.areEqual(have.expression, want.expression) && Planner.satisfies([have.by(want.expression)], [want])
    }.count
    // Fixed keys alone divide nothing.
    let count = shared == places.count ? wanted.count : shared == 0 ? 0 : places[shared]
    if count > Planner.shared(node.order, wanted) { node.order = Array(wanted.prefix(count)) }
    return node
  }

  /// - Parameters:
  ///   - wanted: keys of which each may decide.
  ///   - asked: the same order, with the keys between and behind them.
  private func plan(by wanted: [SortKey], asked: ArraySlice<SortKey>, limit: Double?) -> PlanNode {
    guard let best = order.best(), !planner.mustStop() else {
      return planner.isStopped ? PlanNode(.empty, rows: 0, cost: 0) : finish(build(written))
    }
    let found = build(best.tree, limit: limit)
    let ordered = inOrder(wanted, asked: asked, planner.mayHope ? limit : nil, otherwise: found.node)
    var node = finish(ordered ?? found)
    if limit != nil, ordered != nil { planner.hasHoped = true }
    if limit != nil, !planner.mayHope { node.startup = node.cost }
    return node
  }

  private func finish(_ part: Part) -> PlanNode {
    planner.gated(by: cluster.constant, over: part.slots) { planner.filtered(part.node, $0) }
  }

  /// The relations as they are written.
  var written: JoinOrder.Tree {
    cluster.leaves.indices.dropFirst().reduce(.relation(0)) { .join($0, .relation($1)) }
  }

  private func build(_ tree: JoinOrder.Tree, limit: Double? = nil) -> Part {
    switch tree {
    case .relation(let index): return part(index, bases[index])
    case .join(let left, let right):
      let (a, b) = (build(left, limit: limit), build(right, limit: limit))
      let isWaiting = a.leaf.map { order.relations[$0].requires != 0 } ?? false
      let (first, second) = isWaiting ? (b, a) : (a, b)
      let join = join(first, second, limit: limit)
      return part(cheapest(first, second, join), of: join)
    }
  }

  func part(_ index: Int, _ node: PlanNode) -> Part {
    Part(node: node, set: bit(index), slots: cluster.leaves[index].slots)
  }

  /// - Parameter limit: how many rows will be taken, if that is known.
  func join(_ a: Part, _ b: Part, limit: Double?) -> Join {
    let set = a.set | b.set
    let rows = order.rows(set)
    let leaf = b.leaf.map { cluster.leaves[$0] }
    let kind = leaf?.kind ?? .inner
    let fresh = cluster.newConditions(a.set, b.set)
    let conditions = kind == .inner ? cluster.equalities(a.set, b.set) + fresh : leaf!.on
    let above = kind == .inner ? [] : fresh
    let needed = cluster.needed(behind: set).union(planner.slots(above))
    return Join(
      kind: kind, conditions: conditions, above: above, rows: rows, needed: needed, isReadToEnd: limit == nil, set: set,
      slots: kind == .semi || kind == .anti ? a.slots : a.slots.union(b.slots))
  }

  func part(_ joined: PlanNode, of join: Join) -> Part {
    var node = planner.filtered(joined, join.above)
    node.rows = join.rows
    return Part(node: node, set: join.set, slots: join.slots)
  }

  // MARK: Ways to join

  struct Join {
    var kind: JoinKind
    var conditions: [TypedExpression]
    /// Tested behind an outer join.
    var above: [TypedExpression]
    var rows: Double
    var needed: SlotSet
    var isReadToEnd: Bool
    var set: RelationSet
    var slots: SlotSet
  }

  private func cheapest(_ a: Part, _ b: Part, _ join: Join) -> PlanNode {
    var candidates: [PlanNode] = []
    // No way is planned whose inputs alone cost more than another.
    func mayWin(_ cost: Double) -> Bool { candidates.allSatisfy { cost < $0.cost } }
    let isLateral = b.leaf.map { cluster.leaves[$0].isLateral } ?? false
    func fromRight() -> PlanNode? {
      join.kind == .semi ? distinctFirst(a, b, join) : join.kind == .inner && !isLateral ? looked(b, a, join) : nil
    }
    let isRightFirst = b.node.cost < a.node.cost
    if isRightFirst, let node = fromRight() { candidates.append(node) }
    if mayWin(a.node.cost), let node = looked(a, b, join) { candidates.insert(node, at: 0) }
    if !isRightFirst, mayWin(b.node.cost), let node = fromRight() { candidates.append(node) }
    if !isLateral, mayWin(a.node.cost + b.node.cost) {
      candidates.append(
        planner.joinedAsWhole(
          join.kind, marked(a), a.slots, marked(b), b.slots, join.conditions, rows: join.rows, needed: join.needed,
          isReadToEnd: join.isReadToEnd, isRepeatable: isRepeatable))
      if let node = mergedAsTheyCome(a, b, join) { candidates.append(node) }
    }
    return candidates.min { $0.cost < $1.cost }!
  }

  func marked(_ part: Part) -> PlanNode {
    var node = part.node
    node.isSteady = part.set & ~steady == 0
    return node
  }

  /// For each row of `a`, the rows of `b` by an index.
  func looked(_ a: Part, _ b: Part, _ join: Join, taken: Double? = nil) -> PlanNode? {
    guard let leaf = b.leaf, lookup(leaf, from: a.set) != nil,
      let one = makeLookup(leaf, from: a.set, needed: join.needed)
    else { return nil }
    let asked = a.node.rows * min(1, (taken ?? .infinity) / max(join.rows, 1))
    let isOne = if case .scan(let plan) = one.kind { plan.path.isPoint } else { false }
    let inner = planner.spared(one, unless: cluster.leaves[leaf].on, over: b.slots, isRepeatable: isRepeatable)
    let kept = planner.memoized(
      inner, of: cluster.leaves[leaf], by: join.conditions, outer: (asked, a.slots),
      saved: b.slots.intersection(join.needed).sorted(),
      mayRepeat: !isOne && mayRepeatKeys(a, leaf, join))
    var node = loop(join, a.node, kept?.node ?? inner, b.slots)
    node.cost += max(a.node.rows, 1) * (cost(of: one, leaf, from: a.set) - one.cost)
    if walksTable(one, with: a.node) { node.cost -= a.node.rows * (Planner.Cost.point - 2 * Planner.Cost.neighbour) }
    if !isOne { node.fanOut = fanOut(a, leaf, join) }
    // Where there can be a hash table, that is the safer way: it costs the same however many values there turn out to be.
    if let kept, !join.conditions.contains(where: \.isJoinEquality) {
      let hit = Planner.Cost.hashProbe + one.rows * Planner.Cost.output
      node.cost -= (asked - kept.misses) * max(0, one.cost - hit)
    }
    return node
  }

  /// Whether `outer` asks for most of a table's rows, in the order of their keys: see `NeighbourRows`.
  private func walksTable(_ one: PlanNode, with outer: PlanNode) -> Bool {
    guard !planner.isSerializable, outer.rows > Planner.Cost.leastRows, case .scan(let plan) = one.kind,
      plan.path.isPoint,
      plan.path.index == nil, plan.path.equal.count == 1, case .equal(let key) = plan.path.equal[0]
    else { return false }
    return outer.order.first?.expression.isSame(as: key) == true && planner.rows(plan.scan.table) <= 2 * outer.rows
  }

  /// What a lookup costs for one row of `others`. A film that is reached by its words is likely to have many, and then more parts
  /// than the average, too. Samples are too small to tell how many: twice as many are assumed.
  private func cost(of one: PlanNode, _ relation: Int, from others: RelationSet) -> Double {
    if one.triesInterval { return one.cost * Planner.openIntervalShare }
    return isManyToMany(relation, others) ? one.cost + max(0, one.cost - Planner.Cost.seek) : one.cost
  }

  /// Whether a relation and one of `others` refer to the same thing, each with any number of rows.
  private func isManyToMany(_ relation: Int, _ others: RelationSet) -> Bool {
    referring.contains { $0 & bit(relation) != 0 && $0 & others != 0 }
  }

  private func mayRepeatKeys(_ a: Part, _ relation: Int, _ join: Join) -> Bool {
    guard a.leaf == nil || isManyToMany(relation, a.set) else { return false }
    var keys = planner.slots(join.conditions).union(cluster.leaves[relation].reads)
    for known in cluster.classes {
      let equal = planner.slots(known.members.map(\.column))
      if !equal.isDisjoint(with: keys) { keys.formUnion(equal) }
    }
    return a.node.mayRepeat(in: keys)
  }

  private func fanOut(_ a: Part, _ relation: Int, _ join: Join) -> FanOut {
    let leaf = cluster.leaves[relation]
    let read = join.needed.union(leaf.reads).union(planner.slots(join.conditions + leaf.filters))
    var differing = leaf.slots.intersection(join.needed)
    for known in cluster.classes where known.relations & a.set != 0 {
      // Equal values of other kinds can be told apart, as 1.0 and 1.00.
      for member in known.members where [.int, .bytes].contains(ValueOrder(member.column.type.id)?.kind) {
        differing = differing.subtracting(planner.slots(member.column))
      }
    }
    return FanOut(
      outerSlots: read.intersection(a.slots),
      areRowsAlike: differing.isEmpty && (join.kind == .inner || join.kind == .left))
  }

  func loop(_ join: Join, _ outer: PlanNode, _ one: PlanNode, _ slots: SlotSet) -> PlanNode {
    PlanNode(
      .nestedLoop(
        join.kind, outer: outer, inner: one, condition: nil, innerSlots: slots.intersection(join.needed).sorted()),
      rows: join.rows, startup: outer.startup,
      cost: outer.cost + JoinCost.lookups(outer.rows, one.cost, output: join.rows), order: outer.order)
  }

  /// A semi join from its right side: each different key finds its rows by an index.
  private func distinctFirst(_ a: Part, _ b: Part, _ join: Join) -> PlanNode? {
    guard let relation = a.leaf, let waiting = b.leaf,
      let one = join.above.isEmpty ? reversed(relation, waiting) : makeReversed(relation, waiting, needed: join.needed),
      let keys = distinctKeys(cluster.leaves[waiting], a.slots)
    else { return nil }
    let saved = planner.slots(keys).intersection(b.slots)
    let different = PlanNode(
      .distinct(b.node, keys, saved: saved.sorted(), sorted: false), rows: b.node.rows, startup: b.node.startup,
      cost: b.node.cost + b.node.rows * Planner.Cost.hashBuild)
    var inner = join
    inner.kind = .inner
    return loop(inner, different, one, a.slots)
  }

  // MARK: Merging

  private func mergePlan(_ a: Part, _ b: Part, _ join: Join) -> MergeJoinPlan? {
    // A hash table of what is steady is made only once.
    guard a.node.rows >= Planner.Cost.leastRows, (a.set & ~steady == 0) == (b.set & ~steady == 0), isRepeatable else {
      return nil
    }
    return planner.mergePlan(join.kind, along: a.node.order, a.slots, b.slots, join.conditions, needed: join.needed) {
      cluster.areEqual($0, $1.probe)
    }
  }

  /// Where both sides are in order anyway. Not if few rows have a partner, or each has many: a hash join has the former left out
  /// by their scan (JoinKeys), and the latter thinned.
  private func mergedAsTheyCome(_ a: Part, _ b: Part, _ join: Join) -> PlanNode? {
    let (fewer, more) = (min(a.node.rows, b.node.rows), max(a.node.rows, b.node.rows))
    guard fewer >= max(Planner.Cost.leastRows, more / 32), join.rows <= 2 * more else { return nil }
    // The rows of the right side are copied.
    let (a, b) = join.kind == .inner && a.node.rows < b.node.rows ? (b, a) : (a, b)
    guard let plan = mergePlan(a, b, join), plan.keys.count <= b.node.order.count,
      zip(b.node.order, plan.keys).allSatisfy({ own, key in
        cluster.areEqual(own.expression, key.right.expression)
          && Planner.satisfies([own.by(key.right.expression)], [key.right])
      }), case let keys = planner.keyCounts(plan, a.node, b.node), 2 * keys.left >= keys.right,
      join.kind.givesLoneLeftRows || 2 * keys.right >= keys.left
    else { return nil }
    return planner.mergeJoin(
      plan, bounded(a, plan.keys.map(\.left)), bounded(b, plan.keys.map(\.right)), rows: join.rows)
  }

  /// A table in the same order, without the rows that lie beyond the bounds which other relations have for these keys.
  private func bounded(_ side: Part, _ keys: [SortKey]) -> PlanNode {
    guard let relation = side.leaf, case let leaf = cluster.leaves[relation], leaf.plan.scannedTable != nil,
      case let bounds = planner.harmlessBounds(of: keys, relation, in: cluster), !bounds.isEmpty
    else { return side.node }
    let node = planner.plan(
      leaf.plan, needed: cluster.needed(behind: side.set), filters: leaf.filters + bounds, wanted: side.node.order)
    return node.cost < side.node.cost && Planner.satisfies(node.order, side.node.order) ? node : side.node
  }

  /// With a relation that is read, or sorted, in the order of `a`.
  func merged(_ a: Part, with relation: Int, _ join: Join, limit: Double?) -> PlanNode? {
    let (leaf, base) = (cluster.leaves[relation], bases[relation])
    guard !leaf.isLateral, let plan = mergePlan(a, part(relation, base), join),
      case let sorted = plan.keys.map(\.right),
      let right = planner.replanned(
        leaf.plan, in: sorted, needed: cluster.needed(behind: bit(relation)),
        filters: leaf.filters + planner.harmlessBounds(of: sorted, relation, in: cluster),
        limit: limit.map { $0 * base.rows / max(join.rows, 1) })
    else { return nil }
    var node = planner.mergeJoin(plan, a.node, right, rows: join.rows)
    // The right rows without a partner may all come first.
    let keys = planner.keyCounts(plan, a.node, right)
    let passing = order.relations.enumerated().reduce(1.0) { share, own in
      a.set & bit(own.offset) == 0 ? share : share * min(1, own.element.rows / max(own.element.total, 1))
    }
    node.startup += (right.cost - right.startup) * (1 - min(passing, keys.left / keys.right))
    return node
  }
}

extension LogicalPlan {
  /// The table that is read, under filters alone.
  var scannedTable: TableScan? {
    switch self {
    case .scan(let scan): scan
    case .filter(let input, _): input.scannedTable
    default: nil
    }
  }
}
