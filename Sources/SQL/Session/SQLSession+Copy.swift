internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

extension SQLSession {
  /// COPY: data come from and go to the sink.
  func copy(_ copy: Syntax.Copy, _ sink: any ResultSink) throws(SQLError) -> String {
    guard case .client = copy.endpoint else {
      throw SQLError(
        .featureNotSupported, "COPY to or from a file or program on the server is not supported",
        hint: "Use STDIN and STDOUT; psql's \\copy and the shell's .import read files on your side.",
        position: place(copy.position))
    }
    let options = try CopyOptions(copy.options, isFrom: copy.direction == .from)
    return copy.direction == .from ? try copyFrom(copy, options, sink) : try copyTo(copy, options, sink)
  }

  // MARK: FROM

  /// The table, or the rows of a view whose triggers take them.
  private func copyTarget(_ name: Syntax.QualifiedName, _ binder: Binder) throws(SQLError) -> TableDescriptor {
    if case .view(let view) = try binder.relation(name), binder.catalog.replaces(.insert, view),
      let rows = binder.catalog.viewRows[view.id]
    {
      return rows
    }
    return try binder.table(name, for: "copy to")
  }

  private func copyFrom(
    _ copy: Syntax.Copy, _ options: CopyOptions, _ sink: any ResultSink
  ) throws(SQLError) -> String {
    guard case .table(let name, let names) = copy.source else {
      throw SQLError(.syntaxError, "COPY query cannot be used with FROM", position: place(copy.position))
    }
    if transaction?.isReadOnly == true {
      throw readOnlyError("COPY FROM")
    }
    var binder = try makeBinder()
    var table = try copyTarget(name, binder)
    while try !lockTable(table) {
      binder = try makeBinder()
      table = try copyTarget(name, binder)
    }
    let given = names.isEmpty ? table.live.map(\.name) : names.map(\.text)
    try require(.insert, on: table, columns: given.compactMap { table.column(named: $0)?.number })
    guard try binder.rowGuard(table, binder.rights) == nil else {
      throw SQLError(
        .featureNotSupported, "COPY FROM not supported with row-level security",
        hint: "Use INSERT statements instead.", position: place(copy.position))
    }
    let insert = try BulkInsert(self, table, names.map { ($0.text, $0.position) }, binder, options, copy.condition)
    try sink.copyIn(options.description(columnCount: insert.columns.count))
    try insert.begin()
    if options.format == .binary { return "COPY \(try copyBinary(insert, sink))" }
    var reader = CopyReader(options)
    if options.header, try reader.next(sink), options.matchesHeader {
      for (index, column) in insert.columns.enumerated() {
        guard index < reader.count, let field = reader.field(index), field.string == column.name else {
          throw SQLError(
            .badCopyFormat, "column name mismatch in header line field \(index + 1): expected \"\(column.name)\"",
            detail: "COPY \(table.name), line 1")
        }
      }
    }
    while try reader.next(sink) {
      let expected = insert.columns.count
      guard reader.count == expected else {
        let message =
          reader.count > expected
          ? "extra data after last expected column"
          : "missing data for column \"\(insert.columns[reader.count].name)\""
        throw SQLError(.badCopyFormat, message, detail: "COPY \(table.name), line \(reader.line)")
      }
      insert.beginRow()
      for index in 0..<expected {
        do throws(SQLError) {
          try insert.set(index, reader.field(index))
        } catch {
          var placed = error
          let shown = reader.field(index).map { "\"\($0.prefix(100).string)\"" } ?? "null"
          placed.detail =
            "COPY \(table.name), line \(reader.line), column \(insert.columns[index].name): \(shown)"
          throw placed
        }
      }
      do throws(SQLError) {
        try insert.endRow()
      } catch {
        var placed = error
        placed.detail = [error.detail, "COPY \(table.name), line \(reader.line)"].compactMap { $0 }.joined(
          separator: "\n")
        throw placed
      }
    }
    try sink.endCopyIn()
    return "COPY \(try insert.finish())"
  }

  // MARK: TO

  static func generated(_ column: String) -> SQLError {
    SQLError(
      .invalidColumnReference, "column \"\(column)\" is a generated column",
      detail: "Generated columns cannot be used in COPY.")
  }

  private func copyTo(
    _ copy: Syntax.Copy, _ options: CopyOptions, _ sink: any ResultSink
  ) throws(SQLError) -> String {
    let statement: Syntax.Statement
    switch copy.source {
    case .table(let name, let columns):
      let table = try makeBinder().table(name, for: "copy from")
      if table.isPartitioned {
        throw SQLError(
          .wrongObjectType, "cannot copy from partitioned table \"\(table.name)\"",
          hint: "Try the COPY (SELECT ...) TO variant.")
      }
      var select = Syntax.Select()
      for name in columns where table.column(named: name.text)?.generated != nil { throw Self.generated(name.text) }
      let names = columns.isEmpty ? table.live.filter { $0.generated == nil }.map { Syntax.Name($0.name) } : columns
      select.targets = names.map {
        Syntax.Target(expression: Syntax.Expression(.column([$0.text]), $0.position))
      }
      select.from = [.relation(Syntax.RelationReference(relation: Syntax.RelationName(name: name, only: true)))]
      statement = .query(Syntax.Query(body: .select(select)))
    case .statement(let inner): statement = inner
    }
    let prepared = PreparedStatement(text: "", statement: statement, position: 0, parameterTypes: [])
    prepared.isSimple = true
    let runner = try self.runner(prepared)
    try sink.copyOut(options.description(columnCount: runner.columns.count))
    if options.format == .binary { return "COPY \(try copyBinary(runner, sink))" }
    let writer = CopyWriter(options, runner.columns, textFormat)
    if options.header { try writer.header(sink) }
    let tag = unsafe try runner.run(self, []) { (row) throws(SQLError) in unsafe try writer.row(row, sink) }
    try writer.flush(sink)
    return "COPY \(tag.split(separator: " ").last ?? "0")"
  }
}

/// Rows of text fields into a table: typed, checked and written without a statement for each.
final class BulkInsert {
  let table: TableDescriptor
  let columns: [ColumnDescriptor]
  private unowned let session: SQLSession
  private let transaction: Transaction
  private let writer: TableWriter
  /// The tables in which the rows will lie; nil if that is the table alone.
  private let members: TableMembers?
  private let row: ValueBuffer
  private let defaults: [(place: Int, value: CompiledExpression)]
  private let evaluator: EvaluatingSource
  private let state: ExecutionState
  private let condition: CompiledExpression?
  private let format: TextFormat
  private let triggers: TriggerRunner?
  /// Whether triggers of a view do what is to be done with the rows.
  private let isTriggered: Bool
  private(set) var count = 0
  /// What a row needs of each column.
  private struct Target {
    var place: Int
    var type: SQLType
    var forceNotNull: Bool
    var forceNull: Bool
  }
  private let targets: [Target]
  /// What checks the values of columns that have a domain.
  private let domains: [(place: Int, value: CompiledExpression)]
  private let nullText: [UInt8]

  init(
    _ session: SQLSession, _ table: TableDescriptor, _ names: [(String, Int)], _ binder: Binder,
    _ options: CopyOptions, _ condition: Syntax.Expression?
  ) throws(SQLError) {
    self.session = session
    self.table = table
    guard let transaction = session.transaction else { preconditionFailure("COPY runs in a transaction") }
    self.transaction = transaction
    var columns: [ColumnDescriptor] = []
    for (name, position) in names {
      guard let column = table.column(named: name) else {
        throw SQLError(
          .undefinedColumn, "column \"\(name)\" of relation \"\(table.name)\" does not exist", position: place(position)
        )
      }
      guard column.generated == nil else { throw SQLSession.generated(name) }
      guard !columns.contains(where: { $0.number == column.number }) else {
        throw SQLError(.duplicateColumn, "column \"\(name)\" specified more than once", position: place(position))
      }
      columns.append(column)
    }
    if names.isEmpty { columns = table.live.filter { $0.generated == nil } }
    self.columns = columns
    let given = Set(columns.map(\.place))
    var defaults: [(place: Int, value: CompiledExpression)] = []
    for column in table.live where !given.contains(column.place) {
      let value = try binder.defaultValue(column)
      if value.constantValue != .null { defaults.append((column.place, try CompiledExpression(value))) }
    }
    self.defaults = defaults
    self.condition = try condition.map { (c) throws(SQLError) in
      try CompiledExpression(
        try binder.condition(c, binder.rowScope(table, .copyWhere), .copyWhere, "WHERE"), asCondition: true)
    }
    isTriggered = binder.catalog.viewRows[table.id] != nil
    writer = try session.writer(table)
    writer.checks = PendingChecks()
    writer.isBulk = true
    members = try session.members(of: table)
    triggers = try session.triggers(table).map { TriggerRunner($0, session, updated: []) }
    row = ValueBuffer(table.columns.count)
    format = session.textFormat
    let plan = session.makePlanner(binder).plan(BoundQuery(plan: .oneRow, columns: []))
    state = try ExecutionState(plan, services: session)
    state.begin(session, [])
    evaluator = EvaluatingSource(state)
    evaluator.refresh()
    for (names, option) in [(options.forceNotNull, "FORCE_NOT_NULL"), (options.forceNull, "FORCE_NULL")] {
      guard let name = names.subtracting(columns.map(\.name)).min() else { continue }
      guard table.column(named: name) != nil else {
        throw SQLError(.undefinedColumn, "column \"\(name)\" of relation \"\(table.name)\" does not exist")
      }
      throw SQLError(.invalidColumnReference, "\(option) column \"\(name)\" not referenced by COPY")
    }
    targets = columns.map {
      Target(
        place: $0.place, type: $0.type, forceNotNull: options.forceNotNull.contains($0.name),
        forceNull: options.forceNull.contains($0.name))
    }
    nullText = options.null
    domains = try columns.filter(\.type.needsCatalog).map { (column) throws(SQLError) in
      let fields = binder.resolver.checkingFields(.column(column.place, column.type.base))
      return (column.place, try CompiledExpression(try binder.resolver.coerce(fields, to: column.type, .assignment)))
    }
  }

  /// When the client has been asked for the rows: after an earlier error it takes them for statements.
  func begin() throws(SQLError) { try triggers?.begin(.insert) }

  deinit {
    writer.isBulk = false
    members?.finish()
  }

  func beginRow() {
    evaluator.arena.reset()
    for place in 0..<row.count { row[place] = .null }
  }

  /// Gives column `index` its text; nil is null.
  @inline(__always)
  func set(_ index: Int, _ text: Bytes?) throws(SQLError) {
    let target = targets[index]
    var text = text
    if let given = text {
      if target.forceNull, given.array == nullText { text = nil }
    } else if target.forceNotNull {
      text = evaluator.arena.copy(nullText)
    }
    guard let text else { return }
    switch target.type.id {
    case .int4, .int8, .int2:
      if let number = PlainText.integer(text, target.type.id) {
        row[target.place] = Value(number)
        return
      }
    case .text:
      if PlainText.isASCII(text) {
        row[target.place] = Value(text)
        return
      }
    default: break
    }
    try TextScan.checkUTF8(text)
    let base = try TypeCodec.parse(
      text, SQLType(target.type.id, modifier: target.type.id == .interval ? target.type.modifier : -1),
      evaluator.arena, format)
    row[target.place] =
      target.type.modifier < 0
      ? base : try TypeModifier.apply(base, target.type, explicit: false, evaluator.arena)
  }

  /// Gives column `index` its binary form.
  func setBinary(_ index: Int, _ bytes: Bytes) throws(SQLError) {
    let column = targets[index]
    let base: Value
    do throws(SQLError) {
      base = try TypeCodec.decodeBinary(bytes, column.type.id, evaluator.arena)
    } catch {
      guard error.message.hasPrefix("incorrect binary data format") else { throw error }
      throw SQLError(.invalidBinary, "incorrect binary data format")
    }
    row[column.place] =
      column.type.modifier < 0
      ? base : try TypeModifier.apply(base, column.type, explicit: false, evaluator.arena)
  }

  func endRow() throws(SQLError) {
    for (place, value) in domains { row[place] = unsafe try value.value(row.frame, &evaluator.context) }
    for (place, value) in defaults { row[place] = unsafe try value.value(row.frame, &evaluator.context) }
    if let condition, unsafe !(try condition.holds(row.frame, &evaluator.context)) { return }
    if isTriggered {
      // Rows that they pass over count as well.
      _ = unsafe try triggers?.instead(.insert, old: nil, new: row, &evaluator.context)
    } else if let members {
      guard try write(members) else { return }
    } else if let triggers {
      guard unsafe try triggers.before(.insert, old: nil, new: row, &evaluator.context) else { return }
      unsafe try writer.insert(row, transaction, &evaluator.context)
      unsafe try triggers.after(.insert, old: nil, new: row, &writer.pending, &evaluator.context)
    } else {
      unsafe try writer.insert(row, transaction, &evaluator.context)
    }
    count += 1
    if writer.checks.isLong { try session.shorten(writer.checks, mayDrop: true, transaction) }
    try session.checkInterrupt()
  }

  /// Writes the row to the partition that takes it; false if a trigger passes it over.
  private func write(_ members: TableMembers) throws(SQLError) -> Bool {
    let target = unsafe try members.taking(row, writer, &evaluator.context)
    if !target.isInUse {
      try members.use(target, updated: [], writer.checks)
      target.writer.isBulk = true
    }
    let stored = target.stored(row, over: false)
    if let triggers = target.triggers {
      guard unsafe try triggers.before(.insert, old: nil, new: stored, &evaluator.context) else { return false }
    }
    // A trigger may have made it another partition's.
    let isRouted = target.triggers == nil
    unsafe try target.writer.insert(stored, isRouted: isRouted, transaction, &evaluator.context)
    if let triggers = target.triggers {
      unsafe try triggers.after(.insert, old: nil, new: stored, &writer.pending, &evaluator.context)
    }
    target.show(stored, in: row)
    try triggers?.collect(.insert, old: nil, new: row)
    return true
  }

  /// The number of rows; checks that waited for the end are made.
  func finish() throws(SQLError) -> Int {
    triggers?.end(.insert, &writer.pending)
    let pending = writer.checks.take()
    session.rowsChanged(table.storage, by: writer.takeDelta())
    members?.finish()
    if !pending.isEmpty { try session.check(pending, transaction) }
    return count
  }
}
