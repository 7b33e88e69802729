internal import Wire

/// A change of a key.
struct EtcdEvent: Sendable {
  let revision: Int64
  let key: [UInt8]
  let isDeletion: Bool
  let told: EtcdPrepared
  /// The same with the key's former state, where there was one and somebody wants it.
  let toldWithPrevious: EtcdPrepared?

  init(_ pair: EtcdPair, isDeletion: Bool = false, before: EtcdPair? = nil) {
    (revision, key, self.isDeletion) = (pair.modified, pair.key, isDeletion)
    let change: [(String, EtcdMessage.Value?)] =
      isDeletion
      ? [
        ("type", .choice(1)),
        ("kv", .message(EtcdMessage(.pair, [("key", .bytes(key)), ("mod_revision", .integer(revision))]))),
      ] : [("kv", pair.told(at: revision))]
    told = EtcdPrepared(EtcdMessage(.event, change))
    toldWithPrevious = before.map {
      EtcdPrepared(EtcdMessage(.event, change + [("prev_kv", $0.told(at: pair.modified))]))
    }
  }
}

/// Reading what has happened.
extension EtcdSession {
  typealias Piece = (events: [EtcdEvent], revision: Int64, isLast: Bool)

  /// The events of the next 256 commits, or of fewer that have 4 MiB: who is minutes behind does not have them all in memory.
  func piece(after revision: Int64, withPrevious: Bool) async throws(WireReport) -> Piece {
    let sizes = try await run(
      """
      SELECT version, (SELECT sum(length(key) + coalesce(length(value), 0))::bigint FROM etcd.event WHERE transaction = n.payload::bigint)
      FROM (SELECT version, payload FROM synod_notifications($1) WHERE channel = 'etcd' LIMIT 256) n ORDER BY version
      """, [.integer(revision)])
    var size: Int64 = 0
    let last = sizes.rows.indices.first { row in
      size += sizes.integer(row, 1) ?? 0
      return size >= 4 << 20 || row == 255
    }
    let end = last.flatMap { sizes.integer($0, 0) }
    let (events, now) = try await events(after: revision, through: end ?? .max, withPrevious: withPrevious)
    return (events, end ?? now, end == nil)
  }

  /// Everything that is kept of what happened after a revision, and the version at which it was read.
  func events(
    after revision: Int64, through end: Int64 = .max, withPrevious: Bool
  ) async throws(WireReport) -> (events: [EtcdEvent], revision: Int64) {
    let rows = try await run(
      """
      SELECT v, e.* FROM synod_snapshot_version() v LEFT JOIN (
        SELECT n.version AS revision, e.key, e.value, coalesce(e.created, n.version), e.version, e.lease, e.number
        FROM synod_notifications($1) n JOIN etcd.event e ON e.transaction = n.payload::bigint
        WHERE n.channel = 'etcd' AND n.version <= $2
      ) e ON true ORDER BY e.revision, e.number
      """, [.integer(revision), .integer(end)])
    var events: [EtcdEvent] = []
    for row in rows.rows.indices {
      guard let revision = rows.integer(row, 1), let key = rows.bytes(row, 2) else { continue }
      let pair = EtcdPair(
        key: key, value: rows.bytes(row, 3) ?? [], created: rows.integer(row, 4) ?? 0, modified: revision,
        version: rows.integer(row, 5) ?? 0, lease: rows.integer(row, 6) ?? 0)
      // It may be gone already: then it is left out, as etcd does after a compaction.
      let before =
        withPrevious ? try? await EtcdKeys(self).read(EtcdRange(key: key), at: revision - 1).pairs.first : nil
      events.append(EtcdEvent(pair, isDeletion: rows.bytes(row, 3) == nil, before: before))
    }
    return (events, rows.integer(0, 0) ?? revision)
  }
}
