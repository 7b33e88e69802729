internal import Syntax
internal import Values

/// CREATE and DROP of operators and casts.
extension DefinitionRunner {
  func createOperator(_ create: Syntax.CreateOperator) throws(SQLError) -> String {
    let symbol = create.name.symbol
    let schema = try lastingSchema(for: Syntax.QualifiedName(create.name.schema + [symbol]), kinds: "operators")
    let rights = try session.rights()
    // Stored texts choose it wherever its types fit best, and its function then runs with the rights of whoever uses them.
    let shared = try catalog().schema(named: "public")
    guard rights.isSuperuser || shared.map({ rights.privileges(onSchema: $0.id).contains(.create) }) == true else {
      throw SQLError(
        .insufficientPrivilege, "permission denied to create operator \(symbol)",
        detail: "In views, policies and constraints an operator applies whatever the search path is.",
        hint: "Have a role create it that has the CREATE privilege on schema public.")
    }
    var types: [SQLType] = []
    for name in [create.left, create.right] {
      if let name { types.append(try TypeBinding.type(name).unmodified) }
    }
    let (function, result) = try callee(create.function, types)
    guard find(symbol, types, in: schema.id) == nil else {
      throw SQLError(SQLState(rawValue: "42723"), "operator \(symbol) already exists")
    }
    var body = SignBody(function: function)
    body.commutator = create.commutator?.symbol
    body.negator = create.negator?.symbol
    try add(
      sign: RoutineDescriptor(
        id: try newID(), name: symbol, schema: schema.id, owner: try newOwner(), kind: .operator,
        language: "internal", parameters: types.map { .init(type: $0) }, result: result, body: body.text))
    return "CREATE OPERATOR"
  }

  /// - Throws: 42501 where a text that another role has stored would mean something else with it.
  private func add(sign: RoutineDescriptor) throws(SQLError) {
    let (catalog, rights) = (try catalog(), try session.rights())
    let texts = (rights.isSuperuser ? [] : try storedTexts()).filter {
      !rights.owns(catalog.relation($0.object)?.owner(in: catalog) ?? .bootstrapRole)
    }
    let before = try texts.map(routines(of:))
    try put(.routine(sign))
    for (text, meant) in zip(texts, before) where try routines(of: text) != meant {
      throw SQLError(
        .insufficientPrivilege, "permission denied to create \(sign.title)",
        detail: "It would change the meaning of \(text.name).",
        hint: "Have the owner of that create it, or a superuser.")
    }
  }

  /// The function that takes just these types, and what it gives.
  private func callee(
    _ name: Syntax.QualifiedName, _ types: [SQLType]
  ) throws(SQLError) -> (AggregateBody.Function, SQLType) {
    let binder = try definingBinder()
    let registry = binder.resolver.registry
    let called = try binder.functionName(name)
    guard let function = registry.functions(named: called).scalars.first(where: { $0.arguments == types.map(\.id) })
    else {
      let shown = types.map(\.description).joined(separator: ", ")
      throw SQLError(
        .undefinedFunction, "function \(name.parts.joined(separator: "."))(\(shown)) does not exist",
        position: place(name.position))
    }
    let result = try catalog().routine(ObjectID(function.routine))?.result ?? SQLType(function.result)
    return (reference(function), result)
  }

  private func find(_ symbol: String, _ types: [SQLType], in schema: ObjectID?) -> RoutineDescriptor? {
    (try? catalog())?.signs.first {
      $0.kind == .operator && $0.name == symbol && $0.parameters.map(\.type.id) == types.map(\.id)
        && $0.schema == schema
    }
  }

  // MARK: Casts

  func createCast(_ create: Syntax.CreateCast) throws(SQLError) -> String {
    let source = try TypeBinding.type(create.source).unmodified
    let target = try TypeBinding.type(create.target).unmodified
    let catalog = try catalog()
    let rights = try session.rights()
    // The types of extensions count as built in: their operators apply everywhere.
    let own = [source, target].compactMap { catalog.definition(of: $0) }.filter { $0.definition != .known }
    guard rights.isSuperuser || own.contains(where: { rights.owns($0.owner) }) else {
      throw SQLError(
        .insufficientPrivilege, "must be owner of type \(source.description) or type \(target.description)")
    }
    guard source.domain == 0, target.domain == 0 else {
      throw SQLError(.featureNotSupported, "casts of domains are not supported", hint: "Cast their base types.")
    }
    var body = SignBody(function: nil)
    if let function = create.function { body.function = try caster(function, source, target) }
    switch create.context {
    case .explicit: break
    case .assignment: body.context = .assignment
    case .implicit: body.context = .implicit
    }
    let registry = try session.makeBinder().resolver.registry
    guard source.id != target.id, registry.cast(from: source.id, to: target.id) == nil else {
      let isSame = source.id == target.id
      throw SQLError(
        isSame ? .invalidObjectDefinition : .duplicateObject,
        isSame
          ? "source data type and target data type are the same"
          : "cast from type \(source.description) to type \(target.description) already exists")
    }
    try add(
      sign: RoutineDescriptor(
        id: try newID(), name: "", schema: .publicSchema, owner: try newOwner(), kind: .cast, language: "internal",
        parameters: [.init(type: source)], result: target, body: body.text))
    return "CREATE CAST"
  }

  private func caster(
    _ reference: Syntax.RoutineReference, _ source: SQLType, _ target: SQLType
  ) throws(SQLError) -> AggregateBody.Function {
    var types: [SQLType] = [source]
    if let parameters = reference.parameters {
      types = []
      for parameter in parameters { types.append(try TypeBinding.type(parameter.type.type).unmodified) }
    }
    let (function, result) = try callee(reference.name, types)
    guard types.count == 1 else {
      throw SQLError(.featureNotSupported, "cast functions with several arguments are not supported")
    }
    guard types[0].id == source.id else {
      throw SQLError(
        .invalidObjectDefinition, "argument of cast function must match or be binary-coercible from source data type")
    }
    guard result.id == target.id else {
      throw SQLError(
        .invalidObjectDefinition,
        "return data type of cast function must match or be binary-coercible to target data type")
    }
    return function
  }

  // MARK: DROP

  func dropSigns(_ drop: Syntax.DropSigns) throws(SQLError) -> String {
    var tag = "DROP OPERATOR"
    for sign in drop.signs {
      let found: RoutineDescriptor?
      let (missing, skipped): (SQLError, String)
      switch sign {
      case .operator(let name, let left, let right):
        var types: [SQLType] = []
        for type in [left, right] { if let type { types.append(try TypeBinding.type(type).unmodified) } }
        let (catalog, path) = (
          try catalog(), name.schema.isEmpty ? try session.usableSearchPath() : name.schema.suffix(1)
        )
        found = path.compactMap { find(name.symbol, types, in: catalog.schema(named: $0)?.id) }.first
        let shown =
          (types.count == 2 ? [types[0].description] : []) + [name.symbol, types[types.count - 1].description]
        missing = SQLError(.undefinedFunction, "operator does not exist: \(shown.joined(separator: " "))")
        skipped = "operator \(name.symbol) does not exist, skipping"
      case .cast(let source, let target):
        tag = "DROP CAST"
        let (from, to) = (try TypeBinding.type(source), try TypeBinding.type(target))
        found = try catalog().signs.first {
          $0.kind == .cast && $0.parameters[0].type.id == from.id && $0.result.id == to.id
        }
        let name = "cast from type \(from.description) to type \(to.description)"
        missing = SQLError(.undefinedObject, "\(name) does not exist")
        let written = [source, target].map { $0.name.parts.joined(separator: ".") }
        skipped = "cast from type \(written[0]) to type \(written[1]) does not exist, skipping"
      }
      guard let found else {
        guard drop.ifExists else { throw missing }
        notice(.successfulCompletion, skipped)
        continue
      }
      try mustOwn(found)
      try self.drop(found, cascade: drop.behavior == .cascade)
    }
    return tag
  }
}
