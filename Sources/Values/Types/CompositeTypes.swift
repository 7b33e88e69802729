internal import Synchronization
internal import Syntax

// Types of rows: composite types (`CREATE TYPE … AS (…)`), and the rows of every table and view, whose type has its name.
//
// **The number says that a value is a record, the catalog what its fields are called.** A composite type has the number
// 0x20000000 + 2·n, its array that + 1. For a type of its own n is a fresh object id; for the rows of a relation it is the
// relation's, so that they need no record in the catalog and cost nothing until somebody names them.
//
// Values are records (TypeCodec+Record.swift), which say themselves what types their fields have. Whoever stores, compares,
// hashes or moves them needs no catalog; text and binary form in, JSON and names do.

extension TypeID {
  private static let firstComposite: UInt32 = 1 << 29

  /// The composite type of this object id, or the rows of this relation; nil where the id is too large to be one's.
  package init?(composite id: UInt32) {
    guard id > 127, id < 1 << 28 else { return nil }
    self.init(TypeID.firstComposite | id << 1)
  }

  /// Whether the number is that of a composite type or of an array of one. The types of extensions have numbers that no
  /// object gets.
  @inlinable package var isOfRows: Bool { rawValue >> 29 == 1 && rawValue > 0x2000_00ff }
  @inlinable package var isComposite: Bool { isOfRows && rawValue & 1 == 0 }
  /// Whether values lie as records do.
  package var isRecord: Bool { self == .record || isComposite }
  /// The relation whose rows these are, if they are a relation's.
  package var relation: UInt32 { (rawValue & (TypeID.firstComposite - 1)) >> 1 }

  /// Whether values are read and written with the help of the catalog.
  package var needsCatalog: Bool { isDefined || isOfRows || isOfDefinedRanges }
  /// How values lie; found without the catalog.
  var storage: StorageClass { TypeTable.storage(of: self) }
}

extension SQLType {
  /// Whether what a cast to the type does is in the catalog.
  package var needsCatalog: Bool { domain != 0 || id.isOfRows }
}

extension TypeInfo {
  /// - Parameter name: that of the composite type, also for its array.
  static func rows(_ id: TypeID, _ name: String) -> TypeInfo {
    let isArray = !id.isComposite
    let own = isArray ? "_" + name : name
    return TypeInfo(
      id: id, name: own, displayName: SQLWriter.quoted(own), array: isArray ? nil : TypeID(id.rawValue | 1),
      element: isArray ? TypeID(id.rawValue & ~1) : nil, category: isArray ? .array : .composite, isPreferred: false,
      length: -1, storage: .variable)
  }
}

/// A field of a composite type.
package struct Attribute: Hashable, Sendable {
  package var name: String
  package var type: SQLType
  package init(name: String, type: SQLType) {
    self.name = name
    self.type = type
  }
}

/// Finds the composite types of a database: what was asked for once is kept.
package final class CompositeTypes: Sendable {
  package typealias Found = (schema: String, name: String, attributes: [Attribute])
  private let find: @Sendable (TypeID) -> Found?
  private let number: @Sendable (_ name: String, _ schema: String) -> TypeID?
  private let known = Mutex<[TypeID: DefinedTypes.Entry]>([:])

  /// - Parameters:
  ///   - find: what the composite type of a number is.
  ///   - number: which number the composite type of a name has.
  package init(
    find: @escaping @Sendable (TypeID) -> Found?, number: @escaping @Sendable (String, String) -> TypeID?
  ) {
    self.find = find
    self.number = number
  }

  func entry(_ id: TypeID) -> DefinedTypes.Entry? {
    if let entry = known.withLock({ $0[id] }) { return entry }
    guard id.isOfRows, let found = find(TypeID(id.rawValue & ~1)) else { return nil }
    let entry = DefinedTypes.Entry(
      schema: found.schema, info: .rows(id, found.name), type: SQLType(id), labels: nil, attributes: found.attributes)
    known.withLock { $0[id] = entry }
    return entry
  }

  func entry(named name: String, in schema: String) -> DefinedTypes.Entry? {
    if let id = number(name, schema) { return entry(id) }
    // `_name` is the array.
    guard name.hasPrefix("_"), let id = number(String(name.dropFirst()), schema) else { return nil }
    return entry(TypeID(id.rawValue | 1))
  }
}

extension TypeScope {
  /// The fields of a composite type, in their order; nil for what is none.
  package static func attributes(_ type: TypeID) -> [Attribute]? { type.isComposite ? entry(type)?.attributes : nil }

  /// The same of a type whose values are to be read.
  ///
  /// - Throws: undefined_object (42704) where the type is gone.
  static func requireAttributes(_ type: TypeID) throws(SQLError) -> [Attribute] {
    guard let attributes = attributes(type) else {
      throw SQLError(.undefinedObject, "type \(displayName(type)) does not exist")
    }
    return attributes
  }
}
