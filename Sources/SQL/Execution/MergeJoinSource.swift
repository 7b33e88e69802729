internal import Syntax
internal import Values

// A join of two sides that come in the order of their keys. Rows come in that order too, the first of them at once.
//
// 1. A side moves when its next row is needed, and no sooner: until then it lends the values of the one at hand.
// 2. The right rows of one key, the group, are kept while they are joined with the first left row, for the others of that key.
// 3. Nulls and kept rows take the place of a side's values in the frame. It gets them back before it moves: a join below
//    writes the slots of its outer row only once.

/// One input, and the row at which it stands.
private final class MergeSide: EvaluatingSource {
  private let input: RowSource
  private let expressions: [CompiledExpression]
  private let values: ValueBuffer
  let slots: [FrameSlot]
  let keys: ValueBuffer
  @safe @exclusivity(unchecked) private var hasRow = false
  /// Whether the row at hand is done with.
  @safe @exclusivity(unchecked) var isSpent = true

  init(_ state: ExecutionState, _ input: RowSource, _ keys: [TypedExpression], _ slots: [FrameSlot]) throws(SQLError) {
    (self.input, self.slots) = (input, slots)
    expressions = try state.compile(keys)
    (self.keys, values) = (ValueBuffer(keys.count), ValueBuffer(slots.count))
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    (hasRow, isSpent) = (false, true)
    try input.open()
  }

  /// Stands at the first row that is not spent; false at the end.
  @inline(__always)
  func settle() throws(SQLError) -> Bool { isSpent ? try next() : hasRow }

  override func next() throws(SQLError) -> Bool {
    try tick()
    if hasRow { show() }
    (hasRow, isSpent) = (try input.next(), false)
    guard hasRow else { return false }
    for place in slots.indices { values[place] = frame[slots[place]] }
    arena.reset()
    unsafe try expressions.evaluate(frame, &context, into: keys)
    return true
  }

  /// Puts the row at hand into the frame.
  @inline(__always)
  func show() { for place in slots.indices { frame[slots[place]] = values[place] } }

  override func close() { input.close() }
}

/// A merge join; see the head of the file.
final class MergeJoinSource: EvaluatingSource {
  private enum Phase {
    /// For two rows with equal keys.
    case seeking
    /// The left row with those of the group.
    case pairing
    /// Whether the next left row has the group's key, too.
    case asking
    /// The group, of which a full join gives the rows without a partner.
    case leaving
  }
  private let kind: JoinKind
  private let left: MergeSide
  private let right: MergeSide
  private let orders: [KeyOrder]
  private let condition: CompiledExpression?
  private let group: KeptRows
  private let groupKeys: ValueBuffer
  private let keyArena = Arena(initialBytes: 256)
  @safe @exclusivity(unchecked) private var phase = Phase.seeking
  @safe @exclusivity(unchecked) private var position = 0
  @safe @exclusivity(unchecked) private var hasPartner = false
  /// The same for each row of the group, in a full join with a condition.
  @safe @exclusivity(unchecked) private var havePartners: [Bool] = []
  private let marksPartners: Bool

  init(_ state: ExecutionState, _ plan: MergeJoinPlan, _ left: RowSource, _ right: RowSource) throws(SQLError) {
    kind = plan.kind
    self.left = try MergeSide(state, left, plan.keys.map(\.left.expression), plan.leftSlots)
    self.right = try MergeSide(state, right, plan.keys.map(\.right.expression), plan.rightSlots)
    orders = plan.keys.map { KeyOrder($0.left) }
    condition = try plan.condition.map { (c) throws(SQLError) in try state.compile(condition: c) }
    marksPartners = plan.kind == .full && plan.condition != nil
    group = state.makeKeptRows(width: plan.rightSlots.count)
    groupKeys = ValueBuffer(plan.keys.count)
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    phase = .seeking
    try left.open()
    try right.open()
  }

  override func next() throws(SQLError) -> Bool {
    while true {
      switch phase {
      case .seeking:
        guard let order = try compareSides() else { return false }
        if order == 0, beginGroup() { continue }
        if order <= 0 ? passLeft() : passRight() { return true }
      case .pairing:
        if try pair() { return true }
      case .asking:
        left.isSpent = true
        (position, hasPartner) = (0, false)
        phase = try left.settle() && compare(left.keys, groupKeys) == 0 ? .pairing : .leaving
      case .leaving:
        if marksPartners, try nextLoneOfGroup() { return true }
        phase = .seeking
      }
    }
  }

  override func close() {
    left.close()
    right.close()
    group.removeAll()
    havePartners = []
  }

  // MARK: Seeking

  @inline(__always)
  private func compare(_ a: ValueBuffer, _ b: ValueBuffer) -> Int {
    for place in orders.indices {
      let result = orders[place].compare(a[place], b[place])
      if result != 0 { return result }
    }
    return 0
  }

  /// Negative where the left row comes first; nil where nothing more can come out.
  @inline(__always)
  private func compareSides() throws(SQLError) -> Int? {
    guard try left.settle() else { return if kind == .full, try right.settle() { 1 } else { nil } }
    guard try right.settle() else { return kind.givesLoneLeftRows ? -1 : nil }
    return compare(left.keys, right.keys)
  }

  /// For a row that has no partner: whether it comes out.
  private func passLeft() -> Bool {
    left.isSpent = true
    guard kind.givesLoneLeftRows else { return false }
    left.show()
    frame.setNull(right.slots)
    return true
  }

  private func passRight() -> Bool {
    right.isSpent = true
    guard kind == .full else { return false }
    right.show()
    frame.setNull(left.slots)
    return true
  }

  // MARK: The group

  /// False where the keys have a null, which equals nothing.
  private func beginGroup() -> Bool {
    keyArena.reset()
    for place in orders.indices {
      guard case let key = left.keys[place], !key.isNull else { return false }
      groupKeys[place] = key.copied(into: keyArena)
    }
    group.removeAll()
    if marksPartners { havePartners.removeAll(keepingCapacity: true) }
    (phase, position, hasPartner) = (.pairing, 0, false)
    return true
  }

  /// Goes on with the left row at hand; whether a row comes out.
  @inline(__always)
  private func pair() throws(SQLError) -> Bool {
    left.show()
    while try nextOfGroup() {
      if let condition {
        arena.reset()
        guard unsafe try condition.holds(frame, &context) else { continue }
      }
      hasPartner = true
      if marksPartners { havePartners[position - 1] = true }
      if kind == .semi || kind == .anti { phase = .asking }
      return kind != .anti
    }
    phase = .asking
    return !hasPartner && passLeft()
  }

  @inline(__always)
  private func nextOfGroup() throws(SQLError) -> Bool {
    if position < group.count {
      try showKept()
    } else {
      if position == 0 {
        right.show()
      } else {
        guard try right.settle(), compare(right.keys, groupKeys) == 0 else { return false }
      }
      right.isSpent = true
      try group.append(frame, right.slots)
      if marksPartners { havePartners.append(false) }
    }
    position &+= 1
    return true
  }

  private func showKept() throws(SQLError) {
    try tick()
    let values = try group.columns(position, from: 0, count: right.slots.count)
    for place in right.slots.indices { frame[right.slots[place]] = values[place] }
  }

  private func nextLoneOfGroup() throws(SQLError) -> Bool {
    guard let lone = havePartners[position...].firstIndex(of: false) else { return false }
    position = lone
    try showKept()
    position += 1
    frame.setNull(left.slots)
    return true
  }
}
