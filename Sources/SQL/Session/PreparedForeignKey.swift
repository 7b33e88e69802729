internal import Syntax
internal import Values

/// What checking a foreign key takes, worked out once for a catalog: where the referenced rows are, and the statements over
/// those that refer to them.
final class PreparedForeignKey {
  /// The unique index of a table that holds referenced rows.
  final class Target {
    let storage: ObjectID
    let isPrimary: Bool
    fileprivate let prefix: [UInt8]
    /// The index's columns, each with the place of its value among the foreign key's.
    fileprivate let columns: [(column: KeyColumn, place: Int)]

    fileprivate init(_ table: TableDescriptor, _ index: IndexDescriptor, _ names: [String]) {
      (storage, isPrimary, prefix) = (table.storage, index.isPrimary, KeySpace.prefix(index.storage))
      columns = index.keys.compactMap { part in
        guard let column = part.column, let place = names.firstIndex(of: table.column(column).name) else { return nil }
        return (part.keyColumn, place)
      }
    }
  }

  let catalogSerial: UInt64
  let key: ForeignKey
  let parent: TableDescriptor
  let child: TableDescriptor
  /// Of the statements' parameters. The referenced column may be the wider one: its old values are compared whole, and its new
  /// ones are assigned, which fails where they do not fit.
  let parameterTypes: [SQLType]
  /// Whether an action may call functions that the owner of the table that refers has chosen.
  let runsOwnersCode: Bool
  private let childRows: String
  /// For each column that is cast to be compared, the referenced type; empty if none is.
  private let castTypes: [TypeID?]
  private var casts: [CompiledExpression?] = []
  private lazy var context = EvaluationContext(arena: arena)
  /// Of the referenced columns: partitions number them in their own ways.
  private let names: [String]
  private let target: Target?
  private var partitions: [ObjectID: Target] = [:]
  private let arena = Arena(initialBytes: 256)
  private var bytes = ByteBuffer(capacity: 64)

  /// Nil where one of the tables is gone.
  ///
  /// - Parameter numbering: the table by whose numbers `key` names the referenced columns, where that may be a partition.
  init?(_ key: ForeignKey, of table: ObjectID, numbering: TableDescriptor? = nil, _ catalog: CatalogSnapshot) {
    guard let parent = catalog.tables[key.referencedTable], let child = catalog.tables[table] else { return nil }
    let referenced = key.referencedColumns.map { (numbering ?? parent).column($0) }
    let names = referenced.map(\.name)
    (catalogSerial, self.key, self.parent, self.child, self.names) = (catalog.serial, key, parent, child, names)
    let types = key.columns.map { child.column($0).type.id }
    let cast: [TypeID?] = zip(types, referenced).map { $0.isCast(toReferTo: $1.type.id) ? $1.type.id : nil }
    castTypes = cast.contains { $0 != nil } ? cast : []
    let own: [TypeID] = zip(types, cast).map { $1 ?? ($0 == .int2 || $0 == .int4 ? .int8 : $0) }
    parameterTypes = (own + referenced.map(\.type.id)).map { SQLType($0) }
    let setsDefault = key.onDelete == .setDefault || key.onUpdate == .setDefault
    runsOwnersCode = ([child] + (child.isPartitioned ? catalog.descendants(of: child) : [])).contains { holder in
      holder.computesOnWrite || setsDefault
        || catalog.triggers[holder.id]?.contains { $0.kind.contains(.before) } == true
    }
    childRows = catalog.ownRows(of: child)
    target =
      parent.isPartitioned ? nil : catalog.index(key.referencedIndex, of: parent).map { Target(parent, $0, names) }
  }

  // MARK: The referenced rows

  /// The values of a row that refers, as the referenced row has them. All else here takes these.
  func referenced(by values: [Datum], _ session: SQLSession) throws(SQLError) -> [Datum] {
    guard !castTypes.isEmpty else { return values }
    if casts.isEmpty {
      let resolver = try session.makeBinder().resolver
      casts = try zip(key.columns, castTypes).map { (number, type) throws(SQLError) in
        guard let type else { return nil }
        return try CompiledExpression(
          try resolver.coerce(.column(0, child.column(number).type), to: SQLType(type), .explicit))
      }
    }
    arena.reset()
    let row = ValueBuffer(1)
    return try zip(values, casts).map { (value, cast) throws(SQLError) in
      guard let cast else { return value }
      row[0] = value.value(in: arena)
      return Datum(try cast.value(row.frame, &context))
    }
  }

  /// The key of the entry that a row with these values has, valid until the next call. Nil if there can be no such row.
  func entry(_ values: [Datum], _ session: SQLSession) throws(SQLError) -> (key: Bytes, target: Target)? {
    arena.reset()
    guard let target = parent.isPartitioned ? try partition(values, session) : target else { return nil }
    bytes.removeAll()
    bytes.append(target.prefix)
    for (column, place) in target.columns {
      let value = values[place].value(in: arena)
      if value.isNull { return nil }
      if value.kind == .int, column.type.id == .int4, Int32(exactly: value.int) == nil { return nil }
      if value.kind == .int, column.type.id == .int2, Int16(exactly: value.int) == nil { return nil }
      KeyCodec.append(value, column, to: &bytes)
    }
    return (bytes.bytes, target)
  }

  private func partition(_ values: [Datum], _ session: SQLSession) throws(SQLError) -> Target? {
    let catalog = try session.catalog()
    var table = parent
    while table.isPartitioned {
      let id = try session.partitionChooser(table)?.partition { place in
        names.firstIndex(of: table.columns[place].name).map { values[$0].value(in: arena) }
      }
      guard let id, let next = catalog.tables[id] else { return nil }
      table = next
    }
    if let known = partitions[table.id] { return known }
    partitions[table.id] = catalog.index(key.referencedIndex, of: table).map { Target(table, $0, names) }
    return partitions[table.id]
  }

  // MARK: The rows that refer

  // The first parameters are the old key's values; those of the new one follow.
  private(set) lazy var selectAll = "SELECT 1 FROM \(childRows) WHERE \(condition)"
  private(set) lazy var selectOne = selectAll + " LIMIT 1"
  private(set) lazy var lockOne = selectOne + " FOR KEY SHARE"
  private(set) lazy var onDelete =
    key.onDelete == .cascade
    ? "DELETE FROM \(childRows) WHERE \(condition)"
    : update(key.onDelete, key.setColumns.isEmpty ? key.columns : key.setColumns)
  private(set) lazy var onUpdate = update(key.onUpdate, key.columns)

  /// `selectOne` for a key of which some values are null.
  func selectOne(like values: [Datum]) -> String {
    let tests = values.indices.map { compared($0) + (values[$0].isNull ? " IS NULL" : " = $\($0 + 1)") }
    return "SELECT 1 FROM \(childRows) WHERE \(tests.joined(separator: " AND ")) LIMIT 1"
  }

  private var condition: String {
    key.columns.indices.map { "\(compared($0)) = $\($0 + 1)" }.joined(separator: " AND ")
  }

  private func compared(_ place: Int) -> String {
    child.column(key.columns[place]).text(comparedWith: parameterTypes[place].id)
  }

  private func update(_ action: ForeignKey.Action, _ columns: [Int]) -> String {
    let sets = equations(columns) {
      action == .cascade ? "$\(columns.count + $0 + 1)" : action == .setNull ? "NULL" : "DEFAULT"
    }
    return "UPDATE \(childRows) SET \(sets.joined(separator: ", ")) WHERE \(condition)"
  }

  private func equations(_ columns: [Int], _ value: (Int) -> String) -> [String] {
    columns.enumerated().map { "\(SQLWriter.quoted(child.column($1).name)) = \(value($0))" }
  }
}

extension TypeID {
  /// Whether a foreign key casts its values to look them up among those of `referenced`: as PostgreSQL does unasked, and alike in
  /// every session.
  func isCast(toReferTo referenced: TypeID) -> Bool {
    switch referenced {
    case .numeric: [.int2, .int4, .int8].contains(self)
    case .float4, .float8: self != referenced && [.int2, .int4, .int8, .numeric, .float4].contains(self)
    case .text, .varchar: self == .bpchar || self == .citext
    case .bpchar: self == .text || self == .varchar
    case .timestamp: self == .date
    default: false
    }
  }
}

extension ColumnDescriptor {
  /// As statements for foreign keys name it.
  func text(comparedWith referenced: TypeID) -> String {
    SQLWriter.quoted(name) + (type.id.isCast(toReferTo: referenced) ? "::pg_catalog.\"\(referenced.info.name)\"" : "")
  }
}

extension CatalogSnapshot {
  /// The table as statements for foreign keys name it: without the tables that inherit from it, which do not have those.
  func ownRows(of table: TableDescriptor) -> String {
    let schema = schema(table.schema)?.name ?? "public"
    return "\(table.isPartitioned ? "" : "ONLY ")\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(table.name))"
  }
}
