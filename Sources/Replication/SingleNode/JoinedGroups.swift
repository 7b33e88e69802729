internal import Commits
internal import Encoding
internal import Log

// Small groups that were delivered without waiting for the disk, and have no record yet.
//
// A thread that does not wait for the disk has a group for each commit. With a record each, the headers would be half of the
// log, nothing would be long enough to compress, and the log's index would have an entry for each. So groups that follow each
// other closely share a slot, and their record is built when it is about to be written.
//
// 1. A group joins the slot before it only where the state machine has applied it so (`StateMachine.extend`): tables hold whole
//    slots.
// 2. A record has the time of its last group. Whoever asks the log for a time finds the state of at most `spanNanoseconds`
//    earlier, never a later one.
// 3. Nothing else gets a slot before these have their records.

struct JoinedGroups {
  /// The groups of one slot.
  private struct Run {
    var sizeBytes = 0
    var transactionCount = 0
    let firstTime: UInt64
    var lastTime: UInt64
  }

  /// A longer group gains little, and would be copied once more.
  static let largestGroupSizeBytes = 2 << 10
  /// As far as LZ4 looks back.
  private static let runSizeBytes = 64 << 10
  private static let spanNanoseconds: UInt64 = 1_000_000

  private var runs: [Run] = []
  private var payloads: [UInt8] = []

  var isEmpty: Bool { runs.isEmpty }
  var slotCount: UInt64 { UInt64(runs.count) }
  /// What their records add to a frame at most.
  var sizeBytes: Int { payloads.count + runs.count * (RecordHeader.sizeBytes + 8) }

  /// Whether a group of that time may join the last slot.
  func isOpen(at time: UInt64) -> Bool {
    guard let last = runs.last else { return false }
    return last.sizeBytes < Self.runSizeBytes && time - last.firstTime <= Self.spanNanoseconds
  }

  /// Adds a group to the last slot, or as the first of the next.
  mutating func append(_ group: ChosenGroup, toLast: Bool) {
    if !toLast { runs.append(Run(firstTime: group.time, lastTime: group.time)) }
    let last = runs.count - 1
    runs[last].sizeBytes += unsafe group.payload.count
    runs[last].transactionCount += group.transactionCount
    runs[last].lastTime = group.time
    unsafe payloads.append(contentsOf: group.payload)
  }

  /// Builds their records at the end of `frame`, and forgets them.
  mutating func build(_ sequencer: inout RecordSequencer, chosen: Slot, into frame: FrameBuffer) {
    guard !isEmpty else { return }
    unsafe payloads.withUnsafeBytes { payloads in
      var start = 0
      for run in runs {
        _ = unsafe sequencer.appendGroup(
          UnsafeRawBufferPointer(rebasing: payloads[start..<start + run.sizeBytes]),
          transactionCount: run.transactionCount, time: run.lastTime, chosen: chosen, to: frame)
        start += run.sizeBytes
      }
    }
    runs.removeAll(keepingCapacity: true)
    payloads.removeAll(keepingCapacity: true)
  }
}
