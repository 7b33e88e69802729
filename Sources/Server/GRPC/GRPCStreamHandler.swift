internal import Platform

/// A call of gRPC on its stream of HTTP/2. The answer is a head, messages, and the status in a second head; where there are no
/// messages, one head has it all.
final class GRPCStreamHandler: HTTP2StreamHandler, @unchecked Sendable {
  // `@unchecked`: belongs to whoever has the socket checked out.

  private static let head: HTTP2Stream.Fields = [(":status", "200"), ("content-type", "application/grpc")]
  private static let success: HTTP2Stream.Fields = [("grpc-status", "0")]

  private let stream: HTTP2Stream
  private let socket: StreamConnection
  /// Nil: the status is sent, or nobody waits for it.
  private var call: GRPCCall?
  private var task: Task<Void, Never>?
  private var deadline: TimerToken?
  private var hasSentHead = false

  init(_ request: HTTPRequest, _ stream: HTTP2Stream, _ service: (any GRPCService)?, on socket: StreamConnection) {
    (self.stream, self.socket) = (stream, socket)
    guard let service else {
      send(.unimplemented("nothing is served by gRPC here: synod serve --etcd has etcd's API"))
      return
    }
    let call = GRPCCall(request) { socket.execute { self.stream.readOn() } }
    self.call = call
    if let nanoseconds = request.timeoutNanoseconds {
      deadline = socket.schedule(afterNanoseconds: UInt64(nanoseconds)) { self.finish(.deadlineExceeded) }
    }
    call.output.begin { socket.execute { self.sendMessages() } }
    task = Task(executorPreference: socket.loop) {
      let status = await service.answer(call)
      socket.execute { self.finish(status) }
    }
  }

  // MARK: From the client

  func received(_ bytes: UnsafeRawBufferPointer) -> Bool { unsafe call?.receive(bytes) ?? true }

  func ended() { call?.end() }

  func closed() {
    if let deadline { socket.loop.cancel(deadline) }
    task?.cancel()
    call?.gone()
    (call, task, deadline) = (nil, nil, nil)
  }

  // MARK: To the client

  private func sendMessages() {
    guard let output = call?.output, case let frames = output.take().bytes, !frames.isEmpty else { return }
    stream.source = output
    write(frames)
  }

  private func write(_ frames: [UInt8]) {
    if !hasSentHead { stream.begin(Self.head, hasBody: true) }
    hasSentHead = true
    stream.write(frames)
  }

  private func finish(_ status: GRPCStatus) {
    guard call != nil else { return }
    sendMessages()
    closed()
    send(status)
  }

  private func send(_ status: GRPCStatus) {
    if let message = status.answer {
      var frames: [UInt8] = []
      frames.reserveCapacity(GRPCFrames.prefixSizeBytes + message.count)
      GRPCFrames.append(message, to: &frames)
      write(frames)
    }
    var fields = status.code == 0 ? Self.success : [("grpc-status", String(status.code))]
    if !status.message.isEmpty { fields.append(("grpc-message", status.field)) }
    if hasSentHead { stream.end(fields) } else { stream.begin(Self.head + fields, hasBody: false) }
  }
}
