import Platform
import SQL
import Testing

/// Sorting looks at some bytes of a key at a time: they must agree with the comparison of whole values.
@Suite struct SortTests {
  @Test(arguments: ["n", "n DESC", "g, n", "g DESC NULLS LAST, n DESC", "x, n", "t, n"])
  func beginningsAgreeWithValues(_ order: String) throws {
    let test = try TestSQL()
    let session = test.session()
    let made = session.lines(
      """
      CREATE TABLE s (id int PRIMARY KEY, g int, n numeric, x float8, t text);
      INSERT INTO s SELECT i, nullif(i % 7, 3), (i * 7919 % 1009 - 500) / (1 + i % 13)::numeric * 10::numeric ^ (i % 40 - 20),
        (i % 5)::float8 / 3, 'a long beginning ' || i % 3 FROM generate_series(1, 900) i;
      INSERT INTO s (id, n) VALUES (1001, 'NaN'), (1002, 'Infinity'), (1003, '-Infinity'), (1004, 0), (1005, 0.00),
        (1006, 1e300), (1007, -1e300), (1008, 1e-300), (1009, -1e-300), (1010, 1e15), (1011, 922337203685477.5807),
        (1012, 922337203685477.58071), (1013, -922337203685477.5808), (1014, NULL), (1015, 99999999999999999999.5);
      """)
    #expect(made.allSatisfy { !$0.hasPrefix("ERROR") }, "\(made)")
    // No row comes before one that is to come before it, as comparing them says.
    let keys = order.split(separator: ",").map { $0.split(separator: " ")[0] }.joined(separator: ", ")
    let descends = order.contains("n DESC")
    let sql = """
      WITH o AS MATERIALIZED (SELECT \(keys == "n" ? "0 AS k" : String(keys.dropLast(3)) + " AS k"), n,
        row_number() OVER (ORDER BY \(order)) AS r FROM s)
      SELECT count(*) FROM o a JOIN o b ON b.r = a.r + 1 AND b.k IS NOT DISTINCT FROM a.k WHERE a.n \(descends ? "<" : ">") b.n
      """
    #expect(session.lines(sql).last == "0", "\(order)")
  }

  /// Of a number `$`, with many equal values, and those at the ends of their types and of words.
  private static let keys = [
    "$ % 3", "$ % 1000 - 500", "$::bigint << $ % 44", "$ % 2 = 0", "7",
    "(ARRAY[-9223372036854775808, -9223372036854775807, 0, 9223372036854775806, 9223372036854775807])[$ % 6]::bigint",
    "(ARRAY['NaN', '-0', '0', 'Infinity', '-Infinity', '1e-300', '-1.5'])[$ % 8]::float8",
    "round(($ % 50 - 25) / 70000.0, $ % 7)",
    "(ARRAY['NaN', 'Infinity', '1e15', '1e16', '-1e15', '-1e16', '1', '1.00'])[$ % 9]::numeric",
    "repeat('a', $ % 18)", "repeat('a', $ % 300) || 'b'", "'https://example.org/' || $ % 4 || '/a long way/' || $ % 97",
    "md5(($ % 300)::text)", "repeat('long', 300) || $ % 5",
    "(repeat('a', $ % 9) || repeat(' ', $ % 4) || repeat(chr(9), $ % 5 / 4))::bpchar",
    "decode(repeat('00', $ % 17), 'hex')", "decode(repeat('ff', $ % 17) || repeat('00', $ % 3), 'hex')",
    "make_interval(years => ($ % 5 - 2) * 400000, months => $ % 2, days => $ % 3 * 30)", "ARRAY[$ % 2, $ % 3]",
    "to_jsonb($ % 5)",
  ]

  /// The heap under a LIMIT compares whole values, and leaves equal rows in their order as well.
  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func wordsAgreeWithComparisons(_ seed: UInt64) throws {
    let session = try TestSQL().session()
    var random = SeededRandomness(seed: seed)
    for _ in 0..<40 {
      let order = (0..<(random.oneIn(20) ? 30 : 1 + random.below(4))).map { _ in
        let number = "((i * i + \(random.below(1000)) * i) % 10007)"
        let key = Self.keys[random.below(Self.keys.count)].split(separator: "$", omittingEmptySubsequences: false)
        return "CASE WHEN i % \(random.oneIn(2) ? 9999 : 11) > 0 THEN \(key.joined(separator: number)) END"
          + ["", " DESC", " NULLS FIRST", " DESC NULLS LAST"][random.below(4)]
      }
      let count = [2, 24, 25, 300, 2500][random.below(5)]
      let query = "SELECT i FROM generate_series(1, \(count)) i ORDER BY " + order.joined(separator: ", ")
      let sorted = session.lines(query)
      try #require(sorted.count == count + 1, "seed \(seed): \(query): \(sorted.prefix(1))")
      let isSame = sorted == session.lines(query + " LIMIT 3000")
      #expect(isSame, "seed \(seed): \(query)")
    }
  }
}
