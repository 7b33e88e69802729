import Platform
import Synchronization
import Testing

@Suite struct WorkersTests {
  final class Gate: Sendable {
    let waiting = Atomic(0)
    let isOpen = FutexWord()
  }

  /// Each of the tasks blocks its thread until the last has begun, and there are more of them than threads at first.
  @Test(.timeLimit(.minutes(30))) func growWhereNothingMoves() async throws {
    let workers = Workers(startedAtOnce: 2)
    let gate = Gate()
    let count = 12
    let seen = await withTaskGroup(of: Int.self) { group in
      for index in 0..<count {
        group.addTask(executorPreference: workers) {
          if gate.waiting.add(1, ordering: .relaxed).newValue == count {
            // Later, those that have nothing to do may have ended.
            #expect(workers.threadCount >= count)
            gate.isOpen.store(1)
            gate.isOpen.wake()
          }
          while gate.isOpen.load() == 0 { gate.isOpen.wait(while: 0) }
          return index
        }
      }
      return await group.reduce(into: Set<Int>()) { $0.insert($1) }
    }
    #expect(seen == Set(0..<count))
  }

  /// What does not block is done by the threads that there are.
  @Test(.timeLimit(.minutes(30))) func shortJobsShareThreads() async throws {
    let workers = Workers(startedAtOnce: 2)
    let sum = await withTaskGroup(of: Int.self) { group in
      for index in 0..<5000 { group.addTask(executorPreference: workers) { index } }
      return await group.reduce(0, +)
    }
    #expect(sum == 5000 * 4999 / 2)
  }
}
