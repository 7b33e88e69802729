/// A method of etcd's API: where the JSON gateway has it (below `/v3/`), its name in gRPC, and its messages.
package final class EtcdMethod: Sendable {
  let path: String
  package let name: String
  package let request: EtcdMessageType
  package let response: EtcdMessageType

  private init(_ path: String, _ name: String, _ request: EtcdMessageType, _ response: EtcdMessageType) {
    (self.path, self.name, self.request, self.response) = (path, name, request, response)
  }

  package static let all: [EtcdMethod] = [
    EtcdMethod("kv/range", "etcdserverpb.KV/Range", .rangeRequest, .rangeResponse),
    EtcdMethod("kv/put", "etcdserverpb.KV/Put", .putRequest, .putResponse),
    EtcdMethod("kv/deleterange", "etcdserverpb.KV/DeleteRange", .deleteRequest, .deleteResponse),
    EtcdMethod("kv/txn", "etcdserverpb.KV/Txn", .transactionRequest, .transactionResponse),
    EtcdMethod("kv/compaction", "etcdserverpb.KV/Compact", .compactionRequest, .done),
    EtcdMethod("watch", "etcdserverpb.Watch/Watch", .watchRequest, .watchResponse),
    EtcdMethod("lease/grant", "etcdserverpb.Lease/LeaseGrant", .leaseGrant, .leaseResponse),
    EtcdMethod("lease/revoke", "etcdserverpb.Lease/LeaseRevoke", .lease, .done),
    EtcdMethod("lease/keepalive", "etcdserverpb.Lease/LeaseKeepAlive", .lease, .leaseResponse),
    EtcdMethod("lease/timetolive", "etcdserverpb.Lease/LeaseTimeToLive", .leaseLifeRequest, .leaseLifeResponse),
    EtcdMethod("lease/leases", "etcdserverpb.Lease/LeaseLeases", .nothing, .leases),
    EtcdMethod("lock/lock", "v3lockpb.Lock/Lock", .lockRequest, .lockResponse),
    EtcdMethod("lock/unlock", "v3lockpb.Lock/Unlock", .unlockRequest, .done),
    EtcdMethod("election/campaign", "v3electionpb.Election/Campaign", .campaignRequest, .campaignResponse),
    EtcdMethod("election/proclaim", "v3electionpb.Election/Proclaim", .proclaimRequest, .done),
    EtcdMethod("election/leader", "v3electionpb.Election/Leader", .leaderRequest, .leaderResponse),
    EtcdMethod("election/observe", "v3electionpb.Election/Observe", .leaderRequest, .leaderResponse),
    EtcdMethod("election/resign", "v3electionpb.Election/Resign", .resignRequest, .done),
    EtcdMethod("auth/authenticate", "etcdserverpb.Auth/Authenticate", .login, .token),
    EtcdMethod("cluster/member/list", "etcdserverpb.Cluster/MemberList", .nothing, .members),
    EtcdMethod("cluster/member/remove", "etcdserverpb.Cluster/MemberRemove", .nodeRequest, .members),
    EtcdMethod("maintenance/status", "etcdserverpb.Maintenance/Status", .nothing, .status),
    EtcdMethod("maintenance/alarm", "etcdserverpb.Maintenance/Alarm", .alarmRequest, .done),
    EtcdMethod("maintenance/transfer-leadership", "etcdserverpb.Maintenance/MoveLeader", .leadershipRequest, .done),
    EtcdMethod("maintenance/defragment", "etcdserverpb.Maintenance/Defragment", .nothing, .done),
  ]
  /// Those that may be done twice.
  private static let repeatable: Set<String> = [
    "kv/range", "lease/keepalive", "lease/timetolive", "lease/leases", "election/leader",
  ]
  var isRepeatable: Bool { Self.repeatable.contains(path) }

  private static let byPath = Dictionary(uniqueKeysWithValues: all.map { ($0.path, $0) })
  private static let byName = Dictionary(uniqueKeysWithValues: all.map { ("/" + $0.name, $0) })

  /// Leases are at two places.
  static func at(_ path: Substring) throws(EtcdError) -> EtcdMethod {
    let place = path.hasPrefix("kv/lease/") ? path.dropFirst("kv/".count) : path
    guard let method = byPath[String(place)] else { throw .unimplemented("there is no /v3/\(path)") }
    return method
  }

  /// By the path of a call, `/SERVICE/METHOD`.
  package static func named(_ path: String) throws(EtcdError) -> EtcdMethod {
    if let method = byName[path] { return method }
    let hints = [
      "/etcdserverpb.Auth/": ": roles and their rights are SQL's",
      "/etcdserverpb.Cluster/MemberAdd": ": a node joins by itself (synod serve --join)",
    ]
    throw .unimplemented("\(path) is not served\(hints.first { path.hasPrefix($0.key) }?.value ?? "")")
  }
}
