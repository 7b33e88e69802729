package import Encoding

/// Transactions that are chosen, together and in order: to be applied now. The payload is valid during the call.
@safe
package struct ChosenGroup {
  package let slot: Slot
  package let firstVersion: Version
  package let transactionCount: Int
  /// When its record was made, by the leader's clock, in nanoseconds since 1970; 0 where that is not known.
  package let time: UInt64
  /// `u32 length | batch` for each transaction.
  package let payload: UnsafeRawBufferPointer

  package init(
    slot: Slot, firstVersion: Version, transactionCount: Int, time: UInt64 = 0, payload: UnsafeRawBufferPointer
  ) {
    self.slot = slot
    self.firstVersion = firstVersion
    self.transactionCount = transactionCount
    self.time = time
    unsafe self.payload = unsafe payload
  }

  /// Meaningless where there are no transactions.
  package var lastVersion: Version { Version(firstVersion.rawValue + UInt64(transactionCount) - 1) }
}

/// What the log is delivered to: the same groups in the same order on every node.
package protocol StateMachine: AnyObject, Sendable {
  /// Called for the groups of a lone node, in order, before they are written, where that cannot hold up what is unwritten
  /// before them: does what need not wait for the disk, and shows nothing. A group that is refused as `diskFull` is prepared
  /// after it is written: then `deliver` does all of it.
  func prepare(_ group: ChosenGroup) throws(CommitError)
  /// Applies a chosen group and makes it visible. In the order of the log, one at a time. A group that is refused as `diskFull`
  /// is offered again until it is taken; after any other error nothing is delivered any more.
  func deliver(_ group: ChosenGroup) throws(CommitError)
  /// Applies a group of a lone node as a further part of the slot that was delivered last, and shows nothing: `deliver` of it
  /// follows. False where it needs a slot of its own; then nothing was done.
  func extend(_ group: ChosenGroup) throws(CommitError) -> Bool

  // Where there are several nodes.

  /// Transactions sequenced at `version` and after it are not chosen and never will be.
  func discard(from version: Version)
  /// This node is about to lead, and everything before is applied: reads what it needs to know before commits may begin. It may
  /// be called again before `lead`, or in vain.
  func prepareToLead() throws(CommitError)
  /// This node leads and everything before is applied: commits may begin, in a term that no other leadership has.
  func lead(term: UInt64)
  /// This node leads no longer. What was sequenced from `version` on was never proposed.
  func resign(discardingFrom version: Version?)
  /// The state became another node's, which reaches `version`. This node does not lead: what was sequenced here is over, and
  /// whoever waits for it hears from the log that nobody knows its fate.
  func installed(through version: Version)
  /// The newest version at which nobody needs a serialization graph to read, for the record that is being built.
  func nextSafeVersion() -> Version
  /// A record that is applied told of one.
  func learnSafeVersion(_ version: Version)
}

extension StateMachine {
  package func extend(_ group: ChosenGroup) throws(CommitError) -> Bool { false }
  package func prepareToLead() throws(CommitError) {}
}
