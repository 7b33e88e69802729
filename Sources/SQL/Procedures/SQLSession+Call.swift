internal import Syntax
internal import Values

/// What a statement has found for its CALL. It serves again where each argument is a constant or a parameter.
struct KeptCall {
  let bound: BoundCall
  let catalogSerial: UInt64
  let settings: UInt64
}

extension [TypedExpression] {
  /// Nil unless all are constants or parameters. A plan for those would take longer than most statements that they are given to.
  func plainValues(_ parameters: [Datum]) -> [Datum]? {
    let values = compactMap { $0.plainValue(parameters) }
    return values.count == count ? values : nil
  }
}

extension TypedExpression {
  fileprivate func plainValue(_ parameters: [Datum]) -> Datum? {
    switch node {
    case .parameter(let number): parameters.indices.contains(number - 1) ? parameters[number - 1] : nil
    // Drivers send a varchar for a text and an integer for a bigint.
    case .cast(let inner, .relabel) where inner.type.id == .varchar && type == .text: inner.plainValue(parameters)
    case .cast(let inner, .function(let cast)) where inner.type.id == .int4 && type == .int8 && cast.routine == 0:
      inner.plainValue(parameters)
    default: constantValue
    }
  }
}

/// CALL.
extension SQLSession {
  func call(
    _ call: Syntax.Call, _ prepared: PreparedStatement, _ parameters: [Datum], _ sink: any ResultSink
  ) throws(SQLError) -> String {
    let (bound, data) = try arguments(call, prepared, parameters)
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

  private func arguments(
    _ call: Syntax.Call, _ prepared: PreparedStatement, _ parameters: [Datum]
  ) throws(SQLError) -> (BoundCall, [Datum]) {
    if let kept = prepared.call, try kept.catalogSerial == catalog().serial, kept.settings == settings.generation,
      let data = kept.bound.arguments.plainValues(parameters)
    {
      return (kept.bound, data)
    }
    let binder = try binder(for: prepared.part(.call(call)))
    let bound = try binder.procedure(call.call)
    keep(bound, with: prepared, binder)
    return (bound, try evaluate(bound.arguments.map { OutputColumn(name: "", expression: $0) }, binder, parameters))
  }

  func keep(_ call: BoundCall, with prepared: PreparedStatement, _ binder: Binder) {
    prepared.call =
      binder.mayPass ? nil : KeptCall(bound: call, catalogSerial: binder.catalog.serial, settings: settings.generation)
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
