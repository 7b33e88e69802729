import Encoding
import Log
import Platform
import Simulation
import Testing

/// A program that embeds the database may have too many files open for a while.
@Suite struct DescriptorTests {
  private func refusing(_ kinds: Set<DiskOperation.Kind>, from index: Int = 0) -> DiskFaults {
    var faults = DiskFaults()
    faults.plan = { $0.index >= index && kinds.contains($0.kind) ? .error(.tooManyFiles) : nil }
    return faults
  }

  private func begun(_ disk: SimulatedDisk) throws -> TestWriter {
    var writer = TestWriter(try Log.open(dbPath, disk: disk, options: smallOptions(first: 6 * 4096)))
    for _ in 0..<4 { try writer.append([[1]]) }
    return writer
  }

  /// From whichever step on. With one descriptor left, a file is made, and its directory cannot be opened beside it.
  @Test(arguments: [[.open, .create, .syncDirectory], [.syncDirectory], [.open]] as [Set<DiskOperation.Kind>])
  func theLogGoesOnAfterwards(refused: Set<DiskOperation.Kind>) throws {
    let whole = SimulatedDisk(seed: 1)
    let rehearsed = try begun(whole)
    whole.setTracing(true)
    try rehearsed.log.makeRoom(100_000)
    let steps = whole.trace.filter { refused.contains($0.kind) }
    #expect(!steps.isEmpty)
    for step in steps {
      let disk = SimulatedDisk(seed: 1)
      var writer = try begun(disk)
      disk.setFaults(refusing(refused, from: step.index))
      for _ in 0..<5 {
        let error = #expect(throws: LogError.self) { try writer.log.makeRoom(100_000) }
        #expect(error?.isPassing == true, "\(step)")
        #expect(disk.paths.count <= whole.paths.count, "\(step): attempts leave files behind")
      }
      #expect(try withLog(disk.survivor(seed: 1)) { try contents($0).count } == 4, "\(step)")
      disk.setFaults(.none)
      for _ in 0..<12 { try writer.append([[2]]) }
      #expect(try withLog(disk.survivor(seed: 1)) { try contents($0).count } == 16, "\(step)")
    }
  }

  /// As a cluster's node does it, which asks for no room before.
  @Test func aFrameIsGivenAgain() throws {
    let disk = SimulatedDisk(seed: 1)
    var writer = try begun(disk)
    disk.setFaults(refusing([.open, .create, .syncDirectory]))
    var random = SeededRandomness(seed: 1)
    let payload = (0..<50_000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    writer.frame.removeAll()
    let slot = writer.add(payload, after: writer.log.state.last).slot
    let error = #expect(throws: LogError.self) { try writer.log.write(writer.frame) }
    #expect(error?.isPassing == true)
    disk.setFaults(.none)
    try writer.log.write(writer.frame)
    #expect(try withLog(disk.survivor(seed: 1)) { try contents($0)[slot.rawValue] } == payload)
  }

  @Test func roomThatWasPromisedStays() throws {
    let disk = SimulatedDisk(seed: 1)
    var writer = try begun(disk)
    try writer.log.makeRoom(100_000)
    disk.setFaults(refusing([.open, .create, .syncDirectory]))
    disk.setTracing(true)
    for _ in 0..<12 {
      writer.log.maintain()
      try writer.append([[2]])
    }
    #expect(disk.trace.contains { $0.kind == .open && $0.path.hasSuffix("2.log") }, "nobody tried to fill it")
  }

  @Test func aSuperblockThatCannotBeOpenedIsNotCalledDamaged() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try begun(disk).log
    disk.setFaults(refusing([.open]))
    #expect(try log.mendSuperblock() == nil)
  }
}
