import SQL
import Server
import Testing
import Wire

/// Conversations of a connection with a real session, without sockets.
@Suite struct ConversationTests {
  @Test func simpleQueriesAnswerInOrder() throws {
    let client = try TestServer().client()
    #expect(try client.query("CREATE TABLE t (id int PRIMARY KEY, v text)") == ["done CREATE TABLE", "ready I"])
    #expect(try client.query("INSERT INTO t VALUES (1, 'a'), (2, NULL)") == ["done INSERT 0 2", "ready I"])
    #expect(
      try client.query("SELECT * FROM t ORDER BY id; SELECT 1.50") == [
        "columns id:23 v:25", "row 1|a", "row 2|NULL", "done SELECT 2", "columns ?column?:1700", "row 1.50",
        "done SELECT 1", "ready I",
      ])
    #expect(try client.query("") == ["emptyQuery", "ready I"])
  }

  @Test func startUpTellsParametersAndKey() throws {
    let server = try TestServer()
    let client = TestClient(server.services)
    let lines = client.say {
      $0.startup(
        StartupMessage(parameters: [
          .init("user", "synod"), .init("database", "synod"), .init("application_name", "trial"),
          .init("options", "-c work_mem=1MB --default-transaction-isolation=repeatable\\ read"),
        ]))
    }
    #expect(lines.first == "authentication(Wire.AuthenticationRequest.ok)")
    #expect(lines.contains("parameter application_name=trial"))
    #expect(lines.contains("parameter server_encoding=UTF8"))
    #expect(lines.suffix(2) == ["key", "ready I"])
    #expect(try client.query("SHOW work_mem").contains("row 1MB"))
    #expect(try client.query("SHOW transaction_isolation").contains("row repeatable read"))
    #expect(try client.query("SET work_mem = '2MB'; RESET work_mem; SHOW work_mem").contains("row 1MB"))
  }

  @Test func strangersAreRefused() throws {
    let server = try TestServer()
    func start(_ parameters: [StartupMessage.Parameter]) -> [String] {
      TestClient(server.services).say { $0.startup(StartupMessage(parameters: parameters)) }
    }
    #expect(
      start([.init("user", "nobody"), .init("database", "synod")]) == [
        "error FATAL 28000 role \"nobody\" does not exist"
      ])
    #expect(
      start([.init("user", "synod"), .init("database", "other")]).last
        == "error FATAL 3D000 database \"other\" does not exist")
    #expect(
      start([.init("user", "synod"), .init("database", "synod"), .init("nonsense", "1")]).last
        == "error FATAL 42704 unrecognized configuration parameter \"nonsense\"")
    #expect(
      start([.init("user", "synod"), .init("database", "synod"), .init("replication", "true")]).last?.hasPrefix(
        "error FATAL 0A000") == true)
  }

  /// What frameworks do before anything else: ask the database `postgres` for their own, or make it.
  @Test func findsTheDatabaseThatFrameworksMake() throws {
    let server = try TestServer()
    let tools = TestClient(server.services)
    let answer = tools.say {
      $0.startup(StartupMessage(parameters: [.init("user", "synod"), .init("database", "postgres")]))
    }
    #expect(answer.last == "ready I")
    #expect(try tools.query("SELECT datname FROM pg_database WHERE datname = 'synod'").contains("row synod"))
    let made = try tools.query("CREATE DATABASE synod ENCODING = 'unicode'")
    #expect(made.contains("error ERROR 42P04 database \"synod\" already exists"))
    #expect(try tools.query("CREATE DATABASE other").contains("error ERROR 0A000 CREATE DATABASE is not supported"))
    #expect(try tools.query("DROP DATABASE IF EXISTS other").contains("done DROP DATABASE"))
    #expect(try tools.query("DROP DATABASE other").contains("error ERROR 3D000 database \"other\" does not exist"))
    let refused = try tools.query("DROP DATABASE synod")
    #expect(refused.contains("error ERROR 55006 cannot drop the currently open database"))
  }

  /// What is set for all roles, for one, and by the client itself: the later wins.
  @Test func sessionsBeginWithWhatIsSetForThem() throws {
    let server = try TestServer()
    let owner = try server.client()
    #expect(try owner.query("ALTER DATABASE synod SET work_mem = '1MB'").contains("done ALTER DATABASE"))
    #expect(try owner.query("ALTER ROLE ALL SET lock_timeout = '3s'").contains("done ALTER ROLE"))
    _ = try owner.query("CREATE ROLE joe LOGIN; ALTER ROLE joe SET lock_timeout = '5s'")
    func ask(_ user: String, options: String = "") throws -> [String] {
      let client = TestClient(server.services)
      let words = [("user", user), ("database", "synod"), ("options", options)]
      let answer = client.say {
        $0.startup(StartupMessage(parameters: words.map { StartupMessage.Parameter($0.0, $0.1) }))
      }
      guard answer.last == "ready I" else { return answer }
      return try client.query("SHOW work_mem; SHOW lock_timeout").filter { $0.hasPrefix("row") }
    }
    #expect(try ask("synod") == ["row 1MB", "row 3s"])
    #expect(try ask("joe") == ["row 1MB", "row 5s"])
    #expect(try ask("joe", options: "-c work_mem=2MB") == ["row 2MB", "row 5s"])
    // What a superuser alone may set nobody gets by asking at the start, or for his own role.
    let refused = try ask("joe", options: "-c session_replication_role=replica")
    #expect(refused.contains { $0.contains("42501 permission denied to set parameter") })
    #expect(try owner.query("ALTER DATABASE other SET work_mem = '1MB'").contains { $0.contains("3D000") })
    _ = try owner.query("ALTER DATABASE synod RESET ALL")
    #expect(try ask("synod") == ["row 256MB", "row 0"])
  }

  @Test func errorsCarryTheirFieldsAndFailTheBlock() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY)")
    #expect(
      try client.query("BEGIN; INSERT INTO t VALUES (1); SELECT 1/0; SELECT 2") == [
        "done BEGIN", "done INSERT 0 1", "error ERROR 22012 division by zero", "ready E",
      ])
    #expect(try client.query("SELECT 1").first?.hasPrefix("error ERROR 25P02") == true)
    #expect(try client.query("COMMIT") == ["done ROLLBACK", "ready I"])
    #expect(try client.query("SELECT count(*) FROM t").contains("row 0"))
    #expect(try client.query("COMMIT").first == "notice WARNING 25P01 there is no transaction in progress")
  }

  @Test func preparedStatementsInBothFormats() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1, $2)"))
      $0.describe(.statement("i"))
      try $0.bind(portal: "", statement: "i", parameters: [Array("7".utf8), nil])
      $0.execute(portal: "")
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "parameters [23, 25]", "noData", "bindComplete", "done INSERT 0 1", "ready I",
      ])
    let rows = try client.say {
      try $0.parse(ParseMessage(name: "", query: "SELECT id, v, id::int8 FROM t WHERE id = $1"))
      try $0.bind(
        portal: "p", statement: "", parameterFormats: [.binary], parameters: [[0, 0, 0, 7]], resultFormats: [.binary])
      $0.describe(.portal("p"))
      $0.execute(portal: "p")
      $0.sync()
    }
    #expect(
      rows == [
        "parseComplete", "bindComplete", "columns id:23b v:25b id:20b",
        "row x00000007|NULL|x0000000000000007", "done SELECT 1", "ready I",
      ])
  }

  @Test func portalsAreReadInPieces() throws {
    let client = try TestServer().client()
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "", query: "SELECT g FROM generate_series(1, 5) g"))
      try $0.bind(portal: "p", statement: "", parameters: [])
      $0.execute(portal: "p", rowLimit: 2)
      $0.execute(portal: "p", rowLimit: 2)
      $0.execute(portal: "p", rowLimit: 2)
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "bindComplete", "row 1", "row 2", "portalSuspended", "row 3", "row 4", "portalSuspended",
        "row 5", "done SELECT 1", "ready I",
      ])
  }

  @Test func binaryCursorsSendBinary() throws {
    let client = try TestServer().client()
    let lines = try client.query("DECLARE c BINARY CURSOR FOR SELECT 1094861636; FETCH c; SELECT 7")
    let bound = try client.query("SELECT 'ABCD'; SELECT 7")
    #expect(lines.filter { $0.hasPrefix("row") } == bound.filter { $0.hasPrefix("row") })
  }

  /// As libpq works with large objects: functions by the numbers that it finds in pg_proc.
  @Test func functionsAreCalledByNumber() throws {
    let client = try TestServer().client()
    func call(_ number: UInt32, _ arguments: [UInt8]?...) throws -> [String] {
      try client.say { try $0.functionCall(number, arguments) }
    }
    let found = try client.query(
      """
      SELECT string_agg(oid::text, ' ' ORDER BY proname) FROM pg_proc
      WHERE proname IN ('lo_create', 'lo_open', 'loread', 'lowrite')
      """)
    #expect(found.contains("row 715 952 954 955"))
    #expect(try call(715, [0, 0, 0xea, 0x60]) == ["answer x0000ea60", "ready I"])
    // Descriptors end with their transaction.
    #expect(try call(952, [0, 0, 0xea, 0x60], [0, 6, 0, 0]) == ["answer x00000000", "ready I"])
    #expect(try call(955, [0, 0, 0, 0], [65]).first == "error ERROR 42704 invalid large-object descriptor: 0")
    _ = try client.query("BEGIN")
    #expect(try call(952, [0, 0, 0xea, 0x60], [0, 6, 0, 0]) == ["answer x00000000", "ready T"])
    #expect(try call(955, [0, 0, 0, 0], Array("hello".utf8)) == ["answer x00000005", "ready T"])
    _ = try client.query("COMMIT")
    #expect(try client.query("SELECT lo_get(60000)").contains("row \\x68656c6c6f"))
    // Any function can be called so, strict ones with null, and errors leave the session as others do.
    #expect(try call(870, Array("ABC".utf8)) == ["answer abc", "ready I"])
    #expect(try call(870, nil) == ["answer NULL", "ready I"])
    #expect(try call(1).first == "error ERROR 42883 function with OID 1 does not exist")
    #expect(try call(870).first?.hasPrefix("error ERROR 08P01") == true)
  }

  @Test func aPipelineIsOneTransactionUpToSync() throws {
    let server = try TestServer()
    let client = try server.client()
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY)")
    let lines = try client.say {
      try $0.parse(ParseMessage(name: "i", query: "INSERT INTO t VALUES ($1)"))
      for value in ["1", "2", "1", "3"] {
        try $0.bind(portal: "", statement: "i", parameters: [Array(value.utf8)])
        $0.execute(portal: "")
      }
      $0.sync()
    }
    #expect(
      lines == [
        "parseComplete", "bindComplete", "done INSERT 0 1", "bindComplete", "done INSERT 0 1", "bindComplete",
        "error ERROR 23505 duplicate key value violates unique constraint \"t_pkey\"", "ready I",
      ])
    #expect(try client.query("SELECT count(*) FROM t").contains("row 0"))
    // Two pipelines in one piece are two transactions.
    let two = try client.say {
      for value in ["4", "4", "5"] {
        try $0.bind(portal: "", statement: "i", parameters: [Array(value.utf8)])
        $0.execute(portal: "")
        $0.sync()
      }
    }
    // Each Sync is answered by itself.
    var all = two
    while all.filter({ $0.hasPrefix("ready") }).count < 3 { all += client.hear() }
    #expect(all.filter { $0.hasPrefix("done") || $0.hasPrefix("error") }.count == 3)
    #expect(try client.query("SELECT count(*) FROM t").contains("row 2"))
  }

  @Test func commitsWaitForTheLogAndAreVisibleAfterwards() throws {
    let server = try TestServer()
    let (one, two) = (try server.client(), try server.client())
    _ = try one.query("CREATE TABLE t (id int PRIMARY KEY)")
    #expect(try one.query("BEGIN; INSERT INTO t VALUES (1)") == ["done BEGIN", "done INSERT 0 1", "ready T"])
    #expect(try two.query("SELECT count(*) FROM t").contains("row 0"))
    #expect(try one.query("COMMIT") == ["done COMMIT", "ready I"])
    #expect(try two.query("SELECT count(*) FROM t").contains("row 1"))
    #expect(try one.query("INSERT INTO t VALUES (2); INSERT INTO t VALUES (3)").count == 3)
    #expect(try two.query("SELECT count(*) FROM t").contains("row 3"))
  }

  /// The data say where they end, and so does a message of its own: that may come while the commit is waited for, and must not
  /// be taken for one that answers the COPY.
  @Test func copyTakesItsLastMessageBeforeItCommits() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY)")
    func piece(_ write: (inout WireBuffer) throws -> Void) rethrows -> [UInt8] {
      var pen = WireBuffer()
      try write(&pen)
      return pen.array
    }
    client.stream.later = [try piece { try $0.data("1\n2\n\\.\n") }, piece { $0.copyDone() }]
    let copy = try piece { try $0.query("COPY t FROM STDIN") }
    client.connection.received(copy.span.bytes)
    #expect(client.stream.later.isEmpty)
    #expect(client.hear().suffix(2) == ["done COPY 2", "ready I"])
    #expect(try client.query("SELECT count(*) FROM t").contains("row 2"))
  }

  @Test(arguments: [false, true]) func copyMayFailBehindItsLastRow(isCancelled: Bool) throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TABLE t (id int)")
    var pen = WireBuffer()
    try pen.data("1\n\\.\n")
    let rows = pen.array
    pen.removeAll()
    if !isCancelled { pen.copyFail("no") }
    client.stream.later = [rows, pen.array]
    client.stream.whileWaiting = { [unowned client] in
      if isCancelled, client.stream.later.count == 1 { client.connection.cancelStatement() }
    }
    let told = try client.query("COPY t FROM STDIN")
    #expect(told.count == 3 && told[1].hasPrefix("error ERROR 57014"), "\(told)")
    #expect(try client.query("SELECT count(*) FROM t").contains("row 0"))
  }

  @Test func copyInTakesWhatComes() throws {
    let client = try TestServer().client()
    _ = try client.query("CREATE TABLE t (id int PRIMARY KEY, v text)")
    func piece(_ write: (inout WireBuffer) throws -> Void) rethrows -> [UInt8] {
      var pen = WireBuffer()
      try write(&pen)
      return pen.array
    }
    client.stream.later = [
      try piece { try $0.data("1\ta\n2") },
      try piece {
        try $0.data("\t\\N\n")
        $0.copyDone()
      },
    ]
    #expect(try client.query("COPY t FROM STDIN").suffix(2) == ["done COPY 2", "ready I"])
    let out = try client.query("COPY t TO STDOUT")
    #expect(
      out.dropFirst() == ["data 1\ta\\n", "data 2\t\\N\\n", "copyDone", "done COPY 2", "ready I"], "\(out)")
    client.stream.later = [piece { $0.copyFail("no more") }]
    #expect(
      try client.query("COPY t FROM STDIN").suffix(2) == [
        "error ERROR 57014 COPY from stdin failed: no more", "ready I",
      ])
    // An error in the middle: what is left of the data is dropped.
    client.stream.later = [
      try piece { try $0.data("x\ty\n") }
    ]
    #expect(try client.query("COPY t FROM STDIN").contains { $0.hasPrefix("error ERROR 22P02") })
    let rest = try client.say {
      try $0.data("3\tc\n")
      $0.copyDone()
      try $0.query("SELECT count(*) FROM t")
    }
    #expect(rest.contains("row 2"))
  }

  @Test func clientsTalkInOtherCharacterSets() throws {
    let client = try TestServer().client(["client_encoding": "shift_jis"])
    let characters = try #require(ClientCharacters("SJIS"))
    func query(_ text: String) throws -> [String] {
      try client.say { session in
        session.characters = characters
        defer { session.characters = nil }
        try session.query(text)
      }
    }
    // The second byte of this character is a backslash.
    #expect(try query("SELECT '表', 1").contains("row x955c|1"))
    #expect(try query("SELECT chr(9829)").contains { $0.hasPrefix("error ERROR 22P05") })
    _ = try query("CREATE TABLE t (v text)")
    // A character comes in two pieces.
    let halves: [[UInt8]] = [[0x95], [0x5c, 0x0a]]
    client.stream.later = try halves.map { half in
      var pen = WireBuffer()
      try pen.copyData(half.span.bytes)
      if half != halves[0] { pen.copyDone() }
      return pen.array
    }
    #expect(try query("COPY t FROM STDIN").suffix(2) == ["done COPY 1", "ready I"])
    #expect(try query("SELECT v = '表' FROM t").contains("row t"))
    #expect(try query("COPY t TO STDOUT").contains("data x955c0a"))
    // 0xC9BD, which as UTF-8 is another letter.
    #expect(try query("COPY t TO STDOUT (ENCODING 'EUC_JP')").contains("data ɽ\\n"))
    #expect(try query("COPY t TO STDOUT (ENCODING 'UTF8')").contains("data 表\\n"))
    #expect(try query("SET client_encoding TO 'UNICODE'").contains("parameter client_encoding=UNICODE"))
    #expect(try client.query("SELECT '表'").contains("row 表"))
  }

  @Test func limitsOfConnections() throws {
    var options = ServingOptions()
    options.maximumConnections = 3
    options.superuserReservedConnections = 1
    let server = try TestServer(options)
    let first = try server.client()
    _ = try first.query("CREATE ROLE app LOGIN; CREATE ROLE shut")
    let second = try server.client(user: "app")
    let third = TestClient(server.services)
    func start(_ client: TestClient, _ user: String) -> [String] {
      client.say { $0.startup(StartupMessage(parameters: [.init("user", user), .init("database", "synod")])) }
    }
    #expect(
      start(third, "app").last == "error FATAL 53300 remaining connection slots are reserved for superusers")
    let fourth = TestClient(server.services)
    #expect(start(fourth, "synod").last == "ready I")
    #expect(start(TestClient(server.services), "synod").last == "error FATAL 53300 sorry, too many clients already")
    #expect(
      start(TestClient(server.services), "shut").last == "error FATAL 28000 role \"shut\" is not permitted to log in")
    _ = second.say(awaitsReady: false) { $0.terminate() }
    #expect(second.stream.isClosed)
    #expect(start(TestClient(server.services), "synod").last == "ready I")
  }

  @Test func passwordsByScram() throws {
    var options = ServingOptions()
    options.authentication = .scram
    let server = try TestServer(options)
    let session = try server.database.makeSession()
    try session.execute("CREATE ROLE app LOGIN PASSWORD 'secret'")
    func logIn(_ user: String, _ password: String) throws -> String? {
      let client = TestClient(server.services)
      let asked = client.say(awaitsReady: false) {
        $0.startup(StartupMessage(parameters: [.init("user", user), .init("database", "synod")]))
      }
      guard asked == ["authentication(Wire.AuthenticationRequest.sasl([\"SCRAM-SHA-256\"]))"] else { return asked.last }
      return try client.scram(password)
    }
    #expect(try logIn("app", "secret") == "ready I")
    #expect(try logIn("app", "wrong") == "error FATAL 28P01 password authentication failed for user \"app\"")
    #expect(try logIn("nobody", "secret") == "error FATAL 28P01 password authentication failed for user \"nobody\"")
  }

  @Test func cancelNeedsTheRightKey() throws {
    let server = try TestServer()
    let client = try server.client()
    let key = try #require(client.key)
    // Nothing runs: nothing happens, with either key.
    for other in [key, CancelKey(process: key.process, secret: [1, 2, 3, 4])] {
      _ = TestClient(server.services).say(awaitsReady: false) { $0.cancelRequest(other) }
    }
    #expect(try client.query("SELECT 1").contains("row 1"))
  }

  @Test func termination() throws {
    let server = try TestServer()
    let client = try server.client()
    let other = try server.client()
    client.connection.terminate(
      WireReport(severity: .fatal, sqlState: "57P01", message: "go"), now: false)
    #expect(client.hear() == ["error FATAL 57P01 go"])
    #expect(client.stream.isClosed)
    #expect(try other.query("SELECT 1").contains("row 1"))
    #expect(server.services.registry.count == 1)
  }

  @Test func garbageEndsOneConnection() throws {
    let server = try TestServer()
    let good = try server.client()
    for bytes: [UInt8] in [
      Array("GET / HTTP/1.1\r\n\r\n".utf8), [0, 0, 0, 4], [0xFF, 0xFF, 0xFF, 0xFF, 1], Array(repeating: 0, count: 64),
    ] {
      let client = TestClient(server.services)
      client.connection.received(bytes.span.bytes)
      #expect(client.stream.isClosed, "\(bytes)")
    }
    let inside = try server.client()
    let unknown = [UInt8(ascii: "!"), 0, 0, 0, 4]
    inside.connection.received(unknown.span.bytes)
    #expect(inside.stream.isClosed)
    let long = try server.client()
    let huge = [UInt8(ascii: "Q"), 0x7F, 0, 0, 0]
    long.connection.received(huge.span.bytes)
    #expect(long.stream.isClosed)
    #expect(try good.query("SELECT 1").contains("row 1"))
    #expect(server.services.registry.count == 1)
  }

  @Test(arguments: [
    ("idle_in_transaction_session_timeout", "BEGIN", "COMMIT"), ("idle_session_timeout", "SELECT", "BEGIN"),
  ])
  func aTimerDoesNotEndWhoIsHeardFrom(_ setting: String, _ first: String, _ second: String) throws {
    let client = try TestServer().client()
    _ = try client.query("SET \(setting) = 1; \(first)")
    // The timer looks until the time has passed, beside the turn that has the next statement.
    while let timer = client.stream.timers.popLast() { timer() }
    #expect(try client.query(second).first == "done \(second)")
    client.stream.settle { true }
    #expect(!client.stream.isClosed)
  }

  @Test(arguments: [
    ("RELEASE s; SAVEPOINT t; ROLLBACK TO t", "row 1|2"), ("ROLLBACK TO s", "error ERROR 34000"),
    ("CLOSE ALL", "error ERROR 34000"),
    ("DEALLOCATE a; PREPARE a AS SELECT 3, 4", "row 3|4"), ("DEALLOCATE a; PREPARE a AS SELECT 3", "error ERROR 0A000"),
    ("DO $$ DECLARE c refcursor = 'p'; BEGIN CLOSE c; END $$", "error ERROR 34000"),
    ("DECLARE p CURSOR FOR SELECT", "error ERROR 42P03"),
    ("DO $$ DECLARE c refcursor = 'p'; BEGIN OPEN c FOR SELECT 1; END $$", "error ERROR 42P03"),
  ])
  func statementsComeBetweenBindAndExecute(_ between: String, _ expected: String) throws {
    let client = try TestServer().client()
    _ = try client.query("BEGIN; PREPARE a AS SELECT 1, 2; SAVEPOINT s")
    _ = try client.say {
      try $0.parse(ParseMessage(name: "", query: "EXECUTE a"))
      try $0.bind(portal: "p", statement: "", parameters: [])
      $0.sync()
    }
    var told = try client.query(between)
    told += client.say {
      $0.execute(portal: "p")
      $0.sync()
    }
    #expect(told.first { $0.hasPrefix("row") || $0.hasPrefix("error") }?.hasPrefix(expected) == true, "\(told)")
  }

  @Test(arguments: ["CLOSE p", "DO $$ DECLARE c refcursor = 'p'; BEGIN CLOSE c; END $$"])
  func aPortalDoesNotCloseItself(_ query: String) throws {
    let told = try TestServer().client().say {
      try $0.parse(ParseMessage(name: "", query: query))
      try $0.bind(portal: "p", statement: "", parameters: [])
      $0.execute(portal: "p")
      $0.sync()
    }
    #expect(told.contains { $0.hasPrefix("error ERROR 24000") }, "\(told)")
  }

  @Test(arguments: [("SELECT 1", true, true), ("SET work_mem = 100", false, true), ("ROLLBACK", false, false)])
  func anAbortedTransactionRefusesEarly(_ query: String, describing: Bool, binding: Bool) throws {
    let client = try TestServer().client()
    _ = try client.say {
      try $0.parse(ParseMessage(name: "s", query: query))
      $0.sync()
    }
    _ = try client.query("BEGIN; SELECT 1 / 0")
    let described = client.say {
      $0.describe(.statement("s"))
      $0.sync()
    }
    let bound = try client.say {
      try $0.bind(portal: "", statement: "s", parameters: [])
      $0.sync()
    }
    #expect([described, bound].map { $0.first?.hasPrefix("error ERROR 25P02") } == [describing, binding])
  }

  @Test func timersOfTwoLimitsDoNotPileUp() throws {
    let client = try TestServer().client(["statement_timeout": "30s", "idle_session_timeout": "2d"])
    for _ in 0..<10 {
      _ = try client.query("SELECT")
      for timer in exchange(&client.stream.timers, with: []) { timer() }
      #expect(client.stream.timers.count == 1)
    }
  }

  @Test func aParseIsTimed() throws {
    let client = try TestServer().client(["statement_timeout": "1d"])
    // The limit of the login has its timer under way.
    for timer in exchange(&client.stream.timers, with: []) { timer() }
    try #require(client.stream.timers.isEmpty)
    _ = try client.say(awaitsReady: false) { try $0.parse(ParseMessage(name: "", query: "SELECT")) }
    #expect(client.stream.timers.count == 1)
  }

  @Test func aLateSyncIsAwaitedAndCanBeCancelled() throws {
    let client = try TestServer().client()
    let made = try client.query(
      """
      CREATE TABLE t ();
      CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN RAISE NOTICE ''now''; PERFORM pg_sleep(5); RETURN NULL; END';
      CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION f();
      SET idle_session_timeout = 1
      """)
    try #require(made.contains("done SET"))
    let inserted = try client.say(awaitsReady: false) {
      try $0.parse(ParseMessage(name: "", query: "INSERT INTO t DEFAULT VALUES"))
      try $0.bind(portal: "", statement: "", parameters: [])
      $0.execute(portal: "")
    }
    try #require(inserted == ["parseComplete", "bindComplete", "done INSERT 0 1"])
    while let timer = client.stream.timers.popLast() { timer() }
    client.stream.settle { true }
    client.stream.whenSending = { [unowned client] in client.connection.cancelStatement() }
    #expect(
      client.say { $0.sync() }.suffix(2) == ["error ERROR 57014 canceling statement due to user request", "ready I"])
  }

  @Test func idleLimits() throws {
    let server = try TestServer()
    let client = try server.client()
    _ = try client.query("SET idle_in_transaction_session_timeout = 1")
    client.stream.timers = []
    #expect(try client.query("BEGIN").last == "ready T")
    #expect(!client.stream.timers.isEmpty)
    // The timer looks until the time has passed.
    var turns = 0
    while !client.stream.isClosed, turns < 100_000 {
      let timers = client.stream.timers
      client.stream.timers = []
      for body in timers { body() }
      client.stream.settle { true }
      turns += 1
    }
    #expect(client.hear() == ["error FATAL 25P03 terminating connection due to idle-in-transaction timeout"])
  }
}

extension WireBuffer {
  /// COPY data of a text.
  mutating func data(_ text: String) throws {
    let bytes = Array(text.utf8)
    try copyData(bytes.span.bytes)
  }
}
