package import Syntax

/// Among which operators a sign chooses. Those of extensions, whose functions are ours, are in every scope.
package enum OperatorScope {
  /// The built-in ones, then those of these schemas.
  case path([String])
  /// `OPERATOR(schema.=)`.
  case schema(String)
  /// All, the oldest first.
  case everywhere

  package static var builtIn: OperatorScope { .path([]) }

  /// Those that it has. Of several for the same types the first hides the others.
  func visible(_ all: [Operator]) -> [Operator] {
    let found: [Operator] =
      switch self {
      case .everywhere: all
      case .schema(let name):
        all.filter { $0.defined?.schema == name } + all.filter { $0.defined == nil && $0.function.routine != 0 }
      case .path(let path):
        all.filter { $0.defined == nil } + path.flatMap { name in all.filter { $0.defined?.schema == name } }
      }
    return found.filter { entry in
      entry.defined == nil || found.first { $0.left == entry.left && $0.right == entry.right } === entry
    }
  }
}

extension Resolver {
  /// Runs `body`, whose signs choose in `scope`; nil: as they would anyway.
  package func choosing<T>(in scope: OperatorScope?, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    namedScope = scope
    defer { namedScope = nil }
    return try body()
  }

  /// A sign that no statement has written: the planner's, or a constraint's. No user's operator stands in for it.
  package func builtInCall(
    _ name: String, _ left: TypedExpression, _ right: TypedExpression, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    try choosing(in: .builtIn) { () throws(SQLError) in try operatorCall(name, left, right, at: position) }
  }
}
