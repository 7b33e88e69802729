import Platform
import SQL
import Simulation
import Storage
import Testing
import Values

/// What statements answer over long rows is in the script `long-columns`.
@Suite struct LongRowsTests {
  /// Numbers and texts are made to look like the row's ends.
  @Test(arguments: 1...4 as ClosedRange<UInt64>) func anAbridgedRowHasItsShortColumns(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var abridgedCount = 0
    for _ in 0..<150 {
      let types = (0...random.below(12)).map { _ in [TypeID.int2, .int4, .int8, .bytea, .bytea][random.below(5)] }
      let (layout, arena) = (RowLayout(types: types.map { SQLType($0) }), Arena())
      let values = types.map { type -> Value in
        if random.oneIn(6) { return .null }
        guard type == .bytea else { return Value(Int64(random.below(3000))) }
        let size = random.below([1, 40, 700, 9000, 80_000][random.below(5)])
        return Value(arena.copy([UInt8](repeating: UInt8(random.below(256)), count: size)))
      }
      var row = ByteBuffer(capacity: 64)
      try layout.encode(values, into: &row)
      extendLifetime(arena)
      if row.count > 300, random.oneIn(2) { forgeAnEnd(in: &row, layout, at: 5 + random.below(16 * types.count)) }
      guard let short = Bytes.with([3, 1], { AbridgedRow.make(of: row.bytes, key: $0) }) else { continue }
      abridgedCount += 1
      try Bytes.with(short) { bytes in
        let (whole, abridged) = (try layout.row(row.bytes), try AbridgedRow(bytes, layout: layout))
        #expect(abridged.key.array == [3, 1] && (try? layout.row(bytes)) == nil)
        for place in types.indices {
          let expected = try whole.value(place, layout)
          let found = try abridged.value(place, layout)
          #expect(found?.isIdentical(to: expected) ?? (expected.bytes.count >= AbridgedRow.shortSizeBytes))
        }
      }
      var damaged = short
      damaged[damaged.count - 1 - random.below(20)] = UInt8(random.below(256))
      Bytes.with(damaged) { bytes in
        for place in types.indices { _ = try? AbridgedRow(bytes, layout: layout).value(place, layout) }
      }
    }
    #expect(abridgedCount > 40)
  }

  /// Writes what the last end would be at `place`, unless that changes the true ends.
  private func forgeAnEnd(in row: inout ByteBuffer, _ layout: RowLayout, at place: Int) {
    let (width, sizes) = (row[0] & 0x20 == 0 ? 2 : 4, layout.types.compactMap(\.storage.fixedSize))
    let ends = 3 + (row[0] & 0x10 == 0 ? 0 : (layout.count + 7) / 8) + sizes.reduce(0, +)
    guard !(ends..<ends + (layout.count - sizes.count) * width).overlaps(place..<place + width) else { return }
    for byte in 0..<width { row[place + byte] = UInt8(truncatingIfNeeded: (row.count - place - width) >> (8 * byte)) }
  }

  /// What is read stays in the cache: of 3 MB of bodies, a few or all.
  @Test(arguments: [
    ("SELECT count(*) FROM t", false), ("SELECT max(title) FROM t", false),
    ("SELECT * FROM t WHERE title = '7'", false),
    ("SELECT count(*) FROM t WHERE body IS NOT NULL", false),
    ("SELECT id FROM t WHERE body LIKE '%7' AND title = '7'", false),
    ("SELECT * FROM t ORDER BY -id LIMIT 3", false), ("SELECT * FROM t ORDER BY id LIMIT 3 OFFSET 290", false),
    ("SELECT * FROM t a JOIN t b ON a.title = b.title ORDER BY -a.id LIMIT 3", false),
    ("SELECT * FROM v ORDER BY -id LIMIT 3", false), ("SELECT DISTINCT ON (n) * FROM t ORDER BY n, title", false),
    ("SELECT title FROM t ORDER BY n LIMIT 100", false),
    ("SELECT title FROM t WHERE id = ANY (ARRAY(SELECT id FROM t))", false),
    ("INSERT INTO c SELECT id FROM t", false), ("UPDATE t SET n = 0 WHERE title = '7'", false),
    ("DELETE FROM t", false), ("INSERT INTO t (id) SELECT id FROM t ON CONFLICT DO NOTHING", false),
    ("SET default_transaction_isolation = serializable; INSERT INTO t SELECT id FROM t ON CONFLICT DO NOTHING", false),
    ("DO 'BEGIN FOR i IN 1..300 LOOP UPDATE t SET n = 0 WHERE id = i AND n = 9; END LOOP; END'", false),
    ("SELECT * FROM t WHERE title IN (SELECT g::text FROM generate_series(1, 3) g)", false),
    ("SELECT sum(octet_length(body)), count(body), max(pg_column_size(body)) FROM t", false),
    ("SELECT id FROM t WHERE body <> '' AND n = 1", false), ("SELECT body IS NULL FROM v", false),
    ("SELECT (SELECT octet_length(body) FROM t WHERE id = g) FROM generate_series(1, 300) g", false),
    (
      "MERGE INTO t USING generate_series(1, 300) g ON id = g WHEN MATCHED AND title = '7' THEN UPDATE SET n = 9", false
    ),
    ("INSERT INTO t (id, n) SELECT id, n FROM t ON CONFLICT (id) DO UPDATE SET n = 9 WHERE t.n <> excluded.n", false),
    ("SELECT sum(length(body)) FROM t", true), ("SELECT count(DISTINCT body) FROM t", true),
    ("SELECT max(body) FROM t", true), ("SELECT id FROM t WHERE body LIKE '%7'", true),
  ])
  func bodiesAreReadWhereTheyAreNeeded(_ statement: String, _ needsAll: Bool) throws {
    let test = try TestSQL()
    let session = test.session()
    var said = session.lines(
      """
      CREATE TABLE t (id int PRIMARY KEY, body text, title text, n int); CREATE INDEX ON t (n);
      CREATE TABLE c (t int REFERENCES t); CREATE VIEW v AS SELECT id, body FROM t WHERE n > 0;
      INSERT INTO t SELECT g, repeat(repeat('v', 100), 100) || g, g, g % 5 FROM generate_series(1, 300) g; ANALYZE t
      """)
    try test.engine.flush()
    said += session.lines(statement)
    #expect(said.filter { $0.hasPrefix("ERROR") } == [])
    let cached = test.engine.statistics.cachedSizeBytes
    #expect(needsAll ? cached > 3_000_000 : cached < 200_000, "\(cached)")
  }
}
