internal import Platform

/// Whether a request may be the console's own page: rules 1 to 4 at the head of Console.swift.
enum ConsoleAccess {
  /// By their names in small letters, as `HTTPRequest` has them.
  static let tokenField = "x-synod-console"
  /// What proxies add. Whoever adds them without need is only asked for a password.
  private static let proxyFields = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via"]

  /// Nil: it may ask.
  static func refusal(of request: HTTPRequest, _ options: ServingOptions) -> HTTPAnswer? {
    guard request.fields[tokenField] != nil else {
      return Console.refusal(403, "28000", "the field X-Synod-Console is missing: this is for the console's page")
    }
    let host = request.fields["host"] ?? ""
    let origin = request.fields["origin"]
    let site = request.fields["sec-fetch-site"] ?? "same-origin"
    guard origin == nil || origin == "http://" + host || origin == "https://" + host, site == "same-origin" else {
      return Console.refusal(
        403, "28000", "another site's page asks",
        hint: "A proxy in front of the console must pass the field Host on as it is.")
    }
    let client = client(of: request)
    if options.authentication(for: client) == .trust, !isAddress(host) {
      return Console.refusal(
        403, "28000", "a name leads here that may be another site's",
        hint: "Where no password is asked for, use localhost or the address: http://127.0.0.1:7434/console/")
    }
    guard request.peer.isLocal || request.isSecure || options.isInsecure else {
      return Console.refusal(
        403, "28000", "the console is not served in clear beyond loopback",
        hint: "Use https where the server has a certificate, or a tunnel: ssh -L 7434:127.0.0.1:7434 HOST")
    }
    return nil
  }

  /// Nil: it comes from this page on this machine, and by no proxy.
  static func refusalOfOthers(_ request: HTTPRequest) -> HTTPAnswer? {
    if let refusal = refusal(of: request, ServingOptions()) { return refusal }
    return client(of: request).isLocal ? nil : Console.refusal(403, "28000", "this is for this machine alone")
  }

  /// Where the client is, by which it is trusted or asked for a password.
  static func client(of request: HTTPRequest) -> PeerAddress {
    let isForwarded = request.fields.keys.contains { name in proxyFields.contains { $0.isQuicklyEqual(to: name) } }
    return isForwarded && request.peer.isLocal ? PeerAddress(host: "proxy", port: request.peer.port) : request.peer
  }

  /// `localhost`, which browsers ask no name server for, or digits, with or without a port.
  static func isAddress(_ host: String) -> Bool {
    var name = Substring(host)
    if name.hasPrefix("["), let end = name.firstIndex(of: "]") {
      name = name[..<end].dropFirst()
    } else if let colon = name.lastIndex(of: ":") {
      name = name[..<colon]
    }
    if name.lowercased() == "localhost" { return true }
    return (try? SocketAddress(literal: String(name), port: 0)) != nil
  }
}
