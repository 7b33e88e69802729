internal import Synchronization
internal import Values

/// A table with all that lie below it. Made once for a catalog: a statement that finds one row must not look at a thousand
/// partitions.
final class TableFamily: Sendable {
  /// The tables in which its rows lie, parents before their children.
  let members: [TableDescriptor]
  let byStorage: [UInt32: TableDescriptor]
  let byID: [ObjectID: TableDescriptor]
  /// The others, the table itself among them if it is partitioned.
  let partitioned: [TableDescriptor]
  let hasTriggers: Bool
  /// Whether each of them has the table's primary key, which `ALTER TABLE ONLY` does not give them.
  let sharesPrimaryKey: Bool
  /// The table's columns, by place, by which any of them is partitioned; nil where an expression is.
  private let partitioningPlaces: Set<Int>?

  fileprivate init(_ table: TableDescriptor, _ catalog: CatalogSnapshot) {
    let all = [table] + catalog.descendants(of: table)
    members = all.filter { !$0.isPartitioned }
    partitioned = all.filter(\.isPartitioned)
    byStorage = Dictionary(members.map { ($0.storage.rawValue, $0) }, uniquingKeysWith: { first, _ in first })
    byID = Dictionary(uniqueKeysWithValues: members.map { ($0.id, $0) })
    hasTriggers = all.contains { catalog.triggers[$0.id] != nil }
    let key = Set(table.primaryKeyColumns.map { table.column($0).name })
    sharesPrimaryKey = members.allSatisfy { member in
      member.searchablePrimary?.refusesDuplicates == true
        && member.primaryKeyColumns.allSatisfy { key.contains(member.column($0).name) }
    }
    let parts = partitioned.flatMap { other in
      (other.partitionKey?.parts ?? []).map { (column: $0.column, table: other) }
    }
    let numbers = parts.compactMap { part in part.column.flatMap { table.column($0, of: part.table) } }
    partitioningPlaces = parts.contains { $0.column == nil } ? nil : Set(numbers.map { $0 - 1 })
  }

  /// Whether an update of `places` may move rows from one partition to another.
  func movesRows(_ places: some Sequence<Int>) -> Bool { partitioningPlaces?.isDisjoint(with: places) != true }
}

extension CatalogSnapshot {
  /// Nil if all rows of the table lie in itself.
  func family(of table: TableDescriptor) -> TableFamily? {
    guard hasMembers(table) else { return nil }
    // A definition at work may have another description than the catalog.
    guard tables[table.id] === table else { return TableFamily(table, self) }
    if let known = families.withLock({ $0[table.id] }) { return known }
    let family = TableFamily(table, self)
    families.withLock { $0[table.id] = family }
    return family
  }
}
