import Foundation
import Platform
import SQL
import Testing
import Values

/// Definitions leave the rows alone where they can, and only there.
@Suite struct MigrationTests {
  private let sql: TestSQL
  private let session: SQLSession

  init() throws {
    sql = try TestSQL()
    session = sql.session()
  }

  private func run(_ text: String) throws { try session.execute(text, TextSink(session)) }

  private func storage() throws -> ObjectID? {
    try sql.database.newestCatalog().allTables.first { $0.name == "t" }?.storage
  }

  @Test(arguments: [
    ("timestamp(3) PRIMARY KEY", "timestamp(6)", "", "UTC", true), ("timestamp", "timestamp(1)", "", "UTC", false),
    ("timestamp UNIQUE", "timestamptz", "", "UTC", true), ("timestamp UNIQUE", "timestamptz", "", "+05", false),
    ("timestamptz(3) PRIMARY KEY", "timestamp", "v::timestamp", "UTC", true),
    ("timestamp", "timestamptz(1)", "", "UTC", false), ("timestamp", "timestamptz", "v::date", "UTC", false),
    ("timestamp", "timestamptz", "v::timestamp(0)", "UTC", false),
    ("timestamp CHECK (v::text <> '')", "timestamptz", "", "UTC", false), ("time(3)", "time", "", "+05", true),
    ("time", "timetz", "", "UTC", false), ("date", "date", "v::date", "UTC", true),
    ("date", "date", "v + 1", "UTC", false),
    ("char(30)", "char(40)", "", "UTC", false), ("char(30)", "text", "", "UTC", false),
  ])
  func aColumnGetsItsTypeInPlace(old: String, new: String, using: String, zone: String, stays: Bool) throws {
    try run("SET TimeZone = '\(zone)'; CREATE TABLE t (v \(old)); INSERT INTO t VALUES ('2024-02-03 04:05:06.789')")
    let (before, wanted) = (try storage(), session.lines("SELECT (\(using.isEmpty ? "v" : using))::\(new) AS v FROM t"))
    try run("ALTER TABLE t ALTER v TYPE \(new) \(using.isEmpty ? "" : "USING " + using)")
    #expect(session.lines("SELECT v FROM t WHERE v = '\(wanted[1])'") == wanted)
    #expect(try (storage() == before) == stays)
  }

  private func check(_ random: inout SeededRandomness) -> String {
    let (a, b) = (random.below(5), random.oneIn(8) ? "NULL" : "\(random.below(6))")
    let column = random.oneIn(8) ? "other" : "k"
    switch random.below(10) {
    case 0: return "\(column) IS NOT NULL"
    case 1: return "\(column) \(random.oneIn(3) ? "NOT" : "") IN (\(a), \(b))"
    case 2: return "NOT (\(check(&random)))"
    case 3: return "(\(check(&random))) \(random.oneIn(2) ? "AND" : "OR") (\(check(&random)))"
    case 4, 5, 6: return "k >= \(a) AND \(column) < \(b)"
    default: return "\(column) \(["<", "<=", "=", ">=", ">", "<>"][random.below(6)]) \(b)"
    }
  }

  /// The table has every row that its check allows: a proof that is wrong lets one of them through.
  @Test(arguments: [1, 2] as [UInt64])
  func checksProveOnlyWhatTheRowsShow(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let bounds = [
      ("RANGE (k)", "FROM (1) TO (4)", "k >= 1 AND k < 4"), ("RANGE (k)", "FROM (MINVALUE) TO (3)", "k < 3"),
      ("LIST (k)", "IN (1, 2, 3)", "k IN (1, 2, 3)"), ("LIST (k)", "IN (2, NULL)", "k = 2 OR k IS NULL"),
      (
        "RANGE (k, other)", "FROM (1, 2) TO (4, 2)",
        "(k, other) >= (1, 2) AND (k, other) < (4, 2) AND other IS NOT NULL"
      ),
    ]
    for _ in 0..<300 {
      let (check, (key, bound, taken)) = (check(&random), bounds[random.below(bounds.count)])
      let (isPresent, isValid, isDefault) = (!random.oneIn(3), !random.oneIn(8), random.oneIn(3))
      let values = "unnest('{NULL,0,1,2,3,4,5}'::int[])"
      try run(
        """
        BEGIN; CREATE TABLE t (other int, k \(["int", "int2", "int8", "numeric"][random.below(4)]) \(isPresent ? "NOT NULL" : ""));
        INSERT INTO t SELECT * FROM \(values) other, \(values) k
          WHERE (\(!isValid) OR (\(check)) IS NOT FALSE) AND (\(!isPresent) OR k IS NOT NULL);
        CREATE TABLE p (LIKE t) PARTITION BY \(key)
        """)
      let fits = session.lines("SELECT count(*) FROM t WHERE ((\(taken)) IS TRUE) = \(isDefault)") == ["count", "0"]
      try run("ALTER TABLE t ADD CHECK (\(check)) \(isValid ? "" : "NOT VALID")")
      let more = isDefault ? "DEFAULT; CREATE TABLE n PARTITION OF p" : ""
      let answer = session.lines("ALTER TABLE p ATTACH PARTITION t \(more) FOR VALUES \(bound)")
      #expect(answer.contains { $0.hasPrefix("ERROR") } != fits, "seed \(seed): \(check), \(more) \(bound): \(answer)")
      try run("ROLLBACK")
    }
  }

  /// A function that was replaced has left a row that its check is false for: whoever reads the rows finds it.
  @Test(arguments: [
    "ALTER TABLE t VALIDATE CONSTRAINT c", "ALTER TABLE t ALTER k TYPE int USING k::int",
  ])
  func whatHoldsIsNotCheckedAgain(_ statement: String) throws {
    try run(
      """
      CREATE FUNCTION f() RETURNS bool LANGUAGE sql AS 'SELECT true'; CREATE TABLE t (k int, CONSTRAINT c CHECK (f()));
      INSERT INTO t VALUES (1); CREATE OR REPLACE FUNCTION f() RETURNS bool LANGUAGE sql AS 'SELECT false'
      """)
    #expect(session.lines(statement) == ["ALTER TABLE"])
  }

  @Test(arguments: ["int DEFAULT 2", "serial", "int GENERATED ALWAYS AS (k + 1) STORED", "two"])
  func aNewColumnWithValuesRefersToRowsThatAreThere(_ column: String) throws {
    try run("CREATE DOMAIN two int DEFAULT 2; CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (7)")
    #expect(session.lines("ALTER TABLE t ADD r \(column) REFERENCES t")[0].hasPrefix("ERROR 23503"))
    try run("ALTER TABLE t ADD r int REFERENCES t")
    #expect(session.lines("UPDATE t SET r = 2")[0].hasPrefix("ERROR 23503"))
  }

  @Test func constantsGetAZoneWithTheirColumn() throws {
    try run(
      """
      CREATE TABLE t (v timestamp NOT NULL CHECK (v >= '2024-01-01')); CREATE UNIQUE INDEX ON t (v) WHERE v > '2024-01-01';
      INSERT INTO t VALUES ('2024-01-01 01:00'); ALTER TABLE t ALTER v TYPE timestamptz; SET TimeZone = '-05';
      CREATE TABLE p (LIKE t) PARTITION BY RANGE (v)
      """)
    #expect(session.lines("INSERT INTO t TABLE t")[0].hasPrefix("ERROR 23505"))
    let attach = "ALTER TABLE p ATTACH PARTITION t FOR VALUES FROM ('2024-01-01') TO (MAXVALUE)"
    #expect(session.lines(attach)[0].hasPrefix("ERROR 23514"))
  }

  @Test(arguments: [1, 2] as [UInt64])
  func manyDeferrableKeysAreCheckedTogether(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    try run("CREATE TABLE t (id int PRIMARY KEY, a int UNIQUE DEFERRABLE, b text UNIQUE DEFERRABLE)")
    try run("INSERT INTO t SELECT g, g * 3, g * 3 FROM generate_series(1, 100) g")
    for _ in 0..<100 {
      let (column, step) = (random.oneIn(2) ? "a" : "b", 1 + random.below(3))
      let value = "CASE id WHEN \(1 + random.below(100)) THEN \(random.below(302)) ELSE id * 3 + 1 END"
      let all = "SELECT count(DISTINCT CASE id % \(step) WHEN 0 THEN \(value) ELSE id * 3 END) FROM t"
      let isDistinct = session.lines(all).last == "100"
      let answer = session.lines("BEGIN; UPDATE t SET \(column) = \(value) WHERE id % \(step) = 0")
      #expect(answer.contains { $0.hasPrefix("ERROR 23505") } != isDistinct, "seed \(seed): \(all)")
      try run("ROLLBACK")
    }
  }

  @Test func aSequenceGoesByTodaysRightsAndSteps() throws {
    try run("CREATE SEQUENCE q; CREATE ROLE r; SELECT nextval('q'); ALTER SEQUENCE q INCREMENT 5")
    #expect(session.lines("SELECT nextval('q')") == ["nextval", "6"])
    try run("SET ROLE r")
    #expect(session.lines("SELECT nextval('q')").contains { $0.hasPrefix("ERROR 42501") })
  }
}
