package import Synod
internal import Syntax

/// Statements that make again what is in a database, but for its rows, read within the transaction that is open.
///
/// Running them in their order makes an equal one; each part needs those before it. A type or a function that is made of a
/// table's rows stands behind the table. Roles, owners and privileges are not in it: roles belong to the server.
package struct SchemaScript {
  /// Names are told as they are found in `public`, values as they can be read anywhere. Who cannot see all rows gets an error
  /// instead of a part of them.
  package static let settings = """
    SET LOCAL search_path = public; SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; \
    SET LOCAL DateStyle = 'ISO, MDY'; SET LOCAL IntervalStyle = postgres; SET LOCAL bytea_output = hex; \
    SET LOCAL TimeZone = 'UTC'; SET LOCAL row_security = off; SET LOCAL standard_conforming_strings = on
    """

  package struct Publication {
    package var name: String
    package var statements: [String]
  }

  package private(set) var tables: [SchemaObject] = []
  /// Up to the tables. What stands apart in a dump begins with an empty line.
  package private(set) var beforeRows: [String] = []
  /// What is faster, or possible at all, when rows are there.
  package private(set) var afterRows: [String] = []
  /// Those of `afterRows` that have triggers fire for what a subscription brings, and those that must follow them.
  package private(set) var replicaTriggers: [String] = []
  package private(set) var comments: [String] = []
  /// Of the whole database alone, like what follows.
  package private(set) var publications: [Publication] = []
  /// They follow nothing until they are enabled. Nil: the role may not read how their publishers are reached.
  package private(set) var subscriptions: [String]? = []
  /// Their names: the server writes what makes them again.
  package private(set) var topics: [String] = []
  private let reader: SchemaReader
  private let isWanted: (String?) -> Bool

  /// - Parameter matches: asked for each table's name; nil: all there is.
  package init(_ connection: any ShellConnection, matches: ((String) -> Bool)? = nil) throws(DatabaseError) {
    let reader = SchemaReader(connection)
    let isWhole = matches == nil
    let objects = try reader.objects()
    let tables = objects.filter { $0.kind == .table && matches?($0.name) ?? true }
    let names = Set(tables.map(\.qualifiedName))
    func isWanted(_ table: String?) -> Bool { isWhole || table.map(names.contains) ?? false }
    (self.reader, self.tables, self.isWanted) = (reader, tables, isWanted)
    let schemas = try reader.schemas().filter { schema in isWhole || names.contains { $0.hasPrefix(schema + ".") } }
    beforeRows = schemas.map { "CREATE SCHEMA IF NOT EXISTS \($0)" }
    let types = isWhole ? try reader.types() : TypeDefinitions()
    beforeRows += types.free
    // Defaults, checks and indexes may call functions, whose bodies may name tables that are not there yet.
    let functions =
      isWhole
      ? try reader.searchConfigurations() + reader.functions() + reader.aggregates() + reader.signs() : []
    func definitions(needing kind: TypeDefinitions.Rows) -> [String] {
      functions.filter { types.rows(in: $0.types) == kind }.map(\.definition)
    }
    if !functions.isEmpty { beforeRows.append("SET LOCAL check_function_bodies = off") }
    beforeRows += definitions(needing: .none) + types.constraints(needing: .none)
    let sequences = objects.filter { $0.kind == .sequence && isWanted($0.qualifiedTable) }
    beforeRows += sequences.map(\.definition) + types.inOrder(tables).map { "\n" + $0 }
    beforeRows += definitions(needing: .ofTables) + types.constraints(needing: .ofTables)

    let views = Set(objects.filter { $0.kind == .view }.map(\.qualifiedName))
    let indexes = objects.filter { $0.kind == .index && isWanted($0.qualifiedTable) }
    func isOfView(_ index: SchemaObject) -> Bool { index.qualifiedTable.map(views.contains) ?? false }
    afterRows = indexes.filter { !isOfView($0) }.map(\.definition)
    afterRows += tables.flatMap(\.attachments).filter { names.contains($0.parent) }.map(\.statement)
    if isWhole { afterRows += try Self.views(objects.filter { $0.kind == .view }, reader) }
    afterRows += indexes.filter(isOfView).map(\.definition) + types.ofViews
    afterRows += definitions(needing: .ofViews) + types.constraints(needing: .ofViews)
    afterRows += tables.flatMap(\.laterStatements) + sequences.flatMap(\.laterStatements)
    afterRows += try reader.replicaIdentities().filter { isWanted($0.table) }.map(\.statement)
    if isWhole {
      let (triggers, states) = (try reader.triggers(), try reader.partitionTriggerStates())
      afterRows += try triggers.flatMap(\.statements) + states + reader.policies()
      replicaTriggers = triggers.compactMap(\.forReplicas) + states
    }
    comments = try reader.comments().filter { isWanted($0.relation) }.map(\.statement)
    guard isWhole else { return }
    (publications, subscriptions) = (try reader.publications(), try reader.subscriptions())
    topics = try reader.topics()
  }

  private static func views(_ views: [SchemaObject], _ reader: SchemaReader) throws(DatabaseError) -> [String] {
    let paths = try reader.viewPaths()
    return views.flatMap { view -> [String] in
      // Of schemas that are all gone nothing is left to name.
      guard let path = paths[view.qualifiedName].map({ $0.isEmpty ? "''" : $0 }) else { return [view.definition] }
      // With another path, where `public` may not come first, the view's own name says its schema.
      var definition = view.definition
      if view.qualifiedName == SQLWriter.quoted(view.name) {
        let head = definition.hasPrefix("CREATE M") ? "CREATE MATERIALIZED VIEW " : "CREATE VIEW "
        definition = "\(head)public.\(definition.dropFirst(head.count))"
      }
      return ["SET LOCAL search_path = \(path)", definition, "SET LOCAL search_path = public"]
    }
  }

  /// A relation's name as `SchemaObject.qualifiedName` has it.
  package static func name(_ name: String, in schema: String) -> String { SchemaReader.qualified(name, schema) }

  /// Sets sequences to where they stand now.
  package func sequenceValues() throws(DatabaseError) -> [String] {
    var statements: [String] = []
    for sequence in try reader.sequenceStates() where isWanted(sequence.owner) {
      guard let state = try reader.ask("SELECT last_value, is_called FROM \(sequence.name)").first,
        let value = state[0], state != [sequence.start, "f"]
      else { continue }
      statements.append(
        "SELECT pg_catalog.setval(\(sqlLiteral(sequence.name, .text)), \(value), \(state[1] == "t"))")
    }
    return statements
  }
}
