internal import NIOCore
internal import NIOHTTP1
internal import Synchronization

/// How many connections are open.
final class HTTPConnectionCounter: Sendable {
  static let greatest = 1024
  let open = Atomic(0)
}

/// The first who reads: HTTP/2 for those who begin with its greeting, and HTTP/1.1 for everybody else.
final class HTTPVersionChoice: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// RFC 9113, section 3.4.
  private static let greeting = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

  private let answer: @Sendable (String, String) -> HTTPAnswer
  private let service: (any HTTPService)?
  private let security: HTTPSecurity?
  private let counter: HTTPConnectionCounter
  private let executor: LoopExecutor
  private var early = ByteBuffer()

  init(
    _ answer: @escaping @Sendable (String, String) -> HTTPAnswer, _ service: (any HTTPService)?,
    _ security: HTTPSecurity?, _ counter: HTTPConnectionCounter, _ executor: LoopExecutor
  ) {
    self.answer = answer
    self.service = service
    self.security = security
    self.counter = counter
    self.executor = executor
  }

  func channelActive(context: ChannelHandlerContext) {
    let open = counter.open.add(1, ordering: .relaxed).newValue
    context.channel.closeFuture.whenComplete { [counter] _ in counter.open.subtract(1, ordering: .relaxed) }
    if open > HTTPConnectionCounter.greatest { context.close(promise: nil) }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    early.writeBuffer(&bytes)
    let seen = early.readableBytesView.prefix(Self.greeting.count)
    let isHTTP2 = Self.greeting.starts(with: seen)
    // A greeting that has not come to its end.
    guard !isHTTP2 || seen.count == Self.greeting.count else { return }
    let pipeline = context.pipeline.syncOperations
    do {
      if isHTTP2 {
        try HTTP2Connection.serve(pipeline, answer, service, executor, isSecure: security?.isSecure ?? false)
      } else {
        try pipeline.configureHTTPServerPipeline(withPipeliningAssistance: true)
        try pipeline.addHandler(HTTPRequestHandler(answer, service, isSecure: security?.isSecure ?? false))
      }
    } catch { return context.close(promise: nil) }
    context.fireChannelRead(wrapInboundOut(early))
    pipeline.removeHandler(context: context, promise: nil)
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
  }
  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
