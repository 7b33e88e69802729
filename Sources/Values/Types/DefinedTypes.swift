public import Platform
internal import Syntax

// Types that applications define, in a program whose types are otherwise known when it is compiled.
//
// **The number says how values lie, the catalog what the type is called.** An enum has the number 0x40000000 + 2·n, its
// array that + 1, with n a fresh object id. So whatever stores, compares, hashes or moves values needs no catalog, and a
// built-in type is still found first, by the same switch or table as ever: what comes here costs it nothing.
//
// **An enum's value lies as text does**: as the bytes of its label's rank. Ranks are strings of the digits 1…255, read as a
// fraction, so that between two of them there is always room for another (`EnumRank`). A label keeps its rank for ever, whatever is added
// before it or behind it and however it is renamed: rows, index keys and arrays hold ranks, are in the order of the
// definition when their bytes are compared, and never have to be written again.
//
// **Names and labels** are the database's, and one process may have several databases. Who runs a statement, or reads its
// parameters, therefore lends its thread a `TypeScope`, as it lends it a `StopSignal`.
//
// **A domain** is not a type of its own here but a mark on its base type, beside the modifier (`SQLType.domain`): operators
// and functions see the base type, as PostgreSQL's rules have it, and only coercions to the domain check anything: by a
// function that the registry has for it (`FunctionRegistry.domains`). Its number, 0x60000000 + 2·n, is for the catalog alone.
//
// **Composite types** and **ranges** have files of their own: CompositeTypes.swift, DefinedRanges.swift.

extension TypeID {
  private static let firstDefined: UInt32 = 1 << 30
  private static let firstDomain: UInt32 = 3 << 29

  /// The type that the enum of this object id is; nil where the id is too large to be one's.
  package init?(enumeration id: UInt32) {
    guard id < 1 << 28 else { return nil }
    self.init(TypeID.firstDefined | id << 1)
  }
  /// pg_type.oid of the domain of this object id.
  package init?(domain id: UInt32) {
    guard id < 1 << 28 else { return nil }
    self.init(TypeID.firstDomain | id << 1)
  }
  /// Whether the number is that of a domain or of an array of one. It is no value's type.
  package var isDomain: Bool { rawValue >> 29 == 3 }

  /// Whether the number is that of an enum or of an array of one.
  @inlinable package var isDefined: Bool { rawValue >> 29 == 2 }
  @inlinable package var isEnumeration: Bool { rawValue >> 29 == 2 && rawValue & 1 == 0 }
  /// The enum that this is, or is an array of.
  package var enumeration: TypeID? { isDefined ? TypeID(rawValue & ~1) : nil }

  /// Any enum, for what is the same for all of them.
  static let someEnumeration = TypeID(TypeID.firstDefined)

  /// What is known of the type without a catalog.
  var definedInfo: TypeInfo {
    if isOfRows { return .rows(self, "rows \(rawValue & ~1)") }
    if isOfDefinedRanges { return .range(self, "range \(rawValue)") }
    let isArray = rawValue & 1 == 1
    let name = "enum \(rawValue & ~1)"
    return TypeInfo.enumeration(self, isArray ? "_" + name : name)
  }
}

extension TypeInfo {
  static func enumeration(_ id: TypeID, _ name: String) -> TypeInfo {
    let isArray = !id.isEnumeration
    return TypeInfo(
      id: id, name: name, displayName: SQLWriter.quoted(name), array: isArray ? nil : TypeID(id.rawValue | 1),
      element: isArray ? TypeID(id.rawValue & ~1) : nil, category: isArray ? .array : .enumeration, isPreferred: false,
      length: isArray ? -1 : 4, storage: .variable)
  }
}

extension TypeInfo {
  /// pg_type's row of a domain: what concerns values is the base type's.
  static func domain(_ id: TypeID, _ name: String, over base: TypeID) -> TypeInfo {
    TypeInfo(
      id: id, name: name, displayName: SQLWriter.quoted(name),
      array: base.info.array == nil ? nil : TypeID(id.rawValue | 1), element: nil, category: base.category,
      isPreferred: false, length: base.info.length, storage: base.info.storage)
  }
  static func domainArray(_ id: TypeID, _ name: String) -> TypeInfo {
    TypeInfo(
      id: id, name: name, displayName: SQLWriter.quoted(name), array: nil, element: TypeID(id.rawValue & ~1),
      category: .array, isPreferred: false, length: -1, storage: .variable)
  }
}

// MARK: Enums

/// One of an enum's values.
package struct EnumLabel: Hashable, Sendable {
  /// pg_enum.oid.
  package var id: UInt32
  package var name: String
  package var rank: [UInt8]

  package init(id: UInt32, name: String, rank: [UInt8]) {
    self.id = id
    self.name = name
    self.rank = rank
  }
}

/// An enum's labels, found by name and by rank.
package final class EnumType: Sendable {
  /// In their order.
  package let labels: [EnumLabel]
  private let ranks: ConstantPool
  private let names: ConstantPool
  /// Places of the labels, by their names' bytes.
  private let places: [Int]

  package init(_ labels: [EnumLabel]) {
    self.labels = labels
    ranks = ConstantPool(labels.map { .bytes($0.rank) })
    let names = labels.map { [UInt8]($0.name.utf8) }
    self.names = ConstantPool(names.map { .bytes($0) })
    places = names.indices.sorted { names[$0].lexicographicallyPrecedes(names[$1]) }
  }

  func rank(named name: Bytes) -> Bytes? {
    var (low, high) = (0, places.count)
    while low < high {
      let middle = (low + high) / 2
      let order = names[places[middle]].bytes.compare(name)
      if order == 0 { return ranks[places[middle]].bytes }
      if order < 0 { low = middle + 1 } else { high = middle }
    }
    return nil
  }

  func place(of rank: Bytes) -> Int? {
    var (low, high) = (0, labels.count)
    while low < high {
      let middle = (low + high) / 2
      let order = ranks[middle].bytes.compare(rank)
      if order == 0 { return middle }
      if order < 0 { low = middle + 1 } else { high = middle }
    }
    return nil
  }

  func name(of rank: Bytes) -> Bytes? { place(of: rank).map { names[$0].bytes } }
}

/// Fractions between 0 and 1 whose order is that of their bytes: the digits 0…254, each written as one more, without noughts
/// at the end. The empty string is 0, nil is 1.
package enum EnumRank {
  private static let base = 255

  /// Ranks for a new enum, as far from each other as their length allows.
  package static func even(_ count: Int) -> [[UInt8]] {
    var (length, room) = (1, base)
    while room < 4 * (count + 1) {
      length += 1
      room *= base
    }
    return (0..<count).map { place in
      var value = (place + 1) * room / (count + 1)
      var digits = [UInt8](repeating: 0, count: length)
      for index in digits.indices.reversed() {
        digits[index] = UInt8(value % base + 1)
        value /= base
      }
      return trimmed(digits)
    }
  }

  /// A rank between two others. It is short where there is room; behind all others it goes an eighth of the way, since many
  /// more may follow.
  package static func between(_ lower: [UInt8], _ upper: [UInt8]?) -> [UInt8] {
    var digits: [UInt8] = []
    // Whether what stands in `digits` is already less than the same part of `upper`.
    var isBelow = upper == nil
    var index = 0
    while true {
      let low = index < lower.count ? Int(lower[index]) - 1 : 0
      let high = isBelow ? base : upper.map { index < $0.count ? Int($0[index]) - 1 : 0 } ?? base
      if high - low > 1 {
        digits.append(UInt8(low + max(1, (high - low) / (upper == nil ? 8 : 2)) + 1))
        return digits
      }
      digits.append(UInt8(low + 1))
      if high > low { isBelow = true }
      index += 1
    }
  }

  private static func trimmed(_ digits: [UInt8]) -> [UInt8] {
    var digits = digits
    while digits.last == 1 { digits.removeLast() }
    return digits
  }
}

// MARK: The types of a database

/// The types that the applications of one database have defined, as one version of its catalog has them.
package final class DefinedTypes: Sendable {
  /// An object, since it is looked up for values: a copy would count each of its parts.
  package final class Entry: Sendable {
    package let schema: String
    package let info: TypeInfo
    /// What the name means: a domain with what lies beneath it.
    package let type: SQLType
    package let labels: EnumType?
    /// The fields of a composite type, and of the elements of an array of one.
    package let attributes: [Attribute]?

    init(schema: String, info: TypeInfo, type: SQLType, labels: EnumType?, attributes: [Attribute]? = nil) {
      (self.schema, self.info, self.type, self.labels, self.attributes) = (schema, info, type, labels, attributes)
    }
  }
  package enum Definition: Equatable, Sendable {
    case enumeration([EnumLabel])
    /// Over this type.
    case domain(SQLType)
    /// With the name of its multirange.
    case range(multirange: String)
    /// A type of the program's that an extension has brought.
    case known
  }
  /// What a type's entries were made of.
  private struct Source: Equatable {
    var schema: String
    var name: String
    var definition: Definition
  }
  private let sources: [TypeID: Source]
  private let byID: [TypeID: Entry]
  private let byName: [String: [Entry]]
  private let composites: CompositeTypes?

  package static let none = DefinedTypes([])

  /// - Parameters:
  ///   - composites: finds composite types, of which there is one for each relation.
  ///   - old: types of which most may be the same.
  package init(
    _ types: [(id: TypeID, schema: String, name: String, definition: Definition)], composites: CompositeTypes? = nil,
    like old: DefinedTypes? = nil
  ) {
    self.composites = composites
    var sources: [TypeID: Source] = [:]
    sources.reserveCapacity(types.count)
    for item in types {
      sources[item.id] = Source(schema: item.schema, name: item.name, definition: item.definition)
    }
    self.sources = sources
    var (byID, byName) = (old?.byID ?? [:], old?.byName ?? [:])
    var changed: Set<TypeID> = []
    for (id, source) in old?.sources ?? [:] where sources[id] != source {
      changed.insert(id)
      for gone in DefinedTypes.entries(id, source.schema, source.name, source.definition).map(\.info) {
        byID[gone.id] = nil
        let rest = byName[gone.name]?.filter { $0.info.id != gone.id } ?? []
        byName[gone.name] = rest.isEmpty ? nil : rest
      }
    }
    for item in types where old?.sources[item.id] == nil || changed.contains(item.id) {
      for entry in DefinedTypes.entries(item.id, item.schema, item.name, item.definition) {
        byID[entry.info.id] = entry
        // In the order of their numbers, however they came: an array may be called as another type is.
        let place = byName[entry.info.name]?.lastIndex { $0.info.id < entry.info.id }.map { $0 + 1 } ?? 0
        byName[entry.info.name, default: []].insert(entry, at: place)
      }
    }
    self.byID = byID
    self.byName = byName
  }

  /// The same types, in a catalog with other relations.
  package init(_ same: DefinedTypes, composites: CompositeTypes) {
    (sources, byID, byName) = (same.sources, same.byID, same.byName)
    self.composites = composites
  }

  private static func entries(
    _ id: TypeID, _ schema: String, _ name: String, _ definition: Definition
  ) -> [Entry] {
    let array = TypeID(id.rawValue | 1)
    switch definition {
    case .enumeration(let list):
      let labels = EnumType(list)
      return [(id, name), (array, "_" + name)].map { id, name in
        Entry(schema: schema, info: .enumeration(id, name), type: SQLType(id), labels: labels)
      }
    case .range(let multirange):
      let several = id.definedMultirange
      return [
        (id, name), (array, "_" + name), (several, multirange), (TypeID(several.rawValue | 1), "_" + multirange),
      ].map { id, name in Entry(schema: schema, info: .range(id, name), type: SQLType(id), labels: nil) }
    case .known: return [id, array].map { Entry(schema: schema, info: $0.info, type: SQLType($0), labels: nil) }
    case .domain(let base):
      let type = SQLType(base.id, modifier: base.modifier, domain: id.rawValue)
      let own = Entry(schema: schema, info: .domain(id, name, over: base.id), type: type, labels: nil)
      guard let baseArray = base.id.info.array else { return [own] }
      let arrayType = SQLType(baseArray, modifier: base.modifier, domain: array.rawValue)
      return [own, Entry(schema: schema, info: .domainArray(array, "_" + name), type: arrayType, labels: nil)]
    }
  }

  package subscript(_ id: TypeID) -> Entry? { id.isOfRows ? composites?.entry(id) : byID[id] }

  /// The type that `name` means in `schema`, or in the first of the path's schemas that has one.
  package func find(_ name: String, in schema: String?, searchPath: [String]) -> Entry? {
    let entries = byName[name] ?? []
    for schema in schema.map({ [$0] }) ?? searchPath {
      if let found = entries.first(where: { $0.schema == schema }) { return found }
      if let found = composites?.entry(named: name, in: schema) { return found }
    }
    return nil
  }
}

/// Where the work of a thread finds the types of its database.
///
/// Used by one thread at a time, as the session is that owns it.
@safe @usableFromInline package final class TypeScope {
  /// As the work saw them last, for values; as they are, for names.
  private let types: () -> DefinedTypes
  private let newest: () -> DefinedTypes
  private let path: () -> [String]
  /// Looks whether the catalog has changed; nil where that is not for the work to ask.
  package var renew: (() -> Void)?

  package init(
    types: @escaping () -> DefinedTypes, newest: @escaping () -> DefinedTypes, searchPath: @escaping () -> [String]
  ) {
    self.types = types
    self.newest = newest
    path = searchPath
  }

  @usableFromInline static let key = ThreadKey<TypeScope>()

  private static var current: TypeScope? { key.current }

  /// Runs `body`, which finds types here.
  @inlinable @inline(__always)
  package func lent<R, E: Error>(_ body: () throws(E) -> R) throws(E) -> R {
    forget()
    return try TypeScope.key.holding(self, body)
  }

  /// The enums whose values were read or written last: to ask the catalog takes several times as long as that.
  private var recent: [(type: TypeID, labels: EnumType)] = []
  private static let mostRecent = 16

  /// To be called where `types` may answer otherwise than before, within one `lent`.
  @usableFromInline package func forget() { if !recent.isEmpty { recent.removeAll(keepingCapacity: true) } }

  /// They may lack a label that another session has added just now.
  private func recentLabels(_ type: TypeID) -> EnumType? {
    for place in recent.indices where recent[place].type == type { return recent[place].labels }
    guard let labels = types()[type]?.labels else { return nil }
    if recent.count < TypeScope.mostRecent { recent.append((type, labels)) }
    return labels
  }

  static func entry(_ id: TypeID) -> DefinedTypes.Entry? { current?.types()[id] }
  /// The domain with this number.
  static func domain(_ number: UInt32) -> SQLType? { TypeID(number).isDomain ? entry(TypeID(number))?.type : nil }

  /// The type that a written name means, if an application has defined it.
  package static func named(_ name: String, in schema: String?, searchPath: [String]? = nil) -> SQLType? {
    guard let current else { return nil }
    return current.newest().find(name, in: schema, searchPath: searchPath ?? current.path())?.type
  }

  /// The name as a statement needs it: quoted, and with its schema where the search path does not find it.
  static func displayName(_ id: TypeID) -> String {
    guard let current, let entry = current.types()[id] else {
      return (TypeTable.byID[id] ?? id.definedInfo).name
    }
    let found = current.types().find(entry.info.name, in: nil, searchPath: current.path())
    let name = SQLWriter.quoted(entry.info.name)
    // The system's types come before the path.
    let isVisible = found?.info.id == id && TypeTable.named(entry.info.name) == nil
    return isVisible ? name : SQLWriter.quoted(entry.schema) + "." + name
  }

  // MARK: Values of enums

  /// The value that a label stands for.
  ///
  /// - Throws: invalid_text_representation (22P02).
  static func parse(_ text: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    if let rank = current?.recentLabels(type)?.rank(named: text) ?? entry(type)?.labels?.rank(named: text) {
      return Value(arena.copy(rank))
    }
    if let renew = current?.renew {
      renew()
      if let rank = entry(type)?.labels?.rank(named: text) { return Value(arena.copy(rank)) }
    }
    throw SQLError(.invalidText, "invalid input value for enum \(displayName(type)): \"\(text.string)\"")
  }

  static func write(_ value: Value, _ type: TypeID, into buffer: inout ByteBuffer) throws(SQLError) {
    guard let name = current?.recentLabels(type)?.name(of: value.bytes) ?? entry(type)?.labels?.name(of: value.bytes)
    else {
      throw SQLError(.internalError, "a value of enum \(displayName(type)) has no label in this version of the catalog")
    }
    buffer.append(name)
  }
}
