internal import Commits
internal import Encoding
internal import Log
internal import Platform

/// Transactions on their way into one record of a lone node, and those who wait for them. Used again and again.
///
/// `@unchecked Sendable`: until it is closed it is changed under the pipeline's lock; then by the one thread that writes.
final class CommitGroup: @unchecked Sendable {
  var batches = GroupBatches()
  /// Whether somebody waits for it (otherwise nobody needs it written yet), and whether for its durability.
  var isAsked = false
  var needsDurability = false
  /// Somebody waits for it who would not wait for the disk: it is not held for others.
  var isUrgent = false
  /// Threads that sleep on `word`.
  var waiterCount = 0
  var callbacks: [Callback] = []
  /// Room for so many is taken at once: it would grow under the pipeline's lock.
  static let usualCallbackCount = 24
  /// Changes when the group is delivered, has failed, or one of its waiters is to write it.
  let word = FutexWord()
  /// When it was closed: what its record says, unless it shares one with later groups.
  var time: UInt64 = 0
  /// One waiter has been woken to write it.
  var isPromoted = false

  /// Somebody who does not sleep.
  struct Callback {
    var version: Version
    var needsDurability: Bool
    var body: @Sendable (Result<Void, CommitError>) -> Void
  }

  var isEmpty: Bool { batches.isEmpty }
  var lastVersion: Version { batches.lastVersion }

  /// What its record may take in the log.
  var reservedSizeBytes: Int { isEmpty ? 0 : Self.reservedSizeBytes(batches.count) }

  /// What a frame with a record of `count` payload bytes takes at most, with control records beside it.
  static func reservedSizeBytes(_ count: Int) -> Int {
    (count + RecordHeader.sizeBytes + FrameHeader.sizeBytes + 512 + logBlockSizeBytes - 1)
      / logBlockSizeBytes * logBlockSizeBytes
  }

  /// As it is to be applied. The payload is valid until `reset`.
  func chosen(_ slot: Slot) -> ChosenGroup {
    unsafe ChosenGroup(
      slot: slot, firstVersion: batches.firstVersion, transactionCount: batches.transactionCount, time: time,
      payload: batches.payload)
  }

  /// Empties it for its next use.
  func reset() {
    batches.removeAll()
    isAsked = false
    needsDurability = false
    isUrgent = false
    waiterCount = 0
    isPromoted = false
  }
}
