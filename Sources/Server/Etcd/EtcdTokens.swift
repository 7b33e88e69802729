internal import Platform
internal import Wire

// What a client shows after its password. Clients that know all nodes send each request to another one, so each takes the tokens of
// all:
//
//   token = hmac ':' body        body = 'etcd' ':' node ':' end, in seconds since 1970 ':' user-in-hex [proof]
//   proof = ':' role ':' digest ':' version        see RoleProof; a witness gives none
//   hmac  = HMAC-SHA-256 by the secret that the node has told its peers alone, and draws anew at each start (RelayTicket.swift)
//
// A token that ends, or whose node has started again, is refused as unknown: then clients show their password again.

struct EtcdTokens: Sendable {
  private static let lifeSeconds: UInt64 = 3600

  private let cluster: (any ClusterRouting)?
  /// Of a node alone.
  private let ownSecret = RelayTicket.hex(SystemRandomness.bytes(32))

  init(_ cluster: (any ClusterRouting)?) { self.cluster = cluster }

  private static var now: UInt64 { LinuxClock().wallNanoseconds / 1_000_000_000 }

  private func secret(of node: UInt64) -> String? {
    guard let cluster else { return node == 0 ? ownSecret : nil }
    return cluster.secret(of: node)
  }

  private static func code(_ body: Substring, _ secret: String) -> [UInt8] {
    SHA256.hmac(key: Array(secret.utf8), message: Array(body.utf8))
  }

  /// A token for a role.
  func token(for user: String, _ proof: RoleProof?) -> String {
    let (node, secret) = cluster?.identity ?? (0, ownSecret)
    var body = "etcd:\(node):\(Self.now + Self.lifeSeconds):\(RelayTicket.hex(Array(user.utf8)))"
    if let proof { body += ":\(proof.role):\(proof.digest):\(proof.version)" }
    return RelayTicket.hex(Self.code(body[...], secret)) + ":" + body
  }

  /// Whose token it is; nil: nobody's, or not any more.
  func login(of token: String, from guest: PeerAddress) -> ConsoleLogins.Login? {
    let parts = token.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count >= 5, parts[1] == "etcd", let node = UInt64(parts[2]), let end = UInt64(parts[3]), end > Self.now,
      let user = RelayTicket.bytes(parts[4]), let code = RelayTicket.bytes(parts[0]),
      let secret = secret(of: node), !secret.isEmpty
    else { return nil }
    guard equalInConstantTime(Self.code(token[parts[1].startIndex...], secret), code) else { return nil }
    var login = ConsoleLogins.Login(user: String(decoding: user, as: UTF8.self), guest: guest)
    if parts.count >= 8, let role = UInt32(parts[5]), let digest = UInt64(parts[6]), let version = UInt64(parts[7]) {
      login.proof = RoleProof(role: role, digest: digest, version: version)
    }
    return login
  }
}
