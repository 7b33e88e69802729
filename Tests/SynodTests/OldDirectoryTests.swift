import Foundation
import Synod
import Testing

/// A directory that a release build of commit a39c3d6 wrote, and what that build then read from it.
///
/// `Data/a39c3d6.sql` is what it was given: most types, identity columns and sequences, indexes, a view, keys that point at
/// others, deleted rows; two flushes, and then changes that only the log has. It was killed in the end.
@Suite struct OldDirectoryTests {
  /// What the old build was asked, in this order; `Data/a39c3d6.txt` has the answers.
  static let questions = [
    "SELECT * FROM kinds ORDER BY id",
    "SELECT * FROM customer ORDER BY id",
    "SELECT * FROM purchase ORDER BY id",
    "SELECT * FROM note ORDER BY at, body",
    "SELECT * FROM spent ORDER BY name",
    "SELECT name, city FROM customer WHERE lower(city) = 'oslo' ORDER BY name",
  ]
  /// These change something: where sequences go on.
  static let steps = [
    "SELECT nextval('ticket') AS ticket",
    "INSERT INTO customer (name) VALUES ('newest') RETURNING id, ticket",
  ]

  private static let data = Programs.root.appendingPathComponent("Tests/SynodTests/Data")

  private func unpack(_ name: String) async throws -> TemporaryDirectory {
    let directory = TemporaryDirectory()
    try FileManager.default.createDirectory(atPath: directory.path, withIntermediateDirectories: true)
    let unpacked = try await Programs.run(
      URL(fileURLWithPath: "/usr/bin/env"),
      ["tar", "-xzf", Self.data.appendingPathComponent(name).path, "-C", directory.path, "--strip-components=1"])
    #expect(unpacked.status == 0, "\(unpacked.errors)")
    return directory
  }

  /// `CREATE TABLE pairs AS SELECT n, ROW(n, 'x ' || n, ROW(n / 2.0, NULL, true)) AS r, ARRAY[ROW(n, 'y')] AS list …`: records
  /// in another form than today's.
  @Test func readsRecordsThatATableWasMadeOf() async throws {
    let directory = try await unpack("a39c3d6-records.tgz")
    let database = try Database.open(at: directory.path)
    let question = "SELECT n, r, list, r IS NULL AS none, to_json(r) AS json FROM pairs WHERE n > 1 ORDER BY r DESC"
    let expected = """
      n\tr\tlist\tnone\tjson
      3\t(3,"x 3","(1.5000000000000000,,t)")\t{"(3,y)"}\tf\t{"f1":3,"f2":"x 3","f3":{"f1":1.5000000000000000,"f2":null,"f3":true}}
      2\t(2,"x 2","(1.00000000000000000000,,t)")\t{"(2,y)"}\tf\t{"f1":2,"f2":"x 2","f3":{"f1":1.00000000000000000000,"f2":null,"f3":true}}

      """
    #expect(try answers(database, [question]) == expected)
    try database.execute("INSERT INTO pairs SELECT n + 1, r, list FROM pairs WHERE n = 3")
    #expect(try answers(database, ["SELECT count(DISTINCT r) AS n FROM pairs"]) == "n\n3\n")
    try database.close()
  }

  /// Indexes from before those on points, on ranges of numerics and on plain columns of GIN had entries; and one of trigrams.
  @Test func readsIndexesThatLackEntries() async throws {
    let directory = try await unpack("indexes-without-entries.tgz")
    let database = try Database.open(at: directory.path)
    try database.execute(
      "INSERT INTO t SELECT i, point(i, i), numrange(i, i + 1.5), '{2}' FROM generate_series(4, 999) i")
    let conditions = [
      "at <@ box '((2,2),(4,4))'", "price @> 3.2", "id + 0 = 3 AND tags @> '{1}'", "name LIKE '%Öl un%'",
      "name % 'οδος 東京都'",
    ]
    let questions = conditions.map { "SELECT string_agg(id::text, ' ' ORDER BY id) AS ids FROM t WHERE \($0)" }
    let expected = "ids\n2 3 4\nids\n2 3\nids\n3\nids\n1\nids\n2\n"
    #expect(try answers(database, questions) == expected)
    #expect(try answers(database, ["EXPLAIN " + questions[3]]).contains("t_name"))
    #expect(try !answers(database, ["EXPLAIN " + questions[0]]).contains("t_at"))
    try database.execute("REINDEX TABLE t")
    try database.close()
    let again = try Database.open(at: directory.path)
    #expect(try answers(again, questions) == expected)
    #expect(try answers(again, ["EXPLAIN " + questions[0]]).contains("t_at"))
    try again.close()
  }

  /// GiST indexes of a range and a plain column, from when they had the ranges in their order.
  @Test func readsIndexesWithRangesInTheirOrder() async throws {
    let directory = try await unpack("ranges-in-order.tgz")
    let questions = ["room = 1 AND during @> 500", "room = 1 AND during <@ '[4,9)'", "during = '[5,6)'"].map {
      "SELECT string_agg(id::text, ' ' ORDER BY id) AS ids FROM t WHERE \($0)"
    }
    let statements = [
      "INSERT INTO t SELECT i, i % 50, int4range(i, i + 2) FROM generate_series(4, 2999) i; ANALYZE", "REINDEX TABLE t",
      "UPDATE t SET during = during + '[900,901)' WHERE id = 1",
    ]
    for (step, statement) in statements.enumerated() {
      let database = try Database.open(at: directory.path)
      try database.execute(statement)
      #expect(try answers(database, questions) == "ids\n1\nids\n2\nids\n3\n")
      let plan = try answers(database, ["EXPLAIN " + questions[0]])
      #expect(plan.split(separator: "\n").contains { $0.contains("Index Cond") && $0.contains("@>") } == (step > 0))
      try database.close()
    }
  }

  /// Catalog records up to version 4, which lack the collations that columns were declared with: an enum, a range type, a
  /// domain, partitions, a child table, a trigger, an unlogged table with options.
  @Test func readsTheCatalogThatLacksCollations() async throws {
    let directory = try await unpack("catalog-4.tgz")
    let questions = [
      "SELECT * FROM a ORDER BY id LIMIT 2",
      "SELECT tableoid::regclass AS part, count(*) AS rows FROM p GROUP BY 1 ORDER BY 1",
      "SELECT * FROM base ORDER BY x",
      "SELECT * FROM mw ORDER BY m",
      "SELECT f(10) AS f",
      "SELECT relname, relpersistence AS kept, reloptions AS options FROM pg_class WHERE relname IN ('u', 'u_y') ORDER BY 1",
      "SELECT pg_get_indexdef('u_y'::regclass) AS definition",
    ]
    let expected = """
      id\tname\tm\tn\tr\ttags\tprice
      1\tn1\tok\t1\t[1,2.5)\t{t1,NULL}\t0.14
      2\tn2\thappy\t2\t[2,3.5)\t{t2,NULL}\t0.29
      part\trows
      p1\t100
      p2\t100
      x
      1
      5
      m\tc\ts
      sad\t10\t23.58
      ok\t10\t20.71
      happy\t10\t22.14
      f
      55
      relname\tkept\toptions
      u\tu\t{fillfactor=50}
      u_y\tu\t{fillfactor=70}
      definition
      CREATE INDEX u_y ON public.u USING btree (y DESC NULLS LAST) WITH (fillfactor='70')

      """
    var database = try Database.open(at: directory.path)
    #expect(try answers(database, questions) == expected)
    // The table's record is written again, in today's form.
    try database.execute("ALTER TABLE u ADD COLUMN z text COLLATE \"C\"")
    try database.execute("INSERT INTO a (name, n) VALUES ('fresh', 1)")
    try database.close()
    database = try Database.open(at: directory.path)
    #expect(try answers(database, questions) == expected)
    #expect(try answers(database, ["SELECT id, name, m FROM a WHERE id > 30"]) == "id\tname\tm\n31\tFRESH\tok\n")
    try database.close()
  }

  /// Catalog records up to version 6, made by `Data/catalog-6.sql`: keys in which all values of `tid` look alike.
  @Test func outdatedKeysKeepTheirRowsUntilTheyAreBuiltAgain() async throws {
    let directory = try await unpack("catalog-6.tgz")
    let questions = [
      "SELECT i FROM t WHERE place = '(0,7)'", "SELECT i FROM t WHERE words = '{7}'",
      "SELECT i FROM t WHERE spot = ROW(1, '(0,7)')::spot", "SELECT i FROM t WHERE pair = '(7,x)'::pair",
      "SELECT note FROM keyed WHERE n = 1 AND place = '(0,9)'", "SELECT place FROM keyed WHERE note = 'c'",
      "SELECT v FROM vectors ORDER BY v", "SELECT place FROM parted WHERE place > '(0,1)'",
    ]
    let expected = "i\n7\ni\n7\ni\n7\ni\n7\nnote\nplace\n(0,2)\nv\n2\n1 2\nplace\n(0,2)\n"
    var database = try Database.open(at: directory.path)
    func areIndexed() throws -> [Bool] {
      try questions.prefix(4).map { try answers(database, ["EXPLAIN " + $0]).contains("Index") }
    }
    func reopen(after script: String) throws {
      _ = try answers(database, [script])
      try database.close()
      database = try Database.open(at: directory.path)
      #expect(try answers(database, questions) == expected)
      #expect(throws: DatabaseError.self) { try database.execute("INSERT INTO keyed VALUES (1, '(0,1)')") }
      #expect(throws: DatabaseError.self) { try database.execute("INSERT INTO vectors VALUES ('2')") }
      try database.execute("INSERT INTO child VALUES (1, '(0,1)')")
    }
    // Records that are written again stay outdated.
    try reopen(
      after: "UPDATE keyed SET note = 'c' WHERE n = 2; ALTER INDEX t_place RENAME TO at; ALTER TABLE parted ADD b int")
    #expect(try areIndexed() == [false, false, false, true])
    try reopen(after: "REINDEX SCHEMA public")
    #expect(try areIndexed() == [true, true, true, true])
    try database.execute("INSERT INTO keyed VALUES (1, '(0,5)')")
    try database.execute("INSERT INTO widened VALUES (4294967297)")
    try database.close()
  }

  /// The same directory has a policy with plain names, and a check with its table's name.
  @Test func earlierExpressionsKeepTheirMeaning() async throws {
    let directory = try await unpack("catalog-6.tgz")
    let database = try Database.open(at: directory.path)
    let steps = [
      "ALTER TABLE member ADD a int DEFAULT 1", "ALTER TABLE guarded RENAME TO kept", "INSERT INTO kept VALUES (3)",
      "SET ROLE reader", "SELECT a FROM kept",
    ]
    #expect(try answers(database, steps) == "a\n1\n")
    try database.close()
  }

  /// A table of format 1, by the build of commit 7c80d18: `SELECT g AS id, repeat(md5(g::text), 200) AS body, 'title ' || g AS title
  /// FROM generate_series(1, 50) g`, as `article`.
  @Test func longRowsAreAbridgedWhenTheirTablesAreMerged() async throws {
    let directory = try await unpack("7c80d18-long-rows.tgz")
    func formats() throws -> [UInt8] {
      try FileManager.default.contentsOfDirectory(atPath: directory.path + "/tables").compactMap {
        FileManager.default.contents(atPath: directory.path + "/tables/" + $0)?.suffix(120).first
      }
    }
    let question = "SELECT count(*) FROM article WHERE title = 'title ' || id AND body = repeat(md5(id::text), 200)"
    for format in [1, 2] as [UInt8] {
      #expect(try formats().max() == format)
      let database = try Database.open(at: directory.path)
      #expect(try answers(database, [question]) == "count\n50\n")
      try database.execute("INSERT INTO article VALUES (0, '', '')")
      try database.compact()
      try database.close()
    }
  }

  @Test func opensWholeAndGoesOn() async throws {
    let directory = try await unpack("a39c3d6.tgz")
    let expected = try String(contentsOf: Self.data.appendingPathComponent("a39c3d6.txt"), encoding: .utf8)

    var database = try Database.open(at: directory.path)
    let kinds = try database.makeSession().schemaObjects()
    #expect(kinds.filter { $0.kind == .table }.map(\.name) == ["kinds", "customer", "purchase", "note"])
    #expect(Set(kinds.filter { $0.kind == .index }.map(\.name)) == ["customer_city", "purchase_customer", "note_body"])
    #expect(kinds.filter { $0.kind == .view }.map(\.name) == ["spent"])
    let before = try answers(database, Self.questions)
    #expect(before + (try answers(database, Self.steps)) == expected)

    // Indexes and constraints are those that hold.
    #expect(throws: DatabaseError.self) {
      try database.execute("INSERT INTO purchase (customer, amount, made) VALUES (17, 1, now())")
    }
    #expect(throws: DatabaseError.self) { try database.execute("INSERT INTO note VALUES (2, 'a table without a key')") }
    try database.execute("DELETE FROM customer WHERE name = 'newest'")
    // Written again in today's form, it is the same.
    try database.compact()
    try database.close()
    database = try Database.open(at: directory.path)
    #expect(try answers(database, Self.questions) == before)
    try database.close()
  }

  /// As the old build's shell wrote them: names, then rows, between tabs.
  private func answers(_ database: Database, _ statements: [String]) throws -> String {
    let lines = Lines()
    let session = try database.makeSession()
    for statement in statements { try session.execute(statement, into: lines) }
    session.close()
    return lines.text
  }

  private final class Lines: ResultHandler {
    var text = ""
    func columns(_ columns: [Column]) { row(columns.map(\.name)) }
    func row(_ fields: [String?]) { text += fields.map { $0 ?? "NULL" }.joined(separator: "\t") + "\n" }
    func completed(_ tag: String) {}
    func notice(_ severity: String, _ notice: DatabaseError) {}
    func copyOut(_ bytes: [UInt8]) {}
    func copyIn() throws(DatabaseError) -> [UInt8]? { nil }
  }
}
