internal import Syntax
internal import Transactions
internal import Values

// Definitions that do their long work while others write: CONCURRENTLY, and VALIDATE CONSTRAINT.
//
// 1. Meanwhile they keep out other definitions alone, as PostgreSQL's SHARE UPDATE EXCLUSIVE does.
// 2. For their last step they need the table to themselves. Whoever waits for that holds up all writers who come later, so they wait
//    only briefly, and try again. Their patience grows only when all who were in the way have been relieved by others: one forgotten
//    transaction never makes it grow, and transactions that always overlap are outlasted in the end.

extension DefinitionRunner {
  private static let firstPatienceNanoseconds: UInt64 = 20_000_000
  /// So many changed rows may be left for the time when writers wait.
  static let fewRows = 2000

  /// Keeps other definitions away from the tables, and takes a fresh snapshot. False, and nothing is done, where there can be none,
  /// or where nobody else writes.
  func shareWithWriters(_ tables: [TableDescriptor]) throws(SQLError) -> Bool {
    guard transaction.isolation == .readCommitted, !tables.contains(where: { $0.schema == .temporarySchema }) else {
      return false
    }
    for table in tables { try lockRecords(of: table, .noKeyUpdate) }
    try session.freshSnapshot()
    return true
  }

  /// Waits until nobody else writes to the tables, which are shared.
  ///
  /// - Parameter prepare: runs before each try.
  func takeFromWriters(_ tables: [TableDescriptor], _ prepare: () throws(SQLError) -> Void = {}) throws(SQLError) {
    let catalog = try catalog()
    let keys = tables.flatMap { catalog.ancestors(of: $0).reversed() + [$0] }.map { KeySpace.object(.table, $0.id) }
    var left = transaction.lockTimeoutNanoseconds == 0 ? .max : transaction.lockTimeoutNanoseconds
    var patience = Self.firstPatienceNanoseconds
    var inTheWay: Set<UInt64>?
    while true {
      try prepare()
      guard let refusal = try lock(keys, within: min(patience, left)) else { return }
      guard left > patience else { return try sqlErrors { () throws(TransactionError) in throw .lockTimeout(refusal) } }
      let pause = min(max(patience * 2, Self.firstPatienceNanoseconds * 10), left - patience - 1)
      left -= patience + pause
      let holders = Set(refusal.holders.map(\.id))
      inTheWay = holders.intersection(inTheWay ?? holders)
      if inTheWay?.isEmpty == true { (inTheWay, patience) = (holders, patience * 2) }
      try transaction.standingBack(from: refusal) { () throws(SQLError) in
        try session.sleep(microseconds: Int64(pause / 1000))
      }
    }
  }

  /// Locks all, or none and tells why.
  private func lock(_ keys: [[UInt8]], within nanoseconds: UInt64) throws(SQLError) -> LockRefusal? {
    try session.checkInterrupt()
    let (mark, usual) = (transaction.lockMark, transaction.lockTimeoutNanoseconds)
    transaction.lockTimeoutNanoseconds = nanoseconds
    defer { transaction.lockTimeoutNanoseconds = usual }
    return try sqlErrors { () throws(TransactionError) in
      do throws(TransactionError) {
        for key in keys { _ = try transaction.lock(key, .update, .wait) }
        return nil
      } catch {
        guard case .lockTimeout(let refusal) = error else { throw error }
        transaction.unlock(since: mark)
        return refusal
      }
    }
  }

  /// Writes the entries of new indexes (GrowingIndexes.swift), and ends with their tables locked for a change. False, and nothing is
  /// done, where others cannot write meanwhile.
  func fillConcurrently(_ indexes: [IndexDescriptor]) throws(SQLError) -> Bool {
    let tables = try Set(indexes.map(\.table)).sorted().map(table)
    var changes = CatalogChanges()
    for index in indexes { changes.put(.index(index)) }
    // Their names, and the functions and types that they are made with.
    let locks = CatalogLocks(changes, over: try catalog())
    guard try shareWithWriters(tables) else { return false }
    try session.take(locks, since: session.definitionStart)
    let growing = try tables.map { (table) throws(SQLError) in
      let own = try GrowingIndexes(indexes.filter { $0.table == table.id }, of: table, self)
      try own.fill()
      return own
    }
    func catchUp() throws(SQLError) -> Int {
      try growing.map { (index) throws(SQLError) in try index.catchUp() }.reduce(0, +)
    }
    try takeFromWriters(tables) { () throws(SQLError) in
      // Writers that are quicker than this have to wait for it.
      var before = Int.max
      while case let count = try catchUp(), count > Self.fewRows, count < before { before = count }
    }
    _ = try catchUp()
    return true
  }

  /// Runs `look` over the rows that are there, for a constraint that writers obey already.
  func validating(_ table: TableDescriptor, _ look: () throws(SQLError) -> Void) throws(SQLError) {
    let isShared = try shareWithWriters([table])
    if !isShared { try lockForChange(table) }
    try look()
    if isShared { try takeFromWriters([table]) }
  }
}
