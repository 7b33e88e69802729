/// What a message of etcd's API consists of: one description for JSON, which goes by names, and protobuf, which goes by numbers.
package final class EtcdMessageType: Sendable {
  package enum Kind: Sendable {
    case integer
    case bool
    case bytes
    case text
    /// One of these, by its place.
    case choice([String])
    /// Asked for when it is needed: messages contain each other.
    case message(@Sendable () -> EtcdMessageType)
  }

  package struct Field: Sendable {
    package var number: Int
    package var name: String
    package var kind: Kind
    package var isList = false

    /// In small letters without `_`: `range_end`, `rangeEnd` and `RangeEnd` are one.
    var plainName: String
  }

  package let name: String
  package let fields: [Field]
  /// Those of `fields`, to be found without copies of them.
  private let names: [String]
  private let numbers: [Int]

  init(_ name: String, _ fields: [Field] = []) {
    (self.name, self.fields) = (name, fields)
    (names, numbers) = (fields.map(\.name), fields.map(\.number))
  }

  func number(of name: String) -> Int? { place(of: name).map { numbers[$0] } }

  private func place(of name: String) -> Int? { names.firstIndex { $0.isQuicklyEqual(to: name) } }

  func field(_ name: String) -> Field? { place(of: name).map { fields[$0] } }
  func field(_ number: Int) -> Field? { numbers.firstIndex(of: number).map { fields[$0] } }
  func field(plainName name: String) -> Field? { fields.first { $0.plainName == name } }
}

extension EtcdMessageType.Field {
  init(_ number: Int, _ name: String, _ kind: EtcdMessageType.Kind) {
    (self.number, self.name, self.kind, plainName) = (number, name, kind, Self.plain(name))
  }

  static func plain(_ name: String) -> String { name.lowercased().replacing("_", with: "") }

  static func integer(_ number: Int, _ name: String) -> Self { Self(number, name, .integer) }
  static func bool(_ number: Int, _ name: String) -> Self { Self(number, name, .bool) }
  static func bytes(_ number: Int, _ name: String) -> Self { Self(number, name, .bytes) }
  static func text(_ number: Int, _ name: String) -> Self { Self(number, name, .text) }
  static func choice(_ number: Int, _ name: String, _ names: [String]) -> Self { Self(number, name, .choice(names)) }
  static func message(
    _ number: Int, _ name: String, _ type: @autoclosure @escaping @Sendable () -> EtcdMessageType
  ) -> Self { Self(number, name, .message(type)) }

  /// Any number of these.
  static func list(_ field: Self) -> Self {
    var field = field
    field.isList = true
    return field
  }
}

// MARK: Keys

extension EtcdMessageType {
  static let header = EtcdMessageType(
    "ResponseHeader",
    [.integer(1, "cluster_id"), .integer(2, "member_id"), .integer(3, "revision"), .integer(4, "raft_term")])
  /// An answer that has nothing but its header.
  static let done = EtcdMessageType("Response", [.message(1, "header", header)])
  /// A question without words.
  static let nothing = EtcdMessageType("Request")

  static let pair = EtcdMessageType(
    "KeyValue",
    [
      .bytes(1, "key"), .integer(2, "create_revision"), .integer(3, "mod_revision"), .integer(4, "version"),
      .bytes(5, "value"), .integer(6, "lease"),
    ])
  static let event = EtcdMessageType(
    "Event", [.choice(1, "type", ["PUT", "DELETE"]), .message(2, "kv", pair), .message(3, "prev_kv", pair)])

  static let rangeRequest = EtcdMessageType(
    "RangeRequest",
    [
      .bytes(1, "key"), .bytes(2, "range_end"), .integer(3, "limit"), .integer(4, "revision"),
      .choice(5, "sort_order", ["NONE", "ASCEND", "DESCEND"]),
      .choice(6, "sort_target", ["KEY", "VERSION", "CREATE", "MOD", "VALUE"]), .bool(7, "serializable"),
      .bool(8, "keys_only"), .bool(9, "count_only"), .integer(10, "min_mod_revision"), .integer(11, "max_mod_revision"),
      .integer(12, "min_create_revision"), .integer(13, "max_create_revision"),
    ])
  static let rangeResponse = EtcdMessageType(
    "RangeResponse",
    [.message(1, "header", header), .list(.message(2, "kvs", pair)), .bool(3, "more"), .integer(4, "count")])

  static let putRequest = EtcdMessageType(
    "PutRequest",
    [
      .bytes(1, "key"), .bytes(2, "value"), .integer(3, "lease"), .bool(4, "prev_kv"), .bool(5, "ignore_value"),
      .bool(6, "ignore_lease"),
    ])
  static let putResponse = EtcdMessageType(
    "PutResponse", [.message(1, "header", header), .message(2, "prev_kv", pair)])

  static let deleteRequest = EtcdMessageType(
    "DeleteRangeRequest", [.bytes(1, "key"), .bytes(2, "range_end"), .bool(3, "prev_kv")])
  static let deleteResponse = EtcdMessageType(
    "DeleteRangeResponse",
    [.message(1, "header", header), .integer(2, "deleted"), .list(.message(3, "prev_kvs", pair))])

  static let operation = EtcdMessageType(
    "RequestOp",
    [
      .message(1, "request_range", rangeRequest), .message(2, "request_put", putRequest),
      .message(3, "request_delete_range", deleteRequest), .message(4, "request_txn", transactionRequest),
    ])
  static let operationResponse = EtcdMessageType(
    "ResponseOp",
    [
      .message(1, "response_range", rangeResponse), .message(2, "response_put", putResponse),
      .message(3, "response_delete_range", deleteResponse), .message(4, "response_txn", transactionResponse),
    ])
  static let comparison = EtcdMessageType(
    "Compare",
    [
      .choice(1, "result", ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"]),
      .choice(2, "target", ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"]), .bytes(3, "key"), .integer(4, "version"),
      .integer(5, "create_revision"), .integer(6, "mod_revision"), .bytes(7, "value"), .integer(8, "lease"),
      .bytes(64, "range_end"),
    ])
  static let transactionRequest: EtcdMessageType = EtcdMessageType(
    "TxnRequest",
    [
      .list(.message(1, "compare", comparison)), .list(.message(2, "success", operation)),
      .list(.message(3, "failure", operation)),
    ])
  static let transactionResponse: EtcdMessageType = EtcdMessageType(
    "TxnResponse",
    [.message(1, "header", header), .bool(2, "succeeded"), .list(.message(3, "responses", operationResponse))])

  static let compactionRequest = EtcdMessageType("CompactionRequest", [.integer(1, "revision"), .bool(2, "physical")])
}

// MARK: Watches

extension EtcdMessageType {
  static let watchRequest = EtcdMessageType(
    "WatchRequest",
    [
      .message(1, "create_request", watchCreation),
      .message(2, "cancel_request", EtcdMessageType("WatchCancelRequest", [.integer(1, "watch_id")])),
      .message(3, "progress_request", nothing),
    ])
  static let watchCreation = EtcdMessageType(
    "WatchCreateRequest",
    [
      .bytes(1, "key"), .bytes(2, "range_end"), .integer(3, "start_revision"), .bool(4, "progress_notify"),
      .list(.choice(5, "filters", ["NOPUT", "NODELETE"])), .bool(6, "prev_kv"), .integer(7, "watch_id"),
      .bool(8, "fragment"),
    ])
  static let watchResponse = EtcdMessageType(
    "WatchResponse",
    [
      .message(1, "header", header), .integer(2, "watch_id"), .bool(3, "created"), .bool(4, "canceled"),
      .integer(5, "compact_revision"), .text(6, "cancel_reason"), .bool(7, "fragment"),
      .list(.message(11, "events", event)),
    ])
}

// MARK: Leases, locks, elections

extension EtcdMessageType {
  static let leaseGrant = EtcdMessageType("LeaseGrantRequest", [.integer(1, "TTL"), .integer(2, "ID")])
  static let lease = EtcdMessageType("LeaseRequest", [.integer(1, "ID")])
  /// Of a grant, and of each sign of life.
  static let leaseResponse = EtcdMessageType(
    "LeaseResponse", [.message(1, "header", header), .integer(2, "ID"), .integer(3, "TTL")])
  static let leaseLifeRequest = EtcdMessageType("LeaseTimeToLiveRequest", [.integer(1, "ID"), .bool(2, "keys")])
  static let leaseLifeResponse = EtcdMessageType(
    "LeaseTimeToLiveResponse",
    [
      .message(1, "header", header), .integer(2, "ID"), .integer(3, "TTL"), .integer(4, "grantedTTL"),
      .list(.bytes(5, "keys")),
    ])
  static let leases = EtcdMessageType(
    "LeaseLeasesResponse", [.message(1, "header", header), .list(.message(2, "leases", lease))])

  static let lockRequest = EtcdMessageType("LockRequest", [.bytes(1, "name"), .integer(2, "lease")])
  static let lockResponse = EtcdMessageType("LockResponse", [.message(1, "header", header), .bytes(2, "key")])
  static let unlockRequest = EtcdMessageType("UnlockRequest", [.bytes(1, "key")])

  static let leaderKey = EtcdMessageType(
    "LeaderKey", [.bytes(1, "name"), .bytes(2, "key"), .integer(3, "rev"), .integer(4, "lease")])
  static let campaignRequest = EtcdMessageType(
    "CampaignRequest", [.bytes(1, "name"), .integer(2, "lease"), .bytes(3, "value")])
  static let campaignResponse = EtcdMessageType(
    "CampaignResponse", [.message(1, "header", header), .message(2, "leader", leaderKey)])
  static let proclaimRequest = EtcdMessageType(
    "ProclaimRequest", [.message(1, "leader", leaderKey), .bytes(2, "value")])
  static let resignRequest = EtcdMessageType("ResignRequest", [.message(1, "leader", leaderKey)])
  static let leaderRequest = EtcdMessageType("LeaderRequest", [.bytes(1, "name")])
  static let leaderResponse = EtcdMessageType(
    "LeaderResponse", [.message(1, "header", header), .message(2, "kv", pair)])
}

// MARK: The rest

extension EtcdMessageType {
  static let login = EtcdMessageType("AuthenticateRequest", [.text(1, "name"), .text(2, "password")])
  static let token = EtcdMessageType("AuthenticateResponse", [.message(1, "header", header), .text(2, "token")])

  static let member = EtcdMessageType(
    "Member",
    [
      .integer(1, "ID"), .text(2, "name"), .list(.text(3, "peerURLs")), .list(.text(4, "clientURLs")),
      .bool(5, "isLearner"),
    ])
  static let members = EtcdMessageType(
    "MemberListResponse", [.message(1, "header", header), .list(.message(2, "members", member))])
  static let status = EtcdMessageType(
    "StatusResponse",
    [
      .message(1, "header", header), .text(2, "version"), .integer(3, "dbSize"), .integer(4, "leader"),
      .integer(5, "raftIndex"), .integer(6, "raftTerm"), .integer(7, "raftAppliedIndex"), .list(.text(8, "errors")),
      .integer(9, "dbSizeInUse"), .bool(10, "isLearner"),
    ])
  static let alarmRequest = EtcdMessageType(
    "AlarmRequest", [.choice(1, "action", ["GET", "ACTIVATE", "DEACTIVATE"]), .integer(2, "memberID")])
  static let nodeRequest = EtcdMessageType("MemberRemoveRequest", [.integer(1, "ID")])
  static let leadershipRequest = EtcdMessageType("MoveLeaderRequest", [.integer(1, "targetID")])
  static let health = EtcdMessageType(
    "HealthCheckResponse", [.choice(1, "status", ["UNKNOWN", "SERVING", "NOT_SERVING"])])
}
