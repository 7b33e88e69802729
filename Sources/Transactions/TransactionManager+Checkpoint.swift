package import Encoding
internal import Platform
internal import Synchronization

extension TransactionManager {
  /// This node does not lead. What it had in flight as a leader may or may not be part of the state that came: its locks are
  /// given back, and the log tells those who wait that nobody knows.
  package func installed(through version: Version) {
    discard(from: sequencer.latch.withLock { unsafe sequencer.firstInFlight })
    sequencer.latch.lock()
    sequencer.delivered(through: version)
    sequencer.latch.unlock()
    known.withLock { $0.isComplete = false }
    options.stateMayDiffer()
    publishedStamped.raise()
  }
}
