internal import Synchronization
internal import Syntax
internal import Values

// Functions of the user's as entries of the registry that statements are bound with.
//
// The built-in functions come first, then those of the schemas on the path: of several that take the same types the first is
// meant. Every function is there as `schema.name` too, procedures as `CALL name`, and what takes its variadic array whole as
// `VARIADIC name`. A function whose last arguments may be left out has an entry for each number of them.

/// The registries of a catalog.
struct KnownRegistries {
  /// By search path, with the constraints of the domains, by their numbers.
  var made: [[String]: (registry: FunctionRegistry, domains: [UInt32: DomainCheck])] = [:]
  /// Constraints that an older catalog had made, for domains that are still the same.
  var checks: [[String]: [UInt32: DomainCheck]] = [:]
  /// Registries of an older catalog that lack nothing but the functions of some names.
  var older: [[String]: (registry: FunctionRegistry, domains: [UInt32: DomainCheck], lacks: [String])] = [:]
}

extension CatalogSnapshot {
  /// What a statement with this search path is bound with.
  func registry(_ builtin: FunctionRegistry, searchPath: [String]) -> FunctionRegistry {
    if routines.isEmpty, signs.isEmpty, !hasTypeFunctions, !hasKnownTypes { return builtin }
    // Tenants with a schema each, and tables alone in it, have the same functions.
    let searchPath =
      hasTypeFunctions
      ? searchPath : searchPath.filter { schema(named: $0).map { routineSchemas.contains($0.id) } ?? false }
    let (known, checks, older) = registries.withLock {
      ($0.made[searchPath]?.registry, $0.checks[searchPath], $0.older[searchPath])
    }
    if let known { return known }
    if let older {
      var registry = older.registry
      for name in older.lacks { _ = add(routines[name] ?? [], named: name, to: &registry, builtin, searchPath) }
      keep(registry, older.domains, searchPath)
      return registry
    }
    var registry = builtin
    let extensions = self.extensions
    for item in extensions { item.known?.extend?(&registry) }
    var aggregates: [(routine: Routine, name: String)] = []
    for (name, list) in routines { aggregates += add(list, named: name, to: &registry, builtin, searchPath) }
    for item in extensions { registry.add(item.operators) }
    for sign in signs { registry.add(sign, self, builtin) }
    addRanges(to: &registry, searchPath: searchPath)
    let domains = addDomains(to: &registry, searchPath: searchPath, known: checks ?? [:])
    let plain = registry
    for (routine, name) in aggregates {
      if let entry = AggregateEntry.make(routine, name, self, plain, builtin) { registry.add(entry) }
    }
    keep(registry, domains, searchPath)
    return registry
  }

  private func keep(_ registry: FunctionRegistry, _ domains: [UInt32: DomainCheck], _ searchPath: [String]) {
    registries.withLock { known in
      if known.made.count >= 4 { known.made.removeAll() }
      known.made[searchPath] = (registry, domains)
    }
  }

  /// Adds the functions and procedures of one name.
  ///
  /// - Returns: the aggregates, under the names that they are to have.
  private func add(
    _ list: [Routine], named name: String, to registry: inout FunctionRegistry, _ builtin: FunctionRegistry,
    _ searchPath: [String]
  ) -> [(routine: Routine, name: String)] {
    // What is stored means the built-in functions whatever else has their names.
    registry.keep(name, as: Binder.builtInPrefix + name)
    registry.keep("VARIADIC \(name)", as: "VARIADIC \(Binder.builtInPrefix)\(name)")
    var seen: Set<[TypeID]> = []
    var aggregates: [(routine: Routine, name: String)] = []
    for path in searchPath {
      // Functions of the session's own are called with their schema alone, so that none stands in for another's.
      guard let schema = schema(named: path), schema.id != .temporarySchema else { continue }
      for routine in list where routine.descriptor.schema == schema.id {
        let types = routine.descriptor.inputs.map(\.type.id)
        // What the system has of the same name and types hides it.
        let own = routine.descriptor.kind == .function ? builtin.scalars[name] ?? [] : []
        if own.contains(where: { $0.variadic == nil && $0.arguments == types }) { continue }
        guard seen.insert(types).inserted else { continue }
        if routine.descriptor.kind == .aggregate { aggregates.append((routine, name)) }
        registry.add(routine, self, as: name)
      }
    }
    for routine in list {
      guard let schema = schema(routine.descriptor.schema) else { continue }
      let name = "\(schema.name).\(routine.descriptor.name)"
      if routine.descriptor.kind == .aggregate { aggregates.append((routine, name)) }
      registry.add(routine, self, as: name)
    }
    return aggregates
  }

  /// Takes over what an older catalog has made, as far as nothing that it is made of has changed: so most definitions cost the
  /// same however many functions and domains there are.
  func inheritRegistries(of old: CatalogSnapshot) {
    guard let added = functionsAdded(since: old) else { return }
    let before = old.registries.withLock { $0 }
    // Constraints over rows read fields by their places, which may be others.
    let domains = types.filter { $0.domain != nil }
    guard !domains.contains(where: { $0.domain?.base.id.isOfRows == true }) else { return }
    let hasSameDomains = domains == old.types.filter { $0.domain != nil }
    registries.withLock { known in
      if hasSameDomains {
        if added.isEmpty { known.made = before.made }
        known.older = before.older.mapValues { ($0.registry, $0.domains, $0.lacks + added) }
        if !added.isEmpty {
          for (path, made) in before.made { known.older[path] = (made.registry, made.domains, added) }
        }
        if known.older.count > 8 { known.older = [:] }
      }
      known.checks = before.checks.merging(before.made.mapValues(\.domains)) { _, newer in newer }
    }
  }

  /// The names of functions that came, where nothing else changed of what registries are made of; nil if something did.
  private func functionsAdded(since old: CatalogSnapshot) -> [String]? {
    guard signs == old.signs, routines.count >= old.routines.count, hasSameSchemas(as: old),
      types.filter(\.bringsFunctions) == old.types.filter(\.bringsFunctions)
    else { return nil }
    var added: [String] = []
    for (name, own) in routines {
      guard let others = old.routines[name] else {
        // Those of an extension come with operators.
        let bringsMore = own.contains {
          $0.descriptor.kind == .aggregate || $0.descriptor.language == RoutineDescriptor.nativeLanguage
        }
        guard !bringsMore, !types.contains(where: { $0.name == name }) else { return nil }
        added.append(name)
        continue
      }
      guard own.count == others.count,
        zip(own, others).allSatisfy({ $0 === $1 && isSame($0.descriptor.result.id, as: old) })
      else { return nil }
    }
    return routines.count == old.routines.count + added.count ? added : nil
  }

  /// Whether a type has the same fields: functions that return rows have them for columns.
  private func isSame(_ type: TypeID, as old: CatalogSnapshot) -> Bool {
    guard type.isComposite else { return true }
    return [ObjectID(type.rawValue), ObjectID(type.relation)].allSatisfy { records[$0] == old.records[$0] }
  }
}

extension TypeDescriptor {
  /// Those of extensions, and ranges, which have constructors.
  fileprivate var bringsFunctions: Bool { definition == .known || multirange != nil }
}

extension FunctionRegistry {
  fileprivate mutating func add(_ routine: Routine, _ catalog: CatalogSnapshot, as name: String) {
    let descriptor = routine.descriptor
    if descriptor.kind == .aggregate { return }
    let inputs = descriptor.inputs
    let key = descriptor.kind == .procedure ? "CALL \(name)" : name
    let columns = descriptor.kind == .procedure ? nil : descriptor.columns(catalog)
    let types = inputs.map(\.type.id)
    let optional = inputs.reversed().prefix { $0.defaultValue != nil }.count
    if let last = inputs.last, last.mode == .variadic,
      let element = last.type.element ?? last.type.id.polymorphicElement
    {
      add(routine, "VARIADIC \(key)", types, nil, columns)
      let fixed = Array(types.dropLast())
      add(routine, key, fixed, element, columns)
      if last.defaultValue != nil { add(routine, key, fixed, nil, columns) }
      return
    }
    for left in 0...optional { add(routine, key, Array(types.dropLast(left)), nil, columns) }
  }

  /// An operator or a cast of the user's. It is there whatever the search path is.
  fileprivate mutating func add(_ sign: RoutineDescriptor, _ catalog: CatalogSnapshot, _ builtin: FunctionRegistry) {
    guard let body = SignBody(sign) else { return }
    let types = sign.parameters.map(\.type.id)
    var function: ScalarFunction?
    switch body.function {
    case .builtIn(let name):
      function = builtin.scalars[name]?.first { $0.variadic == nil && $0.arguments == types }?
        .known(as: name, routine: sign.id.rawValue)
    case .routine(let id):
      let routine = catalog.routine(id).flatMap { known in
        catalog.routines[known.name]?.first { $0.descriptor.id == id }
      }
      function = routine.map {
        RoutineEntry.scalar(
          $0, $0.descriptor.name, $0.descriptor.inputs.map(\.type.id), nil,
          known: $0.descriptor.isPolymorphic ? nil : [])
      }
    case nil: break
    }
    if sign.kind == .cast {
      add(
        CastEntry(
          source: types[0], target: sign.result.id, context: body.context,
          method: function.map { .function($0) } ?? .viaText))
    } else if let function, let right = types.last {
      add(
        Operator(
          sign.name, types.count == 2 ? types[0] : nil, right, function, commutator: body.commutator,
          negator: body.negator))
    }
  }

  fileprivate mutating func add(_ operators: [(symbol: Extension.Symbol, function: RoutineDescriptor)]) {
    for (symbol, routine) in operators {
      guard let function = routine.extensionFunction else { continue }
      add(
        Operator(
          symbol.text, symbol.left, symbol.right,
          function.known(as: function.name, routine: routine.id.rawValue, symbol: symbol.text),
          commutator: symbol.commutator, negator: symbol.negator))
    }
  }

  private mutating func add(
    _ routine: Routine, _ name: String, _ types: [TypeID], _ variadic: TypeID?,
    _ columns: [(name: String, type: SQLType)]?
  ) {
    let descriptor = routine.descriptor
    if let columns {
      add(RoutineEntry.rows(routine, name, types, variadic, columns, known: descriptor.isPolymorphic ? nil : []))
    } else {
      add(RoutineEntry.scalar(routine, name, types, variadic, known: descriptor.isPolymorphic ? nil : []))
    }
  }
}

/// What stands in the registry for a routine.
enum RoutineEntry {
  /// The arguments as the routine has them: those of a variadic tail as one array.
  private static func gathered(
    _ arguments: Arguments, _ fixed: Int, _ variadic: TypeID?, _ known: [SQLType], _ context: EvaluationContext,
    _ body: (Arguments) throws(SQLError) -> Value
  ) throws(SQLError) -> Value {
    guard let variadic else { return try body(arguments) }
    let element = variadic.isPolymorphic && known.count > fixed ? known[fixed].id : variadic
    let all = ValueBuffer(fixed + 1)
    for index in 0..<fixed { all[index] = arguments[index] }
    let rest = (fixed..<arguments.count).map { arguments[$0] }
    all[fixed] = try ArrayBuilder.make(rest, element: element, context.arena)
    return try body(all.arguments)
  }

  /// The types of a polymorphic function's parameters in a call, a variadic tail as one array.
  private static func parameters(_ known: [SQLType]?, _ fixed: Int, _ variadic: TypeID?) -> [SQLType] {
    guard let known, variadic != nil, known.count > fixed else { return known ?? [] }
    return known.prefix(fixed) + [SQLType.array(of: known[fixed].id) ?? .text]
  }

  /// - Parameter known: the types of the arguments of a polymorphic function; nil where they are not known yet.
  static func scalar(
    _ routine: Routine, _ name: String, _ types: [TypeID], _ variadic: TypeID?, known: [SQLType]?
  ) -> ScalarFunction {
    let descriptor = routine.descriptor
    if let function = descriptor.extensionFunction {
      return function.known(as: name, routine: descriptor.id.rawValue)
    }
    var specialise: (@Sendable ([SQLType]) throws(SQLError) -> ScalarFunction)?
    if known == nil {
      specialise = { (actual) throws(SQLError) in
        scalar(routine, name, types, variadic, known: actual.isEmpty ? [.unknown] : actual)
      }
    }
    // A specialised function keeps its polymorphic result: the resolver knows what that stands for.
    return ScalarFunction(
      name, types, variadic: variadic, returns: descriptor.result.id, descriptor.volatility,
      strict: descriptor.isStrict, specialise: specialise, routine: descriptor.id.rawValue
    ) { (arguments, context) throws(SQLError) in
      let services = try ExecutionState.of(context).services
      return try gathered(arguments, types.count, variadic, known ?? [], context) { (all) throws(SQLError) in
        try services.call(routine, parameters(known, types.count, variadic), all, into: context.arena)
      }
    }
  }

  static func rows(
    _ routine: Routine, _ name: String, _ types: [TypeID], _ variadic: TypeID?,
    _ columns: [(name: String, type: SQLType)], known: [SQLType]?
  ) -> SetFunction {
    let descriptor = routine.descriptor
    if let function = descriptor.extensionRows {
      return SetFunction(
        name, types, columns: function.columns, function.volatility, strict: function.isStrict, named: function.isNamed,
        routine: descriptor.id.rawValue, function.begin)
    }
    var specialise: (@Sendable ([SQLType]) throws(SQLError) -> SetFunction)?
    if known == nil {
      let declared = types + (variadic.map { [$0] } ?? [])
      specialise = { (actual) throws(SQLError) in
        let settled = PolymorphicTypes(declared, actual.map(\.id))
        let columns = columns.map { (name: $0.name, type: settled.type($0.type)) }
        return rows(routine, name, types, variadic, columns, known: actual)
      }
    }
    return SetFunction(
      name, types, variadic: variadic, columns: columns.map { ($0.name, $0.type.id) }, descriptor.volatility,
      strict: descriptor.isStrict, named: !descriptor.outputs.isEmpty,
      rowType: descriptor.result.id.isComposite ? descriptor.result.id : nil, specialise: specialise,
      routine: descriptor.id.rawValue
    ) { (arguments, context) throws(SQLError) in
      let services = try ExecutionState.of(context).services
      var rows: KeptRows?
      _ = try gathered(arguments, types.count, variadic, known ?? [], context) { (all) throws(SQLError) in
        rows = try services.rows(of: routine, parameters(known, types.count, variadic), all)
        return .null
      }
      return KeptIterator(rows, width: columns.count)
    }
  }
}

/// Gives rows that are all there.
final class KeptIterator: SetIterator {
  private let rows: KeptRows?
  private let buffer: ValueBuffer
  private var place = 0

  init(_ rows: KeptRows?, width: Int) {
    self.rows = rows
    buffer = ValueBuffer(width)
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let rows, place < rows.count else { return false }
    try rows.load(place, into: buffer)
    place += 1
    for index in 0..<buffer.count { unsafe output[index] = buffer[index] }
    return true
  }
}
