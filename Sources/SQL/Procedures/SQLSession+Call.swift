internal import Syntax
internal import Values

/// CALL.
extension SQLSession {
  func call(
    _ call: Syntax.Call, _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink
  ) throws(SQLError) -> String {
    let binder = try binder(for: prepared.part(.call(call)))
    let bound = try binder.procedure(call.call)
    let data = try evaluate(bound.arguments.map { OutputColumn(name: "", expression: $0) }, binder, parameters)
    let arena = Arena(initialBytes: 256)
    defer { withExtendedLifetime(arena) {} }
    let arguments = ValueBuffer(data.count)
    for index in data.indices { arguments[index] = data[index].value(in: arena) }
    let columns = bound.columns
    // The client reads the row as it was described.
    if prepared.isResultFixed, columns?.map(\.type) != prepared.columns?.map(\.type) { throw .resultTypeChanged }
    guard let row = try run(bound, arguments.arguments, into: arena), let columns else { return "CALL" }
    try sink.columns(columns)
    try unsafe sink.row(row.values.buffer)
    return "CALL"
  }

  /// Runs a procedure; returns what its OUT parameters hold, if it has any.
  func run(
    _ call: BoundCall, _ arguments: Arguments, into arena: Arena
  ) throws(SQLError) -> (values: ValueBuffer, types: [SQLType])? {
    let (fixed, types) = (call.entry.arguments.count, call.arguments.map(\.type))
    return try RoutineEntry.gathered(arguments, fixed, call.entry.variadic, types, arena) { (all) throws(SQLError) in
      try run(call.routine, call.settledTypes, all, into: arena)
    }
  }

  private func run(
    _ routine: Routine, _ types: [SQLType], _ arguments: Arguments, into arena: Arena
  ) throws(SQLError) -> (values: ValueBuffer, types: [SQLType])? {
    try checkExecute(routine.descriptor)
    return try calling(routine) { () throws(SQLError) in
      let program = try self.program(routine, types: types)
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
