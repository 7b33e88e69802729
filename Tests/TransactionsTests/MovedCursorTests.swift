import Encoding
import Platform
import Storage
import Testing
import Transactions

/// A cursor that goes on to another range gives what a new one gives, or says that it takes a new one.
@Suite struct MovedCursorTests {
  private func key(_ number: Int) -> [UInt8] { Array("k\(1000 + number)".utf8) }

  private func rest(_ cursor: TransactionCursor, inBatches: Bool) throws -> [[UInt8]] {
    var found: [[UInt8]] = []
    if inBatches {
      let rows = RowBatch()
      while case let count = try cursor.nextRows(into: rows, withKeys: true), count > 0 {
        for row in 0..<count { found.append(Array(rows.key(row)) + Array(rows.value(row))) }
      }
    } else {
      while try cursor.next() { found.append(Array(cursor.key) + Array(cursor.value)) }
    }
    return found
  }

  @Test(arguments: [1, 2, 3] as [UInt64], [false, true])
  func givesWhatANewOneGives(_ seed: UInt64, _ reverse: Bool) throws {
    var random = SeededRandomness(seed: seed)
    let database = try TestDatabase()
    var moved = 0
    for round in 0..<6 {
      let writer = try database.begin(.readCommitted)
      for _ in 0..<150 {
        let key = key(random.below(500))
        if random.oneIn(4) { try writer.delete(key) } else { try writer.put(key, [UInt8(round)]) }
      }
      // Range deletions were looked up for the first range alone.
      if round == 3 { try writer.deleteRange(key(100), key(200)) }
      try writer.commit()
      if random.oneIn(2) { try database.engine.flush() }
      let reader = try database.begin(.readCommitted)
      if round == 5 { for number in 0..<20 { try reader.put(key(number * 20), [99]) } }
      let inBatches = random.oneIn(2)
      var cursor = try reader.cursor(KeyRange(lower: key(0), upper: key(10)), reverse: reverse)
      for _ in 0..<60 {
        // Some ranges are left before their end.
        if random.oneIn(2) { _ = try rest(cursor, inBatches: inBatches) } else if !inBatches { _ = try cursor.next() }
        let first = random.below(500)
        let range = KeyRange(lower: key(first), upper: key(first + random.below(40)))
        if try cursor.move(to: range) { moved += 1 } else { cursor = try reader.cursor(range, reverse: reverse) }
        let expected = try rest(try reader.cursor(range, reverse: reverse), inBatches: false)
        #expect(try rest(cursor, inBatches: inBatches) == expected, "round \(round), \(range)")
      }
      if round == 5 { cursor.close() }
      reader.rollback()
      // Its transaction is over: whoever kept it takes a new one.
      #expect(try !cursor.move(to: KeyRange(lower: key(0), upper: key(9))))
      cursor.close()
    }
    #expect(moved > 100)
  }

  @Test(arguments: [false, true], [false, true])
  func anImpatientCursorEndsAtAHole(_ reverse: Bool, _ isOwn: Bool) throws {
    let database = try TestDatabase()
    let writer = try database.begin(.readCommitted)
    for number in 0..<1000 { try writer.put(key(number), [1]) }
    try writer.commit()
    try database.engine.flush()
    var reader = try database.begin(.readCommitted)
    for number in 10..<990 { try reader.delete(key(number)) }
    if !isOwn {
      try reader.commit()
      reader = try database.begin(.readCommitted)
    }
    let cursor = try reader.cursor(KeyRange(prefix: [UInt8(ascii: "k")]), reverse: reverse, isRemembered: false)
    cursor.becomeImpatient()
    #expect(try rest(cursor, inBatches: true) == (0..<10).map { key(reverse ? 999 - $0 : $0) + [1] })
  }

  /// Few writes lie between long runs of the snapshot, many take turns with it.
  @Test(arguments: [1, 8, 900], [false, true])
  func batchesHaveTheTransactionsOwnWrites(_ writes: Int, _ reverse: Bool) throws {
    var random = SeededRandomness(seed: UInt64(writes))
    let database = try TestDatabase()
    let writer = try database.begin(.readCommitted)
    for number in 5..<1500 where !random.oneIn(5) { try writer.put(key(number), key(number)) }
    try writer.commit()
    try database.engine.flush()
    for round in 0..<20 {
      let reader = try database.begin(.readCommitted)
      defer { reader.rollback() }
      for step in 0..<writes {
        let number = step == 0 && round < 6 ? [0, 1600][round % 2] : random.below(1500)
        if random.oneIn(3) { try reader.delete(key(number)) } else { try reader.put(key(number), [UInt8(round)]) }
        if step == 3, round % 5 == 0 { try reader.deleteRange(key(number), key(number + 400)) }
      }
      let cursors = try (0..<2).map { _ in try reader.cursor(KeyRange(prefix: [UInt8(ascii: "k")]), reverse: reverse) }
      #expect(try rest(cursors[0], inBatches: true) == rest(cursors[1], inBatches: false), "round \(round)")
    }
  }
}
