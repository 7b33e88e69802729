import Platform
import SQL
import Syntax
import Testing
import Values

/// Statements that come by Parse take over plans, and answer as if each had its own.
@Suite struct ParsedStatementTests {
  private func session(_ setup: String = "") throws -> SQLSession {
    let session = try TestSQL().patientSession()
    let table = "CREATE TABLE t (id int PRIMARY KEY, v int, at timestamptz); INSERT INTO t VALUES (1, 10), (2, 20);"
    #expect(session.lines(table + setup).last?.hasPrefix("ERROR") == false)
    return session
  }

  @Test(arguments: SharedPlanTests.columns.indices, ["", "named"])
  func answersAreThoseOfPlansOfTheirOwn(_ column: Int, _ name: String) throws {
    var random = SeededRandomness(seed: UInt64(column + 100 * name.count))
    func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
    let (sharing, forgetting) = (try TestSQL().patientSession(), try TestSQL().patientSession())
    for session in [sharing, forgetting] {
      #expect(session.lines(SharedPlanTests.setup(column)).last == "CREATE FUNCTION")
    }
    var runs = 0
    for _ in 0..<30 {
      var statement = one(random.below(2) == 0 ? SharedPlanTests.learned : SharedPlanTests.statements)
      if random.below(2) == 0, let place = statement.lastIndex(of: one(["#", "?"])) {
        statement.replaceSubrange(place...place, with: "$1")
      }
      let constants = one(SharedPlanTests.constants)
      runs += sharing.sharedPlanRuns
      _ = sharing.lines("DISCARD PLANS")
      for _ in 0..<14 {
        var text = statement
        while let place = text.firstIndex(of: "#") { text.replaceSubrange(place...place, with: "\(random.below(14))") }
        while let place = text.firstIndex(of: "?") { text.replaceSubrange(place...place, with: one(constants)) }
        _ = forgetting.lines("DISCARD PLANS")
        let context: Comment = "\(SharedPlanTests.columns[column]): \(text)"
        #expect(sharing.parse(name, text) == forgetting.parse(name, text), context)
        // Drivers run the unnamed statement at once.
        for _ in 0..<(name.isEmpty || random.below(6) > 0 ? 1 : 6) {
          if !name.isEmpty, random.below(40) == 0, case let change = one(SharedPlanTests.changes) {
            #expect(sharing.lines(change) == forgetting.lines(change))
          }
          let value = "\(random.below(4))"
          #expect(sharing.run(name, [value]) == forgetting.run(name, [value]), context)
        }
        for session in [sharing, forgetting] { session.closeStatement(name) }
      }
    }
    #expect(sharing.lines("TABLE t ORDER BY id") == forgetting.lines("TABLE t ORDER BY id"))
    #expect(runs > 0)
  }

  @Test(arguments: ["", "named"]) func constantsBesideParametersAreTakenOut(_ name: String) throws {
    let session = try session()
    for id in 1...6 {
      #expect(session.parse(name, "SELECT v + $1 AS sum FROM t WHERE id = \(id)") == ["integer", "sum integer"])
      #expect(session.run(name, ["5"]).contains("\(10 * id + 5)") == (id <= 2))
      session.closeStatement(name)
    }
    #expect(session.sharedPlanRuns == 5)
  }

  @Test(
    arguments: [
      "SELECT id FROM t WHERE v > $1 AND id IN (*) ORDER BY id LIMIT $L",
      "SELECT $1, $L, id IN (*::int2) FROM t WHERE id = 7",
      "SELECT count(v) FROM t WHERE id NOT IN (*) AND v <> $1 AND id IN (*) IS NOT TRUE OR v = $L",
      "UPDATE t SET v = v + $1 WHERE id IN (* /* in ($1) */) AND v <> $2 AND 'in ($)' <> $L RETURNING v",
      "SELECT v IN (*), count(v) FROM t WHERE id IN ($1, $L) GROUP BY ROLLUP (v IN (*), v) ORDER BY 1, 2",
      "SELECT id FROM t WHERE id IN (SELECT id FROM t WHERE v <> $L AND id IN ($2, $1, *)) ORDER BY 1",
    ], ["", "named"])
  func listsOfParametersAreFilledUp(_ statement: String, _ name: String) throws {
    let rows = "INSERT INTO t SELECT i, i FROM generate_series(3, 200) i"
    let (sharing, forgetting) = (try session(rows), try session(rows))
    var random = SeededRandomness(seed: 1)
    for _ in 0..<60 {
      let (length, cast) = (5 + random.below(10), statement.contains("*::") ? "::int2" : "")
      let list = (2..<2 + length).map { "$\($0)" }.joined(separator: cast + ", ")
      let text = statement.replacing("*" + cast, with: list + cast, maxReplacements: statement.contains("/*") ? 1 : 2)
        .replacing("$L", with: "$\(length + 2)")
      let values = (0..<length + 2).map { _ in "\(1 + random.below(30))" }
      _ = forgetting.lines("DISCARD PLANS")
      #expect(sharing.parse(name, text) == forgetting.parse(name, text), "\(text)")
      let answer = sharing.run(name, values)
      #expect(answer == forgetting.run(name, values) && answer.last?.hasPrefix("ERROR") == false, "\(text)")
      for session in [sharing, forgetting] { session.closeStatement(name) }
    }
    #expect(sharing.sharedPlanRuns > 0)
  }

  @Test func listsOfRowsAreFilledUp() throws {
    let session = try session("INSERT INTO t SELECT i, 10 * i FROM generate_series(3, 2000) i; ANALYZE t")
    for round in 0..<40 {
      let length = 9 + round % 7
      let list = (0..<length).map { "($\(2 * $0 + 1), $\(2 * $0 + 2)::int8)" }.joined(separator: ", ")
      _ = session.parse("", "SELECT id FROM t WHERE (id, v) IN (\(list)) -- the end\nORDER BY id")
      let ids = Array(round + 1...round + length)
      let answer = session.run("", ids.flatMap { ["\($0)", "\($0 % 3 == 0 ? 0 : 10 * $0)"] })
      #expect(answer.compactMap { Int($0) } == ids.filter { $0 % 3 != 0 })
    }
    #expect(session.sharedPlanRuns > 0)
  }

  @Test func theCellsOfABatchAreEachTheirOwn() throws {
    let session = try session("CREATE TABLE b (id serial, a varchar(3), n numeric(4, 1), x int8)")
    let rows = (0..<900).map {
      "(DEFAULT, $\(3 * $0 + 1), $\(3 * $0 + 2)\($0 % 7 == 0 ? "::float8" : ""), $\(3 * $0 + 3))"
    }
    let text = "INSERT INTO b VALUES " + rows.joined(separator: ", ")
    func values(from first: Int) -> [String] {
      (first..<first + 900).flatMap { ["\($0 % 1000)   ", "\($0 % 100).26", "\($0)"] }
    }
    let first = try session.prepare("", text, isFromParse: true)
    #expect(session.run("", values(from: 1)) == ["INSERT 0 900"])
    #expect(try session.prepare("", text, isFromParse: true) === first)
    #expect(session.run("", values(from: 901)) == ["INSERT 0 900"])
    let right = "SELECT count(*) FROM b WHERE x = id AND a = rpad((id % 1000)::text, 3) AND n = id % 100 + 0.3"
    #expect(session.lines(right).contains("1800"))
    #expect(session.run("", values(from: 1).dropLast(3) + ["long", "1", "1"]).contains { $0.contains("too long") })
    _ = session.lines("ALTER TABLE b ALTER x TYPE text")
    #expect(session.parse("", text).last == "text")
  }

  @Test(arguments: [
    "DECLARE c CURSOR FOR SELECT $2 FROM t WHERE id = $1", "EXPLAIN DELETE FROM t WHERE id = $1 RETURNING $2::text",
  ])
  func aStatementWithinAnotherTellsItsParameters(_ text: String) throws {
    let session = try session("BEGIN")
    #expect(session.parse("", text).starts(with: ["integer", "text"]))
    #expect(!session.run("", ["1", "a"]).contains { $0.hasPrefix("ERROR") })
  }

  @Test func ofMoreTextsInTurnThanAreKeptSomeStay() throws {
    let session = try session()
    func round() throws -> [PreparedStatement] {
      try (0..<100).map { try session.prepare("", "SELECT v AS v\($0) FROM t WHERE id = $1", isFromParse: true) }
    }
    for _ in 0..<3 { _ = try round() }
    #expect(zip(try round(), try round()).contains { $0 === $1 })
  }

  @Test func aStatementThatLastsGetsItsOwnPlan() throws {
    let session = try session()
    for id in 1...2 { _ = session.parse("s\(id)", "SELECT v FROM t WHERE id = \(id)") }
    for _ in 0..<10 { #expect(session.run("s2").contains("20")) }
    #expect(session.sharedPlanRuns == 4)
  }

  @Test func aTextThatComesAgainMakesNoPlanForItsPattern() throws {
    let session = try session()
    for _ in 0..<12 {
      _ = session.parse("", "SELECT v FROM t WHERE id = $1 AND v > 0")
      #expect(session.run("", ["2"]).contains("20"))
    }
    #expect(session.sharedPlanRuns == 0)
  }

  @Test func typesAndColumnsStayThoseThatWereTold() throws {
    let session = try session()
    for id in 1...3 {
      _ = session.parse("all\(id)", "SELECT * FROM t WHERE id = \(id)")
      _ = session.parse("set\(id)", "UPDATE t SET v = $1 WHERE id = \(id)")
    }
    _ = session.lines("ALTER TABLE t ALTER v TYPE text")
    #expect(session.run("all2").contains { $0.contains("cached plan must not change result type") })
    #expect(session.run("set2", ["007"]) == ["UPDATE 1"])
    #expect(session.lines("SELECT v FROM t WHERE id = 2").contains("7"))
  }

  @Test(arguments: ["", "named"]) func aPortalKeepsTheColumnsThatItWasBoundWith(_ name: String) throws {
    let session = try session("BEGIN")
    for _ in 0..<2 {
      session.closeStatement(name)
      _ = session.parse(name, "TABLE t")
    }
    let portal = try session.bind("p", statement: name, parameters: [])
    session.closeStatement(name)
    _ = session.lines("ALTER TABLE t ADD w int")
    #expect(session.parse(name, "TABLE t").count == 4)
    let error = #expect(throws: SQLError.self) { try session.execute(portal, TextSink(session)) }
    #expect(error?.state == .featureNotSupported)
  }

  @Test func portalsThatAreReadInPiecesSharePlans() throws {
    let session = try session("INSERT INTO t SELECT i, 10 * i FROM generate_series(3, 9) i; BEGIN")
    let sinks = (0..<6).map { _ in TextSink(session) }
    var portals: [Portal] = []
    for (id, sink) in sinks.enumerated() {
      _ = session.parse("", "SELECT v FROM t WHERE id IN (\(id + 1), \(id + 2)) ORDER BY id")
      portals.append(try session.bind("p\(id)", statement: "", parameters: []))
      #expect(try !session.execute(portals[id], maxRows: 1, sink))
    }
    for (id, sink) in sinks.enumerated() {
      #expect(try session.execute(portals[id], maxRows: 5, sink))
      #expect(sink.lines.compactMap { Int($0) } == [10 * id + 10, 10 * id + 20])
    }
    #expect(session.sharedPlanRuns > 0)
  }

  @Test(arguments: ["at = '2020-01-01 00:00' AND id = #", "id = # AND '2020-01-01 00:00' = at"])
  func timesMeanWhatTheyDidWhenTheyWereParsed(_ condition: String) throws {
    let session = try session("SET timezone = 'UTC'; UPDATE t SET at = '2020-01-01 00:00'")
    for id in 1...2 { _ = session.parse("s\(id)", "SELECT v FROM t WHERE " + condition.replacing("#", with: "\(id)")) }
    _ = session.lines("SET timezone = 'Asia/Tokyo'")
    for _ in 0..<6 { #expect(session.run("s2").contains("20")) }
  }

  @Test(arguments: [nil, "DEALLOCATE s", "DEALLOCATE ALL", "DISCARD ALL"])
  func aStatementThatWasGivenUpServesAnotherName(_ closing: String?) throws {
    let session = try session()
    func make(_ name: String) throws -> PreparedStatement {
      try session.prepare(name, "SELECT * FROM t WHERE id = $1", isFromParse: true)
    }
    func close() { if let closing { _ = session.lines(closing) } else { session.closeStatement("s") } }
    _ = try make("s")
    close()
    let kept = try make("s")
    #expect(try make("other") !== kept)
    #expect(try make("") !== kept)
    close()
    #expect(session.run("s", ["1"]).contains { $0.contains("does not exist") })
    _ = session.lines("ALTER TABLE t ADD w int DEFAULT 3")
    #expect(try make("later") === kept)
    #expect(kept.columns?.map(\.name) == ["id", "v", "at", "w"])
    #expect(session.run("later", ["1"]) == session.lines("SELECT * FROM t WHERE id = 1"))
  }

  @Test(arguments: [
    "UPDATE t SET v = 0 WHERE id = #", "WITH gone AS (DELETE FROM t WHERE id = # RETURNING v) TABLE gone",
  ])
  func aReadOnlyTransactionParsesAWriteAndDoesNotRunIt(_ text: String) throws {
    let session = try session()
    for id in 3...6 {
      _ = session.lines("BEGIN READ ONLY")
      #expect(!session.parse("s\(id)", text.replacing("#", with: "\(id)")).contains { $0.hasPrefix("ERROR") })
      #expect(session.run("s\(id)").contains { $0.contains("read-only transaction") })
      _ = session.lines("ROLLBACK")
      #expect(!session.run("s\(id)").contains { $0.hasPrefix("ERROR") })
    }
  }
}

extension SQLSession {
  /// What Describe tells of the statement: its parameters, then its columns. Or the error, with its place.
  fileprivate func parse(_ name: String, _ text: String) -> [String] {
    do {
      let statement = try prepare(name, text, isFromParse: true)
      return statement.parameterTypes.map(\.description)
        + (statement.columns ?? []).map { "\($0.name) \($0.type.description)" }
    } catch {
      closeStatement(name)
      return TextSink.text("ERROR", error) + ["\(error.position ?? 0)"]
    }
  }

  /// Runs it with texts for its parameters; those that it lacks are left out.
  fileprivate func run(_ name: String, _ texts: [String] = []) -> [String] {
    let (sink, arena) = (TextSink(self), Arena(initialBytes: 64))
    do throws(SQLError) {
      let values = try zip(texts, statement(name).parameterTypes).map { (text, type) throws(SQLError) in
        try parameter(arena.copy(text), type, isBinary: false, arena)
      }
      try execute(try bind("", statement: name, parameters: values), sink)
      try sync()
      return sink.lines
    } catch { return sink.lines + TextSink.text("ERROR", error) + ["\(error.position ?? 0)"] }
  }
}
