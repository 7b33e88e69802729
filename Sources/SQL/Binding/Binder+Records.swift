internal import Syntax
internal import Values

// Fields of rows: `(value).field`, `(value).*`.
//
// A value of a composite type has the fields of its type. Those of a record without a type of its own are known where it is
// made: rows of a set-returning function with several columns in a select list (what drivers do with
// `information_schema._pg_expandarray`), those of an item of FROM, and ROW(…). What a subquery hands on is remembered.

extension Binder {
  // MARK: Whole rows

  /// `item.*` where one value is wanted. A column of the item's name is not meant.
  func row(
    _ qualifier: [String], _ scope: Scope, _ clause: Clause, at position: Int
  ) throws(SQLError) -> TypedExpression {
    guard let item = try scope.item(qualifier[qualifier.count - 1], schema: qualifier.dropLast().last, at: position)
    else { return try column(qualifier, scope, clause, at: position) }
    return row(of: item, at: place(position))
  }

  /// A row of an item of FROM as one value.
  func row(of item: RangeItem, at position: Int?) -> TypedExpression {
    for column in item.columns { note(column) }
    if var whole = item.whole {
      whole.position = position
      return whole
    }
    let type = item.rowsOf.map { rowType(of: $0, item.columns) } ?? item.rowType
    let form = TypedExpression.RowForm(isMissable: item.isMissable, names: item.columns.map(\.name))
    return TypedExpression(.row(item.columns.map(\.expression), form), type, at: position)
  }

  /// The type of a relation's rows, if `columns` are its own and it has one.
  private func rowType(of relation: ObjectID, _ columns: [ScopeColumn]) -> SQLType {
    let type = catalog.rowType(of: relation)
    guard let attributes = catalog.attributes(of: type.id),
      attributes.map(\.type.id) == columns.map(\.expression.type.id)
    else { return .record }
    return type
  }

  /// The rows of a set-returning function as one value: a record of its columns.
  func record(of function: SetFunction, _ slots: [FrameSlot], at position: Int?) -> TypedExpression {
    let fields = zip(slots, function.columns).map { TypedExpression.column($0, SQLType($1.type), at: position) }
    let form = TypedExpression.RowForm(names: function.columns.map(\.name))
    return TypedExpression(.row(fields, form), SQLType(function.rowType ?? .record), at: position)
  }

  /// Remembers the fields of a record that a subquery puts into `slot`: those that lie in slots too where they are, the others
  /// in the record.
  func noteRecord(_ value: TypedExpression, in slot: FrameSlot, _ produced: SlotSet) throws(SQLError) {
    guard let fields = fields(of: value) else { return }
    if fields.allSatisfy({ produced.contains($0.value.columnSlot ?? -1) }) {
      recordFields[slot] = fields
    } else if value.type.id == .record {
      let record = TypedExpression.column(slot, value.type)
      var known: [(name: String, value: TypedExpression)] = []
      for (place, field) in fields.enumerated() {
        let type = try resolver.settle(field.value).type
        known.append((name: field.name, value: TypedExpression(.field(record, place), type)))
      }
      recordFields[slot] = known
    }
  }

  // MARK: Lists

  /// A list in which `r.*` and `(value).*` stand for the fields of a row.
  func expandingRows(
    _ list: [Syntax.Expression], _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> [Syntax.Expression] {
    guard list.contains(where: \.isRowStar) else { return list }
    var result: [Syntax.Expression] = []
    for element in list {
      switch element.kind {
      case .star(let qualifier):
        guard let name = qualifier.last,
          let item = try scope.item(name, schema: qualifier.dropLast().last, at: element.position)
        else {
          result.append(element)
          continue
        }
        result += item.columns.map { Syntax.Expression(.column(qualifier + [$0.name]), element.position) }
      case .fieldStar(let operand):
        let fields = try fields(ofOperand: operand, scope, clause)
        result += fields.map { Syntax.Expression(.field(operand, $0.name), element.position) }
      default: result.append(element)
      }
    }
    return result
  }

  /// What is written between the parentheses of a row.
  func bind(fields: [Syntax.Expression], _ scope: Scope, _ clause: Clause) throws(SQLError) -> [TypedExpression] {
    guard fields.contains(where: \.isRowStar) else { return try bind(fields, scope, clause) }
    var bound: [TypedExpression] = []
    for field in fields {
      let expanded = try expandingRows([field], scope, clause)
      let names = expanded.compactMap { if case .column(let parts) = $0.kind { parts.last } else { nil } }
      // Columns of one name cannot be asked for by it.
      if Set(names).count < names.count, case .row(let parts, _) = try bind(field, scope, clause).node {
        bound += parts
      } else {
        bound += try bind(expanded, scope, clause)
      }
    }
    return bound
  }

  /// What `(operand).*` stands for.
  func fields(
    ofOperand operand: Syntax.Expression, _ scope: Scope, _ clause: Clause
  ) throws(SQLError) -> [(name: String, value: TypedExpression)] {
    let value = try bind(operand, scope, clause)
    guard let fields = fields(of: value) else {
      throw SQLError(
        .wrongObjectType, "type \(value.type.description) is not composite", position: place(operand.position))
    }
    return fields
  }

  // MARK: One field

  /// Binds `(base).name`.
  func field(
    _ base: Syntax.Expression, _ name: String, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    // `(item).column` of FROM is `item.column`.
    if case .column(let parts) = base.kind, parts.count == 1,
      try scope.column(parts[0], at: base.position) == nil,
      try scope.item(parts[0], schema: nil, at: base.position) != nil
    {
      meanings?.fields.insert(base.position)
      return try bind(Syntax.Expression(.column(parts + [name]), base.position), scope, clause)
    }
    let value = try bind(base, scope, clause)
    guard value.type.id.isRecord else {
      throw SQLError(
        .wrongObjectType,
        "column notation .\(name) applied to type \(value.type.description), which is not a composite type",
        position: position)
    }
    if let found = fields(of: value)?.first(where: { $0.name == name }) { return try resolver.settle(found.value) }
    if let call = call(name, with: base) { return try bind(call, scope, clause) }
    throw SQLError(
      .undefinedColumn,
      value.type.id == .record
        ? "could not identify column \"\(name)\" in record data type"
        : "column \"\(name)\" not found in data type \(value.type.description)", position: position)
  }

  /// `row.name` as `name(row)`, if there is a function of the user's with this name and one parameter.
  func call(_ name: String, with row: Syntax.Expression) -> Syntax.Expression? {
    guard catalog.routines[name]?.contains(where: { $0.descriptor.inputs.count == 1 }) == true else { return nil }
    let call = Syntax.FunctionCall(Syntax.QualifiedName([name], position: row.position), row)
    return Syntax.Expression(.function(call), row.position)
  }

  /// The fields of a row, where they are known.
  func fields(of value: TypedExpression) -> [(name: String, value: TypedExpression)]? {
    let attributes = catalog.attributes(of: value.type.id)
    switch value.node {
    case .row(let parts, let form):
      // The fields of ROW(…) are f1, f2, ….
      let names = attributes?.map(\.name) ?? form.names ?? parts.indices.map { "f\($0 + 1)" }
      return zip(names, parts).map { (name: $0, value: $1) }
    case .column(let slot): if let known = recordFields[slot] { return known }
    case .call(let function, _) where attributes == nil:
      return outputs(ofRoutine: function.routine)?.enumerated().map { place, column in
        (name: column.name, value: TypedExpression(.field(value, place), column.type, at: value.position))
      }
    case .coalesce(let parts) where attributes == nil:
      // Those of the first row that has anything in it.
      guard let last = parts.last, var result = fields(of: last) else { return nil }
      for part in parts.dropLast().reversed() {
        guard let own = fields(of: part), own.map(\.value.type.id) == result.map(\.value.type.id) else { return nil }
        let isEmpty = TypedExpression(
          .and(own.map { TypedExpression(.isNull($0.value, negated: false), .bool) }), .bool)
        result = zip(own, result).map { a, b in
          let either = TypedExpression.Node.cases(
            operand: nil, [(condition: isEmpty, result: b.value)], otherwise: a.value)
          return (name: a.name, value: TypedExpression(either, a.value.type))
        }
      }
      return result
    default: break
    }
    return attributes?.enumerated().map { place, attribute in
      (name: attribute.name, value: TypedExpression(.field(value, place), attribute.type, at: value.position))
    }
  }

  /// The fields of the one record that a function with several OUT parameters gives; nil for any other.
  private func outputs(ofRoutine id: UInt32) -> [(name: String, type: SQLType)]? {
    guard id != 0, let routine = catalog.routine(ObjectID(id)), !routine.returnsSet, !routine.isPolymorphic,
      routine.outputs.count > 1
    else { return nil }
    return routine.columns(catalog)
  }

  /// A call of such a function as a value: where no rows can be made, and of a strict one.
  func record(of function: SetFunction, _ arguments: [TypedExpression], at position: Int?) -> TypedExpression? {
    guard let columns = outputs(ofRoutine: function.routine) else { return nil }
    let (types, names) = (columns.map(\.type), RecordView.names(columns.map(\.name)))
    let scalar = ScalarFunction(
      function.name, function.arguments, variadic: function.variadic, returns: .record, function.volatility,
      strict: function.isStrict, routine: function.routine
    ) { (arguments, context) throws(SQLError) in
      let (rows, row) = (try function.begin(arguments, &context), ValueBuffer(types.count))
      // The values lie in the rows.
      defer { withExtendedLifetime(rows) {} }
      guard unsafe try rows.next(row.base, &context) else { return .null }
      return try TypeCodec.makeRecord(row.arguments, types, context.arena, names: names)
    }
    return TypedExpression(.call(scalar, arguments), SQLType(.record), at: position)
  }

  // MARK: JSON

  /// A row whose fields lie side by side as a JSON object, rows in it as well; nil for anything else: a value that is a row
  /// knows its fields' names itself.
  func jsonObject(_ value: TypedExpression) throws(SQLError) -> TypedExpression? {
    guard value.type.id.isRecord, case .row(_, let form) = value.node, let fields = fields(of: value) else {
      return nil
    }
    var parts: [TypedExpression] = []
    for field in fields {
      if let object = try jsonObject(field.value) {
        parts.append(object)
      } else {
        parts.append(try resolver.settle(field.value))
      }
    }
    let function = JSONRecords.object(fields.map(\.name), parts.map(\.type.id), isMissable: form.isMissable)
    return TypedExpression(.call(function, parts), .json, at: value.position)
  }

  /// `json_populate_record(NULL::t, …)` and its kin, where the first argument is a row.
  ///
  /// - Parameter definitions: the columns that the query defines for a row without a type of its own.
  func population(
    _ name: String, _ arguments: [TypedExpression], _ definitions: [Syntax.ColumnType] = [], at position: Int?
  ) throws(SQLError) -> ResolvedCall? {
    let parts = name.split(separator: "_", maxSplits: 1)
    guard parts.count == 2, parts[1] == "populate_record" || parts[1] == "populate_recordset",
      parts[0] == "json" && arguments.count <= 3 || parts[0] == "jsonb" && arguments.count == 2, arguments.count > 1,
      let attributes = try fields(populated: arguments[0], definitions)
    else { return nil }
    let source: SQLType = parts[0] == "json" ? .json : .jsonb
    var coerced = [arguments[0], try resolver.coerce(arguments[1], to: source, .implicit, at: position)]
    if arguments.count > 2 { coerced.append(try resolver.coerce(arguments[2], to: .bool, .implicit, at: position)) }
    let type = arguments[0].type.base
    let population = JSONPopulation(
      name, source.id, attributes.map { JSONPopulation.Field($0.name, $0.type, check: resolver.check(of: $0.type)) },
      rowType: type.id, check: arguments[0].type.domain == 0 ? nil : resolver.check(of: arguments[0].type))
    return ResolvedCall(
      function: parts[1].hasSuffix("set") || !definitions.isEmpty
        ? .set(population.rows(argumentCount: coerced.count)) : .scalar(population.value(argumentCount: coerced.count)),
      arguments: coerced, type: type)
  }
}

extension Binder {
  /// The fields that `row` has; nil where it is no row of a composite type, nor one whose fields can be known.
  private func fields(
    populated row: TypedExpression, _ definitions: [Syntax.ColumnType]
  ) throws(SQLError) -> [Attribute]? {
    if let attributes = catalog.attributes(of: row.type.id) { return definitions.isEmpty ? attributes : nil }
    guard row.type.id == .record else { return nil }
    var known: [Attribute]?
    if let fields = fields(of: row) {
      var own: [Attribute] = []
      for field in fields { own.append(Attribute(name: field.name, type: try resolver.settle(field.value).type)) }
      known = own
    }
    guard !definitions.isEmpty else { return known }
    var defined: [Attribute] = []
    for column in definitions { defined.append(Attribute(name: column.name.text, type: try type(column.type))) }
    guard let known else { return defined }
    // Members are looked for by the names that the row has.
    try DefinedRecords(columns: defined.map { ($0.name, $0.type) }, language: nil).check(known.map(\.type.id))
    return known
  }
}

extension TypedExpression {
  /// Whether the expression is a row whose fields lie side by side.
  var isRow: Bool { if case .row = node { true } else { false } }
}

extension Syntax.Expression {
  /// `r.*` or `(value).*`.
  fileprivate var isRowStar: Bool {
    switch kind {
    case .star(let qualifier): !qualifier.isEmpty
    case .fieldStar: true
    default: false
    }
  }
}
