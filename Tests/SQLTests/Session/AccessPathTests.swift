import Platform
import SQL
import Testing

/// Whatever indexes a table has, random statements answer as over the same rows without any.
@Suite struct AccessPathTests {
  private func must(_ session: SQLSession, _ script: String) {
    let lines = session.lines(script)
    #expect(!lines.contains { $0.hasPrefix("ERROR") }, "\(script): \(lines)")
  }

  /// `$` is the table. The other is hidden behind OFFSET, so that nothing is known of it.
  private func compare(_ session: SQLSession, _ query: String, seed: UInt64) {
    let expected = session.lines(query.replacing("$", with: "(SELECT * FROM bare OFFSET 0)"))
    #expect(!expected.contains { $0.hasPrefix("ERROR") }, "seed \(seed): \(query): \(expected)")
    #expect(session.lines(query.replacing("$", with: "t")) == expected, "seed \(seed): \(query)")
  }

  private func tables(_ maker: inout ClauseMaker, isPartitioned: Bool) throws -> SQLSession {
    let session = try TestSQL().session()
    let columns = "id int NOT NULL, a smallint, b bigint, n int NOT NULL, s varchar(5), f bool"
    let key = maker.one([", PRIMARY KEY (id)", ", PRIMARY KEY (n, id)", ", PRIMARY KEY (id, n)", ""])
    must(session, "CREATE TABLE t (\(columns)\(key)) \(isPartitioned ? "PARTITION BY RANGE (id)" : "")")
    for (place, ends) in ["(minvalue) TO (50)", "(50) TO (100)", "(100) TO (maxvalue)"].enumerated() where isPartitioned
    {
      must(session, "CREATE TABLE t\(place) PARTITION OF t FOR VALUES FROM \(ends)")
    }
    let rows = (0..<150).shuffled(using: &maker.random).prefix(130).map { id in
      "(\(id), " + ClauseMaker.columns.dropFirst().map { maker.value($0, isStored: true) }.joined(separator: ", ") + ")"
    }
    must(session, "INSERT INTO t VALUES \(rows.joined(separator: ", ")); CREATE TABLE bare AS SELECT * FROM t")
    for _ in 0..<5 { must(session, maker.index()) }
    return session
  }

  @Test(arguments: 1...8 as ClosedRange<UInt64>)
  func boundsAndOrders(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let session = try tables(&maker, isPartitioned: seed % 4 == 0)
    for _ in 0..<100 {
      let (column, page) = (maker.one(ClauseMaker.columns), "WHERE \(maker.conditions()) ORDER BY \(maker.order())")
      let query =
        switch maker.random.below(8) {
        case 0: "SELECT * FROM (SELECT *, 1 AS w FROM $ x UNION ALL SELECT *, 2 FROM $ y) x \(page), w"
        case 1: "SELECT \(column), count(*) FROM $ x WHERE \(maker.conditions()) GROUP BY 1 ORDER BY 1"
        case 2:
          """
          SELECT x.* FROM (SELECT * FROM $ x \(page)) x
          LEFT JOIN $ y ON y.id = x.a \(maker.one(["", "AND y.n = x.n"])) LEFT JOIN $ z ON z.n = y.\(maker.one(["a", "id"]))
          ORDER BY x.id
          """
        default: "SELECT \(maker.one(["*", "id", "id, \(column) AS other"])) FROM $ x \(page)"
        }
      compare(session, query + " " + maker.limit(), seed: seed)
    }
  }

  /// What has an operator of its own, beside another way to ask for the same.
  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func shortcuts(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let session = try tables(&maker, isPartitioned: false)
    for _ in 0..<15 {
      let column = maker.one(ClauseMaker.columns)
      let partners =
        "FROM t y WHERE y.\(column) = x.\(column) \(maker.one(["", "AND y.a = x.b"])) AND \(maker.conditions())"
      let array = "ARRAY(SELECT \(column) FROM bare WHERE id < \(maker.random.below(9)))"
      let test = "(\(column) \(maker.one(["= ANY", "<> ALL"])) (\(array))) IS \(maker.one(["TRUE", "FALSE", "NULL"]))"
      let window = "WINDOW w AS (\(maker.one(["", "PARTITION BY \(column)"])) ORDER BY \(maker.order()))"
      let peers = "WINDOW w AS (\(maker.one(["", "PARTITION BY a"])) ORDER BY \(column))"
      let (first, chosen) = (maker.one(["r <= 3", "r < 4", "r = 2", "5 > r", "r < 0"]), maker.conditions())
      for (short, long) in [
        (
          "SELECT id, EXISTS (SELECT \(partners)) AS e FROM t x",
          "SELECT id, (SELECT count(*) > 0 \(partners)) AS e FROM t x"
        ),
        (
          "SELECT id FROM t WHERE \(test)", "SELECT id FROM (SELECT id, \(test) AS is_so FROM t OFFSET 0) x WHERE is_so"
        ),
        (
          "SELECT id, r FROM (SELECT id, row_number() OVER w AS r FROM t \(window)) x WHERE \(first)",
          "SELECT id, r FROM (SELECT id, count(*) OVER w AS r FROM t \(window)) x WHERE \(first)"
        ),
        (
          "SELECT id, rank() OVER w, dense_rank() OVER w, true AS c FROM t \(peers)",
          "SELECT id, rank() OVER w, dense_rank() OVER w, count(*) OVER w > 0 AS c FROM t \(peers)"
        ),
        (
          "SELECT id FROM t WHERE ctid = ANY (ARRAY(SELECT ctid FROM t WHERE \(chosen)))",
          "SELECT id FROM t WHERE \(chosen)"
        ),
      ] {
        let expected = session.lines(long + " ORDER BY id")
        #expect(!expected.contains { $0.hasPrefix("ERROR") }, "seed \(seed): \(long): \(expected)")
        #expect(session.lines(short + " ORDER BY id") == expected, "seed \(seed): \(short)")
      }
    }
  }

  /// Partitions are read in pieces, unless `cume_dist` needs their ends.
  @Test(arguments: 1...2 as ClosedRange<UInt64>)
  func windowsInPieces(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let session = try tables(&maker, isPartitioned: false)
    for _ in 0..<30 {
      let call = maker.one(["sum(x.b)", "max(x.s)", "lag(x.s, -3)", "lead(x.id, 40)", "last_value(x.s)", "ntile(3)"])
      let frame = maker.one(["", "ROWS 20 PRECEDING", "GROUPS 2 PRECEDING", "ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING"])
      let rest = """
        x.id, x.s, y.n, \(call) OVER w AS v FROM t x, LATERAL (VALUES (x.n), (x.n + 1)) y (n)
        WINDOW w AS (\(maker.one(["", "PARTITION BY x.f"])) ORDER BY x.id, y.n \(frame))
        """
      let (query, limit) = ("SELECT \(rest)", "LIMIT \(maker.one([5, 100, 1000]))")
      let expected = session.lines(
        "SELECT id, s, n, v FROM (SELECT cume_dist() OVER w AS c, \(rest) OFFSET 0) z WHERE c > 0 \(limit)")
      #expect(expected.count > 5, "seed \(seed): \(query): \(expected)")
      #expect(session.lines("\(query) \(limit)") == expected, "seed \(seed): \(query) \(limit)")
    }
  }

  /// The ranges of rows without a room overlap each other.
  @Test func bookingsOfManyRooms() throws {
    let session = try TestSQL().session()
    must(
      session,
      """
      CREATE EXTENSION btree_gist; CREATE TABLE t (id int PRIMARY KEY, site text, room int, d int4range);
      INSERT INTO t SELECT i, chr(97 + i % 2), i % 3, int4range(i, i + 1 + i % 5) FROM generate_series(1, 9000) i;
      INSERT INTO t VALUES (-1, 'a', NULL, '[1,2000)'), (-2, 'a', NULL, '[5,6)'), (-3, NULL, 1, '(,)'), (-4, NULL, 1, '[9,9]'),
        (-5, 'a', 1, NULL), (-6, 'a', 1, 'empty');
      ALTER TABLE t ADD EXCLUDE USING gist (site WITH =, room WITH =, d WITH &&); CREATE TABLE bare AS TABLE t; ANALYZE t
      """)
    let conditions = [
      "d @> 1503", "d && '[200,230]'", "d -|- '[1000,1010)'", "d @> 2999 AND site = 'b'", "d @> 1503 AND room = 1",
      "d @> 77 AND site IN ('a', 'b') AND room IN (0, 2)", "d @> 1503 AND site = 'a' AND room IS NULL",
      "d @> ANY ('{7001, 77, 78, 1503}'::int[]) AND site = 'a' AND room = 1", "d << '[30,31)' AND site = 'b'",
    ]
    for condition in conditions {
      let plan = session.lines("EXPLAIN SELECT id FROM t WHERE \(condition)")
      #expect(plan.contains { $0.contains("Index Cond") && $0.contains("(d ") }, "\(plan)")
      for order in ["id", "site DESC, room DESC, d DESC"] {
        compare(session, "SELECT * FROM $ x WHERE \(condition) ORDER BY \(order)", seed: 0)
      }
    }
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func overlappingRanges(_ seed: UInt64) throws {
    var maker = ClauseMaker(random: SeededRandomness(seed: seed))
    let session = try TestSQL().session()
    let excludes = seed > 2
    must(session, "CREATE EXTENSION btree_gist; CREATE TABLE t (id int, room int, d int8range)")
    must(
      session,
      excludes ? "ALTER TABLE t ADD EXCLUDE USING gist (room WITH =, d WITH &&)" : "CREATE INDEX ON t USING gist (d)")
    let rows = (0..<200).map { "(\($0), \($0 % 5), \(maker.range()))" }.joined(separator: ", ")
    must(session, "INSERT INTO t VALUES \(rows) ON CONFLICT DO NOTHING; CREATE TABLE bare AS SELECT * FROM t")
    if seed % 2 == 0 { must(session, "SET default_transaction_isolation = serializable") }
    let plan = session.lines("EXPLAIN SELECT id FROM t WHERE room = 1 AND d && '[1,2)'")
    #expect(plan.contains { $0.contains("Index Cond") && $0.contains("&&") }, "\(plan)")
    for _ in 0..<120 {
      let condition = maker.one([
        "d -|- \(maker.range())", "\(maker.range()) -|- d", "d \(maker.one(["<<", ">>", "&<", "&>"])) \(maker.range())",
        "d && \(maker.range())", "\(maker.range()) && d", "d @> \(maker.range())", "d <@ \(maker.range())",
        "d @> \(maker.random.below(600) - 300)::int8", "d = (SELECT d FROM bare WHERE id = \(maker.random.below(200)))",
        "d \(maker.one(["&&", "@>", "<@", "-|-", ">>"])) ANY (ARRAY[\(maker.range()), NULL, \(maker.range())])",
        "d \(maker.one(["&&", "@>", "<@", "-|-", "<<", "&>"])) (SELECT range_agg(d) FROM bare WHERE id % \(1 + maker.random.below(150)) = 7)",
        "d @> ANY (ARRAY(SELECT g::int8 FROM generate_series(-300, 200, \(1 + maker.random.below(20))) g))",
        "d \(maker.one(["<<", ">>", "&<", "&>"])) (SELECT \(maker.range()))",
      ])
      compare(
        session, "SELECT id FROM $ x WHERE room = \(maker.random.below(5)) AND \(condition) ORDER BY id", seed: seed)
    }
  }
}
