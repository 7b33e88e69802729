internal import Platform

// Which locked keys are about to go: see Transaction+Occupancy.swift.

extension LockTable {
  /// For the one who has the key's node locked for update. A rollback to a savepoint that leaves the lock leaves this, too.
  func noteRemoval(_ key: UnsafeRawBufferPointer, by owner: LockOwner) {
    let hash = unsafe keyHash(key)
    let stripe = unsafe stripe(of: hash)
    unsafe latch(stripe)
    unsafe find(stripe, key, hash)?.pointee.remover = owner.id
    unsafe unlatch(stripe)
  }

  /// False only if nobody has removed the key and still holds it.
  func isBeingRemoved(_ key: UnsafeRawBufferPointer, _ hash: UInt64, for asking: LockOwner) -> Bool {
    let stripe = unsafe stripe(of: hash)
    unsafe latch(stripe)
    defer { unsafe unlatch(stripe) }
    // Claims first: one that is prepared meanwhile has its nodes before it ends.
    if claims.isInUse, unsafe claims.mayCover(key, for: asking),
      unsafe !isFreeAmongOthers(asking, key, LockStrength.keyShare.rawValue, stripe)
    {
      return true
    }
    guard let node = unsafe find(stripe, key, hash) else { return false }
    let strongest = unsafe node.pointee.crowd?.takeUnretainedValue().strongest(without: 0) ?? node.pointee.strength
    guard strongest == LockStrength.update.rawValue else { return false }
    return unsafe holders(of: node).contains { unsafe $0.owner.isPrepared || $0.owner.id == node.pointee.remover }
  }
}
