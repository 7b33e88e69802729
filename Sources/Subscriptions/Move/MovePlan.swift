package import Shell
package import Synod
internal import Syntax

/// What of a PostgreSQL database can live here: found out by trying its definitions on an empty database in memory.
package struct MovePlan {
  /// A definition that is not taken, and why.
  package struct Refusal: Sendable {
    package var statement: String
    package var error: DatabaseError
    /// Whether anybody would miss it.
    package var matters: Bool { !statement.hasPrefix("COMMENT ") }
  }

  /// What must be otherwise on the old side before anything can be moved.
  package private(set) var obstacles: [String] = []
  package private(set) var refusals: [Refusal] = []
  /// What else stays behind.
  package private(set) var notes: [String] = []
  /// The definitions that are taken, in their order.
  package private(set) var statements: [String] = []
  /// The tables whose rows are brought, named in full.
  package private(set) var tables: [String] = []
  /// Those of them whose changes name no key: to follow their updates, the old side must send whole rows.
  package private(set) var keyless: [String] = []
  package private(set) var sizeBytes = 0
  /// Those that policies name, quoted.
  package private(set) var roles: [String] = []
  /// The slots of moves that have not finished.
  package private(set) var otherMoves: [String] = []

  static let roleNames = "SELECT pg_catalog.quote_ident(rolname) FROM pg_catalog.pg_roles"

  /// Asks the old database; changes nothing.
  package init(_ source: any ShellConnection) throws(DatabaseError) {
    obstacles = try Self.obstacles(source)
    try source.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
    defer { _ = try? source.rows("ROLLBACK") }
    try source.rows(SchemaScript.settings)
    let script = try SchemaScript(source)
    roles = try source.values(
      "\(Self.roleNames) WHERE oid IN (SELECT pg_catalog.unnest(polroles) FROM pg_catalog.pg_policy) ORDER BY 1")
    otherMoves = try Self.slots(source).filter { $0.hasPrefix(Move.name) }
    try tryOut(script)
    try readTables(script, source)
    notes = try Self.notes(source)
  }

  // MARK: Definitions

  private mutating func tryOut(_ script: SchemaScript) throws(DatabaseError) {
    let database = try Database.inMemory()
    defer { try? database.close() }
    let session = try database.makeSession()
    // Some are in every database.
    for role in roles { _ = try? session.execute("CREATE ROLE \(role)") }
    try session.execute("BEGIN; SET LOCAL search_path = public")
    // What an attempt that came to nothing has left there is not the user's.
    let publications = script.publications.filter { !$0.name.hasPrefix(Move.name) }.flatMap(\.statements)
    let subscriptions = script.subscriptions ?? []
    // Those have fired there. They get their state with the switch.
    let afterRows = script.afterRows.filter { !script.replicaTriggers.contains($0) }
    for statement in script.beforeRows + afterRows + script.comments + publications + subscriptions {
      let statement = String(statement.drop { $0 == "\n" })
      do throws(DatabaseError) {
        try session.execute("SAVEPOINT one")
        try session.execute(statement)
        try session.execute("RELEASE SAVEPOINT one")
        statements.append(statement)
      } catch {
        refusals.append(Refusal(statement: statement, error: error))
        try session.execute("ROLLBACK TO SAVEPOINT one; RELEASE SAVEPOINT one")
      }
    }
    try session.execute("ROLLBACK")
  }

  private mutating func readTables(_ script: SchemaScript, _ source: any ShellConnection) throws(DatabaseError) {
    let taken = Set(statements)
    let made = Set(
      script.tables.filter { taken.contains($0.definition) }.map(\.qualifiedName))
    let rows = try source.rows(
      """
      SELECT n.nspname, c.relname, c.relpersistence, c.relreplident, \
      EXISTS (SELECT 1 FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indimmediate AND i.indisvalid \
      AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END), \
      pg_catalog.pg_table_size(c.oid), pg_catalog.row_security_active(c.oid) \
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
      WHERE c.relkind = 'r' AND n.nspname NOT IN ('pg_catalog', 'information_schema') ORDER BY 1, 2
      """)
    for row in rows {
      guard let schema = row[0], let table = row[1] else { continue }
      let name = SchemaScript.name(table, in: schema)
      // What is not in the log of the old side cannot be followed.
      guard made.contains(name), row[2] == "p" else { continue }
      let fullName = "\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(table))"
      tables.append(fullName)
      sizeBytes += row[5].flatMap { Int($0) } ?? 0
      if row[4] == "f", row[3] != "f" { keyless.append(fullName) }
      if row[6] == "t" {
        obstacles.append("policies may hide rows of \(fullName) from this role: ALTER ROLE … BYPASSRLS there")
      }
    }
  }

  // MARK: The old side

  static func slots(_ source: any ShellConnection) throws(DatabaseError) -> [String] {
    try source.values("SELECT slot_name FROM pg_catalog.pg_replication_slots WHERE database = current_database()")
  }

  private static func obstacles(_ source: any ShellConnection) throws(DatabaseError) -> [String] {
    var found: [String] = []
    let version = Int(try source.value("SHOW server_version_num")) ?? 0
    guard version >= 100_000 else {
      return ["the old server is older than PostgreSQL 10, which is the first that others can follow"]
    }
    if try source.value("SHOW wal_level") != "logical" {
      found.append("wal_level must be logical there: ALTER SYSTEM SET wal_level = logical, and restart it")
    }
    if try source.value("SHOW default_transaction_read_only") == "on" {
      found.append(
        "the old database only reads, as after a switch: to move it again, RESET default_transaction_read_only there")
    }
    let slots = Int(try source.value("SHOW max_replication_slots")) ?? 0
    let used = Int(try source.value("SELECT count(*) FROM pg_catalog.pg_replication_slots")) ?? 0
    if used + 2 > slots {
      found.append("two replication slots must be free there: \(used) of max_replication_slots = \(slots) are taken")
    }
    return found
  }

  /// What is there and has no definition that could be tried.
  private static func notes(_ source: any ShellConnection) throws(DatabaseError) -> [String] {
    let ours = "n.nspname NOT IN ('pg_catalog', 'information_schema')"
    let questions = [
      ("large objects", "SELECT count(*) FROM pg_catalog.pg_largeobject_metadata"),
      (
        "unlogged tables: their definitions are brought, and no rows",
        "SELECT count(*) FROM pg_catalog.pg_class c WHERE c.relkind = 'r' AND c.relpersistence = 'u'"
      ),
      ("foreign tables", "SELECT count(*) FROM pg_catalog.pg_foreign_table"),
      (
        "slots of those who follow publications: CREATE SUBSCRIPTION there again, with copy_data = false",
        "SELECT count(*) FROM pg_catalog.pg_replication_slots WHERE database = current_database() AND slot_name !~ '^\(Move.name)'"
      ),
      ("event triggers", "SELECT count(*) FROM pg_catalog.pg_event_trigger"),
      (
        "rules",
        "SELECT count(*) FROM pg_catalog.pg_rules r WHERE r.schemaname NOT IN ('pg_catalog', 'information_schema')"
      ),
      (
        "extended statistics",
        "SELECT count(*) FROM pg_catalog.pg_statistic_ext s JOIN pg_catalog.pg_namespace n ON n.oid = s.stxnamespace WHERE \(ours)"
      ),
    ]
    var notes = ["roles, owners and privileges: CREATE ROLE, ALTER … OWNER and GRANT make them"]
    let isAllowed = try source.value(
      "SELECT rolsuper OR rolreplication FROM pg_catalog.pg_roles WHERE rolname = current_user")
    // Some providers give the right in ways of their own.
    if isAllowed != "t" { notes.append("anything, if the role may not replicate there: ALTER ROLE … REPLICATION") }
    for (what, question) in questions {
      let count = try source.value(question)
      if !count.isEmpty, count != "0" { notes.append("\(count) \(what)") }
    }
    return notes
  }
}

extension ShellConnection {
  /// The first column of the answer, without nulls.
  func values(_ question: String) throws(DatabaseError) -> [String] {
    try rows(question).compactMap { $0.first ?? nil }
  }

  func value(_ question: String) throws(DatabaseError) -> String { try values(question).first ?? "" }
}
