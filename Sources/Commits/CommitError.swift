/// Why the log did not take or did not choose a batch, or a state machine did not take a group. SQL gives each case its
/// SQLSTATE, once, at its edge.
package indirect enum CommitError: Error, Hashable, Sendable {
  /// 53100. There is no room: nothing was done, and the same may succeed later.
  case diskFull(String)
  /// 58030. The log refuses everything from now on, or the state can never take the group (the message says why and what to
  /// do). Nothing of what was asked is done; reads go on.
  case failed(String)
  /// 40001. Definitely not chosen, now or later (a new leader).
  case restarted(String)
  /// 57P03. This node does not lead, and could not ask the one that does; nothing was read or written.
  case notLeading(String)
  /// 08007. It was in the log, and its fate could not be learnt: it may or may not be chosen.
  case unknownOutcome(String)
  /// 57P01. The log is closed.
  case closed

  /// What the end of the log means for what it had taken: after a failed write the record may or may not be whole on the disk.
  package var afterAppend: CommitError {
    switch self {
    case .diskFull(let message), .failed(let message): .unknownOutcome(message)
    case .closed: .unknownOutcome("\(self)")
    case .restarted, .notLeading, .unknownOutcome: self
    }
  }
}

extension CommitError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .diskFull(let message), .failed(let message), .restarted(let message), .notLeading(let message),
      .unknownOutcome(let message):
      message
    case .closed: "the database was closed"
    }
  }
}
