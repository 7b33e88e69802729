import Platform
import Storage
import Synchronization
import Testing

@Suite struct PaceTests {
  /// Tells what it is asked to do, in pages.
  private final class ToldFile: DiskFile {
    let path = "told"
    let fails = Atomic(false)
    private let calls = Mutex<[String]>([])

    func takeCalls() -> [String] { calls.withLock { exchange(&$0, with: []) } }
    private func note(_ call: String, _ range: Range<UInt64>) {
      calls.withLock { $0.append("\(call) \(range.lowerBound / 4096)-\(range.upperBound / 4096)") }
    }

    func writeOut(_ range: Range<UInt64>) { note("wait", range) }
    func beginWriteOut(_ range: Range<UInt64>) throws(DiskError) {
      if fails.load(ordering: .relaxed) { throw DiskError(errno: 5, operation: "sync", path: path) }
      note("begin", range)
    }
    func sync() { calls.withLock { $0.append("sync") } }
    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) {}
    func writeDurably(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) {}
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) -> Int { 0 }
    func sizeBytes() -> UInt64 { 0 }
    func truncate(to sizeBytes: UInt64) {}
    func allocate(_ sizeBytes: UInt64) {}
    func close() {}
  }

  /// One rests after a step if there was a commit since the last one, and nothing is behind.
  @Test func restsForCommitsAlone() {
    let version = Mutex<UInt64>(0)
    let isUrgent = Mutex(false)
    let pace = Pace(progress: { version.withLock { $0 } }, isUrgent: { isUrgent.withLock { $0 } })
    pace.rest(after: 1)
    #expect(pace.rests == 0)
    for round in 1...3 {
      pace.expectStagedPart()
      pace.rest(after: 1)
      version.withLock { $0 += 1 }
      pace.rest(after: 1)
      version.withLock { $0 += 1 }
      pace.rest(after: 1)
      pace.rest(after: 1)
      #expect(pace.rests == UInt64(round))
    }
    isUrgent.withLock { $0 = true }
    version.withLock { $0 += 1 }
    pace.rest(after: 1)
    #expect(pace.rests == 3)
  }

  @Test func withoutCommitsEachStepWaitsForTheOneBefore() throws {
    let version = Mutex<UInt64>(0)
    var options = TableOptions()
    (options.writeStepSizeBytes, options.syncStepSizeBytes) = (2 * 4096, 10 * 4096)
    let file = ToldFile()
    var steps = StepWriter(
      file, options: options, pace: Pace(progress: { version.withLock { $0 } }, isUrgent: { false }))
    func append(pages: Int) throws -> [String] {
      try steps.append([UInt8](repeating: 1, count: pages * 4096))
      return file.takeCalls()
    }
    #expect(try append(pages: 6) == ["begin 0-2", "begin 0-4", "begin 2-6"])
    try steps.append([UInt8](repeating: 1, count: 2 * 4096 + 100))
    #expect(file.takeCalls() == ["begin 4-8"])
    version.withLock { $0 += 1 }
    #expect(try append(pages: 4) == ["begin 6-10", "sync", "wait 8-12"])
    #expect(try append(pages: 2 * Pace.warySteps - 2).allSatisfy { !$0.hasPrefix("begin") })
    #expect(try append(pages: 2) == ["begin 42-44"])
    file.fails.store(true, ordering: .relaxed)
    #expect(throws: DiskError.self) { try append(pages: 2) }
  }
}
