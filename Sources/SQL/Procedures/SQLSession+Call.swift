internal import Syntax
internal import Values

/// CALL.
extension SQLSession {
  func call(_ call: Syntax.Call, _ sink: any ResultSink) throws(SQLError) -> String {
    let binder = try makeBinder()
    let (routine, resolved) = try procedure(call.call, binder) { (_, argument) throws(SQLError) in
      try binder.bind(argument, Scope(parent: nil), .parameters)
    }
    try binder.checkRights()
    let outputs = resolved.arguments.map { OutputColumn(name: "", expression: $0) }
    let data = try evaluate(outputs, binder)
    let arena = Arena(initialBytes: 256)
    let arguments = ValueBuffer(data.count)
    for index in data.indices { arguments[index] = data[index].value(in: arena) }
    guard let row = try run(routine, arguments.arguments, into: arena) else { return "CALL" }
    try sink.columns(zip(routine.descriptor.outputs, row.types).map { ColumnDescription(name: $0.name, type: $1) })
    try unsafe sink.row(row.values.buffer)
    return "CALL"
  }

  /// The procedure that a call means; OUT parameters take a place in the list, and no value.
  func procedure(
    _ call: Syntax.FunctionCall, _ binder: Binder,
    _ bind: (Int, Syntax.Expression) throws(SQLError) -> TypedExpression
  ) throws(SQLError) -> (Routine, ResolvedCall) {
    try binder.checkSchema(call.name)
    let name = call.name.parts.joined(separator: ".")
    let position = place(call.name.position)
    let registry = binder.resolver.registry
    let candidates = try catalog().routines[call.name.name]?.map(\.descriptor).filter { $0.kind == .procedure } ?? []
    var arguments: [TypedExpression] = []
    let full = candidates.first { candidate in
      candidate.outputs.contains { $0.mode == .out } && candidate.parameters.count == call.arguments.count
    }
    for (index, argument) in call.arguments.enumerated() {
      if let full, full.parameters[index].mode == .out { continue }
      arguments.append(try bind(index, argument.value))
    }
    if registry.functions(named: "CALL \(name)").scalars.isEmpty, registry.hasFunction(name) {
      let types = arguments.map { SQLType($0.type.id).description }.joined(separator: ", ")
      throw SQLError(
        .wrongObjectType, "\(name)(\(types)) is not a procedure", hint: "To call a function, use SELECT.",
        position: position)
    }
    do throws(SQLError) {
      let resolved = try binder.resolver.call("CALL \(name)", arguments, at: position)
      let types = resolved.arguments.map(\.type.id)
      let routine = try catalog().routines[call.name.name]?.first { routine in
        routine.descriptor.kind == .procedure && routine.descriptor.inputs.map(\.type.id).starts(with: types)
      }
      guard let routine else { throw SQLError(.undefinedFunction, "function CALL \(name) does not exist") }
      return (routine, resolved)
    } catch {
      guard error.state == .undefinedFunction else { throw error }
      var told = error
      told.message = "procedure" + error.message.dropFirst("function CALL".count)
      told.hint = "No procedure matches the given name and argument types. You might need to add explicit type casts."
      throw told
    }
  }

  /// Runs a procedure; returns what its OUT parameters hold, if it has any.
  func run(
    _ routine: Routine, _ arguments: Arguments, into arena: Arena
  ) throws(SQLError) -> (values: ValueBuffer, types: [SQLType])? {
    try checkExecute(routine.descriptor)
    return try calling(routine) { () throws(SQLError) in
      let program = try self.program(routine)
      return try self.activate(
        program, { (activation) throws(SQLError) in try activation.take(arguments) },
        { (activation) throws(SQLError) in
          guard !program.outputs.isEmpty else { return nil }
          let values = ValueBuffer(program.outputs.count)
          for (index, variable) in program.outputs.enumerated() {
            guard case .slot(let slot) = variable.place else { continue }
            values[index] = activation.values[slot].copied(into: arena)
          }
          return (values, program.outputs.map(\.type))
        })
    }
  }
}
