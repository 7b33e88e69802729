internal import CHTTP2

/// Who answers a stream, as whoever has its session.
protocol HTTP2StreamHandler: AnyObject {
  /// Takes a piece of the request's body. False: the client is to wait, until `HTTP2Stream.readOn`.
  func received(_ bytes: UnsafeRawBufferPointer) -> Bool
  /// The client says no more.
  func ended()
  /// The client has gone, or has its answer.
  func closed()
}

/// A request of HTTP/2 and its answer. What it is given when it is closed is dropped.
final class HTTP2Stream {
  typealias Fields = [(name: String, value: String)]

  private var session: HTTP2Session?
  private let id: Int32
  var handler: (any HTTP2StreamHandler)?
  /// Who is told how much of the body has left.
  var source: HTTPStream?
  /// Bytes of the request for which the client has not been given new room.
  private var heldSizeBytes = 0
  /// The body from `start` on has not left.
  private var body: [UInt8] = []
  private var start = 0
  /// What comes behind the body; nil: it has no end yet.
  private var tail: Fields?
  /// The library has asked for more than there was.
  private var isAwaited = false

  init(_ session: HTTP2Session, id: Int32) { (self.session, self.id) = (session, id) }

  // MARK: The request

  func received(_ bytes: UnsafeRawBufferPointer) {
    heldSizeBytes += bytes.count
    if unsafe handler?.received(bytes) ?? true { giveRoom() }
  }

  func readOn() {
    giveRoom()
    session?.wake()
  }

  private func giveRoom() {
    guard let session else { return }
    session.check(unsafe nghttp2_session_consume_stream(session.library, id, heldSizeBytes))
    heldSizeBytes = 0
  }

  func closed() {
    let handler = handler
    (session, self.handler, source, body) = (nil, nil, nil, [])
    handler?.closed()
  }

  // MARK: The answer

  /// Sends the head.
  func begin(_ fields: Fields, hasBody: Bool) {
    guard let session else { return }
    var provider = unsafe nghttp2_data_provider()
    unsafe provider.read_callback = { _, id, start, count, flags, _, own in
      guard let stream = unsafe HTTP2Session.of(own).stream(id), let flags = unsafe flags else {
        return Int(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue)
      }
      return unsafe stream.fill(UnsafeMutableRawBufferPointer(start: start, count: count), &flags.pointee)
    }
    session.check(
      unsafe Self.lend(fields) { list, count in
        guard hasBody else { return unsafe nghttp2_submit_response(session.library, id, list, count, nil) }
        return unsafe nghttp2_submit_response(session.library, id, list, count, &provider)
      })
    session.wake()
  }

  /// Sends a piece of the body.
  func write(_ bytes: [UInt8]) {
    guard session != nil, !bytes.isEmpty else { return }
    if start > body.count / 2 {
      body.removeSubrange(..<start)
      start = 0
    }
    if body.isEmpty { body = bytes } else { body += bytes }
    goOn()
  }

  /// Ends the body, with these fields behind it.
  func end(_ fields: Fields = []) {
    tail = fields
    goOn()
  }

  private func goOn() {
    guard let session, isAwaited else { return }
    isAwaited = false
    session.check(unsafe nghttp2_session_resume_data(session.library, id))
    session.wake()
  }

  /// Gives the library as much of the body as the client has room for.
  private func fill(_ room: UnsafeMutableRawBufferPointer, _ flags: inout UInt32) -> Int {
    let count = min(room.count, body.count - start)
    unsafe body.withUnsafeBytes { unsafe room.copyMemory(from: .init(rebasing: $0[start..<(start + count)])) }
    start += count
    source?.left(count)
    guard start == body.count else { return count }
    (body, start) = ([], 0)
    guard let tail, let session else {
      isAwaited = count == 0
      return isAwaited ? Int(NGHTTP2_ERR_DEFERRED.rawValue) : count
    }
    flags |= NGHTTP2_DATA_FLAG_EOF.rawValue
    guard !tail.isEmpty else { return count }
    flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM.rawValue
    session.check(unsafe Self.lend(tail) { unsafe nghttp2_submit_trailer(session.library, id, $0, $1) })
    return count
  }

  /// Lends fields in the library's form, of which it makes a copy.
  private static func lend(_ fields: Fields, _ body: (UnsafePointer<nghttp2_nv>?, Int) -> Int32) -> Int32 {
    let size = fields.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
    return unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: size) { text in
      unsafe withUnsafeTemporaryAllocation(of: nghttp2_nv.self, capacity: fields.count) { list in
        var rest = unsafe text
        func place(_ string: String) -> UnsafeMutablePointer<UInt8>? {
          defer { unsafe rest = .init(rebasing: rest[rest.initialize(fromContentsOf: string.utf8)...]) }
          return rest.baseAddress
        }
        for (index, (name, value)) in fields.enumerated() {
          unsafe list.initializeElement(
            at: index,
            to: nghttp2_nv(
              name: place(name), value: place(value), namelen: name.utf8.count, valuelen: value.utf8.count, flags: 0))
        }
        return unsafe body(list.baseAddress, fields.count)
      }
    }
  }
}
