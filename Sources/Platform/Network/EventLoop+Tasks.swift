internal import Synchronization

/// Tasks that wait for the loop's connections most of the time run on it: on another thread each wait would cost two more wakes.
/// When the loop has stopped, they do what is left on `Workers`.
extension EventLoop: TaskExecutor {
  package func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let isTaken = inbox.withLock { inbox in
      guard !hasStopped.load(ordering: .relaxed) else { return false }
      inbox.append(.job(job))
      return true
    }
    if isTaken { rouse() } else { Workers.shared.enqueue(ExecutorJob(job)) }
  }
}
