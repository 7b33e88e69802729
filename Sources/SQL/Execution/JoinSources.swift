internal import Platform
internal import Syntax
internal import Values

/// A join that opens its inner side for every outer row: index lookups, LATERAL, and conditions that nothing else can use.
final class NestedLoopSource: EvaluatingSource {
  private let kind: JoinKind
  private let outer: RowSource
  private let inner: RowSource
  private let condition: CompiledExpression?
  private let innerSlots: [FrameSlot]
  /// Whether it may end before its outer side does.
  private let maySpareRows: Bool
  /// The inner rows of one outer row.
  private let round: Round
  private var hasOuter = false
  private var matched = false

  init(
    _ state: ExecutionState, _ kind: JoinKind, _ outer: RowSource, _ inner: RowSource, _ condition: TypedExpression?,
    _ innerSlots: [FrameSlot], maySpareRows: Bool
  ) throws(SQLError) {
    self.kind = kind
    self.maySpareRows = maySpareRows
    self.outer = outer
    self.inner = inner
    let round = Round(over: SlotSet(innerSlots))
    self.round = round
    self.condition = try condition.map { (c) throws(SQLError) in try state.compile(condition: c, round: round) }
    self.innerSlots = innerSlots
    super.init(state)
  }
  override func open() throws(SQLError) {
    refresh()
    hasOuter = false
    inner.renew()
    try outer.open()
  }
  override func next() throws(SQLError) -> Bool {
    while true {
      if !hasOuter {
        guard try outer.next() else { return false }
        hasOuter = true
        matched = false
        round.begin()
        try inner.open()
      }
      try tick()
      while try inner.next() {
        try tick()
        if let condition = unsafe condition.uncounted {
          arena.reset()
          guard unsafe try condition.holds(frame, &context) else { continue }
        }
        matched = true
        switch kind {
        case .anti: break
        case .semi:
          hasOuter = false
          return true
        default: return true
        }
        break
      }
      hasOuter = false
      guard !matched else { continue }
      if kind == .left || kind == .anti {
        if kind == .left { frame.setNull(innerSlots) }
        return true
      }
      if maySpareRows, inner.staysEmpty { return false }
    }
  }
  override func close() {
    outer.close()
    inner.close()
  }
}
