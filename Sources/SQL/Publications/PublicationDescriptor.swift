internal import Syntax
package import Values

// Publications in the catalog, and by what followers know rows.

package struct PublicationDescriptor: Hashable, Sendable {
  package struct Member: Hashable, Sendable {
    package var table: ObjectID
    /// The numbers of the columns that are sent; empty: all.
    package var columns: [Int] = []
    /// The rows that are sent.
    package var condition: StoredExpression?
  }
  package struct Operations: OptionSet, Hashable, Sendable {
    package let rawValue: Int
    package init(rawValue: Int) { self.rawValue = rawValue }
    static let insert = Operations(rawValue: 1)
    static let update = Operations(rawValue: 2)
    static let delete = Operations(rawValue: 4)
    static let truncate = Operations(rawValue: 8)
    static let all: Operations = [.insert, .update, .delete, .truncate]
  }
  package var id: ObjectID
  package var name: String
  package var owner: ObjectID
  package var isForAllTables = false
  package var operations = Operations.all
  /// Whether the rows of partitions are told as those of the partitioned table.
  package var isViaRoot = false
  package var members: [Member] = []
  /// All tables of these schemas, those that are yet to be made, too.
  package var schemas: [ObjectID] = []
}

extension PublicationDescriptor {
  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(name)
    w.put(owner)
    w.put(isForAllTables)
    w.put(operations.rawValue)
    w.put(isViaRoot)
    w.put(members) {
      $0.put($1.table)
      $0.put($1.columns) { $0.put($1) }
      $0.put($1.condition) { $0.put($1) }
    }
    w.put(schemas) { $0.put($1) }
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    self.init(id: try r.id(), name: try r.string(), owner: try r.id())
    isForAllTables = try r.bool()
    operations = Operations(rawValue: try r.int())
    isViaRoot = try r.bool()
    members = try r.list { r throws(SQLError) in
      Member(
        table: try r.id(), columns: try r.list { r throws(SQLError) in try r.int() },
        condition: try r.optional { r throws(SQLError) in try r.expression() })
    }
    schemas = try r.list { r throws(SQLError) in try r.id() }
  }
}

/// By what followers know the rows of a table, if not by its primary key.
package struct ReplicaIdentity: Hashable, Sendable {
  package enum Kind: Int, Sendable { case full = 1, index }
  package var id: ObjectID
  package var table: ObjectID
  package var kind: Kind
  /// The unique index whose columns are the key.
  package var index: ObjectID?

  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(table)
    w.put(kind.rawValue)
    w.put(index) { $0.put($1) }
  }

  init(id: ObjectID, table: ObjectID, kind: Kind, index: ObjectID? = nil) {
    (self.id, self.table, self.kind, self.index) = (id, table, kind, index)
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    (id, table) = (try r.id(), try r.id())
    let number = try r.int()
    guard let kind = Kind(rawValue: number) else { throw CatalogReader.damaged("unknown replica identity \(number)") }
    self.kind = kind
    index = try r.optional { r throws(SQLError) in try r.id() }
  }
}

extension CatalogSnapshot {
  package var publications: [PublicationDescriptor] {
    everything.publications
      .sorted { $0.id < $1.id }
  }

  func publication(named name: String) -> PublicationDescriptor? { publications.first { $0.name == name } }

  /// The index by whose columns followers know the rows of a table; nil: by all columns, or not at all.
  func identityIndex(of table: TableDescriptor) -> IndexDescriptor? {
    guard let identity = replicaIdentities[table.id] else { return table.primaryIndex }
    return identity.index.flatMap { id in table.indexes.first { $0.id == id } }
  }

  /// pg_class.relreplident.
  func identityLetter(of table: TableDescriptor) -> String {
    switch replicaIdentities[table.id]?.kind {
    case nil: "d"
    case .full: "f"
    case .index: "i"
    }
  }

  /// A member's condition as followers compute it, which have no session.
  func rowFilter(_ condition: StoredExpression, _ table: TableDescriptor, _ registry: FunctionRegistry) throws(SQLError)
    -> TypedExpression
  {
    try binder(registry).rowCondition(condition.tree, table, .check).withoutPositions
  }

  /// What is published of each table: of a partitioned one itself, where its partitions are told as it, and them otherwise.
  func published(_ publication: PublicationDescriptor) -> [PublicationDescriptor.Member] {
    let membership = PublicationMembership(publication, in: self)
    return allTables.compactMap { table in
      membership.member(for: table).flatMap {
        $0.table == table.id && (publication.isViaRoot || !table.isPartitioned) ? $0 : nil
      }
    }.sorted { $0.table < $1.table }
  }
}
