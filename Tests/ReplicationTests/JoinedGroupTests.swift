import Commits
import Encoding
import Log
import Platform
import Replication
import Simulation
import Synchronization
import Testing

/// Takes groups into the slot before them, but for one in `refusing`.
private final class Extender: StateMachine {
  struct Told: Hashable {
    var slot: UInt64
    var time: UInt64
  }

  /// By version, from 1.
  let told = Mutex<[Told]>([])
  private let refusing: UInt64

  init(refusing: UInt64) { self.refusing = refusing }

  func extend(_ group: ChosenGroup) -> Bool {
    #expect(told.withLock { $0.last?.slot } == group.slot.rawValue)
    return group.firstVersion.rawValue % refusing != 0
  }

  func deliver(_ group: ChosenGroup) {
    told.withLock { told in
      if group.firstVersion.rawValue % refusing == 0 { #expect(told.last?.slot != group.slot.rawValue) }
      told += Array(repeating: Told(slot: group.slot.rawValue, time: group.time), count: group.transactionCount)
    }
  }

  func prepare(_ group: ChosenGroup) {}
  func discard(from version: Version) {}
  func lead(term: UInt64) {}
  func resign(discardingFrom version: Version?) {}
  func installed(through version: Version) {}
  func nextSafeVersion() -> Version { .zero }
  func learnSafeVersion(_ version: Version) {}
}

private final class SetClock: Clock {
  let now = Atomic<UInt64>(1000)
  var bootNanoseconds: UInt64 { now.load(ordering: .relaxed) }
  var wallNanoseconds: UInt64 { bootNanoseconds }
}

/// Commits that do not wait for the disk share records.
@Suite struct JoinedGroupTests {
  private let clock = SetClock()

  /// What the records say of each version, from 1.
  private func recorded(_ log: Log) throws -> [Extender.Told] {
    var all: [Extender.Told] = []
    try replay(log, after: log.base.slot) { group in
      all += Array(repeating: .init(slot: group.slot.rawValue, time: group.time), count: group.transactionCount)
    }
    return all
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>) func theLogHasEachInTheSlotThatWasTold(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let log = try Log.open("/db", disk: SimulatedDisk(seed: seed), options: smallLog())
    var options = withoutThread()
    options.groupSizeBytes = seed % 2 == 0 ? 1 << 20 : 16 << 10
    let (pipeline, machine) = (CommitPipeline(log: log, clock: clock, options: options), Extender(refusing: 97))
    pipeline.start(delivering: machine)
    var all: [[UInt8]] = []
    for _ in 0..<1500 {
      clock.now.add(random.oneIn(100) ? 700_000 : 5000, ordering: .relaxed)
      for _ in 0...(random.oneIn(10) ? 2 : 0) {
        all.append(Array("commit \(all.count)".utf8) + Array(repeating: 1, count: random.oneIn(60) ? 3000 : 40))
        try pipeline.append(all[all.count - 1])
      }
      let isDurable = random.oneIn(150)
      try pipeline.commit(through: Version(UInt64(all.count)), durable: isDurable)
      if isDurable { #expect(log.state.last.version.rawValue == UInt64(all.count), "seed \(seed)") }
      if random.oneIn(150) { pipeline.tick() }
      guard random.oneIn(150), let slot = machine.told.withLock({ $0.last?.slot }) else { continue }
      try pipeline.waitUntilDurable(Slot(slot))
      #expect(log.state.last.version.rawValue == UInt64(all.count), "seed \(seed)")
    }
    try pipeline.close()
    let (told, found) = (machine.told.withLock { $0 }, try recorded(log))
    #expect(try logged(log) == all, "seed \(seed)")
    #expect(found.map(\.slot) == told.map(\.slot), "seed \(seed)")
    #expect(zip(told, found).allSatisfy { ($0.time...$0.time + 1_000_000).contains($1.time) }, "seed \(seed)")
    #expect(Set(found.map(\.slot)).count < 300, "seed \(seed)")
  }

  @Test(arguments: [false, true]) func eachKeepsItsTimeForWhoNeedsThat(isFollowed: Bool) throws {
    let log = try Log.open("/db", disk: SimulatedDisk(seed: 1), options: smallLog())
    var options = withoutThread()
    options.joinsUnsynced = isFollowed
    let (pipeline, machine) = (CommitPipeline(log: log, clock: clock, options: options), Extender(refusing: .max))
    pipeline.start(delivering: machine)
    if isFollowed { pipeline.keepDelivered(after: .zero) }
    for _ in 0..<50 { try pipeline.commit(through: try pipeline.append([1, 2, 3]), durable: false) }
    try pipeline.close()
    #expect(try recorded(log) == machine.told.withLock { $0 })
    #expect(Set(try recorded(log)).count == 50)
  }
}
