internal import Values

/// A comparison of a column with a constant, made without the evaluator: a report with a FILTER for each shop has dozens a row.
struct ColumnTest {
  private let slot: FrameSlot
  private let constant: Value
  private let isText: Bool
  /// `Intrinsic.Comparison.mask`.
  private let mask: UInt8

  /// - Parameter arena: keeps the constant.
  init?(_ condition: TypedExpression, _ arena: Arena) {
    guard case .call(let function, let sides) = condition.node, sides.count == 2,
      case .compare(let comparison, let operand)? = function.intrinsic, operand == .int || operand == .text,
      let slot = sides[0].withoutRelabel.columnSlot, let constant = sides[1].constantValue, !constant.isNull
    else { return nil }
    (self.slot, self.constant) = (slot, constant.value(in: arena))
    (isText, mask) = (operand == .text, comparison.mask)
  }

  @inline(__always)
  func holds(_ frame: Frame) -> Bool {
    let value = frame[slot]
    if value.isNull { return false }
    let order =
      isText
      ? value.bytes.compare(constant.bytes) : (value.int > constant.int ? 1 : 0) &- (value.int < constant.int ? 1 : 0)
    return mask &>> UInt8(truncatingIfNeeded: order &+ 1) & 1 == 1
  }
}
