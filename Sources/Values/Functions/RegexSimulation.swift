// Runs the program of a regular expression: all its states at once, or, where it has references, one way after the other.

internal import Platform
internal import Syntax

extension Regex {
  /// As `reach`.
  func simulate(
    _ text: Bytes, _ range: Range<Int>, backwards: Bool, _ meter: inout StopMeter, _ found: (Int) -> Bool
  ) throws(SQLError) {
    var current = StateList(program.count)
    var next = StateList(program.count)
    var at = backwards ? range.upperBound : range.lowerBound
    try add(0, start: 0, at, text, &current, &meter)
    while !current.isEmpty {
      try meter.spend(current.count)
      if current.contains(program.count - 1), found(at) { return }
      guard backwards ? at > range.lowerBound : at < range.upperBound else { return }
      let (scalar, following): (UInt32, Int) = backwards ? text.scalar(before: at) : text.scalar(at: at)
      guard following >= range.lowerBound, following <= range.upperBound else { return }
      for index in 0..<current.count where takes(scalar, at: current[index].state) {
        try add(current[index].state + 1, start: 0, following, text, &next, &meter)
      }
      swap(&current, &next)
      next.removeAll()
      at = following
    }
  }

  /// The leftmost match, longest or shortest as preferred; with `anyEnd` the first that is noticed.
  func simulate(
    _ text: Bytes, from: Int, anyEnd: Bool, _ meter: inout StopMeter
  ) throws(SQLError) -> Range<Int>? {
    var current = StateList(program.count)
    var next = StateList(program.count)
    // Leftmost first: one start at a time would be quadratic, so each state carries its start and earlier starts win.
    var best: Range<Int>? = nil
    var at = from
    while true {
      if best == nil, !isAnchored || at == from {
        if let firstScalar, current.isEmpty {
          // Nothing alive: skip to where a match can begin.
          while at < text.count, case let (scalar, following) = text.scalar(at: at), scalar != firstScalar {
            at = following
          }
        }
        try add(0, start: at, at, text, &current, &meter)
      }
      if current.isEmpty { break }
      try meter.spend(current.count)
      let character = at < text.count ? text.scalar(at: at) : nil
      for index in 0..<current.count {
        let (state, start) = current[index]
        if let best, start > best.lowerBound { continue }
        if state == program.count - 1 {
          if anyEnd { return start..<at }
          if best?.lowerBound != start || !prefersShortest { best = start..<at }
        } else if let character, takes(character.value, at: state) {
          try add(state + 1, start: start, character.next, text, &next, &meter)
        }
      }
      swap(&current, &next)
      next.removeAll()
      guard let character else { break }
      at = character.next
      if best != nil, current.isEmpty { break }
    }
    return best
  }

  /// The states reachable without reading, from `state`.
  private func add(
    _ state: Int, start: Int, _ at: Int, _ text: Bytes, _ list: inout StateList, _ meter: inout StopMeter
  ) throws(SQLError) {
    list.pending.append(state)
    while let s = list.pending.popLast() {
      guard list.insert(s, start) else { continue }
      switch program[s] {
      case .jump(let target): list.pending.append(target)
      case .split(let first, let second):
        list.pending.append(second)
        list.pending.append(first)
      case .save: list.pending.append(s + 1)
      case .assertion(let assertion): if holds(assertion, at, text) { list.pending.append(s + 1) }
      case .look(let index, let ahead, let negated):
        if try looks[index].looksLike(text, at, ahead: ahead, &meter) != negated { list.pending.append(s + 1) }
      default: break
      }
    }
  }

  /// Lookaround: whether the expression matches from here, or up to here, for which its program reads backwards.
  private func looksLike(_ text: Bytes, _ at: Int, ahead: Bool, _ meter: inout StopMeter) throws(SQLError) -> Bool {
    var isFound = false
    try meter.spend(16)
    try reach(text, ahead ? at..<text.count : 0..<at, backwards: !ahead, &meter) { _ in
      isFound = true
      return true
    }
    return isFound
  }

  private func holds(_ assertion: Assertion, _ at: Int, _ text: Bytes) -> Bool {
    holds(assertion, Neighbour(text, before: at), Neighbour(text, after: at))
  }

  /// The first match of an expression with references.
  func backtrack(_ text: Bytes, from: Int, _ meter: inout StopMeter) throws(SQLError) -> Match? {
    var start = from
    var search = Backtracker(self, text)
    while true {
      if let bounds = try search.run(from: start, &meter) { return Match(range: bounds[0]..<bounds[1], bounds: bounds) }
      guard start < text.count, !isAnchored else { return nil }
      start = text.scalar(at: start).next
    }
  }

  /// A set of states with the earliest start that reached each, in order of arrival.
  private struct StateList {
    private var entries: [(state: Int, start: Int)] = []
    private var position: [Int32]
    /// States that `add` has still to look at: here, so that it takes no memory of its own.
    var pending: [Int] = []
    init(_ size: Int) {
      position = [Int32](repeating: -1, count: size)
      entries.reserveCapacity(min(size, 32))
      pending.reserveCapacity(8)
    }
    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    func contains(_ state: Int) -> Bool { position[state] >= 0 }
    subscript(_ index: Int) -> (state: Int, start: Int) { entries[index] }
    mutating func insert(_ state: Int, _ start: Int) -> Bool {
      let known = Int(position[state])
      if known >= 0 {
        // A state that a later start reached first is taken over, and what follows from it is walked again.
        guard start < entries[known].start else { return false }
        entries[known].start = start
        return true
      }
      position[state] = Int32(entries.count)
      entries.append((state, start))
      return true
    }
    mutating func removeAll() {
      for entry in entries { position[entry.state] = -1 }
      entries.removeAll(keepingCapacity: true)
    }
  }

  /// Finds matches of expressions with references: depth first in order of preference.
  private struct Backtracker {
    let regex: Regex
    let text: Bytes
    /// A run leaves both as it has found them.
    private var bounds: [Int]
    private var stack: [Task] = []

    init(_ regex: Regex, _ text: Bytes) {
      self.regex = regex
      self.text = text
      bounds = [Int](repeating: -1, count: 2 * (regex.groupCount + 1) + regex.markCount)
    }

    enum Task {
      case visit(Int, Int)
      case restore(Int, Int)
    }

    mutating func run(from start: Int, _ meter: inout StopMeter) throws(SQLError) -> [Int]? {
      var (steps, best) = (0, nil as [Int]?)
      stack.append(.visit(0, start))
      while let task = stack.popLast() {
        switch task {
        case .restore(let slot, let value): bounds[slot] = value
        case .visit(let firstState, let firstAt):
          var (state, at) = (firstState, firstAt)
          walk: while true {
            steps += 1
            try meter.spend()
            guard steps < Regex.stepLimit else { throw Regex.tooComplex() }
            switch regex.program[state] {
            case .scalar, .set:
              guard at < text.count, case let (scalar, next) = text.scalar(at: at), regex.takes(scalar, at: state)
              else {
                break walk
              }
              (state, at) = (state + 1, next)
            case .jump(let target): state = target
            case .again(let target, let mark): state = at > bounds[mark] ? target : state + 1
            case .split(let first, let second):
              stack.append(.visit(second, at))
              state = first
            case .save(let slot):
              stack.append(.restore(slot, bounds[slot]))
              bounds[slot] = at
              state += 1
            case .assertion(let assertion):
              guard regex.holds(assertion, at, text) else { break walk }
              state += 1
            case .look(let index, let ahead, let negated):
              guard try regex.looks[index].looksLike(text, at, ahead: ahead, &meter) != negated else { break walk }
              state += 1
            case .reference(let index):
              var low = bounds[2 * index]
              let high = bounds[2 * index + 1]
              guard low >= 0, high >= low else { break walk }
              try meter.spend(high - low)
              while low < high {
                guard at < text.count else { break walk }
                let (x, y) = (text.scalar(at: low), text.scalar(at: at))
                guard x.value == y.value || (regex.foldsCase && Regex.caseVariants(x.value).contains(y.value)) else {
                  break walk
                }
                (low, at) = (x.next, y.next)
              }
              state += 1
            case .match:
              var found = Array(bounds.prefix(2 * (regex.groupCount + 1)))
              found[0] = start
              found[1] = at
              if best == nil || (regex.prefersShortest ? at < best![1] : at > best![1]) {
                best = found
              }
              break walk
            }
          }
        }
      }
      return best
    }
  }
}
