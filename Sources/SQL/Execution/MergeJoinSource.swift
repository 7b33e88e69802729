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
  private let slots: [FrameSlot]
  private let expressions: [CompiledExpression]
  /// Where the keys lie, if all are columns.
  private let keySlots: [FrameSlot]
  /// Owns `keys` and `values`, which are passed around without being counted.
  private let memory: (keys: ValueBuffer, values: ValueBuffer)
  let keys: Frame
  private let values: Frame
  @safe @exclusivity(unchecked) private var hasRow = false
  /// Whether the row at hand is done with.
  @safe @exclusivity(unchecked) var isSpent = true

  init(_ state: ExecutionState, _ input: RowSource, _ keys: [TypedExpression], _ slots: [FrameSlot]) throws(SQLError) {
    (self.input, self.slots) = (input, slots)
    expressions = try state.compile(keys)
    keySlots = keys.allSatisfy(\.isColumn) ? keys.compactMap(\.columnSlot) : []
    memory = (ValueBuffer(keys.count), ValueBuffer(slots.count))
    (self.keys, values) = (memory.keys.frame, memory.values.frame)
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
    for place in keySlots.indices { keys[place] = frame[keySlots[place]] }
    if keySlots.isEmpty {
      arena.reset()
      unsafe try expressions.evaluate(frame, &context, into: memory.keys)
    }
    return true
  }

  /// Puts the row at hand into the frame.
  @inline(__always)
  func show() { for place in slots.indices { frame[slots[place]] = values[place] } }

  func showNulls() { frame.setNull(slots) }

  override func close() { input.close() }
}

/// The right rows of one key. Mostly there is one, which is kept apart.
private final class MergeGroup {
  private let slots: [FrameSlot]
  private let keyCount: Int
  private let memory: ValueBuffer
  /// The keys, and behind them the first row.
  let head: Frame
  private let arena = Arena(initialBytes: 256)
  private let others: KeptRows
  @safe @exclusivity(unchecked) private(set) var count = 0

  init(_ state: ExecutionState, keyCount: Int, _ slots: [FrameSlot]) {
    (self.keyCount, self.slots) = (keyCount, slots)
    memory = ValueBuffer(keyCount + slots.count)
    head = memory.frame
    others = state.makeKeptRows(width: slots.count)
  }

  @inline(__always)
  func removeAll() {
    if count > 1 { others.removeAll() }
    count = 0
    arena.reset()
  }

  /// False where the keys have a null, which equals nothing.
  func begin(_ keys: Frame) -> Bool {
    removeAll()
    for place in 0..<keyCount {
      guard !keys[place].isNull else { return false }
      head[place] = keys[place].copied(into: arena)
    }
    return true
  }

  func append(_ frame: Frame) throws(SQLError) {
    count &+= 1
    guard count == 1 else { return try others.append(frame, slots) }
    for place in slots.indices { head[keyCount &+ place] = frame[slots[place]].copied(into: arena) }
  }

  @inline(__always)
  func show(_ row: Int, in frame: Frame) throws(SQLError) {
    guard row == 0 else { return try showOther(row - 1, in: frame) }
    for place in slots.indices { frame[slots[place]] = head[keyCount &+ place] }
  }

  @inline(never)
  private func showOther(_ row: Int, in frame: Frame) throws(SQLError) {
    let values = try others.columns(row, from: 0, count: slots.count)
    for place in slots.indices { frame[slots[place]] = values[place] }
  }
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
  private let isOneInteger: Bool
  private let group: MergeGroup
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
    isOneInteger = orders.count == 1 && orders[0].order.kind == .int && !orders[0].descending
    group = MergeGroup(state, keyCount: plan.keys.count, plan.rightSlots)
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
        phase = try left.settle() && compare(left.keys, group.head) == 0 ? .pairing : .leaving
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
  private func compare(_ a: Frame, _ b: Frame) -> Int {
    guard isOneInteger, !a[0].isNull, !b[0].isNull else { return compareEach(a, b) }
    return a[0].int < b[0].int ? -1 : a[0].int == b[0].int ? 0 : 1
  }

  @inline(never)
  private func compareEach(_ a: Frame, _ b: Frame) -> Int {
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
    right.showNulls()
    return true
  }

  private func passRight() -> Bool {
    right.isSpent = true
    guard kind == .full else { return false }
    right.show()
    left.showNulls()
    return true
  }

  // MARK: The group

  private func beginGroup() -> Bool {
    guard group.begin(left.keys) else { return false }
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
      try tick()
      try group.show(position, in: frame)
    } else {
      if position == 0 {
        right.show()
      } else {
        guard try right.settle(), compare(right.keys, group.head) == 0 else { return false }
      }
      right.isSpent = true
      try group.append(frame)
      if marksPartners { havePartners.append(false) }
    }
    position &+= 1
    return true
  }

  private func nextLoneOfGroup() throws(SQLError) -> Bool {
    guard let lone = havePartners[position...].firstIndex(of: false) else { return false }
    try group.show(lone, in: frame)
    position = lone + 1
    left.showNulls()
    return true
  }
}
