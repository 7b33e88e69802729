internal import Values

// The relations that are joined together, and the conditions between them.
//
// 1. A condition that reads one relation is tested there; one that reads several, where the last of them is joined.
// 2. Equalities of two relations' columns make classes. A join of two parts tests one equality for each class that has
//    columns in both: inside of a part all columns of a class are equal already. Where a part stands for a class, it does so by
//    the column that comes first in the class, so that no other must be kept.
// 3. Relations joined from the outside (`kind` is not inner) have conditions of their own, which decide whether a row has a
//    partner. Predicates over what an outer join adds are tested behind it.

/// A relation of a cluster.
struct JoinLeaf {
  var plan: LogicalPlan
  /// Inner relations come in any order; others behind the relations that they wait for.
  var kind = JoinKind.inner
  /// The condition of an outer, semi or anti join.
  var on: [TypedExpression] = []
  /// What it waits for where its condition names nothing: a relation of its join's other side.
  var anchor = 0
  var slots: SlotSet = []
  /// Slots of other relations that it reads itself (LATERAL).
  var reads: SlotSet = []
  /// Tested on it alone.
  var filters: [TypedExpression] = []

  var isLateral: Bool { !reads.isEmpty }
}

extension [JoinLeaf] {
  /// Takes out one that nothing reads. Those that waited for it wait for the first.
  mutating func drop(at index: Int) {
    remove(at: index)
    for other in indices where self[other].anchor >= index {
      self[other].anchor = self[other].anchor == index ? 0 : self[other].anchor - 1
    }
  }
}

struct JoinCluster {
  struct Member {
    var leaf: Int
    var column: TypedExpression
  }
  struct EqualityClass {
    var members: [Member]
    /// The equality of two members; all are of one physical kind.
    var equality: ScalarFunction
    var relations: RelationSet { members.reduce(0) { $0 | 1 << RelationSet($1.leaf) } }
  }
  struct Condition {
    var expression: TypedExpression
    var relations: RelationSet
  }

  private(set) var leaves: [JoinLeaf]
  private(set) var classes: [EqualityClass] = []
  private(set) var conditions: [Condition] = []
  /// Conditions over none of the relations.
  private(set) var constant: [TypedExpression] = []
  private let slotsOf: (TypedExpression) -> SlotSet
  private let needed: SlotSet

  /// - Parameters:
  ///   - conditions: what must hold of the joined rows.
  ///   - needed: the slots that are read above.
  ///   - slotsOf: the slots that an expression reads.
  init(
    _ leaves: [JoinLeaf], _ conditions: [TypedExpression], needed: SlotSet,
    slotsOf: @escaping (TypedExpression) -> SlotSet
  ) {
    self.leaves = leaves
    self.needed = needed
    self.slotsOf = slotsOf
    for condition in conditions { add(condition) }
    for index in leaves.indices where leaves[index].kind != .inner { takeOwnFilters(index) }
  }

  /// The relations that have any of `slots`.
  func relations(_ slots: SlotSet) -> RelationSet {
    var set: RelationSet = 0
    for (index, leaf) in leaves.enumerated() where !slots.isDisjoint(with: leaf.slots) {
      set |= 1 << RelationSet(index)
    }
    return set
  }

  private mutating func add(_ condition: TypedExpression) {
    let relations = relations(slotsOf(condition))
    if relations == 0 { return constant.append(condition) }
    let first = relations.trailingZeroBitCount
    if relations.nonzeroBitCount == 1, leaves[first].kind == .inner { return leaves[first].filters.append(condition) }
    if relations.nonzeroBitCount == 2, addToClass(condition) { return }
    conditions.append(Condition(expression: condition, relations: relations))
  }

  /// What an outer or semi join asks of its right side alone is tested there.
  private mutating func takeOwnFilters(_ index: Int) {
    var others: [TypedExpression] = []
    for part in leaves[index].on {
      let slots = slotsOf(part)
      let isOwn = (!slots.isEmpty || part.isNeverTrue) && slots.isSubset(of: leaves[index].slots)
      if isOwn { leaves[index].filters.append(part) } else { others.append(part) }
    }
    leaves[index].on = others
  }

  // MARK: Classes

  private func member(_ expression: TypedExpression) -> Member? {
    let column = expression.withoutRelabel
    guard let slot = column.columnSlot, let leaf = leaves.firstIndex(where: { $0.slots.contains(slot) }),
      leaves[leaf].kind == .inner, let order = ValueOrder(column.type.id), order == ValueOrder(expression.type.id),
      order.isTransitive
    else { return nil }
    return Member(leaf: leaf, column: column)
  }

  private mutating func addToClass(_ condition: TypedExpression) -> Bool {
    guard case .call(let equality, _) = condition.node, let (comparison, a, b) = condition.comparison,
      comparison == .equal, let left = member(a), let right = member(b)
    else { return false }
    func place(_ member: Member) -> Int? {
      classes.firstIndex { $0.members.contains { $0.column.columnSlot == member.column.columnSlot } }
    }
    let (first, second) = (place(left), place(right))
    if first != nil, first == second { return true }
    let joined = (first.map { classes[$0].members } ?? [left]) + (second.map { classes[$0].members } ?? [right])
    // Two columns of one relation in a class would be a filter of that relation: left as it is written.
    guard Set(joined.map(\.leaf)).count == joined.count else { return false }
    for place in [first, second].compactMap({ $0 }).sorted(by: >) { classes.remove(at: place) }
    classes.append(EqualityClass(members: joined.sorted { $0.leaf < $1.leaf }, equality: equality))
    return true
  }

  /// `line.item = item.id AND line.item IN (…)` is asked of each item, before its lines multiply it.
  mutating func moveSemiJoins(toKeys isKey: (TypedExpression) -> Bool) {
    for index in leaves.indices where leaves[index].kind == .semi && leaves[index].on.count == 1 {
      guard leaves[index].on[0].comparison?.0 == .equal, case .call(let equality, var sides) = leaves[index].on[0].node
      else { continue }
      for (place, side) in sides.enumerated() where side.isColumn && !isKey(side) {
        let equal = classes.first { $0.members.contains { $0.column.isSame(as: side) } }?.members ?? []
        let key = equal.first { member in
          guard case .scan = leaves[member.leaf].plan else { return false }
          return member.column.type.id == side.type.id && isKey(member.column)
        }
        if let key { sides[place] = key.column }
      }
      leaves[index].on[0].node = .call(equality, sides)
    }
  }

  /// Whether two expressions over one part have equal values in all its rows.
  func areEqual(_ a: TypedExpression, _ b: TypedExpression) -> Bool {
    let pair = [a.withoutRelabel, b.withoutRelabel]
    return pair[0].isSame(as: pair[1])
      || classes.contains { known in pair.allSatisfy { own in known.members.contains { $0.column.isSame(as: own) } } }
  }

  /// A relation's column that is equal to that of another in all joined rows, and is ordered alike.
  func equal(to column: TypedExpression, in leaf: Int) -> TypedExpression? {
    guard let slot = column.withoutRelabel.columnSlot, !leaves[leaf].slots.contains(slot),
      let known = classes.first(where: { $0.members.contains { $0.column.columnSlot == slot } }),
      let own = known.members.first(where: { $0.leaf == leaf })?.column
    else { return nil }
    return ValueOrder(own.type.id) == ValueOrder(column.type.id) ? own : nil
  }

  // MARK: Joining

  /// An equality for each class that has columns in both parts.
  func equalities(_ a: RelationSet, _ b: RelationSet) -> [TypedExpression] {
    var found: [TypedExpression] = []
    for known in classes {
      guard let left = known.members.first(where: { a >> RelationSet($0.leaf) & 1 == 1 }),
        let right = known.members.first(where: { b >> RelationSet($0.leaf) & 1 == 1 })
      else { continue }
      found.append(TypedExpression(.call(known.equality, [left.column, right.column]), .bool))
    }
    return found
  }

  /// The conditions that can be tested for the first time where two parts are joined.
  func newConditions(_ a: RelationSet, _ b: RelationSet) -> [TypedExpression] {
    conditions.filter { condition in
      guard condition.relations & ~(a | b) == 0 else { return false }
      if condition.relations & a != 0, condition.relations & b != 0 { return true }
      // What reads an outer join's right side alone waits for the join.
      return condition.relations.nonzeroBitCount == 1 && (condition.relations == a || condition.relations == b)
    }.map(\.expression)
  }

  /// The slots that are read behind the join of `set`: by the query, and by joins to come.
  func needed(behind set: RelationSet) -> SlotSet {
    var slots = needed
    for known in classes where known.relations & ~set != 0 {
      if let member = known.members.first(where: { set >> RelationSet($0.leaf) & 1 == 1 }) {
        slots.insert(member.column.columnSlot!)
      }
    }
    for condition in conditions where condition.relations & ~set != 0 || set.nonzeroBitCount == 1 {
      slots.formUnion(slotsOf(condition.expression))
    }
    for (index, leaf) in leaves.enumerated()
    where set >> RelationSet(index) & 1 == 0 || set.nonzeroBitCount == 1 {
      slots.formUnion(leaf.reads)
      for part in leaf.on { slots.formUnion(slotsOf(part)) }
    }
    return slots
  }
}

extension ValueOrder {
  /// Whether a = b and b = c make a = c, whatever the types: blanks that one type ignores count for another, and 1/3 as a float
  /// is not 1/3 as a double.
  var isTransitive: Bool { kind != .blankPadded && kind != .double }
}
