internal import Platform
internal import SQL
internal import Shell
internal import Synod
internal import Syntax
internal import Values

/// The stream of changes, and what the publisher is told in return (Connection+Changes.swift has the messages). A publisher
/// that hears nothing for long takes us for dead.
struct Feedback {
  enum Piece: Equatable {
    /// A message of the plugin.
    case change([UInt8])
    /// Everything before this was sent.
    case place(UInt64)
    case nothing
  }

  private let stream: CopyStream
  private var received: UInt64 = 0
  private var end: UInt64 = 0
  private var sent: Int64 = 0
  private var receivedAt: Int64 = 0
  private var reported: UInt64 = 0
  private var reportedAt: UInt64 = 0
  private var isAnswerWanted = false
  private var backlog = Backlog()
  private static let pauseNanoseconds: UInt64 = 10_000_000_000

  init(_ stream: CopyStream) { self.stream = stream }

  /// - Parameter milliseconds: how long it may take, besides a rest (Backlog).
  mutating func next(milliseconds: Int32) throws(SQLError) -> Piece {
    if backlog.wantsRest {
      let piece = try receive(milliseconds: 0)
      guard piece == .nothing else { return piece }
      // A timeout of 0 would be none.
      FutexWord().wait(while: 0, timeoutNanoseconds: max(1, backlog.takeRest(at: LinuxClock().bootNanoseconds)))
    }
    return try receive(milliseconds: milliseconds)
  }

  private mutating func receive(milliseconds: Int32) throws(SQLError) -> Piece {
    let piece: CopyStream.Piece
    do throws(DatabaseError) { piece = try stream.next(milliseconds: milliseconds) } catch {
      throw SQLError(ofPublisher: error)
    }
    switch piece {
    case .nothing: return .nothing
    case .end: throw SQLError(SQLState(rawValue: "08006"), "the publisher has ended the stream of changes")
    case .data(let message): return try read(message)
    }
  }

  private mutating func read(_ message: [UInt8]) throws(SQLError) -> Piece {
    func number(_ offset: Int) -> UInt64 { message.bigEndianNumber(at: offset) }
    switch message.first.map({ UnicodeScalar($0) }) {
    case "w" where message.count >= 25:
      received = max(received, number(1))
      end = max(end, number(9))
      sent = Int64(bitPattern: number(17))
      receivedAt = EvaluationContext.clock()
      let change = Array(message[25...])
      backlog.note(change, sent: sent)
      return .change(change)
    case "k" where message.count >= 18:
      end = max(end, number(1))
      sent = Int64(bitPattern: number(9))
      receivedAt = EvaluationContext.clock()
      if message[17] != 0 { isAnswerWanted = true }
      return .place(number(1))
    default:
      throw SQLError(
        .protocolViolation, "the publisher sent \(message.count) bytes that are no message of a stream of changes")
    }
  }

  /// Says up to where all is durable here, where that is news, asked for, or due.
  mutating func report(_ confirmed: UInt64, tellsNews: Bool, at now: UInt64) throws(SQLError) {
    let isDue = isAnswerWanted || now &- reportedAt >= Self.pauseNanoseconds
    guard isDue || tellsNews && confirmed != reported else { return }
    var message = [UInt8(ascii: "r")]
    func append(_ number: UInt64) {
      for shift in (0..<8).reversed() { message.append(UInt8(truncatingIfNeeded: number >> UInt64(8 * shift))) }
    }
    for place in [max(received, confirmed), confirmed, confirmed] { append(place) }
    append(UInt64(bitPattern: EvaluationContext.clock()))
    message.append(0)
    do throws(DatabaseError) { try stream.send(message) } catch { throw SQLError(ofPublisher: error) }
    (reported, reportedAt, isAnswerWanted) = (confirmed, now, false)
  }

  func fill(_ status: inout SubscriptionStatus) {
    (status.received, status.end, status.sent, status.receivedAt) = (received, end, sent, receivedAt)
    status.reportedAt = receivedAt
  }
}
