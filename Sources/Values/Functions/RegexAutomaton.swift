// The deterministic automaton of a regular expression, made as far as texts ask for it.
//
// A state is a set of the program's places, and what kind of character was read last. Assertions need the next character as
// well, so they are decided by the step over it: a step says whether the expression has matched *before* its character.
// Characters that the program cannot tell apart are of one class, and share their steps.
//
// Steps and classes that are known are read without a lock, by all threads; others are found under one, at the price of a step
// of the simulation. Nothing is forgotten: an automaton that would outgrow its bounds gives no answer, and `Regex` simulates.

internal import Platform
internal import Synchronization
internal import Syntax

/// `@unchecked Sendable`: the memory holds atomics, and is freed with the object.
@safe final class RegexAutomaton: @unchecked Sendable {
  enum Mode: UInt8 {
    /// From one place.
    case forwards
    case backwards
    /// A match may begin at any place.
    case searching
  }

  private struct State: Hashable {
    let mode: Mode
    let last: Regex.Neighbour
    let places: [Int32]
  }
  private struct Known {
    /// The address of each state's steps, and back.
    var rows: [State: UInt] = [:]
    var states: [UInt: State] = [:]
    /// By which of the program's places take them.
    var classes: [[Bool]: Int] = [:]
    var sizeBytes = 0
  }

  /// Of programs: a step that is not known takes time with their length.
  static let programLimit = 4000
  /// Class 0 is the end of the text.
  private static let classLimit = 64
  private static let recentCount = 128 + 1024
  private static let limitBytes = 1 << 20
  /// For all automata together.
  private static let sharedLimitBytes = 32 << 20
  private static let sharedBytes = Atomic(0)
  private static let isCrowded = Atomic(false)

  /// Whether the room of all has run out since this was asked last: then those that are only kept have to go.
  static func takeCrowding() -> Bool {
    isCrowded.load(ordering: .relaxed) && isCrowded.exchange(false, ordering: .relaxed)
  }

  /// A step is the address of a state's steps with these bits; 0 is not known.
  private static let hasMatched: UInt = 1
  /// No match can end behind the step, which has no address.
  private static let isLast: UInt = 2
  /// Nothing that began before the step goes on behind it.
  private static let isFresh: UInt = 4

  private let known = Mutex(Known())
  /// (scalar + 1) << 8 | class, at the scalar's `place`.
  private let recent: UnsafeMutablePointer<Atomic<UInt32>>
  /// By mode and kind of neighbour.
  private let starts: UnsafeMutablePointer<Atomic<UInt>>

  init?() {
    guard Self.take(4 * Self.recentCount) else { return nil }
    unsafe recent = .allocate(capacity: Self.recentCount)
    for index in 0..<Self.recentCount { unsafe (recent + index).initialize(to: Atomic(0)) }
    unsafe starts = Self.row()
  }

  deinit {
    known.withLock { known in
      for row in known.states.keys { unsafe UnsafeRawPointer(bitPattern: row)?.deallocate() }
      Self.sharedBytes.subtract(known.sizeBytes + 4 * Self.recentCount, ordering: .relaxed)
    }
    unsafe recent.deallocate()
    unsafe starts.deallocate()
  }

  private static func row() -> UnsafeMutablePointer<Atomic<UInt>> {
    let row = UnsafeMutablePointer<Atomic<UInt>>.allocate(capacity: classLimit)
    for index in 0..<classLimit { unsafe (row + index).initialize(to: Atomic(0)) }
    return unsafe row
  }

  /// ASCII stands among the letters of any script, and has places of its own.
  @inline(__always) private static func place(_ scalar: UInt32) -> Int {
    scalar < 128 ? Int(scalar) : 128 + Int(scalar & 1023)
  }

  private static func take(_ bytes: Int) -> Bool {
    if sharedBytes.add(bytes, ordering: .relaxed).newValue <= sharedLimitBytes { return true }
    sharedBytes.subtract(bytes, ordering: .relaxed)
    isCrowded.store(true, ordering: .relaxed)
    return false
  }

  // MARK: Running

  /// Reads from `start` towards `end`, and tells the places up to which the expression matches until `found` says true.
  ///
  /// - Returns: where it stopped reading, and of a search a place before which no match begins; nil if it cannot go on, which
  ///   may be after it has told of places.
  @inline(__always)
  func run(
    _ regex: Regex, _ mode: Mode, _ text: Bytes, from start: Int, to end: Int, _ meter: inout StopMeter,
    _ found: (Int) -> Bool
  ) throws(SQLError) -> (stop: Int, earliest: Int)? {
    let isBackwards = mode == .backwards
    let last = isBackwards ? Regex.Neighbour(text, after: start) : Regex.Neighbour(text, before: start)
    var row = unsafe starts[Int(mode.rawValue) * 4 + Int(last.rawValue)].load(ordering: .acquiring)
    if row == 0 { row = begin(mode, last) }
    var (at, earliest) = (start, start)
    while let steps = unsafe UnsafePointer<Atomic<UInt>>(bitPattern: row) {
      var (scalar, next, kind) = (UInt32(0), at, 0)
      if isBackwards ? at > 0 : at < text.count {
        (scalar, next) = isBackwards ? text.scalar(before: at) : text.scalar(at: at)
        let entry = unsafe recent[Self.place(scalar)].load(ordering: .relaxed)
        kind = entry >> 8 == scalar &+ 1 ? Int(entry & 0xff) : try classify(scalar, regex, &meter)
        if kind == 0 { return nil }
      }
      var step = unsafe steps[kind].load(ordering: .acquiring)
      if step == 0 { step = try learn(row, kind, scalar, regex, &meter) }
      if step & Self.hasMatched != 0, found(at) { return (at, earliest) }
      if step == 0 { return nil }
      if step & Self.isLast != 0 || (isBackwards ? next < end : next > end) { return (at, earliest) }
      try meter.spend()
      if step & Self.isFresh != 0 { earliest = next }
      (row, at) = (step & ~(Self.hasMatched | Self.isFresh), next)
    }
    return nil
  }

  // MARK: Learning

  @inline(never)
  private func begin(_ mode: Mode, _ last: Regex.Neighbour) -> UInt {
    let row = known.withLock { Self.row(State(mode: mode, last: last, places: [0]), &$0) }
    unsafe starts[Int(mode.rawValue) * 4 + Int(last.rawValue)].store(row, ordering: .releasing)
    return row
  }

  /// 0 where there is no room for the state.
  private static func row(_ state: State, _ known: inout Known) -> UInt {
    if let row = known.rows[state] { return row }
    let size = 8 * classLimit + 4 * state.places.count + 160
    guard known.sizeBytes + size <= limitBytes, take(size) else { return 0 }
    known.sizeBytes += size
    let row = unsafe UInt(bitPattern: row())
    known.rows[state] = row
    known.states[row] = state
    return row
  }

  /// 0 where there is no room for the class.
  @inline(never)
  private func classify(_ scalar: UInt32, _ regex: Regex, _ meter: inout StopMeter) throws(SQLError) -> Int {
    try meter.spend(4 * regex.program.count)
    var marks = [Regex.isWord(scalar), scalar == 10]
    marks.reserveCapacity(regex.program.count + 2)
    for place in regex.program.indices { marks.append(regex.takes(scalar, at: place)) }
    let kind = known.withLock { known in
      if let kind = known.classes[marks] { return kind }
      guard known.classes.count + 1 < Self.classLimit, Self.take(marks.count) else { return 0 }
      known.sizeBytes += marks.count
      let kind = known.classes.count + 1
      known.classes[marks] = kind
      return kind
    }
    unsafe recent[Self.place(scalar)].store((scalar + 1) << 8 | UInt32(kind), ordering: .relaxed)
    return kind
  }

  /// The step from a state over a character of a class; 0 where there is no room for where it leads.
  @inline(never)
  private func learn(
    _ row: UInt, _ kind: Int, _ scalar: UInt32, _ regex: Regex, _ meter: inout StopMeter
  ) throws(SQLError) -> UInt {
    try meter.spend(4 * regex.program.count)
    guard let state = known.withLock({ $0.states[row] }) else { return 0 }
    let next = kind == 0 ? .edge : Regex.Neighbour(scalar)
    let (before, after) = state.mode == .backwards ? (next, state.last) : (state.last, next)
    var step: UInt = 0
    var places: [Int32] = state.mode == .searching && kind != 0 ? [0] : []
    var isSeen = [Bool](repeating: false, count: regex.program.count)
    var pending = state.places.map { Int($0) }
    while let place = pending.popLast() {
      if isSeen[place] { continue }
      isSeen[place] = true
      switch regex.program[place] {
      case .jump(let target): pending.append(target)
      case .split(let first, let second): pending += [first, second]
      case .save: pending.append(place + 1)
      case .assertion(let assertion): if regex.holds(assertion, before, after) { pending.append(place + 1) }
      case .match: step = Self.hasMatched
      default: if kind != 0, regex.takes(scalar, at: place) { places.append(Int32(place + 1)) }
      }
    }
    if places.isEmpty {
      step |= Self.isLast
    } else {
      let following = State(mode: state.mode, last: next, places: places.sorted())
      let target = known.withLock { Self.row(following, &$0) }
      guard target != 0 else { return 0 }
      step |= target | (places == [0] ? Self.isFresh : 0)
    }
    unsafe UnsafePointer<Atomic<UInt>>(bitPattern: row)?[kind].store(step, ordering: .releasing)
    return step
  }
}

extension Bytes {
  /// The character that begins at a place before the end, and where the next one does. Of bytes that are no UTF-8, something.
  @inline(__always) func scalar(at: Int) -> (value: UInt32, next: Int) {
    let lead = self[at]
    if lead < 0x80 { return (UInt32(lead), at &+ 1) }
    let length = Swift.min(TextScan.characterLength(lead), count - at)
    var value = UInt32(lead) & (length == 2 ? 0x1f : length == 3 ? 0x0f : 0x07)
    for offset in 1..<length { value = value << 6 | UInt32(self[at + offset] & 0x3f) }
    return (value, at + length)
  }

  /// The character that ends at a place behind the start, and where it begins.
  @inline(__always) func scalar(before end: Int) -> (value: UInt32, start: Int) {
    var start = end - 1
    while self[start] & 0xc0 == 0x80, start > 0, end - start < 4 { start -= 1 }
    return (scalar(at: start).value, start)
  }
}
