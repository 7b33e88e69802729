internal import Platform
internal import Synchronization
internal import Syntax
internal import Values

// Functions of the user's as entries of the registry that statements are bound with.
//
// The built-in functions come first, then those of the schemas on the path: of several that take the same types the first is
// meant. Every function is there as `schema.name` too, procedures as `CALL name`, and what takes its variadic array whole as
// `VARIADIC name`. A function whose last arguments may be left out has an entry for each number of them.
// Entries are made when a statement first names them.

/// What a catalog has made for statements to be bound with.
struct KnownRegistries: Sendable {
  /// The built-in registry with what extensions, operators and types add; by search path where types bring functions. With the
  /// constraints of the domains, by their numbers.
  var bases: [[String]: (registry: FunctionRegistry, domains: [UInt32: DomainCheck])] = [:]
  /// Constraints that an older catalog had made, for domains that may still be the same.
  var checks: [[String]: [UInt32: DomainCheck]] = [:]
  /// By search path.
  var functions: [[String]: KnownFunctions] = [:]

  /// What holds for a newer catalog: so most definitions cost the same however many operators and domains there are.
  func after(_ steps: [CatalogRecords.Step], _ records: CatalogRecords) -> KnownRegistries {
    if bases.isEmpty, checks.isEmpty { return KnownRegistries() }
    var hasSameDomains = true
    for step in steps {
      for record in step.records {
        switch record {
        case .schema where step.old != nil: return KnownRegistries()
        case .routine(let routine):
          // Operators and constraints call functions, and may find another of the same name.
          guard step.old == nil, !routine.isSign, routine.language != RoutineDescriptor.nativeLanguage,
            records.called(routine.name).count == 1
          else {
            return KnownRegistries()
          }
        case .type(let type) where type.definition == .known || type.multirange != nil: return KnownRegistries()
        case .type(let type) where type.domain != nil: hasSameDomains = false
        // Constraints over rows read fields by their places, which may be others.
        case .type, .table, .view:
          let rows = record.kind == .type ? step.id : ObjectID(TypeID(composite: step.id.rawValue)?.rawValue ?? 0)
          if !records.naming(rows).isEmpty { return KnownRegistries() }
        default: break
        }
      }
    }
    return KnownRegistries(
      bases: hasSameDomains ? bases : [:], checks: checks.merging(bases.mapValues(\.domains)) { _, newer in newer })
  }
}

/// The entries for the names that statements with one search path have called.
final class KnownFunctions: Sendable {
  fileprivate let byName = Mutex<[String: Overloads]>([:])
}

extension CatalogSnapshot {
  /// What a statement with this search path is bound with.
  func registry(_ builtin: FunctionRegistry, searchPath: [String]) -> FunctionRegistry {
    withRoutines(base(builtin, searchPath: hasTypeFunctions ? searchPath : []), builtin, searchPath)
  }

  private func base(_ builtin: FunctionRegistry, searchPath: [String]) -> FunctionRegistry {
    if nativeRoutines.isEmpty, signs.isEmpty, !hasTypeFunctions, !hasKnownTypes { return builtin }
    let (known, checks) = registries.withLock { ($0.bases[searchPath]?.registry, $0.checks[searchPath]) }
    if let known { return known }
    var registry = builtin
    let extensions = self.extensions
    for item in extensions { item.known?.extend?(&registry) }
    for item in extensions { registry.add(item.operators) }
    for sign in signs { registry.add(sign, self, builtin) }
    addRanges(to: &registry, builtin, searchPath: searchPath)
    // Constraints call functions. What is made for them lacks the domains, and is not kept for statements.
    registry = withRoutines(registry, builtin, searchPath, KnownFunctions())
    let domains = addDomains(to: &registry, searchPath: searchPath, known: checks ?? [:])
    registry.defined = nil
    registries.withLock { [registry] known in
      if known.bases.count + known.checks.count >= 64 { (known.bases, known.checks) = ([:], [:]) }
      known.bases[searchPath] = (registry, domains)
    }
    return registry
  }

  /// The result keeps the catalog, which therefore must not keep it.
  private func withRoutines(
    _ base: FunctionRegistry, _ builtin: FunctionRegistry, _ searchPath: [String], _ given: KnownFunctions? = nil
  ) -> FunctionRegistry {
    if routines.isEmpty { return base }
    let known =
      given
      ?? registries.withLock { all in
        if let known = all.functions[searchPath] { return known }
        if all.functions.count >= 1024 { all.functions = [:] }
        let made = KnownFunctions()
        all.functions[searchPath] = made
        return made
      }
    var registry = base
    registry.defined = { key in
      if let found = known.byName.withLock({ $0[key] }) { return found }
      guard let made = self.overloads(key, base, builtin, searchPath) else { return nil }
      // Expressions are the same only where their entries are.
      return known.byName.withLock { all in
        if all[key] == nil { all[key] = made }
        return all[key]
      }
    }
    return registry
  }

  /// What a name of the registry means; nil where no function of the user's has a part in that.
  private func overloads(
    _ key: String, _ base: FunctionRegistry, _ builtin: FunctionRegistry, _ searchPath: [String]
  ) -> Overloads? {
    var name = key
    let isVariadic = name.drop(prefix: "VARIADIC ")
    // What is stored means the built-in functions whatever else has their names.
    if name.drop(prefix: Binder.builtInPrefix) {
      return routines[name] == nil ? nil : base.functions(named: (isVariadic ? "VARIADIC " : "") + name)
    }
    _ = name.drop(prefix: "CALL ")
    let meant = beginsWithSchema(name) ? qualified(name) : visible(name, builtin, searchPath)
    if meant.isEmpty { return nil }
    var made = FunctionRegistry()
    for routine in meant {
      guard routine.descriptor.kind == .aggregate else {
        made.add(routine, self, as: name)
        continue
      }
      let entry = AggregateEntry.make(routine, name, self, builtin) { step in
        var steps = FunctionRegistry()
        for routine in qualified(step) { steps.add(routine, self, as: step) }
        var registry = base
        registry.defined = { [found = steps.functions(named: step)] in $0 == step ? found : nil }
        return registry
      }
      if let entry { made.add(entry) }
    }
    var all = base.functions(named: key)
    let own = made.functions(named: key)
    all.scalars += own.scalars
    all.aggregates += own.aggregates
    all.sets += own.sets
    return all
  }

  /// The functions and procedures that a name without a schema means.
  private func visible(_ name: String, _ builtin: FunctionRegistry, _ searchPath: [String]) -> [Routine] {
    guard let list = routines[name] else { return [] }
    var seen: Set<[TypeID]> = []
    var found: [Routine] = []
    for path in searchPath {
      // Functions of the session's own are called with their schema alone, so that none stands in for another's.
      guard let schema = schema(named: path), schema.id != .temporarySchema else { continue }
      for routine in list where routine.descriptor.schema == schema.id {
        let types = routine.descriptor.inputs.map(\.type.id)
        // What the system has of the same name and types hides it.
        let own = routine.descriptor.kind == .function ? builtin.scalars[name] ?? [] : []
        if own.contains(where: { $0.variadic == nil && $0.arguments == types }) { continue }
        if seen.insert(types).inserted { found.append(routine) }
      }
    }
    return found
  }

  /// Whether a name of the registry reads as `schema.name`. What is itself called so must not stand in for that.
  private func beginsWithSchema(_ key: String) -> Bool {
    let bytes = key.utf8
    return bytes.indices.contains {
      bytes[$0] == UInt8(ascii: ".") && schema(named: String(decoding: bytes[..<$0], as: UTF8.self)) != nil
    }
  }

  /// Those that `schema.name` means; either part may have dots of its own.
  private func qualified(_ key: String) -> [Routine] {
    let bytes = key.utf8
    var found: [Routine] = []
    for dot in bytes.indices where bytes[dot] == UInt8(ascii: ".") {
      let (place, name) = (bytes[..<dot], bytes[bytes.index(after: dot)...])
      guard let list = routines[String(decoding: name, as: UTF8.self)],
        let schema = schema(named: String(decoding: place, as: UTF8.self)), schema.name.utf8.count == place.count
      else { continue }
      found += list.filter { $0.descriptor.schema == schema.id }
    }
    return found
  }
}

extension String {
  /// - Returns: whether the text began so.
  fileprivate mutating func drop(prefix: String) -> Bool {
    guard utf8.starts(with: prefix.utf8) else { return false }
    self = String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    return true
  }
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
      for left in 0..<optional { add(routine, key, Array(fixed.dropLast(left)), nil, columns) }
      return
    }
    for left in 0...optional { add(routine, key, Array(types.dropLast(left)), nil, columns) }
  }

  /// An operator or a cast of the user's.
  fileprivate mutating func add(_ sign: RoutineDescriptor, _ catalog: CatalogSnapshot, _ builtin: FunctionRegistry) {
    guard let body = SignBody(sign) else { return }
    let types = sign.parameters.map(\.type.id)
    var function: ScalarFunction?
    switch body.function {
    case .builtIn(let name):
      function = builtin.scalars[name]?.first { $0.variadic == nil && $0.arguments == types }?
        .known(as: name, routine: sign.id.rawValue)
    case .routine(let id):
      function = catalog.callable(id).map {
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
          negator: body.negator, defined: (sign.id, catalog.schema(sign.schema)?.name ?? "")))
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
      add(RoutineEntry.rows(routine, name, types, variadic, columns, known: descriptor.isSpecialised ? nil : []))
    } else {
      add(RoutineEntry.scalar(routine, name, types, variadic, known: descriptor.isSpecialised ? nil : []))
    }
  }
}

/// What stands in the registry for a routine.
enum RoutineEntry {
  /// The arguments as the routine has them: those of a variadic tail as one array.
  static func gathered<T>(
    _ arguments: Arguments, _ fixed: Int, _ variadic: TypeID?, _ known: [SQLType], _ arena: Arena,
    _ body: (Arguments) throws(SQLError) -> T
  ) throws(SQLError) -> T {
    guard let variadic else { return try body(arguments) }
    let element = variadic.isPolymorphic && known.count > fixed ? known[fixed].id : variadic
    let all = ValueBuffer(fixed + 1)
    for index in 0..<fixed { all[index] = arguments[index] }
    let rest = (fixed..<arguments.count).map { arguments[$0] }
    all[fixed] = try ArrayBuilder.make(rest, element: element, arena)
    return try body(all.arguments)
  }

  /// The types of a polymorphic function's parameters in a call, a variadic tail as one array.
  static func parameters(_ known: [SQLType]?, _ fixed: Int, _ variadic: TypeID?) -> [SQLType] {
    guard let known, variadic != nil, known.count > fixed else { return known ?? [] }
    return known.prefix(fixed) + [SQLType.array(of: known[fixed].id) ?? .text]
  }

  /// - Parameter known: the types of the arguments of a function that `isSpecialised`; nil where they are not known yet.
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
    let given = parameters(known, types.count, variadic)
    // A specialised function keeps its polymorphic result: the resolver knows what that stands for.
    return ScalarFunction(
      name, types, variadic: variadic, returns: descriptor.result.id, descriptor.volatility,
      strict: descriptor.isStrict, specialise: specialise, routine: descriptor.id.rawValue
    ) { (arguments, context) throws(SQLError) in
      unsafe try ExecutionState.of(context).uncountedSession.use { (session) throws(SQLError) in
        if variadic == nil { return try session.call(routine, given, arguments, into: context.arena) }
        return try gathered(arguments, types.count, variadic, known ?? [], context.arena) { (all) throws(SQLError) in
          try session.call(routine, given, all, into: context.arena)
        }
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
      let rows = try gathered(arguments, types.count, variadic, known ?? [], context.arena) { (all) throws(SQLError) in
        try services.rows(of: routine, parameters(known, types.count, variadic), all)
      }
      return KeptIterator(rows, width: columns.count)
    }
  }
}

/// Gives rows that are all there. Others may read them meanwhile, as they do a transition table.
final class KeptIterator: SetIterator {
  private let reader: KeptReader?
  private let width: Int
  private var left: Range<Int>

  init(_ rows: KeptRows?, width: Int) {
    reader = rows.map { KeptReader($0) }
    (self.width, left) = (width, 0..<(rows?.count ?? 0))
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let reader, let row = left.popFirst() else { return false }
    for column in 0..<width { unsafe output[column] = try reader.value(row, column) }
    return true
  }
}
