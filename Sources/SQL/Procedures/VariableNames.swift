internal import Syntax
internal import Values

// Variables of functions within SQL.
//
// To the binder they are names of an outermost scope, behind which parameters stand: a variable has the number of its slot
// in the function's memory. So a statement of a function is a statement with parameters, planned once.

/// The variables that a piece of SQL can name.
struct VariableNames {
  /// Scalars are columns, records and labelled blocks are items of FROM.
  let scope = Scope(parent: nil)
  /// What is meant where a column has a variable's name.
  var preference = Syntax.Body.Preference.neither

  mutating func add(_ name: String, slot: Int, _ type: SQLType) {
    scope.namespace.columns.append(ScopeColumn(name: name, expression: VariableNames.expression(slot, type)))
    addFields(of: name, in: nil, slot: slot, type)
  }

  /// The fields of a variable of a composite type: `variable.field`.
  mutating func addFields(of name: String, in label: String?, slot: Int, _ type: SQLType) {
    guard let attributes = TypeScope.attributes(type.id) else { return }
    let value = VariableNames.expression(slot, type)
    let columns = attributes.enumerated().map { place, attribute in
      ScopeColumn(name: attribute.name, expression: TypedExpression(.field(value, place), attribute.type))
    }
    var item = RangeItem(alias: name, schema: label, columns: columns)
    (item.rowType, item.whole, item.needsSchema) = (type, value, label != nil)
    scope.namespace.items.append(item)
  }

  mutating func add(
    _ name: String, in label: String?, _ columns: [(name: String, slot: Int, type: SQLType)],
    rowType: SQLType = .record, isMissable: Bool = false
  ) {
    let columns = columns.map { ScopeColumn(name: $0.name, expression: VariableNames.expression($0.slot, $0.type)) }
    var item = RangeItem(alias: name, schema: label, columns: columns)
    (item.rowType, item.needsSchema) = (rowType, label != nil)
    item.isMissable = isMissable
    scope.namespace.items.append(item)
  }

  mutating func add(_ name: String, in label: String?, _ shape: RecordShape, declared: SQLType) {
    let columns = shape.names.indices.map { (shape.names[$0], shape.base + $0, shape.types[$0]) }
    add(name, in: label, columns, rowType: declared.id == .record ? shape.type : declared, isMissable: shape.isMissable)
  }

  /// A record that was never assigned: it is NULL, and has no fields.
  mutating func add(unassigned name: String) {
    scope.namespace.items.append(RangeItem(alias: name, schema: nil, columns: [], whole: .constant(.null, .record)))
  }

  private static func expression(_ slot: Int, _ type: SQLType) -> TypedExpression {
    TypedExpression(.parameter(slot + 1), type)
  }

  /// What an unqualified name means that is `column` of a table.
  func meaning(_ name: String, _ column: ScopeColumn, _ clause: Clause, at position: Int) throws(SQLError)
    -> ScopeColumn
  {
    if case .parameter = column.expression.node { return column }
    // What the catalog says means what it meant when it was written.
    switch clause {
    case .check, .indexExpression, .indexPredicate, .generated, .defaultValue: return column
    default: break
    }
    guard preference != .column, let variable = scope.namespace.columns.first(where: { $0.name == name }) else {
      return column
    }
    if preference == .variable { return variable }
    throw SQLError(
      .ambiguousColumn, "column reference \"\(name)\" is ambiguous",
      detail: "It could refer to either a PL/pgSQL variable or a table column.", position: place(position))
  }
}

extension Syntax.Expression {
  /// Whether it must run as a statement: it has queries, aggregates, or functions that return rows.
  func needsStatement(_ registry: FunctionRegistry) -> Bool {
    var found = false
    _ = mapped { node in
      switch node.kind {
      case .exists, .subquery, .arrayQuery, .inQuery, .currentOf, .grouping: found = true
      case .quantified(let quantified): if case .query = quantified.source { found = true }
      case .function(let call):
        let name = call.name.name
        let isOther =
          registry.functions(named: name).scalars.isEmpty
          && registry.functions(named: call.name.parts.joined(separator: ".")).scalars.isEmpty
        if call.over != nil || call.isStar || call.withinGroup || isOther
          || !registry.functions(named: name).sets.isEmpty
        {
          found = true
        }
      default: break
      }
      return node
    }
    return found
  }
}
