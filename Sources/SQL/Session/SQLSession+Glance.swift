internal import Storage
internal import Transactions
internal import Values

// What the planner is told of a table that nobody has counted, when it first asks: some milliseconds, once a table.
//
// Up to some rows the table is read whole. Of a larger one it is told what ANALYZE has written down. Where that is nothing, runs
// of neighbours are read, each behind a place in an equal part of the key space, which a key's first bytes are taken for a number
// to find. The rows of a run over the distance that they cover are the density of keys, and so the number of rows: near enough
// where keys are evenly spread, or random.

extension SQLSession {
  private static let wholeRows = 2000
  private static let runs = 128
  private static let runRows = 8

  /// Looks at some rows of the table, remembers what they tell, and returns about how many there are.
  func glance(at table: TableDescriptor) -> Double {
    guard let transaction else { return 1000 }
    do throws(TransactionError) {
      let (sample, count, isWhole) = try firstRows(table, transaction)
      // An empty table is about to be filled: it is asked again.
      guard count > 0 else { return 0 }
      let record = database.manager.statisticsRecord(table.storage, withSample: !isWhole)
      defer { if let record { database.statistics.noteAnalyzed(table, written: record.statistics) } }
      if isWhole { return note(table, Double(count), sample) }
      if let record {
        let size = database.manager.sizeBytes(of: KeySpace.range(table.storage)) ?? 0
        let statistics = record.statistics(sizeBytes: Double(size))
        database.statistics.set(table.storage, statistics)
        return statistics.rows
      }
      if let (spread, rows) = try spreadRows(table, transaction) { return note(table, rows, spread) }
      database.statistics.set(table.storage, TableStatistics(rows: SQLSession.manyRows))
      return SQLSession.manyRows
    } catch { return 1000 }
  }
  private static let manyRows = 100_000.0

  private func note(_ table: TableDescriptor, _ rows: Double, _ sample: RowSample) -> Double {
    database.statistics.set(
      table.storage, (try? TableStatistics(rows: rows, sample, of: table)) ?? TableStatistics(rows: rows))
    return rows
  }

  private func firstRows(
    _ table: TableDescriptor, _ transaction: Transaction
  ) throws(TransactionError) -> (sample: RowSample, count: Int, isWhole: Bool) {
    let cursor = try transaction.cursor(KeySpace.range(table.storage), isRemembered: false, abridged: AbridgedReading())
    defer { cursor.close() }
    var sample = RowSample()
    for count in 0..<SQLSession.wholeRows {
      guard try cursor.next() else { return (sample, count, true) }
      sample.offer(unsafe Bytes(cursor.value))
    }
    return (sample, SQLSession.wholeRows, false)
  }

  private func spreadRows(
    _ table: TableDescriptor, _ transaction: Transaction
  ) throws(TransactionError) -> (sample: RowSample, rows: Double)? {
    let range = KeySpace.range(table.storage)
    guard let first = try firstKey(range, transaction, reverse: false),
      let last = try firstKey(range, transaction, reverse: true)
    else { return nil }
    let scale = KeyScale(from: first, to: last)
    guard scale.width > UInt64(SQLSession.runs) else { return nil }
    let cursor = try transaction.cursor(range, isRemembered: false, abridged: AbridgedReading())
    defer { cursor.close() }
    var sample = RowSample()
    var covered = 0.0
    var count = 0
    for run in 0..<SQLSession.runs {
      let part = scale.width / UInt64(SQLSession.runs)
      // Somewhere in the part, not at the same place of each: keys may repeat their pattern.
      let start = scale.low + part * UInt64(run) + part / 16 * UInt64(run * 7 % 16)
      try Bytes.with(scale.key(start)) { (key) throws(TransactionError) in unsafe try cursor.seek(to: key.buffer) }
      var end = start
      for _ in 0..<SQLSession.runRows {
        guard try cursor.next() else { break }
        count += 1
        sample.offer(unsafe Bytes(cursor.value))
        end = scale.number(unsafe Array(cursor.key))
      }
      covered += Double(max(end, start) - start)
    }
    guard covered > 0 else { return nil }
    return (sample, max(Double(count) * Double(scale.width) / covered, Double(SQLSession.wholeRows)))
  }

  private func firstKey(
    _ range: KeyRange, _ transaction: Transaction, reverse: Bool
  ) throws(TransactionError) -> [UInt8]? {
    let cursor = try transaction.cursor(range, reverse: reverse, isRemembered: false, abridged: AbridgedReading())
    defer { cursor.close() }
    return try cursor.next() ? unsafe Array(cursor.key) : nil
  }
}

/// Keys between two as numbers: the eight bytes behind what the two have in common.
private struct KeyScale {
  private let shared: [UInt8]
  private(set) var low: UInt64 = 0
  private(set) var width: UInt64 = 0

  init(from first: [UInt8], to last: [UInt8]) {
    shared = Array(zip(first, last).prefix { $0 == $1 }.map(\.0))
    low = number(first)
    width = max(number(last), low) - low
  }

  func number(_ key: [UInt8]) -> UInt64 {
    var number: UInt64 = 0
    for index in 0..<8 {
      let place = shared.count + index
      number = number << 8 | (place < key.count ? UInt64(key[place]) : 0)
    }
    return number
  }

  func key(_ number: UInt64) -> [UInt8] {
    shared + (0..<8).map { UInt8(truncatingIfNeeded: number >> UInt64(56 - 8 * $0)) }
  }
}
