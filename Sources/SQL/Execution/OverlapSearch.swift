internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Finds where an exclusion constraint's index has the ranges that overlap or touch another.
///
/// A group is the entries whose columns before the range are equal. Its ranges do not overlap each other: of those that begin
/// before the one sought, only the last can reach it. That does not hold of a group with a null.
final class OverlapSearch {
  private let sought: CompiledExpression
  private let groupColumns: ArraySlice<KeyColumn>
  private let rangeColumn: KeyColumn
  /// Whether the path's equalities name whole groups.
  private let areGroupsGiven: Bool
  private let arena = Arena(initialBytes: 64)
  /// To the next group, and back to the last range that begins before the one sought.
  private var forward = ScanCursor()
  private var backward = ScanCursor()

  init?(_ path: AccessPath) throws(SQLError) {
    guard let overlapped = path.overlapped, let place = path.index?.disjointPlace else { return nil }
    sought = try CompiledExpression(overlapped)
    (groupColumns, rangeColumn) = (path.keyColumns[..<place], path.keyColumns[place])
    areGroupsGiven = path.equal.count == place
  }

  /// An interval for each group, in order.
  ///
  /// - Parameter prefixes: what the path's equalities name.
  func ranges(
    _ prefixes: [[UInt8]], _ frame: Frame, _ context: inout EvaluationContext, _ transaction: Transaction
  ) throws(SQLError) -> [KeyRange] {
    guard !prefixes.isEmpty, case let value = try sought.value(frame, &context), !value.isNull else { return [] }
    var start = ByteBuffer(capacity: 32)
    var end = ByteBuffer(capacity: 32)
    guard try RangeKeys.interval(value, isRange: sought.type.id == rangeColumn.type.id, rangeColumn, &start, &end)
    else { return [] }
    let (lower, upper) = (start.array, end.array)
    var ranges: [KeyRange] = []
    for prefix in prefixes {
      var rest = KeyRange(lower: prefix, upper: prefix + [KeyCodec.afterAll])
      while let key = areGroupsGiven ? prefix : try firstKey(of: rest, transaction) {
        try context.stop.check()
        let (group, hasNull) = try group(of: key)
        let before = KeyRange(lower: group, upper: group + lower)
        let first = hasNull ? group : try firstKey(of: before, reverse: true, transaction)
        ranges.append(KeyRange(lower: first ?? group + lower, upper: group + upper))
        if ranges.count & 0xfff == 0 { try StatementMemory.require(0x1000 * 128) }
        if areGroupsGiven { break }
        rest = KeyRange(lower: group + [KeyCodec.afterAll], upper: rest.upper)
      }
    }
    return ranges
  }

  private func group(of key: [UInt8]) throws(SQLError) -> (prefix: [UInt8], hasNull: Bool) {
    arena.reset()
    let bytes = Bytes.with(key) { arena.copy($0) }
    var (end, hasNull) = (KeySpace.prefixLength, false)
    for column in groupColumns {
      guard end < key.count else { throw IndexEntry.damaged() }
      hasNull = hasNull || key[end] != KeyCodec.present
      _ = try KeyCodec.decode(bytes, &end, column, arena)
    }
    return (Array(key.prefix(end)), hasNull)
  }

  private func firstKey(of range: KeyRange, reverse: Bool = false, _ transaction: Transaction) throws(SQLError)
    -> [UInt8]?
  {
    try sqlErrors { () throws(TransactionError) in
      func first(_ kept: inout ScanCursor) throws(TransactionError) -> [UInt8]? {
        let cursor = try kept.open(range, transaction, reverse: reverse)
        defer { kept.rest(isLast: false) }
        return try cursor.next() ? unsafe Array(cursor.key) : nil
      }
      return try reverse ? first(&backward) : first(&forward)
    }
  }

  func close() {
    forward.close()
    backward.close()
  }
}
