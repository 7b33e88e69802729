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

  /// A log that stays large is only space. A disk that fails is reported.
  @Test(arguments: [DiskError.Kind.noSpace, .io]) func aFailureToGiveBackLosesNothing(_ kind: DiskError.Kind) throws {
    let whole = SimulatedDisk(seed: 1)
    let rehearsed = try filled(whole, commits: 120)
    whole.setTracing(true)
    try rehearsed.close()
    let shrinking = whole.trace.filter { step in
      step.changesSomething
        && (step.path.contains("filling-") || step.kind == .remove && step.path.hasPrefix("/db/log/"))
    }
    #expect(shrinking.count > 5)
    for step in shrinking {
      let disk = SimulatedDisk(seed: 1)
      let database = try filled(disk, commits: 120)
      var faults = DiskFaults()
      faults.plan = { $0 == step ? .error(kind) : nil }
      disk.setFaults(faults)
      do { try database.close() } catch { #expect(kind == .io, "\(step): \(error)") }
      let survivor = disk.survivor(seed: 1)
      #expect(try LogVerification.verify("/db", disk: survivor).allSatisfy(\.isHarmless), "\(step)")
      #expect(try Workload.contents(try Workload.open(survivor)) == contents(commits: 120), "\(step)")
    }
  }

  @Test func whatASlotNeedsStays() throws {
    let disk = SimulatedDisk(seed: 1)
    try filled(disk, commits: 120, first: "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").close()
    #expect(logSizeBytes(disk) > 120 * 4096)
  }
}
