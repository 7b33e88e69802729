import Platform
import Synchronization
import Testing

@Suite struct RoundTests {
  /// No handler loses its loop by itself, however slow the machine.
  private static let slice: UInt64 = 600_000_000_000

  @Test func aHandlerKnowsWhetherSeveralWaitBehindIt() throws {
    try withGroup(loops: 1, slice: Self.slice) { group in
      let (loop, tally) = (group.next(), Tally())
      let seen = Mutex<[Bool]>([])
      loop.execute {
        for _ in 0..<4 {
          loop.execute {
            seen.withLock { $0.append(EventLoop.isCrowded) }
            tally.add()
          }
        }
      }
      tally.wait(for: 4)
      #expect(seen.withLock { $0 } == [true, true, false, false])
      #expect(!EventLoop.isCrowded)
    }
  }

  @Test func whatIsHeldRunsOnceBehindItsHandlerAndInOrder() throws {
    try withGroup(loops: 1, slice: Self.slice) { group in
      let (loop, tally) = (group.next(), Tally())
      let order = Mutex<[Int]>([])
      for number in 0..<1000 {
        loop.execute {
          let isOver = Flag()
          EventLoop.whenAtLeisure {
            order.withLock { $0.append(isOver.isSet ? number : -1) }
            tally.add()
          }
          isOver.set()
        }
      }
      tally.wait(for: 1000)
      #expect(order.withLock { $0 } == Array(0..<1000))
    }
  }

  @Test func aLoopThatIsNeverAtLeisureRunsItAllTheSame() throws {
    try withGroup(loops: 1, slice: Self.slice) { group in
      let (loop, tally, hasRun) = (group.next(), Tally(), Flag())
      @Sendable func again() { if hasRun.isSet { tally.add() } else { loop.execute(again) } }
      loop.execute {
        EventLoop.whenAtLeisure { hasRun.set() }
        again()
      }
      tally.wait(for: 1)
      #expect(hasRun.isSet)
    }
  }

  @Test func aHandlerMayWaitForWhatIsHeld() throws {
    try withGroup(loops: 1, slice: Self.slice) { group in
      let (loop, held, done) = (group.next(), Tally(), Tally())
      let isAtOnce = Flag()
      loop.execute {
        EventLoop.whenAtLeisure { held.add() }
        EventLoop.blocking { held.wait(for: 1) }
        // The loop is another thread's now, and may sleep.
        EventLoop.whenAtLeisure { held.add() }
        held.wait(for: 2)
        done.add()
      }
      done.wait(for: 1)
      EventLoop.whenAtLeisure { isAtOnce.set() }
      #expect(isAtOnce.isSet)
    }
  }
}

private final class Flag: Sendable {
  private let value = Atomic(false)
  var isSet: Bool { value.load(ordering: .acquiring) }
  func set() { value.store(true, ordering: .releasing) }
}
