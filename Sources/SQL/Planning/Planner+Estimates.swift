internal import Values

// How many rows conditions leave: by samples, and by formulas where those do not tell.

extension Planner {
  /// The fraction of a table's rows that satisfy all of `conditions`: tried on its sample as far as that goes.
  func fraction(_ conditions: [TypedExpression], of scan: TableScan) -> Double {
    let conditions = withOwnSidesFirst(conditions.map(foreseen), scan.columnSlots)
    guard !conditions.isEmpty, let sample = sample(of: scan), sample.count >= SampledTable.leastRows else {
      return selectivity(together: conditions)
    }
    let (hits, tried, rest) = sample.hits(conditions)
    guard !tried.isEmpty else { return selectivity(together: rest) }
    var untried = selectivity(together: rest)
    if case let sparse = rest.compactMap(sparseColumn), let least = sparse.map(\.present).min() {
      // The conditions that were tried may have chosen the rows with values.
      let filled = sparse.reduce(hits) { $0 & (sample.rows(withValuesIn: $1.column) ?? $0) }
      untried *= max(least, hits == .zero ? 1 : Double(filled.rowCount) / Double(hits.rowCount)) / least
    }
    if hits.rowCount < 8, tried.count > 1, let place = tried.firstIndex(where: { choosesTenant($0, scan) }),
      case let others = tried.filter({ !choosesTenant($0, scan) }), !others.isEmpty
    {
      // The sample has few rows of one tenant. Those of all tell better what the other conditions leave.
      let (found, count) = (Double(hits.rowCount), Double(sample.count))
      let apart = fraction([tried[place]], of: scan) * fraction(others, of: scan)
      return untried * min(max(apart, (found - 2) / 2 / count), 2 * (found + 1) / count)
    }
    return untried * SampledTable.fraction(hits.rowCount, of: sample.count, formula: selectivity(together: tried))
  }

  /// For estimates alone. What `shop.id = purchase.shop` leaves of the purchases depends on their values, not on the shops'.
  private func withOwnSidesFirst(_ conditions: [TypedExpression], _ own: Range<FrameSlot>) -> [TypedExpression] {
    func isOuter(_ part: TypedExpression) -> Bool { part.withoutRelabel.columnSlot.map(own.contains) == false }
    func turned(_ part: TypedExpression) -> TypedExpression? {
      guard case .call(let function, let sides) = part.node, sides.count == 2, isOuter(sides[0]),
        part.anyComparison?.0 == .equal, slots(sides[1]).contains(where: own.contains)
      else { return nil }
      return TypedExpression(.call(function, [sides[1], sides[0]]), .bool)
    }
    guard conditions.contains(where: { $0.contains { turned($0) != nil } }) else { return conditions }
    return conditions.map { $0.rewritten { turned($0) ?? $0 } }
  }

  /// Whether it is an equality of the first of several columns of the primary key.
  private func choosesTenant(_ condition: TypedExpression, _ scan: TableScan) -> Bool {
    guard case let key = scan.table.primaryKeyColumns, key.count > 1, let (comparison, column, _) = condition.comparison
    else { return false }
    return comparison == .equal && column.withoutRelabel.columnSlot == scan.base + key[0] - 1
  }

  func sample(of scan: TableScan) -> SampledTable? {
    if let known = samples[scan.table.id]?[scan.base] { return known }
    // Where there is nothing to order, a rough idea is enough: the statement may take less time than a look at all rows.
    let most = binder.scannedTables.count > 1 ? 1024 : 256
    let sample = SampledTable(
      known(scan.table), scan.table, at: scan.base, forecast: forecast, most: most,
      isGuarded: !scan.guards.isEmpty)
    samples[scan.table.id, default: [:]][scan.base] = .some(sample)
    return sample
  }

  /// Two ends of an interval are mostly near each other (`x BETWEEN y AND y + 1`, `BETWEEN $1 AND $2`): PostgreSQL's guess.
  static let betweenEnds = 0.005

  /// The fraction of rows that satisfy all of `conditions`, where no sample tells.
  func selectivity(together conditions: [TypedExpression]) -> Double {
    var product = 1.0
    var ends: [(subject: TypedExpression, isLower: Bool)] = []
    var given = SlotSet()
    var leastPresent = 1.0
    for condition in conditions {
      // `tenant = $1 AND tenant = $2` is one value that is given twice.
      if case .call(_, let sides) = condition.node, sides.count == 2, case .parameter = sides[1].node,
        let slot = sides[0].withoutRelabel.columnSlot, condition.comparison?.0 == .equal
      {
        guard !given.contains(slot) else { continue }
        given.insert(slot)
      }
      product *= selectivity(condition)
      // Columns are often null together, so the nulls of one count for all.
      if conditions.count > 1, let present = sparseColumn(condition)?.present {
        (product, leastPresent) = (product / present, min(leastPresent, present))
      }
      guard let (subject, isLower) = end(condition) else { continue }
      // Among thousands of conditions only those nearby are looked at.
      if let other = ends.suffix(64).firstIndex(where: { $0.isLower != isLower && $0.subject.isSame(as: subject) }) {
        product *= Self.betweenEnds / (0.33 * 0.33)
        ends.remove(at: other)
      } else {
        ends.append((subject, isLower))
      }
    }
    return product * leastPresent
  }

  /// The column with nulls that `selectivity` counts for a condition, and the fraction of its rows that have a value.
  private func sparseColumn(_ condition: TypedExpression) -> (column: TypedExpression, present: Double)? {
    let column: TypedExpression
    switch condition.node {
    case .inList(let subject, _, _, false): column = subject
    case .quantified(let subject, _, let function, false) where function.symbol == "=": column = subject
    default:
      guard let (comparison, left, right) = condition.anyComparison, comparison == .equal else { return nil }
      column = left.contains(\.isColumn) ? left : right
    }
    return spread(of: column).flatMap { $0.present < 1 ? (column, $0.present) : nil }
  }

  /// A condition that bounds a column.
  private func end(_ condition: TypedExpression) -> (subject: TypedExpression, isLower: Bool)? {
    if case .rowCompare(let comparison, let left, let right) = condition.node {
      guard comparison != .equal, comparison != .notEqual, let a = left.first, let b = right.first else { return nil }
      return end(a, b, isLower: comparison == .greater || comparison == .greaterOrEqual)
    }
    guard let (comparison, left, right) = condition.anyComparison, let isLower = comparison.isLowerBound else {
      return nil
    }
    return end(left, right, isLower: isLower)
  }

  private func end(_ left: TypedExpression, _ right: TypedExpression, isLower: Bool)
    -> (subject: TypedExpression, isLower: Bool)?
  {
    if left.withoutRelabel.columnSlot != nil { return (left, isLower) }
    if right.withoutRelabel.columnSlot != nil { return (right, !isLower) }
    return nil
  }

  private static let searchSymbols: Set = [
    "&&", "@>", "<@", "~=", "-|-", "@@", "@@@", "@?", "?", "?|", "?&", "%", "<%", "%>", "<<%", "%>>",
  ]

  /// The fraction of rows that satisfy `condition`.
  func selectivity(_ condition: TypedExpression) -> Double {
    if let (comparison, left, right) = condition.anyComparison {
      switch comparison {
      case .equal:
        if let spread = spread(of: left) { return spread.shareOfValue }
        guard let share = spread(of: right)?.shareOfValue else { return 0.005 }
        // Few values on one side do not make those of `lower(name)` few.
        return left.contains(\.isColumn) && !left.withoutRelabel.isColumn ? min(share, 0.005) : share
      case .notEqual: return 0.995
      default: return 0.33
      }
    }
    switch condition.node {
    case .constant(.bool(let value)): return value ? 1 : 0
    case .and(let parts): return parts.reduce(1) { $0 * selectivity($1) }
    case .or(let parts): return min(1, parts.reduce(0) { $0 + selectivity($1) })
    case .not(let part): return 1 - selectivity(part)
    case .isNull(_, let negated): return negated ? 0.99 : 0.01
    case .inList(let subject, let list, _, let negated):
      let one = spread(of: subject)?.shareOfValue ?? 0.005
      let all = min(1, one * Double(list.count))
      return negated ? 1 - all : all
    case .isTruth(let part, .isTrue, let negated): return negated ? 1 - selectivity(part) : selectivity(part)
    case .quantified(_, _, let function, _)
    where function.symbol.flatMap(Intrinsic.Comparison.init(symbol:))?.isLowerBound != nil:
      return 0.33
    case .quantified(let subject, _, let function, _)
    where subject.type.id.category == .range && function.symbol.map(SoughtRanges.isOneSided) == true:
      return 0.33
    case .quantified(let subject, let array, _, false):
      // An array that is not known yet is a short list.
      let count = Double(elementCount(array) ?? 10)
      return min(1, count * (spread(of: subject)?.shareOfValue ?? 0.005))
    case .quantified: return 0.05
    case .isDistinct(let a, let b, true): return 1 / max([a, b].compactMap(distinctValues).max() ?? 200, 1)
    case .call(let function, let operands):
      if case .like? = function.intrinsic { return 0.05 }
      if TextBeginning(function) != nil { return 0.05 }
      if let symbol = function.symbol, Self.searchSymbols.contains(symbol) { return Self.itemShare }
      if let symbol = function.symbol, operands.contains(where: { ItemClass.nested.serves(symbol, $0.type.id) }) {
        return 0.01
      }
      return 0.33
    default: return 0.33
    }
  }

  /// Whether it is a column that is unique in its table.
  func isKey(_ column: TypedExpression) -> Bool {
    column.columnSlot.flatMap(tableColumn).map { $0.uniquePlaces.contains($1) } ?? false
  }

  /// The table and place of a slot that is a table's column.
  func tableColumn(_ slot: FrameSlot) -> (TableDescriptor, Int)? {
    var among = scannedTables.indices
    while !among.isEmpty {
      let middle = among.lowerBound + among.count / 2
      let (base, table) = scannedTables[middle]
      if table.columns.indices.contains(slot - base) { return (table, slot - base) }
      among = slot < base ? among.lowerBound..<middle : middle + 1..<among.upperBound
    }
    return nil
  }
}

extension Int {
  /// Estimates are products without a bound: they may be infinite, and the quotient of two such is no number.
  init(estimate: Double, atMost most: Double = 1e15) { self = Int(estimate < most ? Swift.max(estimate, 0) : most) }
}
