internal import Values

/// What a catalog knows of its relations beyond their records. A change makes it anew for those that it concerns.
struct CatalogRelations: Sendable {
  struct Name: Hashable {
    let schema: ObjectID
    let name: String
  }

  /// With composite types, which share their names with relations.
  private(set) var names = SharedMap<Name, ObjectID>()
  private(set) var tables = SharedMap<ObjectID, TableDescriptor>()
  private(set) var referencing = SharedMap<ObjectID, [CatalogSnapshot.Reference]>()
  private(set) var children = SharedMap<ObjectID, [ObjectID]>()
  private(set) var partitions = SharedMap<ObjectID, PartitionMap>()
  private(set) var triggers = SharedMap<ObjectID, [TriggerDescriptor]>()
  private(set) var rowSecurity = SharedMap<ObjectID, RowSecurity>()
  private(set) var replicaIdentities = SharedMap<ObjectID, ReplicaIdentity>()
  private(set) var viewRows = SharedMap<ObjectID, TableDescriptor>()

  /// - Parameter records: as they are after the steps.
  mutating func follow(_ steps: [CatalogRecords.Step], _ records: CatalogRecords) {
    // A name may go from one to another.
    for step in steps { if let name = Self.name(step.old) { names[name] = nil } }
    for step in steps { if let name = Self.name(step.new) { names[name] = step.id } }
    // A table that did not change keeps its descriptor, and with it what was compiled for it.
    var (changed, concerned): (Set<ObjectID>, Set<ObjectID>) = ([], [])
    for step in steps {
      for record in step.records {
        switch record {
        case .table(let table):
          changed.insert(table.id)
          if step.keepsRelatives { continue }
          concerned.formUnion(table.parents + table.foreignKeys.map(\.referencedTable))
        case .index(let index): changed.insert(index.table)
        case .view(let view): changed.insert(view.id)
        case .trigger(let trigger): concerned.insert(trigger.table)
        case .rowSecurity(let security): concerned.insert(security.table)
        case .replicaIdentity(let identity): concerned.insert(identity.table)
        default: break
        }
      }
    }
    concerned.formUnion(changed)
    for id in concerned { gather(id, isChanged: changed.contains(id), records) }
    for id in concerned {
      partitions[id] = tables[id]?.partitionKey.map { key in
        PartitionMap(key, (children[id] ?? []).compactMap { child in tables[child]?.bound.map { (child, $0) } })
      }
    }
  }

  /// Finds what belongs to a relation among the records that name it.
  private mutating func gather(_ id: ObjectID, isChanged: Bool, _ records: CatalogRecords) {
    var (indexes, below, own): ([IndexDescriptor], [ObjectID], [TriggerDescriptor]) = ([], [], [])
    var references: [CatalogSnapshot.Reference] = []
    var (security, identity): (RowSecurity?, ReplicaIdentity?)
    for entry in records.around([id]) {
      switch entry.record {
      case .table(let table):
        if table.parents.contains(id) { below.append(table.id) }
        for key in table.foreignKeys where key.referencedTable == id && key.parent == nil {
          references.append(CatalogSnapshot.Reference(table: table.id, key: key))
        }
      case .index(let index) where index.table == id: indexes.append(index)
      case .trigger(let trigger) where trigger.table == id: own.append(trigger)
      case .rowSecurity(let found) where found.table == id: security = found
      case .replicaIdentity(let found) where found.table == id: identity = found
      default: break
      }
    }
    children[id] = below.isEmpty ? nil : below
    referencing[id] = references.isEmpty ? nil : references.sorted { $0.key.id < $1.key.id }
    triggers[id] = own.isEmpty ? nil : own.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    rowSecurity[id] = security
    replicaIdentities[id] = identity
    switch records[id] {
    case .table(let table): if isChanged { tables[id] = TableDescriptor(table, indexes: indexes) }
    case .view(let view) where !own.isEmpty:
      if isChanged || viewRows[id] == nil { viewRows[id] = TableDescriptor(rowsOf: view) }
    default: (tables[id], viewRows[id]) = (nil, nil)
    }
  }

  private static func name(_ entry: CatalogRecords.Entry?) -> Name? {
    switch entry?.record {
    case .table(let table): Name(schema: table.schema, name: table.name)
    case .index(let index): Name(schema: index.schema, name: index.name)
    case .view(let view): Name(schema: view.schema, name: view.name)
    case .sequence(let sequence): Name(schema: sequence.schema, name: sequence.name)
    case .type(let type) where type.attributes != nil: Name(schema: type.schema, name: type.name)
    default: nil
    }
  }
}

extension CatalogRecords.Step {
  /// Whether a table is to others what it was. Gathering its siblings anew would make a change of all partitions quadratic.
  fileprivate var keepsRelatives: Bool {
    guard case .table(let before)? = old?.record, case .table(let after)? = new?.record else { return false }
    return before.parents == after.parents && before.bound == after.bound
      && before.foreignKeys.filter { $0.parent == nil } == after.foreignKeys.filter { $0.parent == nil }
  }
}
