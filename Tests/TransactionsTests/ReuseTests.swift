import Encoding
import Platform
import Storage
import Testing
import Transactions

/// A session's next transaction may be the same object; nothing but that may show it.
@Suite struct ReuseTests {
  private func next(_ database: TestDatabase, _ level: IsolationLevel, after old: Transaction?) throws -> Transaction {
    try database.manager.begin(TransactionOptions(isolation: level), reusing: old)
  }

  @Test func whoHasWrittenBeginsAgainOnlyWhenRetired() throws {
    let database = try TestDatabase()
    let first = try database.begin(.readCommitted)
    try first.put("a", "1")
    first.retire()
    try first.commit()
    #expect(try next(database, .readCommitted, after: first) !== first)
    first.retire()
    let second = try next(database, .repeatableRead, after: first)
    #expect(second === first && second.version == .zero && !second.hasWrites)
    try second.put("b", "2")
    try second.commit()
    #expect(try next(database, .readCommitted, after: second) !== second)
  }

  @Test func whoseCommitIsUnderWayKeepsItsKeys() throws {
    let database = try TestDatabase(.held)
    let first = try database.begin(.readCommitted)
    try first.put("a", "1")
    try first.commit { _ in }
    first.retire()
    let second = try next(database, .readCommitted, after: first)
    #expect(second !== first && first.hasWrites)
    #expect(try second.lock("a", .update, .skipLocked) == .skipped)
    second.rollback()
    database.log.deliver()
    #expect(!first.keepsOnly { _ in false })
    first.retire()
    #expect(first.keepsOnly { _ in false }, "its keys are given back")
    database.expectEmpty()
  }

  @Test func whoseCursorIsLeftOverDoesNotBeginAgain() throws {
    let database = try TestDatabase()
    let first = try database.begin(.readCommitted)
    try first.put("a", "1")
    let cursor = try first.cursor(KeyRange(lower: [], upper: nil))
    try first.commit()
    first.retire()
    #expect(try next(database, .readCommitted, after: first) !== first)
    #expect(throws: TransactionError.self) { try cursor.next() }
  }

  /// Against a dictionary, with another writer in between, and transactions of up to some hundred keys.
  @Test(arguments: UInt64(1)...8)
  func nothingOfTheLastOneShows(seed: UInt64) throws {
    let database = try TestDatabase()
    var dice = SeededRandomness(seed: seed)
    func any(_ range: Range<Int>) -> Int { Int.random(in: range, using: &dice) }
    func key(_ number: Int) -> String { "k\(1000 + number)" }
    var committed: [String: String] = [:]
    var last: Transaction?
    var reused = 0
    for round in 0..<300 {
      let level = [IsolationLevel.readCommitted, .readCommitted, .repeatableRead, .serializable][any(0..<4)]
      let transaction = try next(database, level, after: last)
      if transaction === last { reused += 1 }
      var own = committed
      for step in 0..<any(0..<5) {
        let (place, value) = (any(0..<300), "\(round).\(step)")
        switch any(0..<7) {
        case 0:
          try transaction.delete(key(place))
          own[key(place)] = nil
        case 1:
          try transaction.deleteRange(key(place), key(place + 150))
          own = own.filter { !(key(place)..<key(place + 150)).contains($0.key) }
        case 2:
          for key in (place..<place + 100).map(key) {
            #expect(try transaction.insert(Array(key.utf8), Array(value.utf8)) == (own[key] == nil), "\(round)")
            own[key] = own[key] ?? value
          }
        case 3: try transaction.lock(key(place), .share)
        case 4: #expect(try transaction.get(key(place)) == own[key(place)], "\(round)")
        default:
          try transaction.put(key(place), value)
          own[key(place)] = value
        }
      }
      let rows = own.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
      #expect(try transaction.scan("k", nil) == rows.joined(separator: " "), "\(round)")
      if any(0..<6) == 0 {
        transaction.rollback()
      } else {
        try transaction.commit()
        committed = own
      }
      transaction.retire()
      last = transaction
      database.expectEmpty()
      if any(0..<3) == 0 {
        let key = key(any(0..<400))
        try database.write([key: "other"])
        committed[key] = "other"
      }
    }
    #expect(reused > 100)
  }
}
