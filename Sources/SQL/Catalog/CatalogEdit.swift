internal import Syntax
internal import Transactions
internal import Values

/// Exactly what makes one catalog of another; nil stands for what goes.
struct CatalogEdit: Sendable {
  typealias Entries = SharedMap<ObjectID, CatalogRecords.Entry?>

  var entries = Entries()
  var comments = SharedMap<CatalogSnapshot.CommentKey, String?>()
  var access = SharedMap<AccessKey, AccessList?>()

  init() {}

  /// What a definition does where these are the access lists.
  ///
  /// - Parameter encoded: its `entries`, for who has them already.
  init(_ changes: CatalogChanges, encoded: Entries? = nil, over lists: AccessLists) {
    entries = encoded ?? changes.entries
    for (key, text) in changes.comments { comments[key] = .some(text) }
    for record in changes.removed { for key in lists.keys(of: record.id) { access[key] = .some(nil) } }
    for (key, list) in changes.access { access[key] = .some(list) }
  }

  /// What has become of a catalog.
  init(from old: CatalogSnapshot, to new: CatalogSnapshot) {
    if old === new { return }
    let (before, after) = (old.records.entries, new.records.entries)
    for (id, entry) in after {
      let known = before[id]
      if known !== entry, known?.bytes != entry.bytes { entries[id] = entry }
    }
    for (id, _) in before where after[id] == nil { entries[id] = .some(nil) }
    change(old.comments, to: new.comments)
    change(old.access, to: new.access)
  }

  mutating func change(_ old: CatalogSnapshot.Comments, to new: CatalogSnapshot.Comments) {
    for (key, text) in new where old[key]?.utf8.elementsEqual(text.utf8) != true { comments[key] = text }
    for (key, _) in old where new[key] == nil { comments[key] = .some(nil) }
  }

  mutating func change(_ old: AccessLists, to new: AccessLists) {
    for (key, list) in new.all where old[key] != list { access[key] = list }
    for (key, _) in old.all where new[key] == nil { access[key] = .some(nil) }
  }

  /// Takes in what was changed afterwards.
  mutating func add(_ later: CatalogEdit) {
    for (id, entry) in later.entries { entries[id] = .some(entry) }
    for (key, text) in later.comments { comments[key] = .some(text) }
    for (key, list) in later.access { access[key] = .some(list) }
  }

  /// Writes the changes.
  func write(_ transaction: Transaction, over old: CatalogSnapshot) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in
      for (id, entry) in entries {
        if let entry {
          try transaction.put(entry.record.key, entry.bytes)
        } else if let gone = old.records[id] {
          try transaction.delete(gone.key)
        }
      }
      for (key, text) in comments {
        let bytes = KeySpace.comment(key.object, key.subobject)
        if let text {
          try transaction.put(bytes, [UInt8](text.utf8))
        } else if old.comments[key] != nil {
          try transaction.delete(bytes)
        }
      }
      for (key, list) in access where old.access[key] != list {
        if let list { try transaction.put(key.bytes, list.encoded()) } else { try transaction.delete(key.bytes) }
      }
    }
  }
}

/// The access lists of a catalog; what has none has the initial one.
package struct AccessLists: Sendable {
  /// Of objects and their columns.
  private var byObject = SharedMap<ObjectID, [AccessKey: AccessList]>()
  /// For what is yet to be made.
  private(set) var defaults: [AccessKey: AccessList] = [:]

  package var isEmpty: Bool { byObject.isEmpty && defaults.isEmpty }
  package var all: [(key: AccessKey, value: AccessList)] { Array(defaults) + byObject.values.joined() }

  package subscript(key: AccessKey) -> AccessList? {
    get { key.kind == 0 ? byObject[key.object]?[key] : defaults[key] }
    set {
      guard key.kind == 0 else { return defaults[key] = newValue }
      var lists = byObject[key.object] ?? [:]
      lists[key] = newValue
      byObject[key.object] = lists.isEmpty ? nil : lists
    }
  }

  /// Those that go with an object.
  func keys(of id: ObjectID) -> [AccessKey] {
    (byObject[id].map { Array($0.keys) } ?? []) + defaults.keys.filter { $0.object == id || $0.sub == id.rawValue }
  }
}
