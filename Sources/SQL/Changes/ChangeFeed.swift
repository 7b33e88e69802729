internal import Commits
package import Encoding
internal import Synchronization
package import Syntax
internal import Transactions

/// Reads the log for all who follow the changes. Who asks for what another has just been given gets the same: the log is read
/// once, however many follow its end.
package final class ChangeFeed: Sendable {
  private struct State {
    var decoder: ChangeDecoder
    /// The last transactions that were read, without a gap, and what they take.
    var recent: [ChangedTransaction] = []
    var sizes: [Int] = []
    var sizeBytes = 0
  }
  private let state: Mutex<State>
  private let manager: TransactionManager
  private static let stepSizeBytes = 1 << 20
  private static let recentSizeBytes = 16 << 20
  /// About what a transaction takes in memory beside its keys and values.
  private static let overheadSizeBytes = 256
  private static let greatestSharedCount = 1024

  init(_ manager: TransactionManager, _ catalogs: CatalogCache) {
    self.manager = manager
    state = Mutex(State(decoder: ChangeDecoder(manager, catalogs)))
  }

  /// The transactions behind `version`, the first ones; none where all were read.
  ///
  /// - Throws: snapshot_too_old where they are not kept any more.
  package func transactions(after version: Version, wanted: Int = .max) throws(SQLError) -> ArraySlice<
    ChangedTransaction
  > {
    try state.withLock { (state) throws(SQLError) in
      if let first = state.recent.first?.version, let last = state.recent.last?.version,
        first.rawValue <= version.rawValue + 1, version < last
      {
        // A copy: while somebody holds a part of `recent` itself, whoever adds to it copies it all.
        let rest = state.recent[Int(version.rawValue + 1 - first.rawValue)...]
        return rest.prefix(Self.greatestSharedCount).map { $0 }[...]
      }
      return try read(after: version, wanted, &state)
    }
  }

  private func read(after version: Version, _ wanted: Int, _ state: inout State) throws(SQLError) -> ArraySlice<
    ChangedTransaction
  > {
    let visible = manager.visibleVersion
    guard version < visible else { return [] }
    guard version >= manager.oldestReadable else { throw tooOld(version) }
    var found: [ChangedTransaction] = []
    var sizes: [Int] = []
    var sizeBytes = 0
    var problem: SQLError?
    do throws(TransactionError) {
      try manager.readLog(after: version) { group, time in
        do throws(SQLError) {
          guard found.isEmpty ? group.firstVersion.rawValue <= version.rawValue + 1 : true else {
            throw tooOld(version)
          }
          let batches = unsafe try Self.batches(group)
          for number in unsafe batches.indices {
            let batch = unsafe batches[number]
            let at = group.firstVersion.advanced(by: UInt64(number))
            guard at > version, at <= visible else { continue }
            let transaction = unsafe try state.decoder.transaction(batch, version: at, time: time)
            found.append(transaction)
            sizes.append(transaction.sizeBytes + Self.overheadSizeBytes)
            sizeBytes += transaction.sizeBytes + Self.overheadSizeBytes
            // The group is read again for its rest.
            if sizeBytes >= Self.recentSizeBytes { break }
          }
        } catch {
          problem = error
          return false
        }
        return sizeBytes < Self.stepSizeBytes && found.count < wanted
      }
    } catch {
      // A disk that fails has not lost them: who is told that they are gone makes a new copy of everything.
      guard case .log(.failed) = error, version < manager.oldestReadable else { throw SQLError(error) }
      throw tooOld(version)
    }
    // What was read before is told first.
    if let problem, found.isEmpty { throw problem }
    keep(found, sizes, &state)
    return found[...]
  }

  private func tooOld(_ version: Version) -> SQLError {
    SQLError(
      .snapshotTooOld, "changes after version \(version.rawValue) are not kept any more",
      detail: "The oldest version from which they can be read is \(manager.oldestReadable.rawValue).",
      hint: "A replication slot keeps what follows it: pg_create_logical_replication_slot().")
  }

  /// The batches of a group, which lie in it.
  private static func batches(_ group: ChosenGroup) throws(SQLError) -> [UnsafeRawBufferPointer] {
    var batches: [UnsafeRawBufferPointer] = unsafe []
    do throws(DecodingError) {
      var reader = unsafe ByteReader(group.payload)
      for _ in 0..<group.transactionCount {
        let size = Int(unsafe try reader.readInteger(UInt32.self))
        unsafe batches.append(try reader.readBytes(size))
      }
    } catch { throw SQLError(.dataCorrupted, "the log's slot \(group.slot.rawValue) cannot be read: \(error)") }
    return unsafe batches
  }

  private func keep(_ found: [ChangedTransaction], _ sizes: [Int], _ state: inout State) {
    guard let first = found.first?.version else { return }
    if let last = state.recent.last?.version, last.rawValue + 1 != first.rawValue {
      // Who is far behind does not take from the others what they share.
      guard first > last else { return }
      (state.recent, state.sizes, state.sizeBytes) = ([], [], 0)
    }
    state.recent += found
    state.sizes += sizes
    state.sizeBytes += sizes.reduce(0, +)
    // What is very large is read again by who comes later.
    if found.contains(where: { $0.sizeBytes > Self.recentSizeBytes }) {
      return (state.recent, state.sizes, state.sizeBytes) = ([], [], 0)
    }
    guard state.sizeBytes > Self.recentSizeBytes else { return }
    // A quarter at once: each time all that stay are moved.
    var dropped = 0
    while state.sizeBytes > Self.recentSizeBytes / 4 * 3, dropped < state.recent.count - found.count {
      state.sizeBytes -= state.sizes[dropped]
      dropped += 1
    }
    state.recent.removeFirst(dropped)
    state.sizes.removeFirst(dropped)
  }
}
