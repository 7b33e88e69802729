internal import Syntax
internal import Values

/// The rows of a subquery under IN, which tell whether they have a row, may have it, or have not.
///
/// A row may be there if one agrees with it wherever neither has a null. The sets take nulls for equal values, so that is one lookup
/// for each way in which their rows have nulls, in a set whose rows have lost what the row at hand lacks.
final class SubqueryRows {
  /// Each takes a `work_mem` of its own. Rows with nulls in yet other places are compared with all.
  private static let mostThinnedSets = 4
  /// What is noted of the places of nulls stays in memory. Beyond so much, a row that is not there is compared with all.
  private static let mostPlacesSizeBytes = 1 << 20

  /// Columns, ascending.
  private typealias Places = [Int]

  private let types: [SQLType]
  private unowned let state: ExecutionState
  private let rows: SpillingSet
  private var isEmpty = true
  /// Of the rows that have nulls; nil: there were too many.
  private var nullPlaces: Set<Places>? = []
  private var placesSizeBytes = 0
  /// The rows, with nulls in some more places.
  private var thinned: [Places: SpillingSet] = [:]
  private let probe: ValueBuffer

  init(_ types: [SQLType], _ state: ExecutionState) {
    (self.types, self.state) = (types, state)
    rows = SpillingSet(types, state)
    probe = ValueBuffer(types.count)
  }

  func insert(_ row: ValueBuffer) throws(SQLError) {
    guard try rows.insert(row) else { return }
    isEmpty = false
    if !thinned.isEmpty { thinned = [:] }
    let nulls = places(ofNullsIn: row.arguments)
    guard !nulls.isEmpty, nullPlaces?.insert(nulls).inserted == true else { return }
    placesSizeBytes += 64 + 8 * nulls.capacity
    if placesSizeBytes > Self.mostPlacesSizeBytes { nullPlaces = nil }
  }

  /// Nil where that is not known.
  func contains(_ row: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Bool? {
    if isEmpty { return false }
    let nulls = places(ofNullsIn: row)
    if nulls.count == types.count { return nil }
    guard let set = nulls.isEmpty ? rows : try thinned(at: nulls, &context) else {
      return try mayHave(row, &context) ? nil : false
    }
    if try set.contains(filled(row, nullAt: [])) { return nulls.isEmpty ? true : nil }
    guard let nullPlaces else { return try mayHave(row, &context) ? nil : false }
    for places in nullPlaces {
      try context.stop.check()
      if try set.contains(filled(row, nullAt: places)) { return nil }
    }
    return false
  }

  @inline(__always)
  private func places(ofNullsIn row: Arguments) -> Places {
    var places: Places = []
    for place in types.indices where row[place].isNull { places.append(place) }
    return places
  }

  @inline(__always)
  private func filled(_ row: Arguments, nullAt places: Places) -> ValueBuffer {
    for place in types.indices { probe[place] = row[place] }
    for place in places { probe[place] = .null }
    return probe
  }

  private func thinned(at places: Places, _ context: inout EvaluationContext) throws(SQLError) -> SpillingSet? {
    if let known = thinned[places] { return known }
    guard thinned.count < Self.mostThinnedSets else { return nil }
    let set = SpillingSet(types, state)
    _ = try rows.contains { (row) throws(SQLError) in
      try context.stop.check()
      try set.insert(filled(row, nullAt: places))
      return false
    }
    thinned[places] = set
    return set
  }

  private func mayHave(_ row: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    // Each has one, or there would be no set.
    let orders = types.compactMap { ValueOrder($0.id) }
    return try rows.contains { (kept) throws(SQLError) in
      try context.stop.check()
      return orders.indices.allSatisfy { row[$0].isNull || kept[$0].isNull || orders[$0].equal(row[$0], kept[$0]) }
    }
  }
}
