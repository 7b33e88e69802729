internal import Values

/// Grouping sets each of which has all keys of the next, as those of ROLLUP do. Rows in the order of those keys bring the groups of
/// every set one after another, so the first groups are known before the last row is read.
struct NestedSets {
  /// Each is computed by itself.
  private static let most = 16

  /// The largest first.
  let sets: [[Int]]
  /// The keys of the smallest set, then those that each larger one adds.
  let keys: [TypedExpression]
  private let sizes: [Int]

  init?(_ node: AggregateNode) {
    guard 2...Self.most ~= node.sets.count else { return nil }
    let sets = node.sets.map { Set($0).sorted() }.sorted { $0.count > $1.count }
    guard zip(sets, sets.dropFirst()).allSatisfy({ Set($0).isSuperset(of: $1) }) else { return nil }
    var keys: [TypedExpression] = []
    var seen: Set<Int> = []
    for place in sets.reversed().joined() where seen.insert(place).inserted {
      let key = node.keys[place].expression
      // Of two keys that are written the same, an order does not tell which is meant.
      if keys.contains(where: { $0.isSame(as: key) }) { return nil }
      keys.append(key)
    }
    (self.sets, self.keys, sizes) = (sets, keys, sets.map(\.count))
  }

  /// The keys of each set that has any.
  var groupings: [[SortKey]] { sizes.filter { $0 > 0 }.map { size in keys.prefix(size).map { SortKey($0) } } }

  /// As much of the rows' order as the groups have: a total comes behind its parts, with nulls for their keys.
  func kept(of order: [SortKey]) -> [SortKey] {
    let common = keys.prefix(sizes[sizes.count - 1])
    return Array(order.prefix { own in !own.nullsFirst || common.contains { $0.isSame(as: own.expression) } })
  }
}

extension AggregateNode {
  /// The keys that no grouping set leaves out.
  var commonKeys: [GroupKey] {
    sets.count == 1 ? keys : keys.indices.filter { key in sets.allSatisfy { $0.contains(key) } }.map { keys[$0] }
  }

  /// Leaves out the grouping sets whose groups fail a condition by the keys that they lack.
  mutating func dropSets(failing conditions: [TypedExpression]) {
    guard sets.count > 1, !conditions.isEmpty else { return }
    let all = SlotSet(keys.map(\.slot))
    let left = sets.filter { set in
      let nulls = all.subtracting(SlotSet(set.map { keys[$0].slot }))
      return !conditions.contains { $0.rejectsNulls(nulls) }
    }
    // A single set is taken to have all keys.
    if left.contains(where: { Set($0).count == keys.count }) { sets = left }
  }
}
