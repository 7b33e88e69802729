// Partitioned tables: how rows are told apart, and which of them a partition takes.

extension Syntax {
  /// `PARTITION BY strategy (…)`.
  package struct PartitionKey: Hashable, Sendable {
    package var strategy: Name
    package var elements: [IndexElement]
    @SourcePosition package var position: Int = 0
  }

  /// `FOR VALUES …`, or DEFAULT. MINVALUE and MAXVALUE stand as the columns that they look like.
  package struct PartitionBound: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
      case range(from: [Expression], to: [Expression])
      case list([Expression])
      case hash(modulus: Int, remainder: Int)
      case fallback
    }
    package var kind: Kind
    @SourcePosition package var position: Int = 0
  }

  /// `PARTITION OF parent … FOR VALUES …`.
  package struct PartitionOf: Hashable, Sendable {
    package var parent: QualifiedName
    package var bound: PartitionBound
  }
}

extension SQLParser {
  /// `PARTITION BY RANGE (a, (b + 1) int4_ops)`, if it stands here.
  mutating func parsePartitionKey() throws(SQLError) -> Syntax.PartitionKey? {
    guard at(.partition) else { return nil }
    let position = here
    advance()
    try expect(.by)
    let strategy = try parseLabelName()
    return Syntax.PartitionKey(strategy: strategy, elements: try parseIndexElements(), position: position)
  }

  mutating func parsePartitionBound() throws(SQLError) -> Syntax.PartitionBound {
    let position = here
    if take(.default) { return Syntax.PartitionBound(kind: .fallback, position: position) }
    try expect(.for)
    try expect(.values)
    let kind: Syntax.PartitionBound.Kind
    if take(.from) {
      let from = try parseBoundValues()
      try expect(.to)
      kind = .range(from: from, to: try parseBoundValues())
    } else if take(.in) {
      kind = .list(try parseBoundValues())
    } else {
      try expect(.with)
      kind = try parseModulus(position)
    }
    return Syntax.PartitionBound(kind: kind, position: position)
  }

  private mutating func parseBoundValues() throws(SQLError) -> [Expression] {
    try expect(.leftParen)
    let values = try list { (parser) throws(SQLError) in try parser.parseExpression() }
    try expect(.rightParen)
    return values
  }

  /// `(MODULUS 4, REMAINDER 0)`, in any order.
  private mutating func parseModulus(_ position: Int) throws(SQLError) -> Syntax.PartitionBound.Kind {
    try expect(.leftParen)
    var numbers: [String: Int] = [:]
    repeat {
      let place = here
      let name = try parseLabel()
      guard name == "modulus" || name == "remainder" else {
        throw SQLError(.syntaxError, "unrecognized hash partition bound specification \"\(name)\"", position: place)
      }
      guard numbers[name] == nil else {
        throw SQLError(
          .duplicateObject, "\(name) for hash partition provided more than once", position: place)
      }
      numbers[name] = try parseSignedInteger()
    } while take(.comma)
    try expect(.rightParen)
    for name in ["modulus", "remainder"] where numbers[name] == nil {
      throw SQLError(.syntaxError, "\(name) for hash partition must be specified", position: position)
    }
    return .hash(modulus: numbers["modulus"] ?? 0, remainder: numbers["remainder"] ?? 0)
  }

  /// `PARTITION OF parent [(column constraints, …)] FOR VALUES …`: after the table's name.
  mutating func parsePartitionOf(_ table: inout Syntax.CreateTable) throws(SQLError) {
    try expect(.partition)
    try expect(.of)
    let parent = try parseQualifiedName()
    if take(.leftParen) {
      table.elements = try list { (parser) throws(SQLError) in try parser.parsePartitionElement() }
      try expect(.rightParen)
    }
    table.partitionOf = Syntax.PartitionOf(parent: parent, bound: try parsePartitionBound())
  }

  /// A constraint, or a column's own ones: `a [WITH OPTIONS] NOT NULL DEFAULT 1`.
  private mutating func parsePartitionElement() throws(SQLError) -> Syntax.CreateTable.Element {
    if isTableConstraint() { return .constraint(try parseTableConstraint()) }
    let name = try parseName()
    if take(.with) { try expect(.options) }
    var constraints: [Syntax.ColumnConstraint] = []
    while let constraint = try parseColumnConstraint() { constraints.append(constraint) }
    return .options(name, constraints)
  }
}

extension SQLWriter {
  mutating func partitionKey(_ key: Syntax.PartitionKey) {
    word("PARTITION BY")
    // Words of other clauses are quoted as names.
    let isKnown = ["range", "list", "hash"].contains(key.strategy.text)
    if isKnown { word(key.strategy.text.uppercased()) } else { name(key.strategy) }
    indexElements(key.elements)
  }

  mutating func partitionBound(_ bound: Syntax.PartitionBound) {
    func values(_ values: [Syntax.Expression], _ writer: inout SQLWriter) {
      writer.parenthesized(values) { $0.expression($1) }
    }
    switch bound.kind {
    case .range(let from, let to):
      word("FOR VALUES FROM")
      values(from, &self)
      word("TO")
      values(to, &self)
    case .list(let list):
      word("FOR VALUES IN")
      values(list, &self)
    case .hash(let modulus, let remainder):
      word("FOR VALUES WITH (MODULUS \(modulus), REMAINDER \(remainder))")
    case .fallback: word("DEFAULT")
    }
  }
}
