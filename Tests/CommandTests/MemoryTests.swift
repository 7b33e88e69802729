import Foundation
import Testing

/// A statement that wants more than the server may take uses files or ends with 53200, and the server goes on.
@Suite struct MemoryTests {
  /// The most that the process ever had in memory, in MiB.
  private func peak(_ process: Int32) throws -> Int {
    let text = try String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
    let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("VmHWM:") })
    return (Int(line.split(whereSeparator: { !$0.isNumber }).last ?? "") ?? 0) / 1024
  }

  @Test func statementsBeyondTheBoundFailAlone() throws {
    let scratch = Scratch()
    let node = try ServedNode(scratch, "one", ["--data", scratch.database, "--memory", "256"])
    defer { node.stop() }
    let url = try node.url() + "?sslmode=disable"
    let megabytes = "(SELECT repeat('x', 1000000) || g AS a FROM generate_series(1, 400) g) t"
    for statement in [
      "SELECT length(repeat('x', 400000000))",
      "SELECT length(string_agg(a, ',')) FROM \(megabytes)",
      "SELECT cardinality(array_agg(a)) FROM \(megabytes)",
    ] {
      let answer = try Synod.run([url, statement])
      #expect(answer.errors.contains("53200"), "\(statement): \(answer.output) \(answer.errors) \(node.words)")
    }
    for (statement, expected) in [
      ("SELECT count(*) FROM (SELECT a FROM \(megabytes) ORDER BY a OFFSET 0) s", "400\n"),
      ("SELECT count(*) FROM (SELECT a FROM \(megabytes) GROUP BY a) s", "400\n"),
    ] {
      let answer = try Synod.run(["--mode", "list", "-noheader", url, statement])
      #expect(answer.output == expected, "\(statement): \(answer.errors) \(node.words)")
    }
    #expect(node.process.isRunning)
    #expect(try peak(node.process.processIdentifier) < 400)
    #expect(!node.words.contains("has started again"), "\(node.words)")
  }

  @Test(arguments: [
    "PREPARE p# AS SELECT cardinality(ARRAY(SELECT repeat('x', 1000) FROM generate_series(1, 4000))); EXECUTE p#;",
    String(
      repeating: "CREATE TABLE t AS SELECT repeat('x', 1000) FROM generate_series(1, 1000); ANALYZE t; DROP TABLE t;",
      count: 4),
  ])
  func whatPlansAndTheirTablesTookIsGivenBack(_ round: String) throws {
    let scratch = Scratch()
    let node = try ServedNode(scratch, "one", ["--data", scratch.database, "--memory", "256"])
    defer { node.stop() }
    let script = (0..<100).map { round.replacing("#", with: "\($0)") }.joined(separator: "\n")
    #expect(try Synod.run(["-bail", try node.url() + "?sslmode=disable"], input: script).errors == "")
    #expect(try peak(node.process.processIdentifier) < 256)
  }

  @Test func whatFunctionsTookIsGivenBack() throws {
    let scratch = Scratch()
    let node = try ServedNode(scratch, "one", ["--data", scratch.database, "--memory", "256"])
    defer { node.stop() }
    let url = try node.url() + "?sslmode=disable"
    func ask(_ statement: String) throws -> String {
      let answer = try Synod.run(["--mode", "list", "-noheader", url, statement])
      return answer.output + answer.errors
    }
    _ = try ask(
      """
      CREATE FUNCTION rows(n int) RETURNS SETOF text LANGUAGE sql AS $$ SELECT repeat('x', 100000 + n % 2) $$;
      CREATE TABLE t (n int);
      CREATE FUNCTION long() RETURNS bigint LANGUAGE plpgsql AS $$ DECLARE x bigint; BEGIN
        \(String(repeating: "SELECT count(*) INTO x FROM t WHERE n = 1; ", count: 300)) RETURN x; END $$
      """)
    #expect(try ask("SELECT count(r) FROM generate_series(1, 5000) g, rows(g) r") == "5000\n")
    // Each session has plans of its own, of some megabytes.
    for _ in 0..<60 { try #require(try ask("SELECT long()") == "0\n") }
    #expect(try peak(node.process.processIdentifier) < 200)
  }
}
