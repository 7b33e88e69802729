import Foundation
import Synchronization
import Synod
import Testing

/// The library as tasks use it.
@Suite struct AsyncDatabaseTests {
  @Test func statementsAndTransactionsSuspend() async throws {
    let directory = TemporaryDirectory()
    let database = try await AsyncDatabase.open(at: directory.path)
    try await database.execute("CREATE TABLE t (id int PRIMARY KEY, word text)")
    try await withThrowingTaskGroup(of: Void.self) { group in
      for index in 0..<100 {
        group.addTask { try await database.execute("INSERT INTO t VALUES (\(index), \("word \(index)"))") }
      }
      try await group.waitForAll()
    }
    #expect(try await database.query("SELECT count(*), sum(id) FROM t").first?.map(\.int) == [100, 4950])
    #expect(try await database.query("SELECT word FROM t WHERE id = $1", 7)[0][0] == "word 7")
    // Numbers of the text and values within it go together.
    #expect(try await database.query("SELECT $1::int * 10 + \(3)::int", 4)[0][0] == 43)
    let moved = try await database.transaction { transaction in
      try await transaction.put([1], [2])
      try await transaction.execute("DELETE FROM t WHERE id >= \(50)")
      async let ids = transaction.query("SELECT id FROM t ORDER BY id", as: Int.self)
      async let value = transaction.get([1])
      return (try await ids.count, try await value)
    }
    #expect(moved.0 == 50)
    #expect(moved.1 == [2])
    struct Stop: Error {}
    await #expect(throws: Stop.self) {
      try await database.transaction { transaction in
        try await transaction.execute("DELETE FROM t")
        throw Stop()
      }
    }
    #expect(try await database.query("SELECT count(*) FROM t", as: Int.self) == [50])
    try await database.close()
  }

  @MainActor @Test func transactionsKeepTheCallersActor() async throws {
    let database = try await AsyncDatabase.inMemory()
    var seen = 0
    try await database.transaction { transaction in
      MainActor.assertIsolated()
      seen = try await transaction.query("SELECT 41 + 1", as: Int.self)[0]
      MainActor.assertIsolated()
    }
    #expect(seen == 42)
  }

  @Test func aTransactionIsOverWhenItsBodyReturns() async throws {
    let database = try await AsyncDatabase.inMemory()
    let kept = try await database.transaction { $0 }
    let error = await #expect(throws: DatabaseError.self) { try await kept.query("SELECT 1") }
    #expect(error?.sqlState == "25000")
  }

  @Test func conflictsRunTheBodyAgain() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute(
      "CREATE TABLE counter (id int PRIMARY KEY, n int NOT NULL); INSERT INTO counter VALUES (1, 0)")
    try await withThrowingTaskGroup(of: Void.self) { group in
      for _ in 0..<20 {
        group.addTask {
          try await database.transaction(isolation: .serializable) { transaction in
            let n = try await transaction.query("SELECT n FROM counter WHERE id = 1", as: Int.self)[0]
            try await transaction.execute("UPDATE counter SET n = \(n + 1) WHERE id = 1")
          }
        }
      }
      try await group.waitForAll()
    }
    #expect(try await database.query("SELECT n FROM counter", as: Int.self) == [20])
  }

  // MARK: Cancellation

  /// A statement that would run for hours ends with its task.
  @Test(.timeLimit(.minutes(30))) func cancellingATaskEndsItsStatement() async throws {
    let database = try await AsyncDatabase.inMemory()
    let task = Task {
      try await database.query("SELECT count(*) FROM generate_series(1, 10000000000000) i WHERE i % 7 = 8")
    }
    try await Task.sleep(for: .milliseconds(50))
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    // Its session is whole for the next one.
    #expect(try await database.query("SELECT 1", as: Int.self) == [1])
  }

  /// Whatever moment it hits: before the statement, as it begins, or while it waits for a lock.
  @Test(.timeLimit(.minutes(30))) func cancellingATaskEndsItsWait() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
    let holder = try database.blocking.makeSession()
    try holder.execute("BEGIN")
    try holder.execute("UPDATE t SET n = 1")
    for round in 0..<40 {
      let task = Task {
        try await database.transaction { transaction in
          try await transaction.put([UInt8(round)], [1])
          try await transaction.execute("UPDATE t SET n = 2")
        }
      }
      if round % 2 == 0 { try await Task.sleep(for: .microseconds(round * 50)) }
      task.cancel()
      await #expect(throws: CancellationError.self) { try await task.value }
    }
    try holder.execute("COMMIT")
    #expect(try await database.query("SELECT n FROM t", as: Int.self) == [1])
    #expect(try await database.get([0]) == nil)
  }

  /// The worst moment: its thread is there, and the statement has not begun.
  @Test(.timeLimit(.minutes(30))) func cancellingJustBeforeAStatementEndsIt() throws {
    let session = try Database.inMemory().makeSession()
    let cancellation = Cancellation()
    let error = #expect(throws: DatabaseError.self) {
      try cancellation.attend(session) { () throws(DatabaseError) in
        cancellation.cancel()
        try session.execute("SELECT count(*) FROM generate_series(1, 10000000000000) i WHERE i % 7 = 8")
      }
    }
    #expect(error?.sqlState == "57014")
    #expect(try session.query("SELECT 1")[0][0] == 1)
  }

  // MARK: Threads

  /// More tasks wait for a lock than there are threads at first, and its holder's next statement comes behind them all.
  @Test(.timeLimit(.minutes(30))) func nobodyWaitsForEver() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
    let waiting = Counter()
    try await withThrowingTaskGroup(of: Void.self) { group in
      try await database.transaction { transaction in
        try await transaction.execute("UPDATE t SET n = 0")
        for _ in 0..<100 {
          group.addTask {
            waiting.count.add(1, ordering: .relaxed)
            try await database.execute("UPDATE t SET n = n + 1")
          }
        }
        while waiting.count.load(ordering: .relaxed) < 100 { await Task.yield() }
        // Swift's pool goes on: none of the hundred has one of its threads.
        #expect(await Task.detached { 7 }.value == 7)
        try await transaction.execute("UPDATE t SET n = n + 1000")
      }
      try await group.waitForAll()
    }
    #expect(try await database.query("SELECT n FROM t", as: Int.self) == [1100])
  }

  final class Counter: Sendable { let count = Atomic(0) }

  // MARK: Values

  enum Kind: String, Codable { case savings, checking }
  struct Details: Codable, Equatable {
    var since: Int
    var tags: [String]
  }
  struct Account: Codable, Equatable {
    var id: Int?
    var ownerName: String
    var balance: Decimal
    var kind: Kind
    var openedAt: Date
    var key: UUID
    var limits: [Int]
    var photo: Data
    var details: Details
    var note: String?
  }

  @Test func codableValuesGoInAndComeOut() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute(
      """
      CREATE TABLE account (
        id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, owner_name text, balance numeric(12, 2), kind text,
        opened_at timestamptz, key uuid, limits int[], photo bytea, details jsonb, note text)
      """)
    var account = Account(
      ownerName: "O'Hara \"{,}\" 猫", balance: Decimal(string: "12345678.90")!, kind: .savings,
      openedAt: Date(timeIntervalSince1970: 1_717_243_200.25), key: UUID(), limits: [1, -2, 3], photo: Data([0, 255]),
      details: Details(since: 1999, tags: ["a", "b\"c"]))
    let ids = try await database.query("INSERT INTO account \(values: [account, account]) RETURNING id", as: Int.self)
    #expect(ids == [1, 2])
    account.id = 2
    #expect(try await database.query("SELECT * FROM account WHERE id = \(2)", as: Account.self) == [account])
    #expect(
      try await database.query("SELECT id FROM account WHERE opened_at = \(account.openedAt)", as: Int.self) == [1, 2])
    #expect(try await database.query("SELECT id FROM account WHERE id = ANY(\([2, 3]))", as: Int.self) == [2])
    #expect(try await database.query("SELECT note, owner_name FROM account", as: Named.self).map(\.note) == [nil, nil])

    struct Numbers: Codable, Equatable {
      var a: UInt = .max
      var b: UInt8 = 1
      var c: Int16 = -2
      var d: UInt32 = 3
      var e: Float = 1.5
      var details: [Details] = []
      var limits: [Int] = []
    }
    try await database.execute(
      "CREATE TABLE numbers (a numeric, b int, c smallint, d bigint, e real, details jsonb, limits int[])")
    try await database.execute("INSERT INTO numbers \(values: Numbers())")
    #expect(try await database.query("SELECT * FROM numbers", as: Numbers.self) == [Numbers()])
    #expect(try await database.query("SELECT \(UInt(7))::int + \(Int8(-1))::int", as: Int.self) == [6])

    enum Shape: Codable, Equatable {
      case point
      case circle(radius: Int)
    }
    struct Mixed: Codable, Equatable {
      var flags = [true, false]
      var blobs = [Data([0, 255]), Data()]
      var shape = Shape.circle(radius: 2)
      var shapes = [Shape.point, .circle(radius: 1)]
    }
    try await database.execute("CREATE TABLE mixed (flags bool[], blobs bytea[], shape jsonb, shapes jsonb)")
    try await database.execute("INSERT INTO mixed \(values: Mixed())")
    #expect(try await database.query("SELECT * FROM mixed", as: Mixed.self) == [Mixed()])

    struct Change: Encodable {
      var ownerName: String
      var note: String?
    }
    try await database.execute("UPDATE account SET note = 'old'")
    try await database.execute("UPDATE account SET \(assignments: Change(ownerName: "New")) WHERE id = \(1)")
    #expect(try await database.query("SELECT note FROM account ORDER BY id", as: String?.self) == [nil, "old"])
    let error = await #expect(throws: DatabaseError.self) {
      try await database.query("SELECT owner_name FROM account", as: Int.self)
    }
    #expect(error?.sqlState == "22018")
    #expect(error?.column == "owner_name")
    #expect(error?.message == "row 1 cannot be read as Int: column \"owner_name\" holds \"New\", which is no Int")
  }
  struct Named: Decodable {
    var ownerName: String
    var note: String?
    /// No column has this name.
    var nickname: String?
  }

  @Test func valuesNeverBecomeText() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute("CREATE TABLE account (name text)")
    let name = "x'); DROP TABLE account; --"
    try await database.execute("INSERT INTO account VALUES (\(name))")
    let condition: SQLQuery = "name = \(name)"
    #expect(
      try await database.query("SELECT name FROM account WHERE \(condition) AND \(true)", as: String.self) == [name])
    // What the text numbers itself never takes a value that stands elsewhere.
    #expect(try await database.query("SELECT '$2', $1::int, \(2)::int", 1)[0].map(\.text) == ["$2", "1", "2"])
    let missing = await #expect(throws: DatabaseError.self) { try await database.query("SELECT $1::int, \(2)::int") }
    #expect(missing?.sqlState == "42P02")
    let column = "a\"; DROP TABLE account; --"
    for odd in ["a\u{600}\", 1 / 0 --", "a\"\u{301}"] {
      #expect(try await database.query("SELECT 1 AS \(identifier: odd)").columns.map(\.name) == [odd])
    }
    let rows = try await database.query("SELECT name AS \(identifier: column) FROM account")
    #expect(rows.columns.map(\.name) == [column])
    let text = "SELECT count(*) FROM account WHERE name <> $1"
    #expect(try await database.query(SQLQuery(verbatim: text, parameters: ["y"]), as: Int.self) == [1])
  }

  // MARK: Rows one after the other

  @Test func rowsComeOneAfterTheOther() async throws {
    let database = try await AsyncDatabase.inMemory()
    try await database.execute(
      "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT * FROM generate_series(1, 3000)")
    var sum = 0
    for try await id in database.rows(of: "SELECT id FROM t WHERE id > \(10) ORDER BY id", as: Int.self) {
      // All rows are those of the beginning.
      if sum == 0 { try await database.execute("DELETE FROM t WHERE id > 2000") }
      sum += id
    }
    #expect(sum == 3000 * 3001 / 2 - 55)
    // A loop that is left, one without a row, a result that takes for ever, and what is refused.
    for try await row in database.rows(of: "SELECT * FROM t") where row[0] == 100 { break }
    for try await row in database.rows(of: "SELECT * FROM t WHERE id < 0") { Issue.record("\(row)") }
    var first = 0
    for try await id in database.rows(of: "SELECT * FROM generate_series(1, 10000000000000)", as: Int.self) {
      first += id
      if id == 1000 { break }
    }
    #expect(first == 500_500)
    let error = await #expect(throws: DatabaseError.self) {
      for try await _ in database.rows(of: "DELETE FROM t RETURNING id") {}
    }
    #expect(error?.sqlState == "25006")
    #expect(try await database.query("SELECT count(*) FROM t", as: Int.self) == [2000])
  }

  // MARK: Migrations

  @Test func eachMigrationIsMadeOnce() async throws {
    let directory = TemporaryDirectory()
    var database = try await AsyncDatabase.open(at: directory.path)
    let first = Migration("accounts", "CREATE TABLE account (id int); INSERT INTO account VALUES (1)")
    let second = Migration("double") { transaction in
      for id in try await transaction.query("SELECT id FROM account", as: Int.self) {
        try await transaction.execute("INSERT INTO account VALUES (\(id * 2))")
      }
    }
    #expect(try await database.migrate([first]) == ["accounts"])
    // By several at once, and behind a restart.
    try await database.close()
    database = try await AsyncDatabase.open(at: directory.path)
    let made = try await withThrowingTaskGroup(of: [String].self) { [database] group in
      for _ in 0..<5 { group.addTask { try await database.migrate([first, second]) } }
      return try await group.reduce(into: []) { $0 += $1 }
    }
    #expect(made == ["double"])
    let third = Migration("broken", "INSERT INTO account VALUES (3); SELECT 1/0")
    let error = await #expect(throws: DatabaseError.self) { try await database.migrate([first, second, third]) }
    #expect(error?.sqlState == "22012")
    #expect(try await database.query("SELECT id FROM account ORDER BY id", as: Int.self) == [1, 2])
    let twice = await #expect(throws: DatabaseError.self) { try await database.migrate([first, first]) }
    #expect(twice?.sqlState == "42710")
    try await database.close()
  }

  @Test func readOnlyDatabasesRefuseWrites() async throws {
    let directory = TemporaryDirectory()
    let writer = try await AsyncDatabase.open(at: directory.path)
    try await writer.execute("CREATE TABLE t (id int); INSERT INTO t VALUES (1)")
    try await writer.close()
    var options = DatabaseOptions()
    options.isReadOnly = true
    let database = try await AsyncDatabase.open(at: directory.path, options)
    #expect(try await database.query("SELECT id FROM t", as: Int.self) == [1])
    let error = await #expect(throws: DatabaseError.self) { try await database.execute("DELETE FROM t") }
    #expect(error?.sqlState == "25006")
    await #expect(throws: DatabaseError.self) { try await database.put([1], [1]) }
    try await database.close()
  }
}
