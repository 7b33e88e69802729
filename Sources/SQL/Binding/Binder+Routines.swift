internal import Syntax
internal import Values

/// Calls of functions that are in the catalog.
extension Binder {
  /// The name by which something built in is known, where it has a second one.
  static func plain(_ name: String) -> String {
    name.hasPrefix(builtInPrefix) ? String(name.dropFirst(builtInPrefix.count)) : name
  }

  /// The name under which the registry has the function of a call, and its arguments: in the order of the parameters, unless they
  /// have names that functions of the catalog take. Those are `fitting`.
  func routineCall(
    _ call: Syntax.FunctionCall, at position: Int?
  ) throws(SQLError) -> (name: String, arguments: [Syntax.FunctionCall.Argument], fitting: [Arrangement]) {
    let name = try functionName(call.name)
    let key = call.variadic ? "VARIADIC \(name)" : name
    var arguments = call.arguments
    var fitting: [Arrangement] = []
    if arguments.contains(where: { $0.name != nil }) {
      fitting = routines(under: key).compactMap { Arrangement(call, $0) }
      if fitting.isEmpty { arguments = try NamedArguments.ordered(arguments, of: Binder.plain(name), at: position) }
    }
    guard !call.variadic || resolver.registry.hasFunction(key) else {
      throw SQLError(
        .undefinedFunction, "function \(Binder.plain(name)) does not take VARIADIC arguments", position: position)
    }
    return (key, arguments, fitting)
  }

  /// The name of the one OUT parameter of a function, which its column in FROM has whatever the alias.
  func givenName(of call: ResolvedCall) -> String? {
    let outputs = catalog.routine(ObjectID(call.function.routine))?.outputs
    guard let outputs, outputs.count == 1, !outputs[0].name.isEmpty else { return nil }
    return outputs[0].name
  }
}
