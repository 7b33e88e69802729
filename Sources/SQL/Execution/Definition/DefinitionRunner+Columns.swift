internal import Syntax
internal import Transactions
internal import Values

// ALTER TABLE … ADD COLUMN, DROP COLUMN and SET NOT NULL.

extension DefinitionRunner {
  /// Makes a change that adds a column, with all that follows for those who use the table.
  func adding(_ name: String, to table: TableDescriptor, _ change: () throws(SQLError) -> Void) throws(SQLError) {
    try keepingReaders(of: table.id, adding: [name]) { () throws(SQLError) in try changingRows(of: table, change) }
    let now = try self.table(table.id)
    try rebuild(now.secondaryIndexes.filter { $0.readsWholeRows(of: now) }, concurrently: false)
  }

  /// Their constraints come when all are there: they may name each other.
  func addColumns(_ actions: [Syntax.AlterAction], to id: ObjectID) throws(SQLError) {
    var (untested, holding): ([Syntax.TableConstraint], [Syntax.TableConstraint]) = ([], [])
    for action in actions {
      guard case .addColumn(let column, let ifNotExists) = action.kind else { continue }
      let table = try table(id)
      try adding(column.name.text, to: table) { () throws(SQLError) in
        let (constraints, hold) = try self.addColumn(column, table, ifNotExists: ifNotExists)
        if hold { holding += constraints } else { untested += constraints }
      }
    }
    try addConstraints(untested, to: id, isNew: false)
    try addConstraints(holding, to: id, isNew: true)
  }

  /// - Returns: its constraints, and whether they are known to hold.
  private func addColumn(
    _ definition: Syntax.ColumnDefinition, _ table: TableDescriptor, ifNotExists: Bool
  ) throws(SQLError) -> ([Syntax.TableConstraint], hold: Bool) {
    if table.isPartition { throw SQLError(.wrongObjectType, "cannot add column to a partition") }
    if table.column(named: definition.name.text) != nil {
      if ifNotExists {
        notice(
          .duplicateColumn,
          "column \"\(definition.name.text)\" of relation \"\(table.name)\" already exists, skipping")
        return ([], true)
      }
      throw SQLError(
        .duplicateColumn, "column \"\(definition.name.text)\" of relation \"\(table.name)\" already exists")
    }
    var record = table.record
    var constraints: [Syntax.TableConstraint] = []
    var sequences: [SequenceDescriptor] = []
    try add(definition, to: &record, &constraints, &sequences)
    let place = record.columns.count - 1
    var column = record.columns[place]
    let rows = try catalog().rowType(of: table.id)
    try refuse(column.type, within: rows)
    if column.defaultValue != nil || column.generated != nil || column.identity != nil {
      try refuseStored(rows, as: "table", table.name)
    }
    let made = sequences
    if !made.isEmpty { try apply { changes in for sequence in made { changes.put(.sequence(sequence)) } } }
    if column.identity != nil, try !children(table).isEmpty {
      throw SQLError(
        .invalidTableDefinition, "cannot recursively add identity column to table that has child tables")
    }
    let binder = try definingBinder()
    let value: TypedExpression
    if let generated = column.generated {
      let provisional = TableDescriptor(record, indexes: [])
      value = try binder.resolver.assign(
        try binder.rowValue(generated.tree, provisional, .generated, isWritten: true), to: column.type,
        column: column.name)
      column.generated = binder.stored(generated.tree)
      record.columns[place] = column
    } else {
      value = try binder.defaultValue(column)
    }
    // A domain's checks may call functions, too.
    let mayReadRows = value.callsUsersFunction || column.type.domain != 0
    if mayReadRows { try finishRewrite() }
    // The rows may lie elsewhere by now.
    let table = try self.table(table.id)
    record.storage = table.storage
    if value.volatility == .immutable || value.volatility == .stable, column.generated == nil {
      // Rows that are there read the column as this value; they are not touched.
      do throws(SQLError) {
        column.missing = try session.evaluate([OutputColumn(name: "", expression: value)], binder)[0]
      } catch {
        // A domain refuses the value of a row, if there is one.
        guard column.type.domain != 0, error.state == .notNullViolation || error.state == .checkViolation else {
          throw error
        }
        for holder in try [table] + catalog().descendants(of: table) { try refuseRows(holder, with: error) }
      }
      record.columns[place] = column
      if column.notNull, column.missing.isNull { try refuseRows(table, column) }
      try put(.table(record))
    } else {
      let compiled = try CompiledExpression(value.withoutPositions)
      if !mayReadRows, try postponeRewrite(of: table, into: record) {
        postponed?.columns.append((place, compiled))
      } else {
        try rewrite(table, into: record, primary: nil) { (_, new, context) throws(SQLError) in
          new[place] = try compiled.value(new.frame, &context)
        }
      }
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      try self.adding(column.name, to: child) { () throws(SQLError) in try self.addInherited(column, value, child) }
    }
    // A column of nulls refers to nothing, as a new table does.
    let isBlank = value.volatility != .volatile && column.generated == nil && column.missing.isNull
    let onlyRefers = constraints.allSatisfy { if case .foreignKey = $0.kind { true } else { false } }
    return (constraints, isBlank && onlyRefers)
  }

  /// Adds a column of the parent to a table.
  private func addInherited(
    _ column: ColumnDescriptor, _ value: TypedExpression, _ table: TableDescriptor
  ) throws(SQLError) {
    if let own = table.column(named: column.name) {
      guard own.type == column.type else {
        throw SQLError(
          .datatypeMismatch, "child table \"\(table.name)\" has different type for column \"\(column.name)\"")
      }
      return notice(
        .successfulCompletion,
        "merging definition of column \"\(column.name)\" for child \"\(table.name)\"")
    }
    var copy = column
    copy.number = table.columns.count + 1
    copy.identity = nil
    copy.sequence = nil
    copy.isInherited = true
    var record = table.record
    record.columns.append(copy)
    let place = copy.place
    if column.generated == nil, value.volatility != .volatile {
      if column.notNull, column.missing.isNull { try refuseRows(table, column) }
      try put(.table(record))
    } else {
      var value = value
      if let tree = column.generated?.tree {
        let binder = try session.makeBinder()
        value = try binder.resolver.assign(
          try binder.rowValue(tree, TableDescriptor(record, indexes: []), .generated), to: column.type,
          column: column.name)
      }
      let compiled = try CompiledExpression(value.withoutPositions)
      try rewrite(table, into: record, primary: nil) { (_, new, context) throws(SQLError) in
        new[place] = try compiled.value(new.frame, &context)
      }
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      try self.adding(copy.name, to: child) { () throws(SQLError) in try self.addInherited(copy, value, child) }
    }
  }

  private func generatedColumn(
    reading column: ColumnDescriptor, of table: TableDescriptor
  ) throws(SQLError) -> ColumnDescriptor? {
    guard table.live.contains(where: { $0.generated != nil }) else { return nil }
    let binder = try session.makeBinder()
    return table.live.first { reader in
      guard let tree = reader.generated?.tree, reader.number != column.number else { return false }
      return (try? binder.rowValue(tree, table, .generated))?.columnsUsed.contains(column.place) ?? false
    }
  }

  /// A new NOT NULL column without a value is possible only in an empty table.
  private func refuseRows(_ table: TableDescriptor, _ column: ColumnDescriptor) throws(SQLError) {
    let error = SQLError(
      .notNullViolation, "column \"\(column.name)\" of relation \"\(table.name)\" contains null values",
      table: table.name, column: column.name)
    try refuseRows(table, with: error)
  }

  private func refuseRows(_ table: TableDescriptor, with error: SQLError) throws(SQLError) {
    try lockForChange(table)
    try forEachRow(table) { (_, _) throws(SQLError) in throw error }
  }

  func dropColumn(
    _ name: Syntax.Name, _ table: TableDescriptor, ifExists: Bool, cascade: Bool, isOnly: Bool = false
  ) throws(SQLError) {
    try changingRows(of: table, dropping: name.text, cascade: cascade) { () throws(SQLError) in
      try self.removeColumn(name, table, ifExists: ifExists, cascade: cascade, isOnly: isOnly)
    }
  }

  private func removeColumn(
    _ name: Syntax.Name, _ table: TableDescriptor, ifExists: Bool, cascade: Bool, isOnly: Bool = false
  ) throws(SQLError) {
    guard let column = table.column(named: name.text) else {
      if ifExists {
        notice(
          .successfulCompletion, "column \"\(name.text)\" of relation \"\(table.name)\" does not exist, skipping")
        return
      }
      throw SQLError(
        .undefinedColumn, "column \"\(name.text)\" of relation \"\(table.name)\" does not exist",
        position: place(name.position))
    }
    try refuseInherited(column, table, "drop")
    try refuseKeyColumn(column, table, "drop")
    // It stays where it is the child's own as well, or another parent's.
    try forChildren(of: table) { (child) throws(SQLError) in
      guard let own = child.column(named: name.text), own.isInherited else { return }
      if isOnly { return try self.change(name, child) { $0.isInherited = false } }
      guard try !self.hasOtherSource(child, than: table, { $0.column(named: name.text) != nil }) else { return }
      try self.dropColumn(name, child, ifExists: true, cascade: cascade)
    }
    if let reader = try generatedColumn(reading: column, of: table) {
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
          detail:
            "column \(reader.name) of table \(table.name) depends on column \(column.name) of table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(.successfulCompletion, "drop cascades to column \(reader.name) of table \(table.name)")
      try removeColumn(Syntax.Name(reader.name), table, ifExists: true, cascade: true)
      guard let rest = try self.catalog().tables[table.id] else { return }
      return try removeColumn(name, rest, ifExists: ifExists, cascade: true)
    }
    let catalog = try catalog()
    let views = try self.views(reading: column, of: table)
    if let view = views.first {
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
          detail: "view \(view.name) depends on column \(column.name) of table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      try dropAll(views.map { .view($0) }, cascade: true)
    }
    for trigger in catalog.triggers[table.id] ?? [] where trigger.names(column, of: table) {
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
          detail:
            "trigger \(trigger.name) on table \(table.name) depends on column \(column.name) of table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(.successfulCompletion, "drop cascades to trigger \(trigger.name) on table \(table.name)")
      try apply { $0.remove(.trigger(trigger)) }
    }
    try unpublish(needing: column, of: table, cascade: cascade)
    try dropPolicies(reading: column, of: table, cascade: cascade)
    let referring = (catalog.referencing[table.id] ?? []).filter {
      ($0.key.referencedColumns + (catalog.index($0.key.referencedIndex)?.included ?? [])).contains(column.number)
    }
    if let reference = referring.first, !cascade {
      throw SQLError(
        .dependentObjects,
        "cannot drop column \(column.name) of table \(table.name) because other objects depend on it",
        detail:
          "constraint \(reference.key.name) on table \(catalog.tables[reference.table]?.name ?? "?") depends on column \(column.name) of table \(table.name)",
        hint: "Use DROP ... CASCADE to drop the dependent objects too.")
    }
    for reference in referring { try removeForeignKey(reference.key, reference.table) }
    try put(try readers(without: column, of: table))
    let binder = try session.makeBinder()
    var record = table.record
    // Constraints and indexes over the column go with it.
    record.checks.removeAll { check in
      ((try? binder.rowCondition(check.expression.tree, table, .check))?.columnsUsed.contains(column.place)) ?? false
    }
    record.foreignKeys.removeAll { key in
      key.columns.contains(column.number) || referring.contains { $0.key.id == key.id }
    }
    let indexes = table.indexes.filter { index in
      index.included.contains(column.number)
        || index.keys.contains { key in
          if let number = key.column { return number == column.number }
          guard let tree = key.expression?.tree else { return false }
          return (try? binder.rowValue(tree, table, .indexExpression))?.columnsUsed.contains(column.place) ?? false
        }
        || index.predicate.map { predicate in
          (try? binder.rowCondition(predicate.tree, table, .indexPredicate))?.columnsUsed.contains(column.place)
            ?? false
        } ?? false
    }
    let sequences = catalog.sequences(of: table.id).filter { $0.ownerColumn == column.number }
    let place = column.place
    record.columns[place].isDropped = true
    record.columns[place].notNull = false
    record.columns[place].defaultValue = nil
    record.columns[place].generated = nil
    record.columns[place].identity = nil
    record.columns[place].sequence = nil
    record.columns[place].missing = .null
    record.columns[place].name = "........pg.dropped.\(column.number)........"
    if indexes.contains(where: \.isPrimary) {
      let source = TableDescriptor(
        table.record, indexes: table.indexes.filter { $0.isPrimary || !indexes.contains($0) })
      try rewrite(source, into: record, primary: .some(nil)) { (_, new, _) throws(SQLError) in new[place] = .null }
      record = try self.table(table.id).record
    }
    let final = record
    try lockRecords(of: table)
    try apply { changes in
      changes.put(.table(final))
      for index in indexes { changes.remove(.index(index)) }
      changes.comment(.init(table.id, column.number), nil)
    }
    for index in indexes where !index.isPrimary { try deleteEntries(of: index) }
    // Other defaults may take numbers from them.
    try dropAll(sequences.map { .sequence($0) }, cascade: cascade)
  }

  func setNotNull(_ name: Syntax.Name, _ table: TableDescriptor) throws(SQLError) {
    let column = try column(name, table)
    try lockForChange(table)
    func proves(_ condition: Syntax.Expression) -> Bool {
      if case .and(let parts) = condition.kind { return parts.contains(where: proves) }
      guard case .isTest(let tested, .null, true) = condition.kind, case .column([column.name]) = tested.kind else {
        return false
      }
      return true
    }
    // Migrations validate such a check first, so that writers need not wait while the rows are read.
    if column.notNull || table.checks.contains(where: { $0.isValidated && proves($0.expression.tree) }) {
      return try change(name, table) { $0.notNull = true }
    }
    try forEachRow(table, reading: [column.place]) { (row, _) throws(SQLError) in
      if row[column.place].isNull {
        throw SQLError(
          .notNullViolation, "column \"\(column.name)\" of relation \"\(table.name)\" contains null values",
          table: table.name, column: column.name)
      }
    }
    try change(name, table) { $0.notNull = true }
  }

  /// The views whose queries name the column, themselves or through other views.
  func views(reading column: ColumnDescriptor, of table: TableDescriptor) throws(SQLError) -> [ViewDescriptor] {
    var found: [ViewDescriptor] = []
    for view in try catalog().queries(using: table.id) {
      let binder = try session.makeBinder()
      binder.readStored(view.searchPath)
      binder.columnsUsed = [:]
      _ = try binder.bind(view.query, parent: nil)
      if binder.columnsUsed?[table.id]?.contains(column.number) ?? false { found.append(view) }
    }
    return found
  }
}
