internal import Glibc
internal import Platform
internal import Synchronization

// How flushes and compactions make way for commits.
//
// The device does one thing at a time, or so it looks to a commit: a write of 4 KiB that comes while 256 KiB are on their way
// waits for them. So who writes tables rests after each step, as long as the step took, and a commit finds the device free
// more often than not. Only while somebody commits: nobody gains from a rest otherwise, least of all a large transaction, whose
// parts wait for the flush. And only while flush and compaction keep up: where memtables wait, resting longer would stop
// writers altogether. When nobody has committed for a while, the next step is computed as the device takes the last.
//
// The same goes for the processor. A table is tenths of a second of computing, and the scheduler lets a thread go on for its
// slice, some 3 ms, before it gives one that woke up its turn; a commit has half a dozen such turns. So who builds a table
// offers its processor after each block (docs/performance.md).

/// Decides about rests.
package final class Pace: Sendable {
  /// A number that grows with every commit.
  private let progress: @Sendable () -> UInt64
  private let isUrgent: @Sendable () -> Bool
  private let lastProgress = Atomic<UInt64>(0)
  private let stagedParts = Atomic<UInt64>(0)
  /// How many more steps must pass without a commit until it `isQuiet`.
  private let waryCount = Atomic(0)
  /// Some tens of milliseconds.
  package static let warySteps = 16
  private let restedTimes = Atomic<UInt64>(0)
  /// Longer than this nobody rests at a time: the step waited for something else.
  private static let longestRestNanoseconds: UInt64 = 20_000_000

  /// - Parameters:
  ///   - progress: a number that grows with every commit.
  ///   - isUrgent: whether those who write tables are behind.
  package init(
    progress: @escaping @Sendable () -> UInt64, isUrgent: @escaping @Sendable () -> Bool
  ) {
    self.progress = progress
    self.isUrgent = isUrgent
  }

  /// How often somebody rested.
  package var rests: UInt64 { restedTimes.load(ordering: .relaxed) }

  /// Lets whoever waits for this processor go first, after some ten microseconds of computing, unless that is urgent. Next to
  /// nothing where nobody does.
  package func makeWay() { if !isUrgent() { sched_yield() } }

  /// One of the next commits is a part of a large transaction.
  package func expectStagedPart() { stagedParts.wrappingAdd(1, ordering: .relaxed) }

  /// Whether no commit is to be expected, so that the device may be kept busy.
  var isQuiet: Bool { waryCount.load(ordering: .relaxed) <= 0 }

  /// Rests after a step of writing that took so long, if that is worth while.
  package func rest(after nanoseconds: UInt64) {
    let all = progress()
    let current = all - min(all, stagedParts.load(ordering: .relaxed))
    guard lastProgress.max(current, ordering: .relaxed).oldValue < current else {
      waryCount.subtract(1, ordering: .relaxed)
      return
    }
    waryCount.store(Self.warySteps, ordering: .relaxed)
    guard !isUrgent() else { return }
    restedTimes.wrappingAdd(1, ordering: .relaxed)
    let word = FutexWord()
    word.wait(while: word.load(), timeoutNanoseconds: max(1, min(nanoseconds, Self.longestRestNanoseconds)))
  }
}
