internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import Synchronization

/// A call of gRPC on its stream of HTTP/2. The answer is a head, messages, and the status in a second head; where there are no
/// messages, one head has it all. A stream that is no call is left to others.
final class GRPCStreamHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTP2Frame.FramePayload
  typealias InboundOut = HTTP2Frame.FramePayload
  typealias OutboundIn = HTTP2Frame.FramePayload
  typealias OutboundOut = HTTP2Frame.FramePayload

  private static let head: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]

  private let service: (any GRPCService)?
  private let executor: LoopExecutor
  private let isSecure: Bool
  private let serveOthers: (ChannelPipeline.SynchronousOperations) throws -> Void
  private var call: GRPCCall?
  private var task: Task<Void, Never>?
  private var deadline: Scheduled<Void>?
  private var hasSentHead = false
  /// The status is sent, or nobody waits for it.
  private var isOver = false
  /// Bytes that the client has not taken.
  private var unsentSizeBytes = 0

  /// - Parameter serveOthers: adds the handlers of requests that are no calls.
  init(
    _ service: (any GRPCService)?, _ executor: LoopExecutor, isSecure: Bool,
    serveOthers: @escaping (ChannelPipeline.SynchronousOperations) throws -> Void
  ) {
    self.service = service
    self.executor = executor
    self.isSecure = isSecure
    self.serveOthers = serveOthers
  }

  // MARK: From the client

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .headers(let head):
      if call == nil, !isOver {
        guard head.headers.first(name: "content-type")?.hasPrefix("application/grpc") == true else {
          return giveWay(data, context)
        }
        begin(head.headers, context)
      }
      if head.endStream { call?.end() }
    case .data(let piece):
      if case .byteBuffer(let bytes) = piece.data { call?.receive(bytes.readableBytesView) }
      if piece.endStream { call?.end() }
    default: break
    }
  }

  func read(context: ChannelHandlerContext) { if call?.holdsBack() != true { context.read() } }

  func channelInactive(context: ChannelHandlerContext) { leave() }
  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

  private func giveWay(_ head: NIOAny, _ context: ChannelHandlerContext) {
    let pipeline = context.pipeline.syncOperations
    do { try serveOthers(pipeline) } catch { return context.close(promise: nil) }
    context.fireChannelRead(head)
    pipeline.removeHandler(context: context, promise: nil)
  }

  private func begin(_ headers: HPACKHeaders, _ context: ChannelHandlerContext) {
    guard let service else {
      return finish(.unimplemented("nothing is served by gRPC here: synod serve --etcd has etcd's API"), context)
    }
    let (loop, held) = (context.eventLoop, NIOLoopBound((self, context), eventLoop: context.eventLoop))
    let call = GRPCCall(HTTPRequest(headers, context.channel.remoteAddress, isSecure: isSecure)) {
      loop.execute { held.value.1.read() }
    }
    self.call = call
    if let nanoseconds = call.request.timeoutNanoseconds {
      deadline = loop.scheduleTask(in: .nanoseconds(nanoseconds)) {
        held.value.0.finish(.deadlineExceeded, held.value.1)
      }
    }
    let mail = Mail()
    call.output.begin { message in
      guard let message, mail.add(message) else { return }
      loop.execute { held.value.0.send(mail.take(), held.value.1) }
    }
    task = Task(executorPreference: executor) {
      let status = await service.answer(call)
      // The loop may have ended with the client's connection.
      guard !call.output.isOver else { return }
      // A call with one answer has sent nothing else. Of others the status has to queue behind the messages.
      if status.answer != nil, loop.inEventLoop { return held.value.0.finish(status, held.value.1) }
      loop.execute { held.value.0.finish(status, held.value.1) }
    }
  }

  // MARK: To the client

  private func send(_ frames: [UInt8], _ context: ChannelHandlerContext) {
    guard !isOver else { return }
    // What is longer than all that may wait goes when nothing does.
    guard unsentSizeBytes == 0 || unsentSizeBytes + frames.count <= HTTPStream.greatestUnsentSizeBytes else {
      return context.close(promise: nil)
    }
    let (count, handler) = (frames.count, NIOLoopBound(self, eventLoop: context.eventLoop))
    let sent = context.eventLoop.makePromise(of: Void.self)
    unsentSizeBytes += count
    sent.futureResult.whenComplete { [call] _ in
      handler.value.unsentSizeBytes -= count
      call?.backlog.subtract(count, ordering: .relaxed)
    }
    write(frames, context, promise: sent)
    context.flush()
  }

  private func write(_ frames: [UInt8], _ context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
    if !hasSentHead {
      hasSentHead = true
      context.write(wrapOutboundOut(.headers(.init(headers: Self.head))), promise: nil)
    }
    context.write(wrapOutboundOut(.data(.init(data: .byteBuffer(ByteBuffer(bytes: frames))))), promise: promise)
  }

  private func finish(_ status: GRPCStatus, _ context: ChannelHandlerContext) {
    guard !isOver else { return }
    // What is left to say goes out with the status, in one write.
    if let message = status.answer {
      var frames: [UInt8] = []
      GRPCMessage(message).frame(into: &frames)
      write(frames, context, promise: nil)
    }
    leave()
    var headers = hasSentHead ? [:] : Self.head
    headers.add(name: "grpc-status", value: String(status.code))
    if !status.message.isEmpty { headers.add(name: "grpc-message", value: status.field) }
    let channel = NIOLoopBound(context, eventLoop: context.eventLoop)
    context.writeAndFlush(wrapOutboundOut(.headers(.init(headers: headers, endStream: true)))).whenComplete { _ in
      // For those who would still say something.
      channel.value.close(promise: nil)
    }
  }

  private func leave() {
    isOver = true
    deadline?.cancel()
    task?.cancel()
    call?.gone()
    call = nil
  }
}

/// Messages on their way to the loop, which is woken once for all that have come until then, and sends them together: ten thousand
/// watches of a call have an event each.
private final class Mail: Sendable {
  private let frames = Mutex<[UInt8]>([])

  /// Returns whether it is the first.
  func add(_ message: GRPCMessage) -> Bool {
    frames.withLock { frames in
      let isFirst = frames.isEmpty
      message.frame(into: &frames)
      return isFirst
    }
  }

  func take() -> [UInt8] {
    frames.withLock { frames in
      defer { frames = [] }
      return frames
    }
  }
}

extension HTTPRequest {
  fileprivate init(_ headers: HPACKHeaders, _ address: SocketAddress?, isSecure: Bool) {
    self.init(
      headers.first(name: ":method") ?? "", headers.first(name: ":path") ?? "",
      peer: PeerAddress(host: address?.ipAddress ?? "?", port: address?.port ?? 0))
    self.isSecure = isSecure
    for (name, value, _) in headers where !name.hasPrefix(":") { add(name, value) }
    if fields["host"] == nil { fields["host"] = headers.first(name: ":authority") }
  }
}
