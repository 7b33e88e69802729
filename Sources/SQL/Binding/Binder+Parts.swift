internal import Syntax
internal import Values

// Assignments to a part of a column: `a[2] = x`, `a[1:3] = x`, `c.field = x`, `c.list[1].name = x`, members of jsonb.
//
// The column's new value is an expression over its old one. That is the old row with another field, or the old array with
// another element, so several assignments to one column are expressions within one another.

extension Binder {
  /// How many assignments to fields of elements one column may have: each has the old array in it twice.
  private static let elementFieldLimit = 12

  /// `base`, which the column holds, with `value` at the place that the target names.
  func put(
    _ value: TypedExpression, at target: Syntax.ColumnTarget, in base: TypedExpression, _ column: ColumnDescriptor,
    _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> TypedExpression {
    let part = PartOfColumn(column: column.name, position: place(target.position), scope: scope, clause: clause)
    return try put(value, target.path[...], base, column.type, part)
  }

  private struct PartOfColumn {
    let column: String
    let position: Int?
    let scope: Scope
    let clause: Clause
  }

  private func put(
    _ value: TypedExpression, _ path: ArraySlice<Syntax.ColumnTarget.Step>, _ base: TypedExpression, _ type: SQLType,
    _ part: PartOfColumn
  ) throws(SQLError) -> TypedExpression {
    guard let step = path.first else { return try resolver.assign(value, to: type, column: part.column) }
    if type.id == .jsonb { return try member(value, path, base, part) }
    if type.id == .hstore { return try pair(value, path, base, part) }
    var old = base
    // A domain's constraints hold for the value as it will be in the end.
    if type.domain != 0, case .call(let check, let inner) = base.node, check === resolver.registry.domains[type.domain]
    {
      old = inner[0]
    }
    let new: TypedExpression
    switch step {
    case .field(let name): new = try field(name, value, path.dropFirst(), old, type, part)
    case .subscripted: new = try element(value, path, old, type, part)
    }
    return type.domain == 0 ? new : try resolver.coerce(new, to: type, .assignment, at: part.position)
  }

  private func field(
    _ name: String, _ value: TypedExpression, _ rest: ArraySlice<Syntax.ColumnTarget.Step>, _ base: TypedExpression,
    _ type: SQLType, _ part: PartOfColumn
  ) throws(SQLError) -> TypedExpression {
    let own = try attribute(of: name, in: type, part.column, at: part.position)
    var fields = (fields(of: base) ?? []).map(\.value)
    fields[own.index] = try put(value, rest, fields[own.index], own.type, part)
    return TypedExpression(.row(fields), SQLType(type.id), at: part.position)
  }

  /// - Throws: datatype_mismatch (42804), undefined_column (42703).
  private func attribute(
    of name: String, in type: SQLType, _ column: String, at position: Int?
  ) throws(SQLError) -> (index: Int, type: SQLType) {
    guard let attributes = catalog.attributes(of: type.id) else {
      throw SQLError(
        .datatypeMismatch,
        "cannot assign to field \"\(name)\" of column \"\(column)\" because its type \(type.description) is not a composite type",
        position: position)
    }
    guard let index = attributes.firstIndex(where: { $0.name == name }) else {
      throw SQLError(
        .undefinedColumn,
        "cannot assign to field \"\(name)\" of column \"\(column)\" because there is no such column in data type \(type.description)",
        position: position)
    }
    return (index, attributes[index].type)
  }

  // MARK: Arrays

  private func element(
    _ value: TypedExpression, _ path: ArraySlice<Syntax.ColumnTarget.Step>, _ base: TypedExpression, _ type: SQLType,
    _ part: PartOfColumn
  ) throws(SQLError) -> TypedExpression {
    guard let element = type.element, type.isArray else {
      throw SQLError(
        .datatypeMismatch,
        "cannot subscript type \(type.description) because it does not support subscripting", position: part.position)
    }
    let subscripts = Self.subscripts(path)
    let rest = path.dropFirst(subscripts.count)
    func bound(_ syntax: Syntax.Expression) throws(SQLError) -> TypedExpression {
      try resolver.coerce(try bind(syntax, part.scope, part.clause), to: .int4, .assignment)
    }
    if subscripts.contains(where: \.isSlice) {
      let function = ArrayAssignment.slice(
        type.id, element, subscripts.map { ($0.lower != nil || !$0.isSlice, $0.upper != nil) })
      var arguments = [base]
      for item in subscripts {
        // Beside a slice, `[2]` is `[1:2]`.
        if !item.isSlice { arguments.append(.constant(.int(1), .int4)) }
        for case let given? in [item.lower, item.upper] { arguments.append(try bound(given)) }
      }
      arguments.append(try put(value, rest, base, type.base, part))
      return TypedExpression(.call(function, arguments), type.base, at: part.position)
    }
    var indexes: [TypedExpression] = []
    for item in subscripts {
      guard let index = item.upper else {
        throw SQLError(.syntaxError, "array subscript missing", position: part.position)
      }
      indexes.append(try bound(index))
    }
    let own = SQLType(element, modifier: type.modifier)
    if !rest.isEmpty { try checkDepth(of: base, part) }
    let old = TypedExpression(.subscripts(base, indexes), own)
    let new = try put(value, rest, old, own, part)
    let function = ArrayAssignment.element(type.id, element, subscripts: indexes.count)
    return TypedExpression(.call(function, [base] + indexes + [new]), type.base, at: part.position)
  }

  private static func subscripts(_ path: ArraySlice<Syntax.ColumnTarget.Step>) -> [Syntax.Subscript] {
    var found: [Syntax.Subscript] = []
    for case .subscripted(let item) in path.prefix(while: { if case .subscripted = $0 { true } else { false } }) {
      found.append(item)
    }
    return found
  }

  /// - Throws: program_limit_exceeded (54000).
  private func checkDepth(of base: TypedExpression, _ part: PartOfColumn) throws(SQLError) {
    var (depth, next) = (0, base)
    while case .call(_, let arguments) = next.node, let first = arguments.first { (depth, next) = (depth + 1, first) }
    guard depth < Self.elementFieldLimit else {
      throw SQLError(
        .programLimit, "too many assignments to fields of elements of column \"\(part.column)\"",
        hint: "Assign whole elements, or divide the statement.", position: part.position)
    }
  }

  // MARK: JSON

  /// The value of a jsonb column of which a member is assigned.
  private func member(
    _ value: TypedExpression, _ path: ArraySlice<Syntax.ColumnTarget.Step>, _ base: TypedExpression,
    _ part: PartOfColumn
  ) throws(SQLError) -> TypedExpression {
    var arguments = [base]
    var areNumbers: [Bool] = []
    for step in path {
      guard case .subscripted(let item) = step, !item.isSlice, let index = item.upper else {
        throw SQLError(.datatypeMismatch, "jsonb subscript does not support slices", position: part.position)
      }
      let bound = try bind(index, part.scope, part.clause)
      let isNumber = bound.type.id != .unknown && resolver.canCoerce(bound.type.id, to: .int4, .implicit)
      areNumbers.append(isNumber)
      arguments.append(try resolver.coerce(bound, to: isNumber ? .int4 : .text, .assignment))
    }
    arguments.append(try resolver.coerce(value, to: .jsonb, .assignment))
    return TypedExpression(.call(JSONSubscripts.assignment(areNumbers), arguments), .jsonb, at: part.position)
  }

  /// The value of an hstore column of which one name's value is assigned.
  private func pair(
    _ value: TypedExpression, _ path: ArraySlice<Syntax.ColumnTarget.Step>, _ base: TypedExpression,
    _ part: PartOfColumn
  ) throws(SQLError) -> TypedExpression {
    guard path.count == 1, case .subscripted(let item)? = path.first, !item.isSlice, let index = item.upper else {
      throw TextPairs.severalSubscripts(at: part.position)
    }
    let name = try resolver.coerce(try bind(index, part.scope, part.clause), to: .text, .assignment)
    let text = try resolver.coerce(value, to: .text, .assignment)
    return TypedExpression(.call(TextPairs.assignment, [base, name, text]), SQLType(.hstore), at: part.position)
  }

  // MARK: INSERT

  /// The type of the part of a column that an INSERT names.
  func partType(_ target: Syntax.ColumnTarget, _ column: ColumnDescriptor) throws(SQLError) -> SQLType {
    var (type, path) = (column.type, target.path[...])
    while let step = path.first, type.id != .jsonb {
      if type.id == .hstore { return .text }
      switch step {
      case .field(let name):
        type = try attribute(of: name, in: type, column.name, at: place(target.position)).type
        path = path.dropFirst()
      case .subscripted:
        let subscripts = Self.subscripts(path)
        guard let element = type.element, type.isArray else {
          throw SQLError(
            .datatypeMismatch,
            "cannot subscript type \(type.description) because it does not support subscripting",
            position: place(target.position))
        }
        if !subscripts.contains(where: \.isSlice) { type = SQLType(element, modifier: type.modifier) }
        path = path.dropFirst(subscripts.count)
      }
    }
    return type
  }

  /// - Throws: 0A000: a part of a column has no default.
  func refuseDefault(_ expression: Syntax.Expression, _ target: Syntax.ColumnTarget) throws(SQLError) {
    guard case .defaultValue = expression.kind, let first = target.path.first else { return }
    let isField = if case .field = first { true } else { false }
    throw SQLError(
      .featureNotSupported, isField ? "cannot set a subfield to DEFAULT" : "cannot set an array element to DEFAULT",
      position: place(expression.position))
  }
}
