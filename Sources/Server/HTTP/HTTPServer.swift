internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
package import Platform

/// What an HTTP request is answered.
package struct HTTPAnswer: Sendable {
  package var status: Int
  package var body: String
  package var contentType: String
  /// More fields of its head.
  package var fields: [(name: String, value: String)] = []
  /// What comes in place of `body`, piece by piece.
  package var stream: HTTPStream?
  /// No other request is to follow on its connection, in HTTP/1.1.
  var endsConnection = false
  package init(_ status: Int, _ body: String, contentType: String = "text/plain; charset=utf-8") {
    self.status = status
    self.body = body
    self.contentType = contentType
  }
}

/// What is asked of an `HTTPService`.
package struct HTTPRequest: Sendable {
  package var method: String
  package var path: String
  package var query = ""
  /// The fields of the head by their names in small letters; of one that came twice, both values behind commas.
  package var fields: [String: String] = [:]
  package var body: [UInt8] = []
  package var peer: PeerAddress
  /// It came over TLS.
  package var isSecure = false

  package init(_ method: String, _ path: String, peer: PeerAddress) {
    self.method = method
    self.path = path
    self.peer = peer
  }

  /// Takes path and query from what was asked for.
  mutating func aim(at target: String) {
    guard let mark = target.utf8.firstIndex(of: UInt8(ascii: "?")) else { return path = target }
    (path, query) = (String(target[..<mark]), String(target[target.utf8.index(after: mark)...]))
  }

  /// Adds a field of the head, whose name is in small letters.
  mutating func add(_ name: String, _ value: String) {
    if let first = fields.updateValue(value, forKey: name) { fields[name] = first + ", " + value }
  }

  /// The value of `name` in the query, with its percent signs resolved.
  package func parameter(_ name: String) -> String? {
    for pair in query.split(separator: "&") where pair.hasPrefix(name + "=") {
      return Self.decoded(pair.utf8.dropFirst(name.utf8.count + 1))
    }
    return nil
  }

  private static func decoded(_ text: Substring.UTF8View.SubSequence) -> String {
    var bytes: [UInt8] = []
    var rest = text
    while let byte = rest.popFirst() {
      if byte == UInt8(ascii: "%"), let code = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) {
        bytes.append(code)
        rest = rest.dropFirst(2)
      } else {
        bytes.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}

/// Paths that take more than a question: methods, bodies, and time.
package protocol HTTPService: Sendable {
  func serves(_ path: String) -> Bool
  /// Calls `done` once, on any thread, at once or later. What it returns is called when the client has gone before that.
  func answer(_ request: HTTPRequest, _ done: @escaping @Sendable (HTTPAnswer) -> Void) -> (@Sendable () -> Void)?
  /// What is called by gRPC; nil: nothing.
  var calls: (any GRPCService)? { get }
}

extension HTTPService {
  package var calls: (any GRPCService)? { nil }
}

/// Several services on one port, each with paths of its own.
package struct HTTPServices: HTTPService {
  private let list: [any HTTPService]
  package init(_ list: [any HTTPService]) { self.list = list }

  package func serves(_ path: String) -> Bool { list.contains { $0.serves(path) } }
  package var calls: (any GRPCService)? { list.lazy.compactMap(\.calls).first }

  package func answer(
    _ request: HTTPRequest, _ done: @escaping @Sendable (HTTPAnswer) -> Void
  ) -> (@Sendable () -> Void)? { list.first { $0.serves(request.path) }?.answer(request, done) }
}

/// Health, metrics and the console over HTTP: small requests. Load balancers ask for a path's health by GET, HEAD
/// or OPTIONS (HAProxy by the last unless told otherwise), so all answer with the same status; nothing else is served beside
/// the paths of `service`. Who begins with HTTP/2 gets it (HTTP2Connection.swift), and there gRPC as well.
///
/// Head and body of a request are bounded (NIO's decoder ends a head beyond 80 KiB; a body is refused, or for `service`
/// beyond 1 MiB), silence ends a connection after 30 s unless it waits for an answer, and no more than 1024 are open.
package final class HTTPServer: Sendable {
  private let group: MultiThreadedEventLoopGroup
  private let channel: any Channel
  private let connections: HTTPConnections

  /// Where it listens.
  package let port: Int
  package let host: String

  /// `answer` gets path and query (`/readyz`, `verbose`). It must not block for long. With `tls` the port speaks it to those who
  /// begin with it.
  package init(
    host: String, port: Int, tls: TLSContext? = nil, service: (any HTTPService)? = nil,
    answer: @escaping @Sendable (_ path: String, _ query: String) -> HTTPAnswer
  ) throws {
    group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let connections = HTTPConnections(HTTPRoutes(answer: answer, service: service))
    self.connections = connections
    do {
      channel = try ServerBootstrap(group: group)
        .serverChannelOption(.backlog, value: 1024)
        .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
        .childChannelInitializer { channel in
          channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(IdleStateHandler(allTimeout: .seconds(30)))
            let security = tls.map { HTTPSecurity($0) }
            if let security { try channel.pipeline.syncOperations.addHandler(security) }
            try channel.pipeline.syncOperations.addHandler(HTTPVersionChoice(connections, security))
          }
        }
        .bind(host: host, port: port).wait()
    } catch {
      try? group.syncShutdownGracefully()
      // An IOError's text is that of its errno between names of Swift functions.
      let reason = (error as? IOError).map { unsafe String(cString: strerror($0.errnoCode)) } ?? "\(error)"
      throw ServerError("cannot serve HTTP on \(host):\(port): \(reason)")
    }
    self.host = host
    self.port = channel.localAddress?.port ?? port
  }

  package func stop() {
    try? channel.close().wait()
    connections.stop()
    try? group.syncShutdownGracefully()
  }
}
