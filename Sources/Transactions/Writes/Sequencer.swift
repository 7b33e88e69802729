internal import Encoding
internal import Platform

// What the sequencer's latch guards: which versions are given out, and to whom; the certifier; the right of way.
//
//      delivered ──────────┬───── in flight ─────┬───── free
//                    firstInFlight          nextVersion
//
// 1. Versions are given out densely, in the order of the log. Each in flight has its transaction in the ring, sequenced and
//    retained, if this node gave it out.
// 2. A transaction leaves the ring once, by whoever ends it: the delivery, or who learns that it is not chosen. Only then
//    may another one get its version, and only then do the versions behind `firstInFlight` begin: otherwise it would keep
//    its locks for ever.
// 3. `nextVersion` falls only by `discard`, after those from there on have left the ring.

@safe
final class Sequencer: @unchecked Sendable {
  // `@unchecked`: everything is guarded by the latch.
  let latch = Latch()
  @exclusivity(unchecked) var nextVersion: Version
  /// Sequenced and not delivered: a ring by version, each retained. `firstInFlight ..< nextVersion`.
  @exclusivity(unchecked) private var ring: UnsafeMutablePointer<Unmanaged<Transaction>?>
  @exclusivity(unchecked) private var mask: UInt64 = 63
  @exclusivity(unchecked) private(set) var firstInFlight: Version
  @exclusivity(unchecked) var committed: UInt64 = 0
  @exclusivity(unchecked) var certifier: Certifier
  /// The transaction that nobody may overtake; 0: none.
  @exclusivity(unchecked) var rightOfWay: UInt64 = 0
  /// When it was taken, and until when nobody takes it again, on the clock since boot.
  @exclusivity(unchecked) var rightOfWayBegan: UInt64 = 0
  @exclusivity(unchecked) var rightOfWayRestsUntil: UInt64 = 0
  /// Samples of how long certification took.
  @exclusivity(unchecked) var timing = unsafe CertificationTiming()
  /// Who committed last, by version: for messages, and for Staging/Crowd.swift.
  @exclusivity(unchecked) private var committers: UnsafeMutablePointer<Committer>
  private static let committerCount: UInt64 = 4096

  struct Committer: BitwiseCopyable {
    var version: UInt64
    var id: UInt64
    var session: UInt64
    /// The time of its group, where it is the last of a small one that was delivered; otherwise 0.
    var time: UInt64 = 0
  }

  init(nextVersion: Version, options: TransactionManagerOptions) {
    unsafe self.nextVersion = nextVersion
    unsafe firstInFlight = nextVersion
    unsafe committers = .allocate(capacity: Int(Sequencer.committerCount))
    unsafe committers.initialize(
      repeating: Committer(version: 0, id: 0, session: 0), count: Int(Sequencer.committerCount))
    unsafe certifier = unsafe Certifier(options)
    unsafe ring = .allocate(capacity: 64)
    unsafe ring.initialize(repeating: nil, count: 64)
  }

  deinit {
    for place in unsafe 0...Int(mask) { unsafe ring[place]?.release() }
    unsafe ring.deallocate()
    unsafe committers.deallocate()
    unsafe certifier.free()
    unsafe timing.free()
  }

  var rememberedCount: Int { unsafe certifier.keptCount }

  /// Who committed at a version, if that is still known.
  func committer(_ version: Version) -> TransactionReference {
    let entry = unsafe committers[Int(version.rawValue % Sequencer.committerCount)]
    guard entry.version == version.rawValue else { return TransactionReference(id: 0, version: version) }
    return TransactionReference(id: entry.id, session: entry.session, version: version)
  }

  /// A small group that ends with `version` is being delivered.
  func noteSmallGroup(through version: Version, time: UInt64) {
    let entry = unsafe committers + Int(version.rawValue % Sequencer.committerCount)
    if unsafe entry.pointee.version == version.rawValue { unsafe entry.pointee.time = time }
  }

  /// How many small groups within `times` were ended by other sessions than `session`, among the last 64 commits.
  func smallGroupCount(within times: ClosedRange<UInt64>, beside session: UInt64) -> Int {
    let end = unsafe firstInFlight.rawValue
    return (end - min(end, 64)..<end).count { version in
      let entry = unsafe committers[Int(version % Sequencer.committerCount)]
      // Who has no session may be the same program.
      return entry.version == version && entry.session != session && entry.session != 0 && times.contains(entry.time)
    }
  }

  /// Versions go on from `version`; nothing is in flight.
  func restart(at version: Version) {
    unsafe check(leftBehind(below: nextVersion))
    unsafe firstInFlight = version
    unsafe nextVersion = version
  }

  func addInFlight(_ transaction: Transaction, _ version: Version) {
    unsafe precondition(version == nextVersion, "versions are given out in order")
    if unsafe version.rawValue - firstInFlight.rawValue > mask { grow() }
    unsafe ring[Int(version.rawValue & mask)] = unsafe Unmanaged.passRetained(transaction)
    unsafe committers[Int(version.rawValue % Sequencer.committerCount)] = Committer(
      version: version.rawValue, id: transaction.id, session: transaction.session)
    unsafe nextVersion = version.advanced(by: 1)
    transaction.version = version
    transaction.state = .sequenced
  }

  /// Whose version it is, if it is in flight.
  func inFlight(_ version: Version) -> Unmanaged<Transaction>? {
    guard unsafe version >= firstInFlight && version < nextVersion else { return nil }
    return unsafe ring[Int(version.rawValue & mask)]
  }

  /// Takes a version out, if it is that of `expected` (or of anybody); the transaction is the caller's to release.
  func takeInFlight(_ version: Version, of expected: Transaction? = nil) -> Unmanaged<Transaction>? {
    guard unsafe version >= firstInFlight && version < nextVersion else { return nil }
    let place = unsafe Int(version.rawValue & mask)
    let transaction = unsafe ring[place]
    if let expected, unsafe transaction?.toOpaque() != Unmanaged.passUnretained(expected).toOpaque() { return nil }
    unsafe ring[place] = nil
    return unsafe transaction
  }

  /// Everything up to `version` was delivered.
  func delivered(through version: Version) {
    let next = version.advanced(by: 1)
    unsafe check(leftBehind(below: min(next, nextVersion)))
    if unsafe next > firstInFlight { unsafe firstInFlight = next }
    // Groups of others (replay, replication) carry versions that this sequencer did not give.
    if unsafe next > nextVersion { unsafe nextVersion = next }
  }

  /// What is still in flight below `version`, and would keep its locks for ever (2); nil if nothing is.
  private func leftBehind(below version: Version) -> String? {
    var at = unsafe firstInFlight
    while at < version {
      if unsafe ring[Int(at.rawValue & mask)] != nil { return "the transaction of \(at) is passed over" }
      at = at.advanced(by: 1)
    }
    return nil
  }

  private func grow() {
    let larger = unsafe UnsafeMutablePointer<Unmanaged<Transaction>?>.allocate(capacity: Int(mask + 1) * 2)
    unsafe larger.initialize(repeating: nil, count: Int(mask + 1) * 2)
    let newMask = unsafe mask * 2 + 1
    var version = unsafe firstInFlight.rawValue
    while unsafe version < nextVersion.rawValue {
      unsafe larger[Int(version & newMask)] = unsafe ring[Int(version & mask)]
      version += 1
    }
    unsafe ring.deallocate()
    unsafe ring = unsafe larger
    unsafe mask = newMask
  }
}
