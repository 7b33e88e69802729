internal import Syntax
internal import Values

/// On which rows of its partition the values of a window's row depend.
struct WindowReach {
  /// By `lead` and `lag`.
  private(set) var rowsAhead = 0
  private(set) var rowsBehind = 0
  private(set) var usesFrame = false
  private(set) var usesPeers = false
  /// Whether rows before the frame's start, or from the partition's, may be asked for again.
  private(set) var needsAllBehind = false

  /// Nil where the first row's values may depend on the partition's last row.
  init?(_ window: WindowNode) {
    let frame = window.frame
    for call in window.items.map(\.call) {
      switch call.function {
      case .ranking(.rowNumber): break
      case .ranking(.rank), .ranking(.denseRank): usesPeers = true
      case .ranking(let function) where function == .lag || function == .lead:
        let offset = call.arguments.count > 1 ? call.arguments[1].constantValue : .int(1)
        guard case .int(let distance)? = offset, distance.magnitude <= Int32.max else { return nil }
        let ahead = Int(function == .lead ? distance : -distance)
        (rowsAhead, rowsBehind) = (max(rowsAhead, ahead), max(rowsBehind, -ahead))
      case .ranking(.firstValue), .ranking(.nthValue): (usesFrame, needsAllBehind) = (true, !frame.startMoves)
      case .aggregate, .ranking(.lastValue): usesFrame = true
      case .ranking: return nil
      }
    }
    guard usesFrame else { return }
    if case .unboundedFollowing = frame.end { return nil }
    usesPeers = usesPeers || frame.mode != .rows || frame.exclusion != nil
    // Frames of keys are sought both ways, since months have different lengths.
    needsAllBehind = needsAllBehind || frame.key != nil || frame.exclusion != nil && !frame.startMoves
  }
}

extension WindowNode.Frame {
  var startMoves: Bool { if case .unboundedPreceding = start { false } else { true } }
  /// Whether it ends some way behind the current row.
  var endFollows: Bool { if case .following = end { true } else { false } }
}
