internal import Encoding
internal import Platform
internal import Synchronization

/// A file that waits to become the segment after the current one, already under that name.
struct PreparedSegment {
  var sequence: UInt64
  var path: String
  var sizeBytes: UInt64
  /// Whether stale bytes may be in it.
  var isRecycled: Bool
  /// Whether every byte was written once; otherwise it only has its space.
  var isFilled = true
  /// Where filling goes on.
  var zeroedSizeBytes: UInt64 = 0
  /// The writer is about to write into it: nobody fills it any more.
  var isClaimed = false
  var file: any DiskFile
}

/// Makes, prepares and recycles segment files (layout: SegmentHeader.swift).
///
/// `state` is held for moments only; `preparation` is held while a file is filled or renamed, so that the writer, who
/// needs the next segment, waits for a preparation under way instead of starting another.
///
/// A durable write is quickest into a file whose every byte was written before, so segments are filled with zeros ahead of
/// need. Where a writer waits, filling would be a stall of up to 64 MiB, and a bulk gains nothing by it: then the file system
/// is only asked for the space (docs/log-format.md).
final class SegmentFiles: Sendable {
  struct Spare {
    var id: UInt64
    var sizeBytes: UInt64
    var isRecycled: Bool
    var isFilled = true
    var zeroedSizeBytes: UInt64 = 0
  }

  private struct State {
    var prepared: PreparedSegment?
    /// The prepared segment is being filled where it lies.
    var isFillingPrepared = false
    /// A file may still be here, under the next segment's name, that was given up after an error.
    var stray: String?
    var spares: [Spare] = []
    var nextSpare: UInt64 = 1
    /// The number that the next prepared segment gets: one more than the newest in use.
    var nextSequence: UInt64 = 1
  }

  let directory: String
  let disk: any Disk
  let options: LogOptions
  private let state = Mutex(State())
  private let preparation = Mutex(0)
  /// Threads that wait for a file to be filled: then it is only allocated from there on.
  private let waiting = Atomic(0)
  private let rest = FutexWord()

  init(directory: String, disk: any Disk, options: LogOptions) {
    self.directory = directory
    self.disk = disk
    self.options = options
  }

  func path(_ name: LogFileName) -> String { directory + "/" + name.name }

  func syncDirectory() throws(DiskError) {
    if !options.isMutated(LogMutants.skipsDirectorySync) { try disk.syncDirectory(directory) }
  }

  /// What the next segment of a log should measure whose segments take `retained` bytes: half of that, as a power of two
  /// times the first segment's size (1 MiB), and no more than the full size (64 MiB). So what is filled ahead is never much
  /// more than half of what is kept, a log that is kept short has short segments to give back, and a long one changes them
  /// rarely (docs/log-format.md).
  func plannedSizeBytes(retained: UInt64) -> UInt64 {
    let full = UInt64(options.segmentSizeBytes)
    var size = min(UInt64(options.firstSegmentSizeBytes), full)
    while size < full && min(size * 2, full) <= retained / 2 { size = min(size * 2, full) }
    return size
  }

  // MARK: What is there

  /// The bytes for frames in the prepared segment; 0 where none is prepared.
  var preparedRoomBytes: Int {
    state.withLock { $0.prepared.map { Int($0.sizeBytes) - SegmentHeader.sizeBytes } ?? 0 }
  }

  /// The same, if its every byte was written.
  var filledRoomBytes: Int {
    state.withLock { $0.prepared.map { $0.isFilled ? Int($0.sizeBytes) - SegmentHeader.sizeBytes : 0 } ?? 0 }
  }

  /// What the prepared segment and the spares take.
  var unusedSizeBytes: UInt64 { state.withLock { $0.spares.reduce($0.prepared?.sizeBytes ?? 0) { $0 + $1.sizeBytes } } }

  /// Whether there is a prepared segment that only has its space.
  var isPreparedUnfilled: Bool { state.withLock { $0.prepared.map { !$0.isFilled && !$0.isClaimed } ?? false } }

  /// The prepared segment, for the writer alone; it stays prepared until it is taken. Ends its filling, if that is under way.
  func claimPrepared() -> PreparedSegment? {
    let isBeingFilled = state.withLock { state in
      state.prepared?.isClaimed = true
      return state.isFillingPrepared
    }
    if isBeingFilled {
      endFilling()
      preparation.withLock { _ in }
      waiting.subtract(1, ordering: .relaxed)
    }
    return state.withLock { $0.prepared }
  }

  func adopt(prepared: PreparedSegment) { state.withLock { $0.prepared = prepared } }

  /// Says which segment is the newest in use.
  func setCurrent(_ sequence: UInt64) { state.withLock { $0.nextSequence = sequence + 1 } }

  func adopt(spare: Spare) {
    state.withLock {
      $0.spares.append(spare)
      $0.nextSpare = max($0.nextSpare, spare.id + 1)
    }
  }

  /// Takes the prepared segment if it has room for `need` bytes of frames.
  func takePrepared(_ need: Int) -> PreparedSegment? {
    state.withLock { state in
      guard let prepared = state.prepared, Int(prepared.sizeBytes) - SegmentHeader.sizeBytes >= need else { return nil }
      state.prepared = nil
      state.nextSequence = prepared.sequence + 1
      return prepared
    }
  }

  // MARK: Preparing

  /// Sees to it that the next segment is prepared with room for `need` bytes of frames. Nothing that the log needs is
  /// touched: after an error the log is as before.
  ///
  /// `retained`: what the log's segments take. `ahead`: nobody waits for it yet, so that filling leaves the device to
  /// those who write.
  func prepare(need: Int, retained: UInt64, ahead: FillingAhead? = nil) throws(LogError) {
    let isAhead = ahead != nil
    var failure: LogError?
    if !isAhead { endFilling() }
    defer { if !isAhead { waiting.subtract(1, ordering: .relaxed) } }
    // Who writes so fast that he waits gets more: it is only allocated.
    let planned = plannedSizeBytes(retained: isAhead ? retained : 4 * retained)
    preparation.withLock { _ in
      do throws(LogError) {
        try prepareAlone(need: need, planned: planned, ahead: ahead)
      } catch { failure = error }
    }
    if let failure { throw failure }
  }

  /// While this runs nobody else prepares, and what is not prepared cannot be taken: the number stays the same.
  private func prepareAlone(need: Int, planned: UInt64, ahead: FillingAhead?) throws(LogError) {
    let needed = UInt64(roundedToBlock(need) + SegmentHeader.sizeBytes)
    do throws(DiskError) {
      let (isDone, tooSmall, sequence) = state.withLock { state in
        guard let prepared = state.prepared else { return (false, nil as PreparedSegment?, state.nextSequence) }
        // Ahead of need there was none when it was decided to prepare one. The writer has made this one since, and may be
        // writing into it.
        guard prepared.sizeBytes < needed, ahead == nil else { return (true, nil, 0) }
        (state.prepared, state.stray) = (nil, prepared.path)
        return (false, prepared, prepared.sequence)
      }
      if isDone { return }
      if let tooSmall {
        try demote(tooSmall)
      } else if let stray = state.withLock({ $0.stray }) {
        try removeWhatIsLeft(at: stray)
      }
      let spare: Spare
      if let found = takeSpare(atLeast: needed) {
        spare = found
      } else {
        spare = try fill(try affordableSize(max(needed, planned), needed), ahead: ahead)
      }
      let path = path(.segment(sequence))
      guard try disk.status(path) == nil else { throw DiskError(.exists, operation: "make", path: path) }
      state.withLock { $0.stray = path }
      try disk.rename(self.path(.spare(spare.id)), to: path)
      try syncDirectory()
      let file = try disk.open(path, .direct)
      state.withLock {
        $0.stray = nil
        $0.prepared = PreparedSegment(
          sequence: sequence, path: path, sizeBytes: spare.sizeBytes, isRecycled: spare.isRecycled,
          isFilled: spare.isFilled, zeroedSizeBytes: spare.zeroedSizeBytes, file: file)
      }
    } catch {
      throw error.kind == .noSpace ? .noSpace(path: directory, neededSizeBytes: needed) : .disk(error)
    }
  }

  /// Turns a prepared segment that is too small back into a spare.
  private func demote(_ prepared: PreparedSegment) throws(DiskError) {
    let id = state.withLock { state in
      defer { state.nextSpare += 1 }
      return state.nextSpare
    }
    prepared.file.close()
    try disk.rename(prepared.path, to: path(.spare(id)))
    try syncDirectory()
    adopt(
      spare: Spare(
        id: id, sizeBytes: prepared.sizeBytes, isRecycled: prepared.isRecycled, isFilled: prepared.isFilled))
  }

  private func takeSpare(atLeast size: UInt64) -> Spare? {
    state.withLock { state in
      guard
        let index = state.spares.indices.filter({ state.spares[$0].sizeBytes >= size })
          .min(by: { state.spares[$0].sizeBytes < state.spares[$1].sizeBytes })
      else { return nil }
      return state.spares.remove(at: index)
    }
  }

  /// A segment or spare takes one part in so many of the free space.
  private static let shareOfFree: UInt64 = 32

  /// `wanted` where the file system has plenty beyond the reserve; at a pinch the smallest useful size.
  private func affordableSize(_ wanted: UInt64, _ needed: UInt64) throws(DiskError) -> UInt64 {
    let free = try disk.freeSizeBytes(directory)
    let least = max(needed, UInt64(options.firstSegmentSizeBytes))
    var size = wanted
    while size > least, size > free / Self.shareOfFree { size = max(least, UInt64(roundedToBlock(Int(size / 2)))) }
    if free >= size &+ options.reserveSizeBytes { return size }
    if free >= least &+ options.reserveSizeBytes { return least }
    throw DiskError(.noSpace, operation: "make a log segment in", path: directory)
  }

  /// Makes a spare: a file that reads as zeros, durable, under its final name only when complete.
  func fill(_ size: UInt64, ahead: FillingAhead?) throws(DiskError) -> Spare {
    let id = state.withLock { state in
      defer { state.nextSpare += 1 }
      return state.nextSpare
    }
    let filling = path(.filling(id))
    var isFilled = ahead?.isNeedless == false || size <= UInt64(options.firstSegmentSizeBytes)
    var zeroed: UInt64 = 0
    do throws(DiskError) {
      let file = try disk.open(filling, .create)
      defer { file.close() }
      if isFilled { isFilled = try writeZeros(file, from: &zeroed, size, ahead) }
      if !isFilled { try file.allocate(size) }
      try file.sync()
      try disk.rename(filling, to: path(.spare(id)))
      try syncDirectory()
    } catch {
      // Under either name, or each further attempt would leave another. What stays is seen to when the database is opened.
      for left in [filling, path(.spare(id))] { try? disk.remove(left) }
      throw error
    }
    return Spare(id: id, sizeBytes: size, isRecycled: false, isFilled: isFilled, zeroedSizeBytes: zeroed)
  }

  /// Fills the prepared segment where it lies, if it only has its space: it was made for a large transaction, whose record
  /// turned out small or went elsewhere, and every durable write into it would cost one to the file system's journal. What is
  /// written is what can be read there already, so that it may end anywhere.
  func fillPrepared(_ ahead: FillingAhead) throws(LogError) {
    var failure: DiskError?
    preparation.withLock { _ in
      let found = state.withLock { state -> PreparedSegment? in
        guard let prepared = state.prepared, !prepared.isFilled, !prepared.isClaimed else { return nil }
        state.isFillingPrepared = true
        return prepared
      }
      guard let found else { return }
      var (isFilled, zeroed) = (false, found.zeroedSizeBytes)
      do throws(DiskError) {
        let file = try disk.open(found.path, .readWrite)
        defer { file.close() }
        do throws(DiskError) { isFilled = try writeZeros(file, from: &zeroed, found.sizeBytes, ahead) } catch {
          failure = error
        }
        // Nothing may come after what the log writes there: also where there was no space for all.
        try file.sync()
      } catch { failure = error }
      // Without space for more, or unopened, it still reads as zeros, and has the room that others were promised.
      if let failure, failure.kind != .noSpace, failure.kind != .tooManyFiles { drop(found) }
      state.withLock { state in
        state.isFillingPrepared = false
        guard failure == nil else { return }
        state.prepared?.isFilled = isFilled
        state.prepared?.zeroedSizeBytes = zeroed
      }
    }
    if let failure { throw .disk(failure) }
  }

  /// Gives up a prepared segment of which nobody knows any more what is in it.
  private func drop(_ prepared: PreparedSegment) {
    state.withLock { ($0.prepared, $0.stray) = (nil, prepared.path) }
    prepared.file.close()
    // One that stays goes before the next is prepared.
    do throws(DiskError) { try disk.remove(prepared.path) } catch {}
  }

  private static let zeros = AlignedBuffer(sizeBytes: 1 << 20)

  /// What is handed to the device at a time, and what is synced at a time.
  private static let zeroStepSizeBytes = 128 << 10
  private static let zeroSyncSizeBytes: UInt64 = 4 << 20
  /// 5 MiB/s, no less: a log that hardly grows has its next segment after a while, too.
  private static let restWhenEarlyNanoseconds: UInt64 = 25_000_000

  /// Zeros a new file in small steps, and ahead of need rests three times as long after each as it took, so that the log's
  /// own writes are seldom behind it in the device's queue, and never behind much
  /// (docs/performance.md); longer where that is soon enough. False where it was given up,
  /// because somebody came to wait for it, or the log has no use for it.
  private func writeZeros(_ file: any DiskFile, from offset: inout UInt64, _ size: UInt64, _ ahead: FillingAhead?)
    throws(DiskError) -> Bool
  {
    let step = ahead != nil ? Self.zeroStepSizeBytes : 1 << 20
    while offset < size {
      let start = LinuxClock().bootNanoseconds
      let count = Int(min(UInt64(step), size - offset))
      unsafe try file.write(UnsafeRawBufferPointer(rebasing: Self.zeros.bytes[0..<count]), at: offset)
      try file.writeOut(offset..<offset + UInt64(count))
      // Else each step takes new pages, and each direct write of a frame has to drop one.
      file.forget(offset..<offset + UInt64(count))
      let isSyncDue = offset / Self.zeroSyncSizeBytes != (offset + UInt64(count)) / Self.zeroSyncSizeBytes
      offset += UInt64(count)
      guard offset < size else { return true }
      if isSyncDue { try file.sync() }
      guard let ahead else { continue }
      let seen = rest.load()
      if waiting.load(ordering: .acquiring) > 0 || ahead.isNeedless { return false }
      let shortest = min(3 * (LinuxClock().bootNanoseconds - start), 50_000_000)
      let nanoseconds = ahead.isEarly(offset, of: size) ? max(shortest, Self.restWhenEarlyNanoseconds) : shortest
      rest.wait(while: seen, timeoutNanoseconds: max(1, nanoseconds))
    }
    return true
  }

  /// Zeros part of a file that is open for direct writing, durably.
  static func clear(_ file: any DiskFile, _ range: Range<UInt64>) throws(DiskError) {
    var offset = range.lowerBound
    while offset < range.upperBound {
      let count = Int(min(UInt64(1 << 20), range.upperBound - offset))
      unsafe try file.writeDurably(UnsafeRawBufferPointer(rebasing: zeros.bytes[0..<count]), at: offset)
      offset += UInt64(count)
    }
  }

  /// Ends the filling of a file ahead of need: somebody waits for it, or the log is being closed.
  func endFilling() {
    waiting.add(1, ordering: .acquiringAndReleasing)
    rest.increment()
    rest.wake()
  }

  // MARK: Recycling

  /// Makes a segment that is no longer needed a spare, or removes it where there are enough, or where it is far from what a
  /// log of `retained` bytes needs; durable on return.
  func recycle(_ segment: SegmentInfo, retained: UInt64) throws(DiskError) {
    // Spares save time, which is worth nothing on a full disk.
    let most = ((try? disk.freeSizeBytes(directory)) ?? .max) / Self.shareOfFree
    while let spare = takeSpare(atLeast: most + 1) { try? disk.remove(path(.spare(spare.id))) }
    // Of one that only had its space, frames have filled the beginning.
    let size = segment.isFilled ? segment.fileSizeBytes : segment.writtenSizeBytes
    let id: UInt64? = state.withLock { state in
      guard size <= most, state.spares.count < options.spareSegments, size <= UInt64(options.segmentSizeBytes),
        size * 2 >= plannedSizeBytes(retained: retained), size >= 2 * UInt64(logBlockSizeBytes)
      else { return nil }
      defer { state.nextSpare += 1 }
      return state.nextSpare
    }
    if let id {
      try disk.rename(segment.path, to: path(.spare(id)))
      try syncDirectory()
      // Not before it has lost its name: a segment that is shorter than its header says is damaged.
      guard size == segment.fileSizeBytes || (try? cut(path(.spare(id)), to: size)) != nil else {
        return try disk.remove(path(.spare(id)))
      }
      adopt(spare: Spare(id: id, sizeBytes: size, isRecycled: true))
    } else {
      try remove(segment)
    }
  }

  func remove(_ segment: SegmentInfo) throws(DiskError) {
    try disk.remove(segment.path)
    try syncDirectory()
  }

  /// After a file's renaming or removal has failed, at whatever step.
  func removeWhatIsLeft(at path: String) throws(DiskError) {
    if try disk.status(path) != nil { try disk.remove(path) }
    try syncDirectory()
  }

  private func cut(_ path: String, to size: UInt64) throws(DiskError) {
    let file = try disk.open(path, .readWrite)
    defer { file.close() }
    try file.truncate(to: size)
    try file.sync()
  }

  /// Has one spare of the smallest size take the place of the prepared segment and all spares. Nobody else may be preparing.
  func leaveSmallest() throws(DiskError) {
    // First: on a full disk the room that the others have must stay.
    let smallest = try fill(UInt64(options.firstSegmentSizeBytes), ahead: nil)
    defer { adopt(spare: smallest) }
    if let prepared = state.withLock({ $0.prepared.take() }) {
      prepared.file.close()
      try disk.remove(prepared.path)
      try syncDirectory()
    }
    while let spare = takeSpare(atLeast: 0) { try disk.remove(path(.spare(spare.id))) }
  }

  func close() {
    let prepared = state.withLock { $0.prepared }
    prepared?.file.close()
  }
}

/// A segment that holds part of the log.
struct SegmentInfo: Sendable {
  var sequence: UInt64
  var path: String
  var fileSizeBytes: UInt64
  /// Whether every byte of the file was written once.
  var isFilled = true
  /// Where its frames end, if the log has left it since it was opened.
  var writtenSizeBytes: UInt64 = 0
  /// The position before its first record.
  var before: LogPosition
  /// The greatest slot of any record in it, live or not.
  var greatestSlot: Slot
}

/// How soon a segment that is being filled will be needed. No closure: one would be allocated for each segment.
package struct FillingAhead {
  /// What is left for frames in the current segment, when filling begins.
  private let roomSizeBytes: UInt64
  private let begunSizeBytes: UInt64
  private let log: Log

  /// - Parameter isLate: the log already writes where it should not.
  init(_ log: Log, isLate: Bool) {
    self.log = log
    begunSizeBytes = log.framesSizeBytes
    roomSizeBytes = isLate ? 0 : UInt64(max(0, log.room.load(ordering: .acquiring)))
  }

  /// Whether what the log writes at present would gain nothing by it.
  var isNeedless: Bool { log.isInBulk.load(ordering: .relaxed) }

  /// Whether filling is further than it need be.
  func isEarly(_ filled: UInt64, of size: UInt64) -> Bool {
    Self.isEarly(filled, of: size, used: log.framesSizeBytes - begunSizeBytes, room: roomSizeBytes)
  }

  /// Twice as far as the writer, each on his way.
  package static func isEarly(_ filled: UInt64, of size: UInt64, used: UInt64, room: UInt64) -> Bool {
    guard room > 0 else { return false }
    return Double(filled) / Double(max(size, 1)) > 2 * Double(min(used, room)) / Double(room)
  }
}
