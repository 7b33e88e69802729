import Log
import Platform
import Simulation
import Synod
import Testing

/// A database at rest keeps little log. The smallest segment has 16 KiB here.
@Suite struct ClosingTests {
  private func logSizeBytes(_ disk: SimulatedDisk) -> Int {
    disk.paths.filter { $0.hasPrefix("/db/log/") }.reduce(0) { $0 + (disk.bytes(of: $1)?.count ?? 0) }
  }

  /// A block of the log for each commit.
  private func filled(_ disk: SimulatedDisk, commits: Int, first: String? = nil) throws -> Database {
    let database = try Workload.open(disk)
    if let first { try database.execute(first) }
    for number in 0..<commits { try database.put([UInt8(number)], [UInt8(number)]) }
    return database
  }

  private func contents(commits: Int) -> Workload.Contents {
    Dictionary(uniqueKeysWithValues: (0..<commits).map { ([UInt8($0)], [UInt8($0)]) })
  }

  @Test(arguments: [20, 120]) func aLargeLogIsGivenBack(commits: Int) throws {
    let disk = SimulatedDisk(seed: 1)
    let database = try filled(disk, commits: commits)
    let before = logSizeBytes(disk)
    try database.close()
    #expect(commits == 20 ? logSizeBytes(disk) >= before : logSizeBytes(disk) == 16 << 10)
    let reopened = try Workload.open(disk.survivor(seed: 1))
    #expect(try Workload.contents(reopened) == contents(commits: commits))
    #expect((reopened.statistics.tableBytes > 0) == (commits > 20))
  }

  @Test func aPowerCutMeanwhileLosesNothing() throws {
    let whole = SimulatedDisk(seed: 1)
    let rehearsed = try filled(whole, commits: 120)
    let first = whole.operationCount
    try rehearsed.close()
    for operation in first..<whole.operationCount {
      let disk = SimulatedDisk(seed: 1)
      let database = try filled(disk, commits: 120)
      disk.crash(atOperation: operation)
      try? database.close()
      let survivor = disk.survivor(seed: UInt64(operation))
      let reopened = try Workload.open(survivor)
      #expect(try Workload.contents(reopened) == contents(commits: 120), "operation \(operation)")
      for number in 120..<130 { try reopened.put([UInt8(number)], [UInt8(number)]) }
      try reopened.close()
      #expect(try Workload.contents(try Workload.open(survivor)) == contents(commits: 130), "operation \(operation)")
    }
  }

  @Test func whatASlotNeedsStays() throws {
    let disk = SimulatedDisk(seed: 1)
    try filled(disk, commits: 120, first: "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").close()
    #expect(logSizeBytes(disk) > 120 * 4096)
  }
}
