import Commits
import Encoding
import Glibc
import Log
import Platform
import Replication
import Simulation
import Synchronization
import Testing

/// Clients and a log that writes one group at a time, in time that is only counted. Microseconds.
private struct CommitModel {
  var writeTime = 1000
  /// When the first commits come.
  var arrivals: [Int]
  /// When the client that was answered at a time, as the nth of its group, commits again; nil if never.
  var comeback: (_ answered: Int, _ place: Int) -> Int? = { _, _ in nil }

  struct Outcome {
    var latencies: [Int] = []
    var writes = 0
    var end = 0
    var mean: Double { Double(latencies.reduce(0, +)) / Double(latencies.count) }
    var perWrite: Double { Double(latencies.count) / Double(writes) }
  }

  func run(gathers: Bool, commits: Int = 20_000) -> Outcome {
    var (gathering, outcome, now) = (Gathering(), Outcome(), 0)
    var coming = arrivals.sorted()[...]
    func count(until time: Int) -> Int { coming.prefix { $0 <= time }.count }
    while let first = coming.first, outcome.latencies.count < commits {
      now = max(now, first)
      while gathers, case let wait = gathering.wait(count: count(until: now), at: UInt64(now) * 1000), wait > 0 {
        now = min(now + (Int(wait) + 999) / 1000, coming.first { $0 > now } ?? .max)
      }
      let (start, group) = (now, Array(coming.prefix(count(until: now))))
      coming.removeFirst(group.count)
      now += writeTime
      gathering.noteWrite(
        count: group.count, sizeBytes: 100, behind: count(until: now), from: UInt64(start) * 1000,
        to: UInt64(now) * 1000)
      outcome.latencies += group.map { now - $0 }
      (outcome.writes, outcome.end) = (outcome.writes + 1, now)
      let back = group.indices.compactMap { comeback(now, $0) }
      if !back.isEmpty { coming = (coming + back).sorted()[...] }
    }
    return outcome
  }
}

/// Moves only when it is told to.
final class HandClock: Clock {
  let now = Atomic<UInt64>(1)
  var bootNanoseconds: UInt64 { now.load(ordering: .relaxed) }
  var wallNanoseconds: UInt64 { bootNanoseconds }
}

@Suite struct GatheringTests {
  @Test(arguments: [2, 3, 8, 32]) func clientsThatComeBackSoonShareOneWrite(clients: Int) {
    let model = CommitModel(arrivals: (0..<clients).map { $0 * 10 }) { $0 + 50 + 10 * $1 }
    let (with, without) = (model.run(gathers: true), model.run(gathers: false))
    #expect(without.perWrite < 0.51 * Double(clients))
    #expect(with.perWrite > 0.9 * Double(clients))
    #expect(with.mean < 0.7 * without.mean)
  }

  @Test func aLoneClientNeverWaits() {
    let outcome = CommitModel(arrivals: [0]) { time, _ in time + 50 }.run(gathers: true)
    #expect(Set(outcome.latencies) == [1000])
  }

  /// At a tenth of the writes that the disk can make, up to ten times as many.
  @Test(arguments: [10_000, 1000, 300, 100]) func clientsThatComeByChanceLoseNextToNothing(gap: Int) {
    var (random, time) = (SeededRandomness(seed: UInt64(gap)), 0)
    let arrivals = (0..<200_000).map { _ in
      time += Int(-log(Double(random.below(1_000_000) + 1) / 1_000_001) * Double(gap))
      return time
    }
    let model = CommitModel(arrivals: arrivals)
    let (with, without) = (model.run(gathers: true, commits: .max), model.run(gathers: false, commits: .max))
    #expect(with.mean < 1.01 * without.mean, "seed \(gap)")
    // The write that is under way, the longest wait, and its own.
    #expect(with.latencies.max() ?? 0 <= 3100)
  }

  @Test(arguments: [2, 8, 64], [300, 1000, 2000, 5000, 50_000])
  func clientsThatThinkAreNoSlower(clients: Int, longest: Int) {
    func run(gathers: Bool) -> CommitModel.Outcome {
      var random = SeededRandomness(seed: 1)
      return CommitModel(arrivals: Array(0..<clients)) { time, _ in time + 20 + random.below(longest) }
        .run(gathers: gathers, commits: 100_000)
    }
    #expect(Double(run(gathers: true).end) < 1.02 * Double(run(gathers: false).end))
  }

  @Test func neitherAPauseOfTheDiskNorLargeGroupsLengthenTheWait() {
    var gathering = Gathering()
    func write(_ nanoseconds: UInt64, sizeBytes: Int = 100) {
      gathering.noteWrite(count: 2, sizeBytes: sizeBytes, behind: 0, from: 0, to: nanoseconds)
    }
    for _ in 0..<100 { write(100_000) }
    write(2_000_000_000)
    for _ in 0..<100 { write(30_000_000, sizeBytes: 1 << 20) }
    #expect(gathering.wait(count: 1, at: 30_000_000) == 0)
    write(100_000)
    #expect((200_000...250_000).contains(gathering.wait(count: 1, at: 100_000)))
  }

  /// With a clock that stands still, a group waits until something else ends that.
  @Test(arguments: ["complete", "large", "late"]) func aGroupOfAClusterWaitsUntilItIs(_ end: String) {
    var (queue, version, now) = (CommitQueue(), Version(1), UInt64(1_000_000))
    queue.open(next: version)
    func commit(sizeBytes: Int = 16) {
      [UInt8](repeating: 0, count: sizeBytes).withUnsafeBytes {
        queue.append($0, version: version, limitBytes: 1 << 20)
      }
      _ = queue.ask(version)
      version = version.advanced(by: 1)
    }
    // Three are answered together.
    for _ in 0..<3 { commit() }
    #expect(queue.waitNanoseconds(at: now, isPastHold: true) == 0 && queue.takeAsked(at: now) != nil)
    now += 200_000
    #expect(queue.waitNanoseconds(at: now, isPastHold: true) == 0)
    commit()
    let wait = queue.waitNanoseconds(at: now, isPastHold: true)
    #expect(wait > 0 && !queue.isGathered)
    switch end {
    case "complete": for _ in 0..<2 { commit() }
    case "large": commit(sizeBytes: Gathering.largestSizeBytes)
    default: now += wait
    }
    // Who ends the wait before its time has to say so.
    #expect(queue.isGathered == (end != "late"))
    #expect(queue.waitNanoseconds(at: now, isPastHold: true) == 0)
  }

  @Test func aGroupWaitsUntilItIsCompleteUrgentOrLate() throws {
    let log = try Log.open("/db", disk: SimulatedDisk(seed: 1), options: smallLog())
    let (clock, deliveries, told) = (HandClock(), Deliveries(), FutexWord())
    let pipeline = CommitPipeline(log: log, clock: clock) { deliveries.deliver($0) }
    func ask() throws {
      pipeline.whenDelivered(try pipeline.append([1])) { result in
        if case .failure(let error) = result { Issue.record(error) }
        told.increment()
        told.wake()
      }
      // A log that did not wait would have written it.
      usleep(2000)
    }
    func wait(for count: UInt32) { while case let seen = told.load(), seen < count { told.wait(while: seen) } }

    for _ in 0..<2 { try pipeline.append([1]) }
    try pipeline.commit(through: try pipeline.append([1]))
    for _ in 0..<3 { try ask() }
    wait(for: 3)
    for _ in 0..<2 { try ask() }
    try pipeline.commit(through: try pipeline.append([1]))
    wait(for: 5)
    try ask()
    try pipeline.commit(through: try pipeline.append([1]), durable: false)
    wait(for: 6)
    try ask()
    clock.now.add(1_000_000, ordering: .relaxed)
    wait(for: 7)
    try pipeline.close()
    #expect(deliveries.entries.withLock { $0.map(\.batches.count) } == [3, 3, 3, 2, 1])
    try log.close()
  }
}
