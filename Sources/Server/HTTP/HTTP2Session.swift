internal import CHTTP2

/// The server's side of HTTP/2, without a socket: bytes in, bytes out, and a stream for each request. nghttp2 has the protocol.
///
/// Bounds: 256 streams at a time, heads of 16 KiB, and of each stream 64 KiB that nobody has taken.
///
/// One thread at a time. Handlers are called within `receive` and `takeOutput`, and call neither.
@safe
final class HTTP2Session {
  private static let greatestStreamCount: UInt32 = 256
  private static let greatestHeadSizeBytes = 16 << 10

  /// Nil: it is over.
  private(set) var library: OpaquePointer?
  private var streams: [Int32: HTTP2Stream] = [:]
  private let origin: HTTPRequest
  /// The head that is coming: nothing comes between its parts.
  private var request: HTTPRequest
  private var headSizeBytes = 0
  private let begin: (HTTPRequest, HTTP2Stream) -> any HTTP2StreamHandler
  /// Called when there may be output.
  let wake: () -> Void

  /// Nil where there is no memory. Who has made one closes it.
  ///
  /// - Parameter origin: what all its requests have in common.
  init?(
    origin: HTTPRequest, begin: @escaping (HTTPRequest, HTTP2Stream) -> any HTTP2StreamHandler,
    wake: @escaping () -> Void
  ) {
    (self.origin, request) = (origin, origin)
    (self.begin, self.wake) = (begin, wake)
    var (callbacks, options): (OpaquePointer?, OpaquePointer?) = (nil, nil)
    defer {
      unsafe nghttp2_session_callbacks_del(callbacks)
      unsafe nghttp2_option_del(options)
    }
    guard unsafe nghttp2_session_callbacks_new(&callbacks) == 0, unsafe nghttp2_option_new(&options) == 0 else {
      return nil
    }
    unsafe Self.listen(callbacks)
    unsafe nghttp2_option_set_no_auto_window_update(options, 1)
    unsafe nghttp2_option_set_no_closed_streams(options, 1)
    // gRPC's clients give calls up whenever they like.
    unsafe nghttp2_option_set_stream_reset_rate_limit(options, 1000, 1000)
    let own = unsafe Unmanaged.passUnretained(self).toOpaque()
    guard unsafe nghttp2_session_server_new2(&library, callbacks, own, options) == 0 else { return nil }
    let settings = [
      (NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, Self.greatestStreamCount),
      (NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, UInt32(Self.greatestHeadSizeBytes)),
    ].map { nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: $1) }
    check(unsafe nghttp2_submit_settings(library, 0, settings, settings.count))
    // Each stream has its own bound: none has to wait for another.
    check(unsafe nghttp2_session_set_local_window_size(library, 0, 0, 1 << 20))
  }

  /// Ends all its streams.
  func close() {
    unsafe nghttp2_session_del(library)
    unsafe library = nil
    let open = streams.values
    streams = [:]
    for stream in open { stream.closed() }
  }

  /// Whether nothing more will be read or written.
  var isOver: Bool {
    guard let library = unsafe library else { return true }
    return unsafe isBroken || nghttp2_session_want_read(library) == 0 && nghttp2_session_want_write(library) == 0
  }

  private var isBroken = false

  /// Takes what the library has returned. What a client does wrong it mostly tells it by itself; this is for floods, and memory.
  func check(_ code: some BinaryInteger) { if nghttp2_is_fatal(Int32(clamping: code)) != 0 { isBroken = true } }

  func receive(_ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return }
    let start = unsafe bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
    if unsafe nghttp2_session_mem_recv(library, start, bytes.count) < 0 { isBroken = true }
  }

  /// Lends the next piece of what is to be sent; false: there is none.
  func takeOutput(_ body: (UnsafeRawBufferPointer) -> Void) -> Bool {
    guard unsafe library != nil, !isBroken else { return false }
    var start: UnsafePointer<UInt8>? = nil
    let count = unsafe nghttp2_session_mem_send(library, &start)
    if count < 0 { isBroken = true }
    guard count > 0 else { return false }
    unsafe body(UnsafeRawBufferPointer(start: start, count: count))
    return true
  }

  /// Asks for a sign of life.
  func ping() {
    guard !isOver else { return }
    check(unsafe nghttp2_submit_ping(library, 0, nil))
    wake()
  }

  // MARK: From the library

  /// The pointer is the one that `init` gave the library, which calls back only within a call of ours: no client can make it nil.
  static func of(_ pointer: UnsafeMutableRawPointer?) -> HTTP2Session {
    unsafe Unmanaged.fromOpaque(pointer.unsafelyUnwrapped).takeUnretainedValue()
  }

  func stream(_ id: Int32) -> HTTP2Stream? { streams[id] }

  private static func listen(_ callbacks: OpaquePointer?) {
    unsafe nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks) { _, _, own in
      unsafe HTTP2Session.of(own).headBegins()
      return 0
    }
    unsafe nghttp2_session_callbacks_set_on_header_callback(callbacks) {
      _, _, name, nameSize, value, valueSize, _, own in
      let isTaken = unsafe HTTP2Session.of(own).field(
        UnsafeBufferPointer(start: name, count: nameSize), UnsafeBufferPointer(start: value, count: valueSize))
      // Ends the stream, not the connection.
      return isTaken ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue
    }
    unsafe nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks) { _, frame, own in
      if let frame = unsafe frame { unsafe HTTP2Session.of(own).received(frame.pointee) }
      return 0
    }
    unsafe nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks) { library, _, id, start, count, own in
      let session = unsafe HTTP2Session.of(own)
      session.check(unsafe nghttp2_session_consume_connection(library, count))
      unsafe session.stream(id)?.received(UnsafeRawBufferPointer(start: start, count: count))
      return 0
    }
    unsafe nghttp2_session_callbacks_set_on_frame_send_callback(callbacks) { library, frame, _ in
      // Who has the whole answer is to say no more: RFC 9113, section 8.1.
      guard let head = unsafe frame?.pointee.hd, head.endsStream,
        unsafe nghttp2_session_get_stream_remote_close(library, head.stream_id) == 0
      else { return 0 }
      return unsafe nghttp2_submit_rst_stream(library, 0, head.stream_id, NGHTTP2_NO_ERROR.rawValue)
    }
    unsafe nghttp2_session_callbacks_set_on_stream_close_callback(callbacks) { _, id, _, own in
      unsafe HTTP2Session.of(own).streams.removeValue(forKey: id)?.closed()
      return 0
    }
  }

  private func headBegins() {
    (request, headSizeBytes) = (origin, 0)
    request.fields.reserveCapacity(6)
  }

  private func field(_ name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>) -> Bool {
    // As RFC 9113 counts, in section 6.5.2.
    headSizeBytes += name.count + value.count + 32
    guard headSizeBytes <= Self.greatestHeadSizeBytes else { return false }
    let value = unsafe String(decoding: value, as: UTF8.self)
    switch unsafe String(decoding: name, as: UTF8.self) {
    case ":method": request.method = value
    case ":path": request.aim(at: value)
    case ":authority": request.fields["host"] = value
    case "host": request.fields["host"] = request.fields["host"] ?? value
    case ":scheme", "te": break
    case let name: request.add(name, value)
    }
    return true
  }

  private func received(_ frame: nghttp2_frame) {
    let head = unsafe frame.hd
    if head.type == NGHTTP2_HEADERS.rawValue, unsafe frame.headers.cat == NGHTTP2_HCAT_REQUEST {
      let stream = HTTP2Stream(self, id: head.stream_id)
      streams[head.stream_id] = stream
      stream.handler = begin(request, stream)
    }
    if head.endsStream { streams[head.stream_id]?.handler?.ended() }
  }
}

extension nghttp2_frame_hd {
  fileprivate var endsStream: Bool {
    (type == NGHTTP2_HEADERS.rawValue || type == NGHTTP2_DATA.rawValue)
      && UInt32(flags) & NGHTTP2_FLAG_END_STREAM.rawValue != 0
  }
}
