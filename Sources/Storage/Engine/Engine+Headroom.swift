internal import Encoding
internal import Platform
internal import Synchronization

// Refusing commits before the disk is full. To give space back takes space: a commit, a flush, and a table written anew. So
//
//   free space  ≥  what is yet to be flushed  +  the commit, in the log and in a table  +  `TableStore.headroomBytes`
//
// or the commit is refused. What deletes may use the headroom. The file system is asked when commits have used up an allowance.

/// What commits may take before the disk is looked at again.
struct Headroom: ~Copyable {
  let allowanceBytes = Atomic(0)
  /// Whether an ordinary commit was refused, and none admitted since.
  let isShort = Atomic(false)
  /// Whether the last flush failed: known without the writer's lock.
  let isFlushFailing = Atomic(false)
  /// What the flush that runs has written of staged records.
  let takenSizeBytes = Atomic<UInt64>(0)
}

/// How far into the headroom a commit may go.
package enum RoomClaim: Sendable {
  case ordinary
  /// Half of it: rows are deleted.
  case deleting
  /// All: whole ranges are deleted, or the system notes something on the way to that.
  case dropping
}

extension Engine {
  /// False where `lackOfRoom` is to be asked. One atomic operation.
  @inline(__always)
  package func takeAllowance(batchSizeBytes: Int) -> Bool {
    // A commit may have a block of the log to itself.
    headroom.allowanceBytes.wrappingSubtract(2 * batchSizeBytes + 4096, ordering: .relaxed).newValue >= 0
  }

  /// Whether commits are being refused for want of space.
  package var isShortOfSpace: Bool { headroom.isShort.load(ordering: .relaxed) }

  /// What others may take of the disk before commits are refused. Asks the file system.
  package var spareSizeBytes: UInt64 {
    guard let free = store.freeSizeBytes else { return .max }
    return free - min(free, unflushed().sizeBytes + store.headroomBytes)
  }

  /// Why a commit cannot be taken; nil where it can. On a disk that is nearly full this may wait for a flush or a merge.
  ///
  /// - Parameter staged: records that the commit takes in: its flush writes them once more.
  package func lackOfRoom(batchSizeBytes: Int, staged: KeyRange?, _ claim: () -> RoomClaim) -> String? {
    if let failure = failingFlush(claim) { return refuse("tables cannot be written: \(failure)") }
    let wanted = UInt64(2 * batchSizeBytes) + (staged.flatMap { try? store.current.sizeBytes(of: $0) } ?? 0)
    var hasFlushed = false
    let deadline = LinuxClock().bootNanoseconds + Self.mostWaitNanoseconds
    while case let turn = store.compaction.turns.load(), let free = store.freeSizeBytes {
      let (unflushed, takesStaged) = unflushed()
      let kept = store.headroomBytes
      let needed = wanted + unflushed + kept
      flushEarly(free: free - min(free, kept / 2))
      if free >= needed {
        allow(Int(min((free - needed) / 8, 16 << 20)))
        return nil
      }
      let claim = claim()
      switch claim {
      case .dropping: return nil
      case .deleting where free + (kept - options.leastFreeSizeBytes / 2) / 2 >= needed: return nil
      default: break
      }
      // Tables are smaller than memtables, and the log gets shorter. But staged records may take minutes.
      guard !hasFlushed, !takesStaged, unflushed > 256 << 10, free > unflushed / 2,
        !headroom.isFlushFailing.load(ordering: .relaxed)
      else {
        if claim == .deleting, awaitCompaction(turn, until: deadline) { continue }
        return refuse(
          "the disk of \(store.directory) has \(free >> 20) MiB free, and this commit needs \(needed >> 20 + 1) MiB, "
            + "of which \(kept >> 20) are kept for giving space back")
      }
      hasFlushed = true
      EventLoop.blocking { _ = try? flush() }
    }
    allow(16 << 20)
    return nil
  }

  private static let mostWaitNanoseconds: UInt64 = 10_000_000_000

  /// A merge has its inputs and its outputs on the disk until it ends, and may have taken the headroom for that.
  ///
  /// - Returns: whether one has run since `turn`, so that another look is worth it.
  private func awaitCompaction(_ turn: UInt32, until deadline: UInt64) -> Bool {
    let control = store.compaction
    guard LinuxClock().bootNanoseconds < deadline else { return false }
    guard turn % 2 == 1 else { return control.turns.load() != turn }
    // Others may free space, too.
    EventLoop.blocking { control.turns.wait(while: turn, timeoutNanoseconds: Self.mostWaitNanoseconds / 100) }
    return true
  }

  private func allow(_ sizeBytes: Int) {
    let isFailing = headroom.isFlushFailing.load(ordering: .relaxed)
    headroom.allowanceBytes.store(isFailing ? 0 : sizeBytes, ordering: .relaxed)
    headroom.isShort.store(false, ordering: .relaxed)
  }

  private func refuse(_ reason: String) -> String {
    headroom.isShort.store(true, ordering: .relaxed)
    return reason
  }

  /// A quota does not show as free space, nor does a failing device. Memory is bounded all the same.
  private func failingFlush(_ claim: () -> RoomClaim) -> DiskError? {
    guard headroom.isFlushFailing.load(ordering: .relaxed) else { return nil }
    let most = max(1, options.waitingMemtables) * (claim() == .dropping ? 4 : 1)
    return writer.withLock { writer in
      guard case .disk(let error) = writer.flushFailure, writer.waiting.count >= most else { return nil }
      return error
    }
  }

  func unflushed() -> (sizeBytes: UInt64, takesStaged: Bool) {
    let state = states.current
    var staged: UInt64 = 0
    for interval in state.staged.joined() { staged += (try? state.tables.sizeBytes(of: interval.range)) ?? 0 }
    staged -= min(staged, headroom.takenSizeBytes.load(ordering: .relaxed))
    return (state.memtableSizeBytes + staged, !state.staged.isEmpty)
  }

  /// Keeps memtable and log to an eighth of the free space.
  private func flushEarly(free: UInt64) {
    let most = max(1 << 20, free / 8)
    guard most < options.flushAfterLogBytes else { return }
    writer.withLock { writer in
      guard writer.failure == nil, writer.waiting.isEmpty, !writer.active.isEmpty else { return }
      if max(UInt64(writer.active.usedBytes), loggedSizeBytes(writer)) >= most { rotate(&writer) }
    }
  }
}
