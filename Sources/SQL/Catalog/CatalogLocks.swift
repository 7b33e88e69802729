internal import Syntax
internal import Transactions
internal import Values

// What a definition locks: the objects that it touches and the names that it gives. Definitions with nothing in common do not
// wait for one another, not even for one that was prepared and forgotten.
//
//   what it does                                                 what it locks                   how strongly
//   drops or renames an object; changes a table, index,          the object's record (02 01)     update
//     view or type in any way
//   changes another object                                       the same                        no key update
//   names an object that it has not named before: in a record,   the same                        key share
//     an expression, an access list
//   gives a name, or gives one up                                the name (02 04)                update
//   writes a comment or an access list                           its key                         update
//
// 1. Two definitions may go on side by side if no lock of one conflicts with a lock of the other. The same question is asked of
//    what was committed while a definition was at work (`SQLSession+Definitions`).
// 2. An expression names functions without the types of their parameters: it counts for all of that name; and operators and casts
//    not at all: it counts for all that there are. What the body of a function names is looked up when it runs, and not locked.
// 3. What was named before needs no lock: who drops the other object finds this one among its dependents, and locks it.
// 4. Names are keys that are locked and never written.

struct CatalogLocks {
  private(set) var strengths: [[UInt8]: LockStrength] = [:]

  init() {}

  /// What `changes` of a catalog touch.
  ///
  /// - Parameter encoded: their `entries`, for who has them already.
  init(_ changes: CatalogChanges, encoded: CatalogEdit.Entries? = nil, over catalog: CatalogSnapshot) {
    for (id, new) in encoded ?? changes.entries {
      let old = catalog.records.entries[id]
      add(from: old?.record, to: new?.record)
      if let new, new.record != old?.record { add(new.named.without(old?.named), catalog) }
    }
    for (key, text) in changes.comments where text != nil || catalog.comments[key] != nil {
      add(KeySpace.comment(key.object, key.subobject), .update)
      add(key.object, catalog)
    }
    for (key, list) in changes.access {
      add(key.bytes, .update)
      for object in [key.object] + (list?.entries ?? []).flatMap({ [$0.grantee ?? key.object, $0.grantor] }) {
        add(object, catalog)
      }
    }
  }

  /// What has been touched for one catalog to become another.
  init(from old: CatalogSnapshot, to new: CatalogSnapshot) {
    let edit = CatalogEdit(from: old, to: new)
    var changes = CatalogChanges()
    for (id, entry) in edit.entries {
      if let entry { changes.put(entry.record) } else if let gone = old.records[id] { changes.remove(gone) }
    }
    for (key, text) in edit.comments { changes.comment(key, text) }
    for (key, list) in edit.access { changes.access(key, list) }
    self.init(changes, over: old)
  }

  /// The locks of one who changes a table.
  init(changing tables: [TableDescriptor]) {
    for table in tables { add(KeySpace.object(.table, table.id), .update) }
  }

  /// In an order that all who lock share.
  var ordered: [(key: [UInt8], strength: LockStrength)] {
    strengths.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { ($0.key, $0.value) }
  }

  func conflicts(with other: CatalogLocks) -> Bool {
    strengths.contains { key, strength in other.strengths[key]?.conflicts(with: strength) ?? false }
  }

  private mutating func add(_ key: [UInt8], _ strength: LockStrength) {
    strengths[key] = max(strength, strengths[key] ?? .keyShare)
  }

  /// An object that is named; nothing if the number is not that of a record.
  private mutating func add(_ id: ObjectID, _ catalog: CatalogSnapshot) {
    if let record = catalog.records[id] { add(record.key, .keyShare) }
  }

  private mutating func add(from old: CatalogRecord?, to new: CatalogRecord?) {
    guard let record = new ?? old else { return }
    let names = (old?.nameKey, new?.nameKey)
    guard names.0 != names.1 else { return add(record.key, record.isOpenToOthers ? .noKeyUpdate : .update) }
    add(record.key, .update)
    for name in [names.0, names.1] { if let name { add(name, .update) } }
  }

  private mutating func add(_ named: NamedObjects, _ catalog: CatalogSnapshot) {
    for id in named.objects { add(id, catalog) }
    for type in named.types {
      if let definition = catalog.definition(of: type) { add(definition.id, catalog) }
      if let relation = catalog.relation(ofRows: type) { add(relation.id, catalog) }
    }
    if !named.hasExpressions { return }
    for name in named.names {
      for routine in catalog.routines[name] ?? [] { add(routine.descriptor.id, catalog) }
    }
    for type in catalog.types where named.names.contains(type.name) { add(type.id, catalog) }
    for sign in catalog.signs { add(sign.id, catalog) }
  }
}

extension CatalogRecord {
  /// Whether others may go on naming the object while it is changed.
  fileprivate var isOpenToOthers: Bool {
    switch self {
    case .table, .index, .view, .type: false
    default: true
    }
  }

  /// The key that stands for the name: two objects cannot have the same.
  fileprivate var nameKey: [UInt8] {
    func key(_ kind: CatalogObjectKind, in place: ObjectID, _ name: String) -> [UInt8] {
      KeySpace.name(kind, in: place, name)
    }
    switch self {
    // The rows of a relation have a type of its name.
    case .table(let table): return key(.table, in: table.schema, table.name)
    case .index(let index): return key(.table, in: index.schema, index.name)
    case .view(let view): return key(.table, in: view.schema, view.name)
    case .sequence(let sequence): return key(.table, in: sequence.schema, sequence.name)
    case .type(let type): return key(.table, in: type.schema, type.name)
    case .routine(let routine):
      return key(.routine, in: routine.schema, routine.isSign ? routine.title : routine.signature)
    case .trigger(let trigger): return key(.trigger, in: trigger.table, trigger.name)
    // A table has one.
    case .rowSecurity(let security): return key(.rowSecurity, in: security.table, "")
    case .replicaIdentity(let identity): return key(.replicaIdentity, in: identity.table, "")
    case .schema, .role, .publication, .subscription: return key(kind, in: ObjectID(0), name)
    }
  }
}
