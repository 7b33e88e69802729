import Encoding
import Platform
import Storage
import Testing
import Transactions

/// Cursors pass at once over what their transaction has deleted; whatever comes to lie there is found all the same.
@Suite struct EmptiedKeysTests {
  private func key(_ number: Int) -> [UInt8] { Array("k\(100_000 + number)".utf8) }

  private func first(of cursor: TransactionCursor, inBatches: Bool) throws -> [UInt8]? {
    defer { cursor.close() }
    guard inBatches else { return try cursor.next() ? Array(cursor.key) : nil }
    let batch = RowBatch()
    return try cursor.nextRows(into: batch, withKeys: true) > 0 ? Array(batch.key(0)) : nil
  }

  /// The transaction writes even keys, others odd ones.
  @Test(arguments: 1...16 as ClosedRange<UInt64>) func firstRowsAreThoseOfASet(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func below(_ count: Int) -> Int { random.below(count) }
    let database = try TestDatabase()
    func commit(_ numbers: Set<Int>) throws {
      let other = try database.begin(.readCommitted)
      for number in numbers { try other.put(key(number), [1]) }
      try other.commit()
    }
    var (own, others) = (Set(stride(from: 0, to: 400, by: 2)), Set<Int>())
    try commit(own)
    let transaction = try database.begin(.readCommitted)
    defer { transaction.rollback() }
    try transaction.beginStatement()
    var saved = (point: transaction.savepoint(), rows: own)
    var older: (view: ReadView, rows: Set<Int>)?
    defer { older?.view.close() }
    for step in 0..<400 {
      switch below(40) {
      case 0..<6:
        let start = [0, 200, below(100) * 2][below(3)]
        for number in own where (start..<start + 200).contains(number) {
          try transaction.delete(key(number))
          own.remove(number)
        }
      case 6..<10:
        let number = below(200) * 2
        try transaction.put(key(number), [2])
        own.insert(number)
      case 10: saved = (transaction.savepoint(), own)
      case 11:
        older.take()?.view.close()
        transaction.rollback(to: saved.point)
        own = saved.rows
      case 12 where others.count < 2:
        others.insert(below(200) * 2 + 1)
        try commit(others)
        try transaction.beginStatement()
      case 13:
        older?.view.close()
        older = (try ReadView(transaction), own.union(others))
      default:
        let numbers = below(2) == 0 ? 0..<400 : below(200)..<200 + below(200)
        let range = KeyRange(lower: key(numbers.lowerBound), upper: key(numbers.upperBound))
        let (isReverse, inBatches) = (below(2) == 0, below(2) == 0)
        func check(_ rows: Set<Int>) throws {
          let within = rows.filter(numbers.contains)
          let found = try first(of: transaction.cursor(range, reverse: isReverse), inBatches: inBatches)
          try #require(found == (isReverse ? within.max() : within.min()).map(key), "seed \(seed), step \(step)")
        }
        if let older { try older.view.reading { try check(older.rows) } }
        try check(own.union(others))
      }
    }
  }
}
