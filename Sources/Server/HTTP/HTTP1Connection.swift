internal import NIOCore
internal import NIOHTTP1
internal import Platform

/// A connection that speaks HTTP/1.1: its requests are answered one after the other.
final class HTTP1Connection: ChannelInboundHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundOut = HTTPServerResponsePart

  private let routes: HTTPRoutes
  private let origin: HTTPRequest
  private var head: HTTPRequestHead?
  private var arrival: HTTPRoutes.Arrival?
  /// An answer is on its way.
  private var isAnswering = false
  private var whenGone: (@Sendable () -> Void)?
  /// The body that is being sent. It is the last on its connection.
  private var stream: HTTPStream?

  /// - Parameter origin: what all its requests have in common.
  init(_ routes: HTTPRoutes, origin: HTTPRequest) { (self.routes, self.origin) = (routes, origin) }

  func channelInactive(context: ChannelHandlerContext) {
    whenGone?()
    stream?.gone()
    (whenGone, stream) = (nil, nil)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let head):
      var request = origin
      request.method = head.method.rawValue
      request.aim(at: head.uri)
      for (name, value) in head.headers { request.add(name.lowercased(), value) }
      (self.head, arrival) = (head, HTTPRoutes.Arrival(request, routes))
    case .body(let piece): arrival?.add(piece.readableBytesView)
    case .end:
      guard let head, let arrival else { return }
      (self.head, self.arrival, isAnswering) = (nil, nil, true)
      let (loop, held) = (context.eventLoop, NIOLoopBound((self, context), eventLoop: context.eventLoop))
      whenGone = routes.respond(to: arrival) { answer in
        loop.execute { held.value.0.send(answer, to: head, held.value.1) }
      }
    }
  }

  private func send(_ answer: HTTPAnswer, to request: HTTPRequestHead, _ context: ChannelHandlerContext) {
    whenGone = nil
    let isKept = request.isKeepAlive && !answer.endsConnection
    var headers = HTTPHeaders(answer.head)
    if answer.stream != nil { headers.add(name: "transfer-encoding", value: "chunked") }
    if !isKept { headers.add(name: "connection", value: "close") }
    let status = HTTPResponseStatus(statusCode: answer.status)
    context.write(
      wrapOutboundOut(.head(HTTPResponseHead(version: request.version, status: status, headers: headers))), promise: nil
    )
    if let stream = answer.stream {
      if request.method != .HEAD, context.channel.isActive { return follow(stream, context) }
      stream.gone()
    } else if request.method != .HEAD {
      context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: answer.body)))), promise: nil)
    }
    isAnswering = false
    end(isKept: isKept, context)
  }

  private func follow(_ stream: HTTPStream, _ context: ChannelHandlerContext) {
    self.stream = stream
    context.flush()
    let (loop, held) = (context.eventLoop, NIOLoopBound((self, context), eventLoop: context.eventLoop))
    stream.begin { loop.execute { held.value.0.sendMore(held.value.1) } }
  }

  private func sendMore(_ context: ChannelHandlerContext) {
    guard let stream else { return }
    let (bytes, isLast) = stream.take()
    if case let count = bytes.count, count > 0 {
      context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: bytes))))).whenComplete { _ in
        stream.left(count)
      }
    }
    guard isLast else { return }
    self.stream = nil
    stream.gone()
    end(isKept: false, context)
  }

  private func end(isKept: Bool, _ context: ChannelHandlerContext) {
    let channel = NIOLoopBound(context, eventLoop: context.eventLoop)
    let sent = context.writeAndFlush(wrapOutboundOut(.end(nil)))
    if !isKept { sent.whenComplete { _ in channel.value.close(promise: nil) } }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent, !isAnswering { context.close(promise: nil) }
  }
  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
