internal import Encoding
internal import Log
internal import Paxos
internal import Platform
internal import Synchronization

// The clock's thread, and the one that reads the log for peers, truncates it, and saves the list of members.

extension ReplicatedLog {
  // MARK: Clock

  func clockLoop() {
    while !isStopping.load(ordering: .acquiring) {
      // A change of role, leader or members wakes this thread: another time may be the next.
      let seen = clockWord.load()
      // A witness has no flush that would tell what its log may lose.
      let near = options.keepsState ? nil : log.lastSlot(leaving: options.nearLogSizeBytes)
      let next = enter { core -> Ticks in
        if let near { core.replica.nearEnd = near.rawValue }
        core.replica.tick(now: self.now, into: &core.front)
        self.tellSafeVersion(&core)
        return core.replica.nextTick(now: self.now)
      }
      expireUndecided()
      considerDigest()
      // What else begins meanwhile is watched from the next tick on: no more than two heartbeats late.
      let now = now
      let pause = max(options.tickNanoseconds, next > now ? (next - now) * 1000 : 0)
      clockWord.wait(while: seen, timeoutNanoseconds: pause)
    }
  }

  // MARK: Services

  func serviceLoop() {
    var truncation = Truncation()
    while true {
      let seen = serviceWord.load()
      if isStopping.load(ordering: .acquiring) { return }
      let pause = truncate(&truncation)
      let work = services.withLock { services -> [Service] in
        defer { services = [] }
        return services
      }
      if work.isEmpty {
        serviceWord.wait(while: seen, timeoutNanoseconds: pause)
        continue
      }
      for service in work where !isStopping.load(ordering: .acquiring) {
        switch service {
        case .serve(let notice): serve(notice)
        case .answer(let question): answer(question)
        case .truncate(let checkpoint): note(checkpoint, &truncation)
        case .saveMembers:
          // What could not be written now is, with the next change; peers are heard of again in any case.
          try? writeMembers { _ in }
        case .installed(let checkpoint): finishInstallation(checkpoint, &truncation)
        }
      }
    }
  }

  /// Sends records that are no longer in memory. What was replaced meanwhile the receiver refuses: the chain tells.
  private func serve(_ notice: NoticeEnvelope) {
    let end = notice.firstRecord + UInt64(notice.recordCount) - 1
    var records: [StoredRecord] = []
    var size = 0
    let sound = core.withLock { $0.replacements.lastSound(through: end) }
    do throws(LogError) {
      let reader = try log.reader(after: Slot(notice.firstRecord - 1), through: Slot(sound), decompresses: false)
      do throws(LogError) {
        while let record = try reader.nextRecord() {
          size += record.header.recordSizeBytes
          if Self.mayBeCut(notice), size > Self.answerSizeBytes, !records.isEmpty { break }
          guard let stored = unsafe try? StoredRecord(copying: record.storedBytes) else { return }
          records.append(stored)
          if record.header.slot.rawValue == end { break }
        }
      } catch {
        recordWasNotRead(reader.nextSlot.rawValue, error)
        guard Self.mayBeCut(notice) else { return }
      }
    } catch { return }
    let reached = records.last?.slot ?? 0
    if !Self.mayBeCut(notice) {
      // The rest may still be in memory only.
      var slot = reached == 0 ? notice.firstRecord : reached + 1
      while slot <= end {
        guard let record = core.withLock({ $0.cache.record(at: slot) }) else { return }
        records.append(record)
        slot += 1
      }
    }
    guard !records.isEmpty else { return }
    send(notice, records)
    transport.flush()
  }

  /// What of the log is being given back, and when more of it may be.
  struct Truncation {
    var through: Slot?
    var notBefore: UInt64 = 0
  }

  /// Gives back a little of the log, if some is to be and it is time. Returns how long to wait for the next time; 0: none.
  private func truncate(_ truncation: inout Truncation) -> UInt64 {
    guard let slot = truncation.through else { return 0 }
    let now = clock.bootNanoseconds
    if now < truncation.notBefore { return truncation.notBefore - now }
    // What failed is tried again at the next checkpoint; a log that failed says so by itself.
    let size = (try? log.truncate(through: slot, atMost: Self.truncatedStepSizeBytes)) ?? 0
    guard size > 0 else {
      // The scrubber, or who serves a peer, will be done with it.
      if log.readersKeep(through: slot) {
        truncation.notBefore = now &+ Self.readersPauseNanoseconds
        return Self.readersPauseNanoseconds
      }
      truncation.through = nil
      return 0
    }
    let pause = max(1, min(size, 1 << 30) * 1_000_000_000 / Self.truncatedSizeBytesPerSecond)
    truncation.notBefore = clock.bootNanoseconds &+ pause
    return pause
  }

  private static let readersPauseNanoseconds: UInt64 = 100_000_000
  private static let truncatedStepSizeBytes: UInt64 = 8 << 20
  private static let truncatedSizeBytesPerSecond: UInt64 = 128 << 20

  /// The log may begin behind the checkpoint from now on.
  private func note(_ checkpoint: Checkpoint, _ truncation: inout Truncation) {
    do throws(LogError) {
      let isNews = try memberWrites.withLock { (_: inout Void) throws(LogError) -> Bool in
        var next = members.withLock { $0 }
        guard checkpoint.point.slot > next.checkpoint?.point.slot ?? 0 else { return false }
        next.checkpoint = checkpoint
        try next.write(log.directory, disk: disk)
        members.withLock { $0.checkpoint = checkpoint }
        return true
      }
      guard isNews else { return }
      truncation.through = Slot(checkpoint.point.slot)
    } catch {
      // Space is given back at the next checkpoint; a log that failed says so by itself.
    }
  }
}
