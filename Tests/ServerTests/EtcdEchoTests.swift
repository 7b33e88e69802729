import Server
import TestSupport
import Testing

/// Events that are told without being read, beside a log that has them all.
@Suite struct EtcdEchoTests {
  private enum Commit { case ownPut, ownPutWhoseAnswerIsLost, otherEvent, noEvent }

  /// Commits, their notifications and their writers' answers come in any order that can be; watches come and go. Whatever is told,
  /// by echo or by reading, is the log's events behind where the watches began.
  @Test(arguments: 0..<300 as Range<UInt64>) func whatIsToldIsWhatWasCommitted(_ number: UInt64) {
    let seed = Dice.seed(0) + number
    var dice = Dice(seed: seed)
    var echoes = EtcdEchoes<Int64>()
    echoes.listen(after: 0)
    // The transaction of each version has its number.
    var log: [Commit] = []
    var (unanswered, heard, applied): ([Int64], Int64, Int64) = ([], 0, 0)
    var watched: (from: Int64, last: Int64, told: [Int64])?
    func events(after first: Int64, through last: Int64) -> [Int64] {
      stride(from: first + 1, through: last, by: 1).filter { log[Int($0) - 1] != .noEvent }
    }
    func hear(through version: Int64) {
      for event in events(after: heard, through: version) { echoes.hear(of: event, at: event) }
      heard = version
    }
    func answer(_ version: Int64) {
      echoes.settle(version, log[Int(version) - 1] == .ownPut ? (version, version) : nil)
    }
    func turn() {
      guard var now = watched else { return echoes.forget() }
      let (known, mustRead) = echoes.take(after: now.last, applied: applied)
      #expect(known.allSatisfy { $0 <= applied }, "seed \(seed)")
      (now.told, now.last) = (now.told + known, known.last ?? now.last)
      if mustRead {
        (now.told, now.last) = (now.told + events(after: now.last, through: applied), max(now.last, applied))
      }
      #expect(now.told == events(after: now.from, through: now.last), "seed \(seed)")
      watched = now
    }
    for _ in 0..<200 {
      switch dice.below(12) {
      case 0...2:
        log.append(dice.chance(70) ? .ownPut : dice.pick([.ownPutWhoseAnswerIsLost, .otherEvent, .noEvent]))
        guard log.last == .ownPut || log.last == .ownPutWhoseAnswerIsLost else { break }
        echoes.expect(Int64(log.count))
        unanswered.append(Int64(log.count))
      case 3, 4: applied += Int64(dice.below(log.count - Int(applied) + 1))
      case 5: hear(through: heard + Int64(dice.below(Int(applied - heard) + 1)))
      case 6...8: if !unanswered.isEmpty { answer(unanswered.remove(at: dice.below(unanswered.count))) }
      case 9 where dice.chance(20):
        let start = Int64(max(0, log.count - dice.below(6)))
        watched = watched == nil ? (start, start, []) : nil
      default: turn()
      }
    }
    // When all have spoken, one turn leaves nothing untold.
    applied = Int64(log.count)
    hear(through: applied)
    unanswered.forEach(answer)
    turn()
    if let watched { #expect(watched.told == events(after: watched.from, through: applied), "seed \(seed)") }
  }

  @Test func ownPutsAreNotRead() {
    var echoes = EtcdEchoes<String>()
    echoes.listen(after: 10)
    for transaction: Int64 in [1, 2] { echoes.expect(transaction) }
    // Version 12 has no event.
    echoes.hear(of: 1, at: 11)
    echoes.hear(of: 2, at: 13)
    echoes.settle(2, (13, "second"))
    #expect(echoes.take(after: 10, applied: 13) == ([], false))
    echoes.settle(1, (11, "first"))
    #expect(echoes.take(after: 10, applied: 13) == (["first", "second"], false))
  }
}
