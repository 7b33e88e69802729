package import Syntax

// The expressions that are not plain calls: AND/OR, CASE, COALESCE, NULLIF, IN, ANY/ALL, IS DISTINCT FROM, arrays, rows.
// Each is built here with its operands coerced, so that the binder states only the structure.

extension Resolver {
  package func and(_ parts: [TypedExpression], at position: Int? = nil) throws(SQLError) -> TypedExpression {
    var checked: [TypedExpression] = []
    for part in parts { checked.append(try condition(part, "AND")) }
    return TypedExpression(.and(checked), .bool, at: position)
  }
  package func or(_ parts: [TypedExpression], at position: Int? = nil) throws(SQLError) -> TypedExpression {
    var checked: [TypedExpression] = []
    for part in parts { checked.append(try condition(part, "OR")) }
    return TypedExpression(.or(checked), .bool, at: position)
  }
  package func not(_ part: TypedExpression, at position: Int? = nil) throws(SQLError) -> TypedExpression {
    TypedExpression(.not(try condition(part, "NOT")), .bool, at: position)
  }

  package func isTruth(
    _ part: TypedExpression, _ test: TypedExpression.BooleanTest, negated: Bool, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let name = test == .isTrue ? "TRUE" : test == .isFalse ? "FALSE" : "UNKNOWN"
    let checked = try condition(part, "IS \(negated ? "NOT " : "")\(name)")
    return TypedExpression(.isTruth(checked, test, negated: negated), .bool, at: position)
  }

  /// The function behind `name` between two expressions, and the coerced operands.
  private func comparison(
    _ name: String, _ left: TypedExpression, _ right: TypedExpression, at position: Int?
  ) throws(SQLError) -> (ScalarFunction, TypedExpression, TypedExpression) {
    let call = try operatorCall(name, left, right, at: position)
    guard case .call(let function, let operands) = call.node, operands.count == 2, call.type.id == .bool else {
      throw SQLError(
        .datatypeMismatch, "operator \(name) must return type boolean, not type \(call.type.description)",
        position: position)
    }
    return (function, operands[0], operands[1])
  }

  /// Operands whose values compare as they lie. Those of int4 = int8 do; a date, a timestamp and one with a time zone do not
  /// with each other.
  private func alike(
    _ left: TypedExpression, _ right: TypedExpression
  ) throws(SQLError) -> (TypedExpression, TypedExpression) {
    let moments: [TypeID] = [.date, .timestamp, .timestamptz]
    guard left.type.id != right.type.id, let a = moments.firstIndex(of: left.type.id),
      let b = moments.firstIndex(of: right.type.id)
    else { return (left, right) }
    let wider = SQLType(moments[max(a, b)])
    return (try coerce(left, to: wider, .implicit), try coerce(right, to: wider, .implicit))
  }

  package func isDistinct(
    _ left: TypedExpression, _ right: TypedExpression, negated: Bool, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if left.constantValue == .null {
      return TypedExpression(.isNull(try settle(right), negated: !negated), .bool, at: position)
    }
    if right.constantValue == .null {
      return TypedExpression(.isNull(try settle(left), negated: !negated), .bool, at: position)
    }
    let (_, x, y) = try comparison("=", left, right, at: position)
    let (l, r) = try alike(x, y)
    return TypedExpression(.isDistinct(l, r, negated: negated), .bool, at: position)
  }

  package func nullif(
    _ left: TypedExpression, _ right: TypedExpression, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let (function, l, r) = try comparison("=", left, right, at: position)
    return TypedExpression(.nullif(l, r, equality: function), l.type, at: position)
  }

  package func coalesce(_ list: [TypedExpression], at position: Int?) throws(SQLError) -> TypedExpression {
    let (parts, type) = try unify(list, "COALESCE")
    return TypedExpression(.coalesce(parts), type, at: position)
  }

  package func extreme(_ list: [TypedExpression], greatest: Bool, at position: Int?) throws(SQLError) -> TypedExpression
  {
    let (parts, type) = try unify(list, greatest ? "GREATEST" : "LEAST")
    guard ValueOrder(type.id) != nil else {
      throw SQLError(
        .undefinedFunction, "could not identify a comparison function for type \(type.description)", position: position)
    }
    return TypedExpression(.extreme(parts, greatest: greatest), type, at: position)
  }

  /// CASE, with an operand for the simple form.
  package func cases(
    operand: TypedExpression?, _ branches: [(condition: TypedExpression, result: TypedExpression)],
    otherwise: TypedExpression?, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var conditions: [TypedExpression] = []
    let subject = try operand.map { (x) throws(SQLError) in try settle(x) }
    for branch in branches {
      if let subject {
        let stand = TypedExpression(.caseOperand, subject.type, at: subject.position)
        conditions.append(try operatorCall("=", stand, branch.condition, at: branch.condition.position ?? position))
      } else {
        conditions.append(try condition(branch.condition, "CASE/WHEN"))
      }
    }
    // PostgreSQL considers ELSE first when it looks for the common type.
    let results = (otherwise.map { [$0] } ?? []) + branches.map(\.result)
    let (coerced, type) = try unify(results, "CASE")
    let offset = otherwise == nil ? 0 : 1
    let bound = zip(conditions, coerced.dropFirst(offset)).map { (condition: $0, result: $1) }
    return TypedExpression(
      .cases(operand: subject, bound, otherwise: offset == 1 ? coerced[0] : nil), type, at: position)
  }

  /// x [NOT] IN (list).
  package func inList(
    _ left: TypedExpression, _ list: [TypedExpression], negated: Bool, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    // PostgreSQL gives one type only to several items that read no column. That matters where `=` would take another type.
    let types = Set(list.lazy.map(\.type.id)).union([left.type.id]).subtracting([.unknown])
    if types.count > 1, !types.isDisjoint(with: [.float4, .bpchar, .citext, .date]),
      case let fixed = list.filter(\.columnsUsed.isEmpty), fixed.count < max(list.count, 2)
    {
      var tests = fixed.count > 1 ? [try inList(left, fixed, negated: negated, at: position)] : []
      for item in list where fixed.count < 2 || !item.columnsUsed.isEmpty {
        tests.append(try operatorCall(negated ? "<>" : "=", left, item, at: position))
      }
      return tests.count == 1 ? tests[0] : TypedExpression(negated ? .and(tests) : .or(tests), .bool, at: position)
    }
    // One common type where there is one, as PostgreSQL's rewriting to = ANY does; else a chain of comparisons.
    if let type = try? commonType([left.type] + list.map(\.type), "IN"), ValueOrder(type.id) != nil {
      let (parts, _) = try unify([left] + list, "IN")
      if let entry = try? operatorEntry("=", SQLType(type.id), SQLType(type.id), at: position) {
        let test = try operatorCall("=", parts[0], parts[1], at: position)
        if case .call(let function, let operands) = test.node, operands.count == 2 {
          var coerced: [TypedExpression] = []
          // Constants are cast now: a list of constants is looked up, one of casts compared.
          var context = EvaluationContext(arena: arena, format: format)
          // What compares enums, arrays or ranges takes any of them, and these are of one type already.
          let target = entry.right.info.isPseudo ? type.id : entry.right
          for part in parts {
            let item = try coerce(part, to: SQLType(target), .implicit)
            if case .cast(let inner, _) = item.node, inner.constantValue != nil {
              coerced.append(item.folded(&context))
            } else {
              coerced.append(item)
            }
          }
          return TypedExpression(
            .inList(coerced[0], Array(coerced.dropFirst()), comparison: function, negated: negated), .bool, at: position
          )
        }
      }
    }
    var tests: [TypedExpression] = []
    for item in list { tests.append(try operatorCall(negated ? "<>" : "=", left, item, at: position)) }
    return TypedExpression(negated ? .and(tests) : .or(tests), .bool, at: position)
  }

  /// x op ANY (array) or x op ALL (array).
  package func quantified(
    _ left: TypedExpression, _ name: String, _ array: TypedExpression, all: Bool, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var array = array
    if array.type.id == .unknown {
      // `= ANY('{1,2}')` and `= ANY($1)`: an array of what the operator takes beside the left side.
      var element = left.type.id == .unknown ? TypeID.text : left.type.id
      if left.type.id != .unknown {
        let taken = try operatorEntry(name, left.type, .unknown, at: position).right
        if !taken.info.isPseudo { element = taken }
      }
      guard let type = SQLType.array(of: element) else {
        throw SQLError(
          .undefinedObject, "could not find array type for data type \(left.type.description)", position: position)
      }
      array = try coerce(array, to: type, .implicit)
    }
    guard array.type.isArray, let element = array.type.element else {
      throw SQLError(
        .wrongObjectType, "op ANY/ALL (array) requires array on right side", position: array.position ?? position)
    }
    let stand = TypedExpression(.constant(.null), SQLType(element))
    let entry = try operatorEntry(name, left.type, SQLType(element), at: position)
    let (function, l, r) = try comparison(name, left, stand, at: position)
    _ = entry
    if r.type.id != element, let target = SQLType.array(of: r.type.id) {
      array = try coerce(array, to: target, .implicit)
    }
    return TypedExpression(.quantified(l, array: array, comparison: function, all: all), .bool, at: position)
  }

  /// ARRAY[…]; empty needs a cast around it, whose type the binder passes as `expected`.
  package func array(
    _ elements: [TypedExpression], expected: SQLType? = nil, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if elements.isEmpty {
      guard let expected, expected.isArray else {
        throw SQLError(
          .indeterminateDatatype, "cannot determine type of empty array",
          hint: "Explicitly cast to the desired type, for example ARRAY[]::integer[].", position: position)
      }
      return TypedExpression(.array([]), SQLType(expected.id), at: position)
    }
    var elementType: SQLType
    var parts: [TypedExpression]
    if let expected, let element = expected.element {
      elementType = SQLType(element)
      parts = []
      // Beside an array a text is one, too: ARRAY['{1,2}', ARRAY[3,4]]::int[].
      let isNested = elements.contains { $0.type.isArray }
      for item in elements {
        let target = isNested ? SQLType(expected.id) : elementType
        parts.append(try coerce(item, to: target, .explicit))
      }
    } else {
      (parts, elementType) = try unify(elements, "ARRAY")
    }
    if elementType.isArray, expected == nil {
      return TypedExpression(.array(parts), SQLType(elementType.id), at: position)
    }
    guard let type = SQLType.array(of: elementType.id) else {
      throw SQLError(
        .undefinedObject, "could not find array type for data type \(elementType.description)", position: position)
    }
    // ARRAY[25]::oidvector is one, rather than an array that is cast to one.
    let isVector = expected?.id == .oidvector || expected?.id == .int2vector
    return TypedExpression(.array(parts), isVector ? expected ?? type : type, at: position)
  }

  /// a[i][j].
  package func subscripts(
    _ base: TypedExpression, _ indexes: [TypedExpression], at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if base.type.id == .jsonb {
      var value = base
      for index in indexes { value = try builtInCall("->", value, index, at: position) }
      return value
    }
    if base.type.id == .hstore {
      guard indexes.count == 1 else { throw TextPairs.severalSubscripts(at: position) }
      return try builtInCall("->", base, try coerce(indexes[0], to: .text, .assignment), at: position)
    }
    if let part = Geometry.part(of: base.type.id), indexes.count == 1 {
      let index = try coerce(indexes[0], to: .int4, .assignment)
      return TypedExpression(.call(part, [base, index]), SQLType(part.result), at: position)
    }
    guard let element = base.type.element else {
      throw SQLError(
        .datatypeMismatch, "cannot subscript type \(base.type.description) because it does not support subscripting",
        position: base.position ?? position)
    }
    var coerced: [TypedExpression] = []
    for index in indexes {
      guard index.type.id == .unknown || canCoerce(index.type.id, to: .int4, .assignment) else {
        throw SQLError(.datatypeMismatch, "array subscript must have type integer", position: index.position)
      }
      coerced.append(try coerce(index, to: .int4, .assignment))
    }
    return TypedExpression(.subscripts(base, coerced), SQLType(element), at: position)
  }

  /// The operators that compare rows.
  static let comparisons: [String: TypedExpression.RowComparison] = [
    "=": .equal, "<>": .notEqual, "!=": .notEqual, "<": .less, "<=": .lessOrEqual, ">": .greater, ">=": .greaterOrEqual,
  ]

  /// (a, b) op (c, d).
  package func rowCompare(
    _ name: String, _ left: [TypedExpression], _ right: [TypedExpression], at position: Int?
  ) throws(SQLError) -> TypedExpression {
    guard left.count == right.count else {
      throw SQLError(.syntaxError, "unequal number of entries in row expressions", position: position)
    }
    guard !left.isEmpty else {
      throw SQLError(.featureNotSupported, "cannot compare rows of zero length", position: position)
    }
    guard let comparisonKind = Resolver.comparisons[name] else {
      throw SQLError(
        .featureNotSupported, "could not determine interpretation of row comparison operator \(name)",
        hint: "Row comparison operators must be associated with btree operator families.", position: position)
    }
    var l: [TypedExpression] = []
    var r: [TypedExpression] = []
    for (a, b) in zip(left, right) {
      let (_, x, y) = try comparison(name == "!=" ? "<>" : name, a, b, at: position)
      let (first, second) = try alike(x, y)
      l.append(first)
      r.append(second)
    }
    return TypedExpression(.rowCompare(comparisonKind, l, r), .bool, at: position)
  }
}
