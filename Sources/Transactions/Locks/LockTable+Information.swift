internal import Platform
internal import Storage

// What the lock table holds, for system views and messages.

extension LockTable {
  /// The number of keys that are locked or waited for.
  var lockedKeyCount: Int { nodeCount + waitLatch.withLock { claims.count } }

  /// How many of them take memory until their transactions end.
  var nodeCount: Int {
    var count = 0
    for index in 0..<LockTable.stripeCount {
      let stripe = unsafe stripe(at: index)
      unsafe latch(stripe)
      unsafe count += stripe.pointee.count
      unsafe unlatch(stripe)
    }
    return count
  }

  /// Calls `body` with every node, under its stripe's latch.
  func forEachNode(_ body: (UnsafeMutablePointer<Stripe>, LockNodePointer) -> Void) {
    for index in 0..<LockTable.stripeCount {
      let stripe = unsafe stripe(at: index)
      unsafe latch(stripe)
      for bucket in unsafe 0...stripe.pointee.mask {
        var node = unsafe stripe.pointee.buckets[bucket]
        while let current = unsafe node {
          unsafe node = unsafe current.pointee.next
          unsafe body(stripe, current)
        }
      }
      unsafe unlatch(stripe)
    }
  }

  /// The sessions that wait, with those that each waits for. A queue has the square of its length of those, so they are told of
  /// one session, if any.
  func waitingSessions(holdersOf session: UInt64?) -> [UInt64: [UInt64]] {
    waitLatch.lock()
    defer { waitLatch.unlock() }
    let waiters = unsafe waiting.map { unsafe $0.takeUnretainedValue() }
    return Dictionary(
      waiters.map { ($0.reference.session, $0.reference.session == session ? blockers(of: $0).map(\.session) : []) }
        + standingBack.map { ($0.session, $1.holders.map(\.session)) }, uniquingKeysWith: +)
  }

  /// Everything that is held or waited for.
  func information() -> [LockInformation] {
    waitLatch.lock()
    defer { waitLatch.unlock() }
    var result: [LockInformation] = []
    unsafe forEachNode { _, node in
      let keys = unsafe KeyRange(key: Array(node.pointee.keyBytes))
      for (owner, strength) in unsafe holders(of: node) {
        result.append(
          LockInformation(
            transaction: owner.reference, keys: keys, strength: lockStrength(strength), isGranted: true,
            isPrepared: owner.isPrepared))
      }
      for owner in unsafe node.pointee.crowd?.takeUnretainedValue().waitingOwners ?? [] {
        result.append(
          LockInformation(
            transaction: owner.reference, keys: keys, strength: lockStrength(owner.waitStrength), isGranted: false))
      }
    }
    for lock in rangeLocks {
      let owner = unsafe lock.owner.takeUnretainedValue()
      result.append(
        LockInformation(
          transaction: owner.reference, keys: lock.range, strength: .update, isGranted: lock.isGranted,
          isPrepared: owner.isPrepared))
    }
    return result
      + standingBack.map {
        LockInformation(
          transaction: $0, keys: $1.keys, strength: $1.strength, isGranted: false)
      }
  }

  /// What does not hold of a key that more than one transaction wants; nil if all does. Under `waitLatch` and the stripe's
  /// latch.
  func brokenInvariant(of node: LockNodePointer) -> String? {
    guard let crowd = unsafe node.pointee.crowd?.takeUnretainedValue() else { return nil }
    var strengths = unsafe crowd.holders.map(\.strength).sorted()
    let counts = [crowd.counts.1, crowd.counts.2, crowd.counts.3, crowd.counts.4]
    guard counts == (1...4).map({ strength in strengths.count { $0 == strength } }) else {
      return "holders are miscounted"
    }
    if unsafe crowd.holders.contains(where: { unsafe $0.owner.takeUnretainedValue().isPrepared }) {
      strengths = []
    }
    if let strongest = strengths.popLast(), let next = strengths.popLast(), strongest + next > 4 {
      return "\(strongest) and \(next) are held together"
    }
    guard let first = crowd.waitingOwners.first else { return nil }
    let isHeldUp = crowd.strongest(without: first.waitOwn) + first.waitStrength > 4
    return unsafe isHeldUp || isRangeLocked(node.pointee.keyBytes, for: first)
      ? nil : "the first in the queue waits for nobody"
  }

  /// Who holds a node's key. Under the stripe's latch.
  func holders(of node: LockNodePointer) -> [(owner: LockOwner, strength: UInt8)] {
    if let crowd = unsafe node.pointee.crowd?.takeUnretainedValue() {
      return unsafe crowd.holders.map { unsafe ($0.owner.takeUnretainedValue(), $0.strength) }
    }
    guard let holder = unsafe node.pointee.holder else { return [] }
    return unsafe [(holder.takeUnretainedValue(), node.pointee.strength)]
  }
}

extension Transaction {
  /// Runs `pause`, during which the transaction is shown to wait for what it was refused, and is in nobody's way.
  package func standingBack<E>(from refusal: LockRefusal, _ pause: () throws(E) -> Void) throws(E) {
    let table = manager.lockTable
    table.waitLatch.withLock { table.standingBack[reference] = refusal }
    defer { table.waitLatch.withLock { table.standingBack[reference] = nil } }
    try pause()
  }
}

extension TransactionManager {
  /// See `LockTable.nodeCount`.
  package var lockNodeCount: Int { lockTable.nodeCount }
}
