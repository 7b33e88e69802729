import Foundation
import Platform
import Synchronization
import Testing

/// Answers that leave together. Most tests also run with loops that withhold nothing, as where the kernel has no io_uring.
@Suite(.timeLimit(.minutes(5))) struct AnswerTests {
  /// Only the end of a round sends a batch, and no handler loses its loop by itself, however slow the machine.
  private static let never: UInt64 = 600_000_000_000
  private static let delays = [0, never]

  /// The served ends of connections on one loop, and what their clients have got.
  private struct Crowd: Sendable {
    let loop: EventLoop
    var served: [StreamConnection] = []
    var clients: [StreamConnection] = []
    var got: [Collector] = []
    /// The served ends that have been closed.
    let closed = Tally()

    /// Gives each a turn, all in one round.
    func round(_ turn: @escaping @Sendable (Int, StreamConnection) -> Void, then last: @escaping @Sendable () -> Void) {
      loop.execute {
        for (number, connection) in served.enumerated() { connection.execute { turn(number, connection) } }
        loop.execute(last)
      }
    }

    func expect(_ number: Int, _ bytes: [UInt8], sourceLocation: SourceLocation = #_sourceLocation) {
      got[number].wait { $0.count >= bytes.count || $0.reason != nil }
      #expect(got[number].bytes == bytes, "client \(number)", sourceLocation: sourceLocation)
    }
  }

  private func withCrowd(_ count: Int, delay: UInt64, _ body: (Crowd) throws -> Void) throws {
    var options = EventLoopGroup.Options(loops: 1, timeSliceNanoseconds: Self.never)
    options.answerDelayNanoseconds = delay
    let group = try EventLoopGroup(options)
    defer { group.shutDown() }
    try withGroup(loops: 1) { others in
      var crowd = Crowd(loop: group.next())
      let served = Mutex<[StreamConnection]>([])
      let (opened, closed) = (Tally(), crowd.closed)
      var small = StreamOptions()
      (small.sendBufferBytes, small.receiveBufferBytes) = (16 << 10, 16 << 10)
      let listener = try Listener.listen(on: loopback(), group: group, options: small) { _ in
        TestHandler {
          $0.onOpened = { connection in
            served.withLock { $0.append(connection) }
            opened.add()
          }
          $0.onClosed = { _, _ in closed.add() }
        }
      }
      for number in 0..<count {
        crowd.got.append(Collector())
        crowd.clients.append(try client(listener.address, on: others.next(), into: crowd.got[number], options: small))
        opened.wait(for: number + 1)
      }
      crowd.served = served.withLock { $0 }
      try body(crowd)
    }
  }

  /// More than a batch holds, too.
  @Test(arguments: delays, [3, 64, 65, 150])
  func eachGetsItsOwn(_ delay: UInt64, _ count: Int) throws {
    ResourceLimits.raiseOpenFiles()
    try withCrowd(count, delay: delay) { crowd in
      crowd.round {
        $1.answer([UInt8($0), 7])
      } then: {
      }
      for number in 0..<count { crowd.expect(number, [UInt8(number), 7]) }
    }
  }

  @Test(arguments: delays)
  func theyWaitForTheEndOfACrowdedRoundAlone(_ delay: UInt64) throws {
    for count in [1, 4] {
      try withCrowd(count, delay: delay) { crowd in
        let (areWithheld, over) = (Tally(), Tally())
        crowd.round {
          $1.answer([1])
        } then: {
          if EventLoop.isCrowded { areWithheld.add() }
          over.add()
        }
        over.wait(for: 1)
        #expect((areWithheld.value == 1) == (count > 1 && crowd.loop.batchesAnswers))
        #expect(delay > 0 || !crowd.loop.batchesAnswers)
      }
    }
  }

  @Test func whatIsDueLeavesWhileTheRoundGoesOn() throws {
    try withCrowd(4, delay: 1) { crowd in
      crowd.round { number, connection in
        // It keeps the loop, so the first must have left before its turn.
        if number == 3 { crowd.got[0].wait { $0.count == 1 } }
        connection.answer([1])
      } then: {
      }
      crowd.expect(3, [1])
    }
  }

  /// As a statement waits for the row lock of a client that has yet to hear that it has it.
  @Test(arguments: delays)
  func aHandlerMayWaitForWhatOthersWereAnswered(_ delay: UInt64) throws {
    try withCrowd(6, delay: delay) { crowd in
      crowd.round { number, connection in
        connection.answer([UInt8(number)])
        if number == 2 { EventLoop.blocking { crowd.got[3].wait { $0.count == 1 } } }
        // It keeps the loop: whoever took that over has sent them first.
        if number == 3 { crowd.got[0].wait { $0.count == 1 } }
      } then: {
      }
      for number in 0..<6 { crowd.expect(number, [UInt8(number)]) }
    }
  }

  @Test func aHandlerThatHasLostItsLoopAnswersAtOnce() throws {
    try withCrowd(4, delay: Self.never) { crowd in
      let (isTaken, over) = (Tally(), Tally())
      crowd.round { number, connection in
        if number == 0 {
          EventLoop.blocking { isTaken.wait(for: 1) }
          connection.answer([1])
        } else if number == 1 {
          // It keeps the loop, which so takes no connection back.
          isTaken.add()
          crowd.expect(0, [1])
        }
      } then: {
        over.add()
      }
      over.wait(for: 1)
    }
  }

  @Test(arguments: delays)
  func anAnswerLeavesBeforeItsConnectionGoesOnOrEnds(_ delay: UInt64) throws {
    try withCrowd(8, delay: delay) { crowd in
      crowd.round { number, connection in
        connection.answer([1])
        switch number {
        case 0: connection.send([2])
        case 1: connection.answer([2])
        case 2: connection.close()
        case 3: [UInt8(2)].withUnsafeBytes { connection.send($0, $0) }
        default: break
        }
      } then: {
      }
      crowd.expect(0, [1, 2])
      crowd.expect(1, [1, 2])
      #expect(crowd.got[2].waitForEnd() == .closed && crowd.got[2].bytes == [1])
      crowd.expect(3, [1, 2, 2])
    }
  }

  /// Mail may take long, or wait for what the client says to the answer.
  @Test(arguments: delays)
  func anAnswerLeavesBeforeItsConnectionsNextMail(_ delay: UInt64) throws {
    try withCrowd(4, delay: delay) { crowd in
      let over = Tally()
      crowd.loop.execute {
        crowd.served[0].execute { crowd.served[0].answer([1]) }
        crowd.served[0].execute {
          // It keeps the loop, so the round does not end.
          crowd.expect(0, [1])
          over.add()
        }
        for other in crowd.served.dropFirst() { other.execute {} }
      }
      over.wait(for: 1)
    }
  }

  @Test(arguments: delays)
  func aClientThatHasGoneEndsOnlyItsOwnConnection(_ delay: UInt64) throws {
    try withCrowd(6, delay: delay) { crowd in
      let paused = Tally()
      crowd.served[1].execute {
        // Only a send can tell it.
        crowd.served[1].pauseReading()
        paused.add()
      }
      paused.wait(for: 1)
      crowd.clients[1].abort()
      _ = crowd.got[1].waitForEnd()
      var rounds = 0
      while crowd.closed.value == 0 {
        rounds += 1
        crowd.round {
          $1.answer([5])
        } then: {
        }
        for number in [0, 2, 5] { crowd.expect(number, Array(repeating: 5, count: rounds)) }
      }
      #expect(crowd.closed.value == 1)
    }
  }

  /// The clients read nothing until all is said, so that sockets fill in the middle of batches.
  @Test(arguments: delays, UInt64(1)...4)
  func fullSocketsLoseNothingAndKeepTheOrder(_ delay: UInt64, seed: UInt64) throws {
    try withCrowd(8, delay: delay) { crowd in
      let (paused, over) = (Tally(), Tally())
      for client in crowd.clients {
        client.execute {
          client.pauseReading()
          paused.add()
        }
      }
      paused.wait(for: 8)
      var dice = SeededRandomness(seed: seed)
      var model = [[UInt8]](repeating: [], count: 8)
      for round in 1...100 {
        let said = model.map { _ in
          (0..<Int.random(in: 1...4500, using: &dice)).map { _ in UInt8.random(in: 0...255, using: &dice) }
        }
        let plain = Int.random(in: 0..<24, using: &dice)
        crowd.round {
          $0 == plain ? $1.send(said[$0]) : $1.answer(said[$0])
        } then: {
          over.add()
        }
        for number in model.indices { model[number] += said[number] }
        over.wait(for: round)
      }
      for client in crowd.clients { client.execute { client.resumeReading() } }
      for number in model.indices { crowd.expect(number, model[number]) }
    }
  }
}

extension StreamConnection {
  fileprivate func answer(_ bytes: [UInt8]) { bytes.withUnsafeBytes { answer($0.bytes) } }
}
