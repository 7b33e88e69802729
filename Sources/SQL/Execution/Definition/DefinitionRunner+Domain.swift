internal import Syntax
internal import Values

/// CREATE DOMAIN and ALTER DOMAIN.
extension DefinitionRunner {
  func createDomain(
    _ name: String, _ schema: SchemaDescriptor, _ written: Syntax.TypeName, _ collation: Syntax.QualifiedName?,
    _ constraints: [Syntax.ColumnConstraint]
  ) throws(SQLError) {
    let base = try TypeBinding.type(written, searchPath: session.searchPath)
    try requireUsage(of: base)
    guard !base.info.isPseudo, base.id != .unknown else {
      throw SQLError(
        .datatypeMismatch, "\"\(base.description)\" is not a valid base type for a domain",
        position: place(written.position))
    }
    try checkCollation(collation, of: base)
    guard let type = TypeID(domain: try newID().rawValue) else {
      throw SQLError(.programLimit, "the numbers of types are used up")
    }
    var domain = TypeDescriptor.Domain(base: base)
    // That of the domain beneath it, as it is now.
    if base.domain & 1 == 0 { domain.defaultValue = try catalog().definition(of: base)?.domain?.defaultValue }
    var (isNullable, hasDefault) = (false, false)
    for constraint in constraints {
      switch constraint.kind {
      case .null: isNullable = true
      case .notNull: domain.notNull = true
      case .defaultValue(let value):
        guard !hasDefault else { throw SQLError(.syntaxError, "multiple default expressions") }
        hasDefault = true
        domain.defaultValue = try storedDefault(value, base)
      default: domain.checks.append(try check(constraint, name, domain))
      }
      guard !isNullable || !domain.notNull else {
        throw SQLError(.syntaxError, "conflicting NULL/NOT NULL constraints", position: place(constraint.position))
      }
    }
    try put(
      .type(
        TypeDescriptor(
          id: ObjectID(type.rawValue), name: name, schema: schema.id, owner: try newOwner(),
          definition: .domain(domain))))
  }

  private func storedDefault(_ value: Syntax.Expression, _ base: SQLType) throws(SQLError) -> StoredExpression? {
    let column = ColumnDescriptor(number: 1, name: "value", type: base)
    return try stored(value, column)
  }

  /// A CHECK of the domain, tried and named.
  private func check(
    _ constraint: Syntax.ColumnConstraint, _ name: String, _ domain: TypeDescriptor.Domain
  ) throws(SQLError) -> CheckConstraint {
    func refused(_ what: String) -> SQLError {
      SQLError(.syntaxError, "\(what) constraints not possible for domains", position: place(constraint.position))
    }
    switch constraint.kind {
    case .check(let condition, let noInherit):
      if noInherit {
        throw SQLError(
          SQLState(rawValue: "42P16"), "check constraints for domains cannot be marked NO INHERIT",
          position: place(constraint.position))
      }
      let binder = try definingBinder()
      _ = try binder.domainCondition(condition, domain.base, isWritten: true)
      let taken = Set(domain.checks.map(\.name))
      if let given = constraint.name?.text {
        guard !taken.contains(given) else {
          throw SQLError(.duplicateObject, "constraint \"\(given)\" for domain \"\(name)\" already exists")
        }
        return CheckConstraint(id: try newID(), name: given, expression: binder.stored(condition))
      }
      var chosen = Self.name(name, nil, "check")
      var number = 0
      while taken.contains(chosen) {
        number += 1
        chosen = Self.name(name, nil, "check\(number)")
      }
      return CheckConstraint(id: try newID(), name: chosen, expression: binder.stored(condition))
    case .unique: throw refused("unique")
    case .primaryKey: throw refused("primary key")
    case .references: throw refused("foreign key")
    case .generated: throw SQLError(.featureNotSupported, "specifying GENERATED not supported for domains")
    default:
      throw SQLError(.featureNotSupported, "specifying constraint deferrability not supported for domains")
    }
  }

  // MARK: ALTER DOMAIN

  func alter(
    _ type: TypeDescriptor, _ old: TypeDescriptor.Domain, _ action: Syntax.AlterType.Action
  ) throws(SQLError) {
    var domain = old
    func index(_ name: Syntax.Name) -> Int? { domain.checks.firstIndex { $0.name == name.text } }
    func missing(_ name: Syntax.Name) -> SQLError {
      SQLError(.undefinedObject, "constraint \"\(name.text)\" of domain \"\(type.name)\" does not exist")
    }
    switch action {
    case .addValue, .renameValue, .attributes: throw SQLError(.wrongObjectType, "\(shown(type)) is not an enum")
    case .setDefault(let value):
      domain.defaultValue = nil
      if let value { domain.defaultValue = try storedDefault(value, domain.base) }
    case .setNotNull(let isSet):
      if isSet, !domain.notNull {
        try forEachValue(of: type) { (value, table, column, _) throws(SQLError) in
          guard value.isNull else { return }
          throw SQLError(
            .notNullViolation, "column \"\(column.name)\" of table \"\(table.name)\" contains null values",
            table: table.name, column: column.name)
        }
      }
      domain.notNull = isSet
    case .addConstraint(let constraint, let notValid):
      var made = try check(constraint, type.name, domain)
      made.isValidated = !notValid
      if !notValid { try validate(made, of: type, domain) }
      domain.checks.append(made)
    case .dropConstraint(let name, let ifExists, _):
      guard let place = index(name) else {
        guard ifExists else { throw missing(name) }
        notice(
          .successfulCompletion,
          "constraint \"\(name.text)\" of domain \"\(type.name)\" does not exist, skipping")
        return
      }
      domain.checks.remove(at: place)
    case .renameConstraint(let name, let new):
      guard let place = index(name) else {
        throw SQLError(.undefinedObject, "constraint \"\(name.text)\" for domain \(type.name) does not exist")
      }
      guard index(new) == nil else {
        throw SQLError(.duplicateObject, "constraint \"\(new.text)\" for domain \(type.name) already exists")
      }
      domain.checks[place].name = new.text
    case .validateConstraint(let name):
      guard let place = index(name) else { throw missing(name) }
      if !domain.checks[place].isValidated { try validate(domain.checks[place], of: type, domain) }
      domain.checks[place].isValidated = true
    }
    var changed = type
    changed.definition = .domain(domain)
    let final = changed
    let tables = try catalog().allTables.filter { $0.live.contains { isMade($0.type, of: type) } }
    try apply { changes in
      changes.put(.type(final))
      // Whoever writes rows of the domain meanwhile plans anew.
      for table in tables { changes.put(.table(table.record)) }
    }
  }

  /// Whether the column's type is the domain, one over it, or an array of such.
  private func isMade(_ type: SQLType, of domain: TypeDescriptor) -> Bool {
    var type = type
    while type.domain != 0 {
      if domain.isType(of: type) { return true }
      guard let next = try? catalog().definition(of: type)?.domain?.base else { return false }
      type = next
    }
    return false
  }

  private func validate(
    _ check: CheckConstraint, of type: TypeDescriptor, _ domain: TypeDescriptor.Domain
  ) throws(SQLError) {
    let test = try session.makeBinder().domainCondition(check.expression.tree, domain.base)
    try forEachValue(of: type) { (value, table, column, evaluator) throws(SQLError) in
      let row = ValueBuffer(1)
      row[0] = value
      let result = unsafe try test.value(row.frame, &evaluator.context)
      guard result.isNull || result.bool else {
        throw SQLError(
          .checkViolation,
          "column \"\(column.name)\" of table \"\(table.name)\" contains values that violate the new constraint",
          table: table.name, column: column.name)
      }
    }
  }

  /// Calls `body` with every stored value of the domain. Arrays and rows with it keep it as it is, as in PostgreSQL.
  private func forEachValue(
    of type: TypeDescriptor,
    _ body: (Value, TableDescriptor, ColumnDescriptor, EvaluatingSource) throws(SQLError) -> Void
  ) throws(SQLError) {
    let all = try catalog().everything
    for rows in all.types + all.rowTypes where rows.attributes?.contains(where: { isMade($0.type, of: type) }) == true {
      try refuseStored(rows.type, as: "type", type.name)
    }
    let (state, evaluator) = try makeEvaluator()
    defer { withExtendedLifetime(state) {} }
    for table in try catalog().allTables {
      let columns = table.live.filter { isMade($0.type, of: type) }
      if columns.isEmpty { continue }
      if let array = columns.first(where: { $0.type.domain & 1 == 1 }) {
        throw SQLError(
          .featureNotSupported,
          "cannot alter type \"\(type.name)\" because column \"\(table.name).\(array.name)\" uses it")
      }
      try lockForChange(table)
      try forEachRow(table, reading: columns.map(\.place)) { (row, _) throws(SQLError) in
        for column in columns { try body(row[column.place], table, column, evaluator) }
      }
    }
  }
}
