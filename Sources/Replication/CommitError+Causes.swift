internal import Commits
internal import Log

extension CommitError {
  /// What the log refuses, before it has taken anything. For what it had taken, see `afterAppend`.
  init(_ error: LogError) {
    switch error {
    case .noSpace, .noDescriptors: self = .diskFull("\(error)")
    case .closed: self = .closed
    default: self = .failed("\(error)")
    }
  }
}
