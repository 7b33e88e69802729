internal import Syntax
internal import Values

/// A set of rows that has to answer each question at once, and so cannot be worked through in partitions: the rows of a
/// subquery under NOT IN, and those that a recursive UNION has given.
///
/// Rows beyond work_mem lie in a temporary file, and only their hashes and places in memory, about 25 bytes a row. Finding
/// one of them reads it; finding that a row is not there mostly reads nothing.
final class SpillingSet {
  private static let bufferSizeBytes = 256 << 10

  private unowned let state: ExecutionState
  private let first: RowSet
  private var disk: (file: TemporaryFile, reader: RunReader)?
  private var numbers = HashedNumbers()
  /// Where each row begins. The file goes on in `unwritten`, and no row is in both.
  private var starts: [UInt64] = []
  private var unwritten: [UInt8] = []

  init(_ types: [SQLType], _ state: ExecutionState) {
    self.state = state
    first = RowSet(types, limitBytes: state.services.workMemoryBytes)
  }

  func contains(_ values: ValueBuffer) throws(SQLError) -> Bool {
    try contains(values, first.hash(values))
  }

  private func contains(_ values: ValueBuffer, _ hash: UInt32) throws(SQLError) -> Bool {
    if first.find(values, hash) != nil { return true }
    guard let (file, reader) = disk else { return false }
    let found = try numbers.first(hash) { (number) throws(SQLError) in
      move(reader, to: number, of: file)
      guard try reader.advance() else { throw TemporaryFile.damaged() }
      return first.isEqual(values) { reader.values[$0] }
    }
    return found != nil
  }

  /// Whether the row is new.
  @discardableResult
  func insert(_ values: ValueBuffer) throws(SQLError) -> Bool {
    guard let (file, _) = disk else {
      guard first.insert(values).isNew else { return false }
      if first.store.isCheckDue, first.isOverLimit {
        let file = try state.services.temporaryFile()
        disk = (file, RunReader(file, [], values.count))
      }
      return true
    }
    let hash = first.hash(values)
    if try contains(values, hash) { return false }
    try beginRow(of: file)
    numbers.append(hash)
    SpilledRuns.encode(values.count, &unwritten) { values[$0] }
    return true
  }

  /// Looks at one row after another.
  func contains(where isWanted: (Arguments) throws(SQLError) -> Bool) throws(SQLError) -> Bool {
    let store = first.store
    for row in 0..<store.count where try isWanted(store.arguments(row, from: 0, count: store.width)) { return true }
    guard let (file, reader) = disk else { return false }
    for isWritten in [true, false] {
      if isWritten { reader.move(to: 0..<file.sizeBytes) } else { reader.move(to: unwritten[...]) }
      while try reader.advance() {
        if try isWanted(reader.values.arguments) { return true }
      }
    }
    return false
  }

  private func beginRow(of file: TemporaryFile) throws(SQLError) {
    guard numbers.count < HashedNumbers.most else {
      throw SQLError(
        .outOfMemory, "a subquery of IN or a recursive UNION has more than \(HashedNumbers.most) different rows",
        hint: "Use EXISTS or UNION ALL, which have no such limit.")
    }
    if unwritten.count >= Self.bufferSizeBytes {
      try file.append(unwritten)
      unwritten.removeAll(keepingCapacity: true)
      // The table of hashes doubles as it grows.
      try StatementMemory.require(numbers.usedBytes)
    }
    starts.append(file.sizeBytes + UInt64(unwritten.count))
  }

  private func move(_ reader: RunReader, to row: Int, of file: TemporaryFile) {
    let (start, written) = (starts[row], file.sizeBytes)
    let end = row + 1 < starts.count ? starts[row + 1] : written + UInt64(unwritten.count)
    if start < written {
      reader.move(to: start..<end)
    } else {
      reader.move(to: unwritten[Int(start - written)..<Int(end - written)])
    }
  }
}
