internal import Syntax
internal import Values

/// What stands in the registry for an aggregate of the user's: its functions, one after the other over the rows.
enum AggregateEntry {
  /// A state between two rows.
  private struct State: BitwiseCopyable, Sendable {
    var held = HeldValue()
    /// Whether there is a first state: INITCOND, or the first row's argument.
    var hasBegun = false
  }

  /// The function that is called with arguments of these types, which must need no conversion; and what it returns.
  static func support(
    _ registry: FunctionRegistry, _ name: String, _ types: [SQLType]
  ) throws(SQLError) -> (function: ScalarFunction, result: SQLType) {
    let resolver = Resolver(registry: registry)
    let call = try resolver.call(name, types.enumerated().map { TypedExpression.column($0, $1) }, at: nil)
    guard case .scalar(let function) = call.function else {
      throw SQLError(.datatypeMismatch, "function \(Binder.plain(name)) returns a set")
    }
    for argument in call.arguments {
      guard case .column = argument.node else {
        throw SQLError(.datatypeMismatch, "function \(Binder.plain(name)) requires run-time type coercion")
      }
    }
    return (function, call.type)
  }

  /// What a polymorphic type stands for where `element` is meant.
  static func concrete(_ type: SQLType, _ element: TypeID?) -> SQLType {
    switch type.id {
    case .anyelement, .anycompatible, .anynonarray, .anyenum: element.map { SQLType($0) } ?? type
    case .anyarray, .anycompatiblearray: element?.info.array.map { SQLType($0) } ?? type
    default: type
    }
  }

  /// Where a function that an aggregate is made of is found. It does not keep the catalog alive.
  private struct Support: Sendable {
    var registry: FunctionRegistry
    var name: String

    init?(
      _ function: AggregateBody.Function, _ catalog: CatalogSnapshot, _ builtIn: FunctionRegistry,
      _ registry: (String) -> FunctionRegistry
    ) {
      switch function {
      case .builtIn(let name): (self.registry, self.name) = (builtIn, name)
      case .routine(let id):
        guard let known = catalog.routine(id), let schema = catalog.schema(known.schema) else { return nil }
        name = "\(schema.name).\(known.name)"
        self.registry = registry(name)
      }
    }
  }

  /// - Parameter registry: gives one that has the functions of a name with its schema.
  static func make(
    _ routine: Routine, _ name: String, _ catalog: CatalogSnapshot, _ builtIn: FunctionRegistry,
    registry: (String) -> FunctionRegistry
  ) -> AggregateFunction? {
    let descriptor = routine.descriptor
    guard let body = AggregateBody(descriptor), let step = Support(body.step, catalog, builtIn, registry) else {
      return nil
    }
    let final = body.final.flatMap { Support($0, catalog, builtIn, registry) }
    let types = descriptor.inputs.map(\.type.id)
    let specialise: @Sendable ([SQLType]) throws(SQLError) -> AggregateFunction = { (given) throws(SQLError) in
      var element: TypeID?
      for (type, actual) in zip(types, given) where type.isPolymorphic {
        element = [.anyarray, .anycompatiblearray].contains(type) ? actual.id.element : actual.id
      }
      let state = concrete(body.state, element)
      let arguments = zip(types, given).map { $0.isPolymorphic ? SQLType($1.id) : SQLType($0) }
      // The first state has not passed its domain's constraints.
      let taken = [state.base] + arguments
      let next = try support(step.registry, step.name, taken).function
      guard let final else { return try made(name, arguments, state, state, next, nil, body, descriptor.id) }
      let (last, result) = try support(final.registry, final.name, body.finalTakesAll ? taken : [state.base])
      return try made(name, arguments, state, result, next, last, body, descriptor.id)
    }
    return unsafe AggregateFunction(
      name, types, returns: descriptor.result.id, stateSize: 16, strict: false, specialise: specialise,
      routine: descriptor.id.rawValue, accumulate: { (_, _, _) throws(SQLError) in },
      finish: { (_, _) throws(SQLError) in .null })
  }

  private static func made(
    _ name: String, _ arguments: [SQLType], _ type: SQLType, _ result: SQLType, _ step: ScalarFunction,
    _ final: ScalarFunction?, _ body: AggregateBody, _ id: ObjectID
  ) throws(SQLError) -> AggregateFunction {
    var first = Datum.null
    if let text = body.start {
      let arena = Arena()
      defer { withExtendedLifetime(arena) {} }
      first = try Bytes.with(text) { (bytes) throws(SQLError) in
        Datum(try TypeCodec.parse(bytes, type, arena, TextFormat()))
      }
    }
    let (start, extra) = (first, body.finalTakesAll ? arguments.count : 0)
    @Sendable func finish(_ value: Value, _ context: inout EvaluationContext) throws(SQLError) -> Value {
      guard let final else { return value }
      if final.isStrict, value.isNull || extra > 0 { return .null }
      let all = ValueBuffer(extra + 1)
      all[0] = value
      for index in 0..<extra { all[index + 1] = .null }
      return try final.body(all.arguments, &context)
    }
    // The usual recipe for a median would copy its array for each row.
    if step.name == "array_append", step.routine == 0, body.start ?? "{}" == "{}", type.domain == 0,
      let element = type.element
    {
      return .gathering(name, element, result.id, routine: id.rawValue) { (array, context) throws(SQLError) in
        try finish(array.isNull ? start.value(in: context.arena) : array, &context)
      }
    }
    return AggregateFunction.folding(
      name, arguments.map(\.id), result.id, strict: step.isStrict, start: State(), routine: id.rawValue,
      { (state, given, context) throws(SQLError) in
        if !state.hasBegun, start != .null || !step.isStrict || given.count == 0 {
          state.hasBegun = true
          try state.held.hold(start.value(in: context.arena), context.stateArena)
        }
        guard state.hasBegun else {
          // Without a first state, a strict function is first called for the second row.
          state.hasBegun = true
          return try state.held.hold(given[0], context.stateArena)
        }
        if step.isStrict, state.held.value.isNull { return }
        let all = ValueBuffer(given.count + 1)
        all[0] = state.held.value
        for index in 0..<given.count { all[index + 1] = given[index] }
        try state.held.hold(try step.body(all.arguments, &context), context.stateArena)
      },
      finish: { (state, context) throws(SQLError) in
        try finish(state.hasBegun ? state.held.value : start.value(in: context.arena), &context)
      })
  }
}
