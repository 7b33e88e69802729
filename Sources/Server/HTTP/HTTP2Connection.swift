internal import Platform

/// A connection that speaks HTTP/2: each stream of it is a call of gRPC, or a request like those of HTTP/1.1.
///
/// Nothing is made for a client while it does not take what was sent.
final class HTTP2Connection: StreamHandler, @unchecked Sendable {
  // `@unchecked`: belongs to whoever has the socket checked out, as its session and its streams do.

  private static let beatNanoseconds: UInt64 = 15_000_000_000
  private static let writeSizeBytes = 64 << 10

  private let routes: HTTPRoutes
  private let origin: HTTPRequest
  /// What was read before it was known to be HTTP/2.
  private var early: [UInt8]
  private let whenClosed: @Sendable (StreamConnection) -> Void
  private var session: HTTP2Session?
  private var output: [UInt8] = []
  /// Output will be looked for.
  private var isOutputDue = false
  private var isSending = false
  private var pulse: TimerToken?
  private var silentBeats = 0

  /// - Parameter origin: what all its requests have in common.
  init(
    _ routes: HTTPRoutes, origin: HTTPRequest, early: [UInt8],
    whenClosed: @escaping @Sendable (StreamConnection) -> Void
  ) {
    (self.routes, self.origin) = (routes, origin)
    (self.early, self.whenClosed) = (early, whenClosed)
  }

  func opened(_ socket: StreamConnection) {
    session = HTTP2Session(origin: origin) { [routes] request, stream in
      guard request.fields["content-type"]?.utf8.starts(with: "application/grpc".utf8) == true else {
        return HTTP2RequestHandler(request, stream, routes, on: socket)
      }
      return GRPCStreamHandler(request, stream, routes.service?.calls, on: socket)
    } wake: { [self] in
      // What the calls of a client are answered meanwhile goes in one write.
      if !isOutputDue { socket.wake() }
      isOutputDue = true
    }
    guard session != nil else { return socket.abort() }
    beat(socket)
    let bytes = early
    early = []
    unsafe received(bytes.span.bytes, socket)
  }

  func received(_ bytes: RawSpan, _ socket: StreamConnection) {
    (silentBeats, isOutputDue) = (0, true)
    unsafe bytes.withUnsafeBytes { unsafe session?.receive($0) }
    sendOutput(socket)
  }

  func woken(_ socket: StreamConnection) { sendOutput(socket) }

  func drained(_ socket: StreamConnection) {
    silentBeats = 0
    sendOutput(socket)
  }

  func closed(_ reason: CloseReason, _ socket: StreamConnection) {
    if let pulse { socket.loop.cancel(pulse) }
    session?.close()
    (session, pulse) = (nil, nil)
    whenClosed(socket)
  }

  /// Asks a client that has been silent whether it is still there, and ends the connection of one that does not answer: what it
  /// holds would be held for ever.
  private func beat(_ socket: StreamConnection) {
    guard let session else { return }
    silentBeats += 1
    if silentBeats == 3 { session.ping() }
    if silentBeats == 5 { return socket.abort() }
    pulse = socket.schedule(afterNanoseconds: Self.beatNanoseconds) { self.beat(socket) }
  }

  private func sendOutput(_ socket: StreamConnection) {
    guard let session, !isSending else { return }
    (isSending, isOutputDue) = (true, true)
    defer { (isSending, isOutputDue) = (false, false) }
    while socket.bufferedBytes == 0, !socket.isClosed {
      while output.count < Self.writeSizeBytes, unsafe session.takeOutput({ unsafe output.append(contentsOf: $0) }) {}
      guard !output.isEmpty else { break }
      socket.send(output)
      // An idle connection keeps little.
      output.removeAll(keepingCapacity: output.count <= 1024)
    }
    if session.isOver { socket.close() }
  }
}
