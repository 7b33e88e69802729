internal import Encoding
internal import Transactions
internal import Values

// Which definitions write a table anew without changing a row of it: followers are sent nothing for those (ChangeDecoder.swift).

extension SQLSession {
  // MARK: Who reads changes without a slot

  func keepChanges(after version: Version) {
    if let changeReader { return database.slots.move(changeReader, to: version) }
    changeReader = database.slots.keep(after: version)
  }

  /// What follows the changes that the session has read is kept no longer.
  package func stopFollowing() {
    guard let changeReader else { return }
    database.slots.move(changeReader, to: nil)
    self.changeReader = nil
  }

  // MARK: Tables that are written anew

  /// A definition writes the rows of `table` into a new storage.
  func noteRewriting(_ table: TableDescriptor, into storage: ObjectID) {
    guard let transaction else { return }
    let old = table.storage.rawValue
    // What the transaction has made or truncated itself, nobody else has.
    transaction.rewrittenSpaces[storage.rawValue] =
      transaction.ownSpaces.contains(old)
      ? transaction.rewrittenSpaces[old] : !transaction.mayHaveWritten(prefix: KeySpace.prefix(table.storage))
  }

  /// Rows of `table` are about to change.
  func noteChanges(of table: TableDescriptor) {
    if let transaction, !transaction.rewrittenSpaces.isEmpty {
      transaction.rewrittenSpaces[table.storage.rawValue]? = false
    }
  }

  func stageRewriting(_ transaction: Transaction) {
    for (isAsBefore, spaces) in Dictionary(grouping: transaction.rewrittenSpaces, by: \.value) {
      var writer = ByteWriter()
      for storage in spaces.map(\.key).sorted() { writer.append(integer: storage) }
      transaction.addMetadata(
        tag: isAsBefore ? WriteBatch.MetadataTag.rewritten : WriteBatch.MetadataTag.replaced, writer.bytes)
    }
  }
}
