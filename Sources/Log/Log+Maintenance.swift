package import Encoding
internal import Platform
internal import Synchronization

// What is done to a log's files beside writing: preparing segments ahead of need, and giving back those that are no longer
// needed.

extension Log {
  // MARK: Maintenance

  func startMaintenance() {
    guard options.background else { return }
    maintenance.withLock { slot in
      slot = BackgroundThread("segments") { [weak self, wanted] in
        while true {
          let seen = wanted.load()
          guard let log = self, !log.isStopping.load(ordering: .acquiring) else { return }
          log.maintain()
          if log.isStopping.load(ordering: .acquiring) { return }
          wanted.wait(while: seen)
        }
      }
    }
  }

  func wakeMaintenance() {
    guard options.background else { return }
    wanted.increment()
    wanted.wake(1)
  }

  /// What a very large transaction has left would be written for long, and thrown away behind its only use.
  func isWorthFilling(_ sizeBytes: Int) -> Bool { sizeBytes <= 4 * options.segmentSizeBytes }

  /// Prepares the next segment. Spares come from recycling alone: filling disturbs those who commit
  /// (docs/performance.md). Errors wait until the room is needed: then they
  /// are the writer's.
  package func maintain() {
    // A database that is only read needs no second segment.
    let (isUsed, isFilled) = shared.withLock { shared in
      (
        shared.failure == nil && shared.index.head.state.last.slot > shared.segments[0].before.slot,
        shared.segments[shared.segments.count - 1].isFilled
      )
    }
    guard isUsed, isNextDue.load(ordering: .acquiring) else { return }
    let ahead = FillingAhead(self, isLate: !isFilled)
    do throws(LogError) {
      if files.preparedRoomBytes > 0 {
        if !ahead.isNeedless { try files.fillPrepared(ahead) }
        return
      }
      // The log leaves a segment that only has its space for one that has room for what is left there.
      let left = isFilled ? 0 : max(0, room.load(ordering: .acquiring))
      // A bulk will use some of that, and its spares are a little shorter than its segments.
      let need = ahead.isNeedless ? left - left / 8 : left
      guard isWorthFilling(need) else { return }
      try files.prepare(need: need, retained: segmentSizes.sizeBytes, ahead: ahead)
    } catch {}
  }

  // MARK: Truncating

  /// Gives back the segments that hold no record behind `slot`: the tables (and the archive) have them. Whole segments
  /// only, the oldest first, never what a reader still needs.
  package func truncate(through slot: Slot) throws(LogError) { _ = try truncate(through: slot, atMost: .max) }

  /// The same, but no more than `limitSizeBytes`, or one segment: many at once keep the device busy with discards.
  ///
  /// - Returns: the bytes given back; 0 where nothing is left to give.
  package func truncate(through slot: Slot, atMost limitSizeBytes: UInt64) throws(LogError) -> UInt64 {
    try giveBack(through: slot, atMost: limitSizeBytes, recycles: true)
  }

  private func giveBack(through slot: Slot, atMost limitSizeBytes: UInt64, recycles: Bool) throws(LogError) -> UInt64 {
    try truncating.withLock { (leaving) throws(LogError) in
      var done: UInt64 = 0
      do throws(DiskError) {
        if let segment = leaving { try files.removeWhatIsLeft(at: segment.path) }
        leaving = nil
        while done < limitSizeBytes, let segment = removableSegment(through: slot) {
          leaving = segment
          if recycles {
            try files.recycle(segment, retained: segmentSizes.sizeBytes)
          } else {
            try files.remove(segment)
          }
          leaving = nil
          done += segment.fileSizeBytes
        }
      } catch {
        // The log is intact; a segment too many is only space.
        if error.kind == .io { throw poison(error) }
        throw .disk(error)
      }
      return done
    }
  }

  /// Whether the log's files take much, and nobody follows its changes. Opening reads its segments to their ends.
  package var isWorthShrinking: Bool {
    let isFree = shared.withLock { $0.kept == nil && $0.readers.isEmpty && $0.failure == nil }
    return isFree && segmentSizes.sizeBytes + files.unusedSizeBytes > 16 * UInt64(options.firstSegmentSizeBytes)
  }

  /// Goes on in a segment of the smallest size, and gives back all other files. For who closes: no maintenance runs, and no
  /// record is needed any more. It may end anywhere.
  func shrink() throws(LogError) {
    try writer.withLock { (writer) throws(LogError) in
      guard !writer.isNextBegun, !writer.isEndUnknown else { return }
      try onDisk { () throws(DiskError) in try files.leaveSmallest() }
      try changeSegment(&writer, need: 0)
    }
    _ = try giveBack(through: state.last.slot, atMost: .max, recycles: false)
  }

  /// Whether more could be given back, through `slot`, were it not for a reader, or who follows the changes.
  package func readersKeep(through slot: Slot) -> Bool {
    shared.withLock { shared in
      let needed = min(shared.readers.values.min() ?? slot, shared.kept ?? slot)
      guard shared.segments.count > 1, shared.failure == nil else { return false }
      return shared.segments[0].greatestSlot <= slot && shared.segments[0].greatestSlot > needed
    }
  }

  /// Takes the oldest segment out of the log if it can go.
  private func removableSegment(through slot: Slot) -> SegmentInfo? {
    shared.withLock { shared in
      guard shared.segments.count > 1, shared.failure == nil else { return nil }
      let bound = min(slot, shared.readers.values.min() ?? slot, shared.kept ?? slot)
      let dropsNewest = options.isMutated(LogMutants.dropsNewestFirst) && shared.segments.count > 2
      let index = dropsNewest ? shared.segments.count - 2 : 0
      guard shared.segments[index].greatestSlot <= bound,
        shared.index.pendingSyncSegment.map({ $0 > shared.segments[index].sequence }) ?? true
      else { return nil }
      let removed = shared.segments.remove(at: index)
      shared.index.drop(throughSegment: removed.sequence, greatest: removed.greatestSlot)
      return removed
    }
  }

  /// The bytes that frames (and the heads of segments) take at present, without what is not yet written in the newest.
  package var writtenSizeBytes: UInt64 {
    let (newest, end) = writer.withLock { ($0.header.sequence, $0.offset) }
    return shared.withLock { shared in
      shared.segments.reduce(0) { $0 + ($1.sequence == newest ? end : $1.fileSizeBytes) }
    }
  }

  /// The bytes of all frames written since the log was opened, padding included.
  package var framesSizeBytes: UInt64 { framesSize.load(ordering: .relaxed) }

  /// How far into the log a slot is, in bytes from a place that stays while the log is open: where its record lies, for one
  /// that was there when the log was opened, and otherwise what has been written so far. 0 where that cannot be told.
  package func reach(of slot: Slot) -> UInt64 {
    guard slot <= opened.last else { return opened.sizeBytes + framesSizeBytes }
    return shared.withLock { shared in
      guard let place = shared.index.place(of: slot), let start = opened.starts[place.segment] else { return 0 }
      return start + place.offset
    }
  }

  /// The number of segments, and the bytes that they take, without spares.
  package var segmentSizes: (count: Int, sizeBytes: UInt64) {
    shared.withLock { ($0.segments.count, $0.segments.reduce(0) { $0 + $1.fileSizeBytes }) }
  }
}
