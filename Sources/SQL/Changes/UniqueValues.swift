internal import Syntax
internal import Values

/// What a row holds that no other row of its table may have, but for the primary key, which does not change.
final class UniqueValues {
  struct Held: Hashable {
    var index: Int
    var values: [Datum]
  }
  private let catalog: CatalogSnapshot
  private let indexes: [IndexWriter]
  private let row: ValueBuffer
  private var key = ByteBuffer(capacity: 64)
  private var context = EvaluationContext(arena: Arena(initialBytes: 256))

  /// Nil where the table has no such index.
  init?(_ table: TableDescriptor, _ catalog: CatalogSnapshot) {
    let unique = table.secondaryIndexes.filter { $0.isUnique || !$0.exclusion.isEmpty }
    if unique.isEmpty { return nil }
    self.catalog = catalog
    indexes = unique.compactMap { index in
      try? catalog.withTypes { () throws(SQLError) in try IndexWriter(index, table, catalog.binder(.complete)) }
    }
    row = ValueBuffer(table.columns.count)
  }

  /// What an update gives up, and what it takes.
  func passed(from old: [Datum], to new: [Datum]) -> (given: [Held], taken: [Held]) {
    var (given, taken): ([Held], [Held]) = ([], [])
    for (place, index) in indexes.enumerated() where index.sources.contains(where: { old[$0] != new[$0] }) {
      let (before, after) = (held(index, old), held(index, new))
      if before == after { continue }
      if let before { given.append(Held(index: place, values: before)) }
      if let after { taken.append(Held(index: place, values: after)) }
    }
    return (given, taken)
  }

  private func held(_ index: IndexWriter, _ values: [Datum]) -> [Datum]? {
    context.arena.reset()
    for place in values.indices { row[place] = values[place].value(in: context.arena) }
    do throws(SQLError) {
      return try catalog.withTypes { () throws(SQLError) -> [Datum]? in
        guard try index.covers(row, &context) else { return nil }
        let parts = try index.columns.indices.map { (place) throws(SQLError) in
          Datum(try index.value(place, row, &context))
        }
        if parts.contains(.null), !index.descriptor.nullsNotDistinct { return nil }
        guard index.descriptor.exclusion.isEmpty else { return parts }
        // 1.0 is 1.00.
        _ = try index.key(row, &context, into: &key)
        return [.bytes(key.bytes.array)]
      }
    } catch {
      // Functions of users need a session.
      return index.sources.map { values[$0] }
    }
  }
}
