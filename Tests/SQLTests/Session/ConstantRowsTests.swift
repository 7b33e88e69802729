import Foundation
import Platform
import SQL
import Testing

/// INSERT … VALUES of many rows reads most of them from the text while it runs. The table must be what single statements
/// make of the same rows, and the errors those of the same statement with few rows.
@Suite struct ConstantRowsTests {
  private static let columns =
    "id int8, a int2, b int4, c text, d varchar(6), e char(9), f numeric(8,2), g float8, h bool, i date"

  private func constant(_ column: Int, _ random: inout SeededRandomness) -> String {
    if random.oneIn(9) { return "NULL" }
    let number = random.below(3000) - 1500
    switch column {
    case 0, 1, 2:
      return random.oneIn(6) ? "'\(number)'" : random.oneIn(8) ? "\(number).4" : random.oneIn(9) ? "- 7" : "\(number)"
    case 3, 4, 5:
      return ["'x'", "'ab '", "'it''s'", "''", "E'a\\tb'", "'é'", "12", "'c' || 'd'", "U&'\\0061'", "$$q$$"][
        random.below(10)]
    case 6, 7:
      return ["\(number)", "\(number).125", "1e3", "'\(number).5'", "'NaN'", "-.5", "+4", "2 + 2"][random.below(8)]
    case 8: return ["TRUE", "false", "'t'", "'off'", "1 = 1", "'yes'"][random.below(6)]
    default: return ["'2024-02-03'", "date '2020-01-01'", "DEFAULT"][random.below(3)]
    }
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func manyRowsAreWhatSingleRowsAre(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE many (\(Self.columns)); CREATE TABLE single (\(Self.columns))")
    var rows: [String] = []
    for _ in 0..<1600 {
      rows.append("(" + (0..<10).map { constant($0, &random) }.joined(separator: random.oneIn(5) ? " , " : ",") + ")")
    }
    let text = rows.joined(separator: random.oneIn(2) ? "," : ",\n -- a comment\n ")
    #expect(session.lines("INSERT INTO many VALUES \(text)") == ["INSERT 0 1600"])
    _ = session.lines("BEGIN")
    for row in rows { try #require(session.lines("INSERT INTO single VALUES \(row)") == ["INSERT 0 1"], "\(row)") }
    _ = session.lines("COMMIT")
    let all = "SELECT *, pg_typeof(f), length(e), c IS NULL FROM"
    #expect(session.lines("\(all) many") == session.lines("\(all) single"), "seed \(seed)")
    // As a query, the same rows by iterating.
    let numbers = (0..<2500).map { "(\($0), 'v\($0)')" }.joined(separator: ", ")
    #expect(
      session.lines("SELECT count(*), sum(x), max(y) FROM (VALUES \(numbers)) v (x, y)")
        == ["count | sum | max", "2500 | 3123750 | v999"])
    #expect(
      session.lines("INSERT INTO many (id, c) VALUES \(numbers) RETURNING c").suffix(2) == ["v2499", "INSERT 0 2500"])
  }

  @Test(arguments: [
    ("real", "-0|-0.0|'-0'|0.1|16777217|1e40|1e-50|'inf'"), ("float8", "-0|'-0'|9007199254740993|1e400"),
    ("date", "'03/02/2024'|'today'|'infinity'|'2024-02-30'|20240203"), ("time(0)", "'1:2:3.6'|'allballs'"),
    ("timestamptz(1)", "'2024-02-03 04:05:06.78'|'2024-02-03 04:05+01'|'yesterday'"), ("timestamp", "'epoch'|''"),
    ("interval", "'1'|'-1 2:03'|1"), ("interval hour", "'1'"), ("bytea", #"'\x00ff'|'a\000'|'\x0'"#),
    ("json", #"'{"a" : 1}'|'{'|1"#), ("jsonb", #"'{"b":1,"a":[1.0]}'|'"\u0000"'|true"#), ("inet", "'::1'|'x'"),
    ("int[]", "'{1,NULL}'|'[0:0]={1}'|'{x}'"), ("varchar(2)[]", "'{ab}'|'{abc}'"), ("text[]", "'{{a},{b}}'"),
    ("numeric(3, 1)", "1.25::numeric|100.0::numeric"), ("varchar(2)", "'abc'::varchar(2)|'abc'::varchar"),
  ])
  func lateRowsAreReadAsASingleOneIs(type: String, constants: String) throws {
    let session = try TestSQL().session()
    _ = session.lines("SET TimeZone = '+05'; SET DateStyle = 'ISO, DMY'; CREATE TABLE t (v \(type))")
    _ = session.lines("BEGIN; SAVEPOINT empty")
    for constant in constants.split(separator: "|") {
      let answers = [0, 1, 20].map { before in
        defer { _ = session.lines("ROLLBACK TO empty") }
        let rows = String(repeating: "(NULL), ", count: before)
        let answer = session.lines("INSERT INTO t VALUES \(rows)(\(constant))")
        return answer == ["INSERT 0 \(before + 1)"] ? session.lines("SELECT v FROM t WHERE v IS NOT NULL") : [answer[0]]
      }
      #expect(Set(answers).count == 1, "\(constant): \(answers)")
    }
  }

  @Test func aComputedConstantOutlivesItsProgram() throws {
    let (session, text) = (try TestSQL().session(), String(repeating: "abcdefgh", count: 4))
    let rows = "(CASE WHEN random() < 2 THEN '\(text)' END)" + String(repeating: ", (NULL)", count: 20)
    #expect(session.lines("CREATE TABLE t (v text); INSERT INTO t VALUES \(rows); SELECT max(v) FROM t").last == text)
  }

  @Test func errorsPointAtTheRow() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (a int PRIMARY KEY, b varchar(3) NOT NULL, c text)")
    let good = (0..<1500).map { "(\($0), 'b', 'ü')" }
    let cases: [(row: String, says: String)] = [
      ("(99999999999, 'b', 'c')", "22003"), ("(5000, 'long', 'c')", "22001"), ("('x', 'b', 'c')", "22P02"),
      ("(5000, 'b')", "42601"), ("(5000, NULL, 'c')", "23502"), ("(7, 'b', 'c')", "23505"), ("(5000, 'b', c)", "42703"),
      ("(5000 'b', 'c')", "42601"),
    ]
    for (row, state) in cases {
      var rows = good
      rows.insert(row, at: 1400)
      let text = "INSERT INTO t VALUES " + rows.joined(separator: ", ")
      do {
        try session.execute(text, TextSink(session))
        Issue.record("accepted: \(row)")
      } catch {
        #expect(error.state.rawValue == state, "\(row): \(error)")
        guard let position = error.position else { continue }
        let place = text.index(text.startIndex, offsetBy: position - 1)
        let distance = text.distance(from: place, to: text.index(text.range(of: row)!.lowerBound, offsetBy: row.count))
        #expect((1...row.count).contains(distance), "\(row): position \(position)")
      }
      #expect(session.lines("SELECT count(*) FROM t") == ["count", "0"])
    }
  }
}
