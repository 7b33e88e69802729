internal import Syntax

// tsvector and tsquery as bytes of a key (KeyCodec): what `compare` looks at, in its order. Numbers are big-endian, and inverted
// (~) where the greater comes first.
//
//   tsvector   PostgreSQL's size and the number of lexemes, 4 bytes each; for each lexeme 00, or 01 if it has no places; its
//              text, 00; ~ the number of places, and ~ (number · 4 + weight) of each, 2 bytes each
//   tsquery    the number of nodes and of the words' bytes, 4 bytes each; then the nodes in their order, each with ~ its kind:
//              a word has ~ its checksum (4 bytes, sign bit inverted), its text, 00; `<n>` has ~n, 2 bytes, behind its operands

extension SearchVector {
  static func appendKey(_ value: Value, _ buffer: inout ByteBuffer) {
    let lexemes = (try? SearchVector(value))?.lexemes ?? []
    buffer.append(big: UInt32(clamping: storedBytes(lexemes) + 4 * lexemes.count))
    buffer.append(big: UInt32(clamping: lexemes.count))
    for lexeme in lexemes {
      buffer.append(lexeme.places.isEmpty ? 1 as UInt8 : 0)
      KeyCodec.appendValue(Value(lexeme.text), .text, &buffer)
      buffer.append(big: ~UInt16(clamping: lexeme.places.count))
      for place in lexeme.places { buffer.append(big: ~UInt16(place.number << 2 | place.weight)) }
    }
  }

  static func decodeKey(_ key: Bytes, _ offset: inout Int, _ arena: Arena) throws(SQLError) -> Value {
    _ = try KeyCodec.integer(key, &offset, UInt32.self)
    var lexemes: [SearchLexeme] = []
    for _ in 0..<(try KeyCodec.integer(key, &offset, UInt32.self)) {
      _ = try KeyCodec.integer(key, &offset, UInt8.self)
      var lexeme = SearchLexeme(text: try KeyCodec.decodeValue(key, &offset, .text, arena).bytes)
      guard lexeme.text.count <= UInt16.max else { throw KeyCodec.damaged() }
      for _ in 0..<(try ~KeyCodec.integer(key, &offset, UInt16.self)) {
        let bits = Int(try ~KeyCodec.integer(key, &offset, UInt16.self))
        lexeme.places.append(SearchPlace(bits >> 2, weight: bits & 3))
      }
      lexemes.append(lexeme)
    }
    return try make(lexemes, arena)
  }
}

extension SearchQuery {
  /// The operators above a node, with how many operands each still lacks: a query may be deeper than the stack.
  private struct OpenOperators {
    private var open: [(place: Int, lacking: Int)] = []

    /// The places of the operators that end with this node, the innermost first.
    mutating func ending(with node: Node, at place: Int) -> [Int] {
      guard node.isWord else {
        open.append((place, node.isBinary ? 2 : 1))
        return []
      }
      var ended: [Int] = []
      while open.last?.lacking == 1 { ended.append(open.removeLast().place) }
      if !open.isEmpty { open[open.count - 1].lacking = 1 }
      return ended
    }
  }

  static func appendKey(_ value: Value, _ buffer: inout ByteBuffer) {
    guard let query = try? SearchQuery(value) else { return buffer.append(big: 0 as UInt64) }
    buffer.append(big: UInt32(clamping: query.count))
    buffer.append(big: UInt32(clamping: query.textLength))
    var operators = OpenOperators()
    for (place, node) in query.nodes.enumerated() {
      buffer.append(~node.kind.rawValue)
      if node.isWord {
        buffer.append(big: ~(UInt32(bitPattern: SearchTree.checksum(node.text)) ^ (1 << 31)))
        KeyCodec.appendValue(Value(node.text), .text, &buffer)
      }
      for ended in operators.ending(with: node, at: place) where query.nodes[ended].kind == .phrase {
        buffer.append(big: ~UInt16(clamping: query.nodes[ended].distance))
      }
    }
  }

  /// An equal query: without weights and `:*`.
  static func decodeKey(_ key: Bytes, _ offset: inout Int, _ arena: Arena) throws(SQLError) -> Value {
    let count = Int(try KeyCodec.integer(key, &offset, UInt32.self))
    _ = try KeyCodec.integer(key, &offset, UInt32.self)
    var nodes: [Node] = []
    var operators = OpenOperators()
    for place in 0..<count {
      guard let kind = Kind(rawValue: try ~KeyCodec.integer(key, &offset, UInt8.self)), kind != .stop else {
        throw KeyCodec.damaged()
      }
      nodes.append(Node(kind: kind))
      if kind == .word {
        _ = try KeyCodec.integer(key, &offset, UInt32.self)
        nodes[place].text = try KeyCodec.decodeValue(key, &offset, .text, arena).bytes
      }
      for ended in operators.ending(with: nodes[place], at: place) where nodes[ended].kind == .phrase {
        nodes[ended].distance = Int(try ~KeyCodec.integer(key, &offset, UInt16.self))
      }
    }
    guard let query = try? SearchQuery(nodes) else { throw KeyCodec.damaged() }
    return try query.value(arena)
  }
}
