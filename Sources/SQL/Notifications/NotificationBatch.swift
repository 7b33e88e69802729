internal import Encoding
internal import Storage
internal import Transactions

/// What was said between two versions, or the first part of it.
struct NotificationBatch {
  static let mostSizeBytes = 4 << 20
  let sizeBytes: Int

  private(set) var said: [SQLNotification] = []
  /// Everything up to here is in it: whole transactions.
  private(set) var through: Version

  /// Reads this node's own state. What cannot be read now, because a table is being mended, is left for the next time.
  init(_ manager: TransactionManager, after: Version, through last: Version, sizeBytes: Int = mostSizeBytes) {
    self.sizeBytes = min(sizeBytes, Self.mostSizeBytes)
    through = after
    var options = TransactionOptions(isolation: .repeatableRead, isReadOnly: true)
    options.isLocal = true
    do throws(TransactionError) {
      let transaction = try manager.begin(options)
      defer { transaction.rollback() }
      _ = try transaction.snapshot
      let range = KeyRange(
        lower: NotificationStore.key(after.advanced(by: 1)), upper: NotificationStore.key(last.advanced(by: 1)))
      let cursor = try transaction.cursor(range, isRemembered: false)
      defer { cursor.close() }
      try read(cursor, last)
    } catch {}
  }

  private mutating func read(_ cursor: TransactionCursor, _ last: Version) throws(TransactionError) {
    var size = 0
    var current = Version.zero
    var whole = 0
    do throws(TransactionError) {
      while try cursor.next() {
        let version = unsafe NotificationStore.version(cursor.key)
        if version != current {
          if current != .zero { through = current }
          whole = said.count
          if size >= sizeBytes { return }
          current = version
        }
        unsafe size += cursor.value.count
        unsafe NotificationStore.forEach(cursor.value) { process, channel, payload in
          said.append(SQLNotification(version: version, process: process, channel: channel, payload: payload))
        }
      }
      through = last
    } catch {
      said.removeLast(said.count - whole)
      throw error
    }
  }
}
