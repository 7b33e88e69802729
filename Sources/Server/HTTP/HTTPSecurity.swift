internal import NIOCore
internal import Platform

/// TLS for those who begin with it; whoever asks in clear, as health checks do, goes on so.
final class HTTPSecurity: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = IOData
  typealias OutboundOut = IOData

  /// The first byte of a client's greeting: a handshake's record.
  private static let greeting: UInt8 = 22

  private let context: TLSContext
  private var filter: TLSFilter?
  private var hasBegun = false
  /// Whether what comes is encrypted.
  var isSecure: Bool { filter != nil }

  init(_ context: TLSContext) { self.context = context }

  /// For who goes on with the connection: nothing more is said here, not even goodbye.
  func release() -> TLSFilter? {
    defer { filter = nil }
    return filter
  }

  func channelRead(context channel: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    do throws(TLSError) {
      if !hasBegun, let first = bytes.readableBytesView.first {
        hasBegun = true
        if first == Self.greeting { filter = try TLSFilter(context) }
      }
      guard let filter else { return channel.fireChannelRead(data) }
      let (clear, isOver) = try filter.receive(bytes.readBytes(length: bytes.readableBytes) ?? [])
      flush(filter, channel, nil)
      if !clear.isEmpty { channel.fireChannelRead(wrapInboundOut(ByteBuffer(bytes: clear))) }
      if isOver { channel.close(promise: nil) }
    } catch {
      // The client is told why, if it can be.
      if let filter { flush(filter, channel, nil) }
      channel.close(promise: nil)
    }
  }

  func write(context channel: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard let filter, case .byteBuffer(let bytes) = unwrapOutboundIn(data) else {
      return channel.write(data, promise: promise)
    }
    do throws(TLSError) {
      try filter.send(Array(bytes.readableBytesView))
      flush(filter, channel, promise)
    } catch {
      promise?.fail(error)
      channel.close(promise: nil)
    }
  }

  func close(context channel: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    if let filter {
      filter.close()
      flush(filter, channel, nil)
    }
    channel.close(mode: mode, promise: promise)
  }

  private func flush(_ filter: TLSFilter, _ channel: ChannelHandlerContext, _ promise: EventLoopPromise<Void>?) {
    let bytes = filter.takeOutput()
    guard !bytes.isEmpty else { return promise?.succeed() ?? () }
    channel.writeAndFlush(wrapOutboundOut(.byteBuffer(ByteBuffer(bytes: bytes))), promise: promise)
  }
}
