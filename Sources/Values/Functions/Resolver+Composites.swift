internal import Syntax

// Rows as values of composite types, and of those that are compared with them.

extension Resolver {
  /// `ROW(…)` as a value of a composite type: each field as one of the type's.
  ///
  /// - Throws: cannot_coerce (42846) for other records, and where the fields do not fit.
  func coerceRow(
    _ expression: TypedExpression, to type: SQLType, _ context: CastContext, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    func refused(_ detail: String?) -> SQLError {
      SQLError(
        .cannotCoerce, "cannot cast type record to \(SQLType(type.id).description)", detail: detail, position: position)
    }
    guard case .row(let fields, let form) = expression.node else { throw refused(nil) }
    let attributes = try TypeScope.requireAttributes(type.id)
    guard fields.count == attributes.count else {
      throw refused("Input has too \(fields.count < attributes.count ? "few" : "many") columns.")
    }
    var parts: [TypedExpression] = []
    for (index, (field, attribute)) in zip(fields, attributes).enumerated() {
      guard canCoerce(field.type.id, to: attribute.type.id, context) else {
        throw refused(
          "Cannot cast type \(field.type.description) to \(attribute.type.description) in column \(index + 1).")
      }
      parts.append(try coerce(field, to: attribute.type, context))
    }
    return TypedExpression(
      .row(parts, TypedExpression.RowForm(isMissable: form.isMissable)), SQLType(type.id), at: expression.position)
  }

  // MARK: Domains among the fields

  /// `value`, of a composite type, as it was read from text or binary form: with the constraints of its fields' domains.
  package func checkingFields(_ value: TypedExpression) -> TypedExpression {
    guard value.type.id.isOfRows, let check = check(of: SQLType(value.type.id)) else { return value }
    return TypedExpression(.call(check, [value]), value.type, at: value.position)
  }

  /// What checks the domains in the values of a type, and gives them back; nil if there are none.
  ///
  /// - Parameter known: what was found for other types. One may have another in it by very many ways.
  private func fieldCheck(_ type: TypeID, _ known: inout [TypeID: ScalarFunction?]) -> ScalarFunction? {
    if let found = known[type] { return found }
    let check = makeFieldCheck(type, &known)
    known[type] = .some(check)
    return check
  }

  private func makeFieldCheck(_ type: TypeID, _ known: inout [TypeID: ScalarFunction?]) -> ScalarFunction? {
    if let element = type.element {
      return fieldCheck(element, &known).map { check in
        ScalarFunction("check_fields", [type], returns: type, .stable) { (a, c) throws(SQLError) in
          for item in try ArrayView(a[0].bytes).values { try check.check(item, &c) }
          return a[0]
        }
      }
    }
    let checks = (TypeScope.attributes(type) ?? []).map { check(of: $0.type, &known) }
    guard checks.contains(where: { $0 != nil }) else { return nil }
    return ScalarFunction("check_fields", [type], returns: type, .stable) { (a, c) throws(SQLError) in
      let view = try RecordView(a[0].bytes)
      for (index, check) in checks.enumerated() { try check?.check(try view.value(index), &c) }
      return a[0]
    }
  }

  /// What checks the domains in values of `type`, itself one perhaps; nil if there are none.
  package func check(of type: SQLType) -> ScalarFunction? {
    if registry.domains.isEmpty { return nil }
    var known: [TypeID: ScalarFunction?] = [:]
    return check(of: type, &known)
  }

  private func check(of type: SQLType, _ known: inout [TypeID: ScalarFunction?]) -> ScalarFunction? {
    let fields = fieldCheck(type.id, &known)
    guard let domain = registry.domains[type.domain] else { return fields }
    guard let fields else { return domain }
    return ScalarFunction("check_domain", [type.id], returns: type.id, .stable, strict: false) {
      (a, c) throws(SQLError) in
      try fields.check(a[0], &c)
      return try domain.body(a, &c)
    }
  }

  // MARK: Comparison

  /// The operands of an operator, where both are rows: one without a type of its own gets the other's.
  ///
  /// - Throws: datatype_mismatch (42804) for rows that cannot be compared.
  func matchingRows(
    _ left: TypedExpression, _ name: String, _ right: TypedExpression, at position: Int?
  ) throws(SQLError) -> (TypedExpression, TypedExpression) {
    guard Resolver.comparisons[name] != nil, let these = fieldTypes(left), let those = fieldTypes(right) else {
      return (left, right)
    }
    for (index, (a, b)) in zip(these, those).enumerated()
    where a.id != b.id && a.id != .unknown && b.id != .unknown && !(a.id.isRecord && b.id.isRecord) {
      throw SQLError(
        .datatypeMismatch,
        "cannot compare dissimilar column types \(SQLType(a.id).description) and \(SQLType(b.id).description) at record column \(index + 1)",
        position: position)
    }
    guard these.count == those.count else {
      throw SQLError(
        .datatypeMismatch, "cannot compare record types with different numbers of columns", position: position)
    }
    if left.type.id == .record, right.type.id.isComposite {
      return (try coerceRow(left, to: right.type, .implicit, at: position), right)
    }
    if right.type.id == .record, left.type.id.isComposite {
      return (left, try coerceRow(right, to: left.type, .implicit, at: position))
    }
    return (left, right)
  }

  private func fieldTypes(_ value: TypedExpression) -> [SQLType]? {
    guard value.type.id.isRecord else { return nil }
    if case .row(let parts, _) = value.node { return parts.map { $0.type.base } }
    return TypeScope.attributes(value.type.id)?.map { $0.type.base }
  }
}

extension ScalarFunction {
  /// Calls what checks one value, and gives it back.
  func check(_ value: Value, _ context: inout EvaluationContext) throws(SQLError) {
    if value.isNull, isStrict { return }
    _ = try unsafe withUnsafePointer(to: value) { (pointer) throws(SQLError) in
      try body(unsafe Arguments(pointer, count: 1), &context)
    }
  }
}
