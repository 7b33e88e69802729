package import Syntax
package import Values

// The rows that a table has when its subscription begins. They are one transaction, whatever their size: after an interruption
// nobody could tell a part of them from the rows that others have written meanwhile.

extension SubscriptionSession {
  /// Copies a table as it was at `place`.
  ///
  /// - Parameters:
  ///   - columns: the names, quoted, with commas.
  ///   - next: gives rows in the text format of COPY, whole ones; nil at the end.
  package func copy(
    _ table: ObjectID, _ columns: String, at place: UInt64, next: @escaping () throws(SQLError) -> [UInt8]?
  ) throws(SQLError) {
    guard let known = tables[table] else { return }
    // The place is claimed at the end, or REFRESH would wait for the whole copy.
    try beginUnclaimed()
    let catalog = try catalog()
    guard let descriptor = catalog.tables[table] else {
      throw SQLError(
        .undefinedTable, "a table of subscription \"\(subscription.name)\" was dropped while it was copied")
    }
    let name = catalog.fullName(descriptor)
    if known.state == .copying { try run("TRUNCATE \(catalog.ownRows(descriptor))") }
    do throws(SQLError) { try run("COPY \(name) (\(columns)) FROM STDIN", CopySource(next)) } catch {
      var told = error
      told.context.append("while copying table \(name) for subscription \"\(subscription.name)\"")
      throw told
    }
    try claim()
    try commit([SubscribedTable(table: table, state: .copied, place: place)])
  }
}

private final class CopySource: ResultSink {
  private let next: () throws(SQLError) -> [UInt8]?

  init(_ next: @escaping () throws(SQLError) -> [UInt8]?) { self.next = next }

  func columns(_ columns: [ColumnDescription]) {}
  func row(_ values: UnsafeBufferPointer<Value>) {}
  func completed(_ tag: String) {}
  func copyIn(_ description: CopyDescription) {}
  func nextCopyData() throws(SQLError) -> [UInt8]? { try next() }
}
