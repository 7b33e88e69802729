// In which order relations are joined: a pure function of their sizes and of what connects them.
//
// Trying all orders of n relations takes exponential time. Instead, a line is made of them in a greedy way, beginning with each
// in turn: the next is always the connected one that leaves the fewest rows. Over each line dynamic programming then finds the
// cheapest tree whose parts are intervals of it (after Neumann and Radke, Adaptive Optimization of Very Large Join Queries,
// 2018): n lines of n³/6 steps. Every order of two or three relations is among them. Where the best is
// costly, its line is made once more, with the next always the one that takes the most rows away for what it costs.
//
// Sizes. The rows of a set of relations do not depend on the order in which they were joined: their product, times what each
// condition leaves. Equalities of columns make classes (a = b and b = c: one class of three), and a class that has k of its
// columns in the set leaves the product of 1 / distinct values over all of them but the one with the fewest. So a condition
// that follows from others counts once, however often it is written.
//
// Some relations are joined only behind what their condition reads: the right sides of outer, semi and anti joins, and LATERAL.

/// Relations as bits.
package typealias RelationSet = UInt64

package struct JoinOrder {
  package struct Relation {
    /// Rows that its own conditions leave, and what reading them costs.
    package var rows: Double
    package var cost: Double
    /// Rows before its own conditions.
    package var total: Double
    /// How it is joined; all but inner ones wait for `requires`.
    package var kind = JoinKind.inner
    package var requires: RelationSet = 0
    /// What joining it makes of the number of the other side's rows, where it is no inner one.
    package var factor = 1.0
    /// LATERAL: it is read again for every row of the other side.
    package var isRepeated = false
    /// The classes of the columns of each unique key that has several.
    package var keys: [[Int]] = []

    package init(rows: Double, cost: Double, total: Double, kind: JoinKind = .inner, keys: [[Int]] = []) {
      self.rows = rows
      self.cost = cost
      self.total = total
      self.kind = kind
      self.keys = keys
    }
  }
  /// Columns that are equal where their relations are joined.
  package struct Class {
    package struct Member {
      package var relation: Int
      /// Its different values.
      package var distinct: Double
      /// The fraction of the relation's rows that have one.
      package var present: Double
      package init(_ relation: Int, distinct: Double, present: Double = 1) {
        self.relation = relation
        self.present = present
        self.distinct = max(distinct, 1)
      }
    }
    package let members: [Member]
    package let relations: RelationSet

    package init(_ members: [Member]) {
      self.members = members
      relations = members.reduce(0) { $0 | 1 << RelationSet($1.relation) }
    }
    func distinct(_ relation: Int) -> Double { members.first { $0.relation == relation }?.distinct ?? 1 }
  }
  package struct Condition {
    package var relations: RelationSet
    package var selectivity: Double
    /// Whether a hash join can use it.
    package var isEquality = false
  }
  /// How relations are joined: a relation, or two trees.
  package indirect enum Tree {
    case relation(Int)
    case join(Tree, Tree)
  }

  package var relations: [Relation] = [] {
    didSet {
      waiting = 0
      for (index, relation) in relations.enumerated() where relation.requires != 0 { waiting |= bit(index) }
    }
  }
  /// Those that wait for others.
  private var waiting: RelationSet = 0
  package var classes: [Class] = []
  package var conditions: [Condition] = []
  /// What one row of the other relations costs that looks a relation's rows up; nil if it cannot.
  package var lookup: (Int, RelationSet) -> Double? = { _, _ in nil }
  /// Called at every step; true ends the search.
  package var mustStop: () -> Bool = { false }

  package init() {}

  package static let mostRelations = 60
  private static let mostSteps = 60_000
  /// About a millisecond.
  private static let costWorthRanking = 12_000.0

  private struct Part {
    var set: RelationSet
    var rows: Double
    var cost: Double
    /// Where it was split; 0: a single relation.
    var split = 0
  }

  // MARK: Sizes

  private func bit(_ relation: Int) -> RelationSet { 1 << RelationSet(relation) }

  /// The rows of `set` joined.
  package func rows(_ set: RelationSet) -> Double {
    var rows = 1.0
    var factor = 1.0
    forEach(set) { relation in
      if relations[relation].kind == .inner {
        rows *= relations[relation].rows
      } else {
        factor *= relations[relation].factor
      }
    }
    for known in classes where (known.relations & set).nonzeroBitCount > 1 {
      var least = Double.infinity
      for member in known.members where bit(member.relation) & set != 0 {
        rows *= member.present / member.distinct
        least = min(least, member.distinct)
      }
      rows *= least
    }
    for condition in conditions where condition.relations & ~set == 0 { rows *= condition.selectivity }
    forEach(set) { relation in
      if !relations[relation].keys.isEmpty { rows *= keyCorrection(relation, set) }
    }
    return max(rows * factor, 0.001)
  }

  /// A key of several columns that another relation names as a whole finds one row: its columns are not independent.
  private func keyCorrection(_ relation: Int, _ set: RelationSet) -> Double {
    var best = 1.0
    for key in relations[relation].keys {
      let others = key.reduce(set & ~bit(relation)) { $0 & classes[$1].relations }
      guard others != 0, !yields(relation, key, to: others) else { continue }
      let combinations = key.reduce(1.0) { $0 * classes[$1].distinct(relation) }
      best = max(best, combinations / max(relations[relation].total, 1))
    }
    return best
  }

  /// Where all have the same key, as a sale and its return do, the joins are one fewer than the keys. The smallest table's does not
  /// count.
  private func yields(_ relation: Int, _ key: [Int], to others: RelationSet) -> Bool {
    var yields = true
    forEach(others) { other in
      yields =
        yields && (relations[relation].total, relation) < (relations[other].total, other)
        && relations[other].keys.contains { $0.count == key.count && $0.allSatisfy(key.contains) }
    }
    return yields
  }

  private func forEach(_ set: RelationSet, _ body: (Int) -> Void) {
    var left = set
    while left != 0 {
      body(left.trailingZeroBitCount)
      left &= left - 1
    }
  }

  private func areConnected(_ a: RelationSet, _ b: RelationSet) -> Bool {
    if classes.contains(where: { $0.relations & a != 0 && $0.relations & b != 0 }) { return true }
    if conditions.contains(where: { $0.relations & a != 0 && $0.relations & b != 0 && $0.relations & ~(a | b) == 0 }) {
      return true
    }
    // What waits for the other side is connected with it.
    return waitsOnly(a, for: b) || waitsOnly(b, for: a)
  }

  private func waitsOnly(_ a: RelationSet, for b: RelationSet) -> Bool {
    guard a & waiting != 0, a.nonzeroBitCount == 1 else { return false }
    return relations[a.trailingZeroBitCount].requires & ~b == 0
  }

  // MARK: The search

  /// The cheapest tree that was found; nil if the search was ended.
  package func best() -> (tree: Tree, cost: Double)? {
    precondition(relations.count <= JoinOrder.mostRelations)
    guard relations.count > 1 else { return relations.isEmpty ? nil : (.relation(0), relations[0].cost) }
    let steps = relations.count * relations.count * relations.count / 6 + 1
    var left = max(1, JoinOrder.mostSteps / steps)
    var found: (tree: Tree, cost: Double, first: Int)?
    let free = relations.indices.filter { relations[$0].requires == 0 }
    for first in free.sorted(by: { relations[$0].rows < relations[$1].rows }) where left > 0 {
      left -= 1
      guard !mustStop() else { return nil }
      guard let line = line(from: first), let tree = cheapest(line, atMost: found?.cost ?? cost(along: line)) else {
        continue
      }
      if found == nil || tree.cost < found!.cost { found = (tree.tree, tree.cost, first) }
    }
    guard let found else { return nil }
    if relations.count > (waiting == 0 ? 3 : 2), found.cost > Self.costWorthRanking,
      let ranked = line(from: found.first, byRank: true).flatMap({ cheapest($0, atMost: found.cost) }),
      ranked.cost < found.cost
    {
      return ranked
    }
    return (found.tree, found.cost)
  }

  /// The relations one after another, each connected with those before it where there is such a one.
  private func line(from first: Int, byRank: Bool = false) -> [Int]? {
    var order = [first]
    var set = bit(first)
    while order.count < relations.count {
      guard !mustStop() else { return nil }
      var best: (relation: Int, isConnected: Bool, weight: Double)?
      for next in relations.indices where set & bit(next) == 0 && relations[next].requires & ~set == 0 {
        let isConnected = areConnected(set, bit(next))
        if let best, best.isConnected, !isConnected { continue }
        let weight = byRank ? rank(of: next, behind: set) : rows(set | bit(next))
        if let known = best, known.isConnected == isConnected, known.weight <= weight { continue }
        best = (next, isConnected, weight)
      }
      guard let best else { return nil }
      order.append(best.relation)
      set |= bit(best.relation)
    }
    return order
  }

  /// The rows that joining a relation adds, for each unit of its cost (Ibaraki and Kameda, 1984).
  private func rank(of relation: Int, behind set: RelationSet) -> Double {
    let (before, after) = (rows(set), rows(set | bit(relation)))
    return (after - before) / max(cost(Part(set: set, rows: before, cost: 0), part(relation), after), 1)
  }

  private func part(_ relation: Int) -> Part {
    Part(set: bit(relation), rows: relations[relation].rows, cost: relations[relation].cost)
  }

  /// Of joining one after the other.
  private func cost(along line: [Int]) -> Double {
    line.dropFirst().reduce(part(line[0])) { before, next in
      let set = before.set | bit(next)
      let rows = rows(set)
      return Part(set: set, rows: rows, cost: cost(before, part(next), rows))
    }.cost
  }

  /// Dynamic programming over the intervals of `line`.
  ///
  /// - Parameter bound: what some tree is known to cost. Those that cost more may seem dearer than they are.
  private func cheapest(_ line: [Int], atMost bound: Double) -> (tree: Tree, cost: Double)? {
    let count = line.count
    // parts[start * count + length - 1]
    var parts = [Part?](repeating: nil, count: count * count)
    for (start, relation) in line.enumerated() { parts[start * count] = part(relation) }
    for length in 2...count {
      guard !mustStop() else { return nil }
      for start in 0...(count - length) {
        var best: Part?
        var rows = -1.0
        for split in 1..<length {
          guard let left = parts[start * count + split - 1],
            let right = parts[(start + split) * count + length - split - 1]
          else { continue }
          // Products of what is not connected only where the line itself has them.
          guard areConnected(left.set, right.set) || start == 0 && split == length - 1 else { continue }
          guard isAllowed(left.set, right.set) else { continue }
          if rows < 0 { rows = self.rows(left.set | right.set) }
          let cost = cost(left, right, rows, atMost: min(bound, best?.cost ?? bound))
          if best == nil || cost < best!.cost {
            best = Part(set: left.set | right.set, rows: rows, cost: cost, split: split)
          }
        }
        parts[start * count + length - 1] = best
      }
    }
    guard let all = parts[count - 1] else { return nil }
    func tree(_ start: Int, _ length: Int) -> Tree {
      let part = parts[start * count + length - 1]!
      guard part.split > 0 else { return .relation(line[start]) }
      return .join(tree(start, part.split), tree(start + part.split, length - part.split))
    }
    return (tree(0, count), all.cost)
  }

  /// Whether nobody is joined before what he waits for: he may come as the other side of it, alone.
  private func isAllowed(_ a: RelationSet, _ b: RelationSet) -> Bool {
    func isWhole(_ set: RelationSet) -> Bool {
      var isWhole = true
      forEach(set & waiting) { if relations[$0].requires & ~set != 0 { isWhole = false } }
      return isWhole
    }
    return (isWhole(a) || waitsOnly(a, for: b)) && (isWhole(b) || waitsOnly(b, for: a))
  }

  func isHashed(_ a: RelationSet, _ b: RelationSet) -> Bool {
    if classes.contains(where: { $0.relations & a != 0 && $0.relations & b != 0 }) { return true }
    return conditions.contains {
      $0.isEquality && $0.relations & ~(a | b) == 0 && $0.relations & a != 0 && $0.relations & b != 0
    }
  }

  /// Planning a lookup takes longer than all else here, so none is asked for whose outer side alone costs too much.
  private func cost(_ a: Part, _ b: Part, _ rows: Double, atMost bound: Double = .infinity) -> Double {
    var best = Double.infinity
    let isHashed = isHashed(a.set, b.set)
    for turn in 0..<2 {
      let (outer, inner) = (turn == 0) == (a.cost <= b.cost) ? (a, b) : (b, a)
      if outer.cost > min(best, bound) { break }
      let isSingle = inner.set.nonzeroBitCount == 1
      let relation = inner.set.trailingZeroBitCount
      if waitsOnly(outer.set, for: inner.set) {
        // What waits is the inner side, unless a semi join's few different values find their rows.
        let waiting = relations[outer.set.trailingZeroBitCount]
        guard waiting.kind == .semi, isSingle, let one = lookup(relation, outer.set) else { continue }
        best = min(
          best,
          outer.cost + outer.rows * Planner.Cost.hashBuild + JoinCost.lookups(outer.rows, one, output: rows))
        continue
      }
      if !(isSingle && relations[relation].isRepeated) {
        let (kept, other) = JoinCost.keepsLeft(outer.rows, of: inner.rows) ? (outer, inner) : (inner, outer)
        let joining =
          isHashed
          ? JoinCost.hash(kept: kept.rows, others: other.rows, output: rows)
          : JoinCost.product(outer.rows, inner.rows, output: rows)
        best = min(best, outer.cost + inner.cost + joining)
      }
      if isSingle, let one = lookup(relation, outer.set) {
        best = min(best, outer.cost + JoinCost.lookups(outer.rows, one, output: rows))
      }
    }
    return best
  }
}

/// What joins cost beyond their inputs, in the unit of one row read in order.
enum JoinCost {
  static func hash(kept: Double, others: Double, output: Double) -> Double {
    kept * Planner.Cost.hashBuild + others * Planner.Cost.hashProbe + output * Planner.Cost.output
  }
  /// Whether an outer, semi or anti join is worth turning round. Small ones give their rows in the left side's order.
  static func keepsLeft(_ left: Double, of right: Double) -> Bool { right > 2 * max(left, Planner.Cost.leastRows) }
  /// Every row of one side with every row of the other, which is kept.
  static func product(_ outer: Double, _ inner: Double, output: Double) -> Double {
    inner * Planner.Cost.hashBuild + outer * (inner + 1) * Planner.Cost.pair + output * Planner.Cost.output
  }
  static func lookups(_ outer: Double, _ one: Double, output: Double) -> Double {
    max(outer, 1) * one + output * Planner.Cost.output
  }
}
