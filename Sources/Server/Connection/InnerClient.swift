internal import Platform
internal import Wire

/// A client within the process, as the console and etcd's gateway have them: it comes in by the same door as a driver's socket, so
/// its rights, limits and way to the leader are those of every client.
///
/// `@unchecked Sendable`: belongs to whoever has its connection checked out.
class InnerClient: StreamHandler, @unchecked Sendable {
  final var session: ClientSession
  /// Nothing more is wanted: the line is closed.
  final var isOver = false

  init(_ options: ClientSession.Options) {
    session = ClientSession(options: options, scramNonce: SystemRandomness.bytes(24), crypto: .openSSL)
  }

  /// Takes what the session tells its client.
  func take(_ event: ClientSession.Event) { preconditionFailure("each client takes its own events") }

  /// The session has ended, for this reason; perhaps more than once.
  func ended(_ report: WireReport) { preconditionFailure("each client knows its end") }

  // MARK: From the line

  final func opened(_ connection: StreamConnection) { flush(connection) }

  final func received(_ bytes: RawSpan, _ connection: StreamConnection) {
    session.receive(bytes)
    events: while !isOver {
      switch session.next() {
      case .read: break events
      case .disconnect(let report):
        ended(report ?? WireReport(severity: .fatal, sqlState: "08006", message: "the session was ended"))
        break events
      case let event: take(event)
      }
    }
    flush(connection)
    if isOver { connection.close() }
  }

  final func closed(_ reason: CloseReason, _ connection: StreamConnection) {
    ended(WireReport(severity: .fatal, sqlState: "08006", message: "the session ended before its answer: \(reason)"))
  }

  final func flush(_ connection: StreamConnection) {
    session.output.withBytes { connection.send($0) }
    session.output.removeAll()
  }
}

extension Server {
  /// The loop that the caller runs on, if it is one of the server's; otherwise any.
  var nearLoop: EventLoop { EventLoop.current.flatMap { $0.group === group ? $0 : nil } ?? group.next() }

  /// Gives a client a session of its own, as that of `guest`.
  func open(_ client: InnerClient, as guest: Guest) throws(WireReport) -> StreamConnection {
    do throws(NetworkError) {
      return try StreamConnection.pair(on: nearLoop, near: client) { [services] socket in
        SocketStream(socket, services, nil, guest: guest)
      }
    } catch { throw WireReport(severity: .fatal, sqlState: "53000", message: "\(error)") }
  }
}
