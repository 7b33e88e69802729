internal import Platform
internal import Syntax

// A tsquery as a tree whose `&` and `|` may have any number of operands: for the order of queries, and for ts_rewrite. Both are
// as PostgreSQL has them, down to the order of operands, which is that of a checksum of their words.

struct SearchTree {
  let node: SearchQuery.Node
  /// A binary operator's right operand comes first.
  private(set) var operands: [SearchTree] = []
  private let checksum: Int32
  /// Whether it was put in by ts_rewrite, which leaves it alone then.
  private var isNew = false

  /// - Throws: `tooComplex` for one that is nested too deeply.
  init(_ query: SearchQuery, at index: Int = 0) throws(SQLError) {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "tsquery is nested too deeply") }
    node = query.nodes[index]
    checksum = node.isWord ? SearchTree.checksum(node.text) : 0
    if node.isWord { return }
    operands = [try SearchTree(query, at: index + 1)]
    if node.isBinary { operands.append(try SearchTree(query, at: node.left)) }
  }

  /// The tree as a query: each operator before its operands, of which it has two at most.
  private func append(to nodes: inout [SearchQuery.Node]) {
    nodes += repeatElement(node, count: max(1, operands.count - 1))
    for operand in operands.prefix(2) + operands.dropFirst(2).reversed() { operand.append(to: &nodes) }
  }

  // MARK: Order

  private static let table: [UInt32] = (0..<256).map { number in
    (0..<8).reduce(UInt32(number)) { value, _ in value & 1 == 0 ? value >> 1 : value >> 1 ^ 0xedb8_8320 }
  }

  /// PostgreSQL's old checksum, which mixes the two directions of CRC-32.
  static func checksum(_ text: Bytes) -> Int32 {
    var value = UInt32.max
    for byte in text { value = table[Int(UInt8(truncatingIfNeeded: value >> 24) ^ byte)] ^ value << 8 }
    return Int32(bitPattern: ~value)
  }

  /// Weights and `:*` do not count.
  func compare(_ other: SearchTree) -> Int {
    func order<T: Comparable>(_ a: T, _ b: T) -> Int { a == b ? 0 : a > b ? -1 : 1 }
    if node.isWord != other.node.isWord { return node.isWord ? 1 : -1 }
    guard !node.isWord else {
      return checksum == other.checksum ? node.text.compare(other.node.text) : order(checksum, other.checksum)
    }
    if node.kind != other.node.kind { return order(node.kind.rawValue, other.node.kind.rawValue) }
    if operands.count != other.operands.count { return order(operands.count, other.operands.count) }
    for (own, theirs) in zip(operands, other.operands) {
      let result = own.compare(theirs)
      if result != 0 { return result }
    }
    return order(node.distance, other.node.distance)
  }

  // MARK: Rewriting

  /// `&` and `|` with all their operands, in order.
  private mutating func normalize() {
    for place in operands.indices { operands[place].normalize() }
    guard node.kind == .and || node.kind == .or else { return }
    operands = operands.flatMap { $0.node.kind == node.kind ? $0.operands : [$0] }
    operands.sort { $0.compare($1) < 0 }
  }

  private mutating func sort() {
    for place in operands.indices { operands[place].sort() }
    if node.kind == .and || node.kind == .or { operands.sort { $0.compare($1) < 0 } }
  }

  /// The query with `new` where `old` was; an empty one takes it out.
  static func rewrite(
    _ query: SearchQuery, _ old: SearchQuery, _ new: SearchQuery
  ) throws(SQLError) -> SearchQuery {
    if query.isEmpty || old.isEmpty { return query }
    var tree = try SearchTree(query)
    var wanted = try SearchTree(old)
    tree.normalize()
    wanted.normalize()
    var replacement = new.isEmpty ? nil : try SearchTree(new)
    replacement?.isNew = true
    guard let result = tree.replacing(wanted, by: replacement) else { return try SearchQuery([]) }
    var nodes: [SearchQuery.Node] = []
    result.append(to: &nodes)
    return try SearchQuery(nodes)
  }

  private func replacing(_ old: SearchTree, by new: SearchTree?) -> SearchTree? {
    if isNew { return self }
    if compare(old) == 0 { return new }
    if node.isWord { return self }
    var copy = self
    copy.replaceSome(old, by: new)
    copy.operands = copy.operands.compactMap { $0.replacing(old, by: new) }
    if copy.operands.isEmpty { return nil }
    return copy.operands.count == 1 && node.kind != .not ? copy.operands[0] : copy
  }

  /// `b | c` is in `a | b | c`.
  private mutating func replaceSome(_ old: SearchTree, by new: SearchTree?) {
    guard node.kind == old.node.kind, operands.count > old.operands.count else { return }
    var rest: [SearchTree] = []
    var found = 0
    for operand in operands {
      let isWanted = found < old.operands.count && operand.compare(old.operands[found]) == 0
      if isWanted { found += 1 } else { rest.append(operand) }
    }
    guard found == old.operands.count else { return }
    operands = rest + (new.map { [$0] } ?? [])
    sort()
  }
}
