package import Syntax

// The entries of the function registry: scalar functions, set-returning functions, aggregates, operators.
// Entries are immutable objects; a plan refers to them directly.

/// pg_proc.provolatile, from the strictest promise down.
package enum Volatility: UInt8, Comparable, Sendable {
  case immutable, stable, volatile
  package static func < (a: Volatility, b: Volatility) -> Bool { a.rawValue < b.rawValue }
}

/// What a scalar function's code looks like: no captured state, results in `context.arena`.
package typealias ScalarImplementation =
  @Sendable (_ arguments: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Value

/// A scalar function (or the function behind an operator or a cast).
package final class ScalarFunction: Sendable {
  package let name: String
  package let arguments: [TypeID]
  /// The element type of a variadic last argument (`"any"` takes any types); `arguments` then does not name it.
  package let variadic: TypeID?
  package let result: TypeID
  package let volatility: Volatility
  /// A strict function is null when an argument is, and is not called then.
  package let isStrict: Bool
  /// How many trailing arguments may be left out, and what they are then.
  package let defaults: [Datum]
  package let body: ScalarImplementation
  /// The operator that it stands behind.
  package let symbol: String?
  /// For calls that the compiler turns into an instruction of their own.
  package let intrinsic: Intrinsic?
  /// Makes the function for the actual types of a call, for polymorphic functions whose code depends on them.
  package let specialise: (@Sendable ([SQLType]) throws(SQLError) -> ScalarFunction)?
  /// pg_proc.oid of a function that is in the catalog; 0 for those that are built in.
  package let routine: UInt32
  /// What the function is, where that is nothing but an expression over its arguments ($1, $2, …): compiled in its place.
  package let inlined: TypedExpression?

  package init(
    _ name: String, _ arguments: [TypeID], variadic: TypeID? = nil, returns result: TypeID,
    _ volatility: Volatility = .immutable, strict: Bool = true, defaults: [Datum] = [], intrinsic: Intrinsic? = nil,
    specialise: (@Sendable ([SQLType]) throws(SQLError) -> ScalarFunction)? = nil, symbol: String? = nil,
    routine: UInt32 = 0, inlined: TypedExpression? = nil, body: @escaping ScalarImplementation
  ) {
    self.inlined = inlined
    self.specialise = specialise
    self.routine = routine
    self.symbol = symbol
    self.name = name
    self.arguments = arguments
    self.variadic = variadic
    self.result = result
    self.volatility = volatility
    isStrict = strict
    self.defaults = defaults
    self.intrinsic = intrinsic
    self.body = body
  }

  /// The same function as an expression, whose volatility counts instead of what was promised.
  package func inlining(_ expression: TypedExpression) -> ScalarFunction {
    ScalarFunction(
      name, arguments, variadic: variadic, returns: result, expression.volatility, strict: isStrict,
      defaults: defaults, symbol: symbol, routine: routine, inlined: expression, body: body)
  }
}

/// What the compiler of expressions knows by itself. Comparisons are over two values of one physical kind.
package enum Intrinsic: Sendable, Hashable {
  package enum Comparison: UInt8, Sendable { case equal, notEqual, less, lessOrEqual, greater, greaterOrEqual }
  package enum Operand: UInt8, Sendable, CaseIterable { case int, double, text, bool, numeric }
  package enum Arithmetic: UInt8, Sendable { case add, subtract, multiply, divide, remainder }
  package enum Width: UInt8, Sendable { case int16, int32, int64, double, numeric }
  case compare(Comparison, Operand)
  case arithmetic(Arithmetic, Width)
  case like(caseInsensitive: Bool, negated: Bool)
}

/// A function that returns rows: generate_series, unnest, regexp_matches, ….
package final class SetFunction: Sendable {
  package let name: String
  package let arguments: [TypeID]
  package let variadic: TypeID?
  /// The columns of a row; one column named as the function for most.
  package let columns: [(name: String, type: TypeID)]
  package let volatility: Volatility
  package let isStrict: Bool
  /// Whether its one column keeps its name where the call has an alias.
  package let isNamed: Bool
  /// The composite type whose fields the columns are, if there is one.
  package let rowType: TypeID?
  /// Whether a row is a value of its own kind, and not that of its one column.
  package var givesRows: Bool { columns.count != 1 || rowType != nil }
  /// As `ScalarFunction.specialise`.
  package let specialise: (@Sendable ([SQLType]) throws(SQLError) -> SetFunction)?
  /// As `ScalarFunction.routine`.
  package let routine: UInt32
  /// Starts a call. The iterator copies what it needs of its arguments.
  package let begin: @Sendable (Arguments, inout EvaluationContext) throws(SQLError) -> any SetIterator

  package init(
    _ name: String, _ arguments: [TypeID], variadic: TypeID? = nil, columns: [(name: String, type: TypeID)],
    _ volatility: Volatility = .immutable, strict: Bool = true, named: Bool = false, rowType: TypeID? = nil,
    specialise: (@Sendable ([SQLType]) throws(SQLError) -> SetFunction)? = nil, routine: UInt32 = 0,
    _ begin: @escaping @Sendable (Arguments, inout EvaluationContext) throws(SQLError) -> any SetIterator
  ) {
    self.name = name
    self.arguments = arguments
    self.variadic = variadic
    self.columns = columns
    self.volatility = volatility
    isStrict = strict
    isNamed = named
    self.rowType = rowType
    self.begin = begin
    self.specialise = specialise
    self.routine = routine
  }
}

/// The rows of one call of a set-returning function, one at a time.
package protocol SetIterator: AnyObject {
  /// Writes the next row (as many values as the function has columns); false at the end.
  /// The values live in `context.arena`, or as long as the iterator.
  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool
}

/// An aggregate: a state machine over memory that the executor gives it.
///
/// The state is `stateSize` bytes aligned to 16, zeroed before `initialize`. A state that grows takes memory from
/// `context.stateArena`. There is nothing to destroy: the executor drops the arena.
@safe package final class AggregateFunction: Sendable {
  package typealias State = UnsafeMutableRawPointer
  package let name: String
  package let arguments: [TypeID]
  package let variadic: TypeID?
  package let result: TypeID
  package let stateSize: Int
  /// A strict aggregate is not given rows in which an argument is null (nearly all; not count(*), array_agg).
  package let isStrict: Bool
  package let initialize: @Sendable (State) -> Void
  package let accumulate: @Sendable (State, Arguments, inout EvaluationContext) throws(SQLError) -> Void
  /// Adds the second state to the first; nil where order matters.
  package let combine: (@Sendable (State, State, inout EvaluationContext) throws(SQLError) -> Void)?
  /// The result; the state stays valid (windows ask again and again).
  package let finish: @Sendable (State, inout EvaluationContext) throws(SQLError) -> Value
  /// For those which planner or executor treat specially.
  package let kind: Kind
  package enum Kind: Sendable {
    case countAll, minimum, maximum, other
    /// The state is an `OrderedSetState`.
    case orderedSet
    /// Variances and regressions: all of the same arguments have the same state.
    case moments
  }
  /// What the executor may do itself with the state, instead of calling `accumulate` with one argument.
  package let shape: Shape
  package enum Shape: Sendable {
    case other
    /// The state is an Int64: one more.
    case count
    /// The state is an `IntegerSum`.
    case integerSum
    /// The state is a `NumericSum`.
    case numericSum
    /// The state is a `DoubleSum` of double precision.
    case doubleSum
    /// The state is a `HeldValue`, of values that are integers or doubles inside.
    case extreme(ValueOrder, wanted: Int)
  }
  /// As `ScalarFunction.specialise`.
  package let specialise: (@Sendable ([SQLType]) throws(SQLError) -> AggregateFunction)?
  /// As `ScalarFunction.routine`.
  package let routine: UInt32

  package convenience init(
    _ name: String, _ arguments: [TypeID], variadic: TypeID? = nil, returns result: TypeID, stateSize: Int,
    strict: Bool = true, kind: Kind = .other,
    specialise: (@Sendable ([SQLType]) throws(SQLError) -> AggregateFunction)? = nil, routine: UInt32 = 0,
    initialize: @escaping @Sendable (State) -> Void = { _ in },
    accumulate: @escaping @Sendable (State, Arguments, inout EvaluationContext) throws(SQLError) -> Void,
    combine: (@Sendable (State, State, inout EvaluationContext) throws(SQLError) -> Void)? = nil,
    finish: @escaping @Sendable (State, inout EvaluationContext) throws(SQLError) -> Value
  ) {
    unsafe self.init(
      name, arguments, variadic: variadic, returns: result, stateSize: stateSize, strict: strict, kind: kind,
      shape: .other, specialise: specialise, routine: routine, initialize: initialize, accumulate: accumulate,
      combine: combine, finish: finish)
  }

  init(
    _ name: String, _ arguments: [TypeID], variadic: TypeID?, returns result: TypeID, stateSize: Int, strict: Bool,
    kind: Kind, shape: Shape,
    specialise: (@Sendable ([SQLType]) throws(SQLError) -> AggregateFunction)? = nil, routine: UInt32 = 0,
    initialize: @escaping @Sendable (State) -> Void,
    accumulate: @escaping @Sendable (State, Arguments, inout EvaluationContext) throws(SQLError) -> Void,
    combine: (@Sendable (State, State, inout EvaluationContext) throws(SQLError) -> Void)?,
    finish: @escaping @Sendable (State, inout EvaluationContext) throws(SQLError) -> Value
  ) {
    self.shape = shape
    self.routine = routine
    self.name = name
    self.arguments = arguments
    self.variadic = variadic
    self.result = result
    self.stateSize = stateSize
    isStrict = strict
    self.kind = kind
    self.specialise = specialise
    unsafe self.initialize = initialize
    unsafe self.accumulate = accumulate
    unsafe self.combine = combine
    unsafe self.finish = finish
  }
}

extension AggregateFunction {
  /// - Parameter finish: is given the array of all values; null without any.
  package static func gathering(
    _ name: String, _ element: TypeID, _ result: TypeID, routine: UInt32 = 0,
    finish: @escaping @Sendable (Value, inout EvaluationContext) throws(SQLError) -> Value
  ) -> AggregateFunction {
    typed(
      name, [element], result, strict: false, start: GrowingValues(), routine: routine,
      { (s, a, c) throws(SQLError) in try s.append(a[0].copied(into: c.stateArena), c.stateArena) },
      finish: { (s, c) throws(SQLError) in
        try finish(s.count == 0 ? .null : try ArrayBuilder.make(s.values, element: element, c.arena), &c)
      })
  }

  /// An aggregate from outside of this module: its state is one value.
  package static func folding<S: BitwiseCopyable & Sendable>(
    _ name: String, _ arguments: [TypeID], _ result: TypeID, strict: Bool, start: S, routine: UInt32,
    _ accumulate: @escaping @Sendable (inout S, Arguments, inout EvaluationContext) throws(SQLError) -> Void,
    finish: @escaping @Sendable (S, inout EvaluationContext) throws(SQLError) -> Value
  ) -> AggregateFunction {
    typed(name, arguments, result, strict: strict, start: start, routine: routine, accumulate, finish: finish)
  }
}

/// An operator: a name, its operand types (nil left for a prefix operator) and its function.
package final class Operator: Sendable {
  package let name: String
  package let left: TypeID?
  package let right: TypeID
  package let function: ScalarFunction
  /// The operator that means the same with the operands exchanged, and the one that means the opposite.
  package let commutator: String?
  package let negator: String?
  /// pg_operator.oid and the schema of one that CREATE OPERATOR has made.
  let defined: (id: ObjectID, schema: String)?

  package init(
    _ name: String, _ left: TypeID?, _ right: TypeID, _ function: ScalarFunction, commutator: String? = nil,
    negator: String? = nil, defined: (id: ObjectID, schema: String)? = nil
  ) {
    self.name = name
    self.left = left
    self.right = right
    self.function = function
    self.commutator = commutator
    self.negator = negator
    self.defined = defined
  }
}
