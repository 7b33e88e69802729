internal import Syntax
internal import Values

/// How the changes of one table are told to who follows publications.
struct PublishedTable {
  /// What it is told as: itself, or the partitioned table that it is a part of.
  private(set) var shown: TableDescriptor
  private(set) var schema: String
  /// The columns that are sent, of `shown`, and where each is in a row of the table itself.
  private(set) var columns: [ColumnDescriptor]
  private(set) var places: [Int]
  /// Whether followers know a row by each of these columns.
  private(set) var isKey: [Bool]
  let isKnownByAll: Bool
  let operations: PublicationDescriptor.Operations
  /// The rows that are sent, if any of these holds; empty: all.
  let conditions: [CompiledExpression]

  /// pg_class.relreplident, as a follower needs it: rows without a key are known by all of it.
  var identityLetter: UInt8 { UInt8(ascii: isKnownByAll ? "f" : isIndexed ? "i" : "d") }
  let isIndexed: Bool

  /// The whole table, as without publications.
  init(_ table: TableDescriptor, _ catalog: CatalogSnapshot) {
    self.init(table, shown: table, columns: [], .all, [], catalog)
  }

  init(
    _ table: TableDescriptor, shown: TableDescriptor, columns numbers: [Int],
    _ operations: PublicationDescriptor.Operations, _ conditions: [CompiledExpression], _ catalog: CatalogSnapshot
  ) {
    self.shown = shown
    schema = catalog.schema(shown.schema)?.name ?? ""
    self.operations = operations
    self.conditions = conditions
    let sent = shown.columns.filter { $0.isPublished && (numbers.isEmpty || numbers.contains($0.number)) }
    columns = sent
    places = sent.map { column in table.column(named: column.name)?.place ?? -1 }
    let key = catalog.identityIndex(of: shown)?.keys.compactMap(\.column) ?? []
    isKnownByAll = key.isEmpty
    isIndexed = catalog.replicaIdentities[shown.id]?.kind == .index
    isKey = sent.map { key.isEmpty || key.contains($0.number) }
  }

  /// Takes the names of a later catalog, and leaves out the columns that are gone there, unless rows are found by them.
  mutating func rename(as later: CatalogSnapshot) {
    guard let table = later.tables[shown.id] else { return }
    (shown, schema) = (table, later.schema(table.schema)?.name ?? schema)
    for index in columns.indices.reversed() {
      let column = table.column(columns[index].number)
      if !column.isDropped {
        columns[index].name = column.name
      } else if isKnownByAll || !isKey[index] {
        _ = (columns.remove(at: index), places.remove(at: index), isKey.remove(at: index))
      }
    }
  }

  /// The values that are sent of a row; null where the table itself has no such column.
  func values(_ row: [Datum]) -> [Datum] { places.map { $0 < 0 || $0 >= row.count ? .null : row[$0] } }

  /// Whether the row is one of those that are sent.
  func covers(_ row: [Datum], _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    if conditions.isEmpty { return true }
    let buffer = ValueBuffer(row.count)
    for place in row.indices { buffer[place] = row[place].value(in: context.arena) }
    for condition in conditions {
      let result = try condition.value(buffer.frame, &context)
      if !result.isNull, result.bool { return true }
    }
    return false
  }

  /// What followers are to be told of a change: one that leads into the rows that are sent is an insert, and one out of them a
  /// delete. Nil: nothing.
  ///
  /// - Parameter isResent: all rows of its table go and come again; one half alone would lose them, or double them.
  func told(_ change: RowChange, isResent: Bool, _ context: inout EvaluationContext) throws(SQLError) -> RowChange? {
    var told = change
    switch change.kind {
    // All of a transaction are told together.
    case .truncate: return nil
    case .insert: if try !covers(change.new, &context) { return nil }
    case .delete: if try !covers(change.old, &context) { return nil }
    case .update:
      guard operations.contains(.update) else { return nil }
      switch (try covers(change.old, &context), try covers(change.new, &context)) {
      case (true, true): return told
      case (false, false): return nil
      case (true, false): (told.kind, told.new) = (.delete, [])
      case (false, true): (told.kind, told.old) = (.insert, [])
      }
      return told
    }
    return isResent || operations.contains(change.isOfUpdate ? .update : told.kind == .insert ? .insert : .delete)
      ? told : nil
  }
}

/// What publications send, as one version of the catalog says.
final class PublishedTables {
  let catalog: CatalogSnapshot
  private struct Part {
    var shown: TableDescriptor
    var columns: [Int]
    var operations: PublicationDescriptor.Operations
    var conditions: [StoredExpression]?
  }
  private let registry: FunctionRegistry
  /// By whose names tables are told, if not by `catalog`'s.
  var later: CatalogSnapshot?
  private var parts: [ObjectID: Part] = [:]
  /// Those that were asked for.
  private var tables: [ObjectID: PublishedTable] = [:]

  /// - Throws: undefined_object where there is no publication of a name.
  init(_ names: [String], _ catalog: CatalogSnapshot, _ registry: FunctionRegistry) throws(SQLError) {
    (self.catalog, self.registry) = (catalog, registry)
    for name in names {
      guard let publication = catalog.publication(named: name) else {
        throw SQLError(.undefinedObject, "publication \"\(name)\" does not exist")
      }
      for member in catalog.published(publication) {
        guard let shown = catalog.tables[member.table] else { continue }
        for table in shown.isPartitioned ? catalog.descendants(of: shown) : [shown] where !table.isPartitioned {
          let conditions = member.condition.map { [$0] }
          guard let known = parts[table.id] else {
            parts[table.id] = Part(
              shown: shown, columns: member.columns, operations: publication.operations, conditions: conditions)
            continue
          }
          guard known.columns == member.columns || known.shown.id != shown.id else {
            throw SQLError(
              .featureNotSupported,
              "cannot use different column lists for table \"\(shown.name)\" in different publications")
          }
          parts[table.id]?.operations.formUnion(publication.operations)
          parts[table.id]?.conditions = known.conditions.flatMap { old in conditions.map { old + $0 } }
          if shown.isPartitioned { parts[table.id]?.shown = shown }
        }
      }
    }
  }

  func contains(_ table: TableDescriptor) -> Bool { parts[table.id] != nil }

  func find(_ table: TableDescriptor) throws(SQLError) -> PublishedTable? {
    if let known = tables[table.id] { return known }
    guard let part = parts[table.id] else { return nil }
    let conditions = try (part.conditions ?? []).map { (condition) throws(SQLError) in
      try CompiledExpression(try catalog.binder(registry).rowCondition(condition.tree, table, .check).withoutPositions)
    }
    tables[table.id] = PublishedTable(
      table, shown: part.shown, columns: part.columns, part.operations, conditions, catalog)
    if let later { tables[table.id]?.rename(as: later) }
    return tables[table.id]
  }

  /// Of a table that is sent again: whether it is truncated first. Deletes leave followers their own rows and foreign keys, but
  /// need a key that has stayed.
  func isTruncatedFirst(_ table: TableDescriptor, after former: CatalogSnapshot) -> Bool {
    if let old = former.tables[table.id]?.primaryIndex?.keys, let new = table.primaryIndex?.keys,
      old.elementsEqual(
        new, by: { $0.column == $1.column && KeyConditions.isCompatible($0.type.id, with: $1.type.id) }),
      former.replicaIdentities[table.id] == nil
    {
      return false
    }
    guard let part = parts[table.id], part.shown.id == table.id, part.operations.contains(.truncate) else {
      return false
    }
    return ([table] + catalog.ancestors(of: table)).allSatisfy {
      (catalog.referencing[$0.id] ?? []).allSatisfy { $0.table == table.id }
    }
  }

  /// What followers are to truncate for these. Partitions that are told as their table count only all together.
  func told(truncating truncated: [TableDescriptor], after former: CatalogSnapshot) throws(SQLError) -> [PublishedTable]
  {
    let ids = Set(truncated.map(\.id))
    var (told, seen) = ([PublishedTable](), Set<ObjectID>())
    for table in truncated {
      guard let own = try find(table), own.operations.contains(.truncate), seen.insert(own.shown.id).inserted,
        !own.shown.isPartitioned
          || (former.tables[own.shown.id].map(former.members) ?? catalog.members(of: own.shown)).allSatisfy({
            ids.contains($0.id) || catalog.tables[$0.id] == nil
          })
      else { continue }
      told.append(own)
    }
    return told
  }
}
