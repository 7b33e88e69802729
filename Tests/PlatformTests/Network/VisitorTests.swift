import Foundation
import Platform
import Synchronization
import Testing

/// Connections that change their loop.
@Suite(.timeLimit(.minutes(5))) struct VisitorTests {
  /// Every wait is brief, and no handler loses its loop by itself, however slow the machine.
  private static let never: UInt64 = 600_000_000_000
  /// More than it takes a loop to open and a habit to form.
  private static let plenty = 600
  private static let largeSizeBytes = 4 << 20

  /// Each is answered by the number of the loop that turns the connection.
  enum Request: UInt8 {
    case atOnce, waiting, blocking, later
    /// Behind `largeSizeBytes` of zeros.
    case large
  }

  private struct Client: Sendable {
    let own: StreamConnection
    let served: StreamConnection
    let got: Collector

    /// The loop that gave the last answer.
    @discardableResult
    func ask(_ request: Request, times: Int = 1) -> UInt8? {
      for _ in 0..<times {
        let end = got.count + 1 + (request == .large ? VisitorTests.largeSizeBytes : 0)
        own.execute { own.send([request.rawValue]) }
        got.wait { $0.count >= end || $0.reason != nil }
      }
      return got.bytes.last
    }
  }

  private static func serve(_ request: Request?, _ connection: StreamConnection) {
    @Sendable func answer() {
      let number = [UInt8(EventLoop.current?.index ?? 255)]
      connection.answer(number.span.bytes)
    }
    switch request {
    case .atOnce, nil: answer()
    case .waiting: EventLoop.whenAtLeisure { connection.execute(answer) }
    case .blocking: EventLoop.blocking(answer)
    case .later: connection.schedule(afterNanoseconds: 1000, answer)
    case .large:
      connection.send([UInt8](repeating: 0, count: largeSizeBytes))
      answer()
    }
  }

  /// So many clients of the first loop, and of the second. Each must be told once that the group has ended.
  private func withClients(
    each count: Int, brief: UInt64 = never, _ body: (_ natives: [Client], _ others: [Client]) throws -> Void
  ) throws {
    var options = EventLoopGroup.Options(loops: 2, timeSliceNanoseconds: Self.never)
    options.briefWaitNanoseconds = brief
    options.answerDelayNanoseconds = Self.never
    let group = try EventLoopGroup(options)
    defer { group.shutDown() }
    try withGroup(loops: 1) { others in
      let served = Mutex<[StreamConnection]>([])
      let (opened, closed) = (Tally(), Tally())
      var small = StreamOptions()
      small.sendBufferBytes = 64 << 10
      let listener = try Listener.listen(on: loopback(), group: group, options: small) { _ in
        TestHandler {
          $0.onOpened = { connection in
            served.withLock { $0.append(connection) }
            opened.add()
          }
          $0.onReceived = { bytes, connection in for byte in bytes { Self.serve(Request(rawValue: byte), connection) } }
          $0.onClosed = { _, _ in closed.add() }
        }
      }
      let clients = try (0..<2 * count).map { number in
        let got = Collector()
        let own = try client(listener.address, on: others.next(), into: got)
        opened.wait(for: number + 1)
        return Client(own: own, served: served.withLock { $0[number] }, got: got)
      }
      let natives = clients.filter { $0.served.loop.index == 0 }
      try #require(natives.count == count)
      try body(natives, clients.filter { $0.served.loop.index == 1 })
      group.shutDown()
      #expect(closed.value == clients.count)
    }
  }

  private func withClients(brief: UInt64 = never, _ body: (_ native: Client, _ other: Client) throws -> Void) throws {
    try withClients(each: 1, brief: brief) { try body($0[0], $1[0]) }
  }

  private func withVisitor(_ body: (_ native: Client, _ visitor: Client) throws -> Void) throws {
    try withClients { native, visitor in
      try #require(native.ask(.waiting, times: Self.plenty) == 0)
      try #require(visitor.ask(.waiting, times: Self.plenty) == 0)
      try body(native, visitor)
    }
  }

  @Test func nobodyMovesUnlessTheGroupIsToldTo() throws {
    try withClients(brief: 0) { native, other in
      native.ask(.waiting, times: Self.plenty)
      #expect(other.ask(.waiting, times: Self.plenty) == 1)
    }
  }

  @Test func nobodyGoesToALoopWhoseOwnDoNotWait() throws {
    try withClients { native, other in
      native.ask(.atOnce, times: Self.plenty)
      #expect(other.ask(.waiting, times: Self.plenty) == 1)
    }
  }

  @Test func whoDoesNotWaitStaysAtHome() throws {
    try withClients { native, other in
      native.ask(.waiting, times: Self.plenty)
      other.ask(.atOnce, times: Self.plenty)
      #expect(other.got.bytes.allSatisfy { $0 == 1 })
    }
  }

  @Test func aHostHasRoomForSoManyUntilOneLeavesOrCloses() throws {
    ResourceLimits.raiseOpenFiles()
    try withClients(each: Hospitality.mostVisitors + 2) { natives, others in
      natives[0].ask(.waiting, times: Self.plenty)
      func visit() -> [UInt8?] { others.dropFirst(2).map { $0.ask(.waiting, times: 32) } }
      for early in others.prefix(2) { try #require(early.ask(.waiting, times: Self.plenty) == 0) }
      #expect(visit() == [UInt8?](repeating: 0, count: Hospitality.mostVisitors - 2) + [1, 1])
      others[0].ask(.atOnce, times: Int(WaitingHabit.formingTurns))
      others[1].served.abort()
      _ = others[1].got.waitForEnd()
      #expect(visit().allSatisfy { $0 == 0 })
    }
  }

  @Test func aVisitorThatWaitsNoMoreGoesHome() throws {
    try withVisitor { _, visitor in #expect(visitor.ask(.atOnce, times: Int(WaitingHabit.formingTurns)) == 1) }
  }

  @Test func aHostWithOtherWorkSendsItsVisitorsHomeAndTakesThemAgain() throws {
    try withVisitor { native, visitor in
      native.ask(.blocking, times: 8)
      #expect(visitor.ask(.waiting, times: 8) == 1)
      #expect(visitor.ask(.waiting, times: Self.plenty) == 1)
      native.ask(.waiting, times: Self.plenty)
      #expect(visitor.ask(.waiting, times: 8) == 0)
    }
  }

  @Test(arguments: [Request.later, .blocking, .large])
  func aVisitorIsServedAsAnyOther(_ request: Request) throws {
    try withVisitor { _, visitor in #expect(visitor.ask(request) == 0) }
  }

  @Test func aVisitorsHangupIsNoticed() throws {
    try withVisitor { _, visitor in
      visitor.own.execute { visitor.own.close() }
      let isClosed = Tally()
      @Sendable func look() { visitor.served.isClosed ? isClosed.add() : visitor.served.execute(look) }
      visitor.served.execute(look)
      isClosed.wait(for: 1)
    }
  }

  @Test func aVisitorsAnswerLeavesWithThoseOfItsHost() throws {
    try withVisitor { native, visitor in
      let (host, answers) = (native.served.loop, visitor.got.count)
      host.execute {
        for client in [visitor, native, native] { client.served.execute { Self.serve(.atOnce, client.served) } }
      }
      visitor.got.wait { $0.count > answers || $0.reason != nil }
      #expect(visitor.got.bytes[answers...] == [0])
    }
  }

  /// The loops that answer a piece of mail and a request, which come while the host is busy and wants its visitor to leave.
  private func answersToMailAndRequest() throws -> [UInt8] {
    var loops: [UInt8] = []
    try withVisitor { native, visitor in
      native.ask(.blocking, times: 8)
      let (steps, answers) = (Tally(), visitor.got.count)
      native.served.loop.execute {
        steps.add()
        steps.wait(for: 2)
        usleep(1000)
      }
      steps.wait(for: 1)
      visitor.served.execute { Self.serve(.atOnce, visitor.served) }
      visitor.own.execute {
        visitor.own.send([Request.atOnce.rawValue])
        steps.add()
      }
      visitor.got.wait { $0.count >= answers + 2 || $0.reason != nil }
      loops = Array(visitor.got.bytes[answers...])
      #expect(visitor.ask(.atOnce, times: 8) == 1)
    }
    return loops
  }

  /// A request that the kernel delivers a round later than the mail may go home: then it is tried again.
  @Test func aVisitorStaysUntilItsMailIsRead() throws {
    #expect(try (0..<20).contains { _ in try answersToMailAndRequest() == [0, 0] })
  }

  @Test func mailKeepsItsOrderWhileItsConnectionComesAndGoes() throws {
    try withClients { native, visitor in
      let (read, done, isOver) = (Tally(), Tally(), Tally())
      let faults = Mutex<[String]>([])
      Thread.detachNewThread {
        var posted = 0
        while isOver.value == 0 {
          for number in posted..<posted + 3 {
            visitor.served.execute {
              if read.value != number { faults.withLock { $0.append("\(number) came behind \(read.value)") } }
              read.add()
            }
          }
          posted += 3
          read.wait(for: posted)
          // While there is mail it stays where it is.
          usleep(20)
        }
        done.add()
      }
      var visits = 0
      for _ in 0..<2000 where visits < 100 {
        native.ask(.waiting, times: 150)
        let away = visitor.ask(.waiting, times: 24)
        if visitor.ask(.atOnce, times: 12) == 1, away == 0 { visits += 1 }
      }
      isOver.add()
      done.wait(for: 1)
      #expect(faults.withLock { $0 } == [])
      #expect(visits == 100 && visitor.got.reason == nil)
    }
  }
}
