import Platform
import Simulation
import Synod
import Testing

/// A database that has filled its disk gets out of it by itself.
@Suite struct FullDiskTests {
  private static let insert = """
    INSERT INTO t (v) SELECT (SELECT string_agg(sha512((random() + g + i)::text::bytea), '') FROM generate_series(1, 16) i)
    FROM generate_series(1, 100) g
    """

  /// Inserts until that is refused; returns how many rows were taken.
  private func fill(_ database: Database) throws -> Int64 {
    var rows: Int64 = 0
    while true {
      do { try database.execute(Self.insert) } catch {
        try #require((error as any Error as? DatabaseError)?.sqlState == "53100", "\(error)")
        return rows
      }
      rows += 100
    }
  }

  @Test(arguments: ["DROP TABLE t", "TRUNCATE t", "DELETE FROM t WHERE id % 3 > 0"])
  func spaceComesBack(after statement: String) throws {
    let disk = SimulatedDisk(seed: 1, capacitySizeBytes: 24 << 20)
    func open() throws -> Database {
      try Database.open(at: "/db", DatabaseOptions(), disk: disk, clock: LinuxClock(), tuning: CoreTuning())
    }
    let create = "CREATE TABLE IF NOT EXISTS t (id serial PRIMARY KEY, v bytea)"
    var database = try open()
    defer { try? database.close() }
    try database.execute(create)
    let rows = try fill(database)
    #expect(rows > 8000, "a third of the disk holds rows")
    try database.close()
    database = try open()
    #expect(try database.query("SELECT count(*) FROM t").rows[0][0] == .int(rows))
    _ = try fill(database)
    for next in [statement, "VACUUM FULL", create] { try database.execute(next) }
    #expect(try fill(database) > rows / 4)
  }
}
