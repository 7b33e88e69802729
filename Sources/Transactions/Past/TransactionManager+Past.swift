package import Encoding
internal import Platform
internal import Storage
internal import Synchronization

// Reading the past: by version (`TransactionOptions.asOf`), and by time.
//
//   0E · time, u64 big endian, ns since 1970        → the newest version at that time, u64 little endian
//
// What is read must not be collected: `keepHistory` moves the engine's floor along, so that versions younger than the
// retention stay. The times of versions are in memory (VersionTimes.swift); with a retention the leader writes one down now and
// then, so that they are known after a restart and on other nodes.

/// The times of versions, as this node knows them.
struct KnownTimes {
  var times = VersionTimes()
  /// Whether those that were written down are among them.
  var isComplete = false
  /// Up to where no time is left to be written down.
  var written = Version.zero
}

extension TransactionManager {
  private static let timeSpace: UInt8 = 14

  /// What is known of the state at a time.
  package enum PastState: Hashable, Sendable {
    case version(Version)
    /// The time is to come.
    case future
    /// Nothing older than `oldest` can be read; nil: nothing old at all.
    case gone(oldest: UInt64?)
  }

  /// The time by which ages are counted: the clock's, or that of the newest commit where the clock has gone back.
  package var pastReference: UInt64 {
    max(LinuxClock().wallNanoseconds, known.withLock { $0.times.marks.last?.time ?? 0 })
  }

  /// The newest version at `time`, in nanoseconds since 1970, if its snapshot can still be read.
  package func state(at time: UInt64) throws(TransactionError) -> PastState {
    if time > pastReference { return .future }
    try completeTimes()
    let floor = engine.oldestReadable
    return known.withLock { known in
      if let version = known.times.version(at: time), version >= floor { return .version(version) }
      return .gone(oldest: known.times.time(of: floor))
    }
  }

  /// When `version` was committed, about; nil where that is not known.
  package func time(of version: Version) throws(TransactionError) -> UInt64? {
    try completeTimes()
    return known.withLock { $0.times.time(of: version) }
  }

  /// Takes in what was written down, once.
  private func completeTimes() throws(TransactionError) {
    if known.withLock({ $0.isComplete }) { return }
    let written = try writtenTimes()
    known.withLock { known in
      known.times.add(written)
      known.isComplete = true
    }
  }

  package func writtenTimes() throws(TransactionError) -> [VersionTimes.Mark] {
    var options = TransactionOptions(isReadOnly: true)
    options.isLocal = true
    let reading = try begin(options)
    defer { reading.rollback() }
    let cursor = try reading.cursor(KeyRange(prefix: [Self.timeSpace]), isRemembered: false)
    defer { cursor.close() }
    var found: [VersionTimes.Mark] = []
    while try cursor.next() {
      guard unsafe cursor.key.count == 9, unsafe cursor.value.count == 8 else { continue }
      let time = unsafe UInt64(bigEndian: cursor.key.loadUnaligned(fromByteOffset: 1, as: UInt64.self))
      let version = unsafe UInt64(littleEndian: cursor.value.loadUnaligned(as: UInt64.self))
      found.append(VersionTimes.Mark(time: time, version: Version(version)))
    }
    return found
  }

  // MARK: Retention

  /// Keeps what was visible in the last `retentionNanoseconds`, and lets go of what is older. To be called now and then.
  package func keepHistory(_ retentionNanoseconds: UInt64) throws(TransactionError) {
    try completeTimes()
    let now = pastReference
    let start = now - min(now, retentionNanoseconds)
    let (oldest, last, written) = known.withLock { ($0.times.version(at: start), $0.times.marks.last, $0.written) }
    // Of what nobody knows how old it is, everything is kept.
    if let oldest { engine.garbageFloor = max(oldest, engine.oldestReadable) }
    guard currentTerm != Self.noTerm, options.refusal == nil, let last, written < last.version else { return }
    try write(last, forgettingBefore: start)
  }

  /// Writes down a mark that was the last a moment ago.
  package func write(_ mark: VersionTimes.Mark, forgettingBefore start: UInt64) throws(TransactionError) {
    var options = TransactionOptions()
    options.isolation = .readCommitted
    options.givesWay = false
    let transaction = try begin(options)
    defer { transaction.rollback() }
    // The newest of those before the beginning still says what was then.
    let old = try writtenTimes().filter { $0.time < start }.dropLast()
    for mark in old { try transaction.delete(Self.key(mark.time)) }
    var value = ByteWriter(capacity: 8)
    value.append(integer: mark.version.rawValue)
    try transaction.put(Self.key(mark.time), value.bytes)
    let version = try transaction.commit(durable: false)
    // The row itself needs no time, but what was committed between the mark and it does.
    let next = mark.version.advanced(by: 1)
    known.withLock { $0.written = version == next ? next : mark.version }
  }

  private static func key(_ time: UInt64) -> [UInt8] {
    var key = ByteWriter(capacity: 9)
    key.append(timeSpace)
    key.append(bigEndian: time)
    return key.bytes
  }
}
