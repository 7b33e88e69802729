internal import Encoding
internal import Synchronization
internal import Syntax
internal import Transactions
internal import Values

// Which numbered transactions a snapshot shows (pg_current_snapshot(), txid_current_snapshot()).
//
// A transaction has a number only if it asked for one; the outcome of each that committed stands under its number
// (Outcomes.swift). A snapshot is a version, so the question is which numbers below the newest ended behind it:
//
//   running            in progress
//   ended before it    over: committed and shown, or rolled back
//   ended after it     in progress, unless its outcome is in the snapshot already
//
// 1. A number that is about to be issued is above all that were issued before: from there on nothing counts as over.
// 2. What ended is remembered for the newest 65,536. To a snapshot that is older than that, everything from the first forgotten
//    number on is in progress. Whoever reads rows below `pg_snapshot_xmin` misses none; they come later.

/// `xmin:xmax:xip`, as PostgreSQL writes it.
struct NumberSnapshot {
  /// All below are over.
  var first: Int64 { running.first ?? next }
  /// None from here on had begun.
  var next: Int64
  /// In order.
  var running: [Int64]

  var text: String { "\(first):\(next):\(running.map(String.init).joined(separator: ","))" }
}

struct TransactionNumbers {
  private static let limit = 65_536

  private var open: Set<Int64> = []
  /// The least that a number may be which is being issued, by who issues it.
  private var awaited: [UInt64: Int64] = [:]
  private var ticket: UInt64 = 0
  private var ended: [(number: Int64, version: Version)] = []
  /// The newest version at which a forgotten one ended, and the least of their numbers.
  private var forgotten: (version: Version, number: Int64)?
  private var last: Int64 = 0

  func isOpen(_ number: Int64) -> Bool { open.contains(number) }

  /// - Parameter last: the newest number that was issued by now.
  mutating func expect(after last: Int64) -> UInt64 {
    ticket &+= 1
    awaited[ticket] = max(last, self.last) + 1
    return ticket
  }

  /// Nil: none was issued.
  mutating func begin(_ number: Int64?, _ ticket: UInt64) {
    awaited[ticket] = nil
    guard let number else { return }
    last = max(last, number)
    open.insert(number)
  }

  /// - Parameter version: the newest that anybody can read by now.
  mutating func end(_ number: Int64, at version: Version) {
    open.remove(number)
    // In the order of versions, so that a snapshot looks at the last alone.
    ended.append((number, max(version, ended.last?.version ?? .zero)))
    guard ended.count > 2 * Self.limit else { return }
    for item in ended.prefix(Self.limit) {
      forgotten = (
        max(forgotten?.version ?? .zero, item.version), min(forgotten?.number ?? item.number, item.number)
      )
    }
    ended.removeFirst(Self.limit)
  }

  /// What a snapshot shows; `isShown` says whether an outcome is in it.
  func snapshot(
    _ version: Version, last: Int64, prepared: [Int64], isShown: (Int64) throws(SQLError) -> Bool
  ) throws(SQLError) -> NumberSnapshot {
    var next = min(max(last, self.last) + 1, awaited.values.min() ?? .max)
    if let forgotten, version < forgotten.version { next = min(next, forgotten.number) }
    var running = open.union(prepared)
    for item in ended.reversed().prefix(while: { $0.version > version })
    where item.number < next && !running.contains(item.number) {
      if try !isShown(item.number) { running.insert(item.number) }
    }
    return NumberSnapshot(next: next, running: running.filter { $0 < next }.sorted())
  }
}

extension SQLSession {
  /// The numbers that the statement's snapshot shows.
  func numberSnapshot() throws(SQLError) -> String {
    guard !isLocal, let transaction else {
      throw SQLError(
        .featureNotSupported, "which transactions are in progress is known to the node that leads",
        hint: "Ask there: synod_cluster names it.")
    }
    let version = try sqlErrors { () throws(TransactionError) in try transaction.snapshot }
    let last = try lastNumber()
    let manager = database.manager
    // Before the numbers: one that is committed in between counts as prepared.
    let prepared = try sqlErrors { () throws(TransactionError) in try manager.preparedTransactions() }
    let numbers = database.outcomes.numbersNow
    var past: Transaction?
    defer { past?.rollback() }
    return try numbers.snapshot(version, last: last, prepared: prepared.map(\.number)) { (number) throws(SQLError) in
      if past == nil {
        past = try sqlErrors { () throws(TransactionError) in
          try manager.begin(
            TransactionOptions(isolation: .repeatableRead, isReadOnly: true, asOf: version, session: id))
        }
      }
      let reading = past
      return try sqlErrors { () throws(TransactionError) in try reading?.get(OutcomeStore.key(number)) != nil }
    }.text
  }

  /// The newest number that was issued; 0: none.
  func lastNumber() throws(SQLError) -> Int64 {
    let last = try database.sequences.current(OutcomeStore.sequence, OutcomeStore.rule)
    return last.isCalled ? last.last : last.last - 1
  }
}
