package import Commits
package import Encoding
internal import Log
internal import Synchronization

// Reading the log back, for who follows the changes.
//
// What a lone node has in its files is chosen; of a cluster's log only what was applied is, and where a new leader replaced the
// end, the file may yet hold the old one: it is read when what was applied is on this node's disk.

extension Log {
  func readGroups(
    after version: Version, through end: Slot, _ body: (ChosenGroup, UInt64) -> Bool
  ) throws(CommitError) {
    do throws(LogError) {
      let reader = try reader(afterVersion: version, through: end)
      while let record = try reader.nextRecord() {
        let header = record.header
        guard header.type == .transactionGroup, header.transactionCount > 0 else { continue }
        let group = unsafe ChosenGroup(
          slot: header.slot, firstVersion: header.firstVersion, transactionCount: Int(header.transactionCount),
          payload: record.payload)
        guard body(group, header.leaderTime) else { return }
      }
    } catch {
      guard case .notInLog = error else { throw CommitError(error) }
      throw .failed("the log no longer reaches back to version \(version.rawValue)")
    }
  }
}

extension CommitPipeline {
  package func readDelivered(
    after version: Version, _ body: (ChosenGroup, UInt64) -> Bool
  ) throws(CommitError) {
    let end = Slot(durable.load(ordering: .acquiring))
    if recentGroups.read(after: version, through: end, body) { return }
    try log.readGroups(after: version, through: end, body)
  }
  package func keepDelivered(after version: Version?) {
    log.keep(afterVersion: version)
    recentGroups.isWanted.store(version != nil, ordering: .relaxed)
  }
  package var oldestDelivered: Version { log.base.version }
  package var keptSizeBytes: UInt64 { log.keptSizeBytes }
}

extension ReplicatedLog {
  package func readDelivered(
    after version: Version, _ body: (ChosenGroup, UInt64) -> Bool
  ) throws(CommitError) {
    let end = Slot(applied.load(ordering: .acquiring))
    try waitUntilDurable(end)
    if recentGroups.read(after: version, through: end, body) { return }
    try log.readGroups(after: version, through: end, body)
  }
  package func keepDelivered(after version: Version?) {
    log.keep(afterVersion: version)
    recentGroups.isWanted.store(version != nil, ordering: .relaxed)
  }
  package var oldestDelivered: Version { log.base.version }
  package var keptSizeBytes: UInt64 { log.keptSizeBytes }
}
