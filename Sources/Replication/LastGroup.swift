internal import Commits
internal import Encoding
internal import Synchronization

/// A copy of the group that was delivered last, while anybody has a place in the changes. Who is woken by a commit asks for just
/// that one, and the log's files are read past the page cache: it would wait for the device.
final class LastGroup: Sendable {
  private struct Copy {
    var slot = Slot(0)
    /// Zero: there is none.
    var firstVersion = Version.zero
    var transactionCount = 0
    var time: UInt64 = 0
    var payload: [UInt8] = []
  }
  private static let greatestSizeBytes = 64 << 10

  let isWanted = Atomic(false)
  private let copy = Mutex(Copy())

  @inline(__always)
  func note(_ group: ChosenGroup) { if isWanted.load(ordering: .relaxed) { keep(group) } }

  private func keep(_ group: ChosenGroup) {
    guard group.transactionCount > 0, unsafe group.payload.count <= Self.greatestSizeBytes else { return }
    copy.withLock { copy in
      (copy.slot, copy.firstVersion) = (group.slot, group.firstVersion)
      (copy.transactionCount, copy.time) = (group.transactionCount, group.time)
      copy.payload.removeAll(keepingCapacity: true)
      unsafe copy.payload.append(contentsOf: group.payload)
    }
  }

  /// Hands the group to `body` if it is all that there is behind `version` through the slot `end`; else returns false.
  func read(after version: Version, through end: Slot, _ body: (ChosenGroup, UInt64) -> Bool) -> Bool {
    let last = copy.withLock { $0 }
    guard last.slot == end, last.firstVersion == version.advanced(by: 1) else { return false }
    unsafe last.payload.withUnsafeBytes { payload in
      let group = unsafe ChosenGroup(
        slot: last.slot, firstVersion: last.firstVersion, transactionCount: last.transactionCount, payload: payload)
      _ = body(group, last.time)
    }
    return true
  }
}
