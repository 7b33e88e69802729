// All functions, operators, casts and aggregates, by name. A value: a database's operators and casts are added to a copy of
// the built-in one, and its functions, of which there may be thousands, are asked for when a statement names them.

/// When a cast applies by itself: pg_cast.castcontext.
package enum CastContext: UInt8, Comparable, Sendable {
  case implicit, assignment, explicit
  package static func < (a: CastContext, b: CastContext) -> Bool { a.rawValue < b.rawValue }
}

/// How values of one type become values of another.
package struct CastEntry: Sendable {
  package let source: TypeID
  package let target: TypeID
  /// The weakest context in which the cast is applied.
  package let context: CastContext
  package let method: TypedExpression.CastMethod

  package init(source: TypeID, target: TypeID, context: CastContext, method: TypedExpression.CastMethod) {
    self.source = source
    self.target = target
    self.context = context
    self.method = method
  }
}

/// The functions of one name.
package struct Overloads: Sendable {
  package var scalars: [ScalarFunction] = []
  package var aggregates: [AggregateFunction] = []
  package var sets: [SetFunction] = []

  package init() {}
  package var isEmpty: Bool { scalars.isEmpty && aggregates.isEmpty && sets.isEmpty }
  /// Whether a call is that of an aggregate whatever its arguments are.
  package var isAggregate: Bool { !aggregates.isEmpty && scalars.isEmpty }
}

/// The functions that statements can name.
package struct FunctionRegistry: Sendable {
  struct CastKey: Hashable, Sendable {
    let source: TypeID
    let target: TypeID
  }
  // What was added; `functions(named:)` has those of `defined` too.
  package private(set) var scalars: [String: [ScalarFunction]] = [:]
  package private(set) var sets: [String: [SetFunction]] = [:]
  package private(set) var aggregates: [String: [AggregateFunction]] = [:]
  /// Binary operators and, under the same name, prefix operators (whose `left` is nil).
  package private(set) var operators: [String: [Operator]] = [:]
  private(set) var casts: [CastKey: CastEntry] = [:]
  /// What checks that a value is one of a domain, and gives it back; by the domain's number.
  package var domains: [UInt32: ScalarFunction] = [:]

  /// All that a name means where a database has functions of it.
  package var defined: (@Sendable (String) -> Overloads?)?

  /// The names of the operators that CREATE OPERATOR has made.
  private(set) var definedSigns: Set<String> = []

  /// Of these very operators and casts.
  private(set) var choices = OperatorChoices()

  package init() {}

  package mutating func add(_ function: ScalarFunction) { scalars[function.name, default: []].append(function) }
  package mutating func add(_ function: SetFunction) { sets[function.name, default: []].append(function) }
  package mutating func add(_ function: AggregateFunction) { aggregates[function.name, default: []].append(function) }
  package mutating func add(_ entry: Operator) {
    operators[entry.name, default: []].append(entry)
    if entry.defined != nil { definedSigns.insert(entry.name) }
    choices = OperatorChoices()
  }
  package mutating func add(_ cast: CastEntry) {
    casts[CastKey(source: cast.source, target: cast.target)] = cast
    choices = OperatorChoices()
  }

  /// Gives the functions behind operators PostgreSQL's names, under which they can be called: `int4pl(1, 2)` is `1 + 2`.
  mutating func nameOperatorFunctions() {
    choices = OperatorChoices()
    var named: [ObjectIdentifier: ScalarFunction] = [:]
    for (name, list) in operators {
      operators[name] = list.map { entry in
        let old = entry.function
        let symbol = name == "!=" ? "<>" : name
        guard let own = OperatorTable.find(symbol, entry.left, entry.right)?.function else { return entry }
        let function =
          named[ObjectIdentifier(old)]
          ?? ScalarFunction(
            own, old.arguments, returns: old.result, old.volatility, strict: old.isStrict, intrinsic: old.intrinsic,
            specialise: old.specialise, symbol: symbol, body: old.body)
        named[ObjectIdentifier(old)] = function
        return Operator(
          name, entry.left, entry.right, function, commutator: entry.commutator, negator: entry.negator)
      }
    }
    for function in named.values {
      scalars[function.name]?.removeAll { $0.arguments == function.arguments }
      add(function)
    }
  }

  package func cast(from source: TypeID, to target: TypeID) -> CastEntry? {
    casts[CastKey(source: source, target: target)]
  }
  package var allCasts: [CastEntry] { Array(casts.values) }

  /// The operator between exactly these types.
  package func exactOperator(_ name: String, _ left: TypeID?, _ right: TypeID) -> Operator? {
    operators[name]?.first { $0.left == left && $0.right == right }
  }

  package func functions(named name: String) -> Overloads {
    if let known = defined?(name) { return known }
    var found = Overloads()
    (found.scalars, found.aggregates, found.sets) = (scalars[name] ?? [], aggregates[name] ?? [], sets[name] ?? [])
    return found
  }

  /// Whether any function, aggregate or set function has the name.
  package func hasFunction(_ name: String) -> Bool { !functions(named: name).isEmpty }
}

/// What a call resolved to.
package enum ResolvedFunction: Sendable {
  case scalar(ScalarFunction)
  case set(SetFunction)
  case aggregate(AggregateFunction)
}

/// A call with its arguments coerced to what the function takes.
package struct ResolvedCall: Sendable {
  package var function: ResolvedFunction
  package var arguments: [TypedExpression]
  package var type: SQLType

  package init(function: ResolvedFunction, arguments: [TypedExpression], type: SQLType) {
    self.function = function
    self.arguments = arguments
    self.type = type
  }
}
