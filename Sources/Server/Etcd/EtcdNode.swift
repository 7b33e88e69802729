internal import Platform
internal import SQL
internal import Synchronization
internal import Synod
internal import Wire

// Which cluster answers, and which of its nodes. Clients go by it: Patroni leaves a node whose term is less than one that it has
// seen, and etcdctl asks every member for its status at the places that the list of members names.
//
//   cluster_id   a hash of the database's identity: the same on every node, and after a restart
//   member_id    the node's number in synod_cluster
//   raft_term    grows with each leadership: see ClusterStanding
//
// Where nodes serve etcd's API is in the table etcd.member: each writes its own place there when it has started.

/// Where a node and its cluster stand.
package struct ClusterStanding: Sendable {
  package var node: UInt64
  /// Nil: none is heard.
  package var leader: UInt64?
  /// Of the last leadership that was heard of: one that begins later has a greater one.
  package var term: UInt64
  /// The last slot of the log here, and the last that is applied.
  package var last: UInt64
  package var applied: UInt64

  package init(node: UInt64, leader: UInt64?, term: UInt64, last: UInt64, applied: UInt64) {
    (self.node, self.leader, self.term) = (node, leader, term)
    (self.last, self.applied) = (last, applied)
  }
}

/// The node that answers.
final class EtcdNode: Sendable {
  private let clusterID: Int64
  private let id: Int64
  private let term = Atomic<Int64>(1)
  /// Where others reach its gateway; empty: nobody said.
  private let url: String
  /// Nil: it is alone.
  private let cluster: (any ClusterRouting)?
  let tokens: EtcdTokens

  init(_ server: Server, url: String) {
    cluster = server.services.cluster
    tokens = EtcdTokens(server.services.cluster)
    self.url = url
    // Not the identity itself, which strangers do not know.
    let hash = SHA256.hash(Array("the cluster's number for clients of etcd".utf8) + server.database.identityBytes)
    clusterID = max(1, hash.prefix(8).reduce(0) { $0 << 8 | Int64($1) } & .max)
    id = cluster.map { Int64(bitPattern: $0.identity.node) } ?? 1
    refresh()
  }

  var isAlone: Bool { cluster == nil }
  /// Whether its own state can be read.
  var keepsState: Bool { cluster?.keepsState ?? true }
  /// Whether there is a leader, as far as this node has heard lately.
  var hearsLeader: Bool { cluster.map { $0.standing().leader != nil } ?? true }
  var leads: Bool { cluster.map { $0.standing().leader == $0.identity.node } ?? true }

  /// Looks who leads, for the headers of what is told from now on.
  func refresh() { if let cluster { term.store(Int64(clamping: cluster.standing().term), ordering: .relaxed) } }

  func header(_ revision: Int64) -> EtcdMessage.Value { .encoded(headerInProtobuf(revision)) }

  func headerInProtobuf(_ revision: Int64) -> [UInt8] {
    // The numbers of `EtcdMessageType.header`.
    var writer = ProtobufWriter(capacity: 44)
    writer.add(1, clusterID)
    writer.add(2, id)
    writer.add(3, revision)
    writer.add(4, term.load(ordering: .relaxed))
    return writer.bytes
  }

  /// The members of the cluster.
  ///
  /// - Parameters:
  ///   - urls: where they serve etcd's API, as far as that is known.
  ///   - asked: where this node was asked.
  func members(_ urls: [Int64: String], asked: String) -> [EtcdMessage.Value] {
    guard let cluster else { return [Self.member(1, "synod", peers: asked, clients: asked, isLearner: false)] }
    return cluster.clusterMembers().map { member in
      let own = member.isSelf ? (url.isEmpty ? asked : url) : nil
      return Self.member(
        member.node, member.clientAddress.isEmpty ? "node \(member.node)" : member.clientAddress,
        peers: member.peerAddress.isEmpty ? "" : "tcp://\(member.peerAddress)", clients: own ?? urls[member.node] ?? "",
        isLearner: member.role == "learner")
    }
  }

  private static func member(
    _ id: Int64, _ name: String, peers: String, clients: String, isLearner: Bool
  ) -> EtcdMessage.Value {
    func list(_ url: String) -> EtcdMessage.Value { .list(url.isEmpty ? [] : [.text(url)]) }
    return .message(
      EtcdMessage(
        .member,
        [
          ("ID", .integer(id)), ("name", .text(name)), ("peerURLs", list(peers)), ("clientURLs", list(clients)),
          ("isLearner", .bool(isLearner)),
        ]))
  }

  /// How this node is, whose state has this size and this revision.
  func status(sizeBytes: Int64, revision: Int64) -> [(String, EtcdMessage.Value?)] {
    let standing = cluster?.standing()
    let isLearner = cluster?.clusterMembers().first { $0.isSelf }?.role == "learner"
    func number(_ value: UInt64?) -> EtcdMessage.Value { .integer(value.map { Int64(clamping: $0) } ?? revision) }
    return [
      ("version", .text(EtcdGateway.apiVersion)), ("dbSize", .integer(sizeBytes)), ("dbSizeInUse", .integer(sizeBytes)),
      ("leader", .integer(standing.map { Int64(bitPattern: $0.leader ?? 0) } ?? id)),
      ("raftTerm", .integer(term.load(ordering: .relaxed))), ("raftIndex", number(standing?.last)),
      ("raftAppliedIndex", number(standing?.applied)), ("isLearner", .bool(isLearner)),
      ("errors", .list(standing != nil && standing?.leader == nil ? [.text("etcdserver: no leader")] : [])),
    ]
  }

  /// Writes down where this node serves; forgets nodes that are no members.
  func register(_ session: EtcdSession) async throws(WireReport) {
    guard !isAlone, !url.isEmpty else { return }
    try await session.run("DELETE FROM etcd.member WHERE node NOT IN (SELECT node FROM synod_cluster)")
    try await session.run(
      """
      INSERT INTO etcd.member AS m (node, url) VALUES ($1, $2)
      ON CONFLICT (node) DO UPDATE SET url = excluded.url WHERE m.url <> excluded.url
      """, [.integer(id), .text(url)])
  }
}
