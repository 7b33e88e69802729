internal import Values

// GIN indexes: conditions on the parts of a column (`@@`, `@>`, `&&`, `= ANY (column)`, …). What the index finds is tested again,
// so every condition stays a filter too.

extension Planner {
  /// What a GIN index can do for the conditions; nil if it can do nothing.
  func itemPath(
    _ scan: TableScan, _ index: IndexDescriptor, _ conditions: [TypedExpression], _ own: SlotSet
  ) -> (path: AccessPath, filter: TypedExpression?, cost: Double, weight: Double)? {
    guard impliedParts(of: index, scan, conditions) != nil else { return nil }
    var path = AccessPath(index: index)
    for condition in conditions {
      guard let item = itemCondition(condition, scan, index, own) else { continue }
      path.items.append(item)
      path.conditions.append(condition)
    }
    guard !path.items.isEmpty else { return nil }
    let isKnown = path.items.allSatisfy { $0.parts == .spans && slots($0.query).isEmpty && !$0.query.hasParameter }
    let share = isKnown && rows(scan.table) >= Cost.leastRows ? fraction(path.conditions, of: scan) : 0.01
    func cost(_ total: Double) -> Double {
      // A word or an element is in a few of all rows; how many ranges overlap one that is known, the sample tells.
      let matched = max(1, total * share)
      return Cost.seek * Double(path.items.count) + matched * (Cost.fetch + Cost.test * Double(conditions.count))
    }
    let total = rows(scan.table)
    return (path, TypedExpression.conjunction(conditions), cost(total), cost(max(total, Cost.leastRows)))
  }

  private func itemCondition(
    _ condition: TypedExpression, _ scan: TableScan, _ index: IndexDescriptor, _ own: SlotSet
  ) -> ItemCondition? {
    for (subject, symbol, query) in condition.itemComparisons
    where slots(query).isDisjoint(with: own) && !query.callsVolatile {
      for (place, key) in index.keys.enumerated() {
        guard let parts = key.items, parts.serves(symbol), isSubject(subject, key, scan) else { continue }
        // The whole table would be read, where another index may help.
        if let known = query.constantValue, case let arena = Arena(initialBytes: 64),
          case .anything? = withExtendedLifetime(
            arena, { try? parts.need(symbol, known.value(in: arena), query.type.id) })
        {
          continue
        }
        return ItemCondition(place: place, parts: parts, symbol: symbol, query: query)
      }
    }
    return nil
  }
}

extension TypedExpression {
  /// The ways to read the condition as one on the parts of a value.
  fileprivate var itemComparisons: [(subject: TypedExpression, symbol: String, query: TypedExpression)] {
    switch node {
    case .call(let function, let operands) where operands.count == 2:
      guard let symbol = function.symbol else { return [] }
      let flipped = [
        "@@": "@@", "@@@": "@@@", "&&": "&&", "@>": "<@", "<@": "@>", "=": "=", "%": "%", "<%": "%>", "<<%": "%>>",
      ][
        symbol]
      return [(operands[0], symbol, operands[1])] + (flipped.map { [(operands[1], $0, operands[0])] } ?? [])
    case .quantified(let value, let array, let function, false) where function.symbol == "=":
      // Only where the value is one of the elements' own type do both make the same item.
      return value.type.id == array.type.element ? [(array, "= ANY", value)] : []
    default: return []
    }
  }
}
