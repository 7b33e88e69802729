internal import Platform

/// Answers a stream of HTTP/2 that is a request like those of HTTP/1.1.
final class HTTP2RequestHandler: HTTP2StreamHandler, @unchecked Sendable {
  // `@unchecked`: belongs to whoever has the socket checked out.

  private let stream: HTTP2Stream
  private let routes: HTTPRoutes
  private let socket: StreamConnection
  private let arrival: HTTPRoutes.Arrival
  private var whenGone: (@Sendable () -> Void)?
  private var body: HTTPStream?
  private var isClosed = false

  init(_ request: HTTPRequest, _ stream: HTTP2Stream, _ routes: HTTPRoutes, on socket: StreamConnection) {
    arrival = HTTPRoutes.Arrival(request, routes)
    (self.stream, self.routes, self.socket) = (stream, routes, socket)
  }

  func received(_ bytes: UnsafeRawBufferPointer) -> Bool {
    unsafe arrival.add(bytes)
    return true
  }

  func ended() {
    whenGone = routes.respond(to: arrival) { answer in self.socket.execute { self.send(answer) } }
  }

  func closed() {
    whenGone?()
    body?.gone()
    (whenGone, body, isClosed) = (nil, nil, true)
  }

  private func send(_ answer: HTTPAnswer) {
    (whenGone, body) = (nil, answer.stream)
    guard !isClosed else { return closed() }
    let hasBody = arrival.request.method != "HEAD"
    stream.begin([(":status", String(answer.status))] + answer.head, hasBody: hasBody)
    guard hasBody else { return }
    guard let body else {
      stream.write(Array(answer.body.utf8))
      return stream.end()
    }
    stream.source = body
    body.begin { self.socket.execute { self.sendMore() } }
  }

  private func sendMore() {
    guard let (bytes, isLast) = body?.take() else { return }
    stream.write(bytes)
    if isLast { stream.end() }
  }
}
