import SQL
import Testing

/// Which calls of a function that is one query are read as subqueries; functions-as-queries.golden has their answers.
@Suite struct InlinedQueryTests {
  @Test(arguments: [
    ("of(1)", true), ("t o, of(o.id + 1)", true), ("of(length(current_setting('TimeZone')))", true), ("of(me())", true),
    // Each row would compute these.
    ("of(counted())", false), ("t o, of(length(md5(o.id::text)))", false), ("of((random() * 9)::int)", false),
    ("of(1) WITH ORDINALITY", false), ("of(1) FOR UPDATE", false),
  ])
  func isRead(_ from: String, asSubquery: Bool) throws {
    let sql = try TestSQL()
    let plan = sql.session().lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, g int);
      CREATE FUNCTION of(k int) RETURNS SETOF t LANGUAGE sql STABLE AS 'SELECT * FROM t WHERE g = k';
      CREATE FUNCTION me() RETURNS int LANGUAGE sql STABLE AS 'SELECT length(current_user)';
      CREATE FUNCTION counted() RETURNS int LANGUAGE sql STABLE AS 'SELECT count(*) FROM t';
      EXPLAIN SELECT * FROM \(from)
      """)
    #expect(!plan.contains { $0.hasPrefix("ERROR") })
    #expect(plan.contains { $0.contains("Function Scan") } != asSubquery, "\(plan)")
  }

  /// Put in their places to the end, these would be 4,096 queries, or an argument of as many parts.
  @Test(arguments: ["SELECT * FROM NEXT(k + k)", "SELECT * FROM NEXT(k) UNION ALL SELECT * FROM NEXT(k) WHERE k < 0"])
  func functionsThatDoubleAreCalledInTheEnd(_ body: String) throws {
    let sql = try TestSQL()
    let session = sql.session()
    for depth in 0...12 {
      let query = depth == 0 ? "SELECT k" : body.replacing("NEXT", with: "f\(depth - 1)")
      _ = session.lines("CREATE FUNCTION f\(depth)(k int) RETURNS SETOF int LANGUAGE sql STABLE AS '\(query)'")
    }
    let query = "SELECT f FROM (VALUES (1), (1)) v (n), f12(n) f"
    #expect(session.lines("EXPLAIN " + query).contains { $0.contains("Function Scan") })
    #expect(session.lines(query).dropFirst() == (body.contains("+") ? ["4096", "4096"] : ["1", "1"]))
  }

  /// PostgreSQL goes on putting it in its own place until its stack ends.
  @Test func aFunctionThatReadsItselfIsCalled() throws {
    let sql = try TestSQL()
    let answer = sql.session().lines(
      """
      CREATE FUNCTION down(k int) RETURNS SETOF int LANGUAGE sql STABLE
      AS 'SELECT k UNION ALL SELECT d FROM generate_series(k - 1, k - 1) n, down(n) d WHERE k > 1';
      SELECT sum(d) FROM down(3) d
      """)
    #expect(answer.last == "6")
  }
}
