import SQL
import Testing

/// How a table is read, by where its rows lie and how often they are asked for.
@Suite struct ScanChoiceTests {
  private let session: SQLSession

  init() throws {
    session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, rising int, falling int, steps int, scattered int, rare int, word text);
      INSERT INTO t SELECT i, i, 5000 - i, i / 50 * 50, i * 1999 % 5000, CASE WHEN i % 7 = 0 THEN 0 ELSE 5000 END,
        CASE WHEN i % 7 = 0 THEN i::text ELSE 'none' END FROM generate_series(1, 5000) i;
      ANALYZE t
      """)
  }

  private func plan(_ query: String) -> String { session.lines("EXPLAIN " + query).joined(separator: "\n") }

  @Test func aSeventhOfTheRowsComesByAnIndexOnlyWhereTheyAreNeighbours() {
    let indexes = [
      "rising": true, "rising DESC": true, "falling": true, "steps": true, "steps, id": true,
      "steps DESC, id DESC": true,
      "steps DESC": false, "steps, scattered": false, "scattered": false, "rare": false,
    ]
    for (keys, isUsed) in indexes {
      _ = session.lines("BEGIN; CREATE INDEX by_keys ON t (\(keys))")
      let plan = plan("SELECT * FROM t WHERE \(keys.prefix(while: \.isLetter)) < 700")
      #expect(plan.contains(isUsed ? "by_keys" : "Seq Scan"), "\(keys): \(plan)")
      _ = session.lines("ROLLBACK")
    }
    _ = session.lines("BEGIN ISOLATION LEVEL SERIALIZABLE; CREATE INDEX ON t (rising)")
    #expect(plan("SELECT * FROM t WHERE rising < 700").contains("Seq Scan"))
  }

  @Test func withoutSeqscanAnIndexIsTakenThatBoundsOrOrdersTheRows() {
    _ = session.lines(
      "CREATE INDEX ON t (scattered); CREATE INDEX ON t (falling) WHERE rare > 0; CREATE INDEX ON t (abs(steps))")
    let clauses = [
      "WHERE scattered > 9": "t_scattered_idx", "ORDER BY scattered DESC": "t_scattered_idx",
      "WHERE rare > 0": "t_falling_idx", "WHERE rising > 9": "Seq Scan",
    ]
    for (clause, way) in clauses {
      _ = session.lines("RESET enable_seqscan; DEALLOCATE ALL; PREPARE q AS SELECT * FROM t \(clause)")
      let rows = session.lines("EXECUTE q").sorted()
      #expect(plan("EXECUTE q").contains("Seq Scan"), "\(clause)")
      _ = session.lines("SET enable_seqscan = off")
      #expect(plan("EXECUTE q").contains(way), "\(clause)")
      #expect(rows.count > 4000 && session.lines("EXECUTE q").sorted() == rows, "\(clause)")
    }
  }

  @Test func whatIsComputedOfTheOuterRowIsSoOnceForAllKeptRows() {
    _ = session.lines(
      """
      CREATE SEQUENCE calls;
      CREATE FUNCTION bound(k int) RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN 1000 * k + 0 * nextval('calls'); END $$
      """)
    let query =
      "SELECT (SELECT count(*) FROM t WHERE rising % 100 = 1 AND steps < bound(k)) FROM generate_series(1, 3) k"
    #expect(plan(query).contains("Materialize"))
    #expect(session.lines(query).dropFirst() == ["10", "20", "30"])
    #expect(session.lines("SELECT currval('calls')").last == "3")
  }

  @Test func aSubqueryKeepsTheFewRowsThatItsOwnConditionsLeave() {
    let subqueries = [
      "count(*) FROM t WHERE scattered < 50 AND steps < k": true,
      "max(word) FROM t WHERE steps < k AND scattered < 50": true,
      "id FROM t WHERE word LIKE '7%' AND steps > k ORDER BY scattered LIMIT 1": true,
      "count(*) FROM t WHERE rare <= k AND word::int < 300 AND scattered < 90": true,
      "count(*) FROM t WHERE rare <= k AND word::int < 300": false,
      "count(*) FROM t WHERE scattered > 50 AND steps < k": false,
      "count(*) FROM t WHERE scattered < 50 AND id < k": false,
      "count(*) FROM t WHERE random() < 2 AND scattered < 50 AND steps < k": false,
      "id FROM t WHERE scattered < 50 AND steps > k LIMIT 1": false,
    ]
    for (subquery, isKept) in subqueries {
      let query = "SELECT (SELECT \(subquery)) FROM generate_series(0, 4000, 1000) k"
      _ = session.lines("SET enable_memoize = off")
      let expected = session.lines(query)
      _ = session.lines("RESET enable_memoize")
      #expect(expected.count == 6 && session.lines(query) == expected, "\(subquery)")
      #expect(plan(query).contains("Materialize") == isKept, "\(plan(query))")
    }
  }
}
