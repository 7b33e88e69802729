internal import Encoding
internal import Syntax
package import Values

// Types that applications define, in the catalog: records of their own kind, so that a database without any is as it was.
//
// A type's object id is its number (`TypeID(enumeration:)`, `TypeID(domain:)`), so pg_type.oid, comments, owners and
// dependencies name one thing by one number.

/// An enum, a domain, a composite type, a range type, or the type of an extension.
package struct TypeDescriptor: Hashable, Sendable {
  package enum Definition: Hashable, Sendable {
    /// Its labels, in their order.
    case enumeration([EnumLabel])
    case domain(Domain)
    /// Its fields, in their order.
    case composite([Attribute])
    /// Of what type its ends are is in its number.
    case range(multirange: String)
    /// One that the program knows, brought by the extension of its name.
    case known
  }
  /// What a domain adds to the type beneath it.
  package struct Domain: Hashable, Sendable {
    package var base: SQLType
    package var notNull = false
    package var defaultValue: StoredExpression?
    /// Over the column `value`.
    package var checks: [CheckConstraint] = []
  }
  package var id: ObjectID
  package var name: String
  package var schema: ObjectID
  package var owner: ObjectID = .bootstrapRole
  package var definition: Definition

  package var labels: [EnumLabel]? { if case .enumeration(let labels) = definition { labels } else { nil } }
  package var domain: Domain? { if case .domain(let domain) = definition { domain } else { nil } }
  package var attributes: [Attribute]? { if case .composite(let list) = definition { list } else { nil } }
  /// The name of a range type's multirange.
  package var multirange: String? { if case .range(let name) = definition { name } else { nil } }
  /// What a column of the type has.
  package var type: SQLType {
    guard let domain else { return SQLType(TypeID(id.rawValue)) }
    return SQLType(domain.base.id, modifier: domain.base.modifier, domain: id.rawValue)
  }
  /// Whether `other` is this type or an array of it.
  package func isType(of other: SQLType) -> Bool {
    (other.domain == 0 ? other.id.defined?.rawValue : other.domain & ~1) == id.rawValue
  }
}

extension ObjectID {
  /// The extension plpgsql, which is always there.
  static let procedures = ObjectID(13575)
}

// MARK: As stored

extension TypeDescriptor {
  /// What kind of type it is; others may follow.
  private enum Kind: Int { case enumeration = 1, domain, known, composite, range }

  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(name)
    w.put(schema)
    w.put(owner)
    switch definition {
    case .enumeration(let labels):
      w.put(Kind.enumeration.rawValue)
      w.put(labels) {
        $0.put(ObjectID($1.id))
        $0.put($1.name)
        $0.writer.append(lengthPrefixed: $1.rank)
      }
    case .domain(let domain):
      w.put(Kind.domain.rawValue)
      w.put(domain.base)
      w.put(domain.notNull)
      w.put(domain.defaultValue) { $0.put($1) }
      w.put(domain.checks) { $1.write(&$0) }
    case .composite(let attributes):
      w.put(Kind.composite.rawValue)
      w.put(attributes) {
        $0.put($1.name)
        $0.put($1.type)
      }
    case .range(let multirange):
      w.put(Kind.range.rawValue)
      w.put(multirange)
    case .known: w.put(Kind.known.rawValue)
    }
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    self.init(
      id: try r.id(), name: try r.string(), schema: try r.id(), owner: try r.id(), definition: .enumeration([]))
    let kind = try r.int()
    switch (Kind(rawValue: kind), TypeID(id.rawValue)) {
    case (.enumeration, let type) where type.isEnumeration:
      let labels = try r.list { r throws(SQLError) in
        EnumLabel(id: try r.id().rawValue, name: try r.string(), rank: try r.blob())
      }
      for (label, next) in zip(labels, labels.dropFirst()) where !label.rank.lexicographicallyPrecedes(next.rank) {
        throw CatalogReader.damaged("the labels of enum \(name) are not in order")
      }
      definition = .enumeration(labels)
    case (.domain, let type) where type.isDomain:
      var domain = Domain(base: try r.type(), notNull: try r.bool())
      domain.defaultValue = try r.optional { r throws(SQLError) in try r.expression() }
      domain.checks = try r.list { r throws(SQLError) in try CheckConstraint(&r) }
      definition = .domain(domain)
    case (.composite, let type) where type.isComposite:
      definition = .composite(
        try r.list { r throws(SQLError) in Attribute(name: try r.string(), type: try r.type()) })
    case (.range, let type) where type.isDefinedRange: definition = .range(multirange: try r.string())
    case (.known, let type) where Extension.all.contains { $0.types.contains { $0 == type } }: definition = .known
    default:
      throw SQLError(
        .objectNotInState, "type \"\(name)\" is of kind \(kind), which this program does not know",
        hint: "Open the database with the program that wrote it, or a later one.")
    }
  }
}

// MARK: Looking up

extension CatalogSnapshot {
  package func type(_ id: ObjectID) -> TypeDescriptor? {
    if case .type(let type) = records[id] { type } else { nil }
  }
  package func type(_ name: String, in schema: ObjectID) -> TypeDescriptor? {
    types.first { $0.schema == schema && $0.name == name }
  }

  /// The composite type whose values the rows of a relation are, or that it is; `record` where there is none, as for the
  /// system's relations.
  func rowType(of relation: ObjectID) -> SQLType {
    switch records[relation] {
    case .type(let type) where type.attributes != nil: type.type
    case .table, .view: TypeID(composite: relation.rawValue).map { SQLType($0) } ?? .record
    default: .record
    }
  }

  /// The relation whose rows have the type, or are the elements of such an array.
  func relation(ofRows type: SQLType) -> Relation? {
    guard type.id.isOfRows, self.type(ObjectID(type.id.rawValue & ~1)) == nil else { return nil }
    return relation(ObjectID(type.id.relation))
  }

  /// The fields of a composite type; nil for others.
  func attributes(of type: TypeID) -> [Attribute]? { type.isComposite ? definedTypes[type]?.attributes : nil }

  /// The type that a column was declared with, if an application has defined it.
  package func definition(of type: SQLType) -> TypeDescriptor? {
    self.type(ObjectID(type.domain == 0 ? type.id.defined?.rawValue ?? 0 : type.domain & ~1))
  }

  /// - Parameter number: the relation or composite type of a name, in the schema of a name.
  static func composites(
    _ records: CatalogRecords, _ number: @escaping @Sendable (String, String) -> ObjectID?
  ) -> CompositeTypes {
    CompositeTypes(
      find: { id in
        guard let type = TypeDescriptor(rows: id, records), let attributes = type.attributes else { return nil }
        return (name(type.schema, records), type.name, attributes)
      },
      number: { text, schema in
        guard let id = number(text, schema) else { return nil }
        switch records[id] {
        case .type(let type): return type.attributes == nil ? nil : TypeID(type.id.rawValue)
        case .table, .view: return TypeID(composite: id.rawValue)
        default: return nil
        }
      })
  }

  private static func name(_ schema: ObjectID, _ records: CatalogRecords) -> String {
    if case .schema(let found)? = records[schema] { found.name } else { "?" }
  }

  /// What values and written types are read with.
  ///
  /// - Parameter old: what an older catalog had: entries of types that are the same are taken over.
  static func defined(
    _ types: [TypeDescriptor], _ records: CatalogRecords, _ composites: CompositeTypes, like old: DefinedTypes?
  ) -> DefinedTypes {
    DefinedTypes(
      types.compactMap { type in
        let definition: DefinedTypes.Definition
        switch type.definition {
        case .enumeration(let labels): definition = .enumeration(labels)
        case .domain(let domain): definition = .domain(domain.base)
        case .range(let multirange): definition = .range(multirange: multirange)
        case .known: definition = .known
        case .composite: return nil
        }
        return (TypeID(type.id.rawValue), name(type.schema, records), type.name, definition)
      }, composites: composites, like: old)
  }
}

extension TypeDescriptor {
  /// The composite type of this number, which may be that of a relation's rows.
  init?(rows type: TypeID, _ records: CatalogRecords) {
    guard type.isComposite else { return nil }
    switch records[ObjectID(type.rawValue)] ?? records[ObjectID(type.relation)] {
    case .type(let found) where found.id.rawValue == type.rawValue: self = found
    case .table(let table):
      let attributes = table.columns.filter { !$0.isDropped }.map { Attribute(name: $0.name, type: $0.type) }
      self.init(
        id: ObjectID(type.rawValue), name: table.name, schema: table.schema, owner: table.owner,
        definition: .composite(attributes))
    case .view(let view):
      self.init(
        id: ObjectID(type.rawValue), name: view.name, schema: view.schema, owner: view.owner,
        definition: .composite(view.columns.map { Attribute(name: $0.name, type: $0.type) }))
    default: return nil
    }
  }
}
