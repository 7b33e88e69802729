import Synod
internal import Syntax

/// The types that applications have defined, as the statements that make them, and what is made of what.
///
/// The rows of every table and view are a type as well, which others may be made of: such types come behind the relation, and
/// a table comes behind the types that its columns have.
struct TypeDefinitions {
  /// Which rows something is made of, itself or through other types.
  enum Rows { case none, ofTables, ofViews }

  fileprivate struct Definition {
    var id: String
    var statement: String
  }
  fileprivate var extensions: [String] = []
  fileprivate var definitions: [Definition] = []
  fileprivate var domainConstraints: [(domain: String, statement: String)] = []
  /// The numbers of the types that a type is made of; an array counts as its elements.
  fileprivate var parts: [String: Set<String>] = [:]
  fileprivate var elements: [String: String] = [:]
  /// The number of the type of a relation's rows, by the relation's name; and which of them are views'.
  fileprivate var rowTypes: [String: String] = [:]
  fileprivate var viewTypes: Set<String> = []

  /// Which rows the types with these numbers are made of.
  func rows(in types: Set<String>) -> Rows {
    let tables = Set(rowTypes.values)
    var (seen, open, found) = (Set<String>(), Array(types), Rows.none)
    while let next = open.popLast().map({ elements[$0] ?? $0 }) {
      guard seen.insert(next).inserted else { continue }
      if viewTypes.contains(next) { return .ofViews }
      if tables.contains(next) { found = .ofTables }
      open += parts[next] ?? []
    }
    return found
  }

  /// Those that are NOT VALID come last, behind rows that may break them.
  func constraints(needing kind: Rows) -> [String] {
    domainConstraints.filter { ($0.statement.hasSuffix(" NOT VALID") ? .ofViews : rows(in: [$0.domain])) == kind }.map(
      \.statement)
  }

  /// What needs no relation, each behind what it is made of.
  var free: [String] {
    extensions + sorted(definitions.filter { rows(in: [$0.id]) == .none }).map(\.statement)
  }
  /// What is made of rows of views.
  var ofViews: [String] { sorted(definitions.filter { rows(in: [$0.id]) == .ofViews }).map(\.statement) }

  /// Tables, and the types that are made of their rows.
  func inOrder(_ tables: [SchemaObject]) -> [String] {
    let own = tables.map { Definition(id: rowTypes[$0.qualifiedName] ?? $0.qualifiedName, statement: $0.definition) }
    return sorted(own + definitions.filter { rows(in: [$0.id]) == .ofTables }).map(\.statement)
  }

  /// The definitions in their order, but each behind those that it needs.
  private func sorted(_ definitions: [Definition]) -> [Definition] {
    let byID = Dictionary(definitions.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    var (result, seen): ([Definition], Set<String>) = ([], [])
    func add(_ definition: Definition) {
      guard seen.insert(definition.id).inserted else { return }
      for part in (parts[definition.id] ?? []).map({ elements[$0] ?? $0 }).sorted() {
        if let needed = byID[part] { add(needed) }
      }
      result.append(definition)
    }
    for definition in definitions { add(definition) }
    return result
  }
}

extension SchemaReader {
  private static let isFree = """
    NOT EXISTS (SELECT 1 FROM pg_catalog.pg_depend d WHERE d.classid = 1247 AND d.objid = t.oid AND d.deptype = 'e')
    """

  /// Composite types, enums, ranges, domains and the extension whose type is here.
  func types() throws(DatabaseError) -> TypeDefinitions {
    var types = TypeDefinitions()
    types.extensions = try ask(
      """
      SELECT e.extname, n.nspname FROM pg_catalog.pg_extension e JOIN pg_catalog.pg_namespace n \
      ON n.oid = e.extnamespace WHERE e.extname <> 'plpgsql'
      """
    ).map { row in
      "CREATE EXTENSION IF NOT EXISTS \(SQLWriter.quoted(row[0] ?? "")) SCHEMA \(SQLWriter.quoted(row[1] ?? "public"))"
    }
    types.definitions = try enums() + ranges() + composites() + domains()
    types.domainConstraints = try ask(
      """
      SELECT t.typname, n.nspname, k.conname, pg_catalog.pg_get_constraintdef(k.oid), t.oid \
      FROM pg_catalog.pg_constraint k \
      JOIN pg_catalog.pg_type t ON t.oid = k.contypid JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace \
      WHERE k.contype = 'c' AND \(Self.ours) ORDER BY t.oid, k.conname
      """
    ).map { row in
      let name = Self.qualified(row[0] ?? "", row[1] ?? "")
      let constraint = "\(SQLWriter.quoted(row[2] ?? "")) \(row[3] ?? "")"
      return (row[4] ?? "", "ALTER DOMAIN \(name) ADD CONSTRAINT \(constraint)")
    }
    try readParts(&types)
    return types
  }

  private func enums() throws(DatabaseError) -> [TypeDefinitions.Definition] {
    try ask(
      """
      SELECT t.typname, n.nspname, pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.quote_literal(e.enumlabel) \
      FROM pg_catalog.pg_enum e WHERE e.enumtypid = t.oid ORDER BY e.enumsortorder), ', '), t.oid \
      FROM pg_catalog.pg_type t \
      JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE t.typtype = 'e' AND \(Self.ours) \
      AND \(Self.isFree) ORDER BY n.nspname, t.typname
      """
    ).map { row in
      TypeDefinitions.Definition(
        id: row[3] ?? "",
        statement: "CREATE TYPE \(Self.qualified(row[0] ?? "", row[1] ?? "")) AS ENUM (\(row[2] ?? ""))")
    }
  }

  private func ranges() throws(DatabaseError) -> [TypeDefinitions.Definition] {
    try ask(
      """
      SELECT t.typname, n.nspname, pg_catalog.format_type(r.rngsubtype, NULL), m.typname, t.oid \
      FROM pg_catalog.pg_range r JOIN pg_catalog.pg_type t ON t.oid = r.rngtypid \
      JOIN pg_catalog.pg_type m ON m.oid = r.rngmultitypid \
      JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE \(Self.ours) ORDER BY t.oid
      """
    ).map { row in
      let multirange = Self.qualified(row[3] ?? "", row[1] ?? "")
      let parts = "SUBTYPE = \(row[2] ?? ""), MULTIRANGE_TYPE_NAME = \(multirange)"
      return TypeDefinitions.Definition(
        id: row[4] ?? "", statement: "CREATE TYPE \(Self.qualified(row[0] ?? "", row[1] ?? "")) AS RANGE (\(parts))")
    }
  }

  private func composites() throws(DatabaseError) -> [TypeDefinitions.Definition] {
    let rows = try ask(
      """
      SELECT t.oid, t.typname, n.nspname, a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod) \
      FROM pg_catalog.pg_type t JOIN pg_catalog.pg_class c ON c.oid = t.typrelid AND c.relkind = 'c' \
      JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace \
      LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped \
      WHERE \(Self.ours) AND \(Self.isFree) ORDER BY t.oid, a.attnum
      """)
    var definitions: [TypeDefinitions.Definition] = []
    var fields: [String] = []
    for (index, row) in rows.enumerated() {
      if let name = row[3] { fields.append("\(SQLWriter.quoted(name)) \(row[4] ?? "text")") }
      if index + 1 < rows.count, rows[index + 1][0] == row[0] { continue }
      let name = Self.qualified(row[1] ?? "", row[2] ?? "")
      definitions.append(
        TypeDefinitions.Definition(
          id: row[0] ?? "", statement: "CREATE TYPE \(name) AS (\(fields.joined(separator: ", ")))"))
      fields = []
    }
    return definitions
  }

  private func domains() throws(DatabaseError) -> [TypeDefinitions.Definition] {
    try ask(
      """
      SELECT t.typname, n.nspname, pg_catalog.format_type(t.typbasetype, t.typtypmod), t.typdefault, t.typnotnull, t.oid \
      FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE t.typtype = 'd' \
      AND \(Self.ours) AND \(Self.isFree) ORDER BY t.oid
      """
    ).map { row in
      let name = Self.qualified(row[0] ?? "", row[1] ?? "")
      let options = (row[3].map { " DEFAULT \($0)" } ?? "") + (row[4] == "t" ? " NOT NULL" : "")
      return TypeDefinitions.Definition(
        id: row[5] ?? "", statement: "CREATE DOMAIN \(name) AS \(row[2] ?? "text")\(options)")
    }
  }

  /// What types are made of: the columns of relations and composite types, and what domains lie over.
  private func readParts(_ types: inout TypeDefinitions) throws(DatabaseError) {
    for row in try ask(
      """
      SELECT t.oid, t.typarray, t.typbasetype, c.relname, n.nspname, c.relkind FROM pg_catalog.pg_type t \
      JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace LEFT JOIN pg_catalog.pg_class c ON c.oid = t.typrelid \
      WHERE t.typtype IN ('c', 'd', 'e', 'r') AND \(Self.ours)
      """)
    {
      guard let id = row[0] else { continue }
      if let array = row[1], array != "0" { types.elements[array] = id }
      if let base = row[2], base != "0" { types.parts[id] = [base] }
      guard let name = row[3], let kind = row[5], kind != "c" else { continue }
      types.rowTypes[Self.qualified(name, row[4] ?? "")] = id
      if kind == "v" || kind == "m" { types.viewTypes.insert(id) }
    }
    for row in try ask(
      """
      SELECT DISTINCT c.reltype, a.atttypid FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('r', 'p', 'v', 'm', 'c') \
      AND a.attnum > 0 AND NOT a.attisdropped AND a.atttypid >= 16384 AND \(Self.ours)
      """)
    {
      if let id = row[0], let part = row[1] { types.parts[id, default: []].insert(part) }
    }
  }
}
