internal import Syntax
internal import Values

// A domain's constraints as functions that give back what passes them: what a coercion to the domain calls. They are made
// with the registry of a catalog, so a changed domain means new functions, and plans are made anew anyway.

extension CatalogSnapshot {
  /// Adds what checks the values of every domain, and of arrays of them.
  ///
  /// - Parameter known: checks that were made when functions and schemas were the same.
  func addDomains(
    to registry: inout FunctionRegistry, searchPath: [String], known: [UInt32: DomainCheck]
  ) -> [UInt32: DomainCheck] {
    var checks: [UInt32: DomainCheck] = [:]
    var changed: Set<UInt32> = []
    for type in types {
      guard let domain = type.domain else { continue }
      let (number, beneath) = (type.id.rawValue, domain.base.domain)
      var check: DomainCheck
      if let same = known[number], same.source == type, !changed.contains(beneath & ~1) {
        check = same
      } else {
        changed.insert(number)
        let binder = Binder(catalog: self, registry: registry, searchPath: searchPath, format: TextFormat())
        check = DomainCheck(type, domain, over: checks[beneath], binder)
        check.elements = beneath & 1 == 1 ? registry.domains[beneath] : checks[beneath]?.elements
        check.made = (check.function, domain.base.info.array.map(check.elements))
      }
      checks[number] = check
      registry.domains[number] = check.made.one
      registry.domains[number | 1] = check.made.array
    }
    return checks
  }
}

/// The constraints of one domain.
struct DomainCheck: Sendable {
  let source: TypeDescriptor
  let type: SQLType
  let notNull: Bool
  /// What checks the elements, where the domain lies over an array of another.
  var elements: ScalarFunction?
  /// What the registry has for the domain and for arrays of it.
  var made: (one: ScalarFunction?, array: ScalarFunction?)
  /// Those of the domain beneath it come first.
  let tests: [(name: String, test: Result<CompiledExpression, SQLError>)]

  init(_ source: TypeDescriptor, _ domain: TypeDescriptor.Domain, over base: DomainCheck?, _ binder: Binder) {
    self.source = source
    type = source.type
    notNull = domain.notNull || base?.notNull == true
    let own = domain.checks.sorted { $0.name < $1.name }.map { check in
      let test: Result<CompiledExpression, SQLError>
      do throws(SQLError) {
        test = .success(try binder.domainCondition(check.expression.tree, domain.base))
      } catch { test = .failure(error) }
      return (name: check.name, test: test)
    }
    tests = (base?.tests ?? []) + own
  }

  /// Stable, so that no plan holds a value that was checked when it was made.
  var function: ScalarFunction {
    ScalarFunction(type.description, [type.id], returns: type.id, .stable, strict: false) { (a, c) throws(SQLError) in
      try check(a, &c)
      return a[0]
    }
  }

  func elements(_ array: TypeID) -> ScalarFunction {
    ScalarFunction(type.description + "[]", [array], returns: array, .stable, strict: false) {
      (a, c) throws(SQLError) in
      if a[0].isNull { return a[0] }
      for value in try ArrayView(a[0].bytes).values {
        try unsafe withUnsafePointer(to: value) { (pointer) throws(SQLError) in
          try check(unsafe Arguments(pointer, count: 1), &c)
        }
      }
      return a[0]
    }
  }

  private func check(_ value: Arguments, _ context: inout EvaluationContext) throws(SQLError) {
    if notNull, value[0].isNull {
      throw SQLError(.notNullViolation, "domain \(type.description) does not allow null values")
    }
    if let elements { _ = try elements.body(value, &context) }
    for (name, test) in tests {
      let result = unsafe try test.get().evaluate(row: value.pointer, &context)
      guard result.isNull || result.bool else {
        throw SQLError(
          .checkViolation, "value for domain \(type.description) violates check constraint \"\(name)\"",
          constraint: name)
      }
    }
  }
}

extension Binder {
  /// A domain's CHECK: a condition over VALUE, which lies in the row's first place.
  func domainCondition(
    _ tree: Syntax.Expression, _ base: SQLType, isWritten: Bool = false
  ) throws(SQLError) -> CompiledExpression {
    let column = ColumnDescriptor(number: 1, name: "value", type: base)
    let record = TableRecord(id: ObjectID(0), name: "", schema: .publicSchema, storage: ObjectID(0), columns: [column])
    return try CompiledExpression(
      try rowCondition(tree, TableDescriptor(record, indexes: []), .check, isWritten: isWritten).withoutPositions)
  }
}
