internal import Syntax
internal import Values

// Indexes that find rows by items: conditions on the parts of a column (`@@`, `@>`, `&&`, `= ANY (column)`, …), and the rows that
// are nearest to a value. What the index finds is tested again, so every condition stays a filter too.

extension Planner {
  /// What the index can do for the conditions; nil if it can do nothing.
  func itemPath(
    _ scan: TableScan, _ index: IndexDescriptor, _ conditions: [TypedExpression], _ own: SlotSet
  ) -> Candidate? {
    guard impliedParts(of: index, scan, conditions) != nil else { return nil }
    var path = AccessPath(index: index.isPrimary ? nil : index)
    for condition in conditions {
      guard let item = itemCondition(condition, scan, index, own) else { continue }
      // What lies on one side of a range may be most of the index.
      if item.parts == .spans, ["<<", ">>", "&<", "&>"].contains(item.symbol),
        !slots(item.query).isEmpty || item.query.hasParameter || fraction([condition], of: scan) > 1 / Cost.fetch
      {
        continue
      }
      path.items.append(item)
      path.conditions.append(condition)
    }
    guard !path.items.isEmpty else { return nil }
    let isKnown = path.items.allSatisfy {
      [.spans, .shapes, .nested].contains($0.parts) && slots($0.query).isEmpty && !$0.query.hasParameter
    }
    let isPlain = path.items.allSatisfy { $0.parts == .values }
    let share = isPlain || isKnown && rows(scan.table) >= Cost.leastRows ? fraction(path.conditions, of: scan) : 0.01
    func cost(_ total: Double) -> Double {
      // A word or an element is in a few of all rows; how many values meet one that is known, the sample tells.
      let matched = max(1, total * share)
      return Cost.seek * Double(path.items.count) + matched * (Cost.fetch + Cost.test * Double(conditions.count))
    }
    let total = rows(scan.table)
    return (path, TypedExpression.conjunction(conditions), cost(total), cost(max(total, Cost.leastRows)))
  }

  /// The index's rows in the order of `key`; nil if that is no distance from a value that it knows.
  func nearestPath(
    _ scan: TableScan, _ index: IndexDescriptor, _ key: SortKey, _ conditions: [TypedExpression], _ own: SlotSet
  ) -> Candidate? {
    guard !key.descending, !key.nullsFirst, impliedParts(of: index, scan, conditions) != nil,
      let item = items(key.expression, scan, index, own).first(where: { $0.parts.measures($0.symbol, $0.queryType) }
      )
    else { return nil }
    let total = rows(scan.table)
    var path = AccessPath(index: index)
    path.nearest = NearestOrder(distance: key.expression, item: item, mostRows: Int(max(total / 10, Cost.leastRows)))
    // Some rows are fetched for each that is given.
    func cost(_ total: Double) -> Double { 8 * Cost.seek + total * 3 * Cost.fetch }
    return (path, TypedExpression.conjunction(conditions), cost(total), cost(total))
  }

  private func itemCondition(
    _ condition: TypedExpression, _ scan: TableScan, _ index: IndexDescriptor, _ own: SlotSet
  ) -> ItemCondition? {
    items(condition, scan, index, own).first { item in
      guard item.parts.serves(item.symbol, item.queryType),
        item.parts != .values || KeyConditions.isCompatible(item.queryType, with: item.column)
      else { return false }
      guard let known = item.query.constantValue else { return true }
      let arena = Arena(initialBytes: 64)
      defer { withExtendedLifetime(arena) {} }
      // The whole table would be read, where another index may help.
      if case .anything? = try? item.need(known.value(in: arena), setting: { _ in nil }) { return false }
      return true
    }
  }

  /// The ways to read an operator's call as one of a column of the index and a value.
  private func items(
    _ call: TypedExpression, _ scan: TableScan, _ index: IndexDescriptor, _ own: SlotSet
  ) -> [ItemCondition] {
    var found: [ItemCondition] = []
    for (subject, symbol, query, isOfAny) in call.itemComparisons
    where slots(query).isDisjoint(with: own) && !query.callsVolatile {
      for (place, key) in index.keys.enumerated() {
        guard let parts = key.items ?? (place == 0 && index.beginsNested ? .nested : nil),
          parts != .trigrams || subject.type.id != .citext,
          isSubject(subject, key, scan) || parts == .trigrams && isSubject(subject.withoutCastOfFolded, key, scan)
        else { continue }
        found.append(
          ItemCondition(place: place, parts: parts, column: key.type.id, symbol: symbol, query: query, isOfAny: isOfAny)
        )
      }
    }
    return found
  }
}

extension ItemCondition {
  /// What a row must have, where the query has this value.
  func need(_ value: Value, setting: (String) -> String?) throws(SQLError) -> ItemNeed {
    let values = !isOfAny || value.isNull ? [value] : try ArrayView(value.bytes).values
    return .any(
      of: try values.map { (value) throws(SQLError) in
        try parts.need(column, symbol, value, queryType, setting: setting)
      })
  }

  /// Whether a row has one entry, in intervals whose rows can be given as they are found.
  var hasIntervals: Bool { parts == .nested || parts == .shapes || parts == .spans && TypeTable.isRange(column) }

  var queryType: TypeID { isOfAny ? query.type.element ?? query.type.id : query.type.id }
}

extension IndexDescriptor {
  /// Whether its keys begin with networks or paths, in their order.
  var beginsNested: Bool {
    keys.first.map { ItemClass.isNested($0.type) && $0.items == nil && !$0.descending } ?? false
  }
}

extension TypedExpression {
  private static let flippedSymbols = [
    "@@": "@@", "@@@": "@@@", "&&": "&&", "@>": "<@", "<@": "@>", "=": "=", "~=": "~=", "%": "%", "<%": "%>",
    "<<%": "%>>", "<<": ">>", ">>": "<<", "<<=": ">>=", ">>=": "<<=", "<->": "<->", "<<->": "<->>", "<<<->": "<->>>",
    "-|-": "-|-",
  ]

  /// The citext that is read as a text: it has the same trigrams.
  fileprivate var withoutCastOfFolded: TypedExpression {
    if case .cast(let inner, .relabel) = node, inner.type.id == .citext, inner.isColumn { inner } else { self }
  }

  /// The ways to read the condition as one on the parts of a value.
  fileprivate var itemComparisons: [(subject: TypedExpression, symbol: String, query: TypedExpression, isOfAny: Bool)] {
    switch node {
    case .call(let function, let operands) where operands.count == 2:
      guard let symbol = function.symbol else { return [] }
      let flipped = operands[0].type.id == .lquery ? symbol : Self.flippedSymbols[symbol]
      return [(operands[0], symbol, operands[1], false)]
        + (flipped.map { [(operands[1], $0, operands[0], false)] } ?? [])
    case .quantified(let value, let array, let function, false):
      guard let symbol = function.symbol else { return [] }
      // Only where the value is one of the elements' own type do both make the same item.
      let isElement = symbol == "=" && value.type.id == array.type.element
      return [(value, symbol, array, true)] + (isElement ? [(array, "= ANY", value, false)] : [])
    default: return []
    }
  }
}
