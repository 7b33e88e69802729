internal import Values

/// Plans the joins of one cluster: `JoinOrder` says what is joined with what, this how: by index lookups for each row of the
/// other side, by a hash table, by merging, or every row with every other where nothing better connects them.
final class JoinPlanner {
  private struct Part {
    var node: PlanNode
    var set: RelationSet
    var slots: SlotSet
    /// The relation, if it is a single one.
    var leaf: Int? { self.set.nonzeroBitCount == 1 ? self.set.trailingZeroBitCount : nil }
  }
  private struct LookupKey: Hashable {
    var relation: Int
    /// Which of the conditions that connect the relation can be used.
    var conditions: UInt64
  }

  private let planner: Planner
  private let cluster: JoinCluster
  /// See `Planner.useKnownValues`.
  private let valuesLeft: [FrameSlot: Double]
  private var bases: [PlanNode] = []
  private var order = JoinOrder()
  /// For each class.
  private var chosenKeys: [ChosenKeys?] = []
  /// For each class, the tables in which its column is not unique.
  private lazy var referring: [RelationSet] = cluster.classes.map { known in
    known.members.reduce(0) {
      planner.isKey($1.column) || cluster.leaves[$1.leaf].plan.scannedTable == nil ? $0 : $0 | bit($1.leaf)
    }
  }
  private lazy var steady = planner.steadyRelations(of: cluster)
  private lazy var isRepeatable: Bool =
    planner.binder.routineVolatility != .volatile && !cluster.conditions.contains(where: \.expression.callsVolatile)
    && cluster.leaves.allSatisfy { $0.plan.isRepeatable && !($0.on + $0.filters).contains(where: \.callsVolatile) }
  private var lookups: [LookupKey: PlanNode?] = [:]
  /// Those that were planned for a relation, with what they were planned of.
  private var made: [[(conditions: [TypedExpression], needed: SlotSet, node: PlanNode?)]]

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
    order.classes = zip(cluster.classes, chosenKeys).map(size)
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

  private func bit(_ relation: Int) -> RelationSet { 1 << RelationSet(relation) }

  // MARK: Sizes

  private func distinctValues(_ column: TypedExpression) -> Double? {
    column.withoutRelabel.columnSlot.flatMap { valuesLeft[$0] } ?? planner.distinctValues(column)
  }

  /// What a condition leaves of the rows that the relations' own conditions let through.
  private func selectivity(ofCondition index: Int) -> Double {
    let condition = cluster.conditions[index]
    if condition.expression.anyComparison != nil {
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
      let (covered, matches) = partners(leaf, bases[index])
      let alone = (1 - covered * min(1, matches)) / max(1, covered * matches)
      return max(alone + (1 - alone) * own, 0.01)
    }
    switch condition.node {
    case .or(let arms) where arms.count <= 16: return 1 - arms.reduce(1) { $0 * (1 - share($1)) }
    case .and(let parts) where parts.count <= 16: return parts.reduce(1) { $0 * share($1) }
    default: return planner.selectivity(condition)
    }
  }

  private func size(_ known: JoinCluster.EqualityClass, _ chosen: ChosenKeys?) -> JoinOrder.Class {
    let counts = known.members.map { chosen?.distinct.ofPassing ?? distinctValues($0.column) }
    return JoinOrder.Class(
      zip(known.members, counts).map { member, count in
        if let count { return .init(member.leaf, distinct: count) }
        // Nothing is known of a partitioned table's columns. Mostly they refer to what they are joined with.
        let isPartitioned = cluster.leaves[member.leaf].plan.scannedTable?.table.isPartitioned == true
        let most = isPartitioned ? counts.compactMap(\.self).max() : nil
        return .init(member.leaf, distinct: min(bases[member.leaf].rows, most ?? .infinity))
      })
  }

  private func addRelation(_ index: Int) {
    let leaf = cluster.leaves[index]
    let base = bases[index]
    let table = leaf.plan.scannedTable
    var relation = JoinOrder.Relation(
      rows: base.rows, cost: base.cost, total: table.map { planner.rows($0.table) } ?? base.rows, kind: leaf.kind)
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
    let (covered, matches) = partners(leaf, base)
    switch leaf.kind {
    case .semi: return max(0.001, covered * min(1, matches))
    // What is joined or computed may have far fewer keys than rows.
    case .anti: return max(leaf.plan.scannedTable == nil ? 0.3 : 0.05, 1 - covered * min(1, matches))
    default: return max(1, covered * matches)
    }
  }

  /// The fraction of the left side's rows whose keys such a join finds, and how many partners each of those has.
  private func partners(_ leaf: JoinLeaf, _ base: PlanNode) -> (covered: Double, matches: Double) {
    var covered = 1.0
    var partners = max(base.rows, 0.001)
    var others: [TypedExpression] = []
    for part in leaf.on {
      guard let (comparison, a, b) = part.anyComparison, comparison == .equal else {
        others.append(part)
        continue
      }
      let (outer, inner) = planner.slots(a).isDisjoint(with: leaf.slots) ? (a, b) : (b, a)
      let kept = min(distinctValues(inner) ?? base.rows, max(base.rows, 1))
      if let asked = distinctValues(outer) {
        covered *= min(1, kept / max(asked, 1))
      } else {
        let rows = single(cluster.relations(planner.slots(outer))).map { bases[$0].rows } ?? 1
        covered *= min(0.5, kept / max(1, min(rows, 200)))
      }
      partners /= max(kept, 1)
    }
    return (covered, max(partners, leaf.on.count > others.count ? 1 : 0) * planner.selectivity(together: others))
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
  private var written: JoinOrder.Tree {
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

  private func part(_ index: Int, _ node: PlanNode) -> Part {
    Part(node: node, set: bit(index), slots: cluster.leaves[index].slots)
  }

  /// - Parameter limit: how many rows will be taken, if that is known.
  private func join(_ a: Part, _ b: Part, limit: Double?) -> Join {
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

  private func part(_ joined: PlanNode, of join: Join) -> Part {
    var node = planner.filtered(joined, join.above)
    node.rows = join.rows
    return Part(node: node, set: join.set, slots: join.slots)
  }

  // MARK: Rows in order

  /// One relation is read or sorted in the wanted order, and the others are joined to it so that the order stays: a page of a
  /// list then costs no more than its rows. Nil where that is not possible, or not cheaper than to sort all.
  private func inOrder(_ wanted: [SortKey], asked: ArraySlice<SortKey>, _ limit: Double?, otherwise: PlanNode) -> Part?
  {
    guard !wanted.isEmpty || limit != nil else { return nil }
    let rows = max(otherwise.rows, 2)
    var toBeat = otherwise.cost + rows * min(rows, limit ?? .infinity).logarithm * Planner.Cost.compare
    if wanted.isEmpty {
      toBeat = otherwise.cost(of: limit)
      guard toBeat > Planner.Cost.leastRows else { return nil }
    }
    // The rows that are wanted may come late: what is sure goes before what is a little cheaper.
    toBeat /= 1.5
    var best: Part?
    let taken = limit.map { min(1, $0 / max(otherwise.rows, 1)) }
    for (index, wanted, own) in leads(wanted, asked: asked) {
      // That reads nothing in vain, and the one row may have far more partners than the average.
      if let taken, let first = behindOneRow(index, in: own, taken: taken, limit: limit),
        let found = inOrder(from: first, wanted, taken: taken, toBeat: 1.6 * toBeat)
      {
        return found.0
      }
      let first = part(index, leading(index, in: own, taken: taken, toBeat: toBeat))
      if let found = inOrder(from: first, wanted, taken: taken, toBeat: toBeat) { (best, toBeat) = found }
    }
    return best
  }

  /// The relations that have the first keys of an order, which is enough: rows that are equal in those are sorted together.
  private func leads(_ wanted: [SortKey], asked: ArraySlice<SortKey>) -> [(Int, wanted: [SortKey], own: [SortKey])] {
    var found: [(Int, wanted: [SortKey], own: [SortKey])] = []
    for index in cluster.leaves.indices where order.relations[index].requires == 0 {
      func isOwn(_ key: SortKey) -> Bool { planner.slots(key.expression).isSubset(of: cluster.leaves[index].slots) }
      let equal = wanted.map { $0.by(cluster.equal(to: $0.expression, in: index) ?? $0.expression) }
      let own = Array(equal.prefix(while: isOwn))
      guard wanted.isEmpty || !own.isEmpty && (isOwn(wanted[0]) || mayStandIn(index, by: own)) else { continue }
      found.append((index, equal, own))
      // An index may have a column that decides nothing, and a hash join keeps only an order of what is read behind it.
      let written = Array(asked.prefix(while: isOwn))
      if !written.isEmpty, !Planner.satisfies(written, own) { found.append((index, Array(asked), written)) }
    }
    return found
  }

  /// Whether a relation may give the order of another's column better than that one does. Many of its rows may fail together
  /// for one of the other, and so do nulls that no index leaves out.
  private func mayStandIn(_ relation: Int, by keys: [SortKey]) -> Bool {
    let (leaf, column) = (cluster.leaves[relation], keys[0].expression)
    let isNarrowed = !leaf.filters.isEmpty || usable(relation, ~bit(relation)).nonzeroBitCount > 1
    guard isNarrowed || keys.count > 1 || planner.isKey(column) else { return false }
    guard keys[0].nullsFirst, !planner.isNeverNull(column, in: leaf.plan) else { return true }
    return planner.presence(of: keys, relation, in: cluster) != nil
  }

  /// A single row, and its partners in a table along an index that has them in order: one person's last tasks, or the tasks
  /// behind the last of a page.
  private func behindOneRow(_ relation: Int, in keys: [SortKey], taken: Double, limit: Double?) -> Part? {
    let leaf = cluster.leaves[relation]
    guard !keys.isEmpty, leaf.plan.scannedTable != nil else { return nil }
    let singles = cluster.leaves.indices.filter {
      $0 != relation && order.relations[$0].requires == 0 && planner.hasOneRowAtMost(bases[$0])
        && usable(relation, bit($0)) != 0
    }
    guard let one = singles.first(where: { order.isHashed(bit($0), bit(relation)) }) ?? singles.first else {
      return nil
    }
    let join = join(part(one, bases[one]), part(relation, bases[relation]), limit: limit)
    let rows = planner.plan(
      leaf.plan, needed: join.needed.union(planner.slots(keys.map(\.expression))),
      filters: leaf.filters + join.conditions + planner.bounds(of: keys, relation, in: cluster), wanted: keys,
      limit: max(1, taken * join.rows))
    guard planner.isLookup(rows) else { return nil }
    var node = loop(join, bases[one], rows, leaf.slots)
    (node.order, node.startup) = (rows.order, bases[one].cost + rows.startup)
    return part(node, of: join)
  }

  /// - Parameter taken: the fraction of the rows that will be read, if that is known.
  private func inOrder(from first: Part, _ wanted: [SortKey], taken: Double?, toBeat: Double) -> (Part, cost: Double)? {
    var found = first
    let shared = Planner.shared(found.node.order, wanted)
    guard shared == wanted.count || shared > 0 && taken != nil else { return nil }
    let keys = Array(wanted.prefix(shared))
    let group = shared == wanted.count ? 0 : 1 / planner.groups(keys.map(\.expression), of: max(found.node.rows, 1))
    let (firstRows, least) = (max(found.node.rows, 1), taken.map { min(1, $0 + group) })
    var read = least
    while case let cost = found.node.cost(ofFraction: read ?? 1), cost < toBeat {
      if found.set.nonzeroBitCount == cluster.leaves.count { return (found, cost) }
      var next: Part?
      for relation in candidates(behind: found.set) where next == nil {
        next = keeping(keys, of: found, relation, taken: read)
      }
      guard let next else { return nil }
      found = next
      guard let least, case let rows = max(next.node.rows, 1), rows < firstRows else { continue }
      // One row has to get this far. The fewer do, the likelier they are misjudged, or lie together.
      let doubt = min(4, (firstRows / rows).squareRoot().squareRoot())
      read = min(1, max(read ?? 0, max(least, 1 / rows) * doubt))
    }
    return nil
  }

  /// The relation that gives the order, by an index or sorted, if either is worth it.
  private func leading(_ relation: Int, in keys: [SortKey], taken: Double?, toBeat: Double) -> PlanNode {
    let (leaf, needed) = (cluster.leaves[relation], cluster.needed(behind: bit(relation)))
    if leaf.plan.scannedTable == nil {
      // Without a bound that would double within doubles.
      planner.leadsLeft -= 1
      guard planner.leadsLeft >= 0 else { return bases[relation] }
    }
    let node = planner.plan(
      leaf.plan, needed: needed, filters: leaf.filters + planner.bounds(of: keys, relation, in: cluster), wanted: keys,
      limit: taken.map { max(1, $0 * bases[relation].rows) })
    guard taken ?? 1 < 1, !keys.isEmpty, Planner.shared(node.order, keys) == 0, toBeat > Planner.Cost.leastRows,
      canSort(by: keys, needed), isRepeatable
    else { return node }
    return planner.sorted(node, keys, saved: leaf.slots.intersection(needed))
  }

  private func canSort(by keys: [SortKey], _ needed: SlotSet) -> Bool {
    // A key that is computed might fail for a row that no join lets through.
    keys.allSatisfy { $0.expression.withoutRelabel.columnSlot.map(needed.contains) ?? false }
  }

  /// The relations that can be joined next, those first that leave the fewest rows. What is read whole comes last, if a lookup
  /// may become possible by then.
  private func candidates(behind set: RelationSet) -> [Int] {
    let possible = cluster.leaves.indices.filter { set & bit($0) == 0 && order.relations[$0].requires & ~set == 0 }
    guard possible.count > 1 else { return possible }
    func isDue(_ relation: Int) -> Bool {
      if isSmall(relation) || lookup(relation, from: set) != nil { return true }
      guard order.isHashed(set, bit(relation)) else { return false }
      return cluster.leaves[relation].kind != .inner || usable(relation, set) == usable(relation, ~bit(relation))
    }
    return possible.map { (isDue($0) ? 0 : 1, order.rows(set | bit($0)), $0) }.sorted(by: <).map(\.2)
  }

  private func keeping(_ keys: [SortKey], of a: Part, _ relation: Int, taken: Double?) -> Part? {
    let b = part(relation, bases[relation])
    let limit = taken.map { $0 * max(order.rows(a.set | b.set), 1) }
    let join = join(a, b, limit: limit)
    let lookups = looked(a, b, join, taken: limit)
    var node = lookups ?? (isSmall(relation) ? tried(a, b, join) : nil)
    // A few lookups cost what they are expected to, wherever their rows lie.
    if node == nil || a.node.rows * (taken ?? 1) >= Planner.Cost.leastRows {
      let whole = lookups == nil || mayReadUnasked(relation) ? hashed(a, b, join, keeping: keys) : nil
      for case let other? in [merged(a, with: relation, join, limit: limit), whole]
      where other.cost(of: limit) < node?.cost(of: limit) ?? .infinity {
        node = other
      }
    }
    return node.map { part($0, of: join) }
  }

  /// Whether rows that no lookup asks for can bring neither an error nor a conflict.
  private func mayReadUnasked(_ relation: Int) -> Bool {
    guard case .scan = cluster.leaves[relation].plan, !planner.isSerializable else { return false }
    return !cluster.leaves[relation].filters.contains(where: \.mayFail)
  }

  /// A hash join that gives its rows in an order of `a`: see `OrderedJoinSource`.
  private func hashed(_ a: Part, _ b: Part, _ join: Join, keeping keys: [SortKey]) -> PlanNode? {
    guard let relation = b.leaf, !cluster.leaves[relation].isLateral, canSort(by: keys, join.needed), isRepeatable,
      planner.fitsMemory(b.node, b.slots.intersection(join.needed).sorted())
    else { return nil }
    var node = planner.joinedAsWhole(
      join.kind, a.node, a.slots, marked(b), b.slots, join.conditions, rows: join.rows, needed: join.needed,
      keepsRight: true, isRepeatable: true)
    guard case .hashJoin = node.kind else { return nil }
    (node.order, node.keptOrder) = (keys, keys.isEmpty ? nil : keys)
    return node
  }

  /// Whether all its rows can be tried with each row of the others.
  private func isSmall(_ relation: Int) -> Bool { bases[relation].rows <= 10 && !cluster.leaves[relation].isLateral }

  /// Every row with every other, in the order of `a`.
  private func tried(_ a: Part, _ b: Part, _ join: Join) -> PlanNode {
    let saved = b.slots.intersection(join.needed.union(planner.slots(join.conditions)))
    var node = planner.product(
      join.kind, a.node, marked(b), TypedExpression.conjunction(planner.ordered(join.conditions)),
      saved: saved.sorted(),
      cost: a.node.cost + b.node.cost, rows: join.rows, isRepeatable: isRepeatable)
    node.startup += b.node.cost
    return node
  }

  // MARK: Lookups

  /// The relation's rows for one row of `others`, found by an index (or read anew, if it is LATERAL); nil without one. For
  /// its cost: the same for all that can use the same conditions.
  private func lookup(_ relation: Int, from others: RelationSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    if leaf.kind == .inner, let waiting = single(others), cluster.leaves[waiting].kind == .semi {
      return reversed(relation, waiting)
    }
    let key = LookupKey(relation: relation, conditions: usable(relation, others))
    if let known = lookups[key] { return known }
    let found = makeLookup(relation, from: others, needed: cluster.needed(behind: others | bit(relation)))
    lookups[key] = .some(found)
    return found
  }

  /// The lookup as it is run. What it compares with depends on the whole of `others`: a class is represented by one column.
  private func makeLookup(_ relation: Int, from others: RelationSet, needed: SlotSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    let conditions =
      leaf.kind == .inner
      ? cluster.equalities(bit(relation), others) + cluster.newConditions(others, bit(relation)) : leaf.on
    let own = needed.intersection(leaf.slots)
    for known in made[relation]
    where known.needed == own && known.conditions.elementsEqual(conditions, by: { $0.isSame(as: $1) }) {
      return known.node
    }
    let assumed = planner.assumedDistinct
    defer { planner.assumedDistinct = assumed }
    for case (let known, let chosen?) in zip(order.classes, chosenKeys)
    where known.relations & others != 0 && leaf.slots.contains(chosen.slot) {
      planner.assumedDistinct[chosen.slot] = chosen.distinct.ofAll
    }
    func make() -> PlanNode? { makeLookup(relation, by: conditions, needed: needed) }
    let node = !leaf.isLateral && conditions.contains { $0.equated != nil } ? planner.withFewSeeks(make) : make()
    made[relation].append((conditions, own, node))
    return node
  }

  private func makeLookup(_ relation: Int, by conditions: [TypedExpression], needed: SlotSet) -> PlanNode? {
    let leaf = cluster.leaves[relation]
    let (filters, asksForOne) = (leaf.filters + conditions, leaf.kind == .semi || leaf.kind == .anti)
    func derived() -> PlanNode? {
      let found = planner.lookup(derived: leaf.plan, whole: bases[relation].cost, needed: needed, filters: filters)
      return asksForOne ? found.map { planner.thinned($0, of: leaf.plan, computed: filters) } : found
    }
    var found = planner.lookup(leaf.plan, needed: needed, filters: filters)
    if let plain = found {
      if planner.asksWholeSubquery(leaf.plan), let joined = derived(), joined.startup == 0,
        joined.cost < plain.cost + max(plain.rows, 1) * 16 * Planner.Cost.seek
      {
        found = joined
      }
    } else if leaf.isLateral {
      return planner.filtered(bases[relation], conditions)
    } else if !conditions.isEmpty {
      found = derived()
    }
    return asksForOne ? found.map(Self.toFirstRow) : found
  }

  /// A lookup that ends with its first row.
  private static func toFirstRow(_ node: PlanNode) -> PlanNode {
    guard node.rows > 1 else { return node }
    // With a filter it may come late, and for some keys never.
    var fraction = 2 / node.rows + 1 / 32
    if case .scan(let plan) = node.kind {
      guard plan.path.listing == nil, plan.path.skips == nil, plan.path.equal.allSatisfy(\.isSingle) else {
        return node
      }
      if plan.filter == nil, plan.entryFilter == nil { fraction = 1 / node.rows }
    }
    var first = node
    first.cost = min(node.cost, Planner.Cost.seek + node.cost(ofFraction: fraction))
    return first
  }

  private func single(_ set: RelationSet) -> Int? { set.nonzeroBitCount == 1 ? set.trailingZeroBitCount : nil }

  /// A bit for each class and condition that connects the relation with `others`.
  private func usable(_ relation: Int, _ others: RelationSet) -> UInt64 {
    var found: UInt64 = 0
    var place: UInt64 = 0
    for known in order.classes where known.relations & bit(relation) != 0 {
      if known.relations & others != 0 { found |= 1 << (place & 63) }
      place += 1
    }
    for condition in order.conditions where condition.relations & bit(relation) != 0 {
      if condition.relations & ~(others | bit(relation)) == 0 { found |= 1 << (place & 63) }
      place += 1
    }
    return found
  }

  /// The rows of `relation` that one row of a semi join's right side asks for.
  private func reversed(_ relation: Int, _ waiting: Int) -> PlanNode? {
    let key = LookupKey(relation: relation, conditions: .max - UInt64(waiting))
    if let known = lookups[key] { return known }
    let found = makeReversed(relation, waiting, needed: cluster.needed(behind: bit(relation) | bit(waiting)))
    lookups[key] = .some(found)
    return found
  }

  private func makeReversed(_ relation: Int, _ waiting: Int, needed: SlotSet) -> PlanNode? {
    let (own, leaf) = (cluster.leaves[relation], cluster.leaves[waiting])
    guard order.relations[waiting].requires == bit(relation), distinctKeys(leaf, own.slots) != nil else { return nil }
    return planner.withFewSeeks { planner.lookup(own.plan, needed: needed, filters: own.filters + leaf.on) }
  }

  /// What a semi join compares of its right side, if it does nothing but compare: different keys find different rows.
  private func distinctKeys(_ leaf: JoinLeaf, _ others: SlotSet) -> [TypedExpression]? {
    var keys: [TypedExpression] = []
    for part in leaf.on {
      guard let key = planner.hashKey(part, others, leaf.slots), planner.slots(key.probe).isSubset(of: others) else {
        return nil
      }
      keys.append(key.build)
    }
    return keys.isEmpty ? nil : keys
  }

  // MARK: Ways to join

  private struct Join {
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

  private func marked(_ part: Part) -> PlanNode {
    var node = part.node
    node.isSteady = part.set & ~steady == 0
    return node
  }

  /// For each row of `a`, the rows of `b` by an index.
  private func looked(_ a: Part, _ b: Part, _ join: Join, taken: Double? = nil) -> PlanNode? {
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
    isManyToMany(relation, others) ? one.cost + max(0, one.cost - Planner.Cost.seek) : one.cost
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

  private func loop(_ join: Join, _ outer: PlanNode, _ one: PlanNode, _ slots: SlotSet) -> PlanNode {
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
    return planner.mergeJoin(plan, a.node, b.node, rows: join.rows)
  }

  /// With a relation that is read, or sorted, in the order of `a`.
  private func merged(_ a: Part, with relation: Int, _ join: Join, limit: Double?) -> PlanNode? {
    let (leaf, base) = (cluster.leaves[relation], bases[relation])
    guard !leaf.isLateral, let plan = mergePlan(a, part(relation, base), join),
      let right = planner.replanned(
        leaf.plan, in: plan.keys.map(\.right), needed: cluster.needed(behind: bit(relation)), filters: leaf.filters,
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
