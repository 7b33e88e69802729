internal import Values

extension TableDescriptor {
  package var isPartitioned: Bool { partitionKey != nil }
  package var isPartition: Bool { bound != nil }

  /// The number of the column that is called as `number` of `other` is.
  func column(_ number: Int, of other: TableDescriptor) -> Int? { column(named: other.column(number).name)?.number }
}

extension CatalogSnapshot {
  /// Whether rows of other tables are the table's own.
  func hasMembers(_ table: TableDescriptor) -> Bool { table.isPartitioned || children[table.id] != nil }

  /// The tables that have `table` for a parent: partitions in the order of their bounds, others as they were made.
  func children(of table: TableDescriptor) -> [TableDescriptor] {
    (partitions[table.id]?.partitions ?? children[table.id] ?? []).compactMap { tables[$0] }
  }

  /// All tables below `table`, each once, parents before their children.
  func descendants(of table: TableDescriptor) -> [TableDescriptor] {
    guard children[table.id] != nil else { return [] }
    var found: [TableDescriptor] = []
    var seen: Set<ObjectID> = [table.id]
    func visit(_ parent: TableDescriptor) {
      for child in children(of: parent) where seen.insert(child.id).inserted {
        found.append(child)
        visit(child)
      }
    }
    visit(table)
    return found
  }

  /// The tables in which the rows of `table` lie.
  func members(of table: TableDescriptor) -> [TableDescriptor] { family(of: table)?.members ?? [table] }

  /// The tables whose rows include those of `table`, the nearest first.
  func ancestors(of table: TableDescriptor) -> [TableDescriptor] {
    var found: [TableDescriptor] = []
    var next = table.parents
    while let id = next.first {
      next.removeFirst()
      guard let parent = tables[id], !found.contains(where: { $0.id == id }) else { continue }
      found.append(parent)
      next += parent.parents
    }
    return found
  }

  /// The foreign keys that refer to rows of `table`: to it, or to a table that is partitioned into it. The columns are by
  /// the numbers that they have here.
  func references(to table: TableDescriptor) -> [Reference] {
    var found = referencing[table.id] ?? []
    guard table.isPartition else { return found }
    for parent in ancestors(of: table) {
      for reference in referencing[parent.id] ?? [] {
        var key = reference.key
        key.referencedColumns = key.referencedColumns.compactMap { table.column($0, of: parent) }
        found.append(Reference(table: reference.table, key: key))
      }
    }
    return found
  }

  /// An index of a partitioned table is complete when each partition has one that is attached to it.
  func isValid(_ index: IndexDescriptor) -> Bool {
    guard let table = tables[index.table], table.isPartitioned else { return true }
    return children(of: table).allSatisfy { $0.indexes.contains { $0.parent == index.id && isValid($0) } }
  }

  /// The index, and those of partitioned tables that it is part of.
  func lineage(of index: IndexDescriptor) -> [ObjectID] {
    var found = [index.id]
    var next = index.parent
    while let id = next {
      found.append(id)
      next = self.index(id)?.parent
    }
    return found
  }

  /// The index of `table` that stands for `id`, which is its own or of a table that is partitioned into it.
  func index(_ id: ObjectID, of table: TableDescriptor) -> IndexDescriptor? {
    table.indexes.first { lineage(of: $0).contains(id) }
  }
}

extension CatalogChanges {
  /// The changes with the records of all tables whose rows include those of a changed one: who writes through these plans
  /// anew. A change of a table's partitions concerns the other partitions too.
  func touchingRelatives(_ catalog: CatalogSnapshot) -> CatalogChanges {
    guard !catalog.children.isEmpty || records.values.contains(where: \.hasParentTables) else { return self }
    var all = self
    func touch(_ id: ObjectID) {
      guard all.records[id] == nil, let record = catalog.records[id] else { return }
      all.put(record)
    }
    let changed = records.values.compactMap { $0 } + removed
    for record in changed {
      let id: ObjectID
      var parents: [ObjectID] = []
      switch record {
      case .table(let table):
        id = table.id
        parents = table.parents
      case .index(let index): id = index.table
      case .trigger(let trigger): id = trigger.table
      default: continue
      }
      let old = catalog.tables[id]
      for parent in Set(parents + (old?.parents ?? [])) {
        touch(parent)
        guard let table = catalog.tables[parent] else { continue }
        for ancestor in catalog.ancestors(of: table) { touch(ancestor.id) }
      }
      // What DEFAULT takes depends on the others.
      if case .table(let table) = record, old?.bound != table.bound || records[id] == .some(nil) {
        for parent in Set(parents + (old?.parents ?? [])) {
          guard let map = catalog.partitions[parent], let fallback = map.fallback else { continue }
          touch(map.partitions[fallback])
        }
      }
    }
    return all
  }
}

extension Optional where Wrapped == CatalogRecord {
  fileprivate var hasParentTables: Bool { if case .table(let table)? = self { !table.parents.isEmpty } else { false } }
}
