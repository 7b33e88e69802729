internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  // MARK: Views

  func createView(_ create: Syntax.CreateView) throws(SQLError) -> String {
    let options = try viewOptions(create.options, from: (create.checkOption, false, false))
    var schema = try schema(for: create.name, create.temporary ? .temporary : .permanent)
    var query = create.query
    if create.recursive {
      guard !create.columns.isEmpty else {
        throw SQLError(.syntaxError, "CREATE RECURSIVE VIEW needs a list of columns", position: place(create.position))
      }
      let inner = query
      var select = Syntax.Select()
      select.targets = create.columns.map {
        Syntax.Target(expression: Syntax.Expression(.column([$0.text]), 0))
      }
      select.from = [
        .relation(
          Syntax.RelationReference(relation: Syntax.RelationName(name: Syntax.QualifiedName([create.name.name]))))
      ]
      let table = Syntax.CommonTable(
        name: Syntax.Name(create.name.name), columns: create.columns, statement: .query(inner))
      query = Syntax.Query(with: Syntax.With(recursive: true, tables: [table]), body: .select(select))
    }
    let binder = try definingBinder()
    binder.definesView = true
    binder.noteLiterals()
    let bound = try binder.bind(query, parent: nil)
    query = binder.writtenOut(query)
    guard create.columns.count <= bound.columns.count else {
      throw SQLError(.syntaxError, "CREATE VIEW specifies more column names than columns")
    }
    let dependencies = binder.relationsUsed.union(binder.resolver.relationsNamed)
    let readsTemporary = dependencies.contains { session.temporary?.records[$0] != nil }
    if readsTemporary, schema.id != .temporarySchema {
      notice(.successfulCompletion, "view \"\(create.name.name)\" will be a temporary view")
      schema = try self.schema(for: create.name, .temporary)
    }
    var columns: [ViewColumn] = []
    for (index, column) in bound.columns.enumerated() {
      let name = index < create.columns.count ? create.columns[index].text : column.name
      guard !columns.contains(where: { $0.name == name }) else {
        throw SQLError(.duplicateColumn, "column \"\(name)\" specified more than once")
      }
      columns.append(ViewColumn(name: name, type: try binder.resolver.settle(column.expression).type))
    }
    var id: ObjectID?
    var replaced: ViewDescriptor?
    var owner = try newOwner()
    if let existing = try catalog().relation(create.name.name, in: schema.id) {
      guard create.orReplace else {
        throw SQLError(.duplicateTable, "relation \"\(create.name.name)\" already exists")
      }
      guard case .view(let old) = existing else {
        throw SQLError(.wrongObjectType, "\"\(create.name.name)\" is not a view")
      }
      guard try session.rights().owns(old.owner) else { throw Rights.notOwner("view", old.name) }
      try checkReplaceable(old, columns)
      guard try !reaches(old.id, from: dependencies) else {
        throw SQLError(
          .invalidObjectDefinition, "infinite recursion detected in rules for relation \"\(old.name)\"",
          detail: "The new query of view \(old.name) reads the view itself.")
      }
      id = old.id
      owner = old.owner
      replaced = old
    } else {
      try requireNoType(create.name.name, schema)
    }
    var path = session.searchPath
    if schema.id != .temporarySchema {
      path = try lastingPath()
      query = binder.stored(query, path)
    }
    var writer = SQLWriter()
    writer.query(query)
    var final = ObjectID(0)
    if let id { final = id } else { final = try newID() }
    var made = ViewDescriptor(
      id: final, name: create.name.name, schema: schema.id, owner: owner, columns: columns, text: writer.text,
      query: query,
      searchPath: path,
      dependencies: dependencies.union(binder.typesUsed).sorted())
    (made.checkOption, made.asksInvoker, made.isBarrier) = options
    let view = made
    if view.checkOption != nil { try mustBeUpdatable(view) }
    if let replaced {
      let added = columns.dropFirst(replaced.columns.count).map(\.name)
      try keepingReaders(of: final, adding: added) { () throws(SQLError) in try put([.view(view)]) }
      // Its rows may be values elsewhere.
      try reshape(
        try self.catalog().rowType(of: final), sources: columns.indices.map { $0 < replaced.columns.count ? $0 : nil },
        of: replaced.columns.count)
    } else {
      try apply { changes throws(SQLError) in
        changes.put(.view(view))
        try applyDefaultAccess(.table, final, owner: owner, schema: schema.id, &changes)
      }
    }
    return "CREATE VIEW"
  }

  /// The schemas of the session's path that are there, for everyone.
  func lastingPath() throws(SQLError) -> [String] {
    let catalog = try catalog()
    let path = session.searchPath.filter { $0 != session.temporary?.schemaName && catalog.schema(named: $0) != nil }
    return path.isEmpty ? ["public"] : path
  }

  /// Whether a query that reads `relations` reads the view `id`, itself or through others.
  private func reaches(_ id: ObjectID, from relations: Set<ObjectID>) throws(SQLError) -> Bool {
    let catalog = try catalog()
    var seen = relations
    var open = Array(relations)
    while let next = open.popLast() {
      if next == id { return true }
      for below in catalog.query(of: next)?.dependencies ?? [] where seen.insert(below).inserted { open.append(below) }
    }
    return false
  }

  private typealias ViewOptions = (check: Syntax.CreateView.CheckOption?, asksInvoker: Bool, isBarrier: Bool)

  private func viewOptions(_ options: [Syntax.Option], from given: ViewOptions) throws(SQLError) -> ViewOptions {
    var (check, asksInvoker, isBarrier) = given
    for option in options {
      let value: String
      switch option.value {
      case .word(let text)?, .string(let text)?, .number(let text)?: value = text.lowercased()
      default: value = "true"
      }
      func flag() throws(SQLError) -> Bool {
        switch value {
        case "true", "on", "yes", "1", "t", "y": return true
        case "false", "off", "no", "0", "f", "n": return false
        default:
          throw SQLError(.invalidParameterValue, "invalid value for boolean option \"\(option.name)\": \(value)")
        }
      }
      switch option.name.lowercased() {
      case "check_option":
        guard value == "local" || value == "cascaded" else {
          throw SQLError(
            .invalidParameterValue, "invalid value for enum option \"check_option\": \(value)",
            detail: "Valid values are \"local\" and \"cascaded\".")
        }
        check = value == "local" ? .local : .cascaded
      case "security_invoker": asksInvoker = try flag()
      case "security_barrier": isBarrier = try flag()
      default:
        throw SQLError(
          .invalidParameterValue, "unrecognized parameter \"\(option.name)\"", position: place(option.position))
      }
    }
    return (check, asksInvoker, isBarrier)
  }

  /// ALTER VIEW … SET and RESET.
  func setViewOptions(_ relation: Relation, _ options: [Syntax.Option], isReset: Bool) throws(SQLError) {
    guard case .view(var view) = relation else { return }
    if isReset {
      for option in options {
        if option.name.lowercased() == "check_option" { view.checkOption = nil }
        if option.name.lowercased() == "security_invoker" { view.asksInvoker = false }
        if option.name.lowercased() == "security_barrier" { view.isBarrier = false }
      }
    } else {
      (view.checkOption, view.asksInvoker, view.isBarrier) = try viewOptions(
        options, from: (view.checkOption, view.asksInvoker, view.isBarrier))
      if view.checkOption != nil { try mustBeUpdatable(view) }
    }
    try put(.view(view))
  }

  /// - Throws: 0A000 where WITH CHECK OPTION would check nothing.
  private func mustBeUpdatable(_ view: ViewDescriptor) throws(SQLError) {
    var reason: String?
    let catalog = try catalog()
    do throws(SimpleView.Obstacle) {
      let simple = try SimpleView(view, catalog)
      let below = try? catalog.relation(simple.source.relation.name, searchPath: view.searchPath)
      if let below, simple.columns(of: below).allSatisfy({ $0 == nil }) {
        reason = "Views that have no updatable columns are not automatically updatable."
      }
    } catch { reason = error.reason }
    guard let reason else { return }
    throw SQLError(
      .featureNotSupported, "WITH CHECK OPTION is supported only on automatically updatable views", hint: reason)
  }

  private func checkReplaceable(_ old: ViewDescriptor, _ columns: [ViewColumn]) throws(SQLError) {
    guard columns.count >= old.columns.count else {
      throw SQLError(.invalidTableDefinition, "cannot drop columns from view")
    }
    for (had, has) in zip(old.columns, columns) {
      guard had.name == has.name else {
        throw SQLError(
          .invalidTableDefinition, "cannot change name of view column \"\(had.name)\" to \"\(has.name)\"",
          hint: "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
      }
      guard had.type.id == has.type.id else {
        throw SQLError(
          .invalidTableDefinition,
          "cannot change data type of view column \"\(had.name)\" from \(had.type.description) to \(has.type.description)"
        )
      }
    }
    let rows = try catalog().rowType(of: old.id)
    for column in columns.dropFirst(old.columns.count) { try refuse(column.type, within: rows) }
  }

  // MARK: Sequences

  func createSequence(_ create: Syntax.CreateSequence) throws(SQLError) -> String {
    let schema = try schema(for: create.name, create.persistence)
    guard try isFree(create.name.name, schema, ifNotExists: create.ifNotExists, at: create.name.position) else {
      return "CREATE SEQUENCE"
    }
    let id = try newID()
    var sequence = SequenceDescriptor(
      id: id, name: create.name.name, schema: schema.id, owner: try newOwner(), storage: id)
    try configure(&sequence, create.options, isNew: true)
    let final = sequence
    try apply { changes throws(SQLError) in
      changes.put(.sequence(final))
      try applyDefaultAccess(.sequence, id, owner: final.owner, schema: schema.id, &changes)
    }
    return "CREATE SEQUENCE"
  }

  private static func range(of type: SQLType) -> ClosedRange<Int64> {
    switch type.id {
    case .int2: Int64(Int16.min)...Int64(Int16.max)
    case .int4: Int64(Int32.min)...Int64(Int32.max)
    default: Int64.min...Int64.max
    }
  }

  /// Applies options to a sequence, with PostgreSQL's checks.
  func configure(
    _ sequence: inout SequenceDescriptor, _ options: [Syntax.SequenceOption], isNew: Bool
  ) throws(SQLError) {
    func number(_ text: String, _ position: Int) throws(SQLError) -> Int64 {
      guard let value = Int64(text) else {
        throw SQLError(
          .numericOutOfRange, "value \"\(text)\" is out of range for type bigint", position: place(position))
      }
      return value
    }
    let state = isNew ? nil : try standing(sequence)
    var minimum: String??
    var maximum: String??
    var start: Int64?
    var restart: String??
    for option in options {
      let position = option.position
      switch option.kind {
      case .type(let name):
        let type = try TypeBinding.type(name)
        guard [.int2, .int4, .int8].contains(type.id) else {
          throw SQLError(.invalidParameterValue, "sequence type must be smallint, integer, or bigint")
        }
        // What was the type's own bound is that of the new one.
        let before = Self.range(of: sequence.type)
        if !isNew, maximum == nil, sequence.maximum == before.upperBound { maximum = .some(nil) }
        if !isNew, minimum == nil, sequence.minimum == before.lowerBound { minimum = .some(nil) }
        sequence.type = type
      case .increment(let text):
        sequence.increment = try number(text, position)
        guard sequence.increment != 0 else {
          throw SQLError(.invalidParameterValue, "INCREMENT must not be zero", position: place(position))
        }
      case .minimum(let text): minimum = .some(text)
      case .maximum(let text): maximum = .some(text)
      case .start(let text): start = try number(text, position)
      case .restart(let text): restart = .some(text)
      case .cache(let text):
        sequence.cache = try number(text, position)
        guard sequence.cache > 0 else {
          throw SQLError(.invalidParameterValue, "CACHE (\(text)) must be greater than zero", position: place(position))
        }
      case .cycle(let cycles): sequence.cycles = cycles
      case .ownedBy(let name): try own(&sequence, name)
      case .name(let name):
        guard isNew, sequence.isIdentity, let schema = try catalog().schema(sequence.schema) else {
          throw SQLError(.syntaxError, "invalid sequence option SEQUENCE NAME", position: place(position))
        }
        _ = try isFree(name.name, schema, ifNotExists: false, at: 0)
        sequence.name = name.name
      }
    }
    let range = Self.range(of: sequence.type)
    let ascending = sequence.increment > 0
    if isNew || maximum != nil {
      sequence.maximum =
        try (maximum ?? nil).map { (t) throws(SQLError) in try number(t, 0) } ?? (ascending ? range.upperBound : -1)
    }
    if isNew || minimum != nil {
      sequence.minimum =
        try (minimum ?? nil).map { (t) throws(SQLError) in try number(t, 0) } ?? (ascending ? 1 : range.lowerBound)
    }
    for (value, what) in [(sequence.maximum, "MAXVALUE"), (sequence.minimum, "MINVALUE")] where !range.contains(value) {
      throw SQLError(
        .invalidParameterValue, "\(what) (\(value)) is out of range for sequence data type \(sequence.type.description)"
      )
    }
    guard sequence.minimum < sequence.maximum else {
      throw SQLError(
        .invalidParameterValue, "MINVALUE (\(sequence.minimum)) must be less than MAXVALUE (\(sequence.maximum))")
    }
    if isNew || start != nil { sequence.start = start ?? (ascending ? sequence.minimum : sequence.maximum) }
    guard sequence.start >= sequence.minimum else {
      throw SQLError(
        .invalidParameterValue, "START value (\(sequence.start)) cannot be less than MINVALUE (\(sequence.minimum))")
    }
    guard sequence.start <= sequence.maximum else {
      throw SQLError(
        .invalidParameterValue, "START value (\(sequence.start)) cannot be greater than MAXVALUE (\(sequence.maximum))")
    }
    if let restart {
      sequence.storage = try newID()
      sequence.restart = try restart.map { (t) throws(SQLError) in try number(t, 0) }
    }
    let value = restart == nil ? state ?? sequence.start : sequence.restart ?? sequence.start
    guard value >= sequence.minimum, value <= sequence.maximum else {
      throw SQLError(
        .invalidParameterValue,
        "RESTART value (\(value)) cannot be \(value < sequence.minimum ? "less than MINVALUE (\(sequence.minimum))" : "greater than MAXVALUE (\(sequence.maximum))")"
      )
    }
  }

  /// The last value of a sequence that is to be altered. What was reserved by its old rule is given back.
  private func standing(_ sequence: SequenceDescriptor) throws(SQLError) -> Int64 {
    let sequences = session.database.sequences
    sequences.giveBack(sequence.storage)
    return try sequences.current(sequence.storage, SequenceStore.Rule(sequence)).last
  }

  private func own(_ sequence: inout SequenceDescriptor, _ name: Syntax.QualifiedName?) throws(SQLError) {
    guard let name else {
      sequence.ownerTable = nil
      sequence.ownerColumn = nil
      return
    }
    guard name.parts.count >= 2 else {
      throw SQLError(
        .syntaxError, "invalid OWNED BY option", hint: "Specify OWNED BY table.column or OWNED BY NONE.",
        position: place(name.position))
    }
    let table = try session.makeBinder().table(
      Syntax.QualifiedName(Array(name.parts.dropLast()), position: name.position), for: "own a sequence by")
    guard let column = table.column(named: name.name) else {
      throw SQLError(
        .undefinedColumn, "column \"\(name.name)\" of relation \"\(table.name)\" does not exist")
    }
    guard try session.rights().owns(table.owner) else {
      throw SQLError(.objectNotInState, "sequence must have same owner as table it is linked to")
    }
    sequence.ownerTable = table.id
    sequence.ownerColumn = column.number
  }

  func alterSequence(_ alter: Syntax.AlterSequence) throws(SQLError) -> String {
    guard let relation = try catalog().relation(alter.name, searchPath: session.searchPath) else {
      if alter.ifExists {
        notice(.successfulCompletion, "relation \"\(alter.name.name)\" does not exist, skipping")
        return "ALTER SEQUENCE"
      }
      throw Binder.undefinedRelation(alter.name)
    }
    guard case .sequence(var sequence) = relation else {
      throw SQLError(.wrongObjectType, "\"\(relation.name)\" is not a sequence")
    }
    try configure(&sequence, alter.options, isNew: false)
    try put(.sequence(sequence))
    return "ALTER SEQUENCE"
  }

  // MARK: Schemas and comments

  func createSchema(_ create: Syntax.CreateSchema) throws(SQLError) -> String {
    var name = create.name?.text
    if name == nil, case .named(let role)? = create.authorization { name = role.text }
    let final = name ?? session.user
    try refuseReserved(schema: final)
    if try catalog().schema(named: final) != nil {
      guard create.ifNotExists else {
        throw SQLError(SQLState(rawValue: "42P06"), "schema \"\(final)\" already exists")
      }
      notice(SQLState(rawValue: "42P06"), "schema \"\(final)\" already exists, skipping")
      return "CREATE SCHEMA"
    }
    var owner = try newOwner()
    if let authorization = create.authorization {
      let role = try find(authorization)
      try mustBeMember(of: role)
      owner = role.id
    }
    let schema = SchemaDescriptor(id: try newID(), name: final, owner: owner)
    try apply { changes throws(SQLError) in
      changes.put(.schema(schema))
      try applyDefaultAccess(.schema, schema.id, owner: owner, schema: nil, &changes)
    }
    if !create.elements.isEmpty { try make(create.elements, in: schema) }
    return "CREATE SCHEMA"
  }

  func comment(_ comment: Syntax.Comment) throws(SQLError) -> String {
    let catalog = try catalog()
    var key: CatalogSnapshot.CommentKey
    switch comment.kind {
    case .table, .view, .materializedView, .sequence, .index:
      guard let relation = try catalog.relation(comment.name, searchPath: session.searchPath) else {
        throw Binder.undefinedRelation(comment.name)
      }
      key = .init(relation.id)
    case .column:
      guard comment.name.parts.count >= 2 else {
        throw SQLError(.syntaxError, "column name must be qualified", position: place(comment.name.position))
      }
      let table = try session.makeBinder().table(
        Syntax.QualifiedName(Array(comment.name.parts.dropLast()), position: comment.name.position), for: "comment on")
      guard let column = table.column(named: comment.name.name) else {
        throw SQLError(
          .undefinedColumn, "column \"\(comment.name.name)\" of relation \"\(table.name)\" does not exist")
      }
      key = .init(table.id, column.number)
    case .schema:
      guard let schema = catalog.schema(named: comment.name.name) else {
        throw SQLError(.invalidSchema, "schema \"\(comment.name.name)\" does not exist")
      }
      key = .init(schema.id)
    case .constraint:
      let table = try session.makeBinder().table(comment.name, for: "comment on")
      let name = comment.constraint?.text ?? ""
      let id =
        table.checks.first { $0.name == name }?.id ?? table.foreignKeys.first { $0.name == name }?.id
        ?? table.indexes.first { $0.constraint != nil && $0.name == name }?.constraint
      guard let id else {
        throw SQLError(.undefinedObject, "constraint \"\(name)\" for table \"\(table.name)\" does not exist")
      }
      key = .init(id)
    case .domain where comment.constraint != nil:
      let (type, name) = (try findType(comment.name, .domain), comment.constraint?.text ?? "")
      guard let check = type.domain?.checks.first(where: { $0.name == name }) else {
        throw SQLError(.undefinedObject, "constraint \"\(name)\" for domain \(shown(type)) does not exist")
      }
      key = .init(check.id)
    case .type, .domain: key = .init(try findType(comment.name, comment.kind).id)
    case .extension:
      let name = comment.name.name
      guard let id = catalog.extensions.first(where: { $0.name == name })?.id else {
        throw SQLError(.undefinedObject, "extension \"\(name)\" does not exist")
      }
      key = .init(id)
    case .database: return "COMMENT"
    default:
      throw SQLError(
        .featureNotSupported, "COMMENT ON \(comment.kind.rawValue.uppercased()) is not supported",
        position: place(comment.position))
    }
    try apply { $0.comment(key, comment.text) }
    return "COMMENT"
  }
}
