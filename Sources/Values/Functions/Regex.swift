// Regular expressions: PostgreSQL's advanced ones (ARE), over Unicode scalars.
//
// A pattern becomes a Thompson automaton. Finding is a simulation of all its states at once (`RegexSimulation.swift`), whose
// steps are remembered where they can be (`RegexAutomaton.swift`). Places in a text are those of its bytes. Time is at most
// (states · characters) whatever the pattern: no input can make it explode. Of the matches that begin leftmost the longest
// is taken (or the shortest, when the expression prefers that: when its first quantifier is a lazy one), as POSIX says.
// Sub-matches are then found within the match's bounds (`RegexCaptures.swift`).
// Back-references need plain backtracking; it is bounded by a number of steps and fails with an error beyond.
//
// Syntax: . [a-z] [^…] [[:alpha:]] ( ) (?: ) (?= ) (?! ) (?<= ) (?<! ) | * + ? {m,n} each with ? for lazy, ^ $,
// \A \Z \m \M \y \Y, \d \w \s \D \W \S, \n \t \r \f \v \a \e \b(ackspace in brackets) \xhh \uhhhh \Uhhhhhhhh, \1…\9,
// (?flags) and ***: or ***= at the start; flags i c n p w s x q m b(refused) e(refused).

internal import Platform
internal import Synchronization
internal import Syntax

final class Regex: Sendable {
  indirect enum Node: Sendable {
    case empty
    case set(CharacterSet)
    case concatenation([Node])
    case alternation([Node])
    /// `lazy` nil: as the repeated expression prefers, which is what {m} says.
    case repetition(Node, low: Int, high: Int?, lazy: Bool?)
    case group(Node, index: Int)
    case assertion(Assertion)
    case look(Node, ahead: Bool, negated: Bool)
    case reference(Int)
  }
  enum Assertion: Sendable {
    case lineStart, lineEnd, textStart, textEnd, wordStart, wordEnd, wordBoundary, notWordBoundary
  }

  struct CharacterSet: Sendable {
    var ranges: [ClosedRange<UInt32>] = []
    var classes: [(UInt8, Bool)] = []
    var isNegated = false
    var foldsCase = false
    var excludesNewline = false

    /// The one character that it has, but for case.
    var literal: UnicodeScalar? {
      ranges.count == 1 && ranges[0].count == 1 && classes.isEmpty && !isNegated
        ? UnicodeScalar(ranges[0].lowerBound) : nil
    }

    func contains(_ scalar: UInt32) -> Bool {
      if excludesNewline, scalar == 10 { return false }
      if base(scalar) { return !isNegated }
      if foldsCase {
        for other in Regex.caseVariants(scalar) where base(other) { return !isNegated }
      }
      return isNegated
    }
    private func base(_ scalar: UInt32) -> Bool {
      for range in ranges where range.contains(scalar) { return true }
      for (kind, negated) in classes where Regex.isInClass(scalar, kind) != negated { return true }
      return false
    }
  }

  enum Instruction: Sendable {
    case scalar(UInt32)
    case set(Int)
    case jump(Int)
    /// The first is preferred.
    case split(Int, Int)
    case save(Int)
    case assertion(Assertion)
    case look(Int, ahead: Bool, negated: Bool)
    case reference(Int)
    /// Back to the beginning of a loop if its last round took any characters, since a place was saved before it.
    case again(Int, since: Int)
    case match
  }

  let program: [Instruction]
  let sets: [CharacterSet]
  /// The programs of lookaround; those that look behind read backwards.
  let looks: [Regex]
  let groupCount: Int
  /// How many loops save where their rounds begin.
  let markCount: Int
  let prefersShortest: Bool
  let hasReferences: Bool
  let newlineSensitive: Bool
  let foldsCase: Bool
  /// Finds groups; nil if there are none, or references to them.
  private let captures: RegexCaptures?
  /// When the pattern begins with a literal scalar, where a match can begin.
  let firstScalar: UInt32?
  /// Whether a match can begin only where the text does.
  let isAnchored: Bool
  /// Lookaround and references ask for more than a set of places can remember.
  private let isRegular: Bool
  private let madeAutomaton = AtomicLazyReference<RegexAutomaton>()
  /// How much text there was before the automaton, which does not pay for a pattern that meets one short text.
  private let warmth = Atomic(0)

  static let stateLimit = 50_000
  static let stepLimit = 20_000_000

  static func invalid(_ reason: String) -> SQLError {
    SQLError(.invalidRegularExpression, "invalid regular expression: \(reason)")
  }
  static func tooComplex() -> SQLError {
    SQLError(
      .invalidRegularExpression, "invalid regular expression: regular expression is too complex",
      hint: "Use smaller repetition counts.")
  }

  convenience init(_ pattern: String, flags: RegexFlags) throws(SQLError) {
    var parser = RegexParser(pattern, flags: flags)
    let node = try parser.parse()
    try self.init(
      node, groups: parser.groupCount, flags: parser.flags, hasReferences: parser.hasReferences)
  }

  init(_ node: Node, groups: Int, flags: RegexFlags, hasReferences: Bool) throws(SQLError) {
    var builder = Builder(flags: flags, marks: hasReferences ? 2 * (groups + 1) : nil)
    try builder.emit(node)
    builder.program.append(.match)
    program = builder.program
    sets = builder.sets
    looks = builder.looks
    groupCount = groups
    markCount = builder.marks.map { $0 - 2 * (groups + 1) } ?? 0
    prefersShortest = node.preference == true
    captures = groups > 0 && !hasReferences ? try RegexCaptures(node, flags: flags) : nil
    self.hasReferences = hasReferences
    newlineSensitive = flags.newlineAnchors
    foldsCase = flags.ignoreCase
    isRegular = !hasReferences && looks.isEmpty && program.count <= RegexAutomaton.programLimit
    var first: UInt32? = nil
    var isAnchored = false
    for instruction in program {
      if case .save = instruction { continue }
      if case .scalar(let scalar) = instruction { first = scalar }
      if case .assertion(let kind) = instruction {
        isAnchored = kind == .textStart || (kind == .lineStart && !flags.newlineAnchors)
      }
      break
    }
    firstScalar = first
    self.isAnchored = isAnchored
  }

  // MARK: Building

  private struct Builder {
    let flags: RegexFlags
    var program: [Instruction] = []
    var sets: [CharacterSet] = []
    var looks: [Regex] = []
    /// Nodes so far: repetitions of nothing take no instructions, but time.
    private var emitted = 0
    private var alternationDepth = 0
    /// The next free place to save; nil where all states are tried at once, and no loop can go on for ever.
    var marks: Int?
    init(flags: RegexFlags, marks: Int?) { (self.flags, self.marks) = (flags, marks) }

    mutating func emit(_ node: Node) throws(SQLError) {
      emitted += 1
      guard program.count < Regex.stateLimit, emitted < 4 * Regex.stateLimit else { throw Regex.tooComplex() }
      switch node {
      case .empty: break
      case .set(let set):
        if set.ranges.count == 1, set.classes.isEmpty, !set.isNegated, !set.foldsCase,
          set.ranges[0].lowerBound == set.ranges[0].upperBound
        {
          program.append(.scalar(set.ranges[0].lowerBound))
        } else {
          sets.append(set)
          program.append(.set(sets.count - 1))
        }
      case .concatenation(let parts): for part in parts { try emit(part) }
      case .alternation(let written):
        // Who tries one way after the other needs them in their order. Each level copies all that is within it.
        let parts = marks == nil && alternationDepth < 8 ? Node.sharingBeginnings(written) : written
        alternationDepth += 1
        defer { alternationDepth -= 1 }
        var ends: [Int] = []
        for (index, part) in parts.enumerated() {
          guard index + 1 < parts.count else {
            try emit(part)
            break
          }
          let split = program.count
          program.append(.jump(0))
          try emit(part)
          ends.append(program.count)
          program.append(.jump(0))
          program[split] = .split(split + 1, program.count)
        }
        for end in ends { program[end] = .jump(program.count) }
      case .repetition(let inner, let low, let high, let lazy):
        for _ in 0..<low { try emit(inner) }
        if let high {
          // Optional copies, each inside the one before.
          var splits: [Int] = []
          for _ in low..<max(low, high) {
            splits.append(program.count)
            program.append(.jump(0))
            try emit(inner)
          }
          for split in splits {
            program[split] = lazy == true ? .split(program.count, split + 1) : .split(split + 1, program.count)
          }
        } else {
          let split = program.count
          program.append(.jump(0))
          if let mark = marks {
            marks = mark + 1
            program.append(.save(mark))
            try emit(inner)
            program.append(.again(split, since: mark))
          } else {
            try emit(inner)
            program.append(.jump(split))
          }
          program[split] = lazy == true ? .split(program.count, split + 1) : .split(split + 1, program.count)
        }
      case .group(let inner, let index):
        program.append(.save(2 * index))
        try emit(inner)
        program.append(.save(2 * index + 1))
      case .assertion(let assertion): program.append(.assertion(assertion))
      case .look(let inner, let ahead, let negated):
        looks.append(try Regex(ahead ? inner : inner.reversed, groups: 0, flags: flags, hasReferences: false))
        program.append(.look(looks.count - 1, ahead: ahead, negated: negated))
      case .reference(let index): program.append(.reference(index))
      }
    }
  }

  // MARK: Characters

  static func caseVariants(_ scalar: UInt32) -> [UInt32] {
    if scalar < 128 {
      let letter = scalar | 0x20
      return letter >= 97 && letter <= 122 ? [scalar ^ 0x20] : []
    }
    guard let unicode = UnicodeScalar(scalar) else { return [] }
    return [unicode.properties.lowercaseMapping, unicode.properties.uppercaseMapping]
      .compactMap { $0.unicodeScalars.count == 1 ? $0.unicodeScalars.first!.value : nil }.filter { $0 != scalar }
  }

  static func isWord(_ scalar: UInt32) -> Bool {
    guard scalar < 128 else { return isInClass(scalar, UInt8(ascii: "w")) }
    return scalar == 95 || TextScan.isLetter(UInt8(scalar)) || TextScan.isDigit(UInt8(scalar))
  }

  /// Whether the instruction at `place` reads the character.
  func takes(_ scalar: UInt32, at place: Int) -> Bool {
    switch program[place] {
    case .scalar(let own): own == scalar
    case .set(let set): sets[set].contains(scalar)
    default: false
    }
  }

  /// All that assertions ask of what stands on one side of a place.
  enum Neighbour: UInt8 {
    case edge, newline, word, other

    init(_ scalar: UInt32) { self = scalar == 10 ? .newline : Regex.isWord(scalar) ? .word : .other }
    init(_ text: Bytes, before at: Int) { self = at > 0 ? Neighbour(text.scalar(before: at).value) : .edge }
    init(_ text: Bytes, after at: Int) { self = at < text.count ? Neighbour(text.scalar(at: at).value) : .edge }
  }

  func holds(_ assertion: Assertion, _ before: Neighbour, _ after: Neighbour) -> Bool {
    switch assertion {
    case .textStart: before == .edge
    case .textEnd: after == .edge
    case .lineStart: before == .edge || (newlineSensitive && before == .newline)
    case .lineEnd: after == .edge || (newlineSensitive && after == .newline)
    case .wordStart: before != .word && after == .word
    case .wordEnd: before == .word && after != .word
    case .wordBoundary: (before == .word) != (after == .word)
    case .notWordBoundary: (before == .word) == (after == .word)
    }
  }

  /// d digit, w word, s space, and the POSIX classes: a alpha, n alnum, u upper, l lower, p punct, b blank, c cntrl,
  /// g graph, r print, x xdigit.
  static func isInClass(_ scalar: UInt32, _ kind: UInt8) -> Bool {
    guard let unicode = UnicodeScalar(scalar) else { return false }
    let p = unicode.properties
    switch kind {
    case UInt8(ascii: "d"): return scalar >= 48 && scalar <= 57 || (scalar > 127 && p.generalCategory == .decimalNumber)
    case UInt8(ascii: "w"): return scalar == 95 || p.isAlphabetic || p.generalCategory == .decimalNumber
    case UInt8(ascii: "s"): return scalar == 32 || (scalar >= 9 && scalar <= 13) || (scalar > 127 && p.isWhitespace)
    case UInt8(ascii: "a"): return p.isAlphabetic
    case UInt8(ascii: "n"): return p.isAlphabetic || p.generalCategory == .decimalNumber
    case UInt8(ascii: "u"): return p.isUppercase
    case UInt8(ascii: "l"): return p.isLowercase
    case UInt8(ascii: "p"):
      return scalar > 32 && scalar < 127
        ? !(p.isAlphabetic || (scalar >= 48 && scalar <= 57))
        : [.connectorPunctuation, .dashPunctuation, .openPunctuation, .closePunctuation, .otherPunctuation].contains(
          p.generalCategory)
    case UInt8(ascii: "b"): return scalar == 32 || scalar == 9
    case UInt8(ascii: "c"): return scalar < 32 || scalar == 127
    case UInt8(ascii: "g"): return scalar > 32 && scalar != 127 && !p.isWhitespace
    case UInt8(ascii: "r"): return scalar >= 32 && scalar != 127
    case UInt8(ascii: "x"): return scalar < 128 && TextScan.hexValue(UInt8(scalar)) != nil
    default: return false
    }
  }

  // MARK: Finding

  struct Match {
    let range: Range<Int>
    /// The bounds of the whole and of each group (-1 where a group took no part); none where groups were not asked for.
    var bounds: [Int] = []
    /// What the group took part with; nil for a group that did not, and for one that the expression does not have.
    func group(_ index: Int) -> Range<Int>? {
      if index == 0 { return range }
      guard index >= 0, index < bounds.count / 2, bounds[2 * index] >= 0, bounds[2 * index + 1] >= bounds[2 * index]
      else { return nil }
      return bounds[2 * index]..<bounds[2 * index + 1]
    }
  }

  /// - Parameter count: of the bytes that it is for.
  private func automaton(for count: Int) -> RegexAutomaton? {
    if let made = madeAutomaton.load() { return made }
    guard isRegular, warmth.wrappingAdd(count + 32, ordering: .relaxed).newValue > 256 else { return nil }
    return RegexAutomaton().map { madeAutomaton.storeIfNil($0) }
  }

  func matches(_ text: Bytes) throws(SQLError) -> Bool {
    var meter = StopMeter()
    if hasReferences { return try backtrack(text, from: 0, &meter) != nil }
    if let automaton = automaton(for: text.count), let outcome = try search(automaton, text, from: 0, &meter) {
      return outcome.isFound
    }
    return try simulate(text, from: 0, anyEnd: true, &meter) != nil
  }

  /// The first match that begins at `from` or behind it.
  func find(_ text: Bytes, from: Int, withGroups: Bool, _ meter: inout StopMeter) throws(SQLError) -> Match? {
    guard from <= text.count else { return nil }
    if hasReferences { return try backtrack(text, from: from, &meter) }
    guard let range = try leftmost(text, from: from, &meter) else { return nil }
    guard withGroups, let captures else { return Match(range: range) }
    return Match(range: range, bounds: try captures.find(text, range, groups: groupCount, &meter))
  }

  /// Whether there is a match, and a place before which none begins; nil where the automaton cannot tell.
  private func search(
    _ automaton: RegexAutomaton, _ text: Bytes, from: Int, _ meter: inout StopMeter
  ) throws(SQLError) -> (isFound: Bool, earliest: Int)? {
    var isFound = false
    let mode: RegexAutomaton.Mode = isAnchored ? .forwards : .searching
    let read = try automaton.run(self, mode, text, from: from, to: text.count, &meter) { _ in
      isFound = true
      return true
    }
    return read.map { (isFound, $0.earliest) }
  }

  private func leftmost(_ text: Bytes, from: Int, _ meter: inout StopMeter) throws(SQLError) -> Range<Int>? {
    var start = from
    if let automaton = automaton(for: text.count - from),
      let (isFound, earliest) = isAnchored ? (true, from) : try search(automaton, text, from: from, &meter)
    {
      guard isFound else { return nil }
      start = earliest
      // One beginning after the other, as long as those that fail do not read the same text again and again.
      var (wasted, farthest) = (0, start)
      while wasted <= 256 + 32 * (farthest - earliest) {
        var end: Int?
        let read = try automaton.run(self, .forwards, text, from: start, to: text.count, &meter) { place in
          end = place
          return prefersShortest
        }
        guard let stop = read?.stop else { break }
        if let end { return start..<end }
        guard start < text.count, !isAnchored else { return nil }
        try meter.spend()
        (wasted, farthest) = (wasted + stop - start, max(farthest, stop))
        start = text.scalar(at: start).next
      }
    }
    return try simulate(text, from: start, anyEnd: false, &meter)
  }

  /// Tells the places of `range` up to which the expression matches from its start, in order; read backwards, those from
  /// which it matches to the end. Ends when `found` says so. It may begin anew, and tell of the same places again.
  @inline(__always)
  func reach(
    _ text: Bytes, _ range: Range<Int>, backwards: Bool, _ meter: inout StopMeter, _ found: (Int) -> Bool
  ) throws(SQLError) {
    let (start, end) = backwards ? (range.upperBound, range.lowerBound) : (range.lowerBound, range.upperBound)
    if try automaton(for: range.count)?.run(
      self, backwards ? .backwards : .forwards, text, from: start, to: end, &meter, found) == nil
    {
      try simulate(text, range, backwards: backwards, &meter, found)
    }
  }
}
