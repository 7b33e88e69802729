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

extension WindowNode {
  /// `dense_rank() OVER (ORDER BY …) <= 3`: a call whose value never falls, and the greatest that the filters may let through.
  func ceiling(under filters: [TypedExpression]) -> (item: Item, value: TypedExpression)? {
    guard partition.isEmpty else { return nil }
    for (sign, left, right) in filters.compactMap({ $0.comparison }) {
      for (sign, subject, value) in [(sign, left, right), (sign.flipped, right, left)]
      where [.equal, .less, .lessOrEqual].contains(sign) && value.isGivenInteger {
        if let item = items.first(where: { $0.slot == subject.columnSlot && neverFalls($0) }) { return (item, value) }
      }
    }
    return nil
  }

  private func neverFalls(_ item: Item) -> Bool {
    guard case .aggregate(let function) = item.call.function, case .count = function.shape else {
      return item.counting != nil
    }
    return !frame.startMoves && frame.key == nil && frame.exclusion == nil
  }
}

extension TypedExpression {
  /// Whether it is a whole number that can be had without an error, and is the same for all rows.
  fileprivate var isGivenInteger: Bool {
    guard [TypeID.int2, .int4, .int8].contains(type.id) else { return false }
    switch node {
    case .parameter: return true
    case .cast(let inner, _): return type.id == .int8 && type.domain == 0 && inner.isGivenInteger
    default: return constantValue != nil
    }
  }
}

extension WindowNode.Frame {
  var startMoves: Bool { if case .unboundedPreceding = start { false } else { true } }
  /// Whether it ends some way behind the current row.
  var endFollows: Bool { if case .following = end { true } else { false } }
}
