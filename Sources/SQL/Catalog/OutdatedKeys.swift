internal import Syntax
internal import Values

// Keys in records before version 7 have outdated bytes for a few types (see KeyCodec). They go on being written so, and are not
// searched. An index has today's bytes once it is built again; a partition key stays, since the rows lie where it has put them.

extension TypeID {
  /// Whether it has such a type in it.
  ///
  /// - Parameter asksCatalog: without that, every composite type may.
  fileprivate func holdsOutdatedKeys(asksCatalog: Bool) -> Bool {
    if hasOutdatedKeys || self == .record || isOfRows && !asksCatalog { return true }
    if needsCatalog, !isOfRows { return false }
    let parts = TypeScope.attributes(self)?.map(\.type.id) ?? info.element.map { [$0] } ?? []
    return parts.contains { $0.holdsOutdatedKeys(asksCatalog: asksCatalog) }
  }
}

extension IndexKey {
  var keyColumn: KeyColumn { KeyColumn(type, descending: descending, nullsFirst: nullsFirst, isOutdated: isOutdated) }

  /// Whether its bytes are in the order of its values.
  var isSearchable: Bool { !isOutdated || !type.id.holdsOutdatedKeys(asksCatalog: true) }

  /// Whether only records from version 7 on can have it.
  fileprivate var hasLaterBytes: Bool {
    (items == nil || items == .values || items == .elements) && !isOutdated
      && type.id.holdsOutdatedKeys(asksCatalog: false)
  }
}

extension IndexDescriptor {
  var isSearchable: Bool { keys.allSatisfy(\.isSearchable) }

  /// For entries that are yet to be written.
  var withTodaysKeys: IndexDescriptor {
    var copy = self
    for place in keys.indices { copy.keys[place].isOutdated = false }
    copy.arrangeRanges()
    return copy
  }
}

extension PartitionKey {
  var isSearchable: Bool { parts.allSatisfy(\.isSearchable) }
}

extension TableDescriptor {
  /// The primary key, if the rows are in its order.
  var searchablePrimary: IndexDescriptor? { primaryIndex?.isSearchable == true ? primaryIndex : nil }
}

// Version 7 adds no field: it says that no key of the record is outdated.
extension CatalogRecord {
  var hasLaterKeys: Bool {
    switch self {
    case .index(let index): index.keys.contains(where: \.hasLaterBytes)
    case .table(let table): table.partitionKey?.parts.contains(where: \.hasLaterBytes) ?? false
    default: false
    }
  }

  mutating func markOutdatedKeys() {
    guard hasLaterKeys else { return }
    func marked(_ key: IndexKey) -> IndexKey {
      var key = key
      key.isOutdated = key.hasLaterBytes
      return key
    }
    switch self {
    case .index(var index):
      index.keys = index.keys.map(marked)
      self = .index(index)
    case .table(var table):
      let parts = table.partitionKey?.parts ?? []
      table.partitionKey?.parts = parts.map(marked)
      self = .table(table)
    default: break
    }
  }
}
