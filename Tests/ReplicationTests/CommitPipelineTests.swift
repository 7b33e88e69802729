import Commits
import Encoding
import Glibc
import Log
import Platform
import Replication
import Simulation
import Synchronization
import Testing

/// What was delivered, in order.
final class Deliveries: Sendable {
  struct Entry: Hashable {
    var slot: UInt64
    var firstVersion: UInt64
    var batches: [[UInt8]]
  }

  let entries = Mutex<[Entry]>([])

  func deliver(_ group: ChosenGroup) {
    var batches: [[UInt8]] = []
    var offset = 0
    for _ in 0..<group.transactionCount {
      let length = Int(UInt32(littleEndian: group.payload.loadUnaligned(fromByteOffset: offset, as: UInt32.self)))
      batches.append([UInt8](group.payload[offset + 4..<offset + 4 + length]))
      offset += 4 + length
    }
    precondition(offset == group.payload.count)
    let entry = Entry(slot: group.slot.rawValue, firstVersion: group.firstVersion.rawValue, batches: batches)
    entries.withLock { $0.append(entry) }
  }

  /// Every batch in order of versions; nil if versions are not dense from `first` on.
  func batches(from first: UInt64 = 1) -> [[UInt8]]? {
    entries.withLock { entries in
      var next = first
      var all: [[UInt8]] = []
      for entry in entries {
        if entry.firstVersion != next { return nil }
        next += UInt64(entry.batches.count)
        all += entry.batches
      }
      return all
    }
  }
}

/// Takes every group and gives it to a closure.
final class GroupReader: StateMachine {
  private let read: @Sendable (ChosenGroup) -> Void
  /// Pipelines do not keep what they deliver to.
  static let all = Mutex<[GroupReader]>([])

  init(_ read: @escaping @Sendable (ChosenGroup) -> Void) {
    self.read = read
    Self.all.withLock { $0.append(self) }
  }

  func prepare(_ group: ChosenGroup) {}
  func deliver(_ group: ChosenGroup) { read(group) }
  func discard(from version: Version) {}
  func lead(term: UInt64) {}
  func resign(discardingFrom version: Version?) {}
  func installed(through version: Version) {}
  func nextSafeVersion() -> Version { .zero }
  func learnSafeVersion(_ version: Version) {}
}

func smallLog() -> LogOptions {
  var options = LogOptions()
  options.segmentSizeBytes = 16 * 4096
  options.firstSegmentSizeBytes = 6 * 4096
  options.reserveSizeBytes = 0
  options.background = false
  options.seed = 1
  return options
}

func withoutThread() -> CommitPipelineOptions {
  var options = CommitPipelineOptions()
  options.usesThread = false
  return options
}

extension CommitPipeline {
  /// One that has begun to deliver.
  convenience init(
    log: Log, clock: any Clock, options: CommitPipelineOptions = CommitPipelineOptions(),
    deliver: @escaping @Sendable (ChosenGroup) -> Void
  ) {
    self.init(log: log, clock: clock, options: options)
    start(delivering: GroupReader(deliver))
  }

  /// Appends with the next version.
  @discardableResult
  func append(_ batch: [UInt8]) throws(CommitError) -> Version {
    let version = nextVersion
    var failure: CommitError?
    batch.withUnsafeBytes { raw in
      do throws(CommitError) { try append(raw, version: version) } catch { failure = error }
    }
    if let failure { throw failure }
    return version
  }
}

/// The batches in a log.
func logged(_ log: Log) throws -> [[UInt8]] {
  let deliveries = Deliveries()
  try replay(log, after: log.base.slot) { deliveries.deliver($0) }
  return deliveries.batches() ?? []
}

@Suite struct CommitPipelineTests {
  func batch(_ number: Int, _ extra: Int = 0) -> [UInt8] {
    let text = Array("transaction \(number)".utf8)
    return text + [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: extra)
  }

  /// The last groups come from memory where they are kept for followers: they are told the same, and nothing that is not durable.
  @Test(arguments: [true, false]) func followersReadWhatIsDurable(_ isKept: Bool) throws {
    let log = try Log.open("/db", disk: SimulatedDisk(seed: 1), options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
    if isKept { pipeline.keepDelivered(after: .zero) }
    var all: [[UInt8]] = []
    var durable = 0
    for round in 0..<12 {
      for index in 0...round % 3 {
        all.append(batch(round * 10 + index))
        try pipeline.append(all[all.count - 1])
      }
      let isDurable = round % 4 != 2
      let before = durable
      try pipeline.commit(through: Version(UInt64(all.count)), durable: isDurable)
      if isDurable { durable = all.count }
      for after in [0, before, all.count - 1 - round % 3] {
        let read = Deliveries()
        try pipeline.readDelivered(after: Version(UInt64(after))) { group, time in
          read.deliver(group)
          return time > 0
        }
        #expect(read.batches(from: UInt64(after + 1)) == Array(all[after..<durable]), "round \(round), after \(after)")
      }
    }
  }

  /// Also beside groups that are too large to be kept, times in which nobody follows, and more than there is room for.
  @Test(arguments: 1...4 as ClosedRange<UInt64>) func followersReadTheSameFromAnyPlace(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let log = try Log.open("/db", disk: SimulatedDisk(seed: seed), options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
    var all: [[UInt8]] = []
    var durable = 0
    for round in 0..<300 {
      pipeline.keepDelivered(after: round % 150 < 145 ? .zero : nil)
      for _ in 0...random.next() % 3 {
        all.append(batch(all.count, round % 100 == 99 ? 70_000 : Int(random.next() % 8000)))
        try pipeline.append(all[all.count - 1])
      }
      let isDurable = random.next() % 4 != 0
      try pipeline.commit(through: Version(UInt64(all.count)), durable: isDurable)
      if isDurable { durable = all.count }
      let after = max(0, durable - Int(random.next() % (round % 5 == 0 ? 200 : 10)))
      let read = Deliveries()
      try pipeline.readDelivered(after: Version(UInt64(after))) { group, _ in
        #expect(group.lastVersion.rawValue > after)
        read.deliver(group)
        return true
      }
      let first = Int(read.entries.withLock { $0.first?.firstVersion } ?? UInt64(after + 1))
      let batches = try #require(read.batches(from: UInt64(first)))
      // What need not be durable may have been written all the same.
      let isRight =
        first <= after + 1 && first - 1 + batches.count >= durable && all[(first - 1)...].starts(with: batches)
      #expect(isRight, "seed \(seed), round \(round), after \(after)")
    }
  }

  @Test func followersThatKeepUpReadNoFile() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
    pipeline.keepDelivered(after: .zero)
    for number in 1...30 { try pipeline.commit(through: try pipeline.append(batch(number)), durable: true) }
    disk.crash()
    let read = Deliveries()
    try pipeline.readDelivered(after: Version(3)) { group, _ in
      read.deliver(group)
      return group.lastVersion < Version(20)
    }
    #expect(read.batches(from: 4) == (4...20).map { batch($0) })
  }

  @Test(arguments: [0, 2]) func followersGetPastOneFailedRead(after: Int) throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
    for number in 0..<3 { try pipeline.commit(through: try pipeline.append(batch(number)), durable: true) }
    let hasFailed = Atomic(false)
    var faults = DiskFaults()
    faults.plan = { $0.kind == .read && !hasFailed.exchange(true, ordering: .relaxed) ? .error(.io) : nil }
    disk.setFaults(faults)
    let read = Deliveries()
    try pipeline.readDelivered(after: Version(UInt64(after))) { group, _ in
      read.deliver(group)
      return true
    }
    let wasTried = hasFailed.load(ordering: .relaxed)
    #expect(wasTried && read.batches(from: UInt64(after + 1)) == (after..<3).map { batch($0) })
  }

  @Test func groupsAreDeliveredInOrderAndSurvive() throws {
    let disk = SimulatedDisk(seed: 1)
    let deliveries = Deliveries()
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { deliveries.deliver($0) }
    var all: [[UInt8]] = []
    for round in 0..<40 {
      var last = Version.zero
      for index in 0..<1 + round % 5 {
        all.append(batch(round * 10 + index, round % 7 == 0 ? 900 : 0))
        last = try pipeline.append(all.last!)
      }
      try pipeline.commit(through: last)
      #expect(deliveries.batches() == all)
      #expect(pipeline.deliveredVersion == last)
    }
    // Acknowledged means durable: nothing that a power cut now loses was delivered.
    let survivor = try Log.open("/db", disk: disk.survivor(seed: 9), options: smallLog())
    #expect(try logged(survivor) == all)
    try pipeline.close()
    try log.close()
    let again = try Log.open("/db", disk: disk, options: smallLog())
    #expect(try logged(again) == all)
    // A second life goes on behind the first, in a leadership of its own.
    let more = Deliveries()
    let second = CommitPipeline(log: again, clock: LinuxClock(), options: withoutThread()) { more.deliver($0) }
    let version = try second.append([7])
    #expect(version.rawValue == UInt64(all.count) + 1)
    try second.commit(through: version)
    #expect(more.batches(from: version.rawValue) == [[7]])
    #expect(again.state.accepted.round == 2)
    try second.close()
    try again.close()
  }

  /// Batches that are passed on, alone in their group and behind another, beside batches that are copied.
  @Test func largeBatchesAreKeptOrCopied() throws {
    let disk = SimulatedDisk(seed: 1)
    let deliveries = Deliveries()
    let log = try Log.open("/db", disk: disk, options: smallLog())
    var options = withoutThread()
    options.groupSizeBytes = 8 << 20
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: options) { deliveries.deliver($0) }
    var all: [[UInt8]] = []
    // 1: large. 2: small behind it. 3: large behind a small one. And a small one behind nothing, to end with.
    for plan in [[true], [true, false], [false, true, false], [false]] {
      var last = Version.zero
      for isLarge in plan {
        all.append(batch(all.count, isLarge ? 5000 : 10))
        guard isLarge else {
          last = try pipeline.append(all.last!)
          continue
        }
        let large = LargeBatch(capacityBytes: 6000)
        large.fill { room in
          room.copyBytes(from: all.last!)
          return all.last!.count
        }
        last = pipeline.nextVersion
        try pipeline.append(large, version: last)
      }
      try pipeline.commit(through: last)
      #expect(deliveries.batches() == all)
    }
    try pipeline.close()
    try log.close()
    #expect(try logged(Log.open("/db", disk: disk, options: smallLog())) == all)
  }

  /// Two in one group, of which the one that does not ask for durability asks first: the other is told when it is durable,
  /// not when it is delivered.
  @Test(arguments: [false, true])
  func whoAsksLateIsDurable(withCallback: Bool) throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
    let patient = try pipeline.append(batch(1))
    let hasty = try pipeline.append(batch(2))
    try pipeline.commit(through: hasty, durable: false)
    #expect(pipeline.deliveredVersion == hasty)
    #expect(try !pipeline.commitInline(through: patient))
    if withCallback {
      let isTold = Mutex(false)
      pipeline.whenDelivered(patient) { result in isTold.withLock { $0 = (try? result.get()) != nil } }
      #expect(isTold.withLock { $0 })
    } else {
      try pipeline.commit(through: patient)
    }
    #expect(try pipeline.commitInline(through: patient))
    let survivor = try Log.open("/db", disk: disk.survivor(seed: 9), options: smallLog())
    #expect(try logged(survivor) == [batch(1), batch(2)])
    try pipeline.close()
    try log.close()
  }

  /// The same where it asks while the group is being delivered.
  @Test(arguments: [false, true])
  func whoAsksDuringDeliveryIsDurable(usesThread: Bool) throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let isDelivering = FutexWord()
    let goesOn = FutexWord()
    var options = CommitPipelineOptions()
    options.usesThread = usesThread
    options.unsyncedDelayNanoseconds = 3_600_000_000_000
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: options) { _ in
      isDelivering.store(1)
      isDelivering.wake()
      while goesOn.load() == 0 { goesOn.wait(while: 0) }
    }
    let patient = try pipeline.append(batch(1))
    let hasty = try pipeline.append(batch(2))
    let other = BackgroundThread { try? pipeline.commit(through: hasty, durable: false) }
    while isDelivering.load() == 0 { isDelivering.wait(while: 0) }
    let outcome = FutexWord()
    pipeline.whenDelivered(patient) { result in
      // What a power cut would leave now.
      let survivor = try? Log.open("/db", disk: disk.survivor(seed: 9), options: smallLog())
      let isThere = (try? survivor.map { try logged($0).count }) == 2
      outcome.store(isThere && (try? result.get()) != nil ? 1 : 2)
      outcome.wake()
    }
    #expect(outcome.load() == 0)
    goesOn.store(1)
    goesOn.wake()
    for _ in 0..<20 where outcome.load() == 0 { outcome.wait(while: 0, timeoutNanoseconds: 1_000_000_000) }
    #expect(outcome.load() == 1)
    other.join()
    try pipeline.close()
    try log.close()
  }

  /// Nobody asks for it and no time passes: its size alone has the log thread write it.
  @Test func aFullFrameIsWrittenThoughNobodyWaits() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    var options = CommitPipelineOptions()
    options.groupSizeBytes = 4096
    options.unsyncedDelayNanoseconds = 3_600_000_000_000
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: options) { _ in }
    let version = try pipeline.append(batch(1))
    try pipeline.commit(through: version, durable: false)
    for _ in 0..<60_000 where log.state.last.version < version { usleep(1000) }
    #expect(try logged(Log.open("/db", disk: disk.survivor(seed: 9), options: smallLog())) == [batch(1)])
    try pipeline.close()
    try log.close()
  }

  @Test func everyCrashKeepsWhatWasAcknowledged() throws {
    func run(_ disk: SimulatedDisk, _ acknowledged: inout Int) {
      do {
        let log = try Log.open("/db", disk: disk, options: smallLog())
        let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { _ in }
        defer { try? log.close() }
        for number in 0..<30 {
          // Every third one does not ask for durability.
          let version = try pipeline.append(batch(number, number % 4 * 700))
          try pipeline.commit(through: version, durable: number % 3 != 2)
          if number % 3 != 2 { acknowledged = number + 1 }
          if number % 10 == 9 {
            pipeline.tick()
            pipeline.tick()
            if log.failure == nil { acknowledged = number + 1 }
          }
        }
      } catch {}
    }
    let whole = SimulatedDisk(seed: 2)
    var none = 0
    run(whole, &none)
    #expect(none == 30)
    for point in 0..<whole.operationCount {
      let disk = SimulatedDisk(seed: 2)
      disk.crash(atOperation: point)
      var acknowledged = 0
      run(disk, &acknowledged)
      for seed in 0..<8 as Range<UInt64> {
        let log = try Log.open("/db", disk: disk.survivor(seed: seed), options: smallLog())
        let found = try logged(log)
        #expect(found.count >= acknowledged, "crash at \(point), survivor \(seed)")
        #expect(found == (0..<found.count).map { batch($0, $0 % 4 * 700) }, "crash at \(point), survivor \(seed)")
        try log.close()
      }
    }
  }

  @Test func nothingIsAcknowledgedAfterAFailedWrite() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let deliveries = Deliveries()
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { deliveries.deliver($0) }
    try pipeline.commit(through: try pipeline.append([1]))
    var faults = DiskFaults.none
    faults.plan = { $0.kind == .writeDurably ? .errorWithPartialEffect(.io) : nil }
    disk.setFaults(faults)
    let version = try pipeline.append([2])
    let outcome = Mutex<String?>(nil)
    pipeline.whenDelivered(version) { result in
      outcome.withLock { if case .failure(let error) = result { $0 = "\(error)" } else { $0 = "delivered" } }
    }
    #expect(outcome.withLock { $0 }?.contains("stopped for good") == true)
    disk.setFaults(.none)
    #expect(throws: CommitError.self) { try pipeline.commit(through: version) }
    #expect(throws: CommitError.self) { try pipeline.append([3]) }
    #expect(throws: CommitError.self) { try pipeline.flush() }
    #expect(deliveries.batches() == [[1]])
    try? pipeline.close()
    try? log.close()
  }

  /// The group has its versions when the file system, which copies on write, has no space for it after all.
  @Test func aCommitWaitsForSpaceThatWasReserved() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let deliveries = Deliveries()
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { deliveries.deliver($0) }
    try pipeline.commit(through: try pipeline.append([1]))
    var faults = DiskFaults.none
    let failures = Atomic(0)
    faults.plan = { operation in
      guard operation.kind == .writeDurably else { return nil }
      failures.add(1, ordering: .relaxed)
      return .errorWithPartialEffect(.noSpace)
    }
    disk.setFaults(faults)
    let version = try pipeline.append([2])
    let isCommitted = Atomic(false)
    let committer = BackgroundThread {
      do throws(CommitError) {
        try pipeline.commit(through: version)
        isCommitted.store(true, ordering: .releasing)
      } catch { Issue.record("\(error)") }
    }
    while failures.load(ordering: .relaxed) < 3 { usleep(1000) }
    // Nobody else is let in meanwhile, and nothing is acknowledged.
    do throws(CommitError) {
      _ = try pipeline.append([3])
      Issue.record("taken on a full disk")
    } catch {
      guard case .diskFull = error else {
        Issue.record("\(error)")
        return
      }
    }
    let wasCommitted = isCommitted.load(ordering: .acquiring)
    #expect(!wasCommitted)
    disk.setFaults(.none)
    committer.join()
    let isDone = isCommitted.load(ordering: .acquiring)
    #expect(isDone)
    try pipeline.commit(through: try pipeline.append([3]))
    #expect(deliveries.batches() == [[1], [2], [3]])
    try pipeline.close()
    try log.close()
    #expect(try logged(try Log.open("/db", disk: disk, options: smallLog())) == [[1], [2], [3]])
  }

  @Test(arguments: [false, true]) func diskFullRefusesTheAppendAndNothingElse(lacksDescriptors: Bool) throws {
    let disk = SimulatedDisk(seed: 1, capacitySizeBytes: lacksDescriptors ? nil : 140_000)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    if lacksDescriptors {
      try log.makeRoom(100_000)
      var faults = DiskFaults()
      faults.plan = { [.open, .create, .syncDirectory].contains($0.kind) ? .error(.tooManyFiles) : nil }
      disk.setFaults(faults)
    }
    let deliveries = Deliveries()
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { deliveries.deliver($0) }
    var count = 0
    var refused = 0
    for _ in 0..<200 where refused < 3 {
      let before = pipeline.nextVersion
      do throws(CommitError) {
        let version = try pipeline.append(batch(count, 3000))
        try pipeline.commit(through: version)
        count += 1
      } catch {
        guard case .diskFull = error else {
          Issue.record("\(error)")
          return
        }
        // The version was not used.
        #expect(pipeline.nextVersion == before)
        refused += 1
      }
    }
    #expect(refused == 3 && count > 5)
    disk.setCapacity(sizeBytes: nil)
    disk.setFaults(.none)
    for _ in 0..<20 {
      try pipeline.commit(through: try pipeline.append(batch(count, 3000)))
      count += 1
    }
    #expect(deliveries.batches()?.count == count)
    try pipeline.close()
    try log.close()
  }

  @Test func aBatchLargerThanASegmentIsOneRecord() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let deliveries = Deliveries()
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: withoutThread()) { deliveries.deliver($0) }
    var randomness = SeededRandomness(seed: 3)
    let large = (0..<300_000).map { _ in UInt8(truncatingIfNeeded: randomness.next()) }
    try pipeline.commit(through: try pipeline.append([1]))
    try pipeline.commit(through: try pipeline.append(large))
    try pipeline.commit(through: try pipeline.append([2]))
    #expect(deliveries.batches() == [[1], large, [2]])
    try pipeline.close()
    try log.truncate(through: Slot(3))
    try log.close()
    let again = try Log.open("/db", disk: disk, options: smallLog())
    #expect(try again.reader(after: again.base.slot).nextRecord() != nil)
    try again.close()
  }

  @Test func groupsCloseAtTheirLimit() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    let deliveries = Deliveries()
    var options = withoutThread()
    options.groupSizeBytes = 1000
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: options) { deliveries.deliver($0) }
    var last = Version.zero
    for number in 0..<30 { last = try pipeline.append(batch(number, 100)) }
    try pipeline.commit(through: last)
    #expect(deliveries.batches() == (0..<30).map { batch($0, 100) })
    #expect(deliveries.entries.withLock { $0.allSatisfy { $0.batches.count <= 8 } })
    #expect(try pipeline.commitInline(through: last))
    try pipeline.close()
    try log.close()
  }

  /// An event loop that writes keeps its other clients waiting, so it does not while several commit at once, nor at once after.
  @Test func loopsWriteWhereNobodyElseCommits() throws {
    let disk = SimulatedDisk(seed: 1)
    let log = try Log.open("/db", disk: disk, options: smallLog())
    var options = CommitPipelineOptions()
    // The thread has nothing else to do.
    options.sealDelayNanoseconds = 3_600_000_000_000
    let clock = HandClock()
    let pipeline = CommitPipeline(log: log, clock: clock, options: options) { _ in }
    #expect(try pipeline.commitInline(through: try pipeline.append(batch(0))))
    var last = Version.zero
    for number in 1...4 { last = try pipeline.append(batch(number)) }
    try pipeline.commit(through: last)
    // The four are no longer expected. A wait for them would leave a group to the thread, and when that is done is chance.
    clock.now.add(1_000_000_000, ordering: .relaxed)
    var refusals = 0
    for number in 5..<100 {
      let version = try pipeline.append(batch(number))
      if try pipeline.commitInline(through: version) { break }
      refusals += 1
      try pipeline.commit(through: version)
    }
    #expect(refusals == 16)
    try pipeline.close()
    try log.close()
  }

  /// Threads, callbacks and flushes at once, on a disk that takes a moment.
  @Test(arguments: [1, 2, 3, 8, 24])
  func manyThreads(count: Int) throws {
    let disk = SimulatedDisk(seed: 1)
    var logOptions = smallLog()
    logOptions.segmentSizeBytes = 64 * 4096
    logOptions.background = true
    let log = try Log.open("/db", disk: disk, options: logOptions)
    let deliveries = Deliveries()
    var options = CommitPipelineOptions()
    options.unsyncedDelayNanoseconds = 200_000
    options.sealDelayNanoseconds = 100_000
    let pipeline = CommitPipeline(log: log, clock: LinuxClock(), options: options) { deliveries.deliver($0) }
    let sequencer = Mutex(0)
    let called = Atomic(0)
    let problems = Mutex<[String]>([])
    let rounds = 400 / count
    let threads = (0..<count).map { thread in
      BackgroundThread {
        for round in 0..<rounds {
          do {
            let version = try sequencer.withLock { number in
              number += 1
              return try pipeline.append(Array("\(thread) \(round)".utf8))
            }
            switch (thread + round) % 5 {
            case 0: pipeline.whenDelivered(version) { if case .success = $0 { called.add(1, ordering: .relaxed) } }
            case 1:
              try pipeline.commit(through: version, durable: false)
              if round % 7 == 0 { try pipeline.flush() }
            case 2:
              if try !pipeline.commitInline(through: version) { try pipeline.commit(through: version) }
            default: try pipeline.commit(through: version)
            }
            if (thread + round) % 5 != 0 && pipeline.deliveredVersion < version {
              problems.withLock { $0.append("returned before \(version) was delivered") }
            }
          } catch { problems.withLock { $0.append("\(error)") } }
        }
      }
    }
    for thread in threads { thread.join() }
    let last = Version(UInt64(count * rounds))
    try pipeline.commit(through: last)
    try pipeline.close()
    #expect(problems.withLock { $0 } == [])
    #expect(
      called.load(ordering: .relaxed)
        == (0..<count).reduce(0) { sum, thread in
          sum + (0..<rounds).filter { (thread + $0) % 5 == 0 }.count
        })
    #expect(deliveries.batches()?.count == count * rounds)
    try log.close()
    let again = try Log.open("/db", disk: disk, options: smallLog())
    #expect(try logged(again) == deliveries.batches())
    try again.close()
  }

  /// On the real disk: direct writes, segments, recovery.
  @Test func realFiles() throws {
    let directory = "/tmp/synod-pipeline-\(getpid())"
    defer { _ = system("rm -rf \(directory)") }
    let deliveries = Deliveries()
    var options = LogOptions()
    options.reserveSizeBytes = 0
    let log = try Log.open(directory, disk: LinuxDisk(), options: options)
    let pipeline = CommitPipeline(log: log, clock: LinuxClock()) { deliveries.deliver($0) }
    for number in 0..<300 { try pipeline.commit(through: try pipeline.append(batch(number))) }
    #expect(throws: LogError.self) { _ = try Log.open(directory, disk: LinuxDisk(), options: options) }
    try pipeline.close()
    try log.close()
    #expect(try LogVerification.verify(directory, disk: LinuxDisk()) == [])
    let again = try Log.open(directory, disk: LinuxDisk(), options: options)
    #expect(try logged(again) == (0..<300).map { batch($0) })
    try again.close()
  }
}
