package import Encoding
package import Log
internal import Platform

/// The hybrid logical clock of whoever builds records: the wall's time, and more than what any record before said.
struct LeaderClock: Sendable {
  private var last: UInt64

  init(after last: UInt64) { self.last = last }

  mutating func next(_ wallNanoseconds: UInt64) -> UInt64 {
    last = max(last &+ 1, wallNanoseconds)
    return last
  }
}

extension RecordHeader {
  /// That of the record which follows `last`: the next slot, the next version, linked to it. The same on one node and on
  /// several.
  init(
    _ type: RecordType, after last: LogPosition, origin: LogBallot, transactionCount: Int, leaderTime: UInt64,
    safeVersion: Version, chosenAtBuild: Slot
  ) {
    self.init(
      type: type, slot: last.slot.next, origin: origin, firstVersion: last.version.advanced(by: 1),
      transactionCount: UInt32(transactionCount), leaderTime: leaderTime, safeVersion: safeVersion,
      chosenAtBuild: chosenAtBuild, previousChain: last.chain)
  }
}

/// Gives records their slots, links and times, and builds them: what a leader does, whoever then stores and ships the
/// bytes. One thread at a time.
package struct RecordSequencer: Sendable {
  /// The last record that was built.
  package private(set) var position: LogPosition
  /// Under which ballot records are built.
  package let origin: LogBallot
  private var time: LeaderClock
  private var builder = RecordBuilder()

  /// Continues a log in a new leadership.
  package init(after state: LogState, origin: LogBallot) {
    position = state.last
    self.origin = origin
    time = LeaderClock(after: state.leaderTime)
  }

  private func header(_ type: RecordType, _ count: Int, _ time: UInt64, _ chosen: Slot) -> RecordHeader {
    RecordHeader(
      type, after: position, origin: origin, transactionCount: count, leaderTime: time,
      safeVersion: position.version, chosenAtBuild: chosen)
  }

  /// The time of a group that is made now: later than any before.
  package mutating func nextTime(wallNanoseconds: UInt64) -> UInt64 { time.next(wallNanoseconds) }

  /// Builds the record of a group of transactions at the end of `frame`. `time` is from `nextTime`.
  package mutating func appendGroup(
    _ payload: UnsafeRawBufferPointer, transactionCount: Int, time: UInt64, chosen: Slot, to frame: FrameBuffer
  ) -> RecordHeader {
    var header = header(.transactionGroup, transactionCount, time, chosen)
    let chain = unsafe frame.append(&header, payload: payload, using: &builder)
    position = LogPosition(slot: header.slot, chain: chain, version: header.lastVersion)
    return header
  }

  /// Builds the first record of the leadership, and around it what a single acceptor does in both phases: it promises
  /// the ballot, and accepts the log so far, with this record at its end, as the ballot's.
  package mutating func appendEpochStart(wallNanoseconds: UInt64, to frame: FrameBuffer) {
    let before = position
    var header = header(.epochStart, 0, time.next(wallNanoseconds), before.slot)
    let empty = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
    // The chain value comes before the record that it belongs to: build it once aside.
    let scratch = FrameBuffer(capacitySizeBytes: logBlockSizeBytes)
    let chain = unsafe scratch.append(&header, payload: empty, using: &builder)
    frame.append(.promise(origin))
    frame.append(.syncBegin(SyncBegin(ballot: origin, before: before, end: header.slot, endChain: chain)))
    let again = unsafe frame.append(&header, payload: empty, using: &builder)
    precondition(again == chain)
    frame.append(.syncEnd(ballot: origin, end: header.slot, endChain: chain))
    position = LogPosition(slot: header.slot, chain: chain, version: before.version)
  }
}
