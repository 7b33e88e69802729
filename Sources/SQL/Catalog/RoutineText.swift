internal import Syntax
internal import Values

/// Functions and triggers as PostgreSQL's pg_get_… functions print them.
enum RoutineText {
  /// - Parameter identity: without defaults, as DROP and COMMENT need them.
  static func arguments(_ routine: RoutineDescriptor, identity: Bool = false) -> String {
    let shown = routine.parameters.filter { $0.mode != .table && !(identity && $0.mode == .out) }
    return shown.map { parameter in
      var text: String
      switch parameter.mode {
      case .in: text = routine.kind == .procedure ? "IN " : ""
      case .out: text = "OUT "
      case .inout: text = "INOUT "
      case .variadic: text = "VARIADIC "
      case .table: text = ""
      }
      if !parameter.name.isEmpty { text += SQLWriter.quoted(parameter.name) + " " }
      text += SQLType(parameter.type.id).description
      if !identity, let value = parameter.defaultValue {
        text += " DEFAULT \(value.constantText(of: parameter.type) ?? value.text)"
      }
      return text
    }.joined(separator: ", ")
  }

  static func result(_ routine: RoutineDescriptor) -> String? {
    if routine.kind == .procedure { return nil }
    let columns = routine.parameters.filter { $0.mode == .table }
    if !columns.isEmpty {
      let list = columns.map { "\(SQLWriter.quoted($0.name)) \(SQLType($0.type.id).description)" }
      return "TABLE(\(list.joined(separator: ", ")))"
    }
    return (routine.returnsSet ? "SETOF " : "") + routine.result.description
  }

  /// The statement that makes the function again.
  static func definition(_ routine: RoutineDescriptor, _ catalog: CatalogSnapshot, searchPath: [String]) -> String {
    let word = routine.kind == .procedure ? "PROCEDURE" : "FUNCTION"
    let name = CatalogText.qualified(routine.name, routine.schema, catalog)
    var text = "CREATE OR REPLACE \(word) \(name)(\(arguments(routine)))\n"
    if let result = result(routine) { text += " RETURNS \(result)\n" }
    text += " LANGUAGE \(SQLWriter.quoted(routine.language))\n"
    var words: [String] = []
    if routine.volatility != .volatile { words.append(routine.volatility == .stable ? "STABLE" : "IMMUTABLE") }
    if routine.parallel != "u" { words.append("PARALLEL \(routine.parallel == "s" ? "SAFE" : "RESTRICTED")") }
    if routine.isStrict { words.append("STRICT") }
    if routine.isSecurityDefiner { words.append("SECURITY DEFINER") }
    if routine.isLeakproof { words.append("LEAKPROOF") }
    func number(_ value: Double) -> String { Int(exactly: value).map { "\($0)" } ?? "\(value)" }
    if routine.cost != 100 { words.append("COST \(number(routine.cost))") }
    if routine.rows > 0, routine.rows != 1000 { words.append("ROWS \(number(routine.rows))") }
    if !words.isEmpty { text += " \(words.joined(separator: " "))\n" }
    for (name, value) in routine.settings.sorted(by: { $0.key < $1.key }) {
      let values = name == "search_path" ? Settings.identifiers(value) : [value]
      let list = values.isEmpty ? "''" : values.map { SQLWriter.literal($0) }.joined(separator: ", ")
      text += " SET \(name) TO \(list)\n"
    }
    // The tag must not be in the body, nor begin at its end. By bytes, as it is read.
    var tag = "$function$"
    while Array(routine.body.utf8).firstRange(of: Array(tag.utf8.dropLast())) != nil { tag = "$x" + tag.dropFirst() }
    return text + "AS \(tag)\(routine.body)\(tag)\n"
  }

  static func trigger(
    _ trigger: TriggerDescriptor, _ catalog: CatalogSnapshot, searchPath: [String], pretty: Bool
  ) -> String {
    let function = catalog.routine(trigger.function) ?? .systemTrigger(trigger.function)
    guard let table = catalog.owner(of: trigger), let function else { return "" }
    var text = "CREATE \(trigger.isConstraint ? "CONSTRAINT " : "")TRIGGER \(SQLWriter.quoted(trigger.name)) "
    text += trigger.timing
    var events: [String] = []
    if trigger.kind.contains(.insert) { events.append("INSERT") }
    if trigger.kind.contains(.delete) { events.append("DELETE") }
    if trigger.kind.contains(.update) {
      let columns = trigger.columns.map { SQLWriter.quoted(table.column($0).name) }.joined(separator: ", ")
      events.append(columns.isEmpty ? "UPDATE" : "UPDATE OF \(columns)")
    }
    if trigger.kind.contains(.truncate) { events.append("TRUNCATE") }
    text += " \(events.joined(separator: " OR ")) ON "
    text +=
      pretty && catalog.isVisible(.table(table), searchPath: searchPath)
      ? SQLWriter.quoted(table.name) : CatalogText.qualified(table.name, table.schema, catalog)
    if trigger.isConstraint {
      text += " \(trigger.deferrable ? "" : "NOT ")DEFERRABLE INITIALLY "
      text += trigger.initiallyDeferred ? "DEFERRED" : "IMMEDIATE"
    }
    if trigger.oldTable != nil || trigger.newTable != nil { text += " REFERENCING" }
    if let name = trigger.oldTable { text += " OLD TABLE AS \(SQLWriter.quoted(name))" }
    if let name = trigger.newTable { text += " NEW TABLE AS \(SQLWriter.quoted(name))" }
    text += trigger.kind.contains(.row) ? " FOR EACH ROW" : " FOR EACH STATEMENT"
    if let condition = trigger.condition {
      var writer = SQLWriter(parentheses: pretty ? .needed : .always)
      writer.expression(condition.tree)
      text += " WHEN (\(writer.text))"
    }
    let schema = catalog.schema(function.schema)?.name ?? "public"
    let name =
      searchPath.contains(schema) || function.isSystemTrigger
      ? SQLWriter.quoted(function.name) : CatalogText.qualified(function.name, function.schema, catalog)
    return text
      + " EXECUTE FUNCTION \(name)(\(trigger.arguments.map { SQLWriter.literal($0) }.joined(separator: ", ")))"
  }
}
