internal import Platform
internal import Synchronization
internal import Wire

// The key-value store: what etcd's KV service does, in SQL, over tables that anybody can read:
//
//   etcd.kv      key, value, lease; how often the key was written since it came; `created`, the version at which it came, where it
//                was written again since. The revision of its last write is the row's version in the log, `synod_version`.
//   etcd.event   what each transaction did, for watches: as long as its notification is kept
//   etcd.lease   leases by their numbers; their time runs in synod_leases, as "etcd/PLACE"
//   etcd.free    places that were of leases
//   etcd.compaction   the revision before which nothing is told any more
//   etcd.member  where nodes serve etcd's API
//
// A revision is a version of the database. It only grows, but not by one, since other commits have versions, too.

/// A key as etcd tells of it.
struct EtcdPair: Sendable {
  var key: [UInt8]
  var value: [UInt8]
  /// 0: in the transaction that is open.
  var created: Int64
  var modified: Int64
  var version: Int64
  var lease: Int64
  /// Of a change: then only `key` and `modified` count.
  var isDeleted = false

  /// As a transaction left it that was committed at `revision`.
  func told(at revision: Int64) -> EtcdMessage.Value { .encoded(protobuf(at: revision)) }

  /// An `EtcdMessageType.pair`.
  func protobuf(at revision: Int64) -> [UInt8] {
    var writer = ProtobufWriter(capacity: key.count + value.count + 48)
    writer.add(1, key)
    if !isDeleted { writer.add(2, created == 0 ? revision : created) }
    writer.add(3, modified == 0 ? revision : modified)
    writer.add(4, version)
    writer.add(5, value)
    writer.add(6, lease)
    return writer.bytes
  }
}

/// What is to be written.
struct EtcdPut {
  var key: [UInt8]
  var value: [UInt8]
  var lease: Int64
}

/// Keys from `first` up to `end`, which is not among them; nil: to the last.
struct EtcdRange: Sendable {
  var first: [UInt8]
  var end: [UInt8]?

  /// Of a request: no end means the key alone, and an end of one zero byte all that follow.
  init(_ request: EtcdMessage) throws(EtcdError) {
    first = request.bytes("key")
    let end = request.bytes("range_end")
    guard !first.isEmpty else { throw .invalid("key is not provided") }
    self.end = end.isEmpty ? first + [0] : end == [0] ? nil : end
    if first == [0], self.end == nil { first = [] }
  }

  /// One key.
  init(key: [UInt8]) { (first, end) = (key, key + [0]) }

  init(prefix: [UInt8]) {
    first = prefix
    var end = prefix
    while end.last == 0xFF { end.removeLast() }
    if let last = end.popLast() { end.append(last + 1) }
    self.end = end.isEmpty ? nil : end
  }

  /// The least that has them all.
  init(around ranges: [EtcdRange]) {
    first = ranges.map(\.first).min { $0.lexicographicallyPrecedes($1) } ?? []
    end = ranges.contains { $0.end == nil } ? nil : ranges.compactMap(\.end).max { $0.lexicographicallyPrecedes($1) }
  }

  /// Nil: there may be several.
  var onlyKey: [UInt8]? {
    end?.count == first.count + 1 && end?.last == 0 && end?.starts(with: first) == true ? first : nil
  }

  func contains(_ key: [UInt8]) -> Bool {
    !key.lexicographicallyPrecedes(first) && end.map { key.lexicographicallyPrecedes($0) } ?? true
  }

  /// The condition with the numbers of its parameters, from `number` on.
  func condition(_ number: Int = 1) -> String {
    onlyKey != nil
      ? "key = $\(number)" : end == nil ? "key >= $\(number)" : "key >= $\(number) AND key < $\(number + 1)"
  }

  var parameters: [EtcdValue] { [.bytes(first)] + (end.flatMap { onlyKey == nil ? [.bytes($0)] : nil } ?? []) }
}

/// The operations on keys, within a session's transaction or as one of their own.
struct EtcdKeys {
  let session: EtcdSession
  /// Under which the transaction's changes stand in etcd.event, and are told of.
  private(set) lazy var transaction = EtcdKeys.transactionNumber()
  /// Numbers the changes of a transaction.
  private(set) var changes: Int64 = 0
  var past = EtcdPast()

  init(_ session: EtcdSession) { self.session = session }

  static let schema = """
    CREATE TABLE IF NOT EXISTS etcd.kv (
      key bytea PRIMARY KEY, value bytea NOT NULL, created bigint, version bigint NOT NULL, lease bigint NOT NULL);
    CREATE INDEX IF NOT EXISTS kv_lease ON etcd.kv (lease) WHERE lease <> 0;
    CREATE TABLE IF NOT EXISTS etcd.event (
      transaction bigint, number bigint, key bytea NOT NULL, value bytea, created bigint, version bigint, lease bigint,
      PRIMARY KEY (transaction, number));
    CREATE TABLE IF NOT EXISTS etcd.lease (
      id bigint PRIMARY KEY, ttl bigint NOT NULL, place bigint NOT NULL UNIQUE, token bigint NOT NULL);
    CREATE TABLE IF NOT EXISTS etcd.free (place bigint PRIMARY KEY);
    CREATE SEQUENCE IF NOT EXISTS etcd.place;
    CREATE TABLE IF NOT EXISTS etcd.compaction (id int PRIMARY KEY, revision bigint NOT NULL);
    CREATE TABLE IF NOT EXISTS etcd.member (node bigint PRIMARY KEY, url text NOT NULL);
    SELECT setval('etcd.place', max(place)) FROM etcd.lease HAVING max(place) > (SELECT last_value FROM etcd.place)
    """

  /// One that no other transaction has, and that is greater than those of long ago: the time in microseconds, and ten bits of
  /// a count that begins by chance. Who has the same all the same is refused, and tries again.
  private static func transactionNumber() -> Int64 {
    let count = transactionCount.wrappingAdd(1, ordering: .relaxed).newValue
    return Int64(truncatingIfNeeded: LinuxClock().wallNanoseconds / 1000) << 10 | count & 0x3FF
  }

  private static let transactionCount = Atomic(SystemRandomness.bytes(2).reduce(0) { $0 << 8 | Int64($1) })

  /// Tells the version that is read.
  static let snapshot = EtcdStatement("SELECT synod_snapshot_version()")

  /// The version that a new transaction would read.
  func revision() async throws(WireReport) -> Int64 { try await session.run([Self.snapshot])[0].integer(0, 0) ?? 0 }

  // MARK: Reading

  private static func pair(_ rows: EtcdRows, _ row: Int, from column: Int = 0) -> EtcdPair? {
    guard let key = rows.bytes(row, column) else { return nil }
    let (value, modified) = (rows.bytes(row, column + 1), rows.integer(row, column + 3) ?? 0)
    return EtcdPair(
      key: key, value: value ?? [], created: rows.integer(row, column + 2) ?? modified, modified: modified,
      version: rows.integer(row, column + 4) ?? 0, lease: rows.integer(row, column + 5) ?? 0, isDeleted: value == nil)
  }

  /// The keys of a range, and the version at which they are so.
  func read(_ reading: EtcdReading) async throws(WireReport) -> (pairs: [EtcdPair], revision: Int64) {
    Self.found(try await session.run([reading.statement])[0])
  }

  func read(_ range: EtcdRange) async throws(WireReport) -> (pairs: [EtcdPair], revision: Int64) {
    try await read(EtcdReading(range))
  }

  func read(_ keys: [[UInt8]], at revision: Int64) async throws(WireReport) -> [EtcdPair] {
    try await rows(EtcdReading(keys), at: revision).map { Self.found($0).pairs } ?? []
  }

  /// What the statement of a reading has given.
  static func found(_ rows: EtcdRows) -> (pairs: [EtcdPair], revision: Int64) {
    (rows.rows.compactMap { pair(rows, $0, from: 1) }, rows.integer(0, 0) ?? 0)
  }

  /// In a transaction of its own that shows an earlier version, not within another one. Nil where that version lacks the tables.
  func rows(_ reading: EtcdReading, at revision: Int64) async throws(WireReport) -> EtcdRows? {
    do throws(WireReport) {
      return try await session.run([
        EtcdStatement("BEGIN AS OF VERSION \(revision)"), reading.statement, EtcdStatement("COMMIT"),
      ])[1]
    } catch {
      try await session.run("ROLLBACK")
      guard error.sqlState == "42P01" else { throw error }
      return nil
    }
  }

  // MARK: Writing

  /// Writes a key, and returns it as it is then.
  ///
  /// - Parameter hasLease: the key is under that lease already. Otherwise the lease must be there.
  @discardableResult
  mutating func put(_ put: EtcdPut, hasLease: Bool = false) async throws -> EtcdPair {
    let statement = put.lease == 0 || hasLease ? putting(Self.plainPut, put) : putting(leased: put)
    guard let pair = try await write(statement, put) else { throw EtcdError.leaseNotFound }
    return pair
  }

  /// Writes different keys, without a lease, by one statement; returns them as they are then.
  ///
  /// - Parameter condition: a statement that may write none of them, and its further parameters.
  mutating func put(_ puts: [EtcdPut], if condition: (text: String, expected: [EtcdValue])? = nil) async throws
    -> [EtcdPair]
  {
    // Who lock keys in one order do not wait for each other in a circle.
    let order = puts.indices.sorted { puts[$0].key.lexicographicallyPrecedes(puts[$1].key) }
    let done = try await session.run(
      condition?.text ?? Self.manyPuts,
      [
        .keys(order.map { puts[$0].key }), .keys(order.map { puts[$0].value }), .keys(puts.map(\.key)),
        .integer(transaction), .integer(changes),
      ] + (condition?.expected ?? []))
    if condition != nil, done.rows.isEmpty { return [] }
    changes += Int64(puts.count)
    guard done.rows.count == puts.count else {
      throw EtcdError(code: 2, message: "etcdserver: a trigger has left keys out")
    }
    return done.rows.sorted { order[$0] < order[$1] }.map { Self.written(puts[order[$0]], done, $0) }
  }

  /// The changes that it has made, in their order; none where a key is not as expected.
  mutating func take(_ shortcut: EtcdShortcut) async throws -> [EtcdPair] {
    switch shortcut {
    case .puts(let puts) where puts.count > 1: return try await put(puts)
    case .puts(let puts): return [try await put(puts[0])]
    case .swaps(let puts, let text, let expected): return try await put(puts, if: (text, expected))
    case .swap(let put, let text, let expected):
      var statement = putting(text, put)
      statement.parameters += expected
      return try await write(statement, put).map { [$0] } ?? []
    case .deletion(let key, let condition, let expected):
      let done = try await delete(where: condition, [.bytes(key)] + expected, isOne: true)
      guard done.count > 0 else { return [] }
      return [
        EtcdPair(key: key, value: [], created: 0, modified: done.version ?? 0, version: 0, lease: 0, isDeleted: true)
      ]
    }
  }

  private func write(_ statement: EtcdStatement, _ put: EtcdPut) async throws -> EtcdPair? {
    let done = try await session.run([statement])[0]
    return done.rows.isEmpty ? nil : Self.written(put, done, 0)
  }

  private static func written(_ put: EtcdPut, _ done: EtcdRows, _ row: Int) -> EtcdPair {
    EtcdPair(
      key: put.key, value: put.value, created: done.integer(row, 0) ?? 0, modified: done.version ?? 0,
      version: done.integer(row, 1) ?? 0, lease: put.lease)
  }

  /// The statement that writes a key, if there is the lease; it has a row then. It has the lease stay until the transaction ends:
  /// see `revoke`.
  mutating func putting(leased put: EtcdPut) -> EtcdStatement { putting(Self.heldPut, put) }

  private mutating func putting(_ text: String, _ put: EtcdPut) -> EtcdStatement {
    changes += 1
    return EtcdStatement(
      text, [.bytes(put.key), .bytes(put.value), .integer(put.lease), .integer(transaction), .integer(changes)])
  }

  static let heldLease = "(SELECT id FROM etcd.lease WHERE id = $3 FOR SHARE)"
  static let plainRow = "VALUES ($1, $2, 1, $3)"
  static let heldRow = "SELECT $1, $2, 1, id FROM \(heldLease) held"
  private static let plainPut = text(ofPutting: plainRow)
  private static let heldPut = text(ofPutting: heldRow)
  private static let manyPuts = text(ofPuttingManyWhere: "true")

  static func text(ofPuttingManyWhere condition: String) -> String {
    text(ofPutting: "SELECT *, 1, 0 FROM unnest($1, $2) WHERE \(condition)", number: "$5 + array_position($3, key)")
  }

  static func text(ofPutting row: String, number: String = "$5") -> String {
    text(
      telling: """
        INSERT INTO etcd.kv AS k (key, value, version, lease) \(row)
        ON CONFLICT (key) DO UPDATE SET value = excluded.value, lease = excluded.lease, version = k.version + 1,
          created = coalesce(k.created, nullif(k.synod_version, 0))
        """, number: number)
  }

  /// A statement that writes a key, with its event.
  static func text(telling write: String, number: String = "$5") -> String {
    """
    WITH put AS (\(write) RETURNING *)
    INSERT INTO etcd.event (transaction, number, key, value, created, version, lease)
    SELECT $4, \(number), key, value, created, version, lease FROM put
    RETURNING created, version, pg_notify('etcd', transaction::text)
    """
  }

  /// Deletes the keys that a condition names; returns how many.
  ///
  /// - Parameter isOne: there is no more than one.
  mutating func delete(
    where condition: String, _ parameters: [EtcdValue], isOne: Bool = false
  ) async throws(WireReport) -> (count: Int64, version: Int64?) {
    let next = parameters.count + 1
    let rows = try await session.run(
      """
      WITH gone AS (DELETE FROM etcd.kv WHERE \(condition) RETURNING key)
      INSERT INTO etcd.event (transaction, number, key)
      SELECT $\(next), $\(next + 1) + \(isOne ? "1" : "row_number() OVER (ORDER BY key)"), key FROM gone
      RETURNING pg_notify('etcd', transaction::text)
      """, parameters + [.integer(transaction), .integer(changes)])
    changes += Int64(rows.rows.count)
    return (Int64(rows.rows.count), rows.version)
  }
}
