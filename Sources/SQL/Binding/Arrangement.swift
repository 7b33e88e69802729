internal import Platform
internal import Syntax
internal import Values

// Which argument of a call is for which parameter. With names, or with places for a procedure's OUT parameters, that depends on
// the routine that is meant, and so is worked out for each that the call's name reaches.

/// How a call fits one routine, types aside.
struct Arrangement {
  enum Source: Equatable {
    /// The call's argument at this place.
    case given(Int)
    /// The default of a parameter that is left out before one that is not.
    case left(Syntax.Expression)
  }
  let call: Syntax.FunctionCall
  let routine: RoutineDescriptor
  /// In the order of the parameters, up to the last that is given; a variadic one may have several.
  private(set) var inputs: [Source] = []
  /// For each OUT and INOUT parameter the place of its argument.
  private(set) var outputs: [Int?] = []

  /// - Parameter withOutputs: whether OUT parameters have arguments, too.
  init?(_ call: Syntax.FunctionCall, _ routine: RoutineDescriptor, withOutputs: Bool = false) {
    (self.call, self.routine) = (call, routine)
    let all = routine.parameters
    let listed = all.indices.filter { withOutputs || all[$0].isInput }
    let tail = listed.last.flatMap { all[$0].mode == .variadic ? $0 : nil }
    var given = [[Int]](repeating: [], count: all.count)
    for (index, argument) in call.arguments.enumerated() {
      let place =
        if let name = argument.name {
          listed.first { all[$0].name == name && given[$0].isEmpty }
        } else {
          index < listed.count ? listed[index] : tail
        }
      guard let place, given[place].isEmpty || place == tail else { return nil }
      given[place].append(index)
    }
    for place in listed {
      if given[place].isEmpty {
        guard let value = all[place].defaultValue else { return nil }
        inputs.append(.left(value.tree))
      } else if all[place].isInput {
        inputs += given[place].map { .given($0) }
      }
    }
    while case .left? = inputs.last { inputs.removeLast() }
    outputs = all.indices.filter { all[$0].isOutput }.map { given[$0].first }
  }

  /// The types of the parameters, by the places of their arguments.
  fileprivate var wantedTypes: [Int: TypeID] {
    var types: [Int: TypeID] = [:]
    for case (.given(let index), let parameter) in zip(inputs, routine.inputs) { types[index] = parameter.type.id }
    return types
  }

  /// How many arguments have the very types of their parameters; -1 where one cannot get it.
  fileprivate func closeness(_ given: [TypedExpression], _ resolver: Resolver) -> Int {
    var count = 0
    for case (.given(let index), let parameter) in zip(inputs, routine.inputs) where parameter.mode != .variadic {
      let type = given[index].type.id
      guard resolver.canCoerce(type, to: parameter.type.id, .implicit) else { return -1 }
      if (type == .unknown ? .text : type) == parameter.type.id { count += 1 }
    }
    return count
  }
}

extension Binder {
  /// The routines of the catalog that a name of the registry reaches, in the order of the search path.
  func routines(under key: String) -> [RoutineDescriptor] {
    let all = resolver.registry.functions(named: key)
    var seen: Set<UInt32> = [0]
    return (all.scalars.map(\.routine) + all.sets.map(\.routine) + all.aggregates.map(\.routine))
      .filter { seen.insert($0).inserted }.compactMap { catalog.routine(ObjectID($0)) }
  }

  /// The arguments in the order of the arrangement that their types fit best, and the routines that take them in that order: the
  /// resolver chooses among those. Nil where there is no arrangement.
  func arranged(
    _ given: [TypedExpression], by fitting: [Arrangement]
  ) throws(SQLError) -> (arguments: [TypedExpression], routines: Set<UInt32>)? {
    guard let best = fitting.max(by: { $0.closeness(given, resolver) < $1.closeness(given, resolver) }) else {
      return nil
    }
    let rivals = fitting.filter { $0.inputs != best.inputs && $0.routine.schema == best.routine.schema }
    if rivals.contains(where: { $0.wantedTypes == best.wantedTypes }) {
      throw best.call.ambiguity(
        best.routine.kind == .procedure ? "procedure" : "function", given, at: place(best.call.name.position))
    }
    let arguments = try best.inputs.map { (source) throws(SQLError) in
      switch source {
      case .given(let index): given[index]
      case .left(let value): try bind(default: value)
      }
    }
    return (arguments, Set(fitting.filter { $0.inputs == best.inputs }.map(\.routine.id.rawValue)))
  }

  /// A call with the defaults of its last parameters: they are computed with the caller's rights and settings, and a strict
  /// function is not called where one is null. Those of variadic and polymorphic routines are left to the call itself;
  /// so are those of immutable ones, of whose calls indexes are made.
  func withDefaults(_ call: ResolvedCall, _ name: String, at position: Int?) -> ResolvedCall {
    let number = call.function.routine
    guard number != 0, meanings == nil, !StackGuard.isLow, let routine = catalog.routine(ObjectID(number)),
      case let inputs = routine.inputs,
      inputs.count > call.arguments.count, !routine.isPolymorphic, routine.volatility != .immutable,
      inputs.last?.mode != .variadic,
      expanding.insert(routine.id).inserted
    else { return call }
    defer { expanding.remove(routine.id) }
    var arguments = call.arguments
    for input in inputs[arguments.count...] {
      guard let tree = input.defaultValue?.tree,
        let value = try? resolver.assigned(bind(default: tree), to: input.type.unmodified)
      else { return call }
      arguments.append(value.withoutPositions)
    }
    return (try? resolver.call(name, arguments, among: [number], at: position)) ?? call
  }

  private func bind(default value: Syntax.Expression) throws(SQLError) -> TypedExpression {
    try storedExpression { () throws(SQLError) in try bind(value, Scope(parent: nil), .defaultValue) }
  }
}

extension Syntax.FunctionCall {
  /// `f(integer, b => text)`.
  func signature(_ given: [TypedExpression]) -> String {
    let types = zip(arguments, given).map { ($0.name.map { $0 + " => " } ?? "") + SQLType($1.type.id).description }
    return "\(name.parts.joined(separator: "."))(\(types.joined(separator: ", ")))"
  }

  func ambiguity(_ kind: String, _ given: [TypedExpression], at position: Int?) -> SQLError {
    SQLError(
      .ambiguousFunction, "\(kind) \(signature(given)) is not unique",
      hint: "Could not choose a best candidate \(kind). You might need to add explicit type casts.", position: position)
  }
}
