internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  func createTable(_ create: Syntax.CreateTable) throws(SQLError) -> String {
    let options = try declared(create.options)
    let schema = try schema(for: create.name, create.persistence)
    try checkOnCommit(create.onCommit, schema)
    guard
      try isFree(create.name.name, schema, ifNotExists: create.ifNotExists, at: create.name.position)
    else { return "CREATE TABLE" }
    let id = try newID()
    var record = TableRecord(
      id: id, name: create.name.name, schema: schema.id, owner: try newOwner(), storage: id,
      isTemporary: schema.id == .temporarySchema, isUnlogged: create.persistence == .unlogged,
      options: options)
    var constraints: [Syntax.TableConstraint] = []
    var sequences: [SequenceDescriptor] = []
    var written: Set<Int> = []
    var copied = CopiedParts()
    if let partition = create.partitionOf {
      let (parent, key) = try partitionedTable(partition.parent)
      guard try session.rights().owns(parent.owner) else { throw Rights.notOwner("table", parent.name) }
      try checkPersistence(record.schema, of: parent, "create", "partition of")
      record.columns = partitionColumns(of: parent)
      record.parents = [parent.id]
      record.bound = try bound(partition.bound, of: record.name, parent, key)
      try lockForChange(parent)
    }
    /// Columns of which several parents say different things.
    var open: Set<String> = []
    if !create.inherits.isEmpty {
      if create.partitionKey != nil {
        throw SQLError(.invalidObjectDefinition, "cannot create partitioned table as inheritance child")
      }
      open = try inherit(create.inherits, into: &record)
    }
    let inherited = record.columns.count
    var named: Set<String> = []
    for element in create.elements {
      switch element {
      case .column(let column) where record.columns.prefix(inherited).contains { $0.name == column.name.text }:
        try checkNew(column.name, &named)
        if try mergeWritten(column, at: named.count - 1, into: &record, &constraints, &sequences) {
          open.remove(column.name.text)
          if let place = record.columns.firstIndex(where: { $0.name == column.name.text }) { written.insert(place + 1) }
        }
      case .options(let name, let own):
        try checkNew(name, &named)
        try setOptions(name, own, in: &record, &constraints, &sequences)
      case .column(let column):
        try add(column, to: &record, &constraints, &sequences)
        written.insert(record.columns.count)
      case .constraint(let constraint): constraints.append(constraint)
      case .like(let like): try copy(like, to: &record, inherited: inherited, &constraints, &sequences, &copied)
      }
      guard record.columns.count <= 1600 else {
        throw SQLError(.tooManyColumns, "tables can have at most 1600 columns")
      }
    }
    if let name = open.min() {
      let isGenerated = record.columns.contains { $0.name == name && $0.generated != nil }
      throw SQLError(
        .invalidColumnDefinition,
        "column \"\(name)\" inherits conflicting \(isGenerated ? "generation expressions" : "default values")",
        hint: "To resolve the conflict, specify a \(isGenerated ? "generation expression" : "default") explicitly.")
    }
    try checkExpressions(&record, written: written)
    if let key = create.partitionKey {
      record.partitionKey = try partitionKey(key, TableDescriptor(record, indexes: []))
    }
    try apply { changes throws(SQLError) in
      changes.put(.table(record))
      try applyDefaultAccess(.table, id, owner: record.owner, schema: schema.id, &changes)
      for sequence in sequences {
        changes.put(.sequence(sequence))
        try applyDefaultAccess(.sequence, sequence.id, owner: record.owner, schema: schema.id, &changes)
      }
    }
    noteOnCommit(create.onCommit, id)
    try addConstraints(constraints, to: id, isNew: true)
    try add(copied, to: id)
    if create.partitionOf != nil, let parent = record.parents.first {
      try inheritAll(from: parent, to: id, isNew: true)
      try checkRowsOfDefault(beside: id, parent)
    }
    return "CREATE TABLE"
  }

  /// Notes a column that the statement describes, though it is there already.
  private func checkNew(_ name: Syntax.Name, _ named: inout Set<String>) throws(SQLError) {
    guard !named.insert(name.text).inserted else { return }
    throw SQLError(
      .duplicateColumn, "column \"\(name.text)\" specified more than once", position: place(name.position))
  }

  /// What a partition says of a column that it has from its parent.
  private func setOptions(
    _ name: Syntax.Name, _ own: [Syntax.ColumnConstraint], in record: inout TableRecord,
    _ constraints: inout [Syntax.TableConstraint], _ sequences: inout [SequenceDescriptor]
  ) throws(SQLError) {
    guard let place = record.columns.firstIndex(where: { !$0.isDropped && $0.name == name.text }) else {
      throw SQLError(
        .undefinedColumn, "column \"\(name.text)\" does not exist", position: name.position == 0 ? nil : name.position)
    }
    var column = record.columns[place]
    let inherited = column.defaultValue
    column.defaultValue = nil
    for constraint in own {
      if case .null = constraint.kind { continue }
      try apply(constraint, to: &column, record, &constraints, &sequences)
    }
    column.defaultValue = column.defaultValue ?? inherited
    record.columns[place] = column
  }

  /// `WITH (…)`: hints that change nothing that can be seen.
  /// Storage parameters of PostgreSQL that say how it keeps its files, beside those that begin alike.
  private static let storageOptions: Set = [
    "deduplicate_items", "vacuum_truncate", "vacuum_index_cleanup", "log_autovacuum_min_duration", "user_catalog_table",
  ]
  /// Those of indexes besides.
  private static let indexOptions: Set = [
    "pages_per_range", "autosummarize", "fastupdate", "gin_pending_list_limit", "buffering", "length",
  ]

  /// The same as the catalog tells them.
  func declared(_ options: [Syntax.Option], ofIndex isIndex: Bool = false) throws(SQLError) -> [String] {
    try checkHints(options, ofIndex: isIndex)
    return options.filter { !$0.name.hasPrefix("toast.") }.map {
      "\($0.name.lowercased())=\($0.value.map(SQLSession.text) ?? "true")"
    }
  }

  /// What is left of them after `SET (…)` or `RESET (…)`.
  func declared(
    _ known: [String], changedBy options: [Syntax.Option], isReset: Bool, ofIndex isIndex: Bool = false
  ) throws(SQLError) -> [String] {
    let names = options.map { $0.name.lowercased() + "=" }
    let kept = known.filter { option in !names.contains { option.hasPrefix($0) } }
    return isReset ? kept : kept + (try declared(options, ofIndex: isIndex))
  }

  func checkHints(_ options: [Syntax.Option], ofIndex isIndex: Bool = false) throws(SQLError) {
    for option in options {
      let name = option.name.lowercased()
      // What dumps of old versions say.
      if name == "oids", option.value == .word("false") { continue }
      guard
        name == "fillfactor" || name.hasPrefix("autovacuum") || name.hasPrefix("toast") || name == "parallel_workers"
          || Self.storageOptions.contains(name)
          || isIndex && (Self.indexOptions.contains(name) || name.hasPrefix("col") && Int(name.dropFirst(3)) != nil)
      else {
        throw SQLError(
          .invalidParameterValue, "unrecognized parameter \"\(option.name)\"", position: place(option.position))
      }
    }
  }

  // MARK: Columns

  /// - Throws: duplicate_column (42701) for what every table has.
  func refuseSystemName(_ name: String) throws(SQLError) {
    guard ["ctid", "xmin", "cmin", "xmax", "cmax", "tableoid"].contains(name) else { return }
    throw SQLError(.duplicateColumn, "column name \"\(name)\" conflicts with a system column name")
  }

  /// Adds a column; its constraints that are the table's as well go to `constraints`.
  func add(
    _ column: Syntax.ColumnDefinition, to record: inout TableRecord, _ constraints: inout [Syntax.TableConstraint],
    _ sequences: inout [SequenceDescriptor]
  ) throws(SQLError) {
    guard !record.columns.contains(where: { !$0.isDropped && $0.name == column.name.text }) else {
      throw SQLError(
        .duplicateColumn, "column \"\(column.name.text)\" specified more than once", position: place(column.position))
    }
    try refuseSystemName(column.name.text)
    let serial = column.type.name.parts.count == 1 ? TypeBinding.serials[column.type.name.name] : nil
    var type = SQLType.unknown
    if let serial { type = SQLType(serial) } else { type = try TypeBinding.type(column.type) }
    guard !type.info.isPseudo, type.id != .unknown else {
      throw SQLError(
        .invalidTableDefinition, "column \"\(column.name.text)\" has pseudo-type \(type.description)",
        position: place(column.type.position))
    }
    try checkCollation(column.collation, of: type)
    try requireUsage(of: type)
    var made = ColumnDescriptor(number: record.columns.count + 1, name: column.name.text, type: type)
    made.collation = SystemCatalog.declared(column.collation)
    if serial != nil {
      try addSequence(&made, record, Syntax.Identity(always: false), isIdentity: false, &sequences)
      made.notNull = true
    }
    for constraint in column.constraints { try apply(constraint, to: &made, record, &constraints, &sequences) }
    record.columns.append(made)
  }

  private func apply(
    _ constraint: Syntax.ColumnConstraint, to column: inout ColumnDescriptor, _ record: TableRecord,
    _ constraints: inout [Syntax.TableConstraint], _ sequences: inout [SequenceDescriptor]
  ) throws(SQLError) {
    let name = Syntax.Name(column.name, position: constraint.position)
    func table(_ kind: Syntax.TableConstraint.Kind) {
      var made = Syntax.TableConstraint(name: constraint.name, kind: kind, position: constraint.position)
      made.deferral = constraint.deferral
      constraints.append(made)
    }
    switch constraint.kind {
    case .null:
      guard !column.notNull else {
        throw SQLError(
          .syntaxError,
          "conflicting NULL/NOT NULL declarations for column \"\(column.name)\" of table \"\(record.name)\"",
          position: place(constraint.position))
      }
    case .notNull: column.notNull = true
    case .defaultValue(let expression):
      guard column.defaultValue == nil, column.identity == nil else {
        throw SQLError(
          .syntaxError, "multiple default values specified for column \"\(column.name)\" of table \"\(record.name)\"",
          position: place(constraint.position))
      }
      // Another column's sequence may be named, which is made with the table.
      column.defaultValue = try stored(try numberingRelations(in: expression, among: sequences), column)
    case .check(let expression, let noInherit): table(.check(expression, noInherit: noInherit))
    case .unique(let nullsNotDistinct, let options):
      table(.unique([name], including: [], nullsNotDistinct: nullsNotDistinct, options: options))
    case .primaryKey(let options): table(.primaryKey([name], including: [], options: options))
    case .references(let reference): table(.foreignKey([name], reference))
    case .generated(let expression):
      guard column.generated == nil, column.identity == nil else {
        let both = "both identity and generation expression"
        throw SQLError(
          .syntaxError,
          "\(column.identity == nil ? "multiple generation clauses" : both) specified for column \"\(column.name)\" of table \"\(record.name)\"",
          position: place(constraint.position))
      }
      column.generated = StoredExpression(expression)
    case .identity(let identity):
      guard column.defaultValue == nil, column.identity == nil else {
        throw SQLError(
          .syntaxError, "both default and identity specified for column \"\(column.name)\" of table \"\(record.name)\"",
          position: place(constraint.position))
      }
      guard [.int2, .int4, .int8].contains(column.type.id) else {
        throw SQLError(.invalidParameterValue, "identity column type must be smallint, integer, or bigint")
      }
      try addSequence(&column, record, identity, isIdentity: true, &sequences)
      column.notNull = true
    }
  }

  /// A default, checked: it must fit the column and name nothing of the row.
  func stored(
    _ expression: Syntax.Expression, _ column: ColumnDescriptor
  ) throws(SQLError) -> StoredExpression? {
    // Over a domain it takes the place of the domain's own default.
    if case .null = expression.kind, column.type.domain == 0 { return nil }
    let binder = try definingBinder()
    if expression.namesColumn {
      throw SQLError(
        .featureNotSupported, "cannot use column reference in DEFAULT expression", position: place(expression.position))
    }
    let bound = try binder.bind(expression, Scope(parent: nil), .defaultValue)
    _ = try binder.resolver.assign(bound, to: column.type, column: column.name)
    return StoredExpression(try numberingRelations(in: binder.stored(expression).tree))
  }

  /// The expression with relations by their numbers where it names them in constants of type regclass, the argument of
  /// nextval() above all: what the default depends on is then known, and a new name changes nothing.
  ///
  /// - Parameter made: sequences that the statement makes, and that nobody else finds.
  func numberingRelations(
    in expression: Syntax.Expression, among made: [SequenceDescriptor]? = nil
  ) throws(SQLError) -> Syntax.Expression {
    let catalog = try catalog()
    let searchPath = session.searchPath
    func number(_ constant: Syntax.Expression) throws(SQLError) -> Syntax.Expression? {
      guard case .string(let text) = constant.kind else { return nil }
      if let made {
        let name = try SQLParser.parseQualifiedName(text)
        let own = made.first { $0.name == name.name && name.schema == nil }
        return try own.map { (own) throws(SQLError) in try SQLParser.parseExpression("\(own.id.rawValue)::regclass") }
      }
      guard
        let relation = try catalog.relation(try SQLParser.parseQualifiedName(text), searchPath: searchPath),
        catalog.records[relation.id] != nil
      else { return nil }
      return try SQLParser.parseExpression("\(relation.id.rawValue)::regclass")
    }
    return try expression.mapped { (node) throws(SQLError) in
      switch node.kind {
      case .cast(let inner, let type, _) where type.name.name == "regclass": return try number(inner) ?? node
      case .function(var call) where ["nextval", "currval", "setval"].contains(call.name.name):
        guard let first = call.arguments.first, let constant = try number(first.value) else { return node }
        call.arguments[0].value = constant
        var copy = node
        copy.kind = .function(call)
        return copy
      default: return node
      }
    }
  }

  func addSequence(
    _ column: inout ColumnDescriptor, _ record: TableRecord, _ identity: Syntax.Identity, isIdentity: Bool,
    _ sequences: inout [SequenceDescriptor]
  ) throws(SQLError) {
    let id = try newID()
    let name = try freeName(
      record.name, column.name, "seq", record.schema, taken: Set(sequences.map(\.name)))
    tellImplicit(
      "sequence \"\(name)\" for serial column \"\(record.name).\(column.name)\"",
      for: try catalog().tables[record.id] == nil ? "CREATE TABLE" : "ALTER TABLE")
    var sequence = SequenceDescriptor(
      id: id, name: name, schema: record.schema, owner: record.owner, storage: id, type: column.type)
    sequence.ownerTable = record.id
    sequence.ownerColumn = column.number
    sequence.isIdentity = isIdentity
    try configure(&sequence, identity.options, isNew: true)
    guard sequence.name != record.name, !sequences.contains(where: { $0.name == sequence.name }) else {
      throw SQLError(.duplicateTable, "relation \"\(sequence.name)\" already exists")
    }
    sequences.append(sequence)
    column.sequence = id
    if isIdentity {
      column.identity = identity.always ? .always : .byDefault
    } else {
      // The number, not the name: renaming the sequence changes nothing.
      column.defaultValue = try StoredExpression(text: "nextval(\(id.rawValue)::regclass)")
    }
  }

  /// Binds the generated columns of a table that is being made, to find their errors; those in `written`, by their numbers,
  /// stand in the statement.
  private func checkExpressions(_ record: inout TableRecord, written: Set<Int>) throws(SQLError) {
    let table = TableDescriptor(record, indexes: [])
    let binder = try definingBinder()
    for column in table.live {
      guard let generated = column.generated else { continue }
      if column.defaultValue != nil {
        throw SQLError(
          .syntaxError,
          "both default and generation expression specified for column \"\(column.name)\" of table \"\(table.name)\"")
      }
      let isWritten = written.contains(column.number)
      let bound = try binder.rowValue(generated.tree, table, .generated, isWritten: isWritten)
      if bound.volatility != .immutable {
        throw SQLError(.invalidObjectDefinition, "generation expression is not immutable")
      }
      for slot in bound.columnsUsed where table.columns[slot].generated != nil {
        throw SQLError(
          .invalidObjectDefinition,
          "cannot use generated column \"\(table.columns[slot].name)\" in column generation expression",
          detail: "A generated column cannot reference another generated column.")
      }
      _ = try binder.resolver.assign(bound, to: column.type, column: column.name)
      if isWritten { record.columns[column.place].generated = binder.stored(generated.tree) }
    }
  }

  // MARK: CREATE TABLE AS

  func createTableAs(_ create: Syntax.CreateTableAs) throws(SQLError) -> String {
    let options = try declared(create.options)
    let schema = try schema(for: create.name, create.persistence)
    try checkOnCommit(create.onCommit, schema)
    guard try isFree(create.name.name, schema, ifNotExists: create.ifNotExists, at: create.name.position) else {
      return "CREATE TABLE AS"
    }
    let (prepared, values) = try source(of: create)
    let plan = try session.plan(prepared)
    guard create.columns.count <= plan.columns.count else {
      throw SQLError(.syntaxError, "too many column names were specified")
    }
    let id = try newID()
    var record = TableRecord(
      id: id, name: create.name.name, schema: schema.id, owner: try newOwner(), storage: id,
      isTemporary: schema.id == .temporarySchema, isUnlogged: create.persistence == .unlogged,
      options: options)
    for (index, column) in plan.columns.enumerated() {
      let name = index < create.columns.count ? create.columns[index].text : column.name
      try refuseSystemName(name)
      guard !record.columns.contains(where: { $0.name == name }) else {
        throw SQLError(.duplicateColumn, "column \"\(name)\" specified more than once")
      }
      record.columns.append(ColumnDescriptor(number: index + 1, name: name, type: column.expression.type))
    }
    let runner = if let explained { explained } else { try StatementRunner(plan, session) }
    let table = TableDescriptor(record, indexes: [])
    try apply { changes throws(SQLError) in
      changes.put(.table(table.record))
      try applyDefaultAccess(.table, id, owner: table.owner, schema: schema.id, &changes)
    }
    noteOnCommit(create.onCommit, id)
    guard create.withData else { return "CREATE TABLE AS" }
    let writer = try TableWriter(table, try session.makeBinder(), sequences: session.database.sequences)
    writer.isBulk = true
    let (_, evaluator) = try makeEvaluator()
    let transaction = self.transaction
    let row = ValueBuffer(table.columns.count)
    let tag = unsafe try runner.run(session, values) { (values) throws(SQLError) in
      for index in values.indices { row[index] = unsafe values[index] }
      unsafe try writer.insert(row, transaction, &evaluator.context)
    }
    return tag
  }

  /// The query whose rows the table gets, and its parameters.
  private func source(of create: Syntax.CreateTableAs) throws(SQLError) -> (PreparedStatement, [Datum]) {
    switch create.source {
    case .query(let query):
      if let given { return (given.statement.part(.query(query)), given.parameters) }
      return (PreparedStatement(text: text, statement: .query(query), position: 0, parameterTypes: []), [])
    case .execute(let execute):
      let known = try session.statement(for: execute)
      guard case .query? = known.statement else {
        throw SQLError(.wrongObjectType, "prepared statement is not a SELECT")
      }
      return (known, try session.constants(execute.arguments, known.parameterTypes))
    }
  }
}

extension Syntax.Expression {
  /// Whether a column is named anywhere outside subqueries.
  var namesColumn: Bool {
    switch kind {
    case .column: true
    case .unary(_, let a), .not(let a), .cast(let a, _, _), .isTest(let a, _, _), .collate(let a, _): a.namesColumn
    case .binary(_, let a, let b), .nullif(let a, let b): a.namesColumn || b.namesColumn
    case .and(let list), .or(let list), .coalesce(let list), .greatest(let list), .least(let list), .array(let list),
      .row(let list, _):
      list.contains(where: \.namesColumn)
    case .function(let call): call.arguments.contains { $0.value.namesColumn }
    default: false
    }
  }
}
