package import Syntax
package import Values

/// The kinds of records in the catalog; the raw value is part of the key.
package enum CatalogObjectKind: UInt8, Sendable, CaseIterable {
  case schema = 1
  case table = 2
  case index = 3
  case view = 4
  case sequence = 5
  case role = 6
  case routine = 7
  case trigger = 8
  case type = 10
  case rowSecurity = 14
  case publication = 20
  case replicaIdentity = 21
  case subscription = 24
}

/// An expression or query in the catalog: its text, in which relations are named by what they were called when it was
/// written, and its tree.
package struct StoredExpression: Hashable, Sendable {
  package let text: String
  package let tree: Syntax.Expression

  package init(_ tree: Syntax.Expression) {
    self.tree = tree
    var writer = SQLWriter(parentheses: .always)
    writer.expression(tree)
    text = writer.text
  }
  package init(text: String) throws(SQLError) {
    self.text = text
    tree = try SQLParser.parseExpression(text)
  }
  init(text: String, tree: Syntax.Expression) {
    self.text = text
    self.tree = tree
  }

  /// The numbers of the table's columns that the expression names, in the order in which it does.
  package func columns(of table: TableDescriptor) -> [Int] {
    var numbers: [Int] = []
    _ = tree.mapped { node in
      guard case .column(let parts) = node.kind else { return node }
      // `column`, `table.column`, or what is within a column.
      let name = parts.count > 1 && parts[0] == table.name ? parts[1] : parts[0]
      if let column = table.column(named: name), !numbers.contains(column.number) { numbers.append(column.number) }
      return node
    }
    return numbers
  }
}

/// A column of a table.
package struct ColumnDescriptor: Hashable, Sendable {
  package enum Identity: UInt8, Sendable { case always = 1, byDefault = 2 }
  /// pg_attribute.attnum: from 1, stable, never used again. The column's place in the row is `number - 1`.
  package var number: Int
  package var name: String
  package var type: SQLType
  /// What it was declared to COLLATE, where that is not its type's: told, and of no effect.
  package var collation: String?
  package var isDropped = false
  package var notNull = false
  package var defaultValue: StoredExpression?
  /// GENERATED ALWAYS AS (…) STORED.
  package var generated: StoredExpression?
  package var identity: Identity?
  /// The sequence that a serial or identity column owns.
  package var sequence: ObjectID?
  /// What the column reads as in rows that were written before it was added.
  package var missing: Datum = .null
  /// Whether the table has it from its parents alone: then it goes with theirs.
  package var isInherited = false
  /// The column's place in a row.
  package var place: Int { number - 1 }
}

/// A CHECK constraint.
package struct CheckConstraint: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var expression: StoredExpression
  package var isValidated = true
  /// NO INHERIT: not a constraint of the tables that inherit.
  package var noInherit = false
  /// Whether the table has it from its parents alone: then it goes with theirs.
  package var isInherited = false
}

/// A FOREIGN KEY constraint of the table that holds it.
package struct ForeignKey: Hashable, Sendable {
  package enum Action: UInt8, Sendable { case noAction = 0, restrict, cascade, setNull, setDefault }
  package var id: ObjectID
  package var name: String
  /// Column numbers of the referencing table, and of the referenced one, in the same order.
  package var columns: [Int]
  package var referencedTable: ObjectID
  package var referencedColumns: [Int]
  /// The unique index that makes the referenced columns a key.
  package var referencedIndex: ObjectID
  package var matchFull = false
  package var onDelete = Action.noAction
  package var onUpdate = Action.noAction
  /// The columns that SET NULL and SET DEFAULT of ON DELETE change; empty for all.
  package var setColumns: [Int] = []
  package var deferrable = false
  package var initiallyDeferred = false
  package var isValidated = true
  /// The key of the partitioned table that this one of its partition is made for.
  package var parent: ObjectID?
}

/// One column or expression of an index's key.
package struct IndexKey: Hashable, Sendable {
  /// The column's number; nil for an expression.
  package var column: Int?
  package var expression: StoredExpression?
  package var type: SQLType
  package var descending = false
  package var nullsFirst = false
  /// How an index of values' parts (Values/Items) takes the column's apart; nil in others.
  package var items: ItemClass?
  /// Whether entries have a range's span (Values/Items/SpanItems.swift) in its place, and so not its order: the first range
  /// of a GiST index, behind plain keys. It and the keys behind it are not decoded.
  package var isSpan = false
  /// How a B-tree was declared to order the column, where that is not its type's usual way.
  package var order: OrderClass?
  /// See OutdatedKeys.swift.
  package var isOutdated = false
}

/// How an index was asked for: PostgreSQL's access methods. But for those with `hasItems` all are made alike: which index is
/// read changes no result, and programs compare what they declared with what the catalog tells.
package enum IndexMethod: UInt8, Sendable, CaseIterable {
  /// One entry a row, in the order of the columns.
  case btree = 0
  case gin
  /// Also that of an exclusion constraint: see Exclusion.swift.
  case gist
  case hash, brin, spgist, bloom

  package var name: String {
    switch self {
    case .btree: "btree"
    case .gin: "gin"
    case .gist: "gist"
    case .hash: "hash"
    case .brin: "brin"
    case .spgist: "spgist"
    case .bloom: "bloom"
    }
  }
  /// pg_am.oid; PostgreSQL's but for bloom, which comes with an extension.
  var number: Int {
    switch self {
    case .btree: 403
    case .hash: 405
    case .gist: 783
    case .gin: 2742
    case .brin: 3580
    case .spgist: 4000
    case .bloom: 10304
    }
  }
}

/// A table with its columns, constraints and indexes.
package final class TableDescriptor: Sendable {
  package let id: ObjectID
  package let name: String
  package let schema: ObjectID
  package let owner: ObjectID
  package let storage: ObjectID
  package let isTemporary: Bool
  /// Whether it was made UNLOGGED. Its rows are logged as all others are.
  package let isUnlogged: Bool
  /// What it was declared WITH, as `name=value`: hints that are told and change nothing.
  package let options: [String]
  /// DISABLE TRIGGER ALL: foreign keys, its own and those that refer to it, are not looked after while its rows change.
  package let isUnguarded: Bool
  /// Every column ever, dropped ones too, by place.
  package let columns: [ColumnDescriptor]
  package let checks: [CheckConstraint]
  package let foreignKeys: [ForeignKey]
  /// Where the rows come from, if it is a materialized view.
  package let materialized: MaterializedQuery?
  /// Set if the rows lie in partitions.
  package let partitionKey: PartitionKey?
  /// The tables that have this one's rows for their own: of a partition, the partitioned table.
  package let parents: [ObjectID]
  /// The rows that it takes, if it is a partition.
  package let bound: PartitionBound?
  /// The index that orders the rows; nil for a table without a primary key.
  package let primaryIndex: IndexDescriptor?
  /// All other indexes, oldest first.
  package let secondaryIndexes: [IndexDescriptor]
  /// The primary one, and then those.
  package let indexes: [IndexDescriptor]
  /// How rows are encoded.
  package let layout: RowLayout
  /// The columns that are not dropped.
  package let live: [ColumnDescriptor]
  /// Their places: all that is needed for each row.
  let livePlaces: [Int]
  /// Those of the columns in which no two rows are equal.
  let uniquePlaces: [Int]

  package init(_ record: TableRecord, indexes: [IndexDescriptor]) {
    id = record.id
    name = record.name
    schema = record.schema
    owner = record.owner
    storage = record.storage
    isTemporary = record.isTemporary
    isUnlogged = record.isUnlogged
    options = record.options
    isUnguarded = record.isUnguarded
    columns = record.columns
    checks = record.checks
    foreignKeys = record.foreignKeys
    materialized = record.materialized
    partitionKey = record.partitionKey
    parents = record.parents
    bound = record.bound
    primaryIndex = indexes.first { $0.isPrimary }
    secondaryIndexes = indexes.filter { !$0.isPrimary }.sorted { $0.id < $1.id }
    self.indexes = (primaryIndex.map { [$0] } ?? []) + secondaryIndexes
    layout = RowLayout(types: record.columns.map(\.type), missing: record.columns.map(\.missing))
    live = record.columns.filter { !$0.isDropped }
    livePlaces = live.map(\.place)
    // No key path: one with a subscript is built anew for each table.
    uniquePlaces = indexes.filter { $0.isUnique && $0.predicate == nil && $0.keys.count == 1 }
      .compactMap { index in index.keys[0].column.map { $0 - 1 } }
  }

  package var record: TableRecord {
    TableRecord(
      id: id, name: name, schema: schema, owner: owner, storage: storage, isTemporary: isTemporary, columns: columns,
      checks: checks, foreignKeys: foreignKeys, materialized: materialized, partitionKey: partitionKey,
      parents: parents,
      bound: bound, isUnlogged: isUnlogged, options: options, isUnguarded: isUnguarded)
  }
  package func column(named name: String) -> ColumnDescriptor? { live.first { $0.name == name } }
  package func column(_ number: Int) -> ColumnDescriptor { columns[number - 1] }
  /// The column numbers of the primary key; empty if there is none.
  package var primaryKeyColumns: [Int] { primaryIndex?.keys.compactMap(\.column) ?? [] }
}

/// What the catalog stores of a table; its indexes have records of their own.
package struct TableRecord: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var schema: ObjectID
  package var owner: ObjectID = .bootstrapRole
  package var storage: ObjectID
  package var isTemporary = false
  package var columns: [ColumnDescriptor] = []
  package var checks: [CheckConstraint] = []
  package var foreignKeys: [ForeignKey] = []
  package var materialized: MaterializedQuery?
  package var partitionKey: PartitionKey?
  package var parents: [ObjectID] = []
  package var bound: PartitionBound?
  package var isUnlogged = false
  package var options: [String] = []
  package var isUnguarded = false
}

/// A view: a query with a name.
package struct ViewDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var schema: ObjectID
  package var owner: ObjectID = .bootstrapRole
  /// The columns, as they were when the view was made.
  package var columns: [ViewColumn] = []
  /// The query's text, and the schemas in which it looks names up.
  package var text: String
  package var query: Syntax.Query
  package var searchPath: [String] = ["public"]
  /// Relations that the query reads: they cannot be dropped without the view.
  package var dependencies: [ObjectID] = []
  /// WITH CHECK OPTION: rows that are written through the view must be in it.
  package var checkOption: Syntax.CreateView.CheckOption?
  /// `security_invoker`: who reads the view, not its owner, needs the rights on what it reads.
  package var asksInvoker = false
  /// `security_barrier`: what its readers evaluate sees only the rows that it shows.
  package var isBarrier = false
}

/// A column of a view.
package struct ViewColumn: Hashable, Sendable {
  package var name: String
  package var type: SQLType
}

/// A sequence's definition; its state is not in the catalog (see SequenceStore).
package struct SequenceDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var schema: ObjectID
  package var owner: ObjectID = .bootstrapRole
  /// Where the state is. RESTART gives a new place, so that it takes effect with its transaction.
  package var storage: ObjectID
  /// The first value of a state that does not exist yet, if not `start`.
  package var restart: Int64?
  package var type: SQLType = .int8
  package var start: Int64 = 1
  package var increment: Int64 = 1
  package var minimum: Int64 = 1
  package var maximum: Int64 = .max
  package var cache: Int64 = 1
  package var cycles = false
  package var ownerTable: ObjectID?
  package var ownerColumn: Int?
  package var isIdentity = false
}

package struct SchemaDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var owner: ObjectID = .bootstrapRole
}

/// A role. The password is kept as a SCRAM verifier, never in clear.
package struct RoleDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var isSuperuser = false
  package var canLogin = false
  package var canCreateRole = false
  package var canCreateDatabase = false
  package var inherits = true
  package var isReplication = false
  package var bypassesRowSecurity = false
  package var connectionLimit = -1
  package var verifier: String?
  package var validUntil: String?
  package var memberOf: [ObjectID] = []
  /// `ALTER ROLE … SET`.
  package var settings: [String: String] = [:]
  /// `ALTER DATABASE … SET` and `ALTER ROLE ALL SET`, for every role: the first one keeps them, which is always there.
  package var commonSettings: [String: String] = [:]
}

/// Any relation that a name can mean.
package enum Relation: Sendable {
  case table(TableDescriptor)
  case view(ViewDescriptor)
  case sequence(SequenceDescriptor)
  case index(IndexDescriptor)
  /// A composite type, which has columns and no rows.
  case composite(TypeDescriptor)
  case system(SystemRelation)

  package var id: ObjectID {
    switch self {
    case .table(let table): table.id
    case .view(let view): view.id
    case .sequence(let sequence): sequence.id
    case .index(let index): index.id
    case .composite(let type): type.id
    case .system(let system): system.id
    }
  }
  package var name: String {
    switch self {
    case .table(let table): table.name
    case .view(let view): view.name
    case .sequence(let sequence): sequence.name
    case .index(let index): index.name
    case .composite(let type): type.name
    case .system(let system): system.name
    }
  }
  package var schema: ObjectID {
    switch self {
    case .table(let table): table.schema
    case .view(let view): view.schema
    case .sequence(let sequence): sequence.schema
    case .index(let index): index.schema
    case .composite(let type): type.schema
    case .system(let system): system.schema
    }
  }
}
