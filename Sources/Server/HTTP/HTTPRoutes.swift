internal import Synchronization

/// Who answers what on the HTTP port, in whichever version of HTTP it is asked.
struct HTTPRoutes: Sendable {
  private static let greatestBodySizeBytes = 1 << 20
  private static let greatestBacklogSizeBytes = 128 << 20
  /// There is always room for these.
  private static let shortBodySizeBytes = 1 << 10

  /// Gets path and query of what the service does not serve.
  var answer: @Sendable (String, String) -> HTTPAnswer
  var service: (any HTTPService)?

  /// What bodies have that are not whole yet. Nobody has logged in for them.
  final class Backlog: Sendable {
    fileprivate let sizeBytes = Atomic(0)
  }
  let backlog = Backlog()

  /// A request while its body comes. What is too long, or finds no room, is counted and not kept.
  final class Arrival {
    private(set) var request: HTTPRequest
    private(set) var bodySizeBytes = 0
    private let backlog: Backlog

    init(_ request: HTTPRequest, _ routes: HTTPRoutes) { (self.request, backlog) = (request, routes.backlog) }

    deinit { dropBody() }

    func add(_ bytes: some Collection<UInt8>) {
      let isKept = request.body.count == bodySizeBytes
      bodySizeBytes += bytes.count
      let isCrowded = backlog.sizeBytes.load(ordering: .relaxed) >= greatestBacklogSizeBytes
      guard isKept, bodySizeBytes <= (isCrowded ? shortBodySizeBytes : greatestBodySizeBytes) else { return dropBody() }
      request.body += bytes
      backlog.sizeBytes.add(bytes.count, ordering: .relaxed)
    }

    fileprivate func dropBody() {
      backlog.sizeBytes.subtract(request.body.count, ordering: .relaxed)
      request.body = []
    }
  }

  /// Calls `done` once, on any thread, at once or later. What it returns is called when the client has gone before that.
  func respond(to arrival: Arrival, _ done: @escaping @Sendable (HTTPAnswer) -> Void) -> (@Sendable () -> Void)? {
    let request = arrival.request
    arrival.dropBody()
    var result: HTTPAnswer
    if let service, service.serves(request.path) {
      if arrival.bodySizeBytes == request.body.count { return service.answer(request, done) }
      result =
        arrival.bodySizeBytes > Self.greatestBodySizeBytes
        ? HTTPAnswer(413, "a request may have 1 MiB\n")
        : HTTPAnswer(503, "too many long requests are arriving: try again\n")
    } else {
      let isServed = ["GET", "HEAD", "OPTIONS"].contains(request.method)
      if !isServed {
        result = HTTPAnswer(405, "only GET, HEAD and OPTIONS are served here\n")
      } else if arrival.bodySizeBytes > 0 {
        result = HTTPAnswer(413, "a request with a body is not served here\n")
      } else {
        result = answer(request.path, request.query)
      }
      if !isServed || request.method == "OPTIONS" { result.fields.append(("allow", "GET, HEAD, OPTIONS")) }
    }
    result.endsConnection = arrival.bodySizeBytes > 0
    done(result)
    return nil
  }
}

extension HTTPAnswer {
  /// The fields of its head that all versions of HTTP have.
  var head: [(name: String, value: String)] {
    [("content-type", contentType)] + (stream == nil ? [("content-length", String(body.utf8.count))] : [])
      + [("cache-control", "no-store")] + fields
  }
}
