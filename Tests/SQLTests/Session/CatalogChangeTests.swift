import Platform
import SQL
import Simulation
import Testing
import Transactions
import Values

/// A catalog that is made of the one before it, against one that is read from nothing and against plain searches of its lists.
@Suite struct CatalogChangeTests {
  /// Over few names, so that most succeed and many meet.
  private func definition(_ random: inout SeededRandomness) -> String {
    let (a, b) = (Int.random(in: 0..<4, using: &random), Int.random(in: 0..<4, using: &random))
    let all = [
      "CREATE TABLE t\(a) (id serial PRIMARY KEY, n int)", "CREATE TABLE t\(a) (id serial PRIMARY KEY, n int)",
      "CREATE TABLE t\(a) (id int PRIMARY KEY, n int) PARTITION BY LIST (id)",
      "CREATE TABLE t\(a) PARTITION OF t\(b) FOR VALUES IN (\(a))", "ALTER TABLE t\(b) DETACH PARTITION t\(a)",
      "ALTER TABLE t\(a) INHERIT t\(b)", "DROP TABLE t\(a) CASCADE", "ALTER TABLE t\(a) RENAME TO t\(b)",
      "ALTER TABLE t\(a) ADD FOREIGN KEY (n) REFERENCES t\(b)", "ALTER TABLE t\(a) DROP COLUMN n CASCADE",
      "ALTER TABLE t\(a) ADD COLUMN n int DEFAULT f\(b)()", "ALTER TABLE t\(a) ADD COLUMN e\(b) e\(b)",
      "ALTER TABLE t\(a) ADD COLUMN r t\(b)", "TRUNCATE t\(a) CASCADE", "CREATE INDEX i\(b) ON t\(a) (n)",
      "DROP INDEX i\(a)", "CREATE VIEW v\(a) AS SELECT id FROM t\(b)", "DROP VIEW v\(a)",
      "CREATE TYPE e\(a) AS ENUM ('x')", "CREATE DOMAIN e\(a) AS int CHECK (VALUE > f\(b)())",
      "DROP TYPE e\(a) CASCADE", "ALTER TYPE e\(a) RENAME TO e\(b)",
      "CREATE OR REPLACE FUNCTION f\(a)() RETURNS int LANGUAGE sql AS 'SELECT \(b)'", "DROP FUNCTION f\(a) CASCADE",
      "ALTER FUNCTION f\(a) RENAME TO f\(b)", "CREATE TRIGGER g\(b) BEFORE INSERT ON t\(a) EXECUTE FUNCTION noted()",
      "DROP TRIGGER g\(b) ON t\(a)", "CREATE POLICY p ON t\(a) USING (id IN (SELECT id FROM t\(b)))",
      "COMMENT ON TABLE t\(a) IS '\(b)'", "COMMENT ON COLUMN t\(a).n IS '\(b)'", "GRANT SELECT ON t\(a) TO r\(b)",
      "GRANT UPDATE (n) ON t\(a) TO r\(b)", "CREATE ROLE r\(a)", "DROP OWNED BY r\(a); DROP ROLE r\(a)",
      "CREATE SCHEMA s\(a)", "DROP SCHEMA s\(a) CASCADE", "ALTER TABLE t\(a) SET SCHEMA s\(b)",
      "ALTER SCHEMA s\(a) RENAME TO s\(b)", "ALTER DEFAULT PRIVILEGES IN SCHEMA s\(a) GRANT SELECT ON TABLES TO r\(b)",
    ]
    return all[Int.random(in: all.indices, using: &random)]
  }

  private func described(_ catalog: CatalogSnapshot) -> [String] {
    var lines = catalog.definitions().flatMap { [$0.statement] + $0.later }
    for table in catalog.allTables {
      let keys = (catalog.referencing[table.id] ?? []).map(\.key.name)
      let policies = catalog.rowSecurity[table.id]?.policies.map(\.name) ?? []
      lines.append(
        "\(table.name) \(table.storage) \(keys) \(catalog.triggers[table.id]?.map(\.name) ?? []) \(policies)")
      lines.append("\(catalog.relation(table.name, in: table.schema)?.id == table.id)")
    }
    lines += catalog.schemas.map(\.name) + catalog.roles.map(\.name) + catalog.allRoutines.map { $0.name + $0.body }
    lines += catalog.types.map { "\($0.name) \(catalog.definedTypes[TypeID($0.id.rawValue)]?.schema ?? "none")" }
    return lines + catalog.comments.map { "\($0)" }.sorted() + catalog.access.all.map { "\($0)" }.sorted()
  }

  /// What hangs on a table is all that says so, and nothing names a table that is gone.
  private func isWhole(_ catalog: CatalogSnapshot) -> Bool {
    let keys = catalog.allTables.flatMap(\.foreignKeys).filter { $0.parent == nil }
    let named =
      keys.map(\.referencedTable) + catalog.indexes.map(\.table) + catalog.sequences.compactMap(\.ownerTable)
      + catalog.allTriggers.map(\.table) + catalog.rowSecurity.keys + catalog.referencing.keys
    return named.allSatisfy { catalog.tables[$0] != nil }
      && catalog.views.flatMap(\.dependencies).allSatisfy { catalog.records[$0] != nil }
      && catalog.allTables.allSatisfy { table in
        table.indexes.map(\.id).sorted() == catalog.indexes.filter { $0.table == table.id }.map(\.id)
          && (catalog.referencing[table.id] ?? []).map(\.key.id)
            == keys.filter { $0.referencedTable == table.id }.map(\.id).sorted()
      }
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func everyWayGivesTheSameCatalog(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let sql = try TestSQL()
    let (session, plain, temporary) = (sql.session(), sql.session(), sql.session())
    _ = session.lines("CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
    _ = temporary.lines("CREATE TEMP TABLE own (id int)")
    // As a node has it that follows.
    let follower = CatalogCache()
    let seen = """
      SELECT relname, relacl, obj_description(oid) FROM pg_class WHERE relname <> 'own' AND oid > 16000 ORDER BY oid;
      SELECT proname, prosrc FROM pg_proc WHERE proname ~ '^f[0-9]$' ORDER BY oid
      """
    var succeeded = 0
    for round in 0..<250 {
      let text = (0..<Int.random(in: 1...2, using: &random)).map { _ in definition(&random) }.joined(separator: "; ")
      if !session.lines(text).contains(where: { $0.hasPrefix("ERROR") }) { succeeded += 1 }
      let reading = try sql.manager.begin(TransactionOptions(isReadOnly: true))
      defer { reading.rollback() }
      let (made, fresh) = (try sql.database.newestCatalog(), try CatalogStore.load(reading, CatalogCache()))
      let place: Comment = "seed \(seed), round \(round): \(text)"
      try #require(described(made) == described(fresh), place)
      try #require(isWhole(made), place)
      guard round % 5 == 0 else { continue }
      try #require(described(try CatalogStore.load(reading, follower)) == described(fresh), place)
      try #require(temporary.lines(seen) == plain.lines(seen), place)
    }
    #expect(succeeded > 30)
  }

  @Test func whatIsNotTouchedIsShared() throws {
    let sql = try TestSQL()
    let session = sql.session()
    _ = session.lines("CREATE TABLE a (id int PRIMARY KEY); CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    let before = try sql.database.newestCatalog()
    _ = session.lines("CREATE TABLE b (id int REFERENCES a); COMMENT ON TABLE a IS 'first'")
    let after = try sql.database.newestCatalog()
    #expect(after.allTables.map(\.name) == ["a", "b"])
    #expect(after.allTables[0] === before.allTables[0])
    #expect(try #require(after.routines["f"]?.first) === before.routines["f"]?.first)
  }

  /// What is made for its functions, aggregates and domains does not keep a catalog.
  @Test func oldCatalogsGo() throws {
    let sql = try TestSQL()
    weak var old: CatalogSnapshot?
    do {
      let answer = sql.session().lines(
        """
        CREATE FUNCTION plus(a int, b int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN a + b; END';
        CREATE AGGREGATE total(int) (sfunc = plus, stype = int, initcond = 0);
        CREATE DOMAIN small AS int CHECK (plus(VALUE, 1) < 9);
        COMMIT; SELECT total(i::small) FROM generate_series(1, 3) i
        """)
      #expect(answer.last == "6")
      old = try sql.database.newestCatalog()
    }
    #expect(old != nil)
    for number in 0..<8 { _ = sql.session().lines("CREATE TABLE t\(number) (n small)") }
    #expect(old == nil)
  }
}
