import Testing
import Wire

/// What drivers see of types that applications define.
@Suite struct DefinedTypeTests {
  @Test func enumsGoOverTheWireByTheirLabels() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TABLE t (m mood, l mood[])")
    let numbers = try client.query("SELECT oid, typarray FROM pg_type WHERE typname = 'mood'")
    let row = try #require(numbers.first { $0.hasPrefix("row ") }).dropFirst(4).split(separator: "|").map(String.init)
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1, $2) RETURNING m, l"))
      $0.describe(.statement("i"))
      try $0.bind(portal: "", statement: "i", parameters: [Array("happy".utf8), Array("{sad}".utf8)])
      $0.execute(portal: "")
      try $0.bind(
        portal: "", statement: "i", parameterFormats: [.binary], parameters: [Array("sad".utf8), nil],
        resultFormats: [.binary])
      $0.execute(portal: "")
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "parameters [\(row[0]), \(row[1])]", "columns m:\(row[0]) l:\(row[1])", "bindComplete",
        "row happy|{sad}", "done INSERT 0 1", "bindComplete", "row sad|NULL", "done INSERT 0 1", "ready I",
      ])
    let refused = try client.say {
      try $0.bind(portal: "", statement: "i", parameters: [Array("angry".utf8), nil])
      $0.sync()
    }
    #expect(refused == ["error ERROR 22P02 invalid input value for enum mood: \"angry\"", "ready I"])
  }

  /// A label that another session added meanwhile is read within a block too.
  @Test func newLabelsReachOldStatements() throws {
    let server = try TestServer()
    let (client, other) = (try server.client(), try server.client())
    _ = try client.query("CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TABLE t (m mood)")
    _ = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1)"))
      $0.sync()
    }
    _ = try client.query("BEGIN; SELECT 1")
    _ = try other.query("ALTER TYPE mood ADD VALUE 'ok' BEFORE 'happy'")
    let lines = try client.say {
      try $0.bind(portal: "", statement: "i", parameters: [Array("ok".utf8)])
      $0.execute(portal: "")
      $0.sync()
    }
    #expect(lines == ["bindComplete", "done INSERT 0 1", "ready T"])
    #expect(try client.query("COMMIT; SELECT m FROM t").contains("row ok"))
  }

  @Test func eachResultHasTheLabelsOfItsTime() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TYPE size AS ENUM ('s', 'm')")
    _ = try client.query("CREATE TABLE t (m mood, s size); INSERT INTO t VALUES ('sad', 's'), ('happy', 's')")
    let lines = try client.query(
      "BEGIN; TABLE t; ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; TABLE t; ROLLBACK; TABLE t")
    #expect(
      lines.filter { $0.hasPrefix("row ") } == ["sad", "blue", "sad"].flatMap { ["row \($0)|s", "row happy|s"] })
  }

  /// A domain is told as its base type, as PostgreSQL does; its constraints hold for parameters.
  @Test func domainsAreToldAsTheirBaseTypes() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE DOMAIN posint AS int CHECK (VALUE > 0); CREATE TABLE t (n posint, a inet)")
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1, $2) RETURNING n, a"))
      try $0.bind(
        portal: "", statement: "i", parameterFormats: [.binary],
        parameters: [[0, 0, 0, 7], [2, 24, 0, 4, 10, 0, 0, 1]])
      $0.describe(.portal(""))
      $0.execute(portal: "")
      try $0.bind(portal: "", statement: "i", parameters: [Array("-7".utf8), nil])
      $0.execute(portal: "")
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "bindComplete", "columns n:23 a:869", "row 7|10.0.0.1/24", "done INSERT 0 1", "bindComplete",
        "error ERROR 23514 value for domain posint violates check constraint \"posint_check\"", "ready I",
      ])
  }

  /// Rows go over the wire as PostgreSQL's record_send writes them: number of fields, then type, length and value of each.
  @Test func compositeTypesGoOverTheWireInBothForms() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TYPE point2 AS (x int, label text); CREATE TABLE t (p point2)")
    let numbers = try client.query("SELECT oid FROM pg_type WHERE typname = 'point2'")
    let row = try #require(numbers.first { $0.hasPrefix("row ") }).dropFirst(4)
    let value: [UInt8] = [0, 0, 0, 2, 0, 0, 0, 23, 0, 0, 0, 4, 0, 0, 0, 7, 0, 0, 0, 25, 0, 0, 0, 1, 97]
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1) RETURNING p, (p).x"))
      $0.describe(.statement("i"))
      try $0.bind(portal: "", statement: "i", parameterFormats: [.binary], parameters: [value])
      $0.execute(portal: "")
      try $0.bind(portal: "", statement: "i", parameters: [Array("(8,\"b c\")".utf8)])
      $0.execute(portal: "")
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "parameters [\(row)]", "columns p:\(row) x:23", "bindComplete", "row (7,a)|7",
        "done INSERT 0 1", "bindComplete", "row (8,\"b c\")|8", "done INSERT 0 1", "ready I",
      ])
    var wrong = value
    wrong[7] = 20
    let refused = try client.say {
      try $0.bind(portal: "", statement: "i", parameterFormats: [.binary], parameters: [wrong])
      $0.sync()
    }
    #expect(
      refused == [
        "error ERROR 42804 binary data has type 20 (bigint) instead of expected 23 (integer) in record column 1",
        "ready I",
      ])
    for length in 0..<value.count {
      let cut = try client.say {
        try $0.bind(portal: "", statement: "i", parameterFormats: [.binary], parameters: [Array(value.prefix(length))])
        $0.sync()
      }
      #expect(cut.first?.hasPrefix("error ERROR") == true, "\(length) bytes")
    }
  }
}
