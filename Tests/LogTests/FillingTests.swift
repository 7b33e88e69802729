import Encoding
import Glibc
import Log
import Platform
import Simulation
import Testing

/// A durable write is quickest where every byte was written before. A segment that was made for a large transaction only has
/// its space, and the transaction's record may be small in the end: the commits that follow are not to pay for that.
///
/// On the real file system, which tells one from the other; where it cannot, there is nothing to see.
@Suite struct FillingTests {
  private let disk = LinuxDisk()

  private func withDirectory(_ body: (String) throws -> Void) throws {
    var template = Array("/tmp/synod-log-XXXXXX".utf8CString)
    let made = template.withUnsafeMutableBufferPointer { mkdtemp($0.baseAddress!) }
    let path = String(cString: try #require(made))
    defer { _ = system("rm -rf \(path)") }
    try body(path)
  }

  /// `isFilled` is asked by the segment's number.
  private func withLog(
    segmentSizeBytes: Int = 64 << 20, _ body: (Log, _ isFilled: (Int) throws -> Bool) throws -> Void
  ) throws {
    try withDirectory { directory in
      var options = LogOptions()
      options.background = false
      options.firstSegmentSizeBytes = 80 * 4096
      options.segmentSizeBytes = segmentSizeBytes
      let log = try Log.open(directory + "/db", disk: disk, options: options)
      defer { try? log.close() }
      try body(log) { number in
        let file = try disk.open("\(directory)/db/log/000000000000000\(number).log", .read)
        defer { file.close() }
        return file.isFilled
      }
    }
  }

  @Test func whatWasPreparedForMuchIsFilledBeforeItsTurn() throws {
    try withLog { log, isFilled in
      var writer = TestWriter(log)
      try writer.append([[1]])
      try log.makeRoom(1 << 20)
      while log.segmentSizes.count == 1 {
        log.maintain()
        try writer.append([[1]])
      }
      #expect(try isFilled(2))
    }
  }

  @Test func aSegmentThatOnlyHasItsSpaceIsLeft() throws {
    try withLog { log, isFilled in
      var writer = TestWriter(log)
      try writer.append([[1]])
      try log.makeRoom(1 << 20)
      while log.segmentSizes.count == 1 { try writer.append([[1]]) }
      let isSlow = try !isFilled(2)
      log.maintain()
      try writer.append([[1]])
      #expect(log.segmentSizes.count == (isSlow ? 3 : 2))
      if isSlow { #expect(try isFilled(3)) }
    }
  }

  /// To fill as much as a very large transaction left would take longer than it saves.
  @Test func whatIsLeftOfMuchIsUsedAsItIs() throws {
    try withLog(segmentSizeBytes: 1 << 20) { log, _ in
      var writer = TestWriter(log)
      try writer.append([[1]])
      try log.makeRoom(8 << 20)
      while log.segmentSizes.count == 1 { try writer.append([[1]]) }
      log.maintain()
      try writer.append([[1]])
      #expect(log.segmentSizes.count == 2)
    }
  }

  /// Frames that nobody waits for gain nothing by zeros ahead of them. Small commits behind them do.
  @Test func aBulkFillsItsSegmentsItself() throws {
    let disk = SimulatedDisk(seed: 1)
    var options = smallOptions()
    (options.firstSegmentSizeBytes, options.segmentSizeBytes) = (16 << 10, 256 << 10)
    let log = try Log.open(dbPath, disk: disk, options: options)
    var (writer, random) = (TestWriter(log), SeededRandomness(seed: 1))
    var written: [UInt64: [UInt8]] = [:]
    func write(frames: Int, isAwaited: Bool) throws {
      for _ in 0..<frames {
        let payload = (0..<9000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        writer.frame.removeAll()
        written[writer.add(payload, after: log.state.last).slot.rawValue] = payload
        try log.write(writer.frame, isAwaited: isAwaited)
        log.maintain()
      }
    }
    func files(_ prefix: String) -> [[UInt8]] {
      disk.paths.filter { $0.hasPrefix(dbPath + "/log/" + prefix) }.compactMap(disk.bytes)
    }
    func fillings() -> Int { disk.trace.count { $0.kind == .write && $0.path.contains("filling-") } }
    try write(frames: 40, isAwaited: false)
    disk.setTracing(true)
    try write(frames: 100, isAwaited: false)
    #expect(fillings() == 0)
    // They serve again as far as they were written.
    try log.truncate(through: Slot(log.state.last.slot.rawValue - 1))
    let spares = files("spare-")
    #expect(!spares.isEmpty && spares.allSatisfy { $0.suffix(4096).contains { $0 != 0 } })
    for _ in 0..<10 {
      try write(frames: 10, isAwaited: false)
      #expect(try LogVerification.verify(dbPath, disk: disk.copy()) == [])
    }
    #expect(files("spare-").isEmpty && fillings() == 0)
    try write(frames: 60, isAwaited: true)
    #expect(fillings() > 0)
    let first = log.base.slot.rawValue
    let reopened = try Log.open(dbPath, disk: disk.survivor(seed: 1), options: options)
    #expect(try contents(reopened) == written.filter { $0.key > first })
  }

  /// Whichever step it meets, of a segment that is made ahead or of one that takes a smaller one's place.
  @Test(arguments: [false, true]) func aPassingLackOfSpaceStopsNoLog(replaces: Bool) throws {
    func begun(_ disk: SimulatedDisk) throws -> TestWriter {
      var writer = TestWriter(try Log.open(dbPath, disk: disk, options: smallOptions(first: 6 * 4096)))
      for _ in 0..<4 { try writer.append([[1]]) }
      if replaces { writer.log.maintain() }
      return writer
    }
    func prepare(_ log: Log) { if replaces { try? log.makeRoom(100_000) } else { log.maintain() } }
    let whole = SimulatedDisk(seed: 1)
    let rehearsed = try begun(whole)
    whole.setTracing(true)
    prepare(rehearsed.log)
    #expect(whole.trace.count { $0.kind == .rename } == (replaces ? 3 : 2))
    for step in whole.trace {
      let disk = SimulatedDisk(seed: 1)
      var writer = try begun(disk)
      var faults = DiskFaults()
      faults.plan = { $0 == step ? .error(.noSpace) : nil }
      disk.setFaults(faults)
      prepare(writer.log)
      disk.setFaults(.none)
      #expect(throws: Never.self, "\(step)") { for _ in 0..<12 { try writer.append([[2]]) } }
      #expect(try LogTests.withLog(disk.survivor(seed: 1)) { try contents($0).count } == 16, "\(step)")
    }
  }

  /// So that a log that is opened again knows it, too.
  @Test func theFileItselfTells() throws {
    try withDirectory { directory in
      let file = try disk.open(directory + "/a", .create)
      defer { file.close() }
      try file.write([UInt8](repeating: 0, count: 64 << 10), at: 0)
      try file.sync()
      #expect(file.isFilled)
      try file.allocate(1 << 20)
      try file.sync()
      try file.write([UInt8](repeating: 0, count: 1 << 20), at: 0)
      try file.sync()
      #expect(file.isFilled)
    }
  }
}
