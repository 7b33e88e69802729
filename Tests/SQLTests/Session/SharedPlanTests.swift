import Platform
import SQL
import Syntax
import Testing

/// Statements that differ in their constants share a plan, and answer as if each had its own.
@Suite struct SharedPlanTests {
  static let columns = [
    "int2", "int4", "int8", "float4", "numeric(5, 2)", "text", "varchar(3)", "char(3)", "bool", "date", "timestamp(0)",
    "timestamptz", "uuid", "jsonb", "bytea", "interval day", "positive", "mood", "int[]", "mood[]", "inet",
    "varchar(1)[]",
  ]
  static let constants = [
    ["0", "1", "-1", "7", "40000", "2147483647", "-2147483648"], ["2147483648", "-9223372036854775808"],
    ["1.005", "-0.0", "1e3", "99999999999999999999"],
    [
      "'1'", "' 2 '", "'-3'", "''", "'ab  '", "'abcd'", "'it''s'", "'é'", "'t'", "'2020-02-03'",
      "'2020-02-03 04:05:06.7+02'",
      "'03/02/2020'", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'", #"'{"a": 1}'"#, "'{1}'", "'glad'", "'NaN'",
    ],
    ["'2020-02-03'::date", "'x'::date", "'1999-12-31'::date"], ["'abcd'::varchar(2)", "'a'::varchar(2)"],
    ["'{1}'", "'{1,NULL}'", "'{glad}'", "'{}'", "'{{1},{1}}'"], ["'1'", "'glad'"], ["'10.0.0.1'", "'10.0.0.0/8'"],
    ["interval '1'", "interval '25 hours'", "interval '-1 day'"], ["interval '1' day", "interval '2' day"],
  ]
  static let statements = [
    "INSERT INTO t VALUES (#, ?) RETURNING *", "INSERT INTO t (id, v) VALUES (#, ?), (#, ?)",
    "INSERT INTO t VALUES (#, ?) ON CONFLICT (id) DO UPDATE SET v = excluded.v RETURNING *",
    "UPDATE t SET v = ? WHERE id = 1 RETURNING *", "UPDATE t SET v = v + ? WHERE id = 1 RETURNING *",
    "SELECT * FROM t WHERE id = # AND v = ?", "SELECT * FROM t WHERE id IN (#, #) AND v IN (?, ?) ORDER BY 1",
    "SELECT * FROM t WHERE v = ? ORDER BY 1 LIMIT 3", "SELECT id FROM t WHERE v BETWEEN ? AND ? ORDER BY 1",
    "SELECT * FROM t WHERE id = ?", "SELECT  /* é */ id FROM t WHERE id = # AND 1 / (id - 2) >= 0",
    "DELETE FROM t WHERE id = # AND id > 1 AND v <> ? RETURNING *",
    "SELECT * FROM t WHERE id = # AND NOT (v = ? OR v > ?)", "SELECT * FROM t WHERE id = # AND v IN (?)",
    "SELECT * FROM t WHERE id IN (?, #, ?) ORDER BY 1", "SELECT * FROM t WHERE id = # AND v = ANY (ARRAY[?, ?])",
    "SELECT * FROM t WHERE id = # AND v LIKE ?", "SELECT * FROM t WHERE id = # AND upper(v::text) = upper(?)",
    "SELECT * FROM t a JOIN (SELECT * FROM t WHERE id = # AND v <> ?) b ON a.id = b.id + 1",
    "SELECT * FROM t a WHERE id = # AND EXISTS (SELECT FROM t WHERE id = a.id - 1 AND v = ?)",
    "UPDATE t SET v = (SELECT v FROM t WHERE id = # AND v >= ?) WHERE id IN (SELECT id FROM t WHERE id = #) RETURNING *",
    "WITH w AS (SELECT * FROM t WHERE id = # AND v < ?) SELECT * FROM w, w x WHERE w.id <> #",
    "WITH w AS NOT MATERIALIZED (SELECT * FROM t WHERE id = # AND v < ?) SELECT * FROM w, w x",
    "SELECT id FROM t WHERE id = # UNION SELECT id FROM t WHERE id = # AND v = ? ORDER BY 1",
    "SELECT EXISTS (SELECT FROM t WHERE id = # AND v = ?), (SELECT v FROM t WHERE id = #)",
    "SELECT * FROM t a LEFT JOIN t b ON b.id = a.id + 1 AND b.v >= ? WHERE a.id = #",
    "SELECT * FROM t WHERE id = # AND v ->> 'a' = ?", "SELECT * FROM t WHERE id = # AND v -> 'a' IN (?, ?)",
    "SELECT v > ? AS is FROM t WHERE id = # GROUP BY ROLLUP (v > ?), v ORDER BY 1",
  ]
  /// Those whose constants are taken out only when they are seen to vary.
  static let learned = [
    "SELECT ?", "SELECT ?, ? AS x, v FROM t WHERE id = # ORDER BY 1", "SELECT pg_typeof(?)", "SELECT - ?, -(?)",
    "SELECT concat(?, 'a'), format('%s %L', ?, ?), json_build_object('a', ?), jsonb_build_array(?)",
    "SELECT coalesce(#, '#0'::numeric(2))", "SELECT ?, #, nowhere.f()", "SELECT to_json(?)", "SELECT date(?)",
    "SELECT ? || ?", "SELECT v || ? FROM t WHERE id = #", "SELECT ARRAY[?, ?]",
    "SELECT ARRAY[?]::int[]", "SELECT ?::numeric(5, 1), CAST(? AS text)", "SELECT ?::positive", "SELECT ?::text::int2",
    "SELECT #::text::date", "SELECT ?::mood",
    "SELECT coalesce(v, ?), greatest(v, ?), least(?, ?) FROM t WHERE id = #", "SELECT coalesce(?, 1 / (# - 3))",
    "SELECT CASE WHEN v = ? THEN ? ELSE v END FROM t WHERE id = #",
    "SELECT CASE v WHEN ? THEN # END FROM t WHERE id = #",
    "SELECT ? BETWEEN date '2020-02-03' AND timestamp '2020-02-03 01:00', #", "SELECT ? AT TIME ZONE 'Asia/Tokyo'",
    "SELECT twice(?), twice(b => #, a => ?)", "SELECT same(?)", "SELECT listed(?, ?)", "SELECT array_append(NULL, ?)",
    "SELECT * FROM rows_of(?)", "SELECT * FROM generate_series(1, #)", "SELECT * FROM unnest(ARRAY[?, ?]) u",
    "SELECT * FROM lower(?)", "SELECT generate_series(#, 3), ?", "SELECT * FROM (VALUES (?), (?)) x",
    "SELECT ? UNION ALL SELECT v FROM t WHERE id = #", "SELECT x = 1 FROM (SELECT ? AS x) s",
    "SELECT DISTINCT ? FROM t WHERE id IN (#, #)", "SELECT DISTINCT ON (id + #) id + # FROM t WHERE id = 1",
    "SELECT id + # FROM t WHERE id = 1 GROUP BY ROLLUP (id + 2), id ORDER BY 1",
    "SELECT count(?), max(?) FROM t WHERE id = #",
    "SELECT * FROM t WHERE id = # + 1", "SELECT * FROM t WHERE ? = v AND # = id",
    "SELECT * FROM t WHERE id = # AND v @> ?",
    "SELECT * FROM t WHERE id = ANY ('{#,#}') ORDER BY 1", "SELECT * FROM t WHERE id = 1 AND v = ANY (ARRAY[?, ?, ?])",
    "SELECT * FROM t WHERE id = # AND v > timestamp '2020-02-04' - ?", "SELECT id FROM t ORDER BY id LIMIT 2 OFFSET ?",
    "SELECT * FROM t WHERE id = 1 AND v LIKE '%' || ? || '%'", "INSERT INTO t SELECT #, ? RETURNING *",
    "INSERT INTO t VALUES (#, ?) ON CONFLICT (id) DO UPDATE SET v = ? WHERE t.id <> # RETURNING *",
    "INSERT INTO t SELECT #, ? WHERE NOT EXISTS (SELECT FROM t WHERE id = #) RETURNING *",
    "UPDATE t SET v = coalesce(?, v) WHERE id = # RETURNING *", "UPDATE t SET v = v || ? WHERE id = 1 RETURNING *",
    "UPDATE t SET v = CASE id WHEN # THEN ? ELSE v END WHERE id = 2 RETURNING *",
    "UPDATE t SET v = n.v FROM (VALUES (#, ?)) n (id, v) WHERE t.id = n.id RETURNING *",
    "WITH w AS (UPDATE t SET v = ? WHERE id = # RETURNING *) SELECT * FROM w",
    "DELETE FROM t USING (SELECT # + 3 AS id) n WHERE t.id = n.id RETURNING *",
    "SELECT count(*) FROM t; SELECT ? / (# - 3); SELECT sum(1 / (id - 7)) FROM t /* # */",
  ]
  static let changes = [
    "SET timezone = 'Asia/Tokyo'", "SET datestyle = 'ISO, DMY'", "RESET ALL", "ALTER TABLE t ALTER v TYPE text",
    "CREATE INDEX ON t (v)", "ANALYZE t",
  ]

  static func setup(_ column: Int) -> String {
    """
    CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE TYPE mood AS ENUM ('glad', '1');
    CREATE TABLE t (id int PRIMARY KEY, v \(columns[column])); INSERT INTO t (id) VALUES (1), (2);
    CREATE FUNCTION twice(a text, b int = 2) RETURNS text LANGUAGE sql AS 'SELECT repeat(a, b)';
    CREATE FUNCTION twice(a numeric, b int = 2) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN a * b; END';
    CREATE FUNCTION same(anycompatible) RETURNS anycompatible LANGUAGE sql AS 'SELECT $1';
    CREATE FUNCTION listed(VARIADIC positive[]) RETURNS text LANGUAGE sql AS 'SELECT $1::text';
    CREATE FUNCTION rows_of(a bigint) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT id FROM t WHERE id = a'
    """
  }

  /// With the place of an error.
  private func answer(_ session: SQLSession, _ text: String) -> [String] {
    let lines = session.lines(text)
    guard lines.last?.hasPrefix("ERROR") == true else { return lines }
    do throws(SQLError) { try session.execute(text, KeptResult(session)) } catch {
      return lines + ["\(error.position ?? 0)"]
    }
    return lines
  }

  @Test(arguments: columns.indices, [false, true])
  func answersAreThoseOfPlansOfTheirOwn(_ column: Int, _ areLearned: Bool) throws {
    var random = SeededRandomness(seed: UInt64(column))
    func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
    let (sharing, forgetting) = (try TestSQL().patientSession(), try TestSQL().patientSession())
    for session in [sharing, forgetting] { #expect(session.lines(Self.setup(column)).last == "CREATE FUNCTION") }
    var runs = 0
    for _ in 0..<100 {
      let statement = one(areLearned ? Self.learned : Self.statements)
      let (constants, isDynamic) = (one(Self.constants), random.below(4) == 0)
      // What is set aside would stay so.
      if areLearned {
        runs += sharing.sharedPlanRuns
        _ = sharing.lines("DISCARD PLANS")
      }
      for round in 0..<(areLearned ? 16 : 8) {
        var text = random.below(60) == 0 ? one(Self.changes) : statement
        while let place = text.firstIndex(of: "#") { text.replaceSubrange(place...place, with: "\(random.below(14))") }
        while let place = text.firstIndex(of: "?") { text.replaceSubrange(place...place, with: one(constants)) }
        // Else a text that comes again has a plan of its own.
        if areLearned { text = text.replacing(" ", with: String(repeating: " ", count: round + 1), maxReplacements: 1) }
        if isDynamic, text.hasPrefix("SELECT") || text.hasSuffix("*") {
          text = "DO $d$ DECLARE r record; BEGIN EXECUTE $q$\(text)$q$ INTO r; RAISE NOTICE '%', r; END $d$"
        }
        _ = forgetting.lines("DISCARD PLANS")
        #expect(answer(sharing, text) == answer(forgetting, text), "\(Self.columns[column]): \(text)")
      }
    }
    #expect(sharing.lines("TABLE t ORDER BY id") == forgetting.lines("TABLE t ORDER BY id"))
    #expect(runs + sharing.sharedPlanRuns > 0)
  }

  /// The eighth statement tells what varies, and the ninth is the second of that pattern.
  @Test(arguments: [
    "SELECT set_config('app.user', '#', false)", "SELECT nextval('s') + # > 0", "SELECT pg_try_advisory_xact_lock(#)",
    "SELECT * FROM generate_series(1, #)", "SELECT id FROM t WHERE id = ANY ('{#,1}')",
    "SELECT id FROM t WHERE id = # AND at > now() - interval '# days'",
    "UPDATE t SET doc = jsonb_set(doc, '{a}', '#'), v = to_tsvector('english', 'w#') WHERE id = #",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET doc = '#'",
    "SELECT count(*) FROM t /* request # */",
  ])
  func whatIsSeenToVaryIsTakenOut(_ text: String) throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY, at timestamptz, doc jsonb, v tsvector); CREATE SEQUENCE s")
    for number in 0..<12 {
      #expect(session.lines(text.replacing("#", with: "\(number)")).last?.hasPrefix("ERROR") == false)
    }
    #expect(session.sharedPlanRuns == 4)
  }

  @Test(arguments: [("SELECT abs(#)", 1), ("SELECT id FROM t WHERE id = #", 19), ("SELECT id FROM t /* # */", 12)])
  func aSlowRunTellsAgainstLearnedParameters(_ text: String, _ runs: Int) throws {
    let session = try TestSQL().patientSession()
    session.sharingPatience = .min
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY)")
    for number in 0..<20 { _ = session.lines(text.replacing("#", with: "\(number)")) }
    #expect(session.sharedPlanRuns == runs)
  }

  @Test func aFewStatementsOfOneOutlineKeepPlansOfTheirOwn() throws {
    let session = try TestSQL().patientSession()
    for round in 0..<30 { #expect(session.lines("SELECT abs(\(round % 3))") == ["abs", "\(round % 3)"]) }
    #expect(session.sharedPlanRuns == 0)
  }

  @Test func aConstantThatBeginsToVaryIsNotTakenForTheOldOne() throws {
    let session = try TestSQL().patientSession()
    for round in 0..<24 {
      #expect(session.lines("SELECT \(round) + \(round / 12) AS n") == ["n", "\(round + round / 12)"])
    }
    #expect(session.sharedPlanRuns == 4 + 11)
  }

  /// A pool says it after each request.
  @Test func discardAllLeavesNothingOfASessionInThePlansThatStay() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE SCHEMA a; CREATE TABLE a.t (id int PRIMARY KEY); CREATE TABLE t (LIKE a.t INCLUDING ALL);
      INSERT INTO a.t VALUES (1); CREATE ROLE reader; GRANT SELECT ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      INSERT INTO t VALUES (2)
      """)
    func counts() -> [String?] {
      [1, 1, 1, 2, 2, 2].map { session.lines("SELECT count(*) FROM t WHERE id = \($0)").last }
    }
    let usual = counts()
    for change in ["SET search_path = a", "SET ROLE reader", "CREATE TEMP TABLE t (id int PRIMARY KEY)"] {
      _ = session.lines(change)
      #expect(counts() != usual)
      _ = session.lines("DISCARD ALL")
      #expect(counts() == usual)
    }
    let pooled = try TestSQL().patientSession()
    _ = pooled.lines("CREATE TABLE t (id int PRIMARY KEY)")
    for id in 0..<5 { _ = [pooled.lines("SELECT FROM t WHERE id = \(id)"), pooled.lines("DISCARD ALL")] }
    #expect(pooled.sharedPlanRuns == 4)
  }

  @Test func rightsAndPoliciesAreThoseOfNow() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3); CREATE ROLE reader;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (id = 3)
      """)
    for id in 1...3 { #expect(session.lines("SELECT id FROM t WHERE id = \(id)") == ["id", "\(id)"]) }
    #expect(session.sharedPlanRuns == 2)
    _ = session.lines("GRANT SELECT ON t TO reader; SET ROLE reader")
    #expect(session.lines("SELECT id FROM t WHERE id = 1") == ["id"])
    #expect(session.lines("SELECT id FROM t WHERE id = 3") == ["id", "3"])
    _ = session.lines("RESET ROLE; REVOKE SELECT ON t FROM reader; SET ROLE reader")
    #expect(session.lines("SELECT id FROM t WHERE id = 3") == ["ERROR 42501: permission denied for table t"])
  }

  @Test func aTransactionSharesPlansOverItsOwnDefinitions() throws {
    let session = try TestSQL().patientSession()
    for (type, sum) in [("int", "12"), ("numeric", "10.8")] {
      _ = session.lines("BEGIN; CREATE TABLE t (v \(type))")
      for value in [1.6, 3.6, 5.6] { _ = session.lines("INSERT INTO t VALUES (\(value))") }
      #expect(session.lines("SELECT sum(v) FROM t") == ["sum", sum])
      _ = session.lines("ROLLBACK")
    }
    #expect(session.sharedPlanRuns == 5)
  }

  @Test func whatTransactionsSetForThemselvesIsSeen() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE SCHEMA a; CREATE SCHEMA b; CREATE TABLE a.t (id int PRIMARY KEY, v text); CREATE TABLE b.t (LIKE a.t INCLUDING ALL);
      INSERT INTO a.t VALUES (1, 'a'), (2, 'a'); INSERT INTO b.t VALUES (1, 'b'), (2, 'b')
      """)
    for (round, schema) in ["a", "a", "a", "b", "b", "a"].enumerated() {
      _ = session.lines("BEGIN; SET LOCAL search_path = \(schema); SET LOCAL app.tenant = \(round)")
      for id in 1...2 {
        let text = "SELECT v || current_setting('app.tenant') AS v FROM t WHERE id = \(id)"
        #expect(session.lines(text) == ["v", "\(schema)\(round)"])
      }
      _ = session.lines(round % 2 == 0 ? "COMMIT" : "ROLLBACK")
    }
    for end in ["COMMIT", "ROLLBACK"] {
      let text = "SELECT extract(month FROM '01/02/2026'::date) AS month"
      _ = session.lines("BEGIN; SET LOCAL datestyle = 'DMY'")
      for _ in 0..<3 { #expect(session.lines(text) == ["month", "2"]) }
      _ = session.lines(end)
      #expect(session.lines(text) == ["month", "1"])
    }
  }

  @Test func whatLooksAlikeOrPassesIsNotKept() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, v text, at timestamptz);
      CREATE FUNCTION stamp() RETURNS timestamptz LANGUAGE sql AS $$ SELECT 'now'::timestamptz $$
      """)
    for (id, letter) in ["\u{e9}", "\u{e9}", "\u{e9}", "e\u{301}"].enumerated() {
      let length = ["octet_length", "\(letter.utf8.count)"]
      let insert = "INSERT INTO t VALUES (\(id), trim('\(letter)')) RETURNING octet_length(v)"
      #expect(session.lines(insert).starts(with: length))
      #expect(session.lines("SELECT octet_length('\(letter)')") == length)
    }
    for value in ["stamp()", "/* don't */ coalesce('NOW', at)", "coalesce($q$now$q$, at)", "'now'"] {
      for id in [0, 1, 2, 3, 3, 3, 3] {
        let update = "UPDATE t SET at = \(value) WHERE id = \(id) RETURNING at = current_timestamp AS is"
        #expect(session.lines(update).starts(with: ["is", "t"]), "\(update)")
      }
    }
  }

  /// A rare value of a partial index, say, must not get the plan of any value.
  @Test func plansThatReadWholeTablesAreNotShared() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY, state int); CREATE INDEX ON t (id) WHERE state = 1")
    for state in 0..<5 { _ = session.lines("SELECT id FROM t WHERE state = \(state)") }
    #expect(session.sharedPlanRuns == 0)
  }

  /// The second statement plans the pattern, the third tells its choices, and the fifth is the second of its kind.
  @Test(arguments: [
    ("name LIKE 'n1#%'", "name LIKE '%1#'"), ("state = 1 AND id > #", "state = 2 AND id > #"),
  ])
  func valuesOfOneKindShareAPlan(_ some: String, _ others: String) throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, name text, state int); CREATE INDEX ON t (name);
      CREATE INDEX ON t (id) WHERE state = 1; INSERT INTO t SELECT i, 'n' || i, i % 3 FROM generate_series(1, 18) i
      """)
    func query(_ condition: String, _ number: Int) -> String {
      "SELECT * FROM t WHERE \(condition.replacing("#", with: "\(number)")) ORDER BY id"
    }
    var answers = (0..<5).map { session.lines(query(some, $0)) }
    #expect(session.sharedPlanRuns == 1)
    answers.append(session.lines(query(others, 5)))
    #expect(session.sharedPlanRuns == 1)
    let oracle = (0..<6).map { session.lines("SELECT * FROM (\(query($0 < 5 ? some : others, $0))) x\($0)") }
    #expect(answers == oracle)
  }

  @Test func listsOfSimilarLengthsShareAPlan() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 9)")
    for length in 1...8 {
      let list = (1...length).map { "\($0 * 2)" }.joined(separator: ", ")
      #expect(session.lines("SELECT count(*) FROM t WHERE id IN (\(list))") == ["count", "\(min(length, 4))"])
    }
    // Those of 4, and of 6 to 8.
    #expect(session.sharedPlanRuns == 4)
  }

  @Test func serializableTransactionsReadNoMoreByASharedPlan() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE kind (id int); INSERT INTO kind VALUES (1), (2);
      CREATE TABLE t (id int PRIMARY KEY, kind int); INSERT INTO t SELECT i, 1 FROM generate_series(1, 9) i
      """)
    for level in ["SERIALIZABLE", "READ COMMITTED"] {
      _ = session.lines("BEGIN ISOLATION LEVEL \(level)")
      for id in 1...3 { _ = session.lines("SELECT * FROM t JOIN kind k ON k.id = t.kind WHERE t.id = \(id)") }
      #expect((session.sharedPlanRuns == 0) == (level == "SERIALIZABLE"))
      _ = session.lines("COMMIT")
    }
  }

  /// Their product would be a hundred million keys.
  @Test func severalListsAreNotMultiplied() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      "CREATE TABLE t (a int, b int, c int, d int, PRIMARY KEY (a, b, c, d)); INSERT INTO t VALUES (5, 5, 5, 5)")
    for form in ["# IN (?)", "# = ANY (ARRAY[?])"] {
      for first in 0..<3 {
        let list = (first..<100).map(String.init).joined(separator: ",")
        let parts = ["a", "b", "c", "d"].map { form.replacing("#", with: $0).replacing("?", with: list) }
        #expect(session.lines("SELECT a FROM t WHERE \(parts.joined(separator: " AND "))") == ["a", "5"])
      }
    }
  }

  @Test(arguments: ["doc ->> 'name' = 'n#'", "doc -> 'in' -> 0 = '#'", "doc ->> 'name' IN ('n#', 'm#')"])
  func membersCountAsColumns(_ condition: String) throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE t AS SELECT i AS id, jsonb_build_object('name', 'n' || i, 'in', ARRAY[i]) doc FROM generate_series(1, 500) i;
      CREATE INDEX ON t ((doc ->> 'name')); CREATE INDEX ON t ((doc -> 'in' -> 0)); ANALYZE t
      """)
    for id in 1...6 {
      #expect(session.lines("SELECT id FROM t WHERE " + condition.replacing("#", with: "\(id)")) == ["id", "\(id)"])
    }
    #expect(session.sharedPlanRuns == 5)
  }

  @Test func partitionsAreChosenByEachStatementsConstants() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY RANGE (id); CREATE TABLE rest PARTITION OF t DEFAULT;
      CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (3); CREATE TABLE high PARTITION OF t FOR VALUES FROM (5) TO (8);
      INSERT INTO t SELECT i, 0 FROM generate_series(0, 9) i
      """)
    for id in 0...9 {
      #expect(session.lines("UPDATE t SET n = \(id * 2) WHERE id = \(id)") == ["UPDATE 1"])
      #expect(session.lines("SELECT n FROM t WHERE id = \(id)") == ["n", "\(id * 2)"])
    }
    #expect(session.sharedPlanRuns == 18)
  }

  @Test func longListsForManyPartitionsAreNotShared() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id)")
    for id in 0..<20 { _ = session.lines("CREATE TABLE t\(id) PARTITION OF t FOR VALUES IN (\(id))") }
    _ = session.lines("INSERT INTO t SELECT generate_series(0, 19)")
    for (length, shared) in [(100, 0), (4, 2)] {
      for first in 0..<3 {
        let list = (first..<first + length).map(String.init).joined(separator: ", ")
        #expect(session.lines("SELECT min(id) FROM t WHERE id IN (\(list))") == ["min", "\(first)"])
      }
      #expect(session.sharedPlanRuns == shared)
    }
  }

  @Test func aPlanThatIsMadeAnewAllTheTimeIsSetAside() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY)")
    for id in 0..<20 {
      _ = session.lines("SET timezone = \(id % 2)")
      _ = session.lines("SELECT id FROM t WHERE id = \(id)")
    }
    #expect(session.sharedPlanRuns == 3)
    // Until a thousand statements have passed.
    for id in 0..<1000 { _ = session.lines("SELECT id FROM t WHERE id = \(id + 100)") }
    #expect(session.sharedPlanRuns == 3 + 15)
  }

  /// A tenant who has half of the rows needs another join than the others.
  @Test(arguments: [
    ("c.even = #", true), ("c.even = # AND c.state <> 'x#'", true), ("c.skewed = #", false), ("c.few = #", false),
    ("c.even > #", false), ("c.even = # AND EXISTS (SELECT FROM c d WHERE d.even = c.id AND d.p > #)", true),
    ("c.even = # AND EXISTS (SELECT FROM c d WHERE d.even = c.id AND d.skewed > #)", false),
  ])
  func joinsAreSharedWhereNoValueStandsOut(_ condition: String, _ isShared: Bool) throws {
    let session = try TestSQL().patientSession()
    _ = session.lines(
      """
      CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p SELECT generate_series(0, 2999);
      CREATE TABLE c (id int PRIMARY KEY, p int, even int, skewed int, few int, state text);
      INSERT INTO c SELECT i, i, i % 1000, i * (i % 2), i % 10, 'new' FROM generate_series(1, 3000) i;
      CREATE INDEX ON c (even); CREATE INDEX ON c (skewed); CREATE INDEX ON c (few); ANALYZE
      """)
    for value in 1...2 {
      let text = "SELECT count(p.id) FROM c JOIN p ON p.id = c.p WHERE \(condition.replacing("#", with: "\(value)"))"
      #expect(session.lines(text).first == "count")
    }
    #expect(session.sharedPlanRuns == (isShared ? 1 : 0))
  }

  @Test func whatAnIndexMayServeOnlyForSomeValuesIsNotShared() throws {
    let session = try TestSQL().patientSession()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY, name text, state int); CREATE INDEX ON t (name)")
    for id in 0..<3 { _ = session.lines("SELECT id FROM t WHERE id > \(id) AND name LIKE 'a\(id)%'") }
    _ = session.lines("CREATE INDEX ON t (id) WHERE state = 1")
    for id in 0..<3 { _ = session.lines("SELECT id FROM t WHERE id > \(id) AND state = \(id)") }
    #expect(session.sharedPlanRuns == 0)
  }
}

extension TestSQL {
  /// A session that sets no plan aside for its time.
  func patientSession() -> SQLSession {
    let session = session()
    session.sharingPatience = .max
    return session
  }
}
