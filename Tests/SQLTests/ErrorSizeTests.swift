import Commits
import Storage
import Syntax
import Testing
import Transactions

@Suite struct ErrorSizeTests {
  /// A larger one is paid for by every call that might throw it.
  @Test func errorsOnTheWayOfAStatementAreOneWord() {
    let word = MemoryLayout<Int>.size
    #expect(MemoryLayout<SQLError>.size == word)
    #expect(MemoryLayout<TransactionError>.size == word)
    #expect(MemoryLayout<StorageError>.size == word)
    #expect(MemoryLayout<CommitError>.size == word)
  }
}
