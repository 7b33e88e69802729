import Encoding
import Log
import Platform
import Simulation
import Testing

/// Segments go oldest first: with a gap between them the log would not open. A full file system may refuse even that.
@Suite struct GivingBackTests {
  private static let recordCount = 30

  private func filled(_ disk: SimulatedDisk) throws -> Log {
    let log = try Log.open(dbPath, disk: disk, options: smallOptions())
    var writer = TestWriter(log)
    for number in 1...Self.recordCount { try writer.append([[UInt8(number)]]) }
    return log
  }

  private func segmentCount(_ disk: SimulatedDisk) -> Int { disk.paths.count { $0.hasSuffix(".log") } }

  @Test(arguments: [false, true]) func aRefusalLeavesNoGap(isLasting: Bool) throws {
    let through = Slot(UInt64(Self.recordCount) - 1)
    let whole = SimulatedDisk(seed: 1)
    let rehearsed = try filled(whole)
    whole.setTracing(true)
    try rehearsed.truncate(through: through)
    let steps = whole.trace.filter(\.changesSomething)
    #expect(steps.contains { $0.kind == .rename } && steps.contains { $0.kind == .remove })
    for step in steps {
      let disk = SimulatedDisk(seed: 1)
      let log = try filled(disk)
      var faults = DiskFaults()
      faults.plan = { next in
        let isRefused = isLasting ? next.index >= step.index && next.path == step.path : next == step
        return isRefused && next.changesSomething ? .error(.noSpace) : nil
      }
      disk.setFaults(faults)
      for _ in 0..<3 {
        try? log.truncate(through: through)
        for seed in 1...4 as ClosedRange<UInt64> {
          let kept = try withLog(disk.survivor(seed: seed)) { try contents($0) }
          #expect(kept[UInt64(Self.recordCount)] == [UInt8(Self.recordCount)], "\(step), seed \(seed)")
        }
      }
      disk.setFaults(.none)
      try log.truncate(through: through)
      #expect(segmentCount(disk) == segmentCount(whole), "\(step)")
    }
  }
}
