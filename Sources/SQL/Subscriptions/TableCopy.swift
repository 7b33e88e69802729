package import Syntax
package import Values

// The rows that a table has when its subscription begins.
//
// What one transaction writes is limited, and in memory: a large table is copied by several. Should that be interrupted, the
// table is emptied and copied anew; so this is done only with tables that had no rows of their own.

extension SubscriptionSession {
  private static let partSizeBytes = 64 << 20

  /// Copies a table as it was at `place`.
  ///
  /// - Parameters:
  ///   - columns: the names, quoted, with commas.
  ///   - next: gives rows in the text format of COPY, whole ones; nil at the end.
  package func copy(
    _ table: ObjectID, _ columns: String, at place: UInt64, next: @escaping () throws(SQLError) -> [UInt8]?
  ) throws(SQLError) {
    guard let known = tables[table] else { return }
    let source = CopySource(next)
    var isFirst = true
    repeat {
      try begin()
      let catalog = try catalog()
      guard let descriptor = catalog.tables[table] else {
        throw SQLError(
          .undefinedTable, "a table of subscription \"\(subscription.name)\" was dropped while it was copied")
      }
      let name = catalog.fullName(descriptor)
      if isFirst {
        if known.state == .copying { try run("TRUNCATE \(catalog.ownRows(descriptor))") }
        source.partSizeBytes = try hasRows(catalog.ownRows(descriptor)) ? .max : Self.partSizeBytes
      }
      isFirst = false
      source.beginPart()
      do throws(SQLError) { try run("COPY \(name) (\(columns)) FROM STDIN", source) } catch {
        var told = error
        told.context.append("while copying table \(name) for subscription \"\(subscription.name)\"")
        throw told
      }
      try commit([SubscribedTable(table: table, state: source.isAtEnd ? .copied : .copying, place: place)])
    } while !source.isAtEnd
  }

  private func hasRows(_ name: String) throws(SQLError) -> Bool {
    let count = RowCount()
    try run("SELECT 1 FROM \(name) LIMIT 1", count)
    return count.value > 0
  }
}

private final class RowCount: ResultSink {
  private(set) var value = 0
  func columns(_ columns: [ColumnDescription]) {}
  func row(_ values: UnsafeBufferPointer<Value>) { value += 1 }
  func completed(_ tag: String) {}
}

/// Feeds one COPY after the other.
private final class CopySource: ResultSink {
  private let next: () throws(SQLError) -> [UInt8]?
  var partSizeBytes = 0
  private var left = 0
  private(set) var isAtEnd = false

  init(_ next: @escaping () throws(SQLError) -> [UInt8]?) { self.next = next }

  func beginPart() { left = partSizeBytes }

  func columns(_ columns: [ColumnDescription]) {}
  func row(_ values: UnsafeBufferPointer<Value>) {}
  func completed(_ tag: String) {}
  func copyIn(_ description: CopyDescription) {}
  func nextCopyData() throws(SQLError) -> [UInt8]? {
    guard left > 0, !isAtEnd else { return nil }
    guard let piece = try next() else {
      isAtEnd = true
      return nil
    }
    left -= piece.count
    return piece
  }
}
