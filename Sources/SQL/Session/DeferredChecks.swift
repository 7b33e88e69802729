internal import Values

/// What waits for the commit of a session's transaction, and which constraints do.
struct DeferredChecks {
  /// A moment to go back to.
  struct Mark {
    fileprivate var replacedCount: Int
    fileprivate var count: Int
    fileprivate var modes: [ObjectID?: Bool]
  }

  var queue = CheckQueue()
  /// What SET CONSTRAINTS has said of each constraint, and of all as nil: whether it is deferred.
  var modes: [ObjectID?: Bool] = [:]
  /// Queues that were run before the commit. What they found, and did, may be rolled back: then they wait again.
  private var replaced: [CheckQueue] = []

  var isBlank: Bool { queue.isEmpty && modes.isEmpty && replaced.isEmpty }
  var mark: Mark { Mark(replacedCount: replaced.count, count: queue.count, modes: modes) }

  /// Whether it waits for the commit, as constraints are set now.
  func isDeferred(_ rule: CheckRule) -> Bool {
    guard let id = rule.deferrable else { return false }
    return modes[id] ?? modes[nil] ?? rule.isInitiallyDeferred
  }

  /// All that wait; then none do.
  ///
  /// - Parameter mayGoBack: there may be a mark.
  mutating func take(mayGoBack: Bool) -> CheckQueue {
    if mayGoBack, !queue.isEmpty { replaced.append(queue) }
    defer { queue = CheckQueue() }
    return queue
  }

  mutating func goBack(to mark: Mark) {
    if mark.replacedCount < replaced.count {
      queue = replaced[mark.replacedCount]
      replaced.removeSubrange(mark.replacedCount...)
    }
    queue.truncate(to: mark.count)
    modes = mark.modes
  }
}
