internal import Paxos

/// The writes that replace an end of the log and are not on disk yet. The replica goes on as if they were: it may know that a slot
/// is chosen while the files still hold a record there that never was.
struct Replacements: Sendable {
  private var count = 0
  private var cut = SlotNumber.max

  var arePending: Bool { count > 0 }

  /// How far up to `slot` the files may be read.
  func lastSound(through slot: SlotNumber) -> SlotNumber { min(slot, cut) }

  /// - Parameter chosen: how far the log was known to be chosen before the change.
  mutating func queued(_ persist: Persist, chosen: SlotNumber) {
    switch persist.change {
    case .replace(let slot): (count, cut) = (count + 1, min(cut, slot))
    case .install(_, false): (count, cut) = (count + 1, min(cut, chosen))
    default: break
    }
  }

  mutating func written(_ persist: Persist) {
    switch persist.change {
    case .replace, .install(_, false): count -= 1
    default: return
    }
    if count == 0 { cut = .max }
  }
}
