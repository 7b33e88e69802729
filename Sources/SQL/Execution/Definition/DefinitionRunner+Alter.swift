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
      if step != .addColumn, step != .addKey { try finishRewrite() }
      switch step {
      case .setType: try retype(actions, table.id, isOnly: isOnly)
      case .addColumn: try addColumns(actions, to: table.id)
      default: for action in actions { try apply(action, to: table.id, isOnly: isOnly) }
      }
    }
    try finishRewrite()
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
    case .addColumn: try addColumns([action], to: id)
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

  // MARK: Constraints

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
      try removeForeignKey(reference.key, reference.table)
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      guard let own = child.indexes.first(where: { $0.parent == index.id }) else { return }
      try self.dropConstraint(Syntax.Name(own.name), child, ifExists: true, cascade: cascade, isOnly: false)
    }
    // The table's own are in the record that is written here.
    record.foreignKeys.removeAll { $0.referencedTable == table.id && $0.referencedIndex == index.id }
    let final = record
    if index.isPrimary {
      if try !postponeRewrite(of: table, into: final) { try rewrite(table, into: final, primary: .some(nil)) }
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
      guard !record.foreignKeys[index].isValidated,
        let parent = try catalog().tables[record.foreignKeys[index].referencedTable]
      else { return }
      try validating(table) { () throws(SQLError) in
        try validate(record.foreignKeys[index], table, parent, isEnforced: true)
      }
      record.foreignKeys[index].isValidated = true
    } else if let index = record.checks.firstIndex(where: { $0.name == name.text }) {
      guard !record.checks[index].isValidated else { return }
      try validating(table) { () throws(SQLError) in try requireAllRows(of: table, obey: record.checks[index]) }
      record.checks[index].isValidated = true
    } else {
      throw SQLError(
        .undefinedObject, "constraint \"\(name.text)\" of relation \"\(table.name)\" does not exist")
    }
    try put(.table(record))
  }
}
