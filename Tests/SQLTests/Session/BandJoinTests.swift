import Platform
import SQL
import Testing

/// Joins that search their kept rows by inequalities answer as those that try every pair.
@Suite struct BandJoinTests {
  private func session(seed: UInt64, type: String = "int") throws -> SQLSession {
    let session = try TestSQL().session()
    for (name, count) in [("a", 256), ("b", 200 + 100 * (seed % 2))] {
      _ = session.lines(
        """
        CREATE TABLE \(name) AS SELECT i AS id, nullif(i % 51, 0) % 2 AS k, nullif(n, 107)::\(type) AS lo,
          nullif(n + CASE WHEN i % 60 = 0 THEN 50 ELSE i % 5 - 1 END, 111)::\(type) AS hi, repeat('x', 400) AS pad
        FROM generate_series(1, \(count)) i, LATERAL (SELECT 101 + abs(hashtext(i || '\(name)\(seed)')) % 90 AS n) x
        """)
    }
    _ = session.lines("ANALYZE")
    return session
  }

  private func searches(_ session: SQLSession, _ query: String) -> Bool {
    session.lines("EXPLAIN ANALYZE " + query).contains { $0.contains("Band Searches") }
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>)
  func answerAsAllPairsDo(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let session = try session(seed: seed, type: ["int", "text", "numeric"][Int(seed % 3)])
    if seed > 4 { _ = session.lines("SET work_mem = '128kB'") }
    var searching = 0
    for _ in 0..<30 {
      let (less, greater) = (maker.one(["<", "<="]), maker.one([">", ">="]))
      let condition =
        maker.one([
          "a.lo \(greater) b.lo AND a.lo \(less) b.hi", "b.lo \(greater) a.lo AND b.lo \(less) a.hi",
          "a.lo \(less) b.hi AND a.hi \(greater) b.lo", "a.lo \(less) b.lo", "(a.lo, a.id) \(less) (b.lo, b.id)",
          "(a.lo > b.lo OR a.lo = b.lo AND a.id > b.id)", "a.hi || '' \(greater) b.lo || ''",
        ]) + maker.one(["", " AND a.k = b.k", " AND a.id < b.id", " AND a.k || '' = b.k || '' AND a.id + b.id > 99"])
      let sums = "count(*), sum(a.id * b.id), sum(a.id), sum(b.id), max(a.pad), max(b.pad)"
      let query = maker.one(
        ["", "LEFT", "RIGHT", "FULL"].map { "SELECT \(sums) FROM a \($0) JOIN b ON $" }
          + ["", "NOT"].map { "SELECT count(*), sum(id) FROM a WHERE \($0) EXISTS (SELECT FROM b WHERE $)" })
      let direct = query.replacing("$", with: condition)
      guard searches(session, direct) else { continue }
      searching += 1
      #expect(
        session.lines(direct) == session.lines(query.replacing("$", with: "(\(condition))::int = 1")),
        "seed \(seed): \(direct)")
    }
    #expect(searching >= 10, "seed \(seed)")
  }

  @Test(arguments: [
    ("int4", "n"), ("num", "CASE WHEN n = 190 THEN 'NaN' ELSE n / 3.0 END"), ("date", "date '2000-06-01' + n - 300"),
    ("ts", "CASE WHEN n = 101 THEN '-infinity' ELSE timestamp '2024-01-01' + n * interval '1 hour' END"),
  ])
  func rangesAnswerAsAllPairsDo(_ type: String, _ element: String) throws {
    let session = try session(seed: 1)
    func value(_ column: String) -> String { "(SELECT \(element) FROM (SELECT \(column) AS n) v)" }
    for (name, table) in [("p", "a"), ("q", "b")] {
      // Ends are missing, ranges are empty, and some are null.
      _ = session.lines(
        """
        CREATE TABLE \(name) AS SELECT id, k, x, r, \(type)multirange(r) - \(type)multirange(\(type)range(x, x, '[]')) AS m
        FROM (SELECT id, k, \(value("lo + 1")) AS x, CASE WHEN hi < lo OR hi > 189 THEN NULL
          ELSE \(type)range(\(value("lo")), \(value("hi")), (ARRAY['[]', '[)', '(]', '()'])[id % 4 + 1]) END AS r FROM \(table)) y;
        ANALYZE \(name)
        """)
    }
    let conditions = [
      "p.r && q.r", "p.r @> q.x", "p.x <@ q.r", "p.r @> q.r", "p.r <@ q.r", "p.r -|- q.r", "p.m && q.r", "p.m @> q.m",
      "p.m -|- q.m", "q.m @> p.x", "p.id < q.id AND p.r && q.r", "p.k = q.k AND q.r @> p.x",
    ]
    for condition in conditions {
      for kind in ["", "LEFT"] {
        let query = "SELECT count(*), count(q.id), sum(p.id * q.id) FROM p \(kind) JOIN q ON "
        #expect(searches(session, query + condition), "\(kind) \(condition)")
        #expect(
          session.lines(query + condition) == session.lines(query + "(\(condition))::int = 1"), "\(kind) \(condition)")
      }
    }
  }

  @Test(arguments: [("a", "b"), ("b", "a")])
  func raiseNoErrorThatTheConditionGuardsAgainst(_ guarded: String, _ other: String) throws {
    let session = try session(seed: 1)
    let condition = "\(guarded).k * \(other).id <> 0 AND \(guarded).lo / \(guarded).k > \(other).hi"
    let found = session.lines("SELECT count(*) FROM a JOIN b ON \(condition)")
    #expect(found.first == "count")
    #expect(found == session.lines("SELECT count(*) FROM a JOIN b ON (\(condition))::int = 1"))
  }
}
