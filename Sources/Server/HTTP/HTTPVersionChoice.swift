internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Platform

/// The first who reads: HTTP/2 for those who begin with its greeting, and HTTP/1.1 for everybody else.
final class HTTPVersionChoice: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// RFC 9113, section 3.4.
  private static let greeting = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

  private let connections: HTTPConnections
  private let security: HTTPSecurity?
  private var early = ByteBuffer()

  init(_ connections: HTTPConnections, _ security: HTTPSecurity?) {
    self.connections = connections
    self.security = security
  }

  func channelActive(context: ChannelHandlerContext) {
    context.channel.closeFuture.whenComplete { [connections] _ in connections.left() }
    if !connections.enter() { context.close(promise: nil) }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    early.writeBuffer(&bytes)
    let seen = early.readableBytesView.prefix(Self.greeting.count)
    let isHTTP2 = Self.greeting.starts(with: seen)
    // A greeting that has not come to its end.
    guard !isHTTP2 || seen.count == Self.greeting.count else { return }
    let (pipeline, address) = (context.pipeline.syncOperations, context.channel.remoteAddress)
    var origin = HTTPRequest("", "", peer: PeerAddress(host: address?.ipAddress ?? "?", port: address?.port ?? 0))
    origin.isSecure = security?.isSecure ?? false
    guard !isHTTP2 else {
      // The socket lives on where that has succeeded.
      _ = try? pipeline.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) { descriptor in
        try connections.adopt(
          descriptor, tls: security?.release(), origin: origin, early: Array(early.readableBytesView))
      }
      return context.close(promise: nil)
    }
    do {
      try pipeline.configureHTTPServerPipeline(withPipeliningAssistance: true)
      try pipeline.addHandler(HTTP1Connection(connections.routes, origin: origin))
    } catch { return context.close(promise: nil) }
    context.fireChannelRead(wrapInboundOut(early))
    pipeline.removeHandler(context: context, promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
  }
  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
