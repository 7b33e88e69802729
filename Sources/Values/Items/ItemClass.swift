internal import Platform
package import Syntax

// GIN indexes: what a value is made of, so that rows can be found by their parts.
//
// A column's value gives any number of items, and a condition says which items a row must have: all of some, any of some, or
// a range of them. An index may answer with rows that the condition does not hold for, never without one that it does: unless
// the need is exact, the condition is tested on each row. Items are bytes that end by themselves, since in an index's key the row's key follows.
//
//   tsvector        a lexeme, 00
//   arrays          01 · an element as a key (KeyCodec), of those that are not null; 02 for an array without elements
//   plain types     as an element
//   jsonb_ops       01 · text, 00: a member's name, or a string in an array; 02 and 03 · text, 00: another string;
//                   04 · a number as a key; 05 null; 06 false; 07 true
//   jsonb_path_ops  8 bytes: a hash of a scalar and the names above it
//   gin_trgm_ops    3 bytes: a trigram (Functions/Extensions/Trigrams.swift)
//   gin_hstore_ops  01 · name, 00; and 02 · name, 00 · value, 00 or 03 · name, 00 where the value is null
//
// Of what is longer than 256 bytes only the length and a hash are kept, behind 08: but of lexemes, which are looked for by
// their beginnings too, and have a bound of their own.

/// How values of a type are taken apart: an operator class of PostgreSQL's GIN.
package enum ItemClass: UInt8, CaseIterable, Sendable {
  case lexemes = 1, elements, members, paths, trigrams, pairs
  /// What earlier releases made of `values` and `shapes`: it has no entries, and serves nothing.
  case scalars
  /// Ranges, in a GiST or SP-GiST index of one column: SpanItems.swift.
  case spans
  /// Points and their kin, in any index that takes them: ShapeItems.swift.
  case shapes
  /// A column of a plain type beside others, with btree_gin or btree_gist: its value is its item.
  case values
  /// The first column of an ordinary index, where it has networks or paths: NestedKeys.swift. No index is declared with it.
  case nested

  /// PostgreSQL's name.
  package var name: String {
    switch self {
    case .lexemes: "tsvector_ops"
    case .elements: "array_ops"
    case .members: "jsonb_ops"
    case .paths: "jsonb_path_ops"
    case .trigrams: "gin_trgm_ops"
    case .pairs: "gin_hstore_ops"
    case .scalars, .spans, .shapes, .values, .nested: ""
    }
  }

  /// The class of a type where none is named; nil if the type has no parts.
  package static func usual(for type: SQLType) -> ItemClass? {
    switch type.id {
    case .tsvector: .lexemes
    case .jsonb: .members
    case .hstore: .pairs
    default: type.isArray && type.element.map { KeyColumn(SQLType($0)).isOrderable } == true ? .elements : nil
    }
  }

  /// Whether values of the type can be `spans`.
  package static func hasSpans(_ type: SQLType) -> Bool { SpanItems.takes(type.id) }

  /// Whether they are ranges of numerics.
  package static func hasDecimals(_ type: SQLType) -> Bool { RangeType.of(type.id)?.subtype == .numeric }
  /// Whether they can be `shapes`.
  package static func hasShapes(_ type: SQLType) -> Bool { ShapeItems.takes(type.id) }
  /// Whether they are `nested`.
  package static func isNested(_ type: SQLType) -> Bool { NestedKeys.takes(type.id) }

  /// The class that is named for a type; nil if there is none.
  package static func named(_ name: String, for type: SQLType) -> ItemClass? {
    if name == ItemClass.trigrams.name { return [.text, .varchar, .citext].contains(type.id) ? .trigrams : nil }
    guard let usual = usual(for: type), !name.isEmpty else { return nil }
    return name == "jsonb_path_ops" && type.id == .jsonb ? .paths : name == usual.name ? usual : nil
  }

  /// The operators, with the column on the left, that an index of this class helps. `= ANY` has the column on the right.
  package func serves(_ symbol: String, _ query: TypeID) -> Bool {
    switch self {
    case .lexemes: symbol == "@@" || symbol == "@@@"
    case .elements: ["@>", "<@", "&&", "=", "= ANY"].contains(symbol)
    case .members: ["@>", "?", "?|", "?&", "@?", "@@"].contains(symbol)
    case .paths: ["@>", "@?", "@@"].contains(symbol)
    case .trigrams: ["%", "%>", "%>>", "~~", "~~*", "~", "~*", "="].contains(symbol)
    case .pairs: ["@>", "?", "?|", "?&"].contains(symbol)
    case .spans: ["&&", "@>", "<@", "=", "-|-", "<<", ">>", "&<", "&>"].contains(symbol)
    case .shapes: ["&&", "@>", "<@", "~="].contains(symbol) && ShapeItems.takes(query)
    case .nested: NestedKeys.serves(symbol, query)
    case .values: symbol == "="
    case .scalars: false
    }
  }

  /// Whether `column symbol query` is a distance by which the nearest rows are found: see `Surroundings`.
  package func measures(_ symbol: String, _ query: TypeID) -> Bool {
    self == .shapes
      ? symbol == "<->" && query == .point : self == .trigrams && ["<->", "<->>", "<->>>"].contains(symbol)
  }
}

/// Keys from the first on and before the last.
package typealias ItemInterval = (first: [UInt8], last: [UInt8])

/// What items a row must have.
package enum ItemNeed: Sendable {
  /// Nothing that items could tell.
  case anything
  /// No row will do.
  case nothing
  case item([UInt8])
  /// Any item from the first on and before the second.
  case range([UInt8], [UInt8])
  /// Any item of such intervals, which are in order; most of them are empty.
  case ranges([ItemInterval])
  /// So many of the items at least.
  case some(Int, of: [[UInt8]])
  case shapes(ShapeSearch)
  indirect case all([ItemNeed])
  indirect case any([ItemNeed])
  /// The first, and none of the others. None of them is `anything`.
  indirect case without(ItemNeed, [ItemNeed])

  /// Whether it is made of nothing but single items, all of which satisfy a test.
  package func isOfItems(where holds: ([UInt8]) -> Bool = { _ in true }) -> Bool {
    switch self {
    case .nothing: true
    case .item(let item): holds(item)
    case .all(let parts), .any(let parts): parts.allSatisfy { $0.isOfItems(where: holds) }
    case .without(let kept, let others): ([kept] + others).allSatisfy { $0.isOfItems(where: holds) }
    case .anything, .range, .ranges, .some, .shapes: false
    }
  }

  static func all(of parts: [ItemNeed]) -> ItemNeed {
    var kept: [ItemNeed] = []
    for part in parts {
      switch part {
      case .anything: continue
      case .nothing: return .nothing
      case .all(let inner): kept += inner
      default: kept.append(part)
      }
    }
    return kept.isEmpty ? .anything : kept.count == 1 ? kept[0] : .all(kept)
  }

  package static func any(of parts: [ItemNeed]) -> ItemNeed {
    var kept: [ItemNeed] = []
    for part in parts {
      switch part {
      case .anything: return .anything
      case .nothing: continue
      case .any(let inner): kept += inner
      default: kept.append(part)
      }
    }
    return kept.isEmpty ? .nothing : kept.count == 1 ? kept[0] : .any(kept)
  }
}

extension ItemClass {
  private static let longest = 256
  private static let hashed: UInt8 = 8

  /// Closes an item that began at the buffer's start: one that is long becomes a hash.
  private static func bounded(_ buffer: borrowing ByteBuffer) -> [UInt8] {
    guard buffer.count > longest else { return buffer.array }
    var short = ByteBuffer(capacity: 24)
    short.append(hashed)
    short.append(big: UInt32(truncatingIfNeeded: buffer.count))
    short.append(big: StableHash.bytes(buffer.bytes, seed: 1))
    short.append(big: StableHash.bytes(buffer.bytes, seed: 2))
    return short.array
  }

  private static func element(_ value: Value, _ type: TypeID) -> [UInt8] {
    var buffer = ByteBuffer(capacity: 32)
    buffer.append(1 as UInt8)
    KeyCodec.appendValue(value, type, &buffer)
    return bounded(buffer)
  }
  private static let noElements: [UInt8] = [2]

  static func text(_ mark: UInt8, _ text: String) -> [UInt8] {
    var buffer = ByteBuffer(capacity: text.utf8.count + 2)
    buffer.append(mark)
    // A document may hold the character 0, which would end the item.
    for byte in text.utf8 { buffer.append(max(byte, 1)) }
    buffer.append(0 as UInt8)
    return bounded(buffer)
  }

  /// Shows `body` the key with each item of a value that is not null behind it: each once, and in order.
  ///
  /// - Throws: where the value is damaged, or the statement is to end.
  package func forEachItem(
    of value: Value, _ type: TypeID, behind key: inout ByteBuffer, _ body: (inout ByteBuffer) throws(SQLError) -> Void
  ) throws(SQLError) {
    let start = key.count
    switch self {
    case .lexemes:
      // They are in order already, and differ.
      let vector = try SearchVector(value)
      for place in 0..<vector.count {
        key.truncate(to: start)
        key.append(vector.text(place))
        key.append(0 as UInt8)
        try body(&key)
      }
    case .trigrams:
      for trigram in try Trigrams(value.bytes).distinct {
        key.truncate(to: start)
        trigram.write(into: &key)
        try body(&key)
      }
    default:
      for item in try items(of: value, type) {
        key.truncate(to: start)
        key.append(item)
        try body(&key)
      }
    }
  }

  /// Those of the classes whose values have few, or must be parsed anyway.
  private func items(of value: Value, _ type: TypeID) throws(SQLError) -> [[UInt8]] {
    var items: [[UInt8]] = []
    switch self {
    case .elements:
      let view = try ArrayView(value.bytes)
      if view.count == 0 { return [ItemClass.noElements] }
      items = try view.values.filter { !$0.isNull }.map { ItemClass.element($0, view.element) }
    case .members: try ItemClass.members(try JSONFunctions.parse(value), isElement: true, &items)
    case .paths: try ItemClass.paths(try JSONFunctions.parse(value), 0, &items)
    case .pairs:
      for pair in try TextPairs(value).list { items += [ItemClass.name(pair.name), ItemClass.item(pair)] }
    case .spans: items = try SpanItems.items(of: value)
    case .shapes: return [ShapeItems.item(of: value, type)]
    case .values: return [ItemClass.element(value, type)]
    case .scalars, .nested, .lexemes, .trigrams: return []
    }
    try items.sortUnlessStopped { $0.lexicographicallyPrecedes($1) }
    var last: [UInt8]?
    return items.filter { item in
      defer { last = item }
      return item != last
    }
  }

  // MARK: Documents

  static func scalar(_ json: JSON, isElement: Bool) throws(SQLError) -> [UInt8] {
    switch json {
    case .string(let text): return self.text(isElement ? 1 : 2, text)
    case .number(let digits):
      let arena = Arena(initialBytes: 64)
      var buffer = ByteBuffer(capacity: 32)
      buffer.append(4 as UInt8)
      let number = try Bytes.with(digits) { (bytes) throws(SQLError) in try NumericText.parse(bytes, arena) }
      KeyCodec.appendValue(number, .numeric, &buffer)
      return bounded(buffer)
    case .bool(let value): return [value ? 7 : 6]
    case .null, .array, .object: return [5]
    }
  }

  private static func members(_ json: JSON, isElement: Bool, _ items: inout [[UInt8]]) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "the document is nested too deeply") }
    switch json {
    case .array(let elements): for element in elements { try members(element, isElement: true, &items) }
    case .object(let list):
      for (key, value) in list {
        items.append(text(1, key))
        try members(value, isElement: false, &items)
      }
    default: items.append(try scalar(json, isElement: isElement))
    }
  }

  /// Arrays are no step of a path: what an array contains may stand anywhere in another.
  private static func paths(_ json: JSON, _ above: UInt64, _ items: inout [[UInt8]]) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "the document is nested too deeply") }
    switch json {
    case .array(let elements): for element in elements { try paths(element, above, &items) }
    case .object(let list):
      for (key, value) in list {
        try paths(value, names(key, below: above), &items)
      }
    default: items.append(try item(json, below: above))
    }
  }

  /// The hash of the names that lead to a member.
  static func names(_ name: String, below above: UInt64) -> UInt64 {
    Bytes.with(name) { StableHash.bytes($0, seed: above &+ 1) }
  }

  /// Of `jsonb_path_ops`.
  static func item(_ json: JSON, below names: UInt64) throws(SQLError) -> [UInt8] {
    let hash = Bytes.with(try scalar(json, isElement: false)) { StableHash.bytes($0, seed: names &+ 2) }
    return (0..<8).map { UInt8(truncatingIfNeeded: hash >> UInt64(56 - 8 * $0)) }
  }

  // MARK: Conditions

  /// Whether items can tell all of `column symbol query`, for the usual queries of a type.
  package func mayBeExact(_ column: TypeID, _ symbol: String, _ query: TypeID) -> Bool {
    /// Their keys are equal exactly where they are.
    func isPlain(_ one: TypeID?, _ other: TypeID?) -> Bool {
      one == other && [.bool, .int2, .int4, .int8, .text, .varchar, .uuid, .date].contains(one)
    }
    switch (self, symbol) {
    case (.lexemes, _), (.pairs, _): return true
    case (.elements, "= ANY"): return isPlain(SQLType(column).element, query)
    case (.elements, "@>"), (.elements, "&&"): return isPlain(SQLType(column).element, SQLType(query).element)
    case (.values, _): return isPlain(column, query)
    default: return false
    }
  }

  /// What a row must have for `column symbol query`, and whether that is enough.
  ///
  /// - Parameter setting: the session's value of a setting.
  package func need(
    _ column: TypeID, _ symbol: String, _ query: Value, _ type: TypeID, setting: (String) -> String?
  ) throws(SQLError) -> (need: ItemNeed, isExact: Bool) {
    if query.isNull { return (.nothing, true) }
    if self == .lexemes { return WordItems.need(of: try SearchQuery(query)) }
    let need = try items(column, symbol, query, type, setting)
    return (need, mayBeExact(column, symbol, type) && need.isOfItems { $0.first != Self.hashed })
  }

  private func items(
    _ column: TypeID, _ symbol: String, _ query: Value, _ type: TypeID, _ setting: (String) -> String?
  ) throws(SQLError) -> ItemNeed {
    switch (self, symbol) {
    case (.elements, "= ANY"): return .item(ItemClass.element(query, type))
    case (.elements, _): return try elements(symbol, try ArrayView(query.bytes))
    case (.spans, _): return try SpanItems.need(symbol, query, type)
    case (.trigrams, _): return try TrigramItems.need(symbol, query.bytes, setting)
    case (.shapes, _): return ShapeItems.need(near: ShapeItems.bounds(query, type), column: column)
    case (.values, _): return .item(ItemClass.element(query, column))
    case (.nested, _): return try NestedKeys.need(symbol, query, type)
    case (.pairs, "@>"): return .all(of: try TextPairs(query).list.map { .item(ItemClass.item($0)) })
    case (.pairs, "?"): return .item(ItemClass.name(query.bytes))
    case (.pairs, _):
      let names = try ArrayView(query.bytes).values.filter { !$0.isNull }.map {
        ItemNeed.item(ItemClass.name($0.bytes))
      }
      return symbol == "?|" ? .any(of: names) : .all(of: names)
    case (_, "@?"): return try PathItems(parts: self).finding(try JSONPath.of(query).root, from: .root)
    case (_, "@@"): return try PathItems(parts: self).holding(try JSONPath.of(query).root, at: .root)
    case (_, "?"): return .item(ItemClass.text(1, query.string))
    case (_, "?|"), (_, "?&"):
      let keys = try JSONFunctions.keys(query).compactMap { $0 }.map { ItemNeed.item(ItemClass.text(1, $0)) }
      return symbol == "?|" ? .any(of: keys) : .all(of: keys)
    default: return .all(of: try items(of: query, type).map { .item($0) })
    }
  }

  private static func name(_ name: Bytes) -> [UInt8] { text(1, name.string) }

  private static func item(_ pair: TextPairs.Pair) -> [UInt8] {
    guard let value = pair.value else { return text(3, pair.name.string) }
    var buffer = ByteBuffer(capacity: pair.name.count + value.count + 3)
    buffer.append(2 as UInt8)
    for part in [pair.name, value] {
      buffer.append(part)
      buffer.append(0 as UInt8)
    }
    return bounded(buffer)
  }

  private func elements(_ symbol: String, _ query: ArrayView) throws(SQLError) -> ItemNeed {
    let values = try query.values
    let items = values.filter { !$0.isNull }.map { ItemNeed.item(ItemClass.element($0, query.element)) }
    switch symbol {
    case "&&": return .any(of: items)
    case "<@": return .any(of: items + [.item(ItemClass.noElements)])
    // Nulls equal each other as parts of equal arrays, and nothing in one that is contained.
    case "=": return values.isEmpty ? .item(ItemClass.noElements) : .all(of: items)
    default: return items.count < values.count ? .nothing : .all(of: items)
    }
  }
}
