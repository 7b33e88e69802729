internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
package import Values

// How far subscriptions are: rows of the replicated log like any, written by the transaction whose rows they speak of. So a
// kill, or another leader, neither loses a change nor applies one twice.
//
//   10 · subscription id, u32 big endian                               → 1 · place, u64
//   10 · subscription id, u32 big endian · table id, u32 big endian    → 1 · state, u8 · place, u64         (big endian, too)
//
// Places are the publisher's (pg_lsn). Everything that ends at or before a subscription's place is applied. A table whose rows
// were copied shows what ended before its place: of what the publisher then tells, the rest alone is applied to it.

/// A table that a subscription fills.
package struct SubscribedTable: Hashable, Sendable {
  /// The letters are those of `pg_subscription_rel.srsubstate`.
  package enum State: UInt8, Sendable {
    /// Nothing is copied.
    case new = 0x69  // i
    /// Stored only by earlier programs, which committed a copy in parts: the table is emptied, and the copy begins anew.
    case copying = 0x64  // d
    /// All rows as they were at `place`.
    case copied = 0x73  // s
    /// The publisher's changes are beyond the copy: `place` counts no more.
    case ready = 0x72  // r
  }
  package var table: ObjectID
  package var state: State
  package var place: UInt64 = 0

  package init(table: ObjectID, state: State, place: UInt64 = 0) {
    (self.table, self.state, self.place) = (table, state, place)
  }

  /// Whether a transaction that stands at `place` has news for the table.
  func takes(_ place: UInt64) -> Bool { state == .ready || state == .copied && place >= self.place }
}

/// Reads and writes them within a transaction.
enum SubscriptionStore {
  private static let space: UInt8 = 18
  private static let format: UInt8 = 1

  private static func bytes<T: FixedWidthInteger>(_ number: T) -> [UInt8] {
    (0..<T.bitWidth / 8).reversed().map { UInt8(truncatingIfNeeded: number >> T(8 * $0)) }
  }
  private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }

  private static func key(_ subscription: ObjectID) -> [UInt8] { [space] + bytes(subscription.rawValue) }
  private static func key(_ subscription: ObjectID, _ table: ObjectID) -> [UInt8] {
    key(subscription) + bytes(table.rawValue)
  }
  /// What is kept of one subscription.
  private static func keys(_ subscription: ObjectID) -> KeyRange {
    let first = key(subscription)
    return KeyRange(lower: first, upper: keyAfterPrefix(first))
  }

  // MARK: The place

  /// Locks the subscription's place until the end of the transaction; nil where there is no such subscription (any more).
  static func claim(_ subscription: ObjectID, _ transaction: Transaction) throws(SQLError) -> UInt64? {
    let key = key(subscription)
    let bytes = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, .update, .wait)
      return try transaction.getLatest(key)
    }
    return try bytes.map(place)
  }

  static func put(_ place: UInt64, _ subscription: ObjectID, _ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in try transaction.put(key(subscription), [format] + bytes(place)) }
  }

  // MARK: Tables

  static func put(
    _ table: SubscribedTable, of subscription: ObjectID, _ transaction: Transaction
  ) throws(SQLError) {
    let value = [format, table.state.rawValue] + bytes(table.place)
    try sqlErrors { () throws(TransactionError) in try transaction.put(key(subscription, table.table), value) }
  }

  static func remove(
    _ table: ObjectID, from subscription: ObjectID, _ transaction: Transaction
  ) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in try transaction.delete(key(subscription, table)) }
  }

  /// Forgets all of a subscription.
  static func remove(_ subscription: ObjectID, _ transaction: Transaction) throws(SQLError) {
    for table in try read(subscription, transaction).tables { try remove(table.table, from: subscription, transaction) }
    try sqlErrors { () throws(TransactionError) in try transaction.delete(key(subscription)) }
  }

  /// What the transaction's snapshot shows.
  static func read(
    _ subscription: ObjectID, _ transaction: Transaction
  ) throws(SQLError) -> (place: UInt64?, tables: [SubscribedTable]) {
    var rows: [(key: [UInt8], value: [UInt8])] = []
    try sqlErrors { () throws(TransactionError) in
      _ = try transaction.snapshot
      let cursor = try transaction.cursor(keys(subscription), isRemembered: false)
      defer { cursor.close() }
      while try cursor.next() { rows.append((unsafe Array(cursor.key), unsafe Array(cursor.value))) }
    }
    var place: UInt64?
    var tables: [SubscribedTable] = []
    for row in rows {
      if row.key.count == 5 {
        place = try Self.place(row.value)
      } else {
        let id = ObjectID(UInt32(truncatingIfNeeded: number(row.key.suffix(4))))
        tables.append(try table(id, row.value))
      }
    }
    return (place, tables)
  }

  private static func place(_ value: [UInt8]) throws(SQLError) -> UInt64 {
    guard value.count == 9, value[0] == format else { throw damaged(value) }
    return number(value[1...])
  }

  private static func table(_ id: ObjectID, _ value: [UInt8]) throws(SQLError) -> SubscribedTable {
    guard value.count == 10, value[0] == format, let state = SubscribedTable.State(rawValue: value[1]) else {
      throw damaged(value)
    }
    return SubscribedTable(table: id, state: state, place: number(value[2...]))
  }

  private static func damaged(_ value: [UInt8]) -> SQLError {
    SQLError(
      .dataCorrupted, "the place of a subscription cannot be read: \(value.count) bytes of format \(value.first ?? 0)",
      hint: "Open the database with the program that wrote it, or a later one.")
  }
}

extension TransactionManager {
  /// Where subscriptions stand, in this node's newest state.
  func subscribed(_ subscription: ObjectID) throws(SQLError) -> (place: UInt64?, tables: [SubscribedTable]) {
    var options = TransactionOptions(isReadOnly: true)
    options.isLocal = true
    let transaction = try sqlErrors { () throws(TransactionError) in try self.begin(options) }
    defer { transaction.rollback() }
    return try SubscriptionStore.read(subscription, transaction)
  }
}
