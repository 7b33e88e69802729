internal import Platform
internal import Syntax

/// lquery: a pattern over paths, `top.*{1,2}.!old|new.stars*`. The value is its text as it is printed.
struct LabelPattern {
  struct Item {
    /// None: any label.
    var words: [LabelWord] = []
    var isNegated = false
    /// How many labels it stands for.
    var low = 1
    var high = 1
    var isCounted = false

    func matches(_ label: Bytes) -> Bool {
      words.isEmpty || words.contains { $0.matches(label) } != isNegated
    }
  }
  var items: [Item] = []

  /// - Throws: syntax_error (42601), program_limit_exceeded (54000), name_too_long (42622).
  init(_ text: Bytes) throws(SQLError) {
    let count = text.reduce(1) { $0 + ($1 == LabelPath.dot ? 1 : 0) }
    guard count <= LabelPath.mostLabels else {
      throw SQLError(
        .programLimit,
        "number of lquery items (\(count)) exceeds the maximum allowed (\(LabelPath.mostLabels))")
    }
    var reader = LabelReader(text, "lquery")
    repeat {
      if reader.isAtEnd { throw reader.unexpectedEnd }
      items.append(try LabelPattern.item(&reader))
      if reader.isAtEnd { return }
      try reader.skip(LabelPath.dot)
    } while true
  }

  private static func item(_ reader: inout LabelReader) throws(SQLError) -> Item {
    var item = Item()
    if reader.take(UInt8(ascii: "*")) {
      (item.low, item.high) = (0, LabelPath.mostLabels)
    } else {
      item.isNegated = reader.take(UInt8(ascii: "!"))
      if item.isNegated, !reader.isAtLabel {
        throw reader.isAtEnd || reader.next == LabelPath.dot
          ? reader.unexpected("Empty labels are not allowed.") : reader.unexpected()
      }
      repeat {
        if reader.isAtEnd { throw reader.unexpectedEnd }
        item.words.append(try LabelWord.read(&reader))
      } while reader.take(UInt8(ascii: "|"))
    }
    if reader.take(UInt8(ascii: "{")) { try count(&item, &reader) }
    return item
  }

  /// `n}`, `n,}`, `,m}` or `n,m}`.
  private static func count(_ item: inout Item, _ reader: inout LabelReader) throws(SQLError) {
    func limit(_ name: String) throws(SQLError) -> Int? {
      let position = reader.position
      guard let number = try reader.number() else { return nil }
      guard number <= LabelPath.mostLabels else {
        throw SQLError(
          .programLimit, "lquery syntax error",
          detail:
            "\(name) limit (\(number)) exceeds the maximum allowed (\(LabelPath.mostLabels)), at character \(position)."
        )
      }
      return number
    }
    item.isCounted = true
    let low = try limit("Low")
    item.low = low ?? 0
    item.high = low ?? LabelPath.mostLabels
    if low == nil, reader.next != UInt8(ascii: ",") {
      throw reader.isAtEnd ? reader.unexpectedEnd : reader.unexpected()
    }
    if reader.take(UInt8(ascii: ",")) {
      let position = reader.position
      item.high = try limit("High") ?? LabelPath.mostLabels
      guard item.low <= item.high else {
        throw SQLError(
          .syntaxError, "lquery syntax error",
          detail: "Low limit (\(item.low)) is greater than high limit (\(item.high)), at character \(position).")
      }
    }
    try reader.skip(UInt8(ascii: "}"))
  }

  static func parse(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: text.count)
    for (index, item) in try LabelPattern(text).items.enumerated() {
      if index > 0 { buffer.append(LabelPath.dot) }
      if item.isNegated { buffer.append(UInt8(ascii: "!")) }
      if item.words.isEmpty { buffer.append(UInt8(ascii: "*")) }
      for (place, word) in item.words.enumerated() {
        if place > 0 { buffer.append(UInt8(ascii: "|")) }
        word.write(into: &buffer)
      }
      buffer.append(item.countText)
    }
    return Value(buffer.copied(into: arena))
  }

  /// Which beginnings of the path the items so far stand for, item by item.
  func matches(_ path: LabelPath) throws(SQLError) -> Bool {
    var meter = StopMeter()
    var reached = Array(repeating: (before: false, now: false), count: path.count + 1)
    reached[0].now = true
    for item in items {
      try meter.spend(path.count + 1)
      // Where the labels begin that the item matches without a gap, and the last place that it may set out from.
      var (run, start) = (0, -1)
      for end in reached.indices {
        reached[end].before = reached[end].now
        if end > 0, !item.matches(path[end - 1]) { run = end }
        if end >= item.low, reached[end - item.low].before { start = end - item.low }
        reached[end].now = start >= max(run, end - item.high)
      }
    }
    return reached[path.count].now
  }

  /// Whether the pattern that a value of type lquery is matches.
  static func matches(_ value: Value, _ path: Value) throws(SQLError) -> Bool {
    let kept = try known.value(value.bytes) { () throws(SQLError) in try Kept(value.bytes) }
    defer { withExtendedLifetime(kept) {} }
    // Most paths fail before they are taken apart.
    for word in kept.required where !word.mayBe(in: path.bytes) { return false }
    return try kept.pattern.matches(LabelPath(path))
  }

  private final class Kept: @unchecked Sendable {
    // Unchecked: nothing changes it, or the text that its words borrow.
    private let text: Arena
    let pattern: LabelPattern
    /// The last few of the words that every match has.
    let required: [LabelWord]

    init(_ bytes: Bytes) throws(SQLError) {
      let text = Arena(initialBytes: max(bytes.count, 64))
      self.text = text
      pattern = try LabelPattern(text.copy(bytes))
      required = pattern.items.filter { $0.words.count == 1 && !$0.isNegated && $0.low > 0 }.suffix(4).reversed()
        .map { $0.words[0] }
    }
  }
  private static let known = PatternCache<Kept> { 64 * $0.pattern.items.count }
}

extension LabelPattern.Item {
  fileprivate var countText: String {
    guard isCounted || words.isEmpty else { return "" }
    if low == high { return "{\(low)}" }
    let isOpen = high == LabelPath.mostLabels
    if low == 0, isOpen { return words.isEmpty ? "" : "{,}" }
    return "{\(low == 0 ? "" : "\(low)"),\(isOpen ? "" : "\(high)")}"
  }
}
