import SQL
import Server
import Testing

/// What a session begins with, and whose it stays.
@Suite struct LoginTests {
  private let server: TestServer
  private let admin: TestClient

  init() throws {
    server = try TestServer()
    admin = try server.client()
    _ = try admin.query("CREATE ROLE crew; CREATE ROLE ann LOGIN IN ROLE crew")
  }

  @Test func aSessionMayBeginInAnotherRole() throws {
    #expect(
      try server.client(user: "ann", ["options": "-c role=crew"]).query("SELECT current_user").contains("row crew"))
    #expect(try server.client(user: "ann", ["role": "synod"]).stream.isClosed)
    _ = try admin.query("ALTER ROLE ann SET role = crew")
    let ann = try server.client(user: "ann")
    for (step, user) in [("SELECT", "crew"), ("SET ROLE NONE", "ann"), ("DISCARD ALL", "crew")] {
      _ = try ann.query(step)
      #expect(try ann.query("SELECT current_user").contains("row \(user)"))
    }
    _ = try admin.query("REVOKE crew FROM ann; ALTER DATABASE synod SET server_version FROM CURRENT")
    #expect(try server.client(user: "ann").query("SELECT current_user").contains("row ann"))
  }

  @Test(arguments: [("\"Tenant\", public", "\"Tenant\", public"), ("'a, b'", "a, b")])
  func aStoredPathKeepsItsNames(_ written: String, _ shown: String) throws {
    _ = try admin.query("ALTER ROLE ann SET search_path = \(written)")
    #expect(try server.client(user: "ann").query("SHOW search_path").contains("row \(shown)"))
  }

  @Test func aLimitOnFilesIsNotLifted() throws {
    #expect(try server.client(user: "ann").query("SET temp_file_limit = 5").first == "done SET")
    _ = try admin.query("ALTER DATABASE synod SET temp_file_limit = '1GB'")
    #expect(try server.client(user: "ann").query("SET temp_file_limit = -1").first?.contains("42501") == true)
    #expect(try server.client(user: "ann", ["temp_file_limit": "-1"]).stream.isClosed)
  }

  @Test func aNamesakesReplicationIsNotOnesOwn() throws {
    let ann = try server.client(user: "ann", ["replication": "database"])
    _ = try admin.query("DROP ROLE ann; CREATE ROLE ann LOGIN REPLICATION")
    #expect(try ann.query("IDENTIFY_SYSTEM").first?.contains("28000") == true)
  }

  @Test func aSessionMovesInItsCharacterSet() throws {
    let old = server.services.sql.makeSession()
    try old.setStartup("client_encoding", to: "LATIN1")
    try old.set("app.tenant", to: "Müller")
    let new = try server.client(["client_encoding": "LATIN1"])
    for case .query(let step) in try old.replay() { _ = try new.query(step) }
    #expect(try new.query("SHOW app.tenant").contains("row x4dfc6c6c6572"))
  }
}
