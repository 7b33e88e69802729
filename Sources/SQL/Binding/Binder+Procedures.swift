internal import Syntax
internal import Values

/// A CALL whose procedure is known.
struct BoundCall {
  let routine: Routine
  let entry: ScalarFunction
  let arrangement: Arrangement
  /// One for each of the arrangement's inputs, of its parameter's type.
  let arguments: [TypedExpression]

  /// The types that the parameters have here; empty unless the procedure `isSpecialised`.
  var settledTypes: [SQLType] {
    guard routine.descriptor.isSpecialised else { return [] }
    return RoutineEntry.parameters(arguments.map(\.type), entry.arguments.count, entry.variadic)
  }

  /// Of the row that it gives; nil without OUT parameters.
  var columns: [ColumnDescription]? {
    let outputs = routine.descriptor.outputs
    if outputs.isEmpty { return nil }
    let settled = PolymorphicTypes(routine.descriptor.inputs.map(\.type.id), settledTypes.map(\.id))
    return outputs.map { ColumnDescription(name: $0.name, type: settled.type($0.type)) }
  }
}

extension Binder {
  /// Binds CALL as a statement, over its parameters and the variables of its function.
  func procedure(_ call: Syntax.FunctionCall) throws(SQLError) -> BoundCall {
    let scope = Scope(parent: variables?.scope)
    let given = try call.arguments.map { (argument) throws(SQLError) in try bind(argument.value, scope, .parameters) }
    let bound = try procedure(call, given)
    // A parameter that holds the place of an output needs a type all the same.
    for case (let place?, let column) in zip(bound.arrangement.outputs, bound.columns ?? [])
    where given[place].type.id == .unknown {
      if case .parameter = given[place].node { _ = try resolver.coerce(given[place], to: column.type, .implicit) }
    }
    try checkRights()
    return bound
  }

  /// The procedure that a call with these arguments means. OUT parameters take a place in the list, or none does.
  func procedure(_ call: Syntax.FunctionCall, _ given: [TypedExpression]) throws(SQLError) -> BoundCall {
    try checkSchema(call.name)
    let name = call.name.parts.joined(separator: ".")
    let key = (call.variadic ? "VARIADIC " : "") + "CALL \(name)"
    let position = place(call.name.position)
    let candidates = routines(under: key)
    if candidates.isEmpty, resolver.registry.hasFunction(name) {
      throw SQLError(
        .wrongObjectType, "\(call.signature(given)) is not a procedure", hint: "To call a function, use SELECT.",
        position: position)
    }
    var fitting = candidates.compactMap { Arrangement(call, $0, withOutputs: true) }
    if fitting.isEmpty { fitting = candidates.compactMap { Arrangement(call, $0) } }
    if let (arguments, among) = try arranged(given, by: fitting) {
      do throws(SQLError) {
        let resolved = try withDefaults(resolver.call(key, arguments, among: among, at: position), key, at: position)
        let id = ObjectID(resolved.function.routine)
        if case .scalar(let entry) = resolved.function, let routine = catalog.callable(id),
          let arrangement = fitting.first(where: { $0.routine.id == id })
        {
          return BoundCall(routine: routine, entry: entry, arrangement: arrangement, arguments: resolved.arguments)
        }
      } catch {
        if error.state == .ambiguousFunction { throw call.ambiguity("procedure", given, at: position) }
        guard error.state == .undefinedFunction else { throw error }
      }
    }
    throw SQLError(
      .undefinedFunction, "procedure \(call.signature(given)) does not exist",
      hint: "No procedure matches the given name and argument types. You might need to add explicit type casts.",
      position: position)
  }
}
