package import Syntax

// Steps of a function that do nothing but compute, as one program of the expressions' instructions.
//
//   s := s + i                     add s, i ─▶ r;  store r ─▶ s
//   a[i] := s                      call what puts s into a, at i (ArrayVariable.swift)
//   WHILE c LOOP … END LOOP        top: unless c go to end;  round;  …;  go to top
//   FOR i IN a .. b LOOP …         begin a, b;  top: store n ─▶ i;  round;  …;  next n, go to top
//
// Variables are parameters that `store` writes. So a round of a loop costs some instructions, and neither a plan nor a count
// of references. An instruction's position is the number of the step that it is of: errors are told from there.

package struct ComputationCompiler {
  private var expressions = ExpressionCompiler()

  private let variableTypes: [SQLType]

  package init(variableTypes: [SQLType]) { self.variableTypes = variableTypes }

  private func reading(_ value: TypedExpression) -> TypedExpression {
    ArrayVariable.readingArrays(value, variableTypes)
  }

  /// What follows belongs to step `number`, counted from 1.
  package mutating func begin(step number: Int) { expressions.step = Int32(truncatingIfNeeded: number) }

  /// The place of the next instruction, for jumps back.
  package var here: Int { expressions.code.count }

  /// Has jumps end here.
  package mutating func land(_ jumps: [Int]) { expressions.patch(jumps) }

  package mutating func jump() -> Int { expressions.emit(Instruction(op: .jump), nil) }
  package mutating func jump(to target: Int) {
    expressions.emit(Instruction(op: .jump, c: UInt32(target)), nil)
  }

  /// Puts a value into the variable of this slot.
  package mutating func store(_ value: TypedExpression, in slot: Int) throws(SQLError) {
    let held = expressions.heldRegisters
    defer { expressions.heldRegisters = held }
    let source = try expressions.value(reading(value))
    expressions.emit(Instruction(op: .store, a: source.raw, b: UInt32(slot)), nil)
  }

  /// Computes an expression for what it does.
  package mutating func perform(_ change: TypedExpression) throws(SQLError) {
    let held = expressions.heldRegisters
    defer { expressions.heldRegisters = held }
    _ = try expressions.value(reading(change))
  }

  /// The jumps that are taken unless the condition is true.
  package mutating func unless(_ condition: TypedExpression) throws(SQLError) -> [Int] {
    try expressions.branch(reading(condition), whenTrue: false)
  }

  /// A round of a loop begins: it can be stopped here.
  package mutating func round() { expressions.emit(Instruction(op: .round), nil) }

  /// Ends the program, which gives `code`.
  package mutating func finish(_ code: Int) {
    expressions.emit(Instruction(op: .finish, a: expressions.constant(.int(Int64(code))).raw), nil)
  }

  // MARK: FOR over integers

  /// A loop that is being made: its number, last number and step stay in registers to its end.
  package struct Count {
    fileprivate var base: UInt16
    fileprivate var isReversed: Bool
    fileprivate var outer: Int
  }

  /// Begins a loop; `invalid` are the jumps that are taken where a bound is null or the step is not above 0, `none` those
  /// where there is no round.
  package mutating func count(
    from first: TypedExpression, to last: TypedExpression, by step: TypedExpression, isReversed: Bool
  ) throws(SQLError) -> (loop: Count, invalid: [Int], none: [Int]) {
    let outer = expressions.heldRegisters
    let base = try expressions.registers(3)
    for (index, bound) in [first, last, step].enumerated() {
      try expressions.value(reading(bound), into: base + UInt16(index))
    }
    let aux: UInt8 = isReversed ? 1 : 0
    let invalid = expressions.emit(Instruction(op: .countCheck, dst: base), nil)
    let none = expressions.emit(Instruction(op: .countBegin, aux: aux, dst: base), nil)
    return (Count(base: base, isReversed: isReversed, outer: outer), [invalid], [none])
  }

  /// The round's number, into the loop's variable.
  package mutating func show(_ loop: Count, in slot: Int) {
    expressions.emit(Instruction(op: .store, a: Operand(.register, Int(loop.base)).raw, b: UInt32(slot)), nil)
  }

  /// Goes on with the next number at `top`, if there is one.
  package mutating func next(_ loop: Count, at top: Int) {
    expressions.emit(
      Instruction(op: .countNext, aux: loop.isReversed ? 1 : 0, dst: loop.base, c: UInt32(top)), nil)
    expressions.heldRegisters = loop.outer
  }

  /// The program; `finish` ended it.
  package func made() -> CompiledExpression { CompiledExpression(expressions, type: .int8, column: nil) }
}
