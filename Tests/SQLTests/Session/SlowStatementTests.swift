import SQL
import Testing
import Values

/// What `synod_slow_statements` remembers.
@Suite struct SlowStatementTests {
  /// On a busy machine others are slow, too.
  private static let those = "FROM synod_slow_statements WHERE query LIKE '%pg_sleep%'"
  private static let asked = """
    SELECT concat_ws('|', query, calls, failures, is_measured, greatest_seconds >= 0.1, plan->0->'Plan'->>'Actual Rows')
    \(those)
    """

  @Test func theSecondRunIsMeasured() throws {
    let test = try TestSQL()
    let session = test.session()
    let shape = "SELECT a FROM (SELECT pg_sleep($1), $2 AS a) s"
    _ = session.lines("SELECT 'quick'")
    _ = session.lines("SELECT a FROM (SELECT pg_sleep(0.15), 'one' AS a) s;")
    #expect(session.lines(Self.asked).dropFirst() == ["\(shape)|1|0|f|t"])
    #expect(session.lines("SELECT plan->0->'Plan' IS NOT NULL \(Self.those)").last == "t")
    _ = session.lines("SELECT a FROM (SELECT pg_sleep(0.16), 'two' AS a) s")
    #expect(session.lines(Self.asked).dropFirst() == ["\(shape)|2|0|t|t|1"])
    #expect(session.lines("SELECT example LIKE '%two%' \(Self.those)").last == "t")
    // The plan stands for a while, and the counts go on.
    _ = session.lines("SELECT a FROM (SELECT pg_sleep(0.15), 'one' AS a) s")
    #expect(session.lines(Self.asked).dropFirst() == ["\(shape)|3|0|t|t|1"])
  }

  /// A clock around each of very many rows would take longer than reading them.
  @Test func stepsOfManyRowsHaveNoClock() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 60000); ANALYZE t;")
    for _ in 0..<2 { _ = session.lines("SELECT count(*) FROM t, pg_sleep(0.15)") }
    let measured = "jsonb_path_query_array(plan::jsonb, 'strict $.**.\"Actual Rows\"')"
    let asked = "SELECT is_measured, \(measured) @> '1', \(measured) @> '60000' \(Self.those)"
    #expect(session.lines(asked).last == "t | t | f")
  }

  /// One with parameters is measured with their values, writes what it writes once, and goes on with its own plan.
  @Test func aMeasuredStatementDoesWhatItDoes() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
    let text = "UPDATE t SET n = n + 1 FROM pg_sleep(0.15) WHERE id = $1 RETURNING n"
    let shape = "UPDATE t SET n = n + $2 FROM pg_sleep($3) WHERE id = $1 RETURNING n"
    let statement = try session.prepare("s", text)
    var answers: [[String]] = []
    for _ in 0..<3 {
      let sink = TextSink(session)
      try session.run(statement, parameters: [.int(1)], into: sink)
      answers.append(sink.lines)
    }
    #expect(answers.map { $0.dropFirst().first } == ["1", "2", "3"])
    #expect(session.lines(Self.asked).dropFirst() == ["\(shape)|3|0|t|t"])
    #expect(session.lines("SELECT plan::text LIKE '%Actual Rows%' \(Self.those)").last == "t")
  }

  /// To measure a run is to plan it anew: after one that was held up, a few are.
  @Test func oneSlowRunHasFewOthersMeasured() throws {
    let test = try TestSQL()
    let session = test.session()
    let statement = try session.prepare("s", "SELECT pg_sleep($1)")
    func run(_ seconds: Double) throws {
      try session.run(statement, parameters: [.double(seconds)], into: TextSink(session))
    }
    try run(0.15)
    #expect(session.lines(Self.asked).dropFirst() == ["SELECT pg_sleep($1)|1|0|f|t"])
    for _ in 0..<10 { try run(0) }
    // Were they still measured, this one's plan would have its times.
    try run(0.15)
    #expect(session.lines(Self.asked).dropFirst() == ["SELECT pg_sleep($1)|2|0|f|t"])
    // It is awaited again.
    try run(0.15)
    #expect(session.lines(Self.asked).dropFirst().first?.hasPrefix("SELECT pg_sleep($1)|3|0|t|t") == true)
  }

  /// A statement may have 250 MB: only its beginning tells it from others.
  @Test func longStatementsAreKnownByTheirBeginning() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()")
    for letter in ["a", "b"] { _ = session.lines("SELECT length('\(String(repeating: letter, count: 200_000))')") }
    let asked = "SELECT concat_ws('|', query, calls) FROM pg_stat_statements WHERE query LIKE 'SELECT length(%'"
    #expect(session.lines(asked).dropFirst() == ["SELECT length(…|2"])
  }

  @Test func aVeryLongStatementHasNoPlanBeforeItIsMeasured() throws {
    let session = try TestSQL().session()
    let text = "SELECT pg_sleep(0.15), length('\(String(repeating: "a", count: 70_000))')"
    let plans = (0..<2).map { _ in
      _ = session.lines(text)
      return session.lines("SELECT plan IS NOT NULL \(Self.those)").last
    }
    #expect(plans == ["f", "t"])
  }

  @Test func whatFailsLateIsCounted() throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines("SET statement_timeout = '150ms'")
    _ = session.lines("SELECT pg_sleep(600)")
    _ = session.lines("SET statement_timeout = 0")
    #expect(session.lines(Self.asked).dropFirst() == ["SELECT pg_sleep($1)|1|1|f|t"])
  }

  @Test func othersStatementsAreNotShown() throws {
    let test = try TestSQL()
    let owner = test.session()
    _ = owner.lines("CREATE ROLE ann LOGIN; CREATE ROLE watcher LOGIN; GRANT pg_monitor TO watcher")
    _ = owner.lines("SELECT pg_sleep(0.15)")
    let ann = test.database.makeSession(user: "ann")
    #expect(ann.lines(Self.asked).count == 1)
    _ = ann.lines("SELECT pg_sleep(0.15), 'ann'")
    #expect(ann.lines("SELECT role \(Self.those)").dropFirst() == ["ann"])
    let watcher = test.database.makeSession(user: "watcher")
    #expect(watcher.lines("SELECT count(*) \(Self.those)").last == "2")
  }
}
