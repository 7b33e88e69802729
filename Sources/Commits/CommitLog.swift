// The one way of a commit between transactions and the log, whatever the number of nodes.
//
//                     append ─────▶           into the open group, in the order of versions
//   TransactionManager                CommitLog
//     (a StateMachine)  commit ─────▶           has it chosen, and waits; or is told
//                     ◀───── deliver          chosen: group after group, in the order of the log
//
// `CommitPipeline` is the log of a node alone, the only acceptor: chosen is what is on its disk. `ReplicatedLog` is that of a
// node among others: chosen is what a quorum has. Transactions call either directly, and are called by it; what goes wrong
// between them is a `CommitError`, in both directions.

package import Encoding
package import Platform

/// The log as transactions know it: propose a batch, learn that it is chosen.
///
/// 1. `append` is called under the sequencer's latch, with dense, increasing versions. It copies the batch and does no I/O,
///    unless a lone node's log has no file ready for it. When it throws, the version is not used up: the next append carries
///    the same one.
/// 2. What was appended is delivered in order, in whole groups, to the state machine, or fails for good: then every later
///    append and every wait fails too.
/// 3. `commit` and `whenDelivered` report success only after `deliver` of that version has returned.
package protocol CommitLog: AnyObject, Sendable {
  /// Begins to deliver what is chosen. Called once, before anything is appended. Whoever delivers to the machine does not keep
  /// it alive.
  func start(delivering machine: any StateMachine)
  func append(_ batch: UnsafeRawBufferPointer, version: Version) throws(CommitError)
  /// The same, for a batch that can be kept instead of copied.
  func append(_ batch: LargeBatch, version: Version) throws(CommitError)
  /// Does what takes long for a batch, before `append` and outside of any latch.
  ///
  /// - Returns: where it is larger than can ever be passed on to other nodes, what it would take there, and the most there is.
  func prepare(_ batch: LargeBatch) -> (sizeBytes: Int, limitSizeBytes: Int)?
  /// Blocks until everything up to the version is delivered; `durable == false` does not wait for the disk.
  func commit(through version: Version, durable: Bool) throws(CommitError)
  /// Calls `body` once, on any thread, when the version is delivered or never will be; `durable == false` does not wait for
  /// the disk.
  func whenDelivered(
    _ version: Version, durable: Bool, _ body: @escaping @Sendable (Result<Void, CommitError>) -> Void)
  /// Writes and delivers the version on this thread if the log is idle and next to nobody waits: true when it is
  /// delivered. Otherwise false at once, and nothing was asked for.
  func commitInline(through version: Version) throws(CommitError) -> Bool
  /// Waits until the record at `slot`, which was delivered, is on this node's disk: before tables say that they hold it.
  func waitUntilDurable(_ slot: Slot) throws(CommitError)
  /// Where the time of a commit went that was just delivered; nil where that is not known any more.
  func trace(of version: Version) -> CommitTrace?
  /// Hands over the groups that hold versions behind `version`, of those that are delivered and on this node's disk, in
  /// order, each with its leader's time in nanoseconds since 1970, until `body` returns false.
  ///
  /// - Throws: `.failed` where the log no longer reaches back to `version`.
  func readDelivered(
    after version: Version, _ body: (_ group: ChosenGroup, _ time: UInt64) -> Bool) throws(CommitError)
  /// Keeps what `readDelivered` gives behind `version`, from now on; nil: nothing is kept for it.
  func keepDelivered(after version: Version?)
  /// The version behind which `readDelivered` has everything.
  var oldestDelivered: Version { get }
  /// How many bytes of the log are there for that reason alone.
  var keptSizeBytes: UInt64 { get }
  /// Ends it; what waits fails.
  func close() throws(CommitError)
}

extension CommitLog {
  package func append(_ batch: LargeBatch, version: Version) throws(CommitError) {
    unsafe try append(batch.bytes, version: version)
  }
  package func prepare(_ batch: LargeBatch) -> (sizeBytes: Int, limitSizeBytes: Int)? { nil }
  package func whenDelivered(_ version: Version, _ body: @escaping @Sendable (Result<Void, CommitError>) -> Void) {
    whenDelivered(version, durable: true, body)
  }
  package func commitInline(through version: Version) throws(CommitError) -> Bool { false }
  package func trace(of version: Version) -> CommitTrace? { nil }
  package func readDelivered(
    after version: Version, _ body: (_ group: ChosenGroup, _ time: UInt64) -> Bool
  ) throws(CommitError) { throw .failed("this log cannot be read back") }
  package func keepDelivered(after version: Version?) {}
  package var oldestDelivered: Version { .zero }
  package var keptSizeBytes: UInt64 { 0 }
}

/// What a snapshot is worth: asked after it is taken, so that a pause between the two is no stale read.
package enum SnapshotVerdict: Sendable {
  case fresh
  /// Something newer must be read: take another.
  case stale
}

/// Says whether a snapshot shows everything acknowledged before it was asked for, anywhere in the cluster.
package protocol SnapshotGate: AnyObject, Sendable {
  /// Blocks where that takes a round of messages; called after the snapshot was taken.
  func confirmSnapshot() throws(CommitError) -> SnapshotVerdict
}
