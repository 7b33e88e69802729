import Platform
import SQL
import Testing

/// Executions whose values are of one kind share a plan, which is the one that each of them would have got.
@Suite struct KindPlanTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    let lines = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, made int, owner int, name text, state text, day timestamp);
      INSERT INTO t SELECT i, i * 7919 % 8000, CASE WHEN i % 2 = 0 THEN 0 ELSE i % 1000 END, 'n' || i * 31 % 8000,
        CASE i % 100 WHEN 0 THEN 'open' WHEN 1 THEN 'held' ELSE 'done' END, timestamp '2024-01-01' + i * interval '1 h'
        FROM generate_series(1, 8000) i;
      CREATE INDEX ON t (made); CREATE INDEX ON t (owner); CREATE INDEX ON t (name); CREATE INDEX ON t (day);
      CREATE INDEX ON t (lower(state)); CREATE INDEX ON t ((id % 1000)) WHERE state = 'open'; ANALYZE t;
      CREATE SEQUENCE tested; SELECT nextval('tested')
      """)
    try #require(!lines.contains { $0.hasPrefix("ERROR") }, "\(lines)")
  }

  /// How many plans for values some executions have made, each with its number in the place of `#`.
  private func plans(for run: String, _ numbers: Range<Int>) -> Int {
    let before = session.plansForValues
    for number in numbers {
      let lines = session.lines(run.replacing("#", with: "\(number)"))
      #expect(!lines.contains { $0.hasPrefix("ERROR") }, "\(run): \(lines)")
    }
    return session.plansForValues - before
  }

  @Test(arguments: [
    ("(int) AS SELECT name FROM t WHERE made > $1", "7990 + #"),
    ("(int) AS SELECT name FROM t WHERE made > (SELECT $1 + length(current_user))", "7990 + #"),
    ("(int) AS SELECT name FROM t WHERE made > $1 ORDER BY id LIMIT 10", "7990 + #"),
    ("(int) AS SELECT EXISTS (SELECT FROM t WHERE made > $1 AND name <> '')", "7990 + #"),
    ("(int) AS DELETE FROM t WHERE made < $1", "-#"),
    ("(int) AS SELECT b.name FROM t a JOIN t b ON b.id = a.owner WHERE a.made > $1", "7990 + #"),
    ("(timestamptz) AS SELECT name FROM t WHERE day > $1", "timestamptz '2025-01-01' + # * interval '1 s'"),
    ("(date) AS SELECT name FROM t WHERE day > $1", "date '2025-01-01' + #"),
    ("(int) AS SELECT name FROM t WHERE $1 IS NULL OR id = $1", "#"),
    ("(int) AS SELECT name FROM t WHERE $1 = 0 OR id = $1", "1 + #"),
    ("(int, text) AS SELECT id FROM t WHERE made = coalesce($1, made) AND ($2 IS NULL OR name = $2)", "#, NULL"),
    ("(int, bool) AS SELECT name FROM t WHERE $2 OR made = $1", "#, false"),
    ("(text) AS SELECT id FROM t WHERE name LIKE $1", "'n77#%'"),
    ("(text) AS SELECT state FROM t WHERE name LIKE $1 ORDER BY id", "'n77#%'"),
    ("(text) AS SELECT id FROM t WHERE name ~ ('^' || $1)", "'n77#'"),
    ("(text, int) AS SELECT name FROM t WHERE state = $1 AND id % 1000 = $2", "'open', 1 + #"),
    ("(text, int) AS SELECT id FROM t ORDER BY CASE $1 WHEN 'made' THEN made END LIMIT $2", "'made', 3"),
    ("(int, int) AS SELECT id FROM t WHERE made > $1 ORDER BY id LIMIT 1 OFFSET $2", "7990, 70 + #"),
    ("(int, int) AS SELECT id FROM t WHERE made > $1 ORDER BY id LIMIT 5 OFFSET $2 * 5", "7990, 60 + #"),
  ])
  func likeValuesAreNotPlannedFor(_ statement: String, _ values: String) {
    _ = session.lines("PREPARE p \(statement)")
    #expect(plans(for: "EXECUTE p (\(values))", 0..<2) == 2)
    _ = plans(for: "EXECUTE p (\(values))", 2..<40)
    #expect(plans(for: "EXECUTE p (\(values))", 40..<80) <= 2)
  }

  @Test func norAreTheVariablesOfAFunction() {
    _ = session.lines(
      "CREATE FUNCTION f(t int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT max(state) FROM t WHERE made > f.t); END $$"
    )
    #expect(plans(for: "SELECT count(f(i)) FROM generate_series(7995, 8100) i", 0..<1) < 10)
  }

  /// How many rows an execution has read, if each comes to `nextval`.
  private func tested(by run: String) throws -> Int {
    _ = session.lines("SELECT setval('tested', 1); \(run)")
    return try #require(Int(session.lines("SELECT currval('tested')")[1])) - 1
  }

  /// Each way is bad for the values of the other.
  @Test(arguments: [
    ("made > $1", ["7996", "10"]), ("$1 IS NULL OR owner = $1", ["997", "0", "NULL"]),
    ("($1 IS NULL OR made > $1) AND made < 4000", ["3996", "10"]),
  ])
  func otherValuesGetOtherPlans(_ condition: String, _ values: [String]) throws {
    _ = session.lines(
      "PREPARE p (int) AS SELECT id FROM t WHERE (\(condition)) AND nextval('tested') > 0 ORDER BY day LIMIT 5")
    for value in values + values.reversed() {
      for _ in 0..<5 { #expect(try tested(by: "EXECUTE p (\(value))") < 50, "\(value)") }
    }
  }

  @Test func aGenericPlanCanBeForced() throws {
    _ = session.lines(
      "PREPARE p (int) AS SELECT id FROM t WHERE ($1 IS NULL OR owner = $1) AND nextval('tested') > 0 ORDER BY owner DESC, id LIMIT 1"
    )
    for _ in 0..<5 { #expect(try tested(by: "EXECUTE p (NULL)") < 50) }
    _ = session.lines("SET plan_cache_mode = force_generic_plan")
    #expect(plans(for: "EXECUTE p (#)", 1..<6) == 0)
  }

  /// A scan of several owners reads of each no more rows than a page of the kind may need.
  @Test func everyPageIsThatOfItsOffset() {
    let page =
      "SELECT id FROM t WHERE ($2 IS NULL OR made = $2) AND owner IN (0, 1, 3) ORDER BY made DESC LIMIT 2 OFFSET $1"
    _ = session.lines("DROP INDEX t_made_idx; CREATE INDEX ON t (owner, made); PREPARE p (int, int) AS \(page)")
    for offset in ((0...70).map(String.init) + ["255", "256", "257", "NULL", "-1", "2147483647"]).flatMap({ [$0, $0] })
    {
      let written = page.replacing("$1", with: offset).replacing("$2", with: "NULL::int")
      #expect(session.lines("EXECUTE p (\(offset), NULL)") == session.lines(written), "\(offset)")
    }
    #expect(plans(for: "EXECUTE p (#, NULL)", 20..<60) <= 2)
  }

  /// Each label is one row of its table, and one of them has nearly all of the others.
  @Test(arguments: [("l.label", false), ("l.state", true)])
  func rowsThatASmallTableChoosesArePlannedFor(_ column: String, _ isKept: Bool) {
    _ = session.lines(
      """
      CREATE TABLE l (state text PRIMARY KEY, label text); INSERT INTO l SELECT DISTINCT state, state FROM t; ANALYZE l;
      PREPARE p (text, int) AS SELECT t.id FROM t JOIN l USING (state) WHERE \(column) = $1 AND made > $2
      """)
    _ = plans(for: "EXECUTE p ('done', 8000 + #)", 0..<40)
    let count = plans(for: "EXECUTE p ('done', 8000 + #)", 40..<60)
    #expect(isKept ? count <= 1 : count == 20)
  }

  @Test func aKeyThatHasAnIndexIsAKindOfItsOwn() throws {
    _ = session.lines(
      """
      CREATE INDEX ON t ((made + 1)); ANALYZE t;
      PREPARE p (int, int, int) AS SELECT name FROM t WHERE made + $1 = $2 AND day > '2024-11-01'::timestamp + $3 * interval '1 s'
      """)
    _ = plans(for: "EXECUTE p (2, -1, #)", 0..<70)
    #expect(plans(for: "EXECUTE p (1, -1, #)", 0..<1) == 1)
  }

  @Test func aSessionKeepsThoseThatItHasUsedLast() {
    for number in 0..<66 {
      _ = session.lines("PREPARE p\(number) (int) AS SELECT name FROM t WHERE $1 IS NULL OR id = $1")
      _ = plans(for: "EXECUTE p\(number) (#)", 0..<3)
    }
    #expect(plans(for: "EXECUTE p# (1)", 2..<66) == 0)
    #expect(plans(for: "EXECUTE p# (1)", 0..<2) > 0)
  }

  /// More kinds than plans are kept for take turns.
  @Test func plansAreNotMadeInVainAllTheTime() {
    _ = session.lines("PREPARE p (int, int) AS SELECT name FROM t WHERE made > $1 ORDER BY id LIMIT $2")
    #expect((0..<5).reduce(0) { sum, _ in sum + plans(for: "EXECUTE p (9000, #)", 1..<41) } < 200 + 25)
  }

  private static let statements = [
    "SELECT id FROM t WHERE made > {int} AND made < 8000 - {int} ORDER BY id LIMIT 4",
    "SELECT count(name), min(id) FROM t WHERE ({int} IS NULL OR made = $1) AND ({text} IS NULL OR name LIKE $2)",
    "SELECT sum(id) FROM t WHERE id = coalesce({int}, {int}, id) AND id < 600",
    "SELECT count(*) FROM t WHERE CASE WHEN {int} > 100 THEN made > $1 ELSE id = $1 END AND id < 3000",
    "SELECT sum(made) FROM t WHERE {text} = state AND id % 1000 = {int}",
    "SELECT count(*) FROM t WHERE name ILIKE {text} AND NOT name LIKE $1 || 'x' OR id = 1 / {int}",
    "SELECT count(*) FROM t WHERE {text} ~ '^[0-9]+$' AND $1::int > 0 AND id = $1::int",
    "SELECT id, CASE {text} WHEN 'open' THEN made ELSE -id END FROM t WHERE id < 900 ORDER BY 2, 1 LIMIT {int} % 4",
    "SELECT sum(b.id) FROM t a LEFT JOIN t b ON b.id = a.owner AND {text} IS NOT NULL WHERE a.made > {int} AND a.id < 2000",
    "UPDATE t SET owner = owner WHERE made >= {int} AND id < 2000 AND ({text} IS NULL OR state = $2)",
  ]

  /// Whatever the values before were, and whatever has changed since, they answer as a statement with constants does.
  @Test(arguments: statements.indices)
  func answersAreThoseOfTheValues(seed: Int) {
    var random = SeededRandomness(seed: UInt64(seed))
    func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
    let pools = [
      "int": ["NULL", "0", "1", "100", "101", "7990", "7995", "9000"],
      "text": ["NULL", "'open'", "'held'", "'n777%'", "'n123_'", "'%777'", "'12'", "''", #"'n7\'"#],
    ]
    var (text, types) = (Self.statements[seed], [String]())
    while let place = text.firstMatch(of: #/\{(\w+)\}/#) {
      types.append(String(place.1))
      text.replaceSubrange(place.range, with: "$\(types.count)")
    }
    #expect(session.lines("PREPARE p (\(types.joined(separator: ", "))) AS \(text)") == ["PREPARE"])
    var values = types.map { one(pools[$0]!) }
    for _ in 0..<90 {
      let place = random.below(types.count)
      if random.below(2) == 0 { values[place] = one(pools[types[place]]!) }
      let written = text.replacing(#/\$(\d)/#) { "(\(values[Int($0.1)! - 1])::\(types[Int($0.1)! - 1]))" }
      let (found, expected) = (session.lines("EXECUTE p (\(values.joined(separator: ", ")))"), session.lines(written))
      #expect(found == expected, "seed \(seed): \(written)")
      guard random.below(40) == 0 else { continue }
      _ = session.lines(
        one(["DROP INDEX IF EXISTS t_made_idx", "UPDATE t SET made = 7999 WHERE id < 20", "ANALYZE t"]))
    }
  }

  /// The function's statement is at work while it is asked again.
  @Test func aPlanThatIsBusyIsNotUsedAgain() {
    _ = session.lines(
      """
      CREATE FUNCTION deep(since int, depth int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
        IF depth = 0 THEN RETURN 1; END IF;
        RETURN (SELECT sum(deep(since, depth - 1)) FROM t WHERE made > since AND name <> '');
      END $$
      """)
    for _ in 0..<2 { #expect(session.lines("SELECT deep(7997, 4)")[1] == "16") }
  }
}
