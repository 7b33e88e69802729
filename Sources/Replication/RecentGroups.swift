internal import Commits
internal import Encoding
internal import Synchronization

/// Copies of the groups that were delivered last, while anybody has a place in the changes. Who keeps up asks for just those,
/// and the log's files are read past the page cache: it would wait for the device, and commits for its reads.
final class RecentGroups: Sendable {
  private struct Head {
    var slot: Slot
    var firstVersion: Version
    var transactionCount: Int
    var time: UInt64
    var sizeBytes: Int

    var nextVersion: Version { firstVersion.advanced(by: UInt64(transactionCount)) }
  }

  /// Groups without a gap in their versions, and their payloads one behind the other.
  private struct Copies {
    var heads: [Head] = []
    var payloads: [UInt8] = []

    var sizeBytes: Int { payloads.count + heads.count * MemoryLayout<Head>.stride }

    mutating func removeFirst(_ count: Int) {
      payloads.removeSubrange(..<heads[..<count].reduce(0) { $0 + $1.sizeBytes })
      heads.removeSubrange(..<count)
    }
  }

  private static let greatestGroupSizeBytes = 64 << 10
  /// Enough for the small commits between two looks of a follower. No more, since a commit waits while they are copied.
  private static let keptSizeBytes = 512 << 10

  let isWanted = Atomic(false)
  private let copies = Mutex(Copies())

  @inline(__always)
  func note(_ group: ChosenGroup) { if isWanted.load(ordering: .relaxed) { keep(group) } }

  private func keep(_ group: ChosenGroup) {
    let sizeBytes = unsafe group.payload.count
    guard group.transactionCount > 0, sizeBytes <= Self.greatestGroupSizeBytes else { return }
    copies.withLock { copies in
      if copies.heads.last?.nextVersion != group.firstVersion { copies.removeFirst(copies.heads.count) }
      // Half at once: each time all that stay are moved.
      while copies.sizeBytes + sizeBytes > Self.keptSizeBytes { copies.removeFirst((copies.heads.count + 1) / 2) }
      copies.heads.append(
        Head(
          slot: group.slot, firstVersion: group.firstVersion, transactionCount: group.transactionCount,
          time: group.time, sizeBytes: sizeBytes))
      unsafe copies.payloads.append(contentsOf: group.payload)
    }
  }

  /// Hands over the groups with versions behind `version` through the slot `end`, until `body` returns false. False, and none,
  /// unless all of them are here.
  func read(after version: Version, through end: Slot, _ body: (ChosenGroup, UInt64) -> Bool) -> Bool {
    guard let found = copy(after: version, through: end) else { return false }
    unsafe found.payloads.withUnsafeBytes { payloads in
      var offset = 0
      for head in found.heads where head.slot <= end {
        let group = unsafe ChosenGroup(
          slot: head.slot, firstVersion: head.firstVersion, transactionCount: head.transactionCount,
          payload: UnsafeRawBufferPointer(rebasing: payloads[offset..<offset + head.sizeBytes]))
        guard body(group, head.time) else { return }
        offset += head.sizeBytes
      }
    }
    return true
  }

  private func copy(after version: Version, through end: Slot) -> Copies? {
    copies.withLock { copies in
      let next = version.advanced(by: 1)
      guard let first = copies.heads.first, let last = copies.heads.last, first.firstVersion <= next, last.slot >= end
      else { return nil }
      let heads = copies.heads[(copies.heads.lastIndex { $0.nextVersion <= next }.map { $0 + 1 } ?? 0)...]
      let payloads = copies.payloads.suffix(heads.reduce(0) { $0 + $1.sizeBytes })
      // By their pointers: an array that is made of all of another shares it, and the next commit would copy that.
      return unsafe Copies(
        heads: heads.withUnsafeBufferPointer { unsafe Array($0) },
        payloads: payloads.withUnsafeBufferPointer { unsafe Array($0) })
    }
  }
}
