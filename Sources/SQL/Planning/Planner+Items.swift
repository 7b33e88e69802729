internal import Syntax
internal import Values

// Indexes that find rows by items: conditions on the parts of a column (`@@`, `@>`, `&&`, `= ANY (column)`, …), and the rows that
// are nearest to a value.

extension Planner {
  /// A word or an element is in a few of all rows.
  static let itemShare = 0.01
  /// Of a list that is given up if it proves long: it is tried rather than the table is read, but hardly any index is worse.
  private static let oneSideShare = 0.04

  /// A list for each of the conditions that the index serves.
  func itemLists(
    _ scan: TableScan, _ index: IndexDescriptor, _ conditions: [TypedExpression], _ keys: [KeyCondition]
  ) -> [IndexList] {
    guard impliedParts(of: index, scan, conditions) != nil else { return [] }
    let own = scan.slots
    var leading: AccessPath?
    if let place = index.nestedPlace, place > 0 {
      var path = AccessPath(index: index, keyColumns: index.keys.prefix(place).map(\.keyColumn))
      _ = addBounds(Array(index.keys.prefix(place)), scan, conditions, keys, to: &path)
      guard path.equalValues.count == place else { return [] }
      leading = path
    }
    let given = leading?.conditions ?? []
    let lists: [IndexList] = conditions.compactMap { condition in
      guard let (item, isOrdered, isExact) = itemCondition(condition, scan, index, own) else { return nil }
      let isFixed = slots(item.query).isEmpty && !gauged(item.query).hasParameter
      let mayBeMost = item.isOneSided && sample(of: scan)?.canTry(condition) != true
      if item.isOneSided, !mayBeMost, fraction([condition], of: scan) > 1 / Cost.fetch { return nil }
      let isKnown =
        item.parts == .values
        || isFixed && rows(scan.table) >= Cost.leastRows && sample(of: scan)?.canTry(gauged(condition)) == true
      let subject = expression(of: index.keys[item.place], scan)
      let computing = subject.map { $0.isSlow ? Cost.slowCall : longCost(scan, slots($0)) } ?? 0
      let testing = item.parts == .values || item.parts.isOfIntervals ? 0 : Cost.itemTest
      let share =
        isKnown
        ? fraction(given + [condition.asFarAsIndexed], of: scan)
        : (mayBeMost ? Self.oneSideShare : Self.itemShare) * (given.isEmpty ? 1 : fraction(given, of: scan))
      return IndexList(
        index: index, search: .items(item), conditions: given + [condition], isOrdered: isOrdered, isExact: isExact,
        share: share, isKnown: isKnown,
        testCost: computing + testing,
        seeks: item.symbol == "@>" || !item.query.type.isArray ? 1 : Double(max(elementCount(item.query) ?? 1, 1)),
        leading: leading, mayBeMost: mayBeMost)
    }
    return lists.allSatisfy(\.mayBeMost) ? lists : lists.filter { !$0.mayBeMost }
  }

  /// The index's rows in the order of `key`; nil if that is no distance from a value that it knows.
  func nearestPath(
    _ scan: TableScan, _ index: IndexDescriptor, _ key: SortKey, _ conditions: [TypedExpression], among: ItemCondition?
  ) -> Candidate? {
    let own = scan.slots
    guard !key.descending, !key.nullsFirst, impliedParts(of: index, scan, conditions) != nil,
      let item = items(key.expression, scan, index, own).first(where: { $0.parts.measures($0.symbol, $0.queryType) }
      )
    else { return nil }
    let total = rows(scan.table)
    var path = AccessPath(index: index)
    path.nearest = NearestOrder(
      distance: key.expression, item: item, among: among, mostRows: Int(max(total / 10, Cost.leastRows)))
    // Some rows are fetched for each that is given.
    func cost(_ total: Double) -> Double { 8 * Cost.seek + total * 3 * Cost.fetch }
    return (path, TypedExpression.conjunction(conditions), cost(total), cost(total))
  }

  /// And what is to be expected of its need.
  private func itemCondition(
    _ condition: TypedExpression, _ scan: TableScan, _ index: IndexDescriptor, _ own: SlotSet
  ) -> (item: ItemCondition, isOrdered: Bool, isExact: Bool)? {
    for item in items(condition, scan, index, own) {
      guard item.parts.serves(item.symbol, item.queryType),
        item.parts != .values || KeyConditions.isCompatible(item.queryType, with: item.column)
      else { continue }
      // What is below one path is between two bounds, which keep the index's order.
      if item.queryType == .ltree, item.symbol == "<@", !item.isOfAny { continue }
      let arena = Arena(initialBytes: 64)
      defer { withExtendedLifetime(arena) {} }
      guard let known = item.query.constantValue,
        let found = try? item.need(known.value(in: arena), setting: { _ in nil })
      else {
        let isOrdered = !item.parts.isOfIntervals && !item.symbol.hasPrefix("%")
        return (item, isOrdered, item.parts.mayBeExact(item.column, item.symbol, item.queryType))
      }
      // The whole table would be read, where another index may help.
      if case .anything = found.need { continue }
      return (item, !item.parts.isOfIntervals && found.need.isOfItems(), found.isExact)
    }
    return nil
  }

  /// The ways to read an operator's call as one of a column of the index and a value.
  private func items(
    _ call: TypedExpression, _ scan: TableScan, _ index: IndexDescriptor, _ own: SlotSet
  ) -> [ItemCondition] {
    var found: [ItemCondition] = []
    for (subject, symbol, query, isOfAny) in call.itemComparisons
    where slots(query).isDisjoint(with: own) && !query.callsVolatile {
      for (place, key) in index.keys.enumerated() {
        guard let parts = key.items ?? (place == index.nestedPlace ? .nested : nil),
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
  /// What a row must have, where the query has this value, and whether that is enough.
  func need(_ value: Value, setting: (String) -> String?) throws(SQLError) -> (need: ItemNeed, isExact: Bool) {
    let values = !isOfAny || value.isNull ? [value] : try ArrayView(value.bytes).values
    let needs = try values.map { (value) throws(SQLError) in
      try parts.need(column, symbol, value, queryType, setting: setting)
    }
    return (.any(of: needs.map(\.need)), needs.allSatisfy(\.isExact))
  }

  /// Whether a row has one entry, in intervals whose rows can be given as they are found.
  var hasIntervals: Bool { parts == .nested || parts == .shapes || parts == .spans && TypeTable.isRange(column) }

  /// What lies on one side of a range may be most of the index.
  fileprivate var isOneSided: Bool { parts == .spans && SoughtRanges.isOneSided(symbol) }

  var queryType: TypeID { isOfAny ? query.type.element ?? query.type.id : query.type.id }
}

extension ItemClass {
  fileprivate var isOfIntervals: Bool { self == .spans || self == .shapes || self == .nested }
}

extension IndexDescriptor {
  /// The first of its keys that has networks or paths, in their order.
  var nestedPlace: Int? {
    orderedKeys.firstIndex { ItemClass.isNested($0.type) && $0.items == nil && !$0.descending }
  }
}

extension TypedExpression {
  private static let flippedSymbols = [
    "@@": "@@", "@@@": "@@@", "&&": "&&", "@>": "<@", "<@": "@>", "=": "=", "~=": "~=", "%": "%", "<%": "%>",
    "<<%": "%>>", "<<": ">>", ">>": "<<", "<<=": ">>=", ">>=": "<<=", "<->": "<->", "<<->": "<->>", "<<<->": "<->>>",
    "-|-": "-|-",
  ]

  /// Whether it takes a row's text apart into words, or calls a user's function for the row: as long as a hundred plain tests.
  var isSlow: Bool {
    contains { part in
      guard case .call(let function, _) = part.node else { return false }
      let isCalled = function.routine != 0 && function.symbol == nil && function.inlined == nil
      return (isCalled || part.findsWords || function.inlined?.contains(\.findsWords) == true)
        && part.contains(\.isColumn)
    }
  }

  /// Whether it is a call that makes a tsvector of texts or documents.
  var findsWords: Bool {
    guard type.id == .tsvector, case .call(let function, _) = node else { return false }
    return function.name.hasSuffix("to_tsvector")
  }

  /// The condition, or of a path's pattern what an index knows: the labels that it begins with.
  fileprivate var asFarAsIndexed: TypedExpression {
    guard case .call(let function, var operands) = node,
      let place = operands.firstIndex(where: { $0.type.id == .lquery }),
      case .bytes(let pattern)? = operands[place].constantValue, let wider = LabelPath.pattern(around: pattern)
    else { return self }
    operands[place] = .constant(.bytes(wider), operands[place].type)
    return TypedExpression(.call(function, operands), type)
  }

  /// The citext that is read as a text: it has the same trigrams.
  fileprivate var withoutCastOfFolded: TypedExpression {
    if case .cast(let inner, .relabel) = node, inner.type.id == .citext, inner.isColumn { inner } else { self }
  }

  /// The ways to read the condition as one on the parts of a value.
  var itemComparisons: [(subject: TypedExpression, symbol: String, query: TypedExpression, isOfAny: Bool)] {
    switch node {
    case .call(let function, let operands) where operands.count == 2:
      guard let symbol = function.symbol else { return [] }
      // A path beside an array of paths or patterns is asked about each of them.
      if let path = operands.firstIndex(where: { $0.type.id == .ltree }), operands[1 - path].type.isArray {
        let own = symbol == "?" ? "~" : path == 0 ? symbol : Self.flippedSymbols[symbol]
        return own.map { [(operands[path], $0, operands[1 - path], true)] } ?? []
      }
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
