internal import Encoding
internal import Platform
internal import Synchronization

// Writing frames (Log.swift has the rules), and the room for them.

extension Log {
  /// Writes a frame: durable on return, or not at all known (`.poisoned` from then on), or, with an error that `isPassing`
  /// and `.doesNotContinue`, no part of the log. After the first it can be given again. The frame can be cleared and used again.
  ///
  /// - Parameter isAwaited: false where it holds only commits that were not to wait for the disk.
  package func write(_ frame: FrameBuffer, isAwaited: Bool = true) throws(LogError) {
    try writer.withLock { (writer) throws(LogError) in try write(frame, &writer, isAwaited: isAwaited) }
  }

  /// Writes one control record in a frame of its own.
  package func write(_ control: ControlRecord) throws(LogError) {
    try writer.withLock { (writer) throws(LogError) in
      let frame = writer.control
      frame.removeAll()
      frame.append(control)
      try write(frame, &writer)
    }
  }

  /// Makes the log begin behind a checkpoint whose tables are durable: durable, and whole or not at all, on return. What is
  /// behind it stays if `keepsLog`, which needs the log to have the checkpoint's chain there; otherwise nothing does.
  /// The segments before it can then go (`truncate`). To change ballots in the same step, append `.install` to a frame.
  package func install(_ mark: CheckpointMark, keepsLog: Bool) throws(LogError) {
    try write(.install(mark, keepsLog: keepsLog))
  }

  /// Writes a SEAL, unless the last frame is one: after this every frame is provably durable.
  package func seal(isClean: Bool = false) throws(LogError) {
    try writer.withLock { (writer) throws(LogError) in
      guard !writer.isSealed else { return }
      let frame = writer.control
      frame.removeAll()
      frame.append(.seal(isClean: isClean))
      try write(frame, &writer)
    }
  }

  private func write(_ frame: FrameBuffer, _ writer: inout Writer, isAwaited: Bool = true) throws(LogError) {
    precondition(!frame.isEmpty)
    let history = try shared.withLock { (shared) throws(LogError) in
      if let failure = shared.failure { throw failure }
      do throws(LogInconsistency) { try shared.index.check(frame.items) } catch {
        throw .doesNotContinue(reason: error.reason)
      }
      return shared.index.head.history
    }
    let size = frame.paddedSizeBytes
    let isHasty = isAwaited && size <= Self.largestSmallFrameSizeBytes
    let isFull = writer.header.fileSizeBytes - writer.offset < UInt64(size)
    if isFull || writer.isNextBegun || isHasty && leavesUnfilled(writer, for: size) {
      try changeSegment(&writer, need: size)
    }
    let header = FrameHeader(
      segment: writer.header.sequence, number: writer.nextFrame, salt: writer.header.salt, contentSizeBytes: 0,
      itemCount: 0, syncedSegment: writer.header.sequence, syncedOffset: writer.offset,
      previousChecksum: writer.previousChecksum, history: history)
    let (bytes, checksum) = unsafe frame.seal(header)
    do throws(LogError) { try unsafe writeDurably(writer.file, bytes, writer.offset) } catch {
      writer.isEndUnknown = true
      updateRoom(writer)
      throw error
    }
    writer.isEndUnknown = false
    shared.withLock { shared in
      for item in frame.items {
        do throws(LogInconsistency) {
          try shared.index.apply(item, segment: header.segment, offset: writer.offset)
        } catch { preconditionFailure("checked before the write: \(error.reason)") }
        if case .record(let record, _, _) = item {
          let last = shared.segments.count - 1
          shared.segments[last].greatestSlot = max(shared.segments[last].greatestSlot, record.slot)
        }
      }
      assert(!options.isSound || shared.index.brokenInvariant() == nil, "\(shared.index.brokenInvariant() ?? "")")
    }
    if case .control(.seal, _) = frame.items[frame.items.count - 1] {
      writer.isSealed = true
    } else {
      writer.isSealed = false
    }
    framesSize.wrappingAdd(UInt64(size), ordering: .relaxed)
    writer.offset += UInt64(size)
    writer.nextFrame += 1
    writer.previousChecksum = checksum
    noteFrame(isHasty: isHasty, &writer)
    updateRoom(writer)
    if options.onDamage == .report { try keepBallots() }
  }

  /// A SEAL ends a bulk, too: the log is idle, and small commits may come next.
  private func noteFrame(isHasty: Bool, _ writer: inout Writer) {
    let wasInBulk = writer.bulkFrames >= Self.framesOfBulk
    writer.bulkFrames = isHasty ? 0 : writer.bulkFrames + 1
    guard wasInBulk != (writer.bulkFrames >= Self.framesOfBulk) else { return }
    isInBulk.store(!wasInBulk, ordering: .relaxed)
    guard wasInBulk else { return }
    isNextDue.store(true, ordering: .releasing)
    wakeMaintenance()
  }

  private static let framesOfBulk = 3

  /// Puts ballots that changed into the superblock, too: in the log alone, one damaged frame could take them away.
  private func keepBallots() throws(LogError) {
    let state = state
    let block = superblock
    guard block.promised < state.promised || block.accepted < state.accepted,
      !options.isMutated(LogMutants.keepsBallotsInLogAlone)
    else { return }
    while true {
      do throws(LogError) {
        return try updateSuperblock { block in
          block.promised = max(block.promised, state.promised)
          block.accepted = max(block.accepted, state.accepted)
        }
      } catch {
        // The frame is written, and cannot be given again: this has to wait for space.
        guard case .noSpace = error, !isWaitingOver.load(ordering: .acquiring) else { throw error }
        wanted.wait(while: wanted.load(), timeoutNanoseconds: 50_000_000)
      }
    }
  }

  /// Writes down what recovery made of a damaged end, before anything is appended to it: ballots that only the
  /// superblock had, where the log now ends, and that more may have been there.
  func settleDamage(_ log: RecoveredLog) throws(LogError) {
    try writer.withLock { (writer) throws(LogError) in
      let frame = writer.control
      frame.removeAll()
      if let promised = log.promised { frame.append(.promise(promised)) }
      if log.needsCut || log.accepted != nil {
        let last = log.index.head.state.last
        let ballot = max(log.accepted ?? .zero, log.index.head.state.accepted)
        frame.append(.syncBegin(SyncBegin(ballot: ballot, before: last, end: last.slot, endChain: last.chain)))
        frame.append(.syncEnd(ballot: ballot, end: last.slot, endChain: last.chain))
        if !log.index.head.state.isTailCertain { frame.append(.tail(isCertain: false)) }
      }
      guard !frame.isEmpty else { return }
      try write(frame, &writer)
    }
    let end = writer.withLock { LogEnd(segment: $0.header.sequence, offset: $0.offset) }
    if end < superblock.logEnd { try updateSuperblock { $0.logEnd = end } }
  }

  private func writeDurably(_ file: any DiskFile, _ bytes: UnsafeRawBufferPointer, _ offset: UInt64) throws(LogError) {
    let start = LinuxClock().bootNanoseconds
    defer { writeTimes.add(nanoseconds: LinuxClock().bootNanoseconds &- start) }
    do throws(DiskError) {
      if options.isMutated(LogMutants.acknowledgesEarly) {
        unsafe try file.write(bytes, at: offset)
      } else {
        unsafe try file.writeDurably(bytes, at: offset)
      }
    } catch {
      if options.isMutated(LogMutants.retriesFailedWrite) {
        do throws(DiskError) { try file.sync() } catch { throw poison(error) }
        return
      }
      throw refusal(error, needed: bytes.count)
    }
  }

  /// What to throw for a write that failed: a full disk passes, and whoever writes again writes every byte again. Anything
  /// else stops the log.
  func refusal(_ error: DiskError, needed: Int) -> LogError {
    error.kind == .noSpace ? .noSpace(path: error.path, neededSizeBytes: UInt64(needed)) : poison(error)
  }

  /// Stops all writing for good, and returns what to throw.
  func poison(_ error: DiskError) -> LogError {
    shared.withLock { shared in
      if shared.failure == nil { shared.failure = .poisoned(reason: error.description) }
      return shared.failure!
    }
  }

  func checkUsable() throws(LogError) { if let failure { throw failure } }

  /// Whether to go on in the next segment although the frame fits into this one: this one only has its space, the next
  /// was filled, and whoever reserved room here finds as much there.
  private func leavesUnfilled(_ writer: Writer, for size: Int) -> Bool {
    guard !writer.isFilled else { return false }
    let next = files.filledRoomBytes
    return next >= size && next >= Int(writer.header.fileSizeBytes - writer.offset)
  }

  private static let largestSmallFrameSizeBytes = 256 << 10

  /// Makes the place behind the last frame empty, where an unfinished one may be that the next segment does not know of.
  private func clearEnd(_ writer: inout Writer) throws(LogError) {
    guard writer.isEndUnknown else { return }
    let block = UInt64(logBlockSizeBytes)
    do throws(DiskError) { try SegmentFiles.clear(writer.file, writer.offset..<writer.offset + block) } catch {
      throw refusal(error, needed: logBlockSizeBytes)
    }
    writer.isEndUnknown = false
  }

  func changeSegment(_ writer: inout Writer, need: Int) throws(LogError) {
    try clearEnd(&writer)
    let sequence = writer.header.sequence + 1
    // It stays prepared until its header is written: otherwise another would be prepared behind it meanwhile.
    let next = try nextSegment(need)
    precondition(next.sequence == sequence)
    let (head, salt) = shared.withLock { shared in (shared.index.head, shared.randomness.next()) }
    let header = SegmentHeader(
      sequence: sequence, fileSizeBytes: next.sizeBytes, salt: salt, isRecycled: next.isRecycled,
      logIdentity: writer.header.logIdentity, previousEnd: writer.offset, firstFrame: writer.nextFrame,
      previousChecksum: writer.previousChecksum, state: head.state, sync: head.remainingSync)
    unsafe header.encode(into: writer.block.bytes)
    do throws(LogError) { unsafe try writeDurably(next.file, UnsafeRawBufferPointer(writer.block.bytes), 0) } catch {
      writer.isNextBegun = true
      updateRoom(writer)
      throw error
    }
    writer.isNextBegun = false
    _ = files.takePrepared(need)
    writer.file.close()
    writer.file = next.file
    writer.header = header
    writer.path = next.path
    writer.isFilled = next.isFilled
    writer.offset = UInt64(SegmentHeader.sizeBytes)
    shared.withLock {
      $0.segments[$0.segments.count - 1].writtenSizeBytes = header.previousEnd
      $0.segments.append(
        SegmentInfo(
          sequence: sequence, path: next.path, fileSizeBytes: next.sizeBytes, isFilled: next.isFilled,
          before: head.state.last, greatestSlot: .zero))
    }
    self.sequence.store(sequence, ordering: .releasing)
    isNextDue.store(true, ordering: .releasing)
    wakeMaintenance()
  }

  private func nextSegment(_ need: Int) throws(LogError) -> PreparedSegment {
    while true {
      if files.preparedRoomBytes < need || files.preparedRoomBytes == 0 {
        try prepareNow(need)
      }
      // None is there where filling it failed.
      if let next = files.claimPrepared() { return next }
    }
  }

  private func prepareNow(_ need: Int) throws(LogError) {
    do throws(LogError) { try files.prepare(need: need, retained: segmentSizes.sizeBytes) } catch {
      guard case .disk(let cause) = error else { throw error }
      // Refused where a file or the directory was to be opened: no write is in doubt.
      throw cause.kind == .tooManyFiles ? .noDescriptors(cause) : poison(cause)
    }
  }

  // MARK: Room

  func updateRoom(_ writer: Writer) {
    // Nobody is promised room while there is no space for what is being written.
    if writer.isEndUnknown || writer.isNextBegun { return room.store(0, ordering: .releasing) }
    let left = Int(writer.header.fileSizeBytes - writer.offset)
    let prepared = files.preparedRoomBytes
    room.store(max(left, prepared), ordering: .releasing)
    guard prepared == 0 else {
      let written = writer.nextFrame - writer.header.firstFrame
      if written > 0, written % Self.framesBetweenLooks == 0, files.isPreparedUnfilled {
        isNextDue.store(true, ordering: .releasing)
        wakeMaintenance()
      }
      return
    }
    // A database with a few writes does with its first segment.
    let isFirst = writer.header.sequence == 1
    let isDue =
      isFirst ? writer.offset > writer.header.fileSizeBytes / 2 : writer.isFilled || isWorthFilling(left)
    isNextDue.store(isDue, ordering: .releasing)
    if isDue { wakeMaintenance() }
  }

  /// A prepared segment that only has its space is filled once so many frames show that the log goes on in small steps: a
  /// large transaction would take it as it is.
  private static let framesBetweenLooks: UInt64 = 64

  /// Whether frames of `sizeBytes` altogether (each padded) can be written without asking the file system for space.
  package func hasRoom(_ sizeBytes: Int) -> Bool { room.load(ordering: .acquiring) >= sizeBytes }

  /// Sees to it that frames of `sizeBytes` altogether can be written: what to do before a commit is given its version,
  /// so that running out of space fails that commit alone. May take as long as making a file.
  package func makeRoom(_ sizeBytes: Int) throws(LogError) {
    if hasRoom(sizeBytes) { return }
    try writer.withLock { (writer) throws(LogError) in
      try checkUsable()
      // Where a write found no space, a small one tells whether there is some again.
      try clearEnd(&writer)
      if writer.isNextBegun { try changeSegment(&writer, need: 0) }
      updateRoom(writer)
      if hasRoom(sizeBytes) { return }
      try prepareNow(sizeBytes)
      updateRoom(writer)
    }
  }
}
