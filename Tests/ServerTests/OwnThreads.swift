import Foundation
import Testing

/// Runs a suite's tasks outside of the shared pool. There a task may wait behind all other suites between two of its steps, for
/// longer than the server keeps events.
final class OwnThreads: TaskExecutor, SuiteTrait, TestTrait, TestScoping {
  static let shared = OwnThreads()

  var isRecursive: Bool { true }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let thread = Thread { unsafe job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    thread.stackSize = 8 << 20
    thread.start()
  }

  func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void)
    async throws
  {
    try await withTaskExecutorPreference(self) { try await function() }
  }
}
