internal import Values

// How many different values and nulls a column has, or the expression of an index.
//
// A table whose rows lie in others has no statistics of its own. Its columns have the values of those members that the statement
// reads: no fewer than any of them, no more than all together, and between those as many as the overlap of their samples tells
// (Petersen's estimate: of two samples with a and b different values among n, a·b/n are in both).

/// The values of a column in some rows.
struct Spread {
  private static let leastPresent = 0.001
  /// A column that was null throughout is mostly a new one, and may have been filled since.
  private static let presentInNew = 0.02

  var rows: Double
  /// Not counting null.
  var distinct: Double
  /// The fraction of the rows that have a value.
  var present = 1.0
  /// Where the rows lie in members, the fraction of those that have the average value.
  fileprivate var members = 1.0

  /// The fraction of the rows that have the average value.
  var shareOfValue: Double { present / max(distinct, 1) }

  fileprivate init(rows: Double, distinct: Double) { (self.rows, self.distinct) = (rows, distinct) }

  fileprivate init?(_ column: TableStatistics.Column?, _ table: TableStatistics) {
    guard let column, let distinct = table.distinct(of: column) else { return nil }
    (rows, self.distinct) = (max(table.rows, 1), distinct)
    present = column.nulls < 1 ? max(1 - column.nulls, Self.leastPresent) : Self.presentInNew
  }
}

/// The partitions or children that a scan is expected to read.
struct ReadMembers {
  let tables: [TableDescriptor]
  let rows: Double
  /// By place in the table that is named.
  fileprivate var spreads: [Int: Spread?] = [:]
}

extension Planner {
  /// Of so many members the samples are compared.
  private static let mostCompared = 5

  /// Nil where nothing is known.
  func spread(of expression: TypedExpression) -> Spread? {
    let expression = expression.withoutRelabel
    guard let slot = expression.columnSlot else { return spread(ofKey: expression) }
    guard let (table, base, isNamed) = estimatedTable(slot), case let place = slot - base else {
      return unitedSpreads[slot]
    }
    let members = isNamed ? readMembers[base] : nil
    if table.uniquePlaces.contains(place) {
      let rows = members?.rows ?? rows(table)
      return Spread(rows: rows, distinct: rows)
    }
    if let assumed = assumedDistinct[slot] { return Spread(rows: rows(table), distinct: assumed) }
    if let members {
      if let known = members.spreads[place] { return known }
      let spread = spread(place, of: table, in: members)
      readMembers[base]?.spreads[place] = .some(spread)
      return spread
    }
    guard !table.isPartitioned else { return nil }
    // Counting has a table looked at of which nothing is known.
    _ = rows(table)
    return known(table).flatMap { Spread($0.columns[place], $0) }
  }

  func distinctValues(_ expression: TypedExpression) -> Double? { spread(of: expression)?.distinct }

  /// How many rows of its table have one value of a column.
  func peers(in column: TypedExpression) -> Double? { spread(of: column).map { $0.rows / max($0.distinct, 1) } }

  /// The rows of a scan before its conditions, but for those that rule members out.
  func rows(of scan: TableScan) -> Double { readMembers[scan.base]?.rows ?? rows(scan.table) }

  /// An arm of an OR, or a lookup, may read fewer than the scan as a whole.
  func noteRead(_ tables: [TableDescriptor], by scan: TableScan) {
    guard tables.count > readMembers[scan.base]?.tables.count ?? 0 else { return }
    readMembers[scan.base] = ReadMembers(tables: tables, rows: tables.reduce(0) { $0 + rows($1) })
  }

  /// A union's column has the values of its parts' columns. The keys of different tables count as different, and other values
  /// as the same: those of live and archived orders name the same buyers.
  func noteUnion(of columns: [TypedExpression], in slot: FrameSlot) {
    guard unitedSpreads[slot] == nil else { return }
    var (rows, filled, shared) = (0.0, 0.0, 0.0)
    var keys: [ObjectID: Double] = [:]
    for column in columns where column.constantValue != .null {
      guard let spread = spread(of: column) else { return }
      (rows, filled) = (rows + spread.rows, filled + spread.rows * spread.present)
      if isKey(column), let (table, _) = column.columnSlot.flatMap(tableColumn) {
        keys[table.id] = spread.distinct
      } else {
        shared = max(shared, spread.distinct)
      }
    }
    guard rows > 0 else { return }
    var all = Spread(rows: rows, distinct: max(shared, keys.values.sorted().reduce(0, +)))
    all.present = filled / rows
    unitedSpreads[slot] = all
  }

  /// Each member expects the rows of one of its own values for `order = $1`, but few may have that order at all: the fraction
  /// of them that do.
  func membersWithValues(of conditions: [TypedExpression], in scan: TableScan) -> Double {
    conditions.reduce(1) { least, condition in
      guard let (a, b) = foreseen(condition).transitivelyEqual else { return least }
      let (column, value) = slots(a).isDisjoint(with: scan.slots) ? (b, a) : (a, b)
      guard column.withoutRelabel.isColumn, slots(value).isDisjoint(with: scan.slots),
        value.readsSettings || value.contains({ $0.isColumn || !$0.isForeseeableStep })
      else { return least }
      return min(least, spread(of: column)?.members ?? 1)
    }
  }

  /// While a member is planned, its own statistics count, not those of the table that is named.
  private func estimatedTable(_ slot: FrameSlot) -> (table: TableDescriptor, base: FrameSlot, isNamed: Bool)? {
    if let (base, table) = plannedMember, table.columns.indices.contains(slot - base) { return (table, base, false) }
    return tableColumn(slot).map { ($0, slot - $1, true) }
  }

  private func spread(_ place: Int, of table: TableDescriptor, in members: ReadMembers) -> Spread? {
    var each: [(table: TableDescriptor, place: Int, spread: Spread)] = []
    for member in members.tables {
      guard !table.columns[place].isDropped, let own = member.column(place + 1, of: table).map({ $0 - 1 }),
        let known = known(member), known.rows >= 1, let spread = Spread(known.columns[own], known)
      else { continue }
      each.append((member, own, spread))
    }
    let rows = each.reduce(0) { $0 + $1.spread.rows }
    guard let most = each.map(\.spread.distinct).max(), 2 * rows >= members.rows else { return nil }
    var all = Spread(rows: members.rows, distinct: each.reduce(0) { $0 + $1.spread.distinct })
    all.present = each.reduce(0) { $0 + $1.spread.rows * $1.spread.present } / rows
    guard each.count > 1 else { return all }
    let count = min(each.count, Self.mostCompared)
    let samples = (0..<count).compactMap { number -> SampleValues? in
      let (member, own, _) = each[number * (each.count - 1) / (count - 1)]
      return known(member).flatMap { $0.sample.columns.values(own, of: member, $0.sample.rows) }
    }
    var (pairs, shared) = (0, 0)
    for (number, one) in samples.enumerated() {
      for other in samples[..<number] {
        pairs += one.count * other.count
        shared += one.count(sharedWith: other)
      }
    }
    if shared > 0 { all.distinct = min(all.distinct, max(most, Double(pairs) / Double(shared))) }
    all.members = min(1, rows / all.distinct / each.reduce(0) { $0 + $1.spread.rows / $1.spread.distinct })
    return all
  }

  /// Of what an index is made of. Other expressions are too many to be computed over a sample each.
  private func spread(ofKey expression: TypedExpression) -> Spread? {
    var slot: FrameSlot?
    _ = expression.contains { part in
      slot = part.columnSlot
      return slot != nil
    }
    guard let (table, base, _) = slot.flatMap(estimatedTable), !table.isPartitioned else { return nil }
    // The expression of a partial index may have no meaning for other rows.
    let indexes = table.secondaryIndexes.filter { index in
      !index.hasItems && index.predicate == nil
        && index.keys.contains { key in
          key.column == nil && isSubject(expression, key, TableScan(table: table, base: base, alias: table.name))
        }
    }
    guard !indexes.isEmpty, case let rows = rows(table) else { return nil }
    if indexes.contains(where: { $0.isUnique && $0.keys.count == 1 }) { return Spread(rows: rows, distinct: rows) }
    guard let known = known(table), !expression.isSlow, !expression.contains({ !$0.isForeseeableStep }) else {
      return nil
    }
    return Spread(known.column(computedBy: expression.shifted(by: -base), of: table, forecast), known)
  }
}
