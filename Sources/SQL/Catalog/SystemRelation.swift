package import Syntax
package import Transactions
package import Values

// The relations of pg_catalog and information_schema: computed from the catalog when they are read, never stored.

/// A relation that the system provides.
package final class SystemRelation: Sendable {
  package struct Column: Sendable {
    package let name: String
    package let type: SQLType
    package init(_ name: String, _ type: SQLType) {
      self.name = name
      self.type = type
    }
  }
  package let id: ObjectID
  package let name: String
  package let schema: ObjectID
  package let columns: [Column]
  /// The rows, one datum a column.
  package func rows(_ context: SystemContext) throws(SQLError) -> [[Datum]] { try makeRows(context) }
  private let makeRows: @Sendable (SystemContext) throws(SQLError) -> [[Datum]]

  package init(
    id: ObjectID, name: String, schema: ObjectID, columns: [Column],
    rows: @escaping @Sendable (SystemContext) throws(SQLError) -> [[Datum]]
  ) {
    self.id = id
    self.name = name
    self.schema = schema
    self.columns = columns
    makeRows = rows
  }

  package static let schemas: [SchemaDescriptor] = [
    SchemaDescriptor(id: .systemSchema, name: "pg_catalog"),
    SchemaDescriptor(id: .informationSchema, name: "information_schema"),
  ]
  package static let byID: [ObjectID: SystemRelation] = Dictionary(
    uniqueKeysWithValues: SystemCatalog.all.map { ($0.id, $0) })
  private static let systemByName = Dictionary(
    uniqueKeysWithValues: SystemCatalog.all.filter { $0.schema == .systemSchema }.map { ($0.name, $0) })
  private static let informationByName = Dictionary(
    uniqueKeysWithValues: SystemCatalog.all.filter { $0.schema == .informationSchema }.map { ($0.name, $0) })

  package static func named(_ name: String, in schema: ObjectID) -> SystemRelation? {
    switch schema {
    case .systemSchema: systemByName[name]
    case .informationSchema: informationByName[name]
    default: nil
    }
  }

  /// `SELECT * FROM sequence`.
  package static func sequence(_ sequence: SequenceDescriptor) -> SystemRelation {
    SystemRelation(
      id: sequence.id, name: sequence.name, schema: sequence.schema,
      columns: [Column("last_value", .int8), Column("log_cnt", .int8), Column("is_called", .bool)]
    ) { context throws(SQLError) in
      let state = try context.sequences.current(sequence.storage, SequenceStore.Rule(sequence))
      return [[.int(state.last), .int(0), .bool(state.isCalled)]]
    }
  }
}

/// What system functions and the rows of system relations are computed from.
package struct SystemContext: Sendable {
  package var catalog: CatalogSnapshot
  package var sequences: SequenceStore
  package var statistics: StatisticsStore
  package var searchPath: [String]
  package var database: String
  package var user: String
  package var sessionUser: String
  /// The session's settings as SHOW prints them, with their descriptions; for relations alone, as are the next two lists.
  package var settings: [(name: String, value: String, description: String)] = []
  /// Who knows the sessions, where there is one.
  package var server: (any ActivityProvider)?
  /// The session's prepared statements.
  package var prepared: [PreparedRow] = []
  /// The session's cursors.
  package var cursors: [CursorRow] = []
  /// Who knows the locks.
  package var manager: TransactionManager?
  package var leases: LeaseStore?
  package var slots: SlotStore?
  package var slowStatements: SlowStatements?
  package var topics: TopicStore?
  /// The session's large objects.
  var largeObjects: LargeObjects?
  /// For `pg_stat_statements`.
  var figures: StatementFigures?
  /// Nil where all rows of a relation are asked for.
  var focus: SystemFocus?
  /// What is built in, to find the types in stored expressions.
  var registry: FunctionRegistry?
  /// Who follows the subscriptions.
  package var subscriptions: (any SubscriptionProvider)?
}
