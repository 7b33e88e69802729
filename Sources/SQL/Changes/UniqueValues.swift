internal import Syntax
internal import Values

/// What a row holds that no other row of its table may have, but for the primary key, which does not change.
final class UniqueValues {
  struct Held: Hashable {
    var index: Int
    var values: [Datum]
    /// Otherwise these are only some columns that two rows must share to meet.
    var isExact = true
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
      var (before, after) = (vague(place, old) as Held?, vague(place, new) as Held?)
      // Functions of users need a session, and fail.
      if let known = try? (held(place, old), held(place, new)) { (before, after) = known }
      if before == after, before?.isExact ?? true { continue }
      if let before { given.append(before) }
      if let after { taken.append(after) }
    }
    return (given, taken)
  }

  private func vague(_ place: Int, _ values: [Datum]) -> Held {
    let index = indexes[place].descriptor
    let equal = index.keys.indices.filter { index.exclusion.isEmpty || index.exclusion[$0] == "=" }
    return Held(index: place, values: equal.compactMap { index.keys[$0].column }.map { values[$0 - 1] }, isExact: false)
  }

  private func held(_ place: Int, _ values: [Datum]) throws(SQLError) -> Held? {
    let index = indexes[place]
    context.arena.reset()
    for column in values.indices { row[column] = values[column].value(in: context.arena) }
    return try catalog.withTypes { () throws(SQLError) -> Held? in
      guard try index.covers(row, &context) else { return nil }
      for part in index.columns.indices where !index.descriptor.nullsNotDistinct {
        if try index.value(part, row, &context).isNull { return nil }
      }
      guard index.descriptor.exclusion.allSatisfy({ $0 == "=" }) else { return vague(place, values) }
      // 1.0 is 1.00.
      _ = try index.key(row, &context, into: &key)
      return Held(index: place, values: [.bytes(key.bytes.array)])
    }
  }
}
