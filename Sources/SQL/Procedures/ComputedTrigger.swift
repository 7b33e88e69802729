internal import Syntax
internal import Values

/// A trigger's function whose whole body is one program, as that of a `ComputedFunction` is.
///
/// A call is that program over the columns of the row. Like that of such a function it has neither a snapshot nor what the
/// session keeps for statements, unless it ends with a step that needs them.
final class ComputedTrigger {
  private let program: Program
  private let routine: Routine
  private let computation: Computation
  private let location: Location
  /// Calls that are over, to be used again.
  @safe @exclusivity(unchecked) private var idle: [Activation] = []

  /// Nil where the function is more than that.
  init?(_ program: Program, _ session: SQLSession) {
    guard program.trigger != nil, let whole = program.wholeComputation(session) else { return nil }
    self.program = program
    (routine, computation, location) = (whole.routine, whole.computation, whole.location)
    idle = [whole.activation]
  }

  /// Calls the function, which may change `new`; false if it passes the row over.
  func fire(
    _ prepared: PreparedTrigger, _ table: TableDescriptor, _ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?,
    into arena: Arena, _ session: SQLSession
  ) throws(SQLError) -> Bool {
    try session.checkDepth()
    let activation: Activation
    if let known = idle.popLast() { activation = known } else { activation = try Activation(program, session) }
    activation.enter()
    defer { activation.leave() }
    activation.location = location
    return try session.inTrigger { () throws(SQLError) in
      do throws(SQLError) {
        try activation.take(prepared, table, event, old: old, new: new)
        try activation.run(computation, as: routine)
        let isKept = try activation.giveRow(table, to: new, arena)
        activation.finish()
        idle.append(activation)
        return isKept
      } catch { throw activation.placed(error) }
    }
  }
}
