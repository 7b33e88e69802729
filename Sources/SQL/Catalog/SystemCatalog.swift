internal import Syntax
internal import Values

// pg_catalog: what drivers, psql and ORMs ask, computed from our catalog. Every column that those queries name is there;
// what we have no such thing of (triggers, policies, publications, …) is an empty relation with its columns.
//
// Row order is by oid. Oids of system relations are PostgreSQL's where clients know them by number.

/// Every relation of pg_catalog and information_schema.
package enum SystemCatalog {
  /// They all order text by its bytes.
  static let collations: [(id: UInt32, name: String)] = [(100, "default"), (950, "C"), (951, "POSIX")]

  package static let all: [SystemRelation] =
    [triggerRelation, aggregateRelation, enumRelation, largeObjectRelation, figures] + inheritance + relations
    + constraintsAndTypes
    + rolesAndDatabase
    + operatorsAndCasts
    + convenience + policies + textSearch
    + statistics + activity
    + conflicts + slowStatements + leases + topics + preparedTransactions + publications + subscriptions
    + zones + absent
    + InformationSchema.all + InformationSchema.others + InformationSchema.privileges

  typealias Row = [Datum]
  typealias Rows = @Sendable (SystemContext) throws(SQLError) -> [Row]

  /// A relation of pg_catalog; columns are written `name type` one after another.
  static func make(_ id: UInt32, _ name: String, _ columns: String, _ rows: @escaping Rows) -> SystemRelation {
    SystemRelation(
      id: ObjectID(id), name: name, schema: .systemSchema, columns: SystemCatalog.columns(columns), rows: rows)
  }

  static func columns(_ text: String) -> [SystemRelation.Column] {
    let words = text.split { $0 == " " || $0 == "\n" || $0 == "," }.map(String.init)
    return stride(from: 0, to: words.count - 1, by: 2).map { index in
      let type = words[index + 1]
      let id: TypeID
      if type.hasSuffix("[]") {
        id = TypeTable.named(String(type.dropLast(2)))?.info.array ?? TypeID(1009)
      } else {
        id = type == "char" ? .char : TypeTable.named(type) ?? .text
      }
      return SystemRelation.Column(words[index], SQLType(id))
    }
  }

  // MARK: Values

  static func oid(_ id: ObjectID?) -> Datum { .int(Int64(id?.rawValue ?? 0)) }
  static func text(_ string: String?) -> Datum { string.map { .text($0) } ?? .null }
  static func int(_ number: Int) -> Datum { .int(Int64(number)) }
  static func flag(_ value: Bool) -> Datum { .bool(value) }

  static func array(_ data: [Datum], _ element: TypeID, lowerBound: Int = 1) throws(SQLError) -> Datum {
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    let dimensions = data.isEmpty ? [] : [(length: data.count, lowerBound: lowerBound)]
    return Datum(
      try ArrayBuilder.make(data.map { $0.value(in: arena) }, element: element, dimensions: dimensions, arena))
  }
  static func vector(_ numbers: [Int], _ element: TypeID) throws(SQLError) -> Datum {
    try array(numbers.map { int($0) }, element, lowerBound: 0)
  }
}

/// A relation as pg_class shows it.
struct ClassRow {
  var id: ObjectID
  var name: String
  var schema: ObjectID
  var kind: String
  var columns: [(number: Int, name: String, type: SQLType, notNull: Bool)]
  var owner: ObjectID = .bootstrapRole
  var table: TableDescriptor?
  var index: IndexDescriptor?
}

extension SystemContext {
  /// The relations that are asked for, the system's own included, by oid.
  func classes() -> [ClassRow] {
    var rows: [ClassRow] = []
    let objects = self.objects
    for table in objects.tables {
      if wants(table.id, table.name, in: table.schema) {
        rows.append(
          ClassRow(
            id: table.id, name: table.name, schema: table.schema,
            kind: table.materialized != nil ? "m" : table.isPartitioned ? "p" : "r",
            columns: table.live.map { ($0.number, $0.name, $0.type, $0.notNull) }, owner: table.owner, table: table))
      }
      for index in table.indexes where wants(index.id, index.name, in: index.schema) {
        rows.append(
          ClassRow(
            id: index.id, name: index.name, schema: index.schema, kind: table.isPartitioned ? "I" : "i",
            columns: index.keys.enumerated().map { position, key in
              let name = key.column.map { table.column($0).name } ?? (position == 0 ? "expr" : "expr\(position)")
              return (position + 1, name, key.type, false)
            }, owner: table.owner, index: index))
      }
    }
    for view in objects.views where wants(view.id, view.name, in: view.schema) {
      rows.append(
        ClassRow(
          id: view.id, name: view.name, schema: view.schema, kind: "v",
          columns: view.columns.enumerated().map { ($0 + 1, $1.name, $1.type, false) }, owner: view.owner))
    }
    for sequence in objects.sequences where wants(sequence.id, sequence.name, in: sequence.schema) {
      rows.append(
        ClassRow(
          id: sequence.id, name: sequence.name, schema: sequence.schema, kind: "S",
          columns: [(1, "last_value", .int8, true), (2, "log_cnt", .int8, true), (3, "is_called", .bool, true)],
          owner: sequence.owner))
    }
    for type in objects.types where wants(type.id, type.name, in: type.schema) {
      guard let attributes = type.attributes else { continue }
      rows.append(
        ClassRow(
          id: type.id, name: type.name, schema: type.schema, kind: "c",
          columns: attributes.enumerated().map { ($0 + 1, $1.name, $1.type, false) }, owner: type.owner))
    }
    for system in SystemCatalog.all where wants(system.id, system.name, in: system.schema) {
      rows.append(
        ClassRow(
          id: system.id, name: system.name, schema: system.schema,
          kind: system.id.rawValue < 10_000 ? "r" : "v",
          columns: system.columns.enumerated().map { ($0 + 1, $1.name, $1.type, false) }))
    }
    return rows.sorted { $0.id < $1.id }
  }

  /// pg_class.relpersistence: an index or a sequence is as the table that it belongs to.
  func persistence(of row: ClassRow) -> String {
    if row.schema == .temporarySchema { return "t" }
    let owner = row.index?.table ?? catalog.sequence(row.id)?.ownerTable
    return (row.table ?? owner.flatMap { catalog.tables[$0] })?.isUnlogged == true ? "u" : "p"
  }

  func rowCount(_ table: TableDescriptor) -> Double { known(of: table)?.rows ?? -1 }

  /// What the planner knows of a table, or will once it asks; without a sample.
  func known(of table: TableDescriptor) -> TableStatistics? {
    statistics.find(table.storage) ?? manager?.statisticsRecord(table.storage, withSample: false)?.statistics
  }

  /// A column's default as it is shown: a string with its type, as PostgreSQL does.
  func shown(_ expression: StoredExpression, of column: ColumnDescriptor, in table: TableDescriptor?) -> String {
    expression.constantText(of: column.type) ?? shown(expression, of: table)
  }

  /// A stored expression as it is shown: constants with their types, sequences by name.
  func shown(_ expression: StoredExpression, of table: TableDescriptor?, _ clause: Clause = .check) -> String {
    told(catalog.whole(expression), of: table, clause).namingRelations { id in
      guard let relation = catalog.relation(id), let schema = catalog.schema(relation.schema) else { return nil }
      let name = SQLWriter.quoted(relation.name)
      return catalog.isVisible(relation, searchPath: searchPath) ? name : SQLWriter.quoted(schema.name) + "." + name
    }
  }
}

extension StoredExpression {
  /// A constant with its type, as the default of a column of `type`; nil if it is something else. Read again it is the same:
  /// `bpchar` and `"bit"` have no length, where `character` and `bit` have that of one.
  func constantText(of type: SQLType) -> String? {
    switch tree.kind {
    case .string:
      let name = type.id == .bpchar ? "bpchar" : type.id == .bit ? "\"bit\"" : SQLType(type.id).description
      return "\(text)::\(name)"
    case .bits(let value): return "'\(Self.binaryDigits(value))'::\"bit\""
    case .cast(let inner, _, _):
      guard case .string = inner.kind else { return nil }
      var writer = SQLWriter()
      writer.expression(tree)
      return writer.text
    default: return nil
    }
  }

  /// The digits of `b101` or `x1f`.
  private static func binaryDigits(_ value: String) -> String {
    guard value.hasPrefix("x") else { return String(value.dropFirst()) }
    return value.dropFirst().map { digit in
      let bits = String(digit.hexDigitValue ?? 0, radix: 2)
      return String(repeating: "0", count: 4 - bits.count) + bits
    }.joined()
  }

  /// The text, with constants of type regclass (which the catalog keeps as numbers) by what `name` says.
  func namingRelations(_ name: (ObjectID) -> String?) -> String {
    guard text.contains("::regclass") else { return text }
    let named = tree.mapped { node in
      guard case .cast(let inner, let type, let form) = node.kind, type.name.name == "regclass",
        case .number(let digits) = inner.kind, let number = UInt32(digits), let text = name(ObjectID(rawValue: number))
      else { return node }
      var copy = node
      copy.kind = .cast(Syntax.Expression(.string(text)), type, form)
      return copy
    }
    // A cast as an argument needs no parentheses of its own; tools look for `nextval('name'::regclass)`.
    var result = StoredExpression(named).text
    _ = tree.mapped { node in
      guard case .cast(let inner, let type, _) = node.kind, type.name.name == "regclass",
        case .number(let digits) = inner.kind, let number = UInt32(digits), let text = name(ObjectID(rawValue: number))
      else { return node }
      let cast = "\(SQLWriter.literal(text))::regclass"
      result = result.replacing("(\(cast))", with: cast)
      return node
    }
    return result
  }
}
