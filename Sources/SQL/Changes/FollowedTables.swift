internal import Syntax
internal import Values

/// The tables whose changes are told, by where their rows are.
struct FollowedTables: Sendable {
  private(set) var catalog: CatalogSnapshot
  private var ids = SharedMap<UInt32, ObjectID>()

  init(_ catalog: CatalogSnapshot) {
    self.catalog = catalog
    for (id, table) in catalog.tables where Self.isFollowed(table) { ids[table.storage.rawValue] = id }
  }

  private static func isFollowed(_ table: TableDescriptor) -> Bool {
    !table.isTemporary && table.schema != .temporarySchema && table.materialized == nil && !table.isPartitioned
  }

  subscript(storage: UInt32) -> TableDescriptor? { ids[storage].flatMap { catalog.tables[$0] } }

  /// Goes on to a catalog in which only these objects differ. Returns the tables that have got another storage.
  mutating func move(to next: CatalogSnapshot, changing objects: [ObjectID]) -> [TableDescriptor] {
    let old = exchange(&catalog, with: next)
    for table in objects.compactMap({ old.tables[$0] }) { ids[table.storage.rawValue] = nil }
    let changed = objects.compactMap { next.tables[$0] }.filter(Self.isFollowed)
    for table in changed { ids[table.storage.rawValue] = table.id }
    return changed.filter { old.tables[$0.id]?.storage ?? $0.storage != $0.storage }.sorted { $0.storage < $1.storage }
  }
}

extension CatalogSnapshot {
  /// Runs `body`, which is no session's, with this catalog's types.
  func withTypes<T>(_ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    try TypeScope(types: { self.definedTypes }, newest: { self.definedTypes }, searchPath: { self.storedPath }).lent(
      body)
  }

  /// For its stored expressions, outside of sessions.
  func binder(_ functions: FunctionRegistry) -> Binder {
    Binder(
      catalog: self, registry: registry(functions, searchPath: storedPath), searchPath: storedPath, format: TextFormat()
    )
  }
}
