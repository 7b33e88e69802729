/// What is to be read of a range.
struct EtcdReading {
  /// The revisions of a key, in SQL. What the open transaction has written is newer than everything else.
  static let modified = "coalesce(nullif(synod_version, 0), \(Int64.max))"
  static let created = "coalesce(created, \(modified))"

  var order = "key"
  var limit: Int64?
  var hasValues = true
  /// Whether all keys of the range are counted.
  var isCounted = false
  var tellsCompaction = false
  private let range: String
  private var filter = ""
  private var parameters: [EtcdValue]

  init(_ range: EtcdRange) { (self.range, parameters) = (range.condition(), range.parameters) }

  init(_ keys: [[UInt8]]) { (range, parameters) = ("key = ANY ($1)", [.keys(keys)]) }

  /// The key that came first.
  init(oldestOf range: EtcdRange) {
    self.init(range)
    (order, limit) = (Self.created + ", key", 1)
  }

  /// - Parameter comparison: what stands before the values.
  mutating func require(_ comparison: String, _ values: EtcdValue...) {
    filter += " AND \(comparison) (\(values.indices.map { "$\(parameters.count + $0 + 1)" }.joined(separator: ", ")))"
    parameters += values
  }

  /// Its first row has no key, but the version, the count and the revision of the last Compact.
  var statement: EtcdStatement {
    EtcdStatement(
      """
      SELECT synod_snapshot_version(), NULL, NULL, \(isCounted ? "(SELECT count(*) FROM etcd.kv WHERE \(range))" : "NULL"),
        \(tellsCompaction ? "(SELECT revision FROM etcd.compaction WHERE id = 1)" : "NULL"), NULL, NULL
      UNION ALL (
        SELECT NULL::bigint, key, \(hasValues ? "value" : "''::bytea"), created, synod_version, version, lease
        FROM etcd.kv WHERE \(range)\(filter) ORDER BY \(order)\(limit.map { " LIMIT \($0)" } ?? ""))
      """, parameters)
  }
}
