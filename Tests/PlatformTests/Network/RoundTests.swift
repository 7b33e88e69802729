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

  @Test func aLoopKnowsWhetherItServesOnlyThoseWhoWait() throws {
    try withGroup(loops: 1, slice: Self.slice) { group in
      try withGroup(loops: 1) { clients in
        // 1 is answered when the loop is at leisure, 0 at once.
        let listener = try Listener.listen(on: loopback(), group: group) { _ in
          TestHandler {
            $0.onReceived = { bytes, connection in
              guard bytes == [1] else { return connection.send([EventLoop.servesOnlyWaiters ? 1 : 0]) }
              EventLoop.whenAtLeisure {
                let answer: UInt8 = EventLoop.servesOnlyWaiters ? 1 : 0
                connection.execute { connection.send([answer]) }
              }
            }
          }
        }
        let collector = Collector()
        let connection = try client(listener.address, on: clients.next(), sending: [0], into: collector)
        let row = [UInt8](repeating: 1, count: 2 * EventLoop.holdingEventsInRow)
        for (place, byte) in (row + [0, 1]).enumerated() {
          collector.wait { $0.count == place + 1 }
          connection.execute { connection.send([byte]) }
        }
        collector.wait { $0.count == row.count + 3 }
        #expect(collector.bytes.prefix(EventLoop.holdingEventsInRow).allSatisfy { $0 == 0 })
        #expect(collector.bytes.suffix(3) == [1, 0, 0])
        #expect(!EventLoop.servesOnlyWaiters && !EventLoop.hasCompany)
      }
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
