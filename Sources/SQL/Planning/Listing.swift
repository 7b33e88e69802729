internal import Values

/// How a scan finds its rows by lists (Execution/Lists/RowList.swift). All conditions stay in its filter, for rows that are in doubt.
final class Listing: Sendable {
  /// Each has a bit of `Doubts`.
  static let mostLists = Doubts.bitWidth

  /// A row must be in all. The one that is expected to be shortest is first.
  let lists: [IndexList]
  /// One interval of the primary key, outside of which no list need be read.
  let within: AccessPath?
  /// Rather than gather more entries than these, the rows of that interval are read.
  let mostGathered: Int
  /// Whether nothing but its key is needed of a row that the lists have proven.
  let sparesFetch: Bool
  /// Whether its list is an open interval (Planner+OpenIntervals.swift), in whose place the same rows are read for any outer row.
  let triesInterval: Bool
  /// Whether a table that is read in the place of that interval is read from one of its rows to the end, and then from the start.
  let wrapsAround: Bool
  /// Whether only running tells how long `within` is, too. Then the try ends as soon as that proves the shorter.
  let racesTable: Bool

  init(
    _ lists: [IndexList], within: AccessPath?, mostGathered: Int, sparesFetch: Bool, triesInterval: Bool,
    wrapsAround: Bool, racesTable: Bool
  ) {
    (self.lists, self.within, self.mostGathered, self.sparesFetch) = (lists, within, mostGathered, sparesFetch)
    (self.triesInterval, self.wrapsAround, self.racesTable) = (triesInterval, wrapsAround, racesTable)
  }

  /// Whether rows come as their entries are found, and not in the table's order.
  var isStreamed: Bool { lists.count == 1 && lists[0].item?.hasIntervals == true && !mayBeMost }
  var isInOrder: Bool { !isStreamed && !wrapsAround }
  var mayBeMost: Bool { lists.contains(where: \.mayBeMost) }

  /// How many entries of the first list are gathered at most, in one try after the other. Each begins anew.
  var tries: [Int] {
    guard racesTable else { return [mayBeMost ? mostGathered : .max] }
    return sequence(first: mostGathered) { $0 > 128 ? $0 / 8 : nil }.reversed()
  }
}

/// The rows that one index has for some conditions.
struct IndexList: Sendable {
  enum Search {
    case items(ItemCondition)
    case keys(AccessPath)
  }
  /// What a row takes while a list is sorted.
  static let gatheredSizeBytes = 128

  var index: IndexDescriptor
  var search: Search
  /// Those that it proves: of items only where their need is exact.
  var conditions: [TypedExpression]
  /// Whether its entries are in the table's order, and whether it proves anything; of items these are expectations.
  var isOrdered: Bool
  var isExact = true
  /// Of the table's rows, and whether that is more than a guess.
  var share: Double
  var isKnown = true
  /// Of its conditions, for one row.
  var testCost = 0.0
  var seeks = 1.0
  /// Of networks or paths behind other keys: the one value of each of those.
  var leading: AccessPath?
  /// Whether only its search shows that it has most rows. The table is then read instead.
  var mayBeMost = false

  var item: ItemCondition? { if case .items(let item) = search { item } else { nil } }
  var isCostly: Bool { testCost > 2 * Planner.Cost.fetch }
  /// The conditions that its bounds come from.
  var sought: [TypedExpression] { if case .keys(let path) = search { path.conditions } else { conditions } }
}

extension AccessPath {
  /// The part of the table that its lists are searched in, in the same direction.
  var withoutLists: AccessPath {
    var path = listing?.within ?? AccessPath()
    path.reverse = reverse
    return path
  }
}

extension TableScan {
  /// Whether the rows' keys are enough to give these columns. Rows that may be locked or changed are fetched.
  func isInKey(_ places: [Int]) -> Bool {
    let keys = table.searchablePrimary?.keys ?? []
    return keySlot == nil
      && places.allSatisfy { place in keys.contains { $0.column == place + 1 && $0.keyColumn.isDecodable } }
  }
}
