/// Who answers what on the HTTP port, in whichever version of HTTP it is asked.
struct HTTPRoutes: Sendable {
  private static let greatestBodySizeBytes = 1 << 20

  /// Gets path and query of what the service does not serve.
  var answer: @Sendable (String, String) -> HTTPAnswer
  var service: (any HTTPService)?

  /// A request while its body comes. What is too long is counted, and not kept.
  struct Arrival {
    private(set) var request: HTTPRequest
    private(set) var bodySizeBytes = 0

    init(_ request: HTTPRequest) { self.request = request }

    mutating func add(_ bytes: some Collection<UInt8>) {
      bodySizeBytes += bytes.count
      if bodySizeBytes <= HTTPRoutes.greatestBodySizeBytes { request.body += bytes }
    }
  }

  /// Calls `done` once, on any thread, at once or later. What it returns is called when the client has gone before that.
  func respond(to arrival: Arrival, _ done: @escaping @Sendable (HTTPAnswer) -> Void) -> (@Sendable () -> Void)? {
    let request = arrival.request
    var result: HTTPAnswer
    if let service, service.serves(request.path) {
      if arrival.bodySizeBytes <= Self.greatestBodySizeBytes { return service.answer(request, done) }
      result = HTTPAnswer(413, "a request may have 1 MiB\n")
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
