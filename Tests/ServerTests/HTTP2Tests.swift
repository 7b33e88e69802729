import Foundation
import Platform
import Server
import TestSupport
import Testing

/// HTTP/2 frame by frame, as a client that errs would speak it.
@Suite struct HTTP2Tests {
  private struct Frame {
    var kind: UInt8
    var flags: UInt8 = 0
    var stream: UInt8 = 0
    var content: [UInt8] = []

    static let (data, head, reset, settings, ping, goAway, more): (UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8) = (
      0, 1, 3, 4, 6, 7, 9
    )

    var bytes: [UInt8] {
      [16, 8, 0].map { UInt8(truncatingIfNeeded: content.count >> $0) } + [kind, flags, 0, 0, 0, stream] + content
    }

    /// A field that is not compressed, of less than 127 bytes.
    static func field(_ name: String, _ value: String) -> [UInt8] {
      [0, UInt8(name.utf8.count)] + name.utf8 + [UInt8(value.utf8.count)] + value.utf8
    }

    static func request(_ path: String, _ stream: UInt8, flags: UInt8 = 5) -> Frame {
      let fields = [(":method", "GET"), (":scheme", "http"), (":authority", "127.0.0.1"), (":path", path)]
      return Frame(kind: head, flags: flags, stream: stream, content: fields.flatMap(field))
    }
  }

  private final class Line {
    let http: HTTPServer
    let socket: RawClient

    init() throws {
      http = try HTTPServer(host: "127.0.0.1", port: 0) { path, _ in HTTPAnswer(200, path) }
      socket = try RawClient(SocketAddress(literal: "127.0.0.1", port: UInt16(http.port)))
      socket.write(Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + Frame(kind: Frame.settings).bytes)
    }

    deinit { http.stop() }

    func say(_ frames: Frame...) { socket.write(frames.flatMap(\.bytes)) }

    /// The next frame of one of these kinds; nil: the connection has ended.
    func next(_ kinds: UInt8...) -> Frame? {
      while case let head = socket.read(9), head.count == 9 {
        let content = socket.read(head[..<3].reduce(0) { $0 << 8 | Int($1) })
        if kinds.contains(head[3]) { return Frame(kind: head[3], flags: head[4], stream: head[8], content: content) }
      }
      return nil
    }

    func body() -> String? { next(Frame.data).map { String(decoding: $0.content, as: UTF8.self) } }
  }

  @Test func aHeadThatIsTooLongEndsItsStreamAlone() throws {
    let line = try Line()
    let filling = (0..<100).flatMap { Frame.field("x-\($0)", String(repeating: "y", count: 100)) }
    line.say(
      .request("/long", 1, flags: 1), Frame(kind: Frame.more, stream: 1, content: filling),
      Frame(kind: Frame.more, flags: 4, stream: 1, content: filling))
    #expect(line.next(Frame.reset, Frame.head, Frame.goAway)?.kind == Frame.reset)
    line.say(.request("/short", 3))
    #expect(line.body() == "/short")
  }

  @Test func aRequestThatIsGivenUpDisturbsNoOther() throws {
    let line = try Line()
    line.say(.request("/a", 1), Frame(kind: Frame.reset, stream: 1, content: [0, 0, 0, 8]), .request("/b", 3))
    while case let body = try #require(line.body()), body != "/b" { #expect(body == "/a") }
  }

  @Test func whatIsNoFrameEndsTheConnectionWithItsReason() throws {
    let line = try Line()
    line.say(Frame(kind: Frame.ping, content: [1, 2, 3]))
    // FRAME_SIZE_ERROR, behind the number of the last stream.
    #expect(line.next(Frame.goAway)?.content.prefix(8) == [0, 0, 0, 0, 0, 0, 0, 6])
    #expect(line.next() == nil)
  }

  @Test(arguments: 0..<30 as Range<UInt64>) func damagedRequestsStopNoServer(_ number: UInt64) throws {
    let seed = Dice.seed(0) + number
    var dice = Dice(seed: seed)
    let line = try Line()
    var bytes = (0..<10).flatMap { Frame.request("/a?b=%", 2 * $0 + 1).bytes }
    for _ in 0...dice.below(6) { bytes[dice.below(bytes.count)] = UInt8(dice.below(256)) }
    line.socket.write(bytes)
    line.socket.shutWriting()
    #expect(line.next() == nil, "seed \(seed)")
    let other = try RawClient(SocketAddress(literal: "127.0.0.1", port: UInt16(line.http.port)))
    other.write(Array("GET /well HTTP/1.0\r\n\r\n".utf8))
    #expect(other.readToEnd().suffix(5) == Array("/well".utf8)[...], "seed \(seed)")
  }

  @Test func connectionsEndWithTheirServer() throws {
    let socket: RawClient
    do {
      let line = try Line()
      line.say(.request("/a", 1))
      #expect(line.body() == "/a")
      socket = line.socket
    }
    #expect(socket.readToEnd().isEmpty)
  }
}
