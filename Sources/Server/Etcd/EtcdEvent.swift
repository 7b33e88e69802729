internal import Wire

/// A change of a key.
struct EtcdEvent: Sendable {
  let revision: Int64
  let key: [UInt8]
  let isDeletion: Bool
  /// An `EtcdMessageType.event`, in protobuf.
  let told: [UInt8]
  /// The same with the key's former state, where there was one and somebody wants it.
  var toldWithPrevious: [UInt8]?
  /// The key's new state is the end of `told`.
  private let stateSizeBytes: Int
  private let isCreation: Bool

  init(_ pair: EtcdPair) {
    (revision, key, isDeletion, isCreation) = (pair.modified, pair.key, pair.isDeleted, pair.version == 1)
    let state = pair.protobuf(at: revision)
    var writer = ProtobufWriter(capacity: state.count + 8)
    writer.add(1, isDeletion ? 1 : 0)
    writer.add(2, state)
    (told, stateSizeBytes) = (writer.bytes, state.count)
  }

  var lacksPrevious: Bool { !isCreation && toldWithPrevious == nil }

  fileprivate mutating func follow(_ earlier: EtcdEvent) {
    var writer = ProtobufWriter(capacity: earlier.stateSizeBytes + 8)
    writer.add(3, Array(earlier.told.suffix(earlier.stateSizeBytes)))
    toldWithPrevious = told + writer.bytes
  }
}

extension [EtcdEvent] {
  /// Gives each the former state of its key.
  ///
  /// - Parameter before: the last event of a key before all of these, if it is known.
  mutating func link(to before: ([UInt8]) -> EtcdEvent?) {
    var places: [[UInt8]: Int] = [:]
    for index in indices {
      let key = self[index].key
      let place = count > 1 ? places.updateValue(index, forKey: key) : nil
      guard self[index].lacksPrevious, let earlier = place.map({ self[$0] }) ?? before(key) else { continue }
      if !earlier.isDeletion { self[index].follow(earlier) }
    }
  }
}

/// Reading what has happened.
extension EtcdSession {
  typealias Piece = (events: [EtcdEvent], revision: Int64, isLast: Bool)

  private static var pieceCommits: Int { 1024 }

  /// What the watches may want of the next commits, up to about 4 MiB: who is minutes behind does not have them all in memory.
  func piece(after revision: Int64, for watches: [EtcdWatch]) async throws(WireReport) -> Piece {
    // 0 would ask for whatever is left.
    let (revision, range) = (max(revision, 1), EtcdRange(around: watches.map(\.range)))
    let sizes = try await run(
      """
      SELECT v, n.version, (
        SELECT sum(length(key) + coalesce(length(value), 0))::bigint FROM etcd.event
        WHERE transaction = n.payload AND \(range.condition(2)))
      FROM synod_snapshot_version() v LEFT JOIN (\(Self.commits) LIMIT \(Self.pieceCommits)) n ON true ORDER BY 2
      """, [.integer(revision)] + range.parameters)
    var size: Int64 = 0
    let last = sizes.rows.first { row in
      size += sizes.integer(row, 2) ?? 0
      return size >= 4 << 20 || row + 1 == Self.pieceCommits
    }
    let end = last.flatMap { sizes.integer($0, 1) } ?? sizes.integer(0, 0) ?? revision
    let wanted = (0...(last ?? sizes.rows.count - 1)).filter { sizes.bytes($0, 2) != nil }
    guard let first = wanted.first, let final = wanted.last, let start = sizes.integer(first, 1) else {
      return ([], end, last == nil)
    }
    let rows = try await run(
      Self.text(ofEvents: Self.commits + " LIMIT $2", where: range.condition(3)),
      [.integer(start - 1), .integer(Int64(final - first + 1))] + range.parameters)
    var events = EtcdKeys.found(rows).pairs.map(EtcdEvent.init)
    if watches.contains(where: \.wantsPrevious) { try await addPrevious(to: &events) }
    return (events, end, last == nil)
  }

  /// Everything that happened after a revision, and the version at which it was read.
  func events(after revision: Int64) async throws(WireReport) -> (events: [EtcdEvent], revision: Int64) {
    let rows = try await run(Self.allEvents, [.integer(revision)])
    return (EtcdKeys.found(rows).pairs.map(EtcdEvent.init), rows.integer(0, 0) ?? revision)
  }

  /// The transaction that a notification names; null for what somebody has said there by hand.
  static let notifiedTransaction = "CASE WHEN payload ~ '^[0-8]?[0-9]{1,18}$' THEN payload::bigint END"
  private static let commits =
    "SELECT version, \(notifiedTransaction) AS payload FROM synod_notifications($1) WHERE channel = 'etcd'"
  private static let allEvents = text(ofEvents: commits, where: "true")

  private static func text(ofEvents commits: String, where condition: String) -> String {
    """
    SELECT v, e.* FROM synod_snapshot_version() v LEFT JOIN (
      SELECT e.key, e.value, coalesce(e.created, n.version), n.version AS revision, e.version, e.lease, e.number
      FROM (\(commits)) n, LATERAL (SELECT * FROM etcd.event WHERE transaction = n.payload OFFSET 0) e WHERE \(condition)
    ) e ON true ORDER BY e.revision, e.number
    """
  }

  /// Reads what keys were before the first of their changes, where that is not known yet.
  func addPrevious(to events: inout [EtcdEvent]) async throws(WireReport) {
    guard events.contains(where: \.lacksPrevious) else { return }
    var seen: Set<[UInt8]> = []
    let firsts = events.filter { seen.insert($0.key).inserted && $0.lacksPrevious }
    // What is gone is left out, as etcd does after a compaction: the earliest that can be read is sought by halves.
    var (open, tried, found) = (firsts.indices, 0, [EtcdPair]())
    while !open.isEmpty {
      do throws(WireReport) {
        found = try await EtcdKeys(self).read(firsts[tried...].map(\.key), at: firsts[tried].revision - 1)
        open = open.lowerBound..<tried
      } catch {
        if error.sqlState == "42501" { break }
        guard error.sqlState == "72000" else { throw error }
        open = tried + 1..<open.upperBound
      }
      tried = open.lowerBound + open.count / 2
    }
    let states = Dictionary(found.map { ($0.key, $0) }) { first, _ in first }
    events.link { states[$0].map(EtcdEvent.init) }
  }
}
