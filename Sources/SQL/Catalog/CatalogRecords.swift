package import Values

// The records of a catalog, by their numbers and by what they name: a definition finds what depends on an object without going
// through all others.

package struct CatalogRecords: Sendable {
  /// A record that all catalogs share in which it is the same.
  final class Entry: Sendable {
    let record: CatalogRecord
    /// As it is stored: who reads the catalog again decodes only what differs.
    let bytes: [UInt8]
    let named: NamedObjects

    init(_ record: CatalogRecord, bytes: [UInt8]? = nil) {
      self.record = record
      let written = record.written
      (self.bytes, named) = (bytes ?? written.bytes, written.named)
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
    /// The name of the record itself, or of a constraint in it.
    case name(String)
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

  /// The records of this name, in whatever schema, and those that have a constraint of it.
  func called(_ name: String) -> [ObjectID] { namers[.name(name)]?.keys ?? [] }

  /// The records of these numbers and all that name them, in the order of their numbers.
  func around(_ ids: [ObjectID]) -> [Entry] {
    Set(ids + ids.flatMap { namers[.object($0)]?.keys ?? [] }).sorted().compactMap { entries[$0] }
  }
  /// About how many those are.
  func count(around ids: [ObjectID]) -> Int { ids.reduce(0) { $0 + 1 + (namers[.object($1)]?.count ?? 0) } }

  /// - Returns: what is different afterwards.
  mutating func take(_ changed: SharedMap<ObjectID, Entry?>) -> [Step] {
    var steps: [Step] = []
    for (id, new) in changed {
      let old = entries[id]
      guard old !== new, old?.bytes != new?.bytes || old?.record != new?.record else { continue }
      steps.append(Step(id: id, old: old, new: new))
      entries[id] = new
      if let old, let new, old.named == new.named, Self.names(in: old.record) == Self.names(in: new.record) { continue }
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
    guard let record = entry?.record, let named = entry?.named else { return [] }
    var all = Set(named.objects.lazy.map(Mention.object))
    all.formUnion(named.names.lazy.map(Mention.word))
    for type in named.types {
      if type.domain != 0 { all.insert(.object(ObjectID(type.domain & ~1))) }
      if let defined = type.id.defined { all.insert(.object(ObjectID(defined.rawValue))) }
    }
    return all.union(names(in: record).lazy.map(Mention.name))
  }

  private static func names(in record: CatalogRecord) -> [String] {
    var names = [record.name]
    switch record {
    case .table(let table): names += table.checks.map(\.name) + table.foreignKeys.map(\.name)
    case .type(let type): names += (type.domain?.checks.map(\.name) ?? []) + (type.multirange.map { [$0] } ?? [])
    default: break
    }
    return names
  }
}
