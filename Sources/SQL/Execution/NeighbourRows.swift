internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows that an index or a join names, where they lie side by side in their table, as those of an hour do under a serial key: a
/// cursor that goes along takes a fraction of a search for each.
///
/// Whether they do is tried, ever more rarely while they do not. Only the rows that it gives count as read. The cursor is impatient,
/// so a key that it lacks may be there all the same.
final class NeighbourRows {
  /// Fewer are not worth a trial.
  static let leastRows = 48
  /// How many rows the cursor passes in the time of one search.
  private static let worth = 4

  private let table: KeyRange
  private let abridged: AbridgedReading
  private let rows = RowBatch()
  private var cursor: TransactionCursor?
  private var isReverse = false
  /// Behind the row of the batch that was given last.
  private var position = 0
  /// What the cursor has spared, in rows that it may still pass over.
  private var credit = 0
  private var hits = 0
  /// How many searches lie between two trials, and how many are left until the next.
  private var wait = NeighbourRows.leastRows
  private var left = 2
  /// The key that was asked for before a trial, which tells its direction.
  private var before: [UInt8] = []

  init(_ storage: ObjectID, _ abridged: AbridgedReading) {
    (table, self.abridged) = (KeySpace.range(storage), abridged)
  }

  /// The row of a key, until the next call; nil where it must be searched for.
  func row(_ key: Bytes, _ transaction: Transaction) throws(SQLError) -> Bytes? {
    guard let row = try find(key, transaction), let cursor else { return nil }
    if try sqlErrors({ () throws(TransactionError) in unsafe try transaction.countAsRead(key.buffer, by: cursor) }) {
      return row
    }
    giveUp()
    return nil
  }

  private func find(_ key: Bytes, _ transaction: Transaction) throws(SQLError) -> Bytes? {
    if cursor == nil {
      left -= 1
      if left == 1 { before = key.array }
      guard left == 0 else { return nil }
      try start(at: key, transaction)
    }
    while let cursor {
      let count = rows.count
      if position < count, order(position, key) == 0 { return take(position) }
      if position > 0, order(position - 1, key) == 0 { return take(position - 1) }
      guard count == 0 || order(count - 1, key) < 0 else { return search(key) }
      guard credit > 0 else { break }
      let read = try sqlErrors { () throws(TransactionError) in try cursor.nextRows(into: rows, withKeys: true) }
      guard read > 0 else { break }
      (position, credit) = (0, credit - read)
    }
    giveUp()
    return nil
  }

  private func start(at key: Bytes, _ transaction: Transaction) throws(SQLError) {
    isReverse = key.lexicographicallyPrecedes(before)
    let range =
      isReverse ? KeyRange(lower: table.lower, upper: key.array + [0]) : KeyRange(lower: key.array, upper: table.upper)
    cursor = try sqlErrors { () throws(TransactionError) in
      try transaction.cursor(range, reverse: isReverse, isRemembered: false, abridged: abridged)
    }
    cursor?.becomeImpatient()
    (position, credit, hits) = (0, 4 * Self.worth, 0)
  }

  /// Less than nought where the batch's row comes before the key.
  private func order(_ place: Int, _ key: Bytes) -> Int {
    let order = unsafe Bytes(rows.key(place)).compare(key)
    return isReverse ? -order : order
  }

  private func take(_ place: Int) -> Bytes {
    (position, credit, hits) = (place + 1, min(credit + Self.worth, 2 * RowBatch.mostRows), hits + 1)
    return unsafe Bytes(rows.value(place))
  }

  /// Rows of transactions that ran side by side are only nearly in order.
  private func search(_ key: Bytes) -> Bytes? {
    var (low, high) = (0, rows.count - 1)
    while low < high {
      let middle = (low + high) / 2
      if order(middle, key) < 0 { low = middle + 1 } else { high = middle }
    }
    if order(low, key) == 0 { return take(low) }
    credit -= 1
    if credit < -RowBatch.mostRows { giveUp() }
    return nil
  }

  private func giveUp() {
    cursor?.close()
    cursor = nil
    rows.clear()
    wait = hits >= Self.leastRows ? Self.worth : min(4 * wait, 1 << 16)
    left = wait
  }
}
