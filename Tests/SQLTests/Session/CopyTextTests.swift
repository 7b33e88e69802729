import SQL
import TestSupport
import Testing

/// COPY's text and CSV, with what has a meaning in them at any place of a field.
@Suite struct CopyTextTests {
  @Test(arguments: [
    "FORMAT text", "DELIMITER ','", "NULL ''", "FORMAT csv", "FORMAT csv, FORCE_QUOTE *",
    "FORMAT csv, DELIMITER E'\\t', QUOTE '''', NULL 'N'",
  ])
  func whatIsWrittenIsReadBack(_ options: String) throws {
    let seed = Dice.seed(48)
    var dice = Dice(seed: seed)
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (a text, b text, c text); CREATE TABLE u (LIKE t)")
    let pieces = ["\\", "\"", "''", ",", "\t", "\n", "\r", "\u{1}", "N", ".", "é", "abc", "01234567"]
    func field() -> String {
      dice.chance(10) ? "NULL" : "'" + (0...dice.below(6)).map { _ in dice.pick(pieces) }.joined() + "'"
    }
    let rows = (0..<400).map { _ in "(\(field()), \(field()), \(field()))" }
    #expect(session.lines("INSERT INTO t VALUES " + rows.joined(separator: ", ")) == ["INSERT 0 400"])
    let (out, back) = (WireFormatTests.RowSink(session), WireFormatTests.RowSink(session))
    try session.execute("COPY t TO STDOUT (\(options))", out)
    back.input = stride(from: 0, to: out.copied.count, by: 97).map { Array(out.copied[$0...].prefix(97)) }
    try session.execute("COPY u FROM STDIN (\(options.contains("FORCE") ? "FORMAT csv" : options))", back)
    #expect(back.tag == "COPY 400", "seed \(seed)")
    #expect(session.lines("TABLE t EXCEPT ALL TABLE u").dropFirst().isEmpty, "seed \(seed)")
  }

  @Test func escapesThatNoWriterUses() throws {
    let session = try TestSQL().session()
    _ = session.lines("CREATE TABLE t (a text, b text)")
    #expect(session.lines("COPY t FROM STDIN", copy: ["\\x41\\x4g\\xg\t\\1012\\q\\\t\n\\\\N\t\\N\n"]) == ["COPY 2"])
    #expect(session.lines("COPY t FROM STDIN (FORMAT csv, ESCAPE '!')", copy: ["a\"b!\"!!!c\"d,\"\"\n"]) == ["COPY 1"])
    #expect(
      session.lines("SELECT json_build_array(a, b) FROM t").dropFirst() == [
        #"["A\u0004gxg", "A2q\t"]"#, #"["\\N", null]"#, #"["ab\"!!cd", ""]"#,
      ])
  }
}
