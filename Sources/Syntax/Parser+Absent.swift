/// DROP of kinds that nobody can create here: what is named is never there, which dumps and migrations that begin with
/// `DROP … IF EXISTS` need to hear. Of the kinds of text search there are configurations, which are dropped with these words
/// too.
extension SQLParser {
  /// After DROP; nil if the token begins no such kind.
  mutating func parseDropAbsent(_ position: Int) throws(SQLError) -> Statement? {
    guard let kind = takeAbsentKind() else { return nil }
    let ifExists = try takeIfExists()
    var drop = Syntax.DropAbsent(kind: kind, ifExists: ifExists, position: position)
    switch kind {
    case .rule:
      drop.names = [try parseSimpleName()]
      try expect(.on)
      drop.table = try parseAnyName()
    case .operatorClass, .operatorFamily:
      drop.names = [try parseAnyName()]
      try expect(.using)
      drop.method = try parseName()
    default: drop.names = try list { (parser) throws(SQLError) in try parser.parseAnyName() }
    }
    drop.behavior = parseDropBehavior()
    return .dropAbsent(drop)
  }

  private mutating func takeAbsentKind() -> Syntax.DropAbsent.Kind? {
    let next = peek().keyword
    let found: (kind: Syntax.DropAbsent.Kind, words: Int)? =
      switch token.keyword {
      case .access where next == .method: (.accessMethod, 2)
      case .collation: (.collation, 1)
      case .conversion: (.conversion, 1)
      case .event where next == .trigger: (.eventTrigger, 2)
      case .foreign where next == .table: (.foreignTable, 2)
      case .foreign where next == .data: (.foreignDataWrapper, 3)
      case .language: (.language, 1)
      case .procedural where next == .language: (.language, 2)
      case .operator where next == .class: (.operatorClass, 2)
      case .operator where next == .family: (.operatorFamily, 2)
      case .rule: (.rule, 1)
      case .server: (.server, 1)
      case .statistics: (.statistics, 1)
      case .tablespace: (.tablespace, 1)
      case .text where next == .search: textSearchKind().map { ($0, 3) }
      default: nil
      }
    guard let found else { return nil }
    for _ in 0..<found.words { advance() }
    return found.kind
  }

  /// After TEXT SEARCH, where the parser stands before both words.
  private func textSearchKind() -> Syntax.DropAbsent.Kind? {
    var probe = self
    probe.advance()
    probe.advance()
    return switch probe.token.keyword {
    case .parser: .searchParser
    case .dictionary: .searchDictionary
    case .template: .searchTemplate
    case .configuration: .searchConfiguration
    default: nil
    }
  }
}

extension Syntax {
  package struct DropAbsent: Hashable, Sendable {
    /// As messages call it.
    package enum Kind: String, Hashable, Sendable {
      case collation, conversion, language, rule, server, tablespace
      case accessMethod = "access method"
      case eventTrigger = "event trigger"
      case foreignTable = "foreign table"
      case foreignDataWrapper = "foreign-data wrapper"
      case operatorClass = "operator class"
      case operatorFamily = "operator family"
      case statistics = "statistics object"
      case searchParser = "text search parser"
      case searchDictionary = "text search dictionary"
      case searchTemplate = "text search template"
      case searchConfiguration = "text search configuration"

      /// The words behind DROP.
      package var words: String {
        switch self {
        case .statistics: "STATISTICS"
        case .foreignDataWrapper: "FOREIGN DATA WRAPPER"
        default: rawValue.uppercased()
        }
      }
    }
    package var kind: Kind
    package var names: [QualifiedName] = []
    package var ifExists = false
    /// `DROP RULE r ON table`.
    package var table: QualifiedName?
    /// `DROP OPERATOR CLASS c USING method`.
    package var method: Name?
    package var behavior: DropBehavior = .restrict
    @SourcePosition package var position: Int = 0
  }
}

extension SQLWriter {
  mutating func dropAbsent(_ drop: Syntax.DropAbsent) {
    word("DROP " + drop.kind.words)
    if drop.ifExists { word("IF EXISTS") }
    space()
    list(drop.names) { $0.name($1) }
    if let table = drop.table {
      word("ON")
      name(table)
    }
    if let method = drop.method {
      word("USING")
      name(method)
    }
    behavior(drop.behavior)
  }
}
