internal import Platform
package import Syntax

// A tsquery: words joined by `&`, `|`, `!` and `<n>`, which wants the words behind each other, n apart.
//
// The value's bytes are what goes over the wire, all big-endian: the number of nodes in 4 bytes, and then the nodes, each
// operator before its operands and the right operand before the left one:
//
//   1 · weights · prefix · text · 0x00     a word: a bit for each weight that counts (1 D … 8 A; none: all), 1 for `word:*`
//   2 · operator [· distance, 2 bytes]     1 `!`   2 `&`   3 `|`   4 `<n>`, which alone has the distance
//
// In memory the nodes are a list too, so that a query may be as deep as it likes and still go away without a stack.

/// A parsed tsquery.
package struct SearchQuery {
  enum Kind: UInt8 {
    case word = 0
    case not, and, or, phrase
    /// Where a word was that is not searched for; there is none in a value.
    case stop
    /// How strongly it binds.
    var priority: Int {
      switch self {
      case .not: 4
      case .phrase: 3
      case .and: 2
      case .or: 1
      case .word, .stop: 5
      }
    }
  }

  struct Node {
    var kind: Kind
    var text = Bytes.empty
    /// A bit for each weight; 0 for any.
    var weights: UInt8 = 0
    var isPrefix = false
    var distance = 0
    /// The left operand's place in the list; the right one, or the only one, is the next node.
    var left = 0
    /// Where the tree that begins here ends.
    var end = 0

    var isWord: Bool { kind == .word }
    var isBinary: Bool { kind == .and || kind == .or || kind == .phrase }
    static func phrase(_ distance: Int) -> Node { Node(kind: .phrase, distance: distance) }
  }

  static let longestDistance = 1 << 14
  private(set) var nodes: [Node]

  package var isEmpty: Bool { nodes.isEmpty }
  package var count: Int { nodes.count }

  /// - Throws: `damaged` for nodes that are not one tree.
  init(_ list: consuming [Node]) throws(SQLError) {
    nodes = list
    for index in nodes.indices.reversed() {
      var end = index + 1
      for _ in 0..<(nodes[index].isBinary ? 2 : nodes[index].kind == .not ? 1 : 0) {
        guard end < nodes.count else { throw SearchQuery.damaged() }
        if nodes[index].isBinary { nodes[index].left = end }
        end = nodes[end].end
      }
      nodes[index].end = end
    }
    guard nodes.isEmpty || nodes[0].end == nodes.count else { throw SearchQuery.damaged() }
  }

  static func damaged() -> SQLError { SQLError(.invalidBinary, "malformed tsquery: its operators lack operands") }

  static func distanceError() -> SQLError {
    SQLError(
      .invalidParameterValue,
      "distance in phrase operator must be an integer value between zero and \(longestDistance) inclusive")
  }

  /// The texts of the words.
  var words: [Node] { nodes.filter(\.isWord) }
}

// MARK: Bytes

extension SearchQuery {
  /// The texts of the words are borrowed from the value.
  package init(_ value: Value) throws(SQLError) { self = try SearchQuery(reading: value.bytes) }

  private init(reading bytes: Bytes) throws(SQLError) {
    var reader = SearchReader(bytes)
    let count = Int(try reader.number(UInt32.self))
    // The shortest node is `!`.
    guard count <= bytes.count / 2 else { throw SQLError(.invalidBinary, "invalid size of tsquery") }
    var nodes: [Node] = []
    nodes.reserveCapacity(count)
    for _ in 0..<count { nodes.append(try SearchQuery.node(&reader)) }
    try reader.end(.tsquery)
    try self.init(consume nodes)
  }

  private static func node(_ reader: inout SearchReader) throws(SQLError) -> Node {
    let type = try reader.number(UInt8.self)
    if type == 1 {
      var node = Node(kind: .word, weights: try reader.number(UInt8.self))
      guard node.weights <= 15 else {
        throw SQLError(.invalidBinary, "invalid tsquery: invalid weight bitmap")
      }
      node.isPrefix = try reader.number(UInt8.self) != 0
      node.text = try reader.text()
      guard node.text.count <= SearchVector.longestText else {
        throw SQLError(.invalidBinary, "invalid tsquery: operand too long")
      }
      return node
    }
    let number = try reader.number(UInt8.self)
    guard type == 2, 1...4 ~= number, let kind = Kind(rawValue: number) else {
      throw SQLError(.invalidBinary, "unrecognized tsquery node type: \(type == 2 ? number : type)")
    }
    return Node(kind: kind, distance: kind == .phrase ? Int(try reader.number(UInt16.self)) : 0)
  }

  static func decode(_ bytes: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    try SearchQuery(reading: bytes).value(arena)
  }

  func value(_ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: 4 + 12 * nodes.count)
    buffer.append(big: UInt32(nodes.count))
    for node in nodes {
      guard node.isWord else {
        buffer.append(2 as UInt8)
        buffer.append(node.kind.rawValue)
        if node.kind == .phrase { buffer.append(big: UInt16(truncatingIfNeeded: node.distance)) }
        continue
      }
      buffer.append(1 as UInt8)
      buffer.append(node.weights)
      buffer.append(node.isPrefix ? 1 as UInt8 : 0)
      buffer.append(node.text)
      buffer.append(0 as UInt8)
    }
    guard buffer.count <= SearchVector.mostBytes else { throw SQLError(.programLimit, "tsquery is too large") }
    return Value(buffer.copied(into: arena))
  }

  /// PostgreSQL's order: the smaller query first, and then an order of trees in which weights do not count.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    do throws(SQLError) {
      let (a, b) = (try SearchQuery(reading: a), try SearchQuery(reading: b))
      let sizes = [(a.count, b.count), (a.textLength, b.textLength)]
      if let different = sizes.first(where: { $0.0 != $0.1 }) { return different.0 < different.1 ? -1 : 1 }
      return a.isEmpty ? 0 : try SearchTree(a).compare(try SearchTree(b))
    } catch { return a.compare(b) }
  }

  var textLength: Int { nodes.reduce(0) { $0 + $1.text.count } }

  /// Equal queries have the same.
  static func hash(_ bytes: Bytes) -> UInt64 {
    guard let query = try? SearchQuery(reading: bytes) else { return 0 }
    return query.nodes.reduce(UInt64(query.count)) { ValueOrder.mix($0 ^ ValueOrder.hash($1.text)) }
  }
}

// MARK: Text

extension SearchQuery {
  static func write(_ value: Value, into buffer: inout ByteBuffer) throws(SQLError) {
    try SearchQuery(value).write(into: &buffer)
  }

  func write(into buffer: inout ByteBuffer) throws(SQLError) {
    if !isEmpty { try write(0, within: 0, isRightOfPhrase: false, &buffer) }
  }

  private func write(
    _ index: Int, within priority: Int, isRightOfPhrase: Bool, _ buffer: inout ByteBuffer
  ) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "tsquery is nested too deeply") }
    let node = nodes[index]
    guard !node.isWord else { return SearchQuery.write(node, &buffer) }
    let own = node.kind.priority
    let isInParentheses = own < priority || node.kind == .phrase && isRightOfPhrase
    if isInParentheses { buffer.append("( " as StaticString) }
    if node.kind == .not {
      buffer.append(UInt8(ascii: "!"))
      try write(index + 1, within: own, isRightOfPhrase: false, &buffer)
    } else {
      try write(node.left, within: own, isRightOfPhrase: false, &buffer)
      switch node.kind {
      case .and: buffer.append(" & " as StaticString)
      case .or: buffer.append(" | " as StaticString)
      default: buffer.append(node.distance == 1 ? " <-> " : " <\(node.distance)> ")
      }
      try write(index + 1, within: own, isRightOfPhrase: node.kind == .phrase, &buffer)
    }
    if isInParentheses { buffer.append(" )" as StaticString) }
  }

  private static func write(_ node: Node, _ buffer: inout ByteBuffer) {
    SearchWords.quote(node.text, into: &buffer)
    guard node.isPrefix || node.weights != 0 else { return }
    buffer.append(UInt8(ascii: ":"))
    if node.isPrefix { buffer.append(UInt8(ascii: "*")) }
    for weight in [3, 2, 1, 0] where node.weights & 1 << weight != 0 { buffer.append(SearchPlace.letters[weight]) }
  }
}

// MARK: Trees from trees

extension SearchQuery {
  /// Two queries under an operator; one that is empty counts for nothing.
  static func join(_ left: SearchQuery, _ right: SearchQuery, _ node: Node) throws(SQLError) -> SearchQuery {
    if left.isEmpty { return right }
    if right.isEmpty { return left }
    return try SearchQuery([node] + right.nodes + left.nodes)
  }

  var negated: SearchQuery {
    get throws(SQLError) { isEmpty ? self : try SearchQuery([Node(kind: .not)] + nodes) }
  }

  /// What is left of a tree whose stop words are taken out. A phrase grows by the places that they had: with `a` as one,
  /// `b <-> a <-> c` is `b <2> c`. A tree that goes away tells its width on both sides, to be counted once.
  private struct Rest {
    /// In reverse, as trees are built from their ends.
    var nodes: [Node]
    var before = 0
    var behind = 0

    /// Makes this, the left operand, into the tree of `node`.
    mutating func join(_ right: Rest, _ node: Node) {
      let isPhrase = node.kind == .phrase
      if nodes.isEmpty, right.nodes.isEmpty {
        before = isPhrase ? before + node.distance + right.before : max(before, right.before)
        behind = before
      } else if nodes.isEmpty {
        nodes = right.nodes
        before = right.before + (isPhrase ? before + node.distance : 0)
        behind = right.behind
      } else if right.nodes.isEmpty {
        if isPhrase { behind += node.distance + right.behind }
      } else {
        var wider = node
        if isPhrase { wider.distance += behind + right.before }
        nodes.append(contentsOf: right.nodes)
        nodes.append(wider)
        before = isPhrase ? before : 0
        behind = isPhrase ? right.behind : 0
      }
    }
  }

  /// The query without its stop words.
  func withoutStops() throws(SQLError) -> SearchQuery {
    guard nodes.contains(where: { $0.kind == .stop }) else { return self }
    // From the end of the list on, operands come before their operators, and the left one before the right one.
    var stack: [Rest] = []
    for node in nodes.reversed() {
      switch node.kind {
      case .word: stack.append(Rest(nodes: [node]))
      case .stop: stack.append(Rest(nodes: []))
      case .not: if !stack[stack.count - 1].nodes.isEmpty { stack[stack.count - 1].nodes.append(node) }
      case .and, .or, .phrase:
        let right = stack.removeLast()
        stack[stack.count - 1].join(right, node)
      }
    }
    return try SearchQuery(Array((stack.last?.nodes ?? []).reversed()))
  }

  /// What an index can be asked for: without negations, which any row may satisfy; empty if that is all.
  func withoutNegations() throws(SQLError) -> SearchQuery {
    var stack: [[Node]] = []
    for node in nodes.reversed() {
      switch node.kind {
      case .word, .stop: stack.append([node])
      case .not: stack[stack.count - 1] = []
      case .and, .or, .phrase:
        let right = stack.removeLast()
        let isWhole = !right.isEmpty && !stack[stack.count - 1].isEmpty
        if !isWhole, node.kind == .or { stack[stack.count - 1] = [] } else { stack[stack.count - 1] += right }
        if isWhole { stack[stack.count - 1].append(node) }
      }
    }
    return try SearchQuery(Array((stack.last ?? []).reversed()))
  }
}
