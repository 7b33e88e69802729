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
  /// The rows that one publication sends of some operations; all, without a condition.
  typealias Filter = (operations: PublicationDescriptor.Operations, condition: CompiledExpression?)
  /// Empty: all rows are sent.
  private let filters: [Filter]

  /// pg_class.relreplident, as a follower needs it: rows without a key are known by all of it.
  var identityLetter: UInt8 { UInt8(ascii: isKnownByAll ? "f" : isIndexed ? "i" : "d") }
  let isIndexed: Bool

  /// The whole table, as without publications.
  init(_ table: TableDescriptor, _ catalog: CatalogSnapshot) {
    self.init(table, shown: table, columns: [], .all, [], catalog)
  }

  init(
    _ table: TableDescriptor, shown: TableDescriptor, columns numbers: [Int],
    _ operations: PublicationDescriptor.Operations, _ filters: [Filter], _ catalog: CatalogSnapshot
  ) {
    self.shown = shown
    schema = catalog.schema(shown.schema)?.name ?? ""
    self.operations = operations
    self.filters = filters.contains { $0.condition != nil } ? filters : []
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
  private func covers(
    _ row: [Datum], of operation: PublicationDescriptor.Operations, _ context: inout EvaluationContext
  ) throws(SQLError) -> Bool {
    if filters.isEmpty { return true }
    let hasOwn = filters.contains { !$0.operations.isDisjoint(with: operation) }
    let buffer = ValueBuffer(row.count)
    for place in row.indices { buffer[place] = row[place].value(in: context.arena) }
    // Where no publication that decides has the operation, their filters hold all the same.
    for filter in filters where !hasOwn || !filter.operations.isDisjoint(with: operation) {
      guard let condition = filter.condition else { return true }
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
    let operation: PublicationDescriptor.Operations =
      isResent
      ? [.insert, .update, .delete]
      : change.isOfUpdate || change.kind == .update ? .update : change.kind == .insert ? .insert : .delete
    switch change.kind {
    // All of a transaction are told together.
    case .truncate: return nil
    case .insert: if try !covers(change.new, of: operation, &context) { return nil }
    case .delete: if try !covers(change.old, of: operation, &context) { return nil }
    case .update:
      guard operations.contains(.update) else { return nil }
      switch (try covers(change.old, of: operation, &context), try covers(change.new, of: operation, &context)) {
      case (true, true): return told
      case (false, false): return nil
      case (true, false): (told.kind, told.new) = (.delete, [])
      case (false, true): (told.kind, told.old) = (.insert, [])
      }
      return told
    }
    return isResent || operations.contains(operation) ? told : nil
  }
}

/// What publications send, as one version of the catalog says.
final class PublishedTables {
  let catalog: CatalogSnapshot
  private struct Part {
    var shown: TableDescriptor
    var operations: PublicationDescriptor.Operations
    var deciding: [(operations: PublicationDescriptor.Operations, member: PublicationDescriptor.Member)]
  }
  private let registry: FunctionRegistry
  /// By whose names tables are told, if not by `catalog`'s.
  var later: CatalogSnapshot?
  private let memberships: [PublicationMembership]
  /// Those that were asked for.
  private var tables: [ObjectID: PublishedTable?] = [:]

  /// - Throws: undefined_object where there is no publication of a name.
  init(_ names: [String], _ catalog: CatalogSnapshot, _ registry: FunctionRegistry) throws(SQLError) {
    (self.catalog, self.registry) = (catalog, registry)
    memberships = try names.map { (name) throws(SQLError) in
      guard let publication = catalog.publication(named: name) else {
        throw SQLError(.undefinedObject, "publication \"\(name)\" does not exist")
      }
      return PublicationMembership(publication, in: catalog)
    }
  }

  func contains(_ table: TableDescriptor) -> Bool { part(table) != nil }

  func find(_ table: TableDescriptor) throws(SQLError) -> PublishedTable? {
    if let known = tables[table.id] { return known }
    var made = try make(table)
    if let later { made?.rename(as: later) }
    tables[table.id] = .some(made)
    return made
  }

  /// The publications that tell it as its topmost table decide of columns and rows.
  private func part(_ table: TableDescriptor) -> Part? {
    guard !table.isPartitioned else { return nil }
    let all = memberships.compactMap { own in
      own.member(for: table).map { (operations: own.publication.operations, member: $0) }
    }
    let line = [table] + catalog.ancestors(of: table)
    guard let shown = line.last(where: { own in all.contains { $0.member.table == own.id } }) else { return nil }
    return Part(
      shown: shown, operations: all.reduce([]) { $0.union($1.operations) },
      deciding: all.filter { $0.member.table == shown.id })
  }

  private func make(_ table: TableDescriptor) throws(SQLError) -> PublishedTable? {
    guard let part = part(table) else { return nil }
    let (shown, deciding) = (part.shown, part.deciding)
    let whole = shown.columns.filter(\.isPublished).map(\.number)
    guard Set(deciding.map { Set($0.member.columns.isEmpty ? whole : $0.member.columns) }).count == 1 else {
      throw SQLError(
        .featureNotSupported, "cannot use different column lists for table \"\(shown.name)\" in different publications")
    }
    let filters = try deciding.map { (own) throws(SQLError) -> PublishedTable.Filter in
      guard let condition = own.member.condition else { return (own.operations, nil) }
      return (own.operations, try CompiledExpression(catalog.rowFilter(condition, table, registry)))
    }
    return PublishedTable(table, shown: shown, columns: deciding[0].member.columns, part.operations, filters, catalog)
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
    guard let part = part(table), part.shown.id == table.id, part.operations.contains(.truncate) else {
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
