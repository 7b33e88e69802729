internal import Syntax
internal import Values

extension SystemCatalog {
  /// pg_inherits and pg_partitioned_table.
  static let inheritance: [SystemRelation] = [
    make(2611, "pg_inherits", "inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool") {
      context throws(SQLError) in
      context.objects.tables.flatMap { table in
        table.parents.enumerated().map { place, parent in
          [oid(table.id), oid(parent), int(place + 1), flag(false)]
        }
      }
        + context.objects.indexes.compactMap { index in
          index.parent.map { [oid(index.id), oid($0), int(1), flag(false)] }
        }
    },
    make(
      3350, "pg_partitioned_table",
      """
      partrelid oid, partstrat char, partnatts int2, partdefid oid, partattrs int2vector, partclass oidvector,
      partcollation oidvector, partexprs pg_node_tree
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for table in context.objects.tables {
        guard let key = table.partitionKey, let map = context.catalog.partitions[table.id] else { continue }
        let expressions = key.parts.compactMap { $0.expression?.text }
        rows.append([
          oid(table.id), text("\(key.strategy)".first.map(String.init)), int(key.parts.count),
          oid(map.fallback.map { map.partitions[$0] }), try vector(key.parts.map { $0.column ?? 0 }, .int2),
          try vector(key.parts.map { _ in 1978 }, .oid),
          try vector(key.parts.map { $0.type.category == .string ? 100 : 0 }, .oid),
          expressions.isEmpty ? .null : text(expressions.joined(separator: ", ")),
        ])
      }
      return rows
    },
  ]
}

extension FunctionRegistry {
  /// pg_get_partkeydef() and its kin, and the functions that walk up and down among partitions.
  mutating func addPartitions() {
    define("pg_get_partkeydef", [.oid], .text, .stable, again: true) { a, c throws(SQLError) in
      let catalog = try CatalogCall.context(c).catalog
      return CatalogCall.text(catalog.tables[CatalogCall.id(a[0])].flatMap { PartitionText.key($0, catalog) }, c)
    }
    define("pg_get_partition_constraintdef", [.oid], .text, .stable) { a, c throws(SQLError) in
      let catalog = try CatalogCall.context(c).catalog
      return CatalogCall.text(
        catalog.tables[CatalogCall.id(a[0])].flatMap { PartitionText.constraint(of: $0, catalog) }, c)
    }
    define("pg_partition_root", [.regclass], .regclass, .stable) { a, c throws(SQLError) in
      let line = try CatalogCall.context(c).catalog.partitionLine(of: CatalogCall.id(a[0]))
      return line.last.map { Value(Int64($0.rawValue)) } ?? .null
    }
    add(
      SetFunction("pg_partition_ancestors", [.regclass], columns: [("relid", .regclass)], .stable, named: true) {
        (a, c) throws(SQLError) in
        let line = try CatalogCall.context(c).catalog.partitionLine(of: CatalogCall.id(a[0]))
        return RowsIterator(line.map { [Value(Int64($0.rawValue))] })
      })
    add(
      SetFunction(
        "pg_partition_tree", [.regclass],
        columns: [("relid", .regclass), ("parentrelid", .regclass), ("isleaf", .bool), ("level", .int4)], .stable
      ) { (a, c) throws(SQLError) in
        let tree = try CatalogCall.context(c).catalog.partitionTree(of: CatalogCall.id(a[0]))
        return RowsIterator(
          tree.map { row in
            [
              Value(Int64(row.id.rawValue)), row.parent.map { Value(Int64($0.rawValue)) } ?? .null, Value(row.isLeaf),
              Value(Int64(row.level)),
            ]
          })
      })
  }
}

extension CatalogSnapshot {
  /// The parent of a partition: of a table, or of an index.
  private func partitionParent(of id: ObjectID) -> ObjectID? {
    if let table = tables[id] { return table.isPartition ? table.parents.first : nil }
    return index(id)?.parent
  }

  private func isPartitioned(_ id: ObjectID) -> Bool {
    tables[id]?.isPartitioned ?? index(id).flatMap { tables[$0.table]?.isPartitioned } ?? false
  }

  /// The relation and those that it is a partition of, up to the root; empty if it has to do with no partitions.
  fileprivate func partitionLine(of id: ObjectID) -> [ObjectID] {
    guard isPartitioned(id) || partitionParent(of: id) != nil else { return [] }
    var line = [id]
    while let parent = partitionParent(of: line[line.count - 1]) { line.append(parent) }
    return line
  }

  /// The relation and its partitions, level by level.
  fileprivate func partitionTree(
    of id: ObjectID
  ) -> [(id: ObjectID, parent: ObjectID?, isLeaf: Bool, level: Int)] {
    guard isPartitioned(id) || partitionParent(of: id) != nil else { return [] }
    var found: [(id: ObjectID, parent: ObjectID?, isLeaf: Bool, level: Int)] = []
    var level = [(id, partitionParent(of: id))]
    var depth = 0
    while !level.isEmpty {
      found += level.map { ($0.0, $0.1, !isPartitioned($0.0), depth) }
      level = level.flatMap { parent, _ in
        let below = tables[parent] != nil ? children[parent] ?? [] : indexes.filter { $0.parent == parent }.map(\.id)
        return below.map { ($0, parent) }
      }
      depth += 1
    }
    return found
  }
}
