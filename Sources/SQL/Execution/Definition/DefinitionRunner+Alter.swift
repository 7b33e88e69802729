internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  func alterTable(_ alter: Syntax.AlterTable) throws(SQLError) -> String {
    let tag = Syntax.Statement.alterTable(alter).writingVerb ?? "ALTER TABLE"
    guard let relation = try catalog().relation(alter.relation.name, searchPath: session.searchPath) else {
      guard alter.ifExists else { throw Binder.undefinedRelation(alter.relation.name) }
      notice(.successfulCompletion, "relation \"\(alter.relation.name.name)\" does not exist, skipping")
      return tag
    }
    if case .composite(let type) = relation {
      throw SQLError(
        .wrongObjectType, "\"\(type.name)\" is a composite type", hint: "Use ALTER TYPE instead.",
        position: place(alter.relation.name.position))
    }
    guard case .table(let table) = relation else {
      for action in alter.actions {
        switch action.kind {
        case .attachIndex(let name):
          guard case .index(let index) = relation else { throw Binder.undefinedRelation(alter.relation.name) }
          try attachIndex(name, to: index)
        case .owner(let role):
          _ = try alterOwner(Syntax.AlterOwner(kind: .view, name: alter.relation.name, owner: role))
        case .setOptions(let options): try setOptions(relation, options, isReset: false)
        case .resetOptions(let options): try setOptions(relation, options, isReset: true)
        case .setStatistics, .hint: continue
        case .setKeyStatistics(let number, _): try checkStatistics(number, of: relation, at: action.position)
        default:
          throw SQLError(
            .wrongObjectType, "\"\(relation.name)\" is not a table", position: place(action.position))
        }
      }
      return tag
    }
    try session.requireUnused(table, for: "ALTER TABLE")
    for action in alter.actions { try checkMaterialized(table, action) }
    let isOnly = alter.relation.only
    var byStep = Dictionary(grouping: alter.actions) { $0.kind.step }
    if [.setType, .addColumn, .addKey].contains(where: byStep.keys.contains) { try keepOutRowLocks(of: table) }
    for step in AlterStep.allCases {
      guard let actions = byStep.removeValue(forKey: step) else { continue }
      for action in actions { try checkOnly(action, table, isOnly: isOnly) }
      guard step != .setType else {
        try retype(actions, table.id, isOnly: isOnly)
        continue
      }
      for action in actions { try apply(action, to: table.id, isOnly: isOnly) }
    }
    return tag
  }

  /// Only what an index computes has statistics of its own.
  private func checkStatistics(_ number: Int, of relation: Relation, at position: Int) throws(SQLError) {
    guard (1...32767).contains(number) else {
      throw SQLError(
        .invalidParameterValue, "column number must be in range from 1 to 32767", position: place(position))
    }
    guard case .index(let index) = relation else {
      throw Binder.undefinedRelation(Syntax.QualifiedName([relation.name]))
    }
    guard number <= index.keys.count + index.included.count else {
      throw SQLError(
        .undefinedColumn, "column number \(number) of relation \"\(index.name)\" does not exist")
    }
    let isIncluded = number > index.keys.count
    let column: Int? = isIncluded ? index.included[number - index.keys.count - 1] : index.keys[number - 1].column
    guard let column else { return }
    let name = try catalog().tables[index.table]?.column(column).name ?? "?"
    throw SQLError(
      .featureNotSupported,
      "cannot alter statistics on \(isIncluded ? "included" : "non-expression") column \"\(name)\" of index \"\(index.name)\"",
      hint: isIncluded ? nil : "Alter statistics on table column instead.")
  }

  /// Those of an index or a view.
  private func setOptions(_ relation: Relation, _ options: [Syntax.Option], isReset: Bool) throws(SQLError) {
    guard case .index(var index) = relation else { return try setViewOptions(relation, options, isReset: isReset) }
    index.options = try declared(index.options, changedBy: options, isReset: isReset, ofIndex: true)
    try put(.index(index))
  }

  /// A partitioned table is defined with its partitions.
  private func checkOnly(_ action: Syntax.AlterAction, _ table: TableDescriptor, isOnly: Bool) throws(SQLError) {
    guard isOnly, try !catalog().children(of: table).isEmpty else { return }
    func refuse(_ message: String, hint: String? = nil) -> SQLError {
      SQLError(.invalidTableDefinition, message, hint: hint)
    }
    let hint = "Do not specify the ONLY keyword."
    switch action.kind {
    case .addColumn: throw refuse("column must be added to child tables too")
    case .dropColumn where table.isPartitioned:
      throw refuse("cannot drop column from only the partitioned table when partitions exist", hint: hint)
    case .setNotNull where table.isPartitioned: throw refuse("constraint must be added to child tables too", hint: hint)
    case .setType(let name, _, _, _):
      throw refuse("type of inherited column \"\(name.text)\" must be changed in child tables too")
    default: break
    }
  }

  /// Does the same to the tables that have `table` for a parent.
  private func applyToChildren(
    _ action: Syntax.AlterAction, _ table: TableDescriptor, isOnly: Bool
  ) throws(SQLError) {
    if isOnly { return }
    try forChildren(of: table) { (child) throws(SQLError) in
      try self.apply(action, to: child.id, isOnly: false)
    }
  }

  /// - Throws: 42P16 for a constraint that would be taken from a partitioned table ONLY, and stay with its partitions.
  private func refuseAlone(_ action: Syntax.AlterAction, _ table: TableDescriptor) throws(SQLError) {
    switch action.kind {
    case .dropNotNull: break
    case .dropConstraint(let name, _, _): guard table.checks.contains(where: { $0.name == name.text }) else { return }
    default: return
    }
    guard table.isPartitioned, try !catalog().children(of: table).isEmpty else { return }
    throw SQLError(
      .invalidTableDefinition, "cannot remove constraint from only the partitioned table when partitions exist",
      hint: "Do not specify the ONLY keyword.")
  }

  private func apply(_ action: Syntax.AlterAction, to id: ObjectID, isOnly: Bool) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    if isOnly { try refuseAlone(action, table) }
    switch action.kind {
    case .setDefault, .dropDefault, .setNotNull, .dropNotNull, .dropExpression:
      try applyToChildren(action, table, isOnly: isOnly)
    case .validateConstraint, .switchTrigger, .alterConstraint:
      if table.isPartitioned { try applyToChildren(action, table, isOnly: isOnly) }
    default: break
    }
    switch action.kind {
    case .addColumn(let column, let ifNotExists):
      try adding(column.name.text, to: table) { () throws(SQLError) in
        try self.addColumn(column, table, ifNotExists: ifNotExists)
      }
    case .dropColumn(let name, let ifExists, let behavior):
      try dropColumn(name, table, ifExists: ifExists, cascade: behavior == .cascade, isOnly: isOnly)
    case .attachPartition(let name, let bound): try attachPartition(name, bound, id)
    case .detachPartition(let name): try detachPartition(name, id)
    case .inherit(let parent): try inherit(parent, into: id)
    case .noInherit(let parent): try noInherit(parent, from: id)
    case .attachIndex:
      throw SQLError(.wrongObjectType, "\"\(table.name)\" is not an index", position: place(action.position))
    case .setDefault(let name, let expression):
      try change(name, table) { (column) throws(SQLError) in
        if column.identity != nil {
          throw SQLError(
            .syntaxError, "column \"\(column.name)\" of relation \"\(table.name)\" is an identity column")
        }
        column.defaultValue = try self.stored(expression, column)
      }
    case .dropDefault(let name): try change(name, table) { $0.defaultValue = nil }
    case .setNotNull(let name): try setNotNull(name, table)
    case .dropNotNull(let name):
      try refuseNullable(try column(name, table), table)
      try change(name, table) { (column) throws(SQLError) in
        if table.primaryKeyColumns.contains(column.number) {
          throw SQLError(.invalidTableDefinition, "column \"\(column.name)\" is in a primary key")
        }
        if column.identity != nil {
          throw SQLError(
            .syntaxError, "column \"\(column.name)\" of relation \"\(table.name)\" is an identity column")
        }
        column.notNull = false
      }
    case .setType: try retype([action], id, isOnly: isOnly)
    case .addConstraint(let constraint): try addConstraints([constraint], to: id, isNew: false, isOnly: isOnly)
    case .dropConstraint(let name, let ifExists, let behavior):
      try dropConstraint(name, table, ifExists: ifExists, cascade: behavior == .cascade, isOnly: isOnly)
    case .validateConstraint(let name): try validateConstraint(name, table, isOnly: isOnly)
    case .owner(let role):
      let schema = try catalog().schema(table.schema)?.name ?? "public"
      _ = try alterOwner(
        Syntax.AlterOwner(kind: .table, name: Syntax.QualifiedName([schema, table.name]), owner: role))
    case .switchTrigger(let change): try switchTrigger(change, table)
    case .switchRowSecurity(let change): try switchRowSecurity(change, table)
    case .setStatistics(let name, _), .hint(let name?, _): _ = try column(name, table)
    case .setKeyStatistics:
      throw SQLError(
        .featureNotSupported, "cannot refer to non-index column by number", position: place(action.position))
    case .hint(nil, _), .clusterOn: break
    case .setOptions(let options), .resetOptions(let options):
      let isReset = if case .resetOptions = action.kind { true } else { false }
      var record = table.record
      record.options = try declared(record.options, changedBy: options, isReset: isReset)
      try put(.table(record))
    case .setLogged(let isLogged):
      var record = table.record
      record.isUnlogged = !isLogged
      try put(.table(record))
    case .replicaIdentity(let identity): try setReplicaIdentity(identity, table)
    case .dropExpression(let name, _):
      try refuseInherited(try column(name, table), table, "drop generation expression from")
      try change(name, table) { $0.generated = nil }
    case .addIdentity(let name, let identity): try addIdentity(name, identity, table)
    case .setIdentity(let name, let always, let options): try setIdentity(name, always, options, table)
    case .dropIdentity(let name, let ifExists): try dropIdentity(name, ifExists: ifExists, table)
    case .alterConstraint(let name, let deferral): try alterConstraint(name, deferral, table)
    }
  }

  func column(_ name: Syntax.Name, _ table: TableDescriptor) throws(SQLError) -> ColumnDescriptor {
    guard let column = table.column(named: name.text) else {
      throw SQLError(
        .undefinedColumn, "column \"\(name.text)\" of relation \"\(table.name)\" does not exist",
        position: place(name.position))
    }
    return column
  }

  /// Changes one column's description.
  func change(
    _ name: Syntax.Name, _ table: TableDescriptor, _ body: (inout ColumnDescriptor) throws(SQLError) -> Void
  ) throws(SQLError) {
    let column = try column(name, table)
    var record = table.record
    try body(&record.columns[column.place])
    try put(.table(record))
  }

  /// - Throws: 42P16 for a column that is NOT NULL in a partitioned table above.
  private func refuseNullable(_ column: ColumnDescriptor, _ table: TableDescriptor) throws(SQLError) {
    guard inheritanceDepth == 0, table.isPartition, let parent = try catalog().ancestors(of: table).first,
      parent.column(named: column.name)?.notNull == true
    else { return }
    throw SQLError(.invalidTableDefinition, "column \"\(column.name)\" is marked NOT NULL in parent table")
  }

  // MARK: Columns

  /// Makes a change that adds a column, with all that follows for those who use the table.
  private func adding(_ name: String, to table: TableDescriptor, _ change: () throws(SQLError) -> Void) throws(SQLError)
  {
    try keepingReaders(of: table.id, adding: [name]) { () throws(SQLError) in try changingRows(of: table, change) }
    let now = try self.table(table.id)
    try rebuild(now.secondaryIndexes.filter { $0.readsWholeRows(of: now) }, concurrently: false)
  }

  private func addColumn(
    _ definition: Syntax.ColumnDefinition, _ table: TableDescriptor, ifNotExists: Bool
  ) throws(SQLError) {
    if table.isPartition { throw SQLError(.wrongObjectType, "cannot add column to a partition") }
    if table.column(named: definition.name.text) != nil {
      if ifNotExists {
        notice(
          .duplicateColumn,
          "column \"\(definition.name.text)\" of relation \"\(table.name)\" already exists, skipping")
        return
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
      try rewrite(table, into: record, primary: nil) { (_, new, context) throws(SQLError) in
        new[place] = try compiled.value(new.frame, &context)
      }
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      try self.adding(column.name, to: child) { () throws(SQLError) in try self.addInherited(column, value, child) }
    }
    try addConstraints(constraints, to: table.id, isNew: false)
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
    for reference in referring { try dropForeignKey(reference.key, reference.table) }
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

  private func dropForeignKey(_ key: ForeignKey, _ id: ObjectID) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    var record = table.record
    record.foreignKeys.removeAll { $0.id == key.id }
    try put(.table(record))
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
    if table.checks.contains(where: { $0.isValidated && proves($0.expression.tree) }) {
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

  /// The views that group by the table's primary key and use its other columns.
  private func views(groupingByKeyOf table: TableDescriptor) throws(SQLError) -> [ViewDescriptor] {
    var found: [ViewDescriptor] = []
    for view in try catalog().queries(using: table.id) {
      let binder = try session.makeBinder()
      binder.readStored(view.searchPath)
      _ = try binder.bind(view.query, parent: nil)
      if binder.keysUsed.contains(table.id) { found.append(view) }
    }
    return found
  }

  // MARK: Constraints

  private func dropConstraint(
    _ name: Syntax.Name, _ table: TableDescriptor, ifExists: Bool, cascade: Bool, isOnly: Bool
  ) throws(SQLError) {
    try refuseInherited(constraint: name.text, table)
    var record = table.record
    if let check = record.checks.first(where: { $0.name == name.text }) {
      record.checks.removeAll { $0.name == name.text }
      try put(.table(record))
      if check.noInherit { return }
      return try forChildren(of: table) { (child) throws(SQLError) in
        guard let place = child.checks.firstIndex(where: { $0.name == name.text }), child.checks[place].isInherited
        else { return }
        if isOnly {
          var record = child.record
          record.checks[place].isInherited = false
          return try self.put(.table(record))
        }
        guard try !self.hasOtherSource(child, than: table, { $0.handsDown(name.text) }) else { return }
        try self.dropConstraint(name, child, ifExists: true, cascade: cascade, isOnly: false)
      }
    }
    if let key = record.foreignKeys.first(where: { $0.name == name.text }) {
      try forChildren(of: table) { (child) throws(SQLError) in
        guard let own = child.foreignKeys.first(where: { $0.parent == key.id }) else { return }
        try self.dropConstraint(Syntax.Name(own.name), child, ifExists: true, cascade: cascade, isOnly: false)
      }
      let parents = record.foreignKeys.filter { $0.name == name.text }.map(\.referencedTable)
      record.foreignKeys.removeAll { $0.name == name.text }
      let catalog = try catalog()
      let final = record
      try apply { changes in
        for parent in parents where parent != table.id {
          if let descriptor = catalog.tables[parent] { changes.put(.table(descriptor.record)) }
        }
        changes.put(.table(final))
      }
      return
    }
    guard let index = table.indexes.first(where: { $0.constraint != nil && $0.name == name.text }) else {
      if ifExists {
        notice(
          .successfulCompletion,
          "constraint \"\(name.text)\" of relation \"\(table.name)\" does not exist, skipping")
        return
      }
      throw SQLError(
        .undefinedObject, "constraint \"\(name.text)\" of relation \"\(table.name)\" does not exist",
        position: place(name.position))
    }
    for view in index.isPrimary ? try views(groupingByKeyOf: table) : [] {
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop constraint \(index.name) on table \(table.name) because other objects depend on it",
          detail: "view \(view.name) depends on constraint \(index.name) on table \(table.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(.successfulCompletion, "drop cascades to view \(view.name)")
      try dropAll([.view(view)], cascade: true)
    }
    let catalog = try catalog()
    for reference in catalog.referencing[table.id] ?? [] where reference.key.referencedIndex == index.id {
      guard cascade else {
        throw SQLError(
          .dependentObjects,
          "cannot drop constraint \(index.name) on table \(table.name) because other objects depend on it",
          detail:
            "constraint \(reference.key.name) on table \(catalog.tables[reference.table]?.name ?? "?") depends on index \(index.name)",
          hint: "Use DROP ... CASCADE to drop the dependent objects too.")
      }
      notice(
        .successfulCompletion,
        "drop cascades to constraint \(reference.key.name) on table \(catalog.tables[reference.table]?.name ?? "?")")
      try dropForeignKey(reference.key, reference.table)
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      guard let own = child.indexes.first(where: { $0.parent == index.id }) else { return }
      try self.dropConstraint(Syntax.Name(own.name), child, ifExists: true, cascade: cascade, isOnly: false)
    }
    // The table's own are in the record that is written here.
    record.foreignKeys.removeAll { $0.referencedTable == table.id && $0.referencedIndex == index.id }
    let final = record
    if index.isPrimary {
      try rewrite(table, into: final, primary: .some(nil))
      try apply { $0.remove(.index(index)) }
    } else {
      try apply { changes in
        changes.put(.table(final))
        changes.remove(.index(index))
      }
      try deleteEntries(of: index)
    }
  }

  /// - Throws: 42P16 for a constraint that the table has from a parent.
  func refuseInherited(constraint name: String, _ table: TableDescriptor, _ verb: String = "drop") throws(SQLError) {
    guard inheritanceDepth == 0 else { return }
    let catalog = try catalog()
    let parents = table.parents.compactMap { catalog.tables[$0] }
    guard
      parents.contains(where: { $0.handsDown(name) })
        && table.checks.contains(where: { $0.name == name })
        || table.foreignKeys.contains(where: { $0.name == name && $0.parent != nil })
        || table.indexes.contains(where: { $0.name == name && $0.parent != nil && $0.constraint != nil })
    else { return }
    throw SQLError(
      .invalidTableDefinition,
      "cannot \(verb) inherited constraint \"\(name)\"" + (verb == "drop" ? " of relation \"\(table.name)\"" : ""))
  }

  private func validateConstraint(
    _ name: Syntax.Name, _ table: TableDescriptor, isOnly: Bool
  ) throws(SQLError) {
    // The rows of children are as much the table's.
    if let check = table.checks.first(where: { $0.name == name.text }), !check.noInherit, !table.isPartitioned {
      try forChildren(of: table) { (child) throws(SQLError) in
        guard child.checks.contains(where: { $0.name == name.text && !$0.isValidated }) else { return }
        if isOnly {
          throw SQLError(.invalidTableDefinition, "constraint must be validated on child tables too")
        }
        try self.validateConstraint(name, child, isOnly: false)
      }
    }
    var record = table.record
    if let index = record.foreignKeys.firstIndex(where: { $0.name == name.text }) {
      guard let parent = try catalog().tables[record.foreignKeys[index].referencedTable] else { return }
      try validating(table) { () throws(SQLError) in
        try validate(record.foreignKeys[index], table, parent, isEnforced: true)
      }
      record.foreignKeys[index].isValidated = true
    } else if let index = record.checks.firstIndex(where: { $0.name == name.text }) {
      try validating(table) { () throws(SQLError) in try requireAllRows(of: table, obey: record.checks[index]) }
      record.checks[index].isValidated = true
    } else {
      throw SQLError(
        .undefinedObject, "constraint \"\(name.text)\" of relation \"\(table.name)\" does not exist")
    }
    try put(.table(record))
  }
}
