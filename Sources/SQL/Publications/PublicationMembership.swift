internal import Values

/// Whether, and as what, a publication sends a table. Followers ask of the tables that change, not of all.
struct PublicationMembership {
  typealias Member = PublicationDescriptor.Member

  let publication: PublicationDescriptor
  private let catalog: CatalogSnapshot
  private let named: [ObjectID: Member]

  init(_ publication: PublicationDescriptor, in catalog: CatalogSnapshot) {
    (self.publication, self.catalog) = (publication, catalog)
    named = Dictionary(publication.members.map { ($0.table, $0) }) { first, _ in first }
  }

  /// With the table as which its rows are told, and that one's columns.
  func member(for table: TableDescriptor) -> Member? {
    let line = ([table] + catalog.ancestors(of: table).filter(\.isPartitioned)).compactMap { own in
      entry(of: own).map { (table: own, member: $0) }
    }
    // What is said of a partition itself goes before what it has from its parent.
    guard let (source, member) = publication.isViaRoot ? line.last : line.first else { return nil }
    let shown = publication.isViaRoot ? source : table
    let columns = member.columns.map(source.column).filter { !$0.isDropped }.compactMap {
      shown.column(named: $0.name)?.number
    }
    // Earlier builds let all listed columns be dropped: no list would send the others.
    guard columns.isEmpty == member.columns.isEmpty else { return nil }
    return Member(table: shown.id, columns: columns, condition: member.condition)
  }

  private func entry(of table: TableDescriptor) -> Member? {
    let isTable = !table.isTemporary && table.schema != .temporarySchema && table.materialized == nil
    guard isTable, publication.isForAllTables || publication.schemas.contains(table.schema) else {
      return named[table.id]
    }
    return Member(table: table.id, columns: named[table.id]?.columns ?? [])
  }
}
