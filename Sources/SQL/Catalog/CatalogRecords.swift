package import Values

// The records of a catalog, by their numbers and by what they name: a definition finds what depends on an object without going
// through all others.

package struct CatalogRecords: Sendable {
  /// A record that all catalogs share in which it is the same.
  final class Entry: Sendable {
    let record: CatalogRecord
    /// As it is stored: who reads the catalog again decodes only what differs.
    let bytes: [UInt8]

    init(_ record: CatalogRecord, bytes: [UInt8]? = nil) {
      self.record = record
      self.bytes = bytes ?? record.encoded()
    }
  }

  /// A record that came, changed or went.
  struct Step {
    let id: ObjectID
    let old: Entry?
    let new: Entry?
    var records: [CatalogRecord] { [old, new].compactMap { $0?.record } }
  }

  private enum Mention: Hashable {
    /// An object or a type, by its number.
    case object(ObjectID)
    /// What an expression or a query calls a function, a type or a relation.
    case word(String)
  }

  private(set) var entries = SharedMap<ObjectID, Entry>()
  private var namers = SharedMap<Mention, SharedMap<ObjectID, Void>>()

  package subscript(id: ObjectID) -> CatalogRecord? { entries[id]?.record }

  /// In the order of their numbers.
  var all: [Entry] { entries.sorted { $0.key < $1.key }.map(\.value) }

  /// The records that name an object or have one of the words, in the order of their numbers.
  func naming(_ id: ObjectID, or words: [String] = []) -> [Entry] {
    var ids = namers[.object(id)]?.keys ?? []
    if !words.isEmpty { ids = Array(Set(ids + words.flatMap { namers[.word($0)]?.keys ?? [] })) }
    return ids.sorted().compactMap { entries[$0] }
  }

  /// - Returns: what is different afterwards.
  mutating func take(_ changed: SharedMap<ObjectID, Entry?>) -> [Step] {
    var steps: [Step] = []
    for (id, new) in changed {
      let old = entries[id]
      guard old !== new, old?.bytes != new?.bytes || old?.record != new?.record else { continue }
      steps.append(Step(id: id, old: old, new: new))
      entries[id] = new
      let (before, after) = (Self.mentions(old), Self.mentions(new))
      for mention in before.symmetricDifference(after) where mention != .object(id) {
        namers.change(mention) { ids in
          if ids == nil { ids = SharedMap() }
          ids?[id] = after.contains(mention) ? () : nil
          if ids?.isEmpty == true { ids = nil }
        }
      }
    }
    return steps
  }

  private static func mentions(_ entry: Entry?) -> Set<Mention> {
    guard let named = entry?.record.named else { return [] }
    var all = Set(named.objects.lazy.map(Mention.object))
    all.formUnion(named.names.lazy.map(Mention.word))
    for type in named.types {
      if type.domain != 0 { all.insert(.object(ObjectID(type.domain & ~1))) }
      if let defined = type.id.defined { all.insert(.object(ObjectID(defined.rawValue))) }
    }
    return all
  }
}

/// Some of a catalog's objects, by kind, each in the order of their numbers.
struct CatalogSelection {
  private let entries: [CatalogRecords.Entry]
  private let catalog: CatalogSnapshot

  init(_ entries: [CatalogRecords.Entry], of catalog: CatalogSnapshot) {
    self.entries = entries
    self.catalog = catalog
  }

  /// With those of the indexes.
  var tables: [TableDescriptor] {
    let ids = entries.compactMap { entry -> ObjectID? in
      switch entry.record {
      case .table(let table): table.id
      case .index(let index): index.table
      default: nil
      }
    }
    return Set(ids).sorted().compactMap { catalog.tables[$0] }
  }
  var views: [ViewDescriptor] { entries.compactMap { if case .view(let view) = $0.record { view } else { nil } } }
  /// All that keeps a query: views, then materialized views.
  var queries: [ViewDescriptor] { views + tables.compactMap(\.asView) }
  var indexes: [IndexDescriptor] { entries.compactMap { if case .index(let index) = $0.record { index } else { nil } } }
  var sequences: [SequenceDescriptor] {
    entries.compactMap { if case .sequence(let sequence) = $0.record { sequence } else { nil } }
  }
  var triggers: [TriggerDescriptor] {
    entries.compactMap { if case .trigger(let trigger) = $0.record { trigger } else { nil } }
  }
  var types: [TypeDescriptor] { entries.compactMap { if case .type(let type) = $0.record { type } else { nil } } }
  /// Functions and procedures, then operators and casts.
  var routines: [RoutineDescriptor] {
    let all = entries.compactMap { if case .routine(let routine) = $0.record { routine } else { nil } }
    return all.filter { !$0.isSign } + all.filter(\.isSign)
  }
  var rowSecurity: [RowSecurity] {
    entries.compactMap { if case .rowSecurity(let security) = $0.record { security } else { nil } }
  }
  var publications: [PublicationDescriptor] {
    entries.compactMap { if case .publication(let publication) = $0.record { publication } else { nil } }
  }
  var subscriptions: [SubscriptionDescriptor] {
    entries.compactMap { if case .subscription(let subscription) = $0.record { subscription } else { nil } }
  }
}
