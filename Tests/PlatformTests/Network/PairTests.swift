import Foundation
import Platform
import Synchronization
import TestSupport
import Testing

/// Lines within the process, whose bytes go past the kernel for as long as they are few.
@Suite struct PairTests {
  private final class Ear: StreamHandler, Sendable {
    let heard = Collector()
    func received(_ bytes: RawSpan, _ connection: StreamConnection) {
      heard.append(bytes.withUnsafeBytes { Array($0) })
    }
    func closed(_ reason: CloseReason, _ connection: StreamConnection) { heard.end(reason) }
  }

  /// Small pieces and large ones, several in a turn or one by one, and the end right behind them.
  @Test(arguments: 0..<40 as Range<UInt64>) func allComesInItsOrderBeforeTheEnd(_ number: UInt64) throws {
    let seed = Dice.seed(0) + number
    var dice = Dice(seed: seed)
    try withGroup { group in
      let ear = Ear()
      let line = try StreamConnection.pair(on: group.next(), near: Ear()) { _ in ear }
      let greatest = dice.pick([50, 5000, 100_000])
      var all: [UInt8] = []
      for _ in 0..<20 {
        let pieces = (0...dice.below(3)).map { _ in
          [UInt8](repeating: UInt8(dice.below(256)), count: dice.below(greatest))
        }
        all += pieces.joined()
        line.execute { for piece in pieces { line.send(piece) } }
        if dice.chance(30) { ear.heard.wait { $0.count == all.count } }
      }
      line.execute { line.close() }
      #expect(ear.heard.waitForEnd() == .closed, "seed \(seed)")
      #expect(ear.heard.bytes.elementsEqual(all) == true, "seed \(seed)")
    }
  }

  /// Idle ones of them would have all clients that come sent to the other loops.
  @Test func linesDoNotCountWhenClientsAreDividedAmongLoops() throws {
    try withGroup(loops: 2) { group in
      let lines = try (0..<3).map { _ in try StreamConnection.pair(on: group.loops[0], near: Ear()) { _ in Ear() } }
      #expect(group.next(near: 0) === group.loops[0])
      #expect(group.next(near: 1) === group.loops[1])
      for line in lines { line.abort() }
    }
  }

  @Test func aHandlerWaitsForMoreInTheMiddleOfItsTurn() throws {
    try withGroup(loops: 1) { group in
      let (ear, heard) = (Ear(), Collector())
      let line = try StreamConnection.pair(on: group.next(), near: ear) { _ in
        TestHandler {
          $0.onReceived = { bytes, connection in
            heard.append(bytes)
            guard bytes == [1] else { return }
            connection.send([2])
            while heard.count < 2, connection.waitForBytes() {}
            connection.send([4])
          }
        }
      }
      line.execute { line.send([1]) }
      ear.heard.wait { $0.count == 1 }
      line.execute { line.send([3]) }
      ear.heard.wait { $0.count == 2 }
      #expect(heard.bytes == [1, 3] && ear.heard.bytes == [2, 4])
    }
  }

  @Test func whoDoesNotReadHoldsTheWriterBack() throws {
    try withGroup(loops: 1) { group in
      let line = try StreamConnection.pair(on: group.next(), near: Ear()) { _ in
        TestHandler { $0.onOpened = { $0.pauseReading() } }
      }
      let done = Tally()
      let kept = Mutex(0)
      line.execute {
        for _ in 0..<8192 { line.send([UInt8](repeating: 7, count: 1024)) }
        kept.withLock { $0 = line.bufferedBytes }
        done.add()
      }
      done.wait(for: 1)
      #expect(kept.withLock { $0 } > 4 << 20)
    }
  }

  @Test func tasksRunOnALoopAndOutliveIt() async throws {
    let group = try EventLoopGroup(.init(loops: 1))
    let loop = group.next()
    let (steps, teller) = AsyncStream.makeStream(of: Void.self)
    #expect(await Task(executorPreference: loop) { EventLoop.current === loop }.value)
    let late = Task(executorPreference: loop) {
      for await _ in steps {}
      return EventLoop.current == nil
    }
    group.shutDown()
    teller.finish()
    #expect(await late.value)
  }
}
