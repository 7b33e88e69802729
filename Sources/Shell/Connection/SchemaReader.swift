import Synod
internal import Syntax

/// Reads what is in a database from `pg_catalog`, and writes the statements that make it again.
///
/// The questions are those that PostgreSQL 11 and later answer, in a few round trips whatever the number of tables.
/// Extensions' and the system's own objects are left out, as in pg_dump; tables' columns come in their order, constraints
/// by name, views behind those that they read. Foreign keys come last, because they need all tables to be there, and so do
/// constraints that are not validated, because rows may violate them.
struct SchemaReader {
  private let connection: any ShellConnection

  init(_ connection: any ShellConnection) { self.connection = connection }

  func ask(_ question: String) throws(DatabaseError) -> [[String?]] { try connection.rows(question) }

  private struct Relation {
    var oid: String
    var kind: Character
    var name: String
    var schema: String
    var isUnlogged: Bool
    var isView: Bool { kind == "v" || kind == "m" }
    /// As a statement needs it.
    var qualifiedName: String { SchemaReader.qualified(name, schema) }
  }

  /// The name as it is found in `public`. One like the system's own would be found in `pg_catalog` before.
  static func qualified(_ name: String, _ schema: String) -> String {
    schema == "public" && !name.hasPrefix("pg_")
      ? SQLWriter.quoted(name) : "\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(name))"
  }

  static let ours = """
    n.nspname NOT IN ('pg_catalog', 'information_schema') AND n.nspname NOT LIKE 'pg\\_toast%' \
    AND n.nspname NOT LIKE 'pg\\_temp%'
    """

  private func relations() throws(DatabaseError) -> [Relation] {
    try ask(
      """
      SELECT c.oid, c.relkind, c.relname, n.nspname, c.relpersistence FROM pg_catalog.pg_class c \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE c.relkind IN ('r', 'p', 'v', 'm', 'S') AND \(Self.ours) ORDER BY n.nspname, c.relname
      """
    ).compactMap { row -> Relation? in
      guard row.count == 5, let oid = row[0], let kind = row[1]?.first, let name = row[2], let schema = row[3] else {
        return nil
      }
      return Relation(oid: oid, kind: kind, name: name, schema: schema, isUnlogged: row[4] == "u")
    }
  }

  /// Of tables or views, in their order.
  func names(of kinds: Set<SchemaObject.Kind>) throws(DatabaseError) -> [String] {
    try relations().filter { $0.kind != "S" && kinds.contains($0.isView ? .view : .table) }.map(\.name).sorted()
  }

  /// - Parameter pattern: tables and views with other names are left out.
  func objects(matching pattern: String? = nil) throws(DatabaseError) -> [SchemaObject] {
    let all = try relations()
    let relations = pattern.map { pattern in all.filter { matches($0.name, pattern) } } ?? all
    let chosen = pattern == nil ? Self.ours : "c.oid = ANY ('{\(relations.map(\.oid).joined(separator: ","))}')"
    let columns = Dictionary(grouping: try askForColumns(chosen), by: { $0[0] ?? "" })
    let constraints = Dictionary(grouping: try askForConstraints(chosen), by: { $0[0] ?? "" })
    let (free, identities) = try sequences(all)
    let keys = try partitionKeys()
    let attachments = try self.attachments()
    var objects = free
    for relation in relations where relation.kind == "r" || relation.kind == "p" {
      var object = table(relation, columns[relation.oid] ?? [], constraints[relation.oid] ?? [], identities)
      if let key = keys[relation.oid] { object.definition += " PARTITION BY \(key)" }
      object.attachments = attachments[relation.oid] ?? []
      objects.append(object)
    }
    objects += try indexes()
    let queries = Dictionary(grouping: try askForViews(chosen), by: { $0[3] ?? "" })
    for relation in try inOrder(relations.filter(\.isView)) {
      objects.append(view(relation, queries[relation.oid]?.first, columns[relation.oid] ?? []))
    }
    return objects
  }

  // MARK: Tables

  /// How partitioned tables tell their rows apart, by their numbers.
  private func partitionKeys() throws(DatabaseError) -> [String: String] {
    let rows = try ask(
      "SELECT c.oid, pg_catalog.pg_get_partkeydef(c.oid) FROM pg_catalog.pg_class c WHERE c.relkind = 'p'")
    return Dictionary(rows.map { ($0[0] ?? "", $0[1] ?? "") }, uniquingKeysWith: { first, _ in first })
  }

  /// What makes tables partitions or children of others, by their numbers.
  private func attachments() throws(DatabaseError) -> [String: [SchemaObject.Attachment]] {
    let rows = try ask(
      """
      SELECT c.oid, c.relname, n.nspname, p.relname, pn.nspname, pg_catalog.pg_get_expr(c.relpartbound, c.oid) \
      FROM pg_catalog.pg_inherits i JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace JOIN pg_catalog.pg_class p ON p.oid = i.inhparent \
      JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace WHERE c.relkind IN ('r', 'p') AND \(Self.ours) \
      ORDER BY c.oid, i.inhseqno
      """)
    return Dictionary(grouping: rows, by: { $0[0] ?? "" }).mapValues { rows in
      rows.map { row in
        let table = Self.qualified(row[1] ?? "", row[2] ?? "")
        let parent = Self.qualified(row[3] ?? "", row[4] ?? "")
        return SchemaObject.Attachment(
          parent: parent,
          statement: row[5].map { "ALTER TABLE \(parent) ATTACH PARTITION \(table) \($0)" }
            ?? "ALTER TABLE \(table) INHERIT \(parent)")
      }
    }
  }

  private func askForColumns(_ chosen: String) throws(DatabaseError) -> [[String?]] {
    try ask(
      """
      SELECT a.attrelid, a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attidentity, \
      a.attgenerated, pg_catalog.pg_get_expr(d.adbin, d.adrelid) FROM pg_catalog.pg_attribute a \
      JOIN pg_catalog.pg_class c ON c.oid = a.attrelid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
      WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind IN ('r', 'p', 'v', 'm') AND \(chosen) \
      ORDER BY a.attrelid, a.attnum
      """)
  }

  private func askForConstraints(_ chosen: String) throws(DatabaseError) -> [[String?]] {
    try ask(
      """
      SELECT k.conrelid, k.conname, k.contype, pg_catalog.pg_get_constraintdef(k.oid), k.convalidated \
      FROM pg_catalog.pg_constraint k JOIN pg_catalog.pg_class c ON c.oid = k.conrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE k.contype IN ('p', 'u', 'c', 'f', 'x') AND \(chosen) \
      AND (k.conparentid = 0 OR k.contype <> 'f') AND (k.convalidated OR k.coninhcount = 0) \
      ORDER BY k.conrelid, k.contype = 'c', k.contype <> 'p', k.conname
      """)
  }

  private func table(
    _ relation: Relation, _ columns: [[String?]], _ constraints: [[String?]], _ identities: [String: String]
  ) -> SchemaObject {
    var lines: [String] = []
    var stored: [String] = []
    for column in columns where column.count == 7 {
      let name = column[1] ?? ""
      var line = "\(SQLWriter.quoted(name)) \(column[2] ?? "text")"
      if column[5] == "s", let expression = column[6] {
        line += " GENERATED ALWAYS AS (\(expression)) STORED"
      } else {
        stored.append(name)
        if let value = column[6] { line += " DEFAULT \(value)" }
      }
      let options = identities["\(relation.oid) \(name)"] ?? ""
      switch column[4] {
      case "a": line += " GENERATED ALWAYS AS IDENTITY" + options
      case "d": line += " GENERATED BY DEFAULT AS IDENTITY" + options
      default: if column[3] == "t" { line += " NOT NULL" }
      }
      lines.append(line)
    }
    var later: [String] = []
    for constraint in constraints where constraint.count == 5 {
      let clause = "CONSTRAINT \(SQLWriter.quoted(constraint[1] ?? "")) \(constraint[3] ?? "")"
      if constraint[2] == "f" || constraint[4] == "f" {
        later.append("ALTER TABLE \(relation.qualifiedName) ADD \(clause)")
      } else {
        lines.append(clause)
      }
    }
    let body = lines.isEmpty ? " ()" : " (\n" + lines.map { "  " + $0 }.joined(separator: ",\n") + "\n)"
    let verb = relation.isUnlogged ? "CREATE UNLOGGED TABLE" : "CREATE TABLE"
    var object = SchemaObject(
      kind: .table, name: relation.name, definition: "\(verb) \(relation.qualifiedName)\(body)",
      columns: columns.map { $0[1] ?? "" }, laterStatements: later)
    object.qualifiedName = relation.qualifiedName
    object.storedColumns = stored
    return object
  }

  /// Indexes that no constraint makes.
  private func indexes() throws(DatabaseError) -> [SchemaObject] {
    try ask(
      """
      SELECT c.relname, t.relname, pg_catalog.pg_get_indexdef(i.indexrelid), n.nspname FROM pg_catalog.pg_index i \
      JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid JOIN pg_catalog.pg_class t ON t.oid = i.indrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      LEFT JOIN pg_catalog.pg_constraint k ON k.conindid = i.indexrelid AND k.contype IN ('p', 'u', 'x') \
      WHERE k.oid IS NULL AND \(Self.ours) ORDER BY n.nspname, t.relname, c.relname
      """
    ).compactMap { row in
      guard row.count == 4, let name = row[0], let table = row[1], let definition = row[2] else { return nil }
      var object = SchemaObject(kind: .index, name: name, table: table, definition: definition)
      object.qualifiedTable = Self.qualified(table, row[3] ?? "public")
      return object
    }
  }

  // MARK: Views

  /// Views behind those that they read, otherwise by name.
  private func inOrder(_ views: [Relation]) throws(DatabaseError) -> [Relation] {
    guard views.count > 1 else { return views }
    let rows = try ask(
      """
      SELECT DISTINCT r.ev_class, d.refobjid FROM pg_catalog.pg_rewrite r \
      JOIN pg_catalog.pg_depend d ON d.classid = 2618 AND d.objid = r.oid AND d.refclassid = 1259 \
      JOIN pg_catalog.pg_class c ON c.oid = d.refobjid AND c.relkind IN ('v', 'm') WHERE d.refobjid <> r.ev_class
      """)
    let places = Dictionary(zip(views.map(\.oid), views.indices)) { first, _ in first }
    let reads = Dictionary(grouping: rows, by: { $0[0] ?? "" }).mapValues { rows in
      rows.compactMap { places[$0[1] ?? ""] }.sorted().map { views[$0] }
    }
    var ordered: [Relation] = []
    var seen: Set<String> = []
    // A stack of its own: chains of views may be long.
    for view in views {
      var path = [view]
      while let last = path.last {
        if !seen.contains(last.oid),
          let next = reads[last.oid]?.first(where: { next in
            !seen.contains(next.oid) && !path.contains { $0.oid == next.oid }
          })
        {
          path.append(next)
          continue
        }
        if seen.insert(last.oid).inserted { ordered.append(last) }
        path.removeLast()
      }
    }
    return ordered
  }

  private func askForViews(_ chosen: String) throws(DatabaseError) -> [[String?]] {
    try ask(
      """
      SELECT pg_catalog.pg_get_viewdef(c.oid), pg_catalog.array_to_string(c.reloptions, ', '), c.relispopulated, c.oid \
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE c.relkind IN ('v', 'm') AND \(chosen)
      """)
  }

  private func view(_ relation: Relation, _ answer: [String?]?, _ columns: [[String?]]) -> SchemaObject {
    var query = answer?.first??.drop { $0.isWhitespace } ?? ""
    while query.hasSuffix(";") || query.last?.isWhitespace == true { query.removeLast() }
    let names = columns.map { $0[1] ?? "" }
    let list = names.isEmpty ? "" : " (\(names.map { SQLWriter.quoted($0) }.joined(separator: ", ")))"
    let kind = relation.kind == "m" ? "MATERIALIZED VIEW" : "VIEW"
    let options = (answer?[1]).map { $0.isEmpty ? "" : " WITH (\($0))" } ?? ""
    let tail = relation.kind == "m" && answer?[2] == "f" ? " WITH NO DATA" : ""
    var object = SchemaObject(
      kind: .view, name: relation.name,
      definition: "CREATE \(kind) \(relation.qualifiedName)\(list)\(options) AS \(query)\(tail)", columns: names)
    object.qualifiedName = relation.qualifiedName
    return object
  }

  // MARK: Sequences

  /// Sequences with their owners, and the options of those that are a column's identity, by table and column.
  private func sequences(
    _ relations: [Relation]
  ) throws(DatabaseError) -> (objects: [SchemaObject], identities: [String: String]) {
    let rows = try ask(
      """
      SELECT s.seqrelid, pg_catalog.format_type(s.seqtypid, NULL), s.seqincrement, s.seqmin, s.seqmax, s.seqstart, \
      s.seqcycle, d.deptype, d.refobjid, a.attname, s.seqcache FROM pg_catalog.pg_sequence s \
      LEFT JOIN pg_catalog.pg_depend d ON d.classid = 1259 AND d.objid = s.seqrelid AND d.deptype IN ('a', 'i') \
      AND d.refobjsubid > 0 \
      LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
      """)
    let byOID = Dictionary(relations.map { ($0.oid, $0) }, uniquingKeysWith: { first, _ in first })
    var objects: [SchemaObject] = []
    var identities: [String: String] = [:]
    for row in rows where row.count == 11 {
      guard let relation = byOID[row[0] ?? ""] else { continue }
      let owner = row[8].flatMap { byOID[$0] }
      let options =
        "INCREMENT BY \(row[2] ?? "1") MINVALUE \(row[3] ?? "1") MAXVALUE \(row[4] ?? "") START WITH \(row[5] ?? "1")"
        + (row[10] == "1" ? "" : " CACHE \(row[10] ?? "1")") + (row[6] == "t" ? " CYCLE" : "")
      if row[7] == "i", let owner, let column = row[9] {
        let isUsual = relation.name == "\(owner.name)_\(column)_seq" && relation.schema == owner.schema
        let most = ["smallint": "32767", "integer": "2147483647"][row[1] ?? ""] ?? "9223372036854775807"
        let isPlain = options == "INCREMENT BY 1 MINVALUE 1 MAXVALUE \(most) START WITH 1"
        let said = [isUsual ? nil : "SEQUENCE NAME \(relation.qualifiedName)", isPlain ? nil : options].compactMap {
          $0
        }
        identities["\(owner.oid) \(column)"] = said.isEmpty ? "" : " (\(said.joined(separator: " ")))"
        continue
      }
      var later: [String] = []
      if let owner, let column = row[9] {
        later.append(
          "ALTER SEQUENCE \(relation.qualifiedName) OWNED BY \(owner.qualifiedName).\(SQLWriter.quoted(column))")
      }
      var object = SchemaObject(
        kind: .sequence, name: relation.name,
        definition: "CREATE SEQUENCE \(relation.qualifiedName) AS \(row[1] ?? "bigint") \(options)",
        laterStatements: later)
      object.qualifiedName = relation.qualifiedName
      object.qualifiedTable = owner?.qualifiedName
      objects.append(object)
    }
    return (objects.sorted { $0.qualifiedName < $1.qualifiedName }, identities)
  }
}

/// What a dump needs beyond the objects.
extension SchemaReader {
  /// A function or procedure as the statement that makes it.
  struct FunctionDefinition {
    var definition: String
    /// The numbers of its parameters' and its result's types, which must be there before.
    var types: Set<String>
  }

  /// No extension brought it.
  private static let isFreeFunction = """
    NOT EXISTS (SELECT 1 FROM pg_catalog.pg_depend d WHERE d.classid = 1255 AND d.objid = p.oid AND d.deptype = 'e')
    """

  /// The name of the function with this number, with its schema.
  private static func function(_ number: String, then more: String = "") -> String {
    """
    (SELECT pg_catalog.quote_ident(m.nspname) || '.' || pg_catalog.quote_ident(f.proname)\(more) \
    FROM pg_catalog.pg_proc f JOIN pg_catalog.pg_namespace m ON m.oid = f.pronamespace WHERE f.oid = \(number))
    """
  }

  /// Operators and casts, which call functions.
  func signs() throws(DatabaseError) -> [FunctionDefinition] {
    func isFree(_ relation: Int, _ alias: String) -> String {
      "NOT EXISTS (SELECT 1 FROM pg_catalog.pg_depend d WHERE d.classid = \(relation) AND d.objid = \(alias).oid AND d.deptype = 'e')"
    }
    let operators = try ask(
      """
      SELECT n.nspname, o.oprname, CASE WHEN o.oprleft <> 0 THEN pg_catalog.format_type(o.oprleft, NULL) END, \
      pg_catalog.format_type(o.oprright, NULL), \(Self.function("o.oprcode")), c.oprname, g.oprname, o.oprleft, o.oprright \
      FROM pg_catalog.pg_operator o JOIN pg_catalog.pg_namespace n ON n.oid = o.oprnamespace \
      LEFT JOIN pg_catalog.pg_operator c ON c.oid = o.oprcom LEFT JOIN pg_catalog.pg_operator g ON g.oid = o.oprnegate \
      WHERE \(Self.ours) AND o.oprcode <> 0 AND \(isFree(2617, "o")) ORDER BY o.oid
      """
    ).map { row in
      var text = "CREATE OPERATOR \(SQLWriter.quoted(row[0] ?? "")).\(row[1] ?? "") (FUNCTION = \(row[4] ?? "")"
      for (option, value) in [("LEFTARG", row[2]), ("RIGHTARG", row[3]), ("COMMUTATOR", row[5]), ("NEGATOR", row[6])] {
        if let value { text += ", \(option) = \(value)" }
      }
      return FunctionDefinition(definition: text + ")", types: Set(row[7...].compactMap { $0 }))
    }
    let arguments = " || '(' || pg_catalog.pg_get_function_identity_arguments(f.oid) || ')'"
    let casts = try ask(
      """
      SELECT pg_catalog.format_type(c.castsource, NULL), pg_catalog.format_type(c.casttarget, NULL), \
      \(Self.function("c.castfunc", then: arguments)), c.castcontext, c.castsource, c.casttarget \
      FROM pg_catalog.pg_cast c WHERE c.castmethod IN ('f', 'i') AND \(isFree(2605, "c")) \
      AND EXISTS (SELECT 1 FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace \
      WHERE t.oid IN (c.castsource, c.casttarget) AND \(Self.ours)) ORDER BY c.oid
      """
    ).map { row in
      let method = row[2].map { "WITH FUNCTION \($0)" } ?? "WITH INOUT"
      let context = ["a": " AS ASSIGNMENT", "i": " AS IMPLICIT"][row[3] ?? ""] ?? ""
      return FunctionDefinition(
        definition: "CREATE CAST (\(row[0] ?? "") AS \(row[1] ?? "")) \(method)\(context)",
        types: Set(row[4...].compactMap { $0 }))
    }
    return operators + casts
  }

  /// Text search configurations, and the dictionaries that their words go to.
  func searchConfigurations() throws(DatabaseError) -> [FunctionDefinition] {
    let rows = try ask(
      """
      SELECT c.oid, n.nspname, c.cfgname, t.alias, pg_catalog.string_agg(m.mapdict::pg_catalog.regdictionary::text, ', ' \
      ORDER BY m.mapseqno) FROM pg_catalog.pg_ts_config c JOIN pg_catalog.pg_namespace n ON n.oid = c.cfgnamespace \
      LEFT JOIN pg_catalog.pg_ts_config_map m ON m.mapcfg = c.oid \
      LEFT JOIN pg_catalog.ts_token_type('default') t ON t.tokid = m.maptokentype \
      WHERE \(Self.ours) GROUP BY c.oid, n.nspname, c.cfgname, t.tokid, t.alias ORDER BY c.oid, t.tokid
      """)
    var definitions: [FunctionDefinition] = []
    for (index, row) in rows.enumerated() {
      let name = "TEXT SEARCH CONFIGURATION \(SQLWriter.quoted(row[1] ?? "")).\(SQLWriter.quoted(row[2] ?? ""))"
      if index == 0 || rows[index - 1][0] != row[0] {
        definitions.append(
          FunctionDefinition(definition: "CREATE \(name) (PARSER = pg_catalog.\"default\")", types: []))
      }
      if let kind = row[3], let dictionaries = row[4] {
        definitions.append(
          FunctionDefinition(definition: "ALTER \(name) ADD MAPPING FOR \(kind) WITH \(dictionaries)", types: []))
      }
    }
    return definitions
  }

  /// Aggregates that are made of functions.
  func aggregates() throws(DatabaseError) -> [FunctionDefinition] {
    try ask(
      """
      SELECT n.nspname, p.proname, pg_catalog.pg_get_function_identity_arguments(p.oid), \(Self.function("a.aggtransfn")), \
      pg_catalog.format_type(a.aggtranstype, NULL), \(Self.function("a.aggfinalfn")), a.aggfinalextra, a.agginitval, \
      a.aggtranstype, p.prorettype, p.proargtypes FROM pg_catalog.pg_aggregate a \
      JOIN pg_catalog.pg_proc p ON p.oid = a.aggfnoid JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace \
      WHERE a.aggkind = 'n' AND \(Self.ours) AND \(Self.isFreeFunction) ORDER BY p.oid
      """
    ).map { row in
      let arguments = row[2].flatMap { $0.isEmpty ? nil : $0 } ?? "*"
      var text = "CREATE AGGREGATE \(Self.qualified(row[1] ?? "", row[0] ?? ""))(\(arguments)) "
      text += "(SFUNC = \(row[3] ?? ""), STYPE = \(row[4] ?? "")"
      if let final = row[5] { text += ", FINALFUNC = \(final)" + (row[6] == "t" ? ", FINALFUNC_EXTRA" : "") }
      if let start = row[7] { text += ", INITCOND = \(SQLWriter.literal(start))" }
      let numbers = row.dropFirst(8).flatMap { ($0 ?? "").split { !$0.isNumber }.map(String.init) }
      return FunctionDefinition(definition: text + ")", types: Set(numbers))
    }
  }

  /// Functions and procedures, in the order in which they were made.
  func functions() throws(DatabaseError) -> [FunctionDefinition] {
    try ask(
      """
      SELECT pg_catalog.pg_get_functiondef(p.oid), p.prorettype, p.proargtypes, p.proallargtypes FROM pg_catalog.pg_proc p \
      JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace WHERE p.prokind IN ('f', 'p') AND \(Self.ours) \
      AND \(Self.isFreeFunction) ORDER BY p.oid
      """
    ).map { row in
      let text = row[0] ?? ""
      let numbers = row.dropFirst().flatMap { ($0 ?? "").split { !$0.isNumber }.map(String.init) }
      return FunctionDefinition(
        definition: String(text.hasSuffix("\n") ? text.dropLast() : text[...]), types: Set(numbers))
    }
  }

  /// Triggers with the tables that they are on, and whether they are switched off.
  func triggers() throws(DatabaseError) -> [(table: String, statements: [String], forReplicas: String?)] {
    try ask(
      """
      SELECT n.nspname, c.relname, t.tgname, pg_catalog.pg_get_triggerdef(t.oid), t.tgenabled, \
      pg_catalog.obj_description(t.oid, 'pg_trigger') \
      FROM pg_catalog.pg_trigger t JOIN pg_catalog.pg_class c ON c.oid = t.tgrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE NOT t.tgisinternal AND \(Self.ours) AND NOT (c.relispartition AND EXISTS (SELECT 1 \
      FROM pg_catalog.pg_inherits i JOIN pg_catalog.pg_trigger u ON u.tgrelid = i.inhparent AND u.tgname = t.tgname \
      WHERE i.inhrelid = c.oid AND u.tgtype & 1 = 1)) ORDER BY n.nspname, c.relname, t.tgname
      """
    ).map { row in
      let table = Self.qualified(row[1] ?? "", row[0] ?? "")
      var statements = [row[3] ?? ""]
      if row[4] != "O" { statements.append(Self.switching(row[2], on: table, to: row[4])) }
      let forReplicas = row[4] == "R" || row[4] == "A" ? statements.last : nil
      if let text = row[5] {
        statements.append(Self.comment("TRIGGER", "\(SQLWriter.quoted(row[2] ?? "")) ON \(table)", text))
      }
      return (table, statements, forReplicas)
    }
  }

  private static func switching(_ trigger: String?, on table: String, to state: String?) -> String {
    let verb = ["D": "DISABLE", "R": "ENABLE REPLICA", "A": "ENABLE ALWAYS"][state ?? ""] ?? "ENABLE"
    return "ALTER TABLE \(table) \(verb) TRIGGER \(SQLWriter.quoted(trigger ?? ""))"
  }

  /// Switches the triggers of partitions that differ from their tables', from the top down.
  func partitionTriggerStates() throws(DatabaseError) -> [String] {
    try ask(
      """
      SELECT n.nspname, c.relname, t.tgname, t.tgenabled \
      FROM pg_catalog.pg_trigger t JOIN pg_catalog.pg_class c ON c.oid = t.tgrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace JOIN pg_catalog.pg_inherits i ON i.inhrelid = c.oid \
      JOIN pg_catalog.pg_trigger u ON u.tgrelid = i.inhparent AND u.tgname = t.tgname \
      WHERE c.relispartition AND t.tgenabled <> u.tgenabled AND u.tgtype & 1 = 1 AND \(Self.ours) \
      ORDER BY (SELECT count(*) FROM pg_catalog.pg_partition_ancestors(c.oid)), 1, 2, 3
      """
    ).map { Self.switching($0[2], on: Self.qualified($0[1] ?? "", $0[0] ?? ""), to: $0[3]) }
  }

  /// Row-level security: the policies of tables, and what makes them count.
  func policies() throws(DatabaseError) -> [String] {
    let switches = try ask(
      """
      SELECT n.nspname, c.relname, c.relrowsecurity, c.relforcerowsecurity \
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE (c.relrowsecurity OR c.relforcerowsecurity) AND \(Self.ours) ORDER BY 1, 2
      """
    ).flatMap { row -> [String] in
      let start = "ALTER TABLE \(Self.qualified(row[1] ?? "", row[0] ?? ""))"
      return zip(["ENABLE", "FORCE"], row[2...]).filter { $1 == "t" }.map { "\(start) \($0.0) ROW LEVEL SECURITY" }
    }
    return try switches
      + ask(
        """
        SELECT n.nspname, c.relname, p.polname, p.polpermissive, p.polcmd, \
        (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(r.rolname), ', ' ORDER BY r.rolname) \
        FROM pg_catalog.pg_roles r WHERE r.oid = ANY (p.polroles)), \
        pg_catalog.pg_get_expr(p.polqual, p.polrelid), pg_catalog.pg_get_expr(p.polwithcheck, p.polrelid) \
        FROM pg_catalog.pg_policy p JOIN pg_catalog.pg_class c ON c.oid = p.polrelid \
        JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE \(Self.ours) ORDER BY 1, 2, 3
        """
      ).map(Self.policy)
  }

  private static func policy(_ row: [String?]) -> String {
    var text = "CREATE POLICY \(SQLWriter.quoted(row[2] ?? "")) ON \(qualified(row[1] ?? "", row[0] ?? ""))"
    if row[3] == "f" { text += " AS RESTRICTIVE" }
    let commands = ["r": "SELECT", "a": "INSERT", "w": "UPDATE", "d": "DELETE"]
    if let command = commands[row[4] ?? ""] { text += " FOR \(command)" }
    if let roles = row[5] { text += " TO \(roles)" }
    if let condition = row[6] { text += " USING (\(condition))" }
    if let check = row[7] { text += " WITH CHECK (\(check))" }
    return text
  }

  /// Where a sequence stands.
  struct SequenceState {
    var name: String
    /// The table that owns it, if one does.
    var owner: String?
    var start: String
  }

  /// All sequences, those of identity columns too, by name.
  func sequenceStates() throws(DatabaseError) -> [SequenceState] {
    try ask(
      """
      SELECT c.relname, n.nspname, s.seqstart, t.relname, tn.nspname FROM pg_catalog.pg_sequence s \
      JOIN pg_catalog.pg_class c ON c.oid = s.seqrelid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      LEFT JOIN pg_catalog.pg_depend d ON d.classid = 1259 AND d.objid = s.seqrelid AND d.deptype IN ('a', 'i') \
      AND d.refobjsubid > 0 LEFT JOIN pg_catalog.pg_class t ON t.oid = d.refobjid \
      LEFT JOIN pg_catalog.pg_namespace tn ON tn.oid = t.relnamespace WHERE \(Self.ours) ORDER BY n.nspname, c.relname
      """
    ).compactMap { row in
      guard row.count == 5, let name = row[0], let schema = row[1], let start = row[2] else { return nil }
      return SequenceState(
        name: Self.qualified(name, schema), owner: row[3].map { Self.qualified($0, row[4] ?? "public") }, start: start)
    }
  }

  /// The schemas that are to be made, quoted.
  func schemas() throws(DatabaseError) -> [String] {
    try ask(
      "SELECT n.nspname FROM pg_catalog.pg_namespace n WHERE n.nspname <> 'public' AND \(Self.ours) ORDER BY n.nspname"
    ).compactMap { $0.first ?? nil }.map { SQLWriter.quoted($0) }
  }

  /// COMMENT statements, each with the relation that it belongs to; nil for schemas.
  func comments() throws(DatabaseError) -> [(relation: String?, statement: String)] {
    var comments: [(relation: String?, statement: String)] = []
    for row in try ask(
      """
      SELECT n.nspname, d.description FROM pg_catalog.pg_description d JOIN pg_catalog.pg_namespace n ON n.oid = d.objoid \
      WHERE d.classoid = 2615 AND \(Self.ours) AND d.description <> 'standard public schema' ORDER BY n.nspname
      """)
    {
      comments.append((nil, Self.comment("SCHEMA", SQLWriter.quoted(row[0] ?? ""), row[1])))
    }
    for row in try ask(
      """
      SELECT n.nspname, c.relname, c.relkind, a.attname, d.description, t.relname FROM pg_catalog.pg_description d \
      JOIN pg_catalog.pg_class c ON c.oid = d.objoid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      LEFT JOIN pg_catalog.pg_attribute a ON d.objsubid > 0 AND a.attrelid = c.oid AND a.attnum = d.objsubid \
      LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid LEFT JOIN pg_catalog.pg_class t ON t.oid = i.indrelid \
      WHERE d.classoid = 1259 AND \(Self.ours) ORDER BY n.nspname, c.relname, d.objsubid
      """)
    {
      let schema = row[0] ?? ""
      let name = Self.qualified(row[1] ?? "", schema)
      let kinds = ["v": "VIEW", "m": "MATERIALIZED VIEW", "S": "SEQUENCE", "i": "INDEX", "I": "INDEX"]
      let relation = row[5].map { Self.qualified($0, schema) } ?? name
      if let column = row[3] {
        comments.append((relation, Self.comment("COLUMN", "\(name).\(SQLWriter.quoted(column))", row[4])))
      } else {
        comments.append((relation, Self.comment(kinds[row[2] ?? ""] ?? "TABLE", name, row[4])))
      }
    }
    for row in try ask(
      """
      SELECT n.nspname, c.relname, k.conname, d.description FROM pg_catalog.pg_description d \
      JOIN pg_catalog.pg_constraint k ON k.oid = d.objoid JOIN pg_catalog.pg_class c ON c.oid = k.conrelid \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE d.classoid = 2606 AND \(Self.ours) ORDER BY n.nspname, c.relname, k.conname
      """)
    {
      let relation = Self.qualified(row[1] ?? "", row[0] ?? "")
      comments.append(
        (relation, Self.comment("CONSTRAINT", "\(SQLWriter.quoted(row[2] ?? "")) ON \(relation)", row[3])))
    }
    for row in try ask(
      """
      SELECT CASE p.prokind WHEN 'p' THEN 'PROCEDURE' ELSE 'FUNCTION' END, p.oid::pg_catalog.regprocedure, d.description \
      FROM pg_catalog.pg_description d JOIN pg_catalog.pg_proc p ON p.oid = d.objoid \
      JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace \
      WHERE d.classoid = 1255 AND p.prokind IN ('f', 'p', 'a') AND \(Self.ours) AND NOT EXISTS (SELECT 1 FROM \
      pg_catalog.pg_depend e WHERE e.classid = 1255 AND e.objid = p.oid AND e.deptype = 'e') ORDER BY p.oid
      """)
    {
      comments.append((nil, Self.comment(row[0] ?? "", row[1] ?? "", row[2])))
    }
    for row in try ask(
      """
      SELECT CASE t.typtype WHEN 'd' THEN 'DOMAIN' ELSE 'TYPE' END, t.typname, n.nspname, d.description \
      FROM pg_catalog.pg_description d JOIN pg_catalog.pg_type t ON t.oid = d.objoid \
      JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace \
      WHERE d.classoid = 1247 AND t.typtype IN ('e', 'd', 'c', 'r') AND \(Self.ours) ORDER BY n.nspname, t.typname
      """)
    {
      comments.append((nil, Self.comment(row[0] ?? "", Self.qualified(row[1] ?? "", row[2] ?? ""), row[3])))
    }
    return comments
  }

  private static func comment(_ kind: String, _ name: String, _ text: String?) -> String {
    "COMMENT ON \(kind) \(name) IS \(sqlLiteral(text, .text))"
  }

  /// The schemas in which a view looks names up, where they are not `public` alone; PostgreSQL names them in the query.
  func viewPaths() throws(DatabaseError) -> [String: String] {
    guard try ask("SELECT pg_catalog.current_setting('synod.read_consistency', true)").first?.first??.isEmpty == false
    else {
      return [:]
    }
    let rows = try ask(
      """
      SELECT c.relname, n.nspname, pg_catalog.synod_view_search_path(c.oid) FROM pg_catalog.pg_class c \
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('v', 'm') AND \(Self.ours)
      """)
    return Dictionary(
      rows.map { (Self.qualified($0[0] ?? "", $0[1] ?? ""), $0[2] ?? "public") },
      uniquingKeysWith: { first, _ in first }
    ).filter { $0.value != "public" }
  }
}
