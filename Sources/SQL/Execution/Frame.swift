// The statement's frame: one value for each slot (see LogicalPlan). This file is where executing touches the frame's
// memory; slots come from the planner and are below the frame's size.

internal import Platform
internal import Storage
internal import Syntax
internal import Values

/// The values of all slots of a running statement.
@safe
struct Frame {
  let base: UnsafeMutablePointer<Value>

  @unsafe init(_ base: UnsafeMutablePointer<Value>) { unsafe self.base = base }

  subscript(_ slot: FrameSlot) -> Value {
    @inline(__always) get { unsafe base[slot] }
    @inline(__always) nonmutating set { unsafe base[slot] = newValue }
  }
  /// The frame as the row of expressions over slots.
  @unsafe var row: UnsafePointer<Value> { unsafe UnsafePointer(base) }

  @inline(__always)
  func setNull(_ slots: [FrameSlot]) { for slot in slots { self[slot] = .sqlNull } }
}

extension CompiledExpression {
  /// The value over the frame.
  @inline(__always)
  func value(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    unsafe try evaluate(row: frame.row, &context)
  }
  /// Whether the condition holds over the frame.
  @inline(__always)
  func holds(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    unsafe try matches(row: frame.row, &context)
  }
}

extension Uncounted<CompiledExpression> {
  @inline(__always)
  func value(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    unsafe try use { (expression) throws(SQLError) in
      if let column = expression.column { frame[column] } else { try expression.value(frame, &context) }
    }
  }
  @inline(__always)
  func holds(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    unsafe try use { (expression) throws(SQLError) in try expression.holds(frame, &context) }
  }
}

extension [CompiledExpression] {
  /// The value of one of them, which is not counted: the list must be a property's.
  @unsafe @inline(__always)
  func value(_ place: Int, _ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    unsafe try Uncounted(self[place]).value(frame, &context)
  }

  /// Their values over the frame, each at its place. A loop in the caller would count its properties for each of them. As it
  /// is a call, any list lives to its end.
  @inline(never)
  func evaluate(_ frame: Frame, _ context: inout EvaluationContext, into values: ValueBuffer) throws(SQLError) {
    for place in indices { values[place] = unsafe try value(place, frame, &context) }
  }
}

/// A fixed number of values side by side, owned.
@safe
final class ValueBuffer {
  let count: Int
  let base: UnsafeMutablePointer<Value>

  init(_ count: Int) {
    self.count = count
    unsafe base = .allocate(capacity: max(count, 1))
    unsafe base.initialize(repeating: .null, count: max(count, 1))
  }
  deinit { unsafe base.deallocate() }

  subscript(_ index: Int) -> Value {
    @inline(__always) get {
      precondition(index >= 0 && index < count)
      return unsafe base[index]
    }
    @inline(__always) set {
      precondition(index >= 0 && index < count)
      unsafe base[index] = newValue
    }
  }
  @unsafe var pointer: UnsafePointer<Value> { unsafe UnsafePointer(base) }
  @unsafe var buffer: UnsafeBufferPointer<Value> { unsafe UnsafeBufferPointer(start: base, count: count) }
  var frame: Frame { unsafe Frame(base) }
  var arguments: Arguments { unsafe Arguments(pointer, count: count) }
}

/// Rows that are kept: `width` values each, their bytes copied.
@safe
final class RowStore {
  let width: Int
  private(set) var count = 0
  private var capacity = 0
  private var base: UnsafeMutablePointer<Value>
  private let arena = Arena(initialBytes: 1024)
  /// Bytes that the store may take; beyond it `outOfMemory`.
  var limitBytes: Int

  init(width: Int, limitBytes: Int) {
    self.width = max(width, 1)
    self.limitBytes = limitBytes
    capacity = 16
    unsafe base = .allocate(capacity: 16 * self.width)
  }
  deinit { unsafe base.deallocate() }

  var sizeBytes: Int { capacity * width * MemoryLayout<Value>.stride + arena.reservedBytes }
  /// Memory that rows and their bytes take.
  var usedBytes: Int { count * width * MemoryLayout<Value>.stride + arena.reservedBytes }
  /// Whether rows are to go to a file: there are too many, or the process needs the memory for others.
  var isOverLimit: Bool { RowStore.isTooMuch(usedBytes, limitBytes) }

  @inline(__always)
  static func isTooMuch(_ usedBytes: Int, _ limitBytes: Int) -> Bool {
    usedBytes > limitBytes || usedBytes > leastLimitBytes && ProcessMemory.isTight
  }
  /// So much is kept in any case.
  private static let leastLimitBytes = 4 << 20

  func removeAll() {
    count = 0
    arena.reset()
    if !longValues.isEmpty { longValues = [] }
    nextCheckBytes = Self.checkStepBytes
  }

  /// Whether limits are to be looked at: every 256 rows, and at every MiB for those that are long.
  @inline(__always)
  var isCheckDue: Bool { count & 0xff == 0 || hasGrown }
  /// True once for every MiB of the rows' bytes.
  @inline(__always)
  var hasGrown: Bool { arena.reservedBytes >= nextCheckBytes && noteGrowth() }

  private func noteGrowth() -> Bool {
    nextCheckBytes = arena.reservedBytes + Self.checkStepBytes
    return true
  }
  private var nextCheckBytes = RowStore.checkStepBytes
  private static let checkStepBytes = 1 << 20

  /// Adds a row of nulls and returns its index.
  @inline(__always)
  func addRow() -> Int {
    if count == capacity { grow() }
    count &+= 1
    return count &- 1
  }

  /// Takes back the row that was added last.
  func dropLast() { count -= 1 }

  private func grow() {
    let wider = UnsafeMutablePointer<Value>.allocate(capacity: capacity * 2 * width)
    unsafe wider.update(from: base, count: count * width)
    unsafe base.deallocate()
    unsafe base = wider
    capacity *= 2
  }

  /// Long values that rows have, by a hash of some of their bytes. A join gives a document once for each of its partners, and a
  /// function once for each of its elements: they share one copy.
  private var longValues: [Value] = []
  private static let leastSharedBytes = 1024

  @inline(__always)
  private func kept(_ value: Value) -> Value {
    value.bytes.count < Self.leastSharedBytes ? value.copied(into: arena) : shared(value)
  }

  @inline(never)
  private func shared(_ value: Value) -> Value {
    guard count > 4 else { return value.copied(into: arena) }
    if longValues.isEmpty { longValues = Array(repeating: .null, count: 256) }
    let bytes = value.bytes
    var hash = ValueOrder.hash(bytes.prefix(32)) &+ UInt64(bytes.count)
    for quarter in 1...4 { hash = ValueOrder.mix(hash ^ bytes.load(bytes.count * quarter / 4 - 8, as: UInt64.self)) }
    // Two places for each hash: two values that come in turns must not push each other out.
    let place = Int(hash % UInt64(longValues.count)) & ~1
    for known in place...place + 1 where longValues[known].isIdentical(to: value) { return longValues[known] }
    (longValues[place + 1], longValues[place]) = (longValues[place], value.copied(into: arena))
    return longValues[place]
  }

  /// All rows, one after another; until one is added.
  @unsafe var values: UnsafePointer<Value> { unsafe UnsafePointer(base) }

  /// Sorted rows lie all over: asks the memory for one that is read soon, and for the bytes of one that is read sooner.
  @inline(__always)
  func lookAhead(from place: Int, in order: @autoclosure () -> [Int32]) {
    // A list that was passed would be counted.
    guard order().count > 4096, place &+ 16 < order().count else { return }
    let (far, near) = unsafe (base + Int(order()[place &+ 16]) &* width, base + Int(order()[place &+ 8]) &* width)
    unsafe prefetch(address: far)
    unsafe prefetch(address: far + (min(width, 4) &- 1))
    for column in 0..<min(width, 4) where unsafe near[column].kind == .bytes {
      return unsafe prefetch(address: near[column].bytes.start)
    }
  }

  /// Column `column` of row `row`.
  @inline(__always)
  func value(_ row: Int, _ column: Int) -> Value {
    precondition(row < count && column < width)
    return unsafe base[row &* width &+ column]
  }
  /// Stores a copy.
  @inline(__always)
  func set(_ row: Int, _ column: Int, _ value: Value) {
    precondition(row < count && column < width)
    unsafe base[row &* width &+ column] = kept(value)
  }
  @inline(__always)
  func append(_ frame: Frame, _ slots: [FrameSlot]) {
    let row = addRow()
    var target = unsafe base + row &* width
    for slot in slots {
      unsafe target.pointee = kept(frame[slot])
      unsafe target += 1
    }
  }
  /// Columns that are missing are null.
  @unsafe @inline(__always)
  func append(_ values: UnsafeBufferPointer<Value>) {
    let row = addRow()
    for column in 0..<width { set(row, column, column < values.count ? unsafe values[column] : .null) }
  }
  /// Puts the columns from `first` on back into `slots`.
  @inline(__always)
  func load(_ row: Int, _ frame: Frame, _ slots: [FrameSlot], from first: Int = 0) {
    precondition(row < count && first + slots.count <= width)
    var source = unsafe base + (row &* width &+ first)
    for slot in slots {
      frame[slot] = unsafe source.pointee
      unsafe source += 1
    }
  }
  /// The row as arguments of a function.
  @inline(__always)
  func arguments(_ row: Int, from first: Int, count n: Int) -> Arguments {
    precondition(row < count && first + n <= width)
    return unsafe Arguments(UnsafePointer(base + (row &* width &+ first)), count: n)
  }
}
