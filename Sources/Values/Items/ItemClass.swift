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
  /// Ranges, in a GiST or SP-GiST index: SpanItems.swift.
  case spans
  /// Points and their kin, in any index that takes them: ShapeItems.swift.
  case shapes
  /// A column of a plain type beside others, with btree_gin or btree_gist: its value is its item.
  case values
  /// A column of an ordinary index that has networks or paths: NestedKeys.swift. No index is declared with it.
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

  /// Whether they are the built-in ranges of numerics.
  package static func hasDecimals(_ type: SQLType) -> Bool { type.id == .numrange || type.id == .nummultirange }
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
    // `ltree[] @> ltree` is about ancestors.
    case .elements: symbol == "= ANY" || ["@>", "<@", "&&", "="].contains(symbol) && SQLType(query).isArray
    case .members: ["@>", "?", "?|", "?&", "@?", "@@"].contains(symbol)
    case .paths: ["@>", "@?", "@@"].contains(symbol)
    case .trigrams: ["%", "%>", "%>>", "~~", "~~*", "~", "~*", "="].contains(symbol)
    case .pairs: ["@>", "?", "?|", "?&"].contains(symbol)
    case .spans: SoughtRanges.symbols.contains(symbol)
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
  private static func element(_ value: Value, _ type: TypeID) -> [UInt8] {
    ItemList.one { $0.add(element: value, type) }
  }
  private static let noElements: [UInt8] = [2]

  /// Of a member or a pair.
  static func name(_ name: Bytes) -> [UInt8] { ItemList.one { $0.add(1, text: name) } }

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
      var items = try items(of: value, type)
      try items.forEach { (item) throws(SQLError) in
        key.truncate(to: start)
        key.append(item)
        try body(&key)
      }
    }
  }

  /// Those of the classes whose values do not have them in order.
  private func items(of value: Value, _ type: TypeID) throws(SQLError) -> ItemList {
    var items = ItemList()
    switch self {
    case .elements:
      let view = try ArrayView(value.bytes)
      if view.count == 0 { items.add(ItemClass.noElements) }
      for element in try view.values where !element.isNull { items.add(element: element, view.element) }
    case .members: try items.add(members: value.bytes, isElement: true, Arena(initialBytes: 256))
    case .paths: try items.add(paths: value.bytes, below: 0, Arena(initialBytes: 256))
    case .pairs:
      for pair in try TextPairs(value).list {
        items.add(1, text: pair.name)
        items.add(pair)
      }
    case .spans: for item in try SpanItems.items(of: value) { items.add(item) }
    case .shapes: items.add(ShapeItems.item(of: value, type))
    case .values: items.add(element: value, type)
    case .scalars, .nested, .lexemes, .trigrams: break
    }
    return items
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
    let need = try leastNeed(column, symbol, query, type, setting)
    return (need, mayBeExact(column, symbol, type) && need.isOfItems { $0.first != ItemList.hashed })
  }

  private func leastNeed(
    _ column: TypeID, _ symbol: String, _ query: Value, _ type: TypeID, _ setting: (String) -> String?
  ) throws(SQLError) -> ItemNeed {
    switch (self, symbol) {
    case (.elements, "= ANY"): return .item(ItemClass.element(query, type))
    case (.elements, _): return try elements(symbol, try ArrayView(query.bytes))
    case (.spans, _): return try SpanItems.need(symbol, query, type, column: column)
    case (.trigrams, _): return try TrigramItems.need(symbol, query.bytes, setting)
    case (.shapes, _): return ShapeItems.need(near: ShapeItems.bounds(query, type), column: column)
    case (.values, _): return .item(ItemClass.element(query, column))
    case (.nested, _): return try NestedKeys.need(symbol, query, type)
    case (.pairs, "@>"): return .all(of: try TextPairs(query).list.map { pair in .item(ItemList.one { $0.add(pair) }) })
    case (_, "?"): return .item(ItemClass.name(query.bytes))
    case (.pairs, _):
      let names = try ArrayView(query.bytes).values.filter { !$0.isNull }.map {
        ItemNeed.item(ItemClass.name($0.bytes))
      }
      return symbol == "?|" ? .any(of: names) : .all(of: names)
    case (_, "@?"): return try PathItems(parts: self).finding(try JSONPath.of(query).root, from: .root)
    case (_, "@@"): return try PathItems(parts: self).holding(try JSONPath.of(query).root, at: .root)
    case (_, "?|"), (_, "?&"):
      let keys = try JSONFunctions.keys(query).compactMap { $0 }.map { ItemNeed.item(Bytes.with($0, ItemClass.name)) }
      return symbol == "?|" ? .any(of: keys) : .all(of: keys)
    default:
      var items = try items(of: query, type)
      var needs: [ItemNeed] = []
      try items.forEach { needs.append(.item($0.array)) }
      return .all(of: needs)
    }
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
