import Foundation
import Platform
import Replication
import Simulation
import Synod
import TestSupport
import Testing

/// Sequences hand out numbers that were reserved ahead. No number comes twice, whatever happens; none is skipped when
/// nothing does.
@Suite struct SequenceTests {
  private func next(_ database: Database, _ sequence: String = "s") throws -> Int64 {
    let row = try #require(try database.query("SELECT nextval('\(sequence)')").rows.first)
    return try #require(Int64(row[0].text ?? ""))
  }

  @Test func nothingIsSkippedOverACleanClose() throws {
    let path = NSTemporaryDirectory() + "synod-sequence-\(UInt64.random(in: 0 ... .max))"
    defer { try? FileManager.default.removeItem(atPath: path) }
    var found: [[Int64]] = []
    for round in 0..<4 {
      let database = try Database.open(at: path)
      if round == 0 {
        try database.execute("CREATE SEQUENCE s")
        try database.execute("CREATE SEQUENCE down INCREMENT BY -2 MINVALUE -9 MAXVALUE -1 CYCLE")
        try database.execute("CREATE TABLE t (id serial PRIMARY KEY)")
      }
      for _ in 0..<2 { try database.execute("INSERT INTO t DEFAULT VALUES") }
      found.append([try next(database), try next(database), try next(database, "down"), try next(database, "down")])
      try database.close()
    }
    #expect(found == [[1, 2, -1, -3], [3, 4, -5, -7], [5, 6, -9, -1], [7, 8, -3, -5]])
    let database = try Database.open(at: path)
    #expect(try database.query("SELECT count(*), max(id) FROM t").rows.first?[1] == 8)
    try database.close()
  }

  /// What a client has been shown stays given out, even if nothing was written with it.
  @Test func noNumberComesTwiceAfterAPowerCut() throws {
    let whole = SimulatedDisk(seed: 1)
    func work(_ database: Database) -> (numbers: [Int64], set: Int64) {
      var numbers: [Int64] = []
      var set: Int64 = 0
      do {
        for round in 0..<40 {
          numbers.append(try next(database))
          if round % 10 == 9 {
            _ = try database.query("SELECT setval('other', \(round))")
            set = Int64(round)
          }
        }
      } catch {}
      return (numbers, set)
    }
    func open(_ disk: SimulatedDisk) throws -> Database {
      let database = try Workload.open(disk)
      try database.execute("CREATE SEQUENCE IF NOT EXISTS s")
      try database.execute("CREATE SEQUENCE IF NOT EXISTS other")
      return database
    }
    let first = try open(whole)
    let start = whole.operationCount
    #expect(work(first).numbers.count == 40)
    var cuts = 0
    for operation in start...whole.operationCount + 1 {
      let disk = SimulatedDisk(seed: 1)
      let database = try open(disk)
      disk.crash(atOperation: operation)
      let (numbers, set) = work(database)
      let reopened = try Workload.open(disk.survivor(seed: UInt64(operation)))
      let after = try next(reopened)
      #expect(after > numbers.last ?? 0, "power cut at operation \(operation)")
      #expect(try next(reopened, "other") > set, "power cut at operation \(operation)")
      cuts += 1
    }
    #expect(cuts > 1)
  }

  /// Calls in any order beside a counter, mostly forward, with closings and power cuts between them.
  @Test(arguments: 0..<12 as Range<UInt64>) func setvalCountsAsACounterDoes(_ number: UInt64) throws {
    let seed = Dice.seed(0) + number
    var dice = Dice(seed: seed)
    let step: Int64 = [1, 3, -1, -2][Int(number % 4)]
    var disk = SimulatedDisk(seed: seed)
    var database = try Workload.open(disk)
    try database.execute("CREATE SEQUENCE s INCREMENT \(step) MINVALUE -9000000 MAXVALUE 9000000 START 0")
    var (last, isCalled): (Int64, Bool) = (0, false)
    for turn in 0..<300 {
      let (choice, comment): (Int, Comment) = (dice.below(100), "seed \(seed), turn \(turn)")
      if choice < 4 {
        (last, isCalled) = (last + Int64(dice.below(9) - 4), dice.chance(50))
      } else if choice < 60 {
        (last, isCalled) = (last + step * Int64(1 + dice.below(dice.chance(90) ? 12 : 2000)), true)
      }
      if choice < 60 {
        _ = try database.query("SELECT setval('s', \(last), \(isCalled))")
      } else if choice < 62 {
        try database.close()
        database = try Workload.open(disk)
      } else {
        let isCut = choice < 65
        if isCut {
          disk = disk.survivor(seed: seed)
          try? database.close()
          database = try Workload.open(disk)
        }
        let expected = isCalled ? last + step : last
        (last, isCalled) = (try next(database), true)
        try #require((last - expected) % step == 0, comment)
        try #require((0...(isCut ? 1024 : 0)).contains((last - expected) / step), comment)
      }
      let shown = try database.query("SELECT last_value || ' ' || is_called FROM s").rows[0][0].text
      try #require(shown == "\(last) \(isCalled)", comment)
    }
    try database.close()
  }

  @Test func nothingIsSkippedAmongManySessions() throws {
    let database = try Workload.open(SimulatedDisk(seed: 1))
    try database.execute("CREATE SEQUENCE s")
    DispatchQueue.concurrentPerform(iterations: 8) { _ in
      _ = try? database.query("SELECT count(nextval('s')) FROM generate_series(1, 50000)")
    }
    #expect(try next(database) == 400_001)
    try database.close()
  }

  @Test func onlyAHabitOfSetvalTakesReservedNumbers() throws {
    let disk = SimulatedDisk(seed: 1)
    let database = try Workload.open(disk)
    func version() throws -> Int {
      try #require(Int(try database.query("SELECT synod_snapshot_version()").rows[0][0].text ?? ""))
    }
    try database.execute("CREATE SEQUENCE s; CREATE SEQUENCE once; CREATE SEQUENCE high START \(Int64.max - 49)")
    let before = try version()
    _ = try database.query("SELECT setval('s', nextval('s') + 2) FROM generate_series(1, 1000)")
    #expect(try version() - before < 200)
    _ = try database.query("SELECT setval('high', nextval('high') + 1) FROM generate_series(1, 25)")
    #expect(throws: (any Error).self) { try next(database, "high") }
    _ = try database.query("SELECT setval('once', nextval('once') + 2), setval('s', 3000)")
    let reopened = try Workload.open(disk.survivor(seed: 1))
    #expect(try [next(reopened, "once"), next(reopened)] == [4, 3001])
  }

  /// Leaders come and go, in order and not, while numbers are taken.
  @Test func noNumberComesTwiceUnderSeveralLeaders() throws {
    let cluster = try TestCluster(seed: 5)
    defer { cluster.close() }
    try cluster.startAll()
    try #require(cluster.databases[try cluster.leader()]).execute("CREATE SEQUENCE s")
    var numbers: [Int64] = []
    for round in 0..<6 {
      let node = try cluster.leader()
      let leader = try #require(cluster.databases[node])
      for _ in 0..<3 { if let number = try? next(leader) { numbers.append(number) } }
      if round % 3 == 2 {
        try cluster.stop(node)
        _ = try cluster.leader()
        try cluster.start(node)
      } else if let replication = leader.replication {
        leader.settle()
        let other = try #require(replication.peers.max { $0.matched < $1.matched })
        _ = replication.transferLeadership(to: other.node)
        while replication.status.takesCommits { usleep(1_000) }
      }
    }
    #expect(numbers == numbers.sorted() && Set(numbers).count == numbers.count, "\(numbers)")
    // Two are handed over in order before the first is lost.
    #expect(numbers.prefix(9) == [1, 2, 3, 4, 5, 6, 7, 8, 9], "\(numbers)")
  }
}
