package import Encoding
internal import Syntax
package import Values

/// What a transaction did to one row, or to a whole table. Of several changes of a row there is what they came to.
package struct RowChange: Sendable {
  package enum Kind: String, Sendable { case insert, update, delete, truncate }
  package var kind: Kind
  /// As it was when the transaction had committed.
  package var table: TableDescriptor
  /// The row as it was before, by the places of its columns; empty for an insert.
  package var old: [Datum] = []
  /// The row as it is; empty for a delete.
  package var new: [Datum] = []
  /// A delete or an insert that is half of an update (ChangeOrder.swift).
  var isOfUpdate = false
}

/// What a transaction did, and when.
package final class ChangedTransaction: Sendable {
  /// Where it committed.
  package let version: Version
  /// By the leader's clock, in microseconds since 2000.
  package let time: Int64
  /// The catalog as the transaction left it.
  package let catalog: CatalogSnapshot
  let formerCatalog: CatalogSnapshot
  private let changes: [RowChange]
  private let large: LargeChanges?
  /// As deletions, the former rows of the truncated tables that were in fact changed and written anew.
  let replaced: LargeChanges?
  /// Whether it did nothing but note how far somebody has read.
  package let isOwn: Bool
  /// Of the keys and rows that it holds.
  let sizeBytes: Int

  init(
    version: Version, time: Int64, catalog: CatalogSnapshot, formerCatalog: CatalogSnapshot, changes: [RowChange],
    _ large: LargeChanges?,
    replaced: LargeChanges?, isOwn: Bool, sizeBytes: Int
  ) {
    (self.version, self.time, self.catalog, self.isOwn) = (version, time, catalog, isOwn)
    (self.formerCatalog, self.sizeBytes) = (formerCatalog, sizeBytes)
    (self.changes, self.large, self.replaced) = (changes, large, replaced)
  }

  /// Whether its changes are read as they are told, instead of being there.
  package var isLarge: Bool { large != nil }

  var truncated: [TableDescriptor] { changes.prefix { $0.kind == .truncate }.map(\.table) }

  /// - Parameter isWanted: the rows of other tables may be left out.
  func reader(of isWanted: (TableDescriptor) throws(SQLError) -> Bool = { _ in true }) throws(SQLError) -> ChangeReader
  {
    try ChangeReader(changes, large, of: isWanted)
  }
}

// Places in the log, as PostgreSQL's clients know them (LSN). A transaction's commit stands at its version, and ends before the
// next: a client that confirms the end of one is sent the next. Places count transactions, not bytes.

extension Version {
  package var position: UInt64 { rawValue }
  package var endPosition: UInt64 { rawValue + 1 }
  /// The last version that ends at or before a place.
  package init(endingBy position: UInt64) { self.init(position == 0 ? 0 : position - 1) }
}

extension ColumnDescriptor {
  /// Whether followers are sent it: what is computed there is not.
  package var isPublished: Bool { !isDropped && generated == nil }
}
