internal import Platform
internal import Syntax
internal import Values

/// A function in PL/pgSQL whose whole body is one program (see Steps.swift).
///
/// A call is that program over the arguments. It has no statement of its own, so it needs neither a snapshot nor what the
/// session keeps for those; and where it ends with a step that the program does not have (RAISE, a RETURN that needs a
/// statement), that step alone is run as one of a function.
final class ComputedFunction {
  /// Kept here too: the call may change what names mean, and `Callable` is forgotten with that.
  private let program: Program
  private let routine: Routine
  private let computation: Computation
  private let inputs: [Int]
  private let location: Location
  /// Calls that are over, to be used again.
  @safe @exclusivity(unchecked) private var idle: [Activation] = []

  /// Nil where the function is more than that.
  init?(_ program: Program, _ session: SQLSession) {
    guard program.returnSlot != nil, !program.returnsSet, program.descriptor?.kind == .function,
      program.inputSlots.count == program.inputs.count, let whole = program.wholeComputation(session)
    else { return nil }
    self.program = program
    (routine, computation, location) = (whole.routine, whole.computation, whole.location)
    inputs = program.inputSlots
    idle = [whole.activation]
  }

  /// Whether a call gives all arguments: what is left out has to be computed first.
  @inline(__always)
  func takes(_ arguments: Arguments) -> Bool { arguments.count == inputs.count }

  func call(_ arguments: Arguments, into arena: Arena, _ session: SQLSession) throws(SQLError) -> Value {
    try session.checkDepth()
    let activation: Activation
    if let known = idle.popLast() { activation = known } else { activation = try Activation(program, session) }
    activation.enter()
    defer { activation.leave() }
    activation.location = location
    for index in inputs.indices { activation.lend(inputs[index], arguments[index]) }
    do throws(SQLError) {
      let value = try activation.value(of: computation, routine).copied(into: arena)
      activation.finish()
      idle.append(activation)
      return value
    } catch { throw activation.placed(error) }
  }
}

extension Program {
  /// The program that its whole body is, and a first activation to run it; nil where it is more than that.
  func wholeComputation(
    _ session: SQLSession
  ) -> (routine: Routine, computation: Computation, location: Location, activation: Activation)? {
    guard let routine, !routine.changesSettings, case .steps(let steps) = body, steps.all.count == 1,
      case .block(let block) = steps.all[0].kind, block.handlers.isEmpty, let list = block.computable,
      let activation = try? Activation(self, session), let computation = activation.computation(of: list),
      // What such a function calls sees what was written up to then: whoever runs its steps takes care of that.
      !isVolatile || !computation.callsRoutines
    else { return nil }
    return (routine, computation, steps.all[0].location, activation)
  }
}

/// A function as it can be called while names mean what they do.
final class Callable {
  let program: Program
  /// What it is where it only computes.
  let computed: ComputedFunction?

  init(_ program: Program, _ computed: ComputedFunction? = nil) {
    self.program = program
    self.computed = computed
  }
}
