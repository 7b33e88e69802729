internal import Syntax
internal import Values

/// How rows that the publisher tells of are written to the table that has their name here.
///
/// A row is known by the table's own primary key where the publisher sends that, otherwise by all that is sent of it; of
/// several that are alike, one is meant.
final class AppliedTable {
  typealias Field = ChangeMessage.Field

  let table: TableDescriptor
  private let name: String
  private let ownRows: String
  private let relation: ChangeMessage.Relation
  /// Those here, in the order of the publisher's.
  private let columns: [ColumnDescriptor]
  /// The columns by which a row is known.
  private let keys: [Int]
  private let isKnownByKey: Bool
  /// Of the subscription's owner, who may be a superuser no more.
  private let rights: Rights
  private var statements: [[UInt8]: PreparedStatement] = [:]
  private let arena = Arena(initialBytes: 256)

  /// - Throws: object_not_in_prerequisite_state where the table or a column is missing.
  init(_ relation: ChangeMessage.Relation, _ catalog: CatalogSnapshot, _ rights: Rights) throws(SQLError) {
    let place = "\"\(relation.schema).\(relation.name)\""
    let found = catalog.schema(named: relation.schema).flatMap { catalog.relation(relation.name, in: $0.id) }
    guard case .table(let table)? = found, table.materialized == nil else {
      throw SQLError(.objectNotInState, "logical replication target relation \(place) does not exist")
    }
    var columns: [ColumnDescriptor] = []
    var missing: [String] = []
    for column in relation.columns {
      if let own = table.column(named: column.name), own.generated == nil {
        columns.append(own)
      } else {
        missing.append("\"\(column.name)\"")
      }
    }
    guard missing.isEmpty else {
      throw SQLError(
        .objectNotInState,
        "logical replication target relation \(place) is missing replicated column\(missing.count > 1 ? "s" : ""): \(missing.joined(separator: ", "))"
      )
    }
    let sent = relation.columns.indices.filter { relation.columns[$0].isKey }
    let own = table.primaryKeyColumns.compactMap { number in sent.first { columns[$0].number == number } }
    isKnownByKey = !own.isEmpty && own.count == table.primaryKeyColumns.count
    keys = isKnownByKey ? own : sent
    self.rights = rights
    self.table = table
    self.relation = relation
    self.columns = columns
    name = catalog.fullName(table)
    ownRows = catalog.ownRows(table)
  }

  // MARK: Changes

  func insert(_ row: [Field], _ message: Bytes, _ work: SubscriptionSession) throws(SQLError) {
    try requireWidth(row)
    let statement = try statement([0], needing: .insert) {
      guard !columns.isEmpty else { return ("INSERT INTO \(name) DEFAULT VALUES", []) }
      let names = columns.map { SQLWriter.quoted($0.name) }.joined(separator: ", ")
      let values = columns.indices.map { "$\($0 + 1)" }.joined(separator: ", ")
      return ("INSERT INTO \(name) (\(names)) OVERRIDING SYSTEM VALUE VALUES (\(values))", columns.map(Self.type))
    }
    try work.run(statement, try values(Array(columns.indices), of: row, message, statement, work))
  }

  func update(old: [Field]?, new: [Field], _ message: Bytes, _ work: SubscriptionSession) throws(SQLError) {
    try requireWidth(new)
    if let old { try requireWidth(old) }
    let known = old ?? new
    var changed = columns.indices.filter { place in
      if new[place] == .unchanged { return false }
      // Without the old row, the key is as it was. With it, only what is of the key is told. Other columns are
      // assigned whatever they were, so that one statement serves.
      guard let old else { return !keys.contains(place) }
      return !keys.contains(place) || !isSame(old[place], new[place], message)
    }
    // Triggers hear of an update that changes nothing, too.
    if changed.isEmpty { changed = columns.indices.filter { new[$0] != .unchanged } }
    guard !changed.isEmpty else { return }
    let shape = try shape(of: known)
    var marks = [UInt8](repeating: 0, count: columns.count)
    for place in changed { marks[place] = 1 }
    let statement = try statement([1] + marks + shape, needing: [.select, .update]) {
      let assignments = changed.enumerated().map { "\(SQLWriter.quoted(columns[$1].name)) = $\($0 + 1)" }
      let condition = condition(shape, firstParameter: changed.count + 1)
      return (
        "UPDATE \(ownRows) SET \(assignments.joined(separator: ", ")) WHERE \(condition.text)",
        changed.map { Self.type(columns[$0]) } + condition.types
      )
    }
    let parameters = try values(changed, of: new, message, statement, work)
    try work.run(
      statement,
      parameters + (try values(compared(shape), of: known, message, statement, work, from: parameters.count)))
  }

  func delete(_ old: [Field], _ message: Bytes, _ work: SubscriptionSession) throws(SQLError) {
    try requireWidth(old)
    let shape = try shape(of: old)
    let statement = try statement([2] + shape, needing: [.select, .delete]) {
      let condition = condition(shape, firstParameter: 1)
      return ("DELETE FROM \(ownRows) WHERE \(condition.text)", condition.types)
    }
    try work.run(statement, try values(compared(shape), of: old, message, statement, work))
  }

  // MARK: Which row

  /// For each key: 1 where it is compared with a value, 2 where it is null, 0 where nothing is known of it.
  private func shape(of row: [Field]) throws(SQLError) -> [UInt8] {
    guard !keys.isEmpty else {
      throw SQLError(
        .objectNotInState,
        "publisher did not send replica identity column expected by the logical replication target relation \"\(relation.schema).\(relation.name)\"",
        hint: "Give the publisher's table a primary key, or ALTER TABLE … REPLICA IDENTITY FULL there.")
    }
    return keys.map { row[$0] == .null ? 2 : row[$0] == .unchanged ? 0 : 1 }
  }

  private func compared(_ shape: [UInt8]) -> [Int] { zip(keys, shape).filter { $0.1 == 1 }.map(\.0) }

  private func condition(_ shape: [UInt8], firstParameter: Int) -> (text: String, types: [SQLType]) {
    var parts: [String] = []
    var types: [SQLType] = []
    for (key, kind) in zip(keys, shape) where kind != 0 {
      let column = SQLWriter.quoted(columns[key].name)
      if kind == 2 {
        parts.append("\(column) IS NULL")
        continue
      }
      // What has no equality of its own is the same where its text is.
      let cast = KeyColumn(columns[key].type).isOrderable ? "" : "::text"
      parts.append("\(column)\(cast) = $\(firstParameter + types.count)\(Self.rounding(columns[key].type))\(cast)")
      types.append(Self.type(columns[key]))
    }
    let text = parts.joined(separator: " AND ")
    if isKnownByKey { return (text, types) }
    let identity = table.isPartitioned ? "(tableoid, ctid)" : "ctid"
    let selected = table.isPartitioned ? "tableoid, ctid" : "ctid"
    return ("\(text) AND \(identity) = (SELECT \(selected) FROM \(ownRows) WHERE \(text) LIMIT 1)", types)
  }

  // MARK: Parts

  /// The type of a column's values before its own limits: those are the assignment's to check.
  private static func type(_ column: ColumnDescriptor) -> SQLType {
    SQLType(column.type.id, modifier: column.type.id == .interval ? column.type.modifier : -1)
  }

  private func require(_ privileges: Privileges) throws(SQLError) {
    guard rights.privileges(on: .table(table)).isSuperset(of: privileges) else {
      throw Rights.denied("table", table.name)
    }
    guard rights.catalog.rowSecurity(of: table, for: rights) != nil else { return }
    throw SQLError(
      .featureNotSupported,
      "user \"\(rights.role?.name ?? "")\" cannot replicate into relation with row-level security enabled: \"\(table.name)\""
    )
  }

  /// The cast that rounds a value as storing it here did. One of a text would cut it to another row's.
  private static func rounding(_ type: SQLType) -> String {
    let rounded: [TypeID] = [.numeric, .time, .timetz, .timestamp, .timestamptz]
    guard type.modifier >= 0, rounded.contains(type.id.element ?? type.id) else { return "" }
    return "::\(SQLType(type.id, modifier: type.modifier).description)"
  }

  private func requireWidth(_ row: [Field]) throws(SQLError) {
    guard row.count == columns.count else {
      throw SQLError(
        .protocolViolation, "the publisher sent \(row.count) values for the \(columns.count) columns of \(name)")
    }
  }

  private func isSame(_ a: Field, _ b: Field, _ message: Bytes) -> Bool {
    switch (a, b) {
    case (.null, .null): true
    case (.text(let a), .text(let b)), (.binary(let a), .binary(let b)): message[a].equals(message[b])
    default: false
    }
  }

  private func statement(
    _ shape: [UInt8], needing privileges: Privileges, _ make: () -> (text: String, types: [SQLType])
  ) throws(SQLError) -> PreparedStatement {
    if let known = statements[shape] { return known }
    try require(privileges)
    let (text, types) = make()
    // What is written here can be read.
    let parsed = try? SQLParser.parseStatement(text)
    let statement = PreparedStatement(text: text, statement: parsed?.statement, position: 0, parameterTypes: types)
    statement.isInternal = true
    if statements.count >= Self.mostStatements { statements.removeAll() }
    statements[shape] = statement
    return statement
  }

  private static let mostStatements = 256

  private func values(
    _ places: [Int], of row: [Field], _ message: Bytes, _ statement: PreparedStatement, _ work: SubscriptionSession,
    from first: Int = 0
  ) throws(SQLError) -> [Datum] {
    var values: [Datum] = []
    values.reserveCapacity(places.count)
    for (number, place) in places.enumerated() {
      let type = statement.givenTypes[first + number]
      do throws(SQLError) {
        switch row[place] {
        case .null, .unchanged: values.append(.null)
        case .text(let range): values.append(try work.session.parameter(message[range], type, isBinary: false, arena))
        case .binary(let range):
          values.append(try work.session.parameter(message[range], type, isBinary: true, arena))
        }
      } catch {
        var told = error
        told.context.append("value of column \"\(columns[place].name)\"")
        throw told
      }
    }
    return values
  }
}

extension CatalogSnapshot {
  /// A table in a statement, without those that inherit from it: they are published on their own.
  func ownRows(_ table: TableDescriptor) -> String { (table.isPartitioned ? "" : "ONLY ") + fullName(table) }
}
