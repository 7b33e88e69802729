internal import Syntax
internal import Values

/// Definitions of catalog objects as PostgreSQL's pg_get_… functions print them.
enum CatalogText {
  static func qualified(_ name: String, _ schema: ObjectID, _ catalog: CatalogSnapshot) -> String {
    let space = catalog.schema(schema)?.name ?? "public"
    return "\(SQLWriter.quoted(space)).\(SQLWriter.quoted(name))"
  }

  /// One column of an index's key.
  /// `pretty`: without the parentheses that nothing needs; nil for messages, which have one pair.
  static func key(
    _ key: IndexKey, _ table: TableDescriptor, options: Bool, pretty: Bool? = nil, in method: IndexMethod = .btree
  ) -> String {
    var text = "?"
    if let column = key.column {
      text = SQLWriter.quoted(table.column(column).name)
    } else if let expression = key.expression {
      text = pretty == true ? brief(expression) : expression.text
      if !expression.tree.isCall, pretty != nil || !isWrapped(text) { text = "(\(text))" }
    }
    guard options else { return text }
    if let order = key.order { text += " \(order.name)" }
    if let items = key.items, !items.name.isEmpty, items != ItemClass.usual(for: key.type) {
      text += " \(items.name(in: method))"
    }
    if key.descending { text += " DESC" }
    if key.nullsFirst != key.descending { text += key.nullsFirst ? " NULLS FIRST" : " NULLS LAST" }
    return text
  }

  static func brief(_ expression: StoredExpression) -> String {
    var writer = SQLWriter(parentheses: .brief)
    writer.expression(expression.tree)
    return writer.text
  }

  /// Whether one pair of parentheses holds all of an expression: that of `(a).b` does not.
  private static func isWrapped(_ text: String) -> Bool {
    guard text.hasPrefix("("), text.hasSuffix(")") else { return false }
    let lexer = Lexer(checked: Array(text.utf8) + [0])
    var (depth, token) = (0, lexer.token(at: 0))
    while token.kind != .end, token.kind != .invalid {
      if token.kind == .leftParen { depth += 1 }
      if token.kind == .rightParen { depth -= 1 }
      if depth == 0 { return Int(token.end) == text.utf8.count }
      token = lexer.token(at: Int(token.end))
    }
    return false
  }

  /// pg_get_indexdef(index).
  /// `pretty`: without the parentheses that nothing needs.
  /// `context`: whom it is told to; without one the expressions are as the catalog keeps them.
  static func index(
    _ index: IndexDescriptor, _ catalog: CatalogSnapshot, pretty: Bool = false, to context: SystemContext? = nil
  ) -> String {
    guard let table = catalog.tables[index.table] else { return "" }
    func whole(_ expression: StoredExpression) -> StoredExpression {
      let whole = catalog.whole(expression)
      return context?.told(whole, of: table) ?? whole
    }
    var index = index
    for place in index.keys.indices { index.keys[place].expression = index.keys[place].expression.map(whole) }
    index.predicate = index.predicate.map(whole)
    let method = index.method
    let keys = index.keys.map { key($0, table, options: true, pretty: pretty, in: method) }.joined(separator: ", ")
    var text = "CREATE \(index.isUnique ? "UNIQUE " : "")INDEX \(SQLWriter.quoted(index.name)) ON "
    if table.isPartitioned { text += "ONLY " }
    text += "\(qualified(table.name, table.schema, catalog)) USING \(method.name) (\(keys))"
    text += including(index, table)
    if index.nullsNotDistinct { text += " NULLS NOT DISTINCT" }
    text += with(index.options)
    if let predicate = index.predicate, pretty {
      text += " WHERE \(brief(predicate))"
    } else if let predicate = index.predicate {
      text += " WHERE \(predicate.text.hasPrefix("(") ? predicate.text : "(\(predicate.text))")"
    }
    return text
  }

  /// ` WITH (fillfactor='70')` of `fillfactor=70`.
  private static func with(_ options: [String]) -> String {
    let written = options.map { option in
      let parts = option.split(separator: "=", maxSplits: 1).map(String.init)
      let value = parts.count > 1 ? parts[1] : ""
      return parts[0] + "=" + (SQLWriter.quoted(value) == value ? value : SQLWriter.literal(value))
    }
    return written.isEmpty ? "" : " WITH (\(written.joined(separator: ", ")))"
  }

  /// What stands behind an index's key: the columns that go with it.
  static func including(_ index: IndexDescriptor, _ table: TableDescriptor) -> String {
    guard !index.included.isEmpty else { return "" }
    return " INCLUDE (\(index.included.map { SQLWriter.quoted(table.column($0).name) }.joined(separator: ", ")))"
  }

  /// pg_get_constraintdef(constraint).
  /// `pretty`: without the parentheses that nothing needs.
  static func constraint(
    _ id: ObjectID, _ catalog: CatalogSnapshot, searchPath: [String], pretty: Bool = false,
    to context: SystemContext? = nil
  ) -> String? {
    let near = catalog.naming(id)
    for table in near.tables {
      func names(_ columns: [Int], _ table: TableDescriptor) -> String {
        columns.map { SQLWriter.quoted(table.column($0).name) }.joined(separator: ", ")
      }
      for index in table.indexes where index.constraint == id {
        if !index.exclusion.isEmpty { return exclusion(index, table) }
        let word = index.isPrimary ? "PRIMARY KEY" : index.nullsNotDistinct ? "UNIQUE NULLS NOT DISTINCT" : "UNIQUE"
        var text = "\(word) (\(names(index.keys.compactMap(\.column), table)))" + including(index, table)
        if index.deferrable { text += " DEFERRABLE" }
        if index.initiallyDeferred { text += " INITIALLY DEFERRED" }
        return text
      }
      for var check in table.checks where check.id == id {
        check.expression = catalog.whole(check.expression)
        if let context { check.expression = context.told(check.expression, of: table) }
        if pretty {
          return "CHECK (\(brief(check.expression)))" + (check.noInherit ? " NO INHERIT" : "")
            + (check.isValidated ? "" : " NOT VALID")
        }
        let text = check.expression.text
        let isWrapped = text.hasPrefix("(")
        return "CHECK (\(isWrapped ? text : "(\(text))"))" + (check.noInherit ? " NO INHERIT" : "")
          + (check.isValidated ? "" : " NOT VALID")
      }
      for key in table.foreignKeys where key.id == id {
        guard let parent = catalog.tables[key.referencedTable] else { return nil }
        let isVisible = catalog.isVisible(.table(parent), searchPath: searchPath)
        var text = "FOREIGN KEY (\(names(key.columns, table))) REFERENCES "
        text += isVisible ? SQLWriter.quoted(parent.name) : qualified(parent.name, parent.schema, catalog)
        text += "(\(names(key.referencedColumns, parent)))"
        if key.matchFull { text += " MATCH FULL" }
        let words = ["", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"]
        if key.onUpdate != .noAction { text += " ON UPDATE \(words[Int(key.onUpdate.rawValue)])" }
        if key.onDelete != .noAction { text += " ON DELETE \(words[Int(key.onDelete.rawValue)])" }
        if !key.setColumns.isEmpty { text += " (\(names(key.setColumns, table)))" }
        if key.deferrable { text += " DEFERRABLE" }
        if key.initiallyDeferred { text += " INITIALLY DEFERRED" }
        return text + (key.isValidated ? "" : " NOT VALID")
      }
    }
    for type in near.types {
      if let check = type.domain?.checks.first(where: { $0.id == id }) { return domainCheck(check, pretty: pretty) }
    }
    return nil
  }

  private static func exclusion(_ index: IndexDescriptor, _ table: TableDescriptor) -> String {
    let elements = zip(index.keys, index.exclusion).map { "\(key($0, table, options: false)) WITH \($1)" }
    let condition = index.predicate.map { " WHERE (\($0.text))" } ?? ""
    return "EXCLUDE USING \(index.method.name) (\(elements.joined(separator: ", ")))\(condition)"
  }

  /// A domain's CHECK, with VALUE written as PostgreSQL does.
  private static func domainCheck(_ check: CheckConstraint, pretty: Bool) -> String {
    let tree = check.expression.tree.mapped { node in
      guard case .column(["value"]) = node.kind else { return node }
      var copy = node
      copy.kind = .column(["VALUE"])
      return copy
    }
    var writer = SQLWriter(parentheses: pretty ? .needed : .always)
    writer.expression(tree)
    let text = writer.text.replacing("\"VALUE\"", with: "VALUE")
    return "CHECK (\(pretty || text.hasPrefix("(") ? text : "(\(text))"))" + (check.isValidated ? "" : " NOT VALID")
  }
}

extension Syntax.Expression {
  var isCall: Bool {
    if case .function = kind { true } else { false }
  }
}
