internal import Platform
internal import Wire

/// Whom a line within the process speaks for, instead of whoever its other end belongs to.
struct Guest: Sendable {
  var address: PeerAddress
  /// The role that it has shown to be, before; nil: it is yet to be asked.
  var provenRole: String?
}

/// A connection over a socket of an event loop.
///
/// `@unchecked Sendable`: `socket` does its own checking out; `connection` and `context` are set before the first event.
@safe
final class SocketStream: ConnectionStream, StreamHandler, @unchecked Sendable {
  /// Kept: a commit that ends after the client has gone is still told here. The socket lets go of its handler when it closes.
  private let socket: StreamConnection
  private var connection: Connection!
  private let context: TLSContext?
  private var relay: Relay?
  private let guest: Guest?

  init(_ socket: StreamConnection, _ services: ConnectionServices, _ context: TLSContext?, guest: Guest? = nil) {
    self.socket = socket
    self.context = context
    self.guest = guest
    let address = socket.peerAddress
    let peer = PeerAddress(host: address.family == .unix ? "" : address.host, port: Int(address.port))
    connection = Connection(
      services: services, stream: self, peer: guest?.address ?? peer, isWithinProcess: guest != nil)
    socket.whenPeerHangsUp { [connection] in connection?.clientHungUp() }
  }

  // MARK: For the connection

  func send(_ bytes: inout WireBuffer) {
    bytes.withBytes { socket.send($0) }
    bytes.removeAll()
  }

  func answer(_ bytes: inout WireBuffer) {
    bytes.withBytes { socket.answer($0) }
    bytes.removeAll()
  }

  var unsentSizeBytes: Int { socket.bufferedBytes }

  func awaitRoom(limit: Int, timeoutNanoseconds: UInt64) -> Bool {
    socket.waitUntilSent(toAtMost: limit, timeoutNanoseconds: timeoutNanoseconds) || !socket.isClosed
  }

  func awaitBytes(timeoutNanoseconds: UInt64) -> Bool { socket.waitForBytes(timeoutNanoseconds: timeoutNanoseconds) }

  func limitBacklog(to sizeBytes: Int32) { socket.limitKernelBacklog(to: sizeBytes) }

  func setReading(_ isReading: Bool) { isReading ? socket.resumeReading() : socket.pauseReading() }

  func startTLS(received: [UInt8]) {
    guard let context else { return socket.abort() }
    socket.startTLS(context, received: received)
  }

  var applicationProtocol: String { socket.tls?.applicationProtocol ?? "" }
  var certifiedName: String? {
    if let guest { return guest.provenRole }
    return socket.tls?.peer.flatMap { $0.commonName.isEmpty ? nil : $0.commonName }
  }

  var certificateHash: [UInt8]? { socket.tls?.serverEndPoint }

  func relay(
    _ connection: Connection, _ startup: StartupMessage, luggage: SessionLuggage?, held: [UInt8], key: CancelKey?
  ) {
    connection.isRelayed = true
    let relay = Relay(socket, connection, startup, luggage: luggage, held: held, key: key) {
      [weak self, weak connection] in
      self?.relay = nil
      connection?.isRelayed = false
    }
    self.relay = relay
    relay.start()
  }

  func close() { socket.close() }

  func execute(_ body: @escaping @Sendable () -> Void) { socket.execute(body) }

  func schedule(afterNanoseconds nanoseconds: UInt64, _ body: @escaping @Sendable () -> Void) {
    socket.loop.schedule(afterNanoseconds: nanoseconds, body)
  }

  func abort() { socket.abort() }
  var hasPeerHungUp: Bool { socket.peerHasHungUp }

  // MARK: From the socket

  func opened(_ socket: StreamConnection) { connection.opened() }
  func received(_ bytes: RawSpan, _ socket: StreamConnection) {
    if let relay { relay.received(fromClient: bytes) } else { connection.received(bytes) }
  }
  func drained(_ socket: StreamConnection) { relay?.clientDrained() }
  func secured(_ socket: StreamConnection) { connection.secured() }
  func inputEnded(_ socket: StreamConnection) { connection.closed() }
  func closed(_ reason: CloseReason, _ socket: StreamConnection) {
    relay?.clientClosed()
    connection.closed()
    connection = nil
    socket.whenPeerHangsUp(nil)
  }
}
