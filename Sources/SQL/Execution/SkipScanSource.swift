internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// A scan of a table or an index that seeks past keys of which it knows that they are of no use (Planning/Planner+Skips.swift).
//
// With P the first columns of the key at hand, it goes on
//
//   where the rest is not within the later bounds      at P and the next of their intervals, or else behind all of P
//   where P has had its first rows                     behind all of P
//
// What it seeks past does not count as read: no key there, old or new, would change the result.

final class SkipScanSource: TableSource {
  /// Steps that are tried before a seek, which costs as much as some dozen: there may be far more groups than were expected.
  private static let mostSteps = 8

  private let columns: [KeyColumn]
  private let isReverse: Bool
  private let skippedColumns: Int
  private let laterBounds: KeyBounds?
  private let firsts: Skips.Firsts?
  private let entries: EntryDecoder?
  private let entryFilter: CompiledExpression?

  private var cursor = ScanCursor()
  /// Those that are still to be read, the one at hand last.
  private var ranges: [KeyRange] = []
  /// Of what follows the skipped columns, ascending.
  private var intervals: [(lower: [UInt8], upper: [UInt8])] = []
  /// Unless it is empty: the keys before it, in the scan's direction, are of no use.
  private var target = ByteBuffer(capacity: 64)
  private var group = ByteBuffer(capacity: 64)
  private var rowsOfGroup = 0
  private var rowKey = ByteBuffer(capacity: 64)

  init(_ state: ExecutionState, _ plan: ScanPlan, _ skips: Skips, transaction: Transaction) throws(SQLError) {
    (columns, isReverse, firsts) = (plan.path.keyColumns, plan.path.reverse, skips.firsts)
    skippedColumns = skips.later?.columns ?? 0
    laterBounds = try skips.later.map { (later) throws(SQLError) in try KeyBounds(later.path, storage: nil) }
    entries = plan.path.index == nil ? nil : EntryDecoder(plan)
    entryFilter = try plan.entryFilter.map { (f) throws(SQLError) in try CompiledExpression(f, asCondition: true) }
    try super.init(state, plan, transaction: transaction)
  }

  override var rowCursor: TransactionCursor? { entries == nil ? cursor.current : nil }

  override func open() throws(SQLError) {
    try begin()
    cursor.rest(isLast: false)
    if plan.scan.asOf != nil { cursor.close() }
    target.removeAll()
    group.removeAll()
    ranges = unsafe try bounds.ranges(frame, &context)
    if !isReverse { ranges.reverse() }
    guard let laterBounds, !ranges.isEmpty else { return }
    intervals = unsafe try laterBounds.ranges(frame, &context).map { ($0.lower, $0.upper ?? [KeyCodec.afterAll]) }
    if intervals.isEmpty { ranges = [] }
  }

  override func next() throws(SQLError) -> Bool {
    while let cursor = try advance() {
      arena.reset()
      let key = unsafe Bytes(cursor.key)
      guard try isWithinBounds(key), try read(key, unsafe Bytes(cursor.value)) else { continue }
      if let firsts { try count(key, firsts) }
      return true
    }
    return false
  }

  override func close() { cursor.close() }

  // MARK: Moving

  /// The cursor, at the next key that is not before the target; nil after the last.
  private func advance() throws(SQLError) -> TransactionCursor? {
    while !ranges.isEmpty {
      try tick()
      if !isTargetBehindRange, let current = try sqlErrors(advanceInRange) {
        target.removeAll()
        return current
      }
      cursor.rest(isLast: false)
      ranges.removeLast()
    }
    return nil
  }

  private var isTargetBehindRange: Bool {
    guard target.count > 0, let range = ranges.last, let end = isReverse ? range.lower : range.upper else {
      return false
    }
    return Bytes.with(end) { isReverse ? target.bytes.compare($0) <= 0 : target.bytes.compare($0) >= 0 }
  }

  private func advanceInRange() throws(TransactionError) -> TransactionCursor? {
    let current =
      if let current = cursor.current { current } else {
        unsafe try cursor.open(
          ranges[ranges.count - 1], transaction, reverse: isReverse, abridged: entries == nil ? abridged : nil)
      }
    return try reachTarget(current) ? current : nil
  }

  private func reachTarget(_ cursor: TransactionCursor) throws(TransactionError) -> Bool {
    guard target.count > 0 else { return try cursor.next() }
    // Keys that a serializable transaction steps over could make it fail.
    for _ in 0..<(cursor.isRemembering ? 0 : Self.mostSteps) {
      guard try cursor.next() else { return false }
      if (unsafe Bytes(cursor.key).compare(target.bytes) < 0) == isReverse { return true }
    }
    unsafe try cursor.seek(to: target.bytes.buffer)
    return try cursor.next()
  }

  /// Sets the target behind all keys that begin with `prefix`.
  private func leave(_ prefix: Bytes) {
    target.append(prefix)
    if !isReverse { target.append(KeyCodec.afterAll) }
  }

  // MARK: Keys

  private func prefix(of key: Bytes, columns count: Int) throws(SQLError) -> Bytes {
    var end = KeySpace.prefixLength
    for place in 0..<count { _ = try KeyCodec.decode(key, &end, columns[place], arena) }
    return key[0..<end]
  }

  /// Sets the target if it is not.
  private func isWithinBounds(_ key: Bytes) throws(SQLError) -> Bool {
    guard laterBounds != nil else { return true }
    let prefix = try prefix(of: key, columns: skippedColumns)
    let rest = key.dropFirst(prefix.count)
    func isBefore(_ end: [UInt8]) -> Bool { Bytes.with(end) { rest.compare($0) < 0 } }
    // The first interval that ends behind the key.
    var (place, end) = (0, intervals.count)
    while place < end {
      let middle = (place + end) / 2
      if isBefore(intervals[middle].upper) { end = middle } else { place = middle + 1 }
    }
    if place < intervals.count, !isBefore(intervals[place].lower) { return true }
    if place == (isReverse ? 0 : intervals.count) {
      leave(prefix)
    } else {
      target.append(prefix)
      target.append(isReverse ? intervals[place - 1].upper : intervals[place].lower)
    }
    return false
  }

  /// The key's row is given.
  private func count(_ key: Bytes, _ firsts: Skips.Firsts) throws(SQLError) {
    var prefix = try prefix(of: key, columns: firsts.columns)
    // The nulls are then a group of their own.
    if firsts.ignoresNulls, prefix.count < key.count, key[prefix.count] != KeyCodec.present {
      prefix = key[0..<prefix.count + 1]
    }
    if prefix.compare(group.bytes) != 0 {
      group.removeAll()
      group.append(prefix)
      rowsOfGroup = 0
    }
    rowsOfGroup += 1
    if rowsOfGroup >= firsts.count { leave(prefix) }
  }

  // MARK: Rows

  /// Puts the row of a key into the frame; false if a filter does not let it pass.
  private func read(_ key: Bytes, _ value: Bytes) throws(SQLError) -> Bool {
    guard let entries else {
      if keySlot >= 0 { frame[keySlot] = Value(key) }
      return try accept(value)
    }
    if plan.path.isIndexOnly || entryFilter != nil {
      try entries.decode(key, value, into: frame, arena)
      if let test = entryFilter ?? filter, unsafe try !test.holds(frame, &context) { return false }
      if plan.path.isIndexOnly { return true }
    }
    try IndexEntry.rowKey(value, key: key, table: plan.scan.table.storage, into: &rowKey)
    guard let row = try row(under: rowKey.bytes) else { throw IndexEntry.missingRow(plan) }
    return try accept(fetched: row, under: rowKey.bytes)
  }
}
