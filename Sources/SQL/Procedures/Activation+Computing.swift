internal import Platform
internal import Syntax
internal import Values

/// Steps that only compute.
extension Activation {
  func run(_ computing: Computing) throws(SQLError) -> Flow {
    // The query of a loop around it, or a condition, may have changed settings.
    renew()
    let made = made(computing)
    var isCurrent = true
    for part in made.parts {
      let flow: Flow
      switch part {
      case .program(let computation, _) where isCurrent: flow = try run(computation)
      case .program(_, let steps): flow = try runEach(steps)
      case .step(let step):
        flow = try runAlone(step)
        // A function that it called may have changed what names mean.
        isCurrent = made.epoch == epochNumber
      }
      guard case .on = flow else { return flow }
    }
    return .on
  }

  private func runEach(_ steps: [Step]) throws(SQLError) -> Flow {
    for step in steps {
      let flow = try runAlone(step)
      guard case .on = flow else { return flow }
    }
    return .on
  }

  private func made(_ computing: Computing) -> (epoch: Int, parts: [Computing.Part]) {
    let epoch = epochNumber
    for index in computing.made.indices
    where computing.made[index].epoch == epoch && areSame(computing.records, computing.made[index].shapes) {
      return (epoch, computing.made[index].parts)
    }
    var maker = ComputationMaker(self)
    let parts = maker.parts(computing.steps)
    let shapes = computing.records.map { $0 < self.shapes.count ? self.shapes[$0] : nil }
    let made = Computing.Made(epoch: epoch, shapes: shapes, parts: parts)
    if computing.made.count >= 8 { computing.made.removeFirst() }
    computing.made.append(made)
    return (epoch, parts)
  }

  /// The program that all of a loop's steps are while its records keep their columns, if it changes nothing but variables.
  func computation(ofLoop steps: Steps) -> Computation? {
    guard steps.parts.count == 1, case .computing(let computing) = steps.parts[0],
      case let parts = made(computing).parts,
      parts.count == 1, case .program(let computation, _) = parts[0], !computation.callsRoutines
    else { return nil }
    return computation
  }

  /// All of these steps as one program; nil if they are more than that.
  func computation(of steps: [Step]) -> Computation? {
    begin()
    var maker = ComputationMaker(self)
    let parts = maker.parts(steps)
    guard parts.count == 1, case .program(let computation, _) = parts[0] else { return nil }
    return computation
  }

  /// What a function returns whose body this is.
  func value(of computation: Computation, _ routine: Routine) throws(SQLError) -> Value {
    switch try end(of: computation) {
    case .returned?: return values[program.returnSlot ?? 0]
    case .step(let step)?:
      let flow = try session.calling(routine) { () throws(SQLError) in try self.runAlone(step) }
      if case .returned = flow { return result }
    case .leave?, .record?, nil: break
    }
    throw withoutReturn()
  }

  /// Runs a trigger's function whose body this is.
  func run(_ computation: Computation, as routine: Routine) throws(SQLError) {
    switch try end(of: computation) {
    case .record(let record)?: return give(record)
    case .step(let step)?:
      let flow = try session.calling(routine) { () throws(SQLError) in try self.runAlone(step) }
      if case .returned = flow { return }
    case .leave?, .returned?, nil: break
    }
    throw withoutReturn()
  }

  /// RETURN of a trigger's record: NEW of a DELETE and OLD of an INSERT are NULL.
  func give(_ record: Int) { if !isNull(record) { returnedRecord = record } }

  func run(_ computation: Computation) throws(SQLError) -> Flow {
    switch try end(of: computation) {
    case nil: return .on
    case .leave(let isExit, let label)?: return isExit ? .exit(label) : .next(label)
    case .returned?:
      if let slot = program.returnSlot { result = values[slot] }
      return .returned
    case .record(let record)?:
      give(record)
      return .returned
    case .step(let step)?: return try runAlone(step)
    }
  }

  /// Runs a program; how it ended, unless it came to its end.
  private func end(of computation: Computation) throws(SQLError) -> Computation.End? {
    evaluator.arena.reset()
    let end: Value
    do throws(SQLError) {
      end = unsafe try computation.program.evaluate(row: values.pointer, &evaluator.context)
    } catch {
      var told = error
      if let number = error.position, computation.steps.indices.contains(number - 1) {
        location = computation.steps[number - 1].location
      }
      told.position = nil
      throw told
    }
    return end.int == 0 ? nil : computation.ends[Int(end.int) - 1]
  }
}

/// Makes programs of steps, one after the other.
private struct ComputationMaker {
  private struct Loop {
    let label: String?
    let isCount: Bool
    var exits: [Int] = []
    var rounds: [Int] = []
  }
  private let activation: Activation
  private var compiler: ComputationCompiler
  /// The steps that were begun, and those of them that the list itself has.
  private var steps: [Step] = []
  private var whole: [Step] = []
  private var ends: [Computation.End] = []
  private var loops: [Loop] = []
  private var callsRoutines = false

  init(_ activation: Activation) {
    self.activation = activation
    compiler = ComputationCompiler(variableTypes: activation.program.slotTypes)
  }

  /// Why a step has to be run by itself.
  private struct NotComputed: Error {}

  mutating func parts(_ list: [Step]) -> [Computing.Part] {
    var parts: [Computing.Part] = []
    for step in list {
      let before = self
      do {
        try add(step)
        whole.append(step)
      } catch {
        self = before
        close(&parts)
        parts.append(.step(step))
      }
    }
    close(&parts)
    return parts
  }

  private mutating func close(_ parts: inout [Computing.Part]) {
    if !steps.isEmpty {
      compiler.finish(0)
      parts.append(.program(Computation(compiler.made(), steps, ends, callsRoutines: callsRoutines), of: whole))
    }
    self = ComputationMaker(activation)
  }

  // MARK: Steps

  private mutating func add(_ list: Steps) throws {
    for step in list.all { try add(step) }
  }

  private mutating func add(_ step: Step) throws {
    try StackGuard.check()
    steps.append(step)
    let number = steps.count
    compiler.begin(step: number)
    switch step.kind {
    case .nothing: break
    case .block(let block):
      try add(block.initial)
      try add(block.steps)
    case .declare(let variable, let piece):
      let (slot, type) = try place(Step.Target(place: .variable(variable)))
      try compiler.store(piece.map { try value($0, type) } ?? .constant(.null, type), in: slot)
    case .assign(let target, let piece): try assign(target, piece)
    case .branch(let branches, let otherwise):
      var done: [Int] = []
      for branch in branches {
        compiler.begin(step: number)
        let others = try compiler.unless(condition(branch.condition))
        try add(branch.steps)
        done.append(compiler.jump())
        compiler.land(others)
      }
      try add(otherwise)
      compiler.land(done)
    case .choose(let operand, let branches, let otherwise): try choose(operand, branches, otherwise)
    case .forever(let label, let body): try loop(label, while: nil, body)
    case .whilst(let label, let condition, let body): try loop(label, while: condition, body)
    case .numbers(let label, let slot, let from, let to, let by, let isReversed, let body):
      try count(label, slot, from, to, by, isReversed: isReversed, body, step)
    case .leave(let isExit, let label, let condition):
      let others = try condition.map { try compiler.unless(self.condition($0)) } ?? []
      try leave(isExit: isExit, label)
      compiler.land(others)
    case .give(let piece?):
      guard let slot = activation.program.returnSlot, let value = try? value(piece, activation.program.result) else {
        return end(.step(step))
      }
      try compiler.store(value, in: slot)
      end(.returned)
    case .giveRecord(let record) where activation.program.trigger != nil: end(.record(record))
    case .check(let condition, let message): try check(condition, message)
    case .raise(let raise):
      guard let format = raise.plainNotice else { return end(.step(step)) }
      try refuseFolding(raise.arguments)
      let arguments = try raise.arguments.map { try scalar($0) }
      try compiler.perform(
        TypedExpression(
          .call(Activation.telling(raise.raise.level, format, arguments.map(\.type.id)), arguments), .void))
    default: end(.step(step))
    }
  }

  /// What a message or a check calls is not to run before it is reached.
  private func refuseFolding(_ pieces: [Piece?]) throws {
    for case let piece? in pieces where try activation.foldsRoutine(piece) { throw NotComputed() }
  }

  private mutating func check(_ piece: Piece, _ message: Piece?) throws {
    try refuseFolding([piece, message])
    let unchecked = try compiler.unless(TypedExpression(.call(Activation.checkingAsserts, []), .bool))
    let failed = try compiler.unless(condition(piece))
    let held = compiler.jump()
    compiler.land(failed)
    let text = try message.map { try scalar($0) } ?? .constant(.null, .text)
    try compiler.perform(TypedExpression(.call(Activation.failingAssertion(text.type.id), [text]), .void))
    compiler.land(unchecked + [held])
  }

  private mutating func choose(
    _ operand: Step.Operand?, _ branches: [(tests: [Piece], steps: Steps)], _ otherwise: Steps?
  )
    throws
  {
    let number = steps.count
    var moved: (field: Int, to: Int)?
    if let operand {
      let value = try scalar(operand.value)
      try compiler.store(value, in: operand.slot)
      moved = (try activation.setShape(operand.record, ["value"], [value.type]).base, operand.slot)
    }
    var done: [Int] = []
    for branch in branches {
      compiler.begin(step: number)
      let tests = try branch.tests.map { try condition($0) }
      let test = (tests.count == 1 ? tests[0] : TypedExpression(.or(tests), .bool)).rewritten { part in
        guard let moved, case .parameter(moved.field + 1) = part.node else { return part }
        return TypedExpression(.parameter(moved.to + 1), part.type)
      }
      let others = try compiler.unless(test)
      try add(branch.steps)
      done.append(compiler.jump())
      compiler.land(others)
    }
    if let otherwise {
      try add(otherwise)
    } else {
      compiler.begin(step: number)
      let failure = ScalarFunction("case_not_found", [], returns: .void, .volatile) { (_, _) throws(SQLError) in
        throw Step.Operand.notFound
      }
      try compiler.perform(TypedExpression(.call(failure, []), .void))
    }
    compiler.land(done)
  }

  private mutating func end(_ end: Computation.End) {
    ends.append(end)
    compiler.finish(ends.count)
  }

  private mutating func assign(_ target: Step.Target, _ piece: Piece) throws {
    let (slot, type) = try place(target)
    if case .field(let record, _) = target.place {
      try compiler.store(.bool(true), in: activation.shape(record).assignedSlot)
    }
    let array = target.array(slot, type)
    switch target.parts.first {
    case nil:
      let new = try value(piece, type)
      if let addition = array?.addition(giving: new) {
        try compiler.perform(addition)
      } else {
        try compiler.store(new, in: slot)
      }
    case .element(let places)?:
      guard let array else { throw NotComputed() }
      let new = try value(piece, SQLType(array.element, modifier: type.modifier))
      try compiler.perform(array.assignment(of: new, at: places.map { try value($0, .int4) }))
    case .slice?: throw NotComputed()
    case .field(let name)?:
      guard type.domain == 0, let attributes = TypeScope.attributes(type.id),
        let place = attributes.firstIndex(where: { $0.name == name })
      else { throw NotComputed() }
      let types = attributes.map(\.type)
      let change = ScalarFunction("set_field", [type.id, types[place].id], returns: type.id, strict: false) {
        (a, c) throws(SQLError) in try TypeCodec.record(a[0], with: a[1], at: place, types, c.arena)
      }
      let arguments = [TypedExpression(.parameter(slot + 1), type), try value(piece, types[place])]
      try compiler.store(TypedExpression(.call(change, arguments), type), in: slot)
    }
  }

  /// The slot that a target is, or has the element of, and its type.
  private func place(_ target: Step.Target) throws -> (slot: Int, type: SQLType) {
    switch target.place {
    case .variable(let variable):
      guard case .slot(let slot) = variable.place else { throw NotComputed() }
      return (slot, variable.type)
    case .field(let record, let name):
      guard let shape = try? activation.shape(record), let index = shape.names.firstIndex(of: name) else {
        throw NotComputed()
      }
      return (shape.base + index, shape.types[index])
    }
  }

  // MARK: Loops

  private mutating func loop(_ label: String?, while condition: Piece?, _ body: Steps) throws {
    let top = compiler.here
    loops.append(Loop(label: label, isCount: false))
    let out = try condition.map { try compiler.unless(self.condition($0)) } ?? []
    compiler.round()
    try add(body)
    let loop = loops.removeLast()
    compiler.land(loop.rounds)
    compiler.jump(to: top)
    compiler.land(out + loop.exits)
  }

  private mutating func count(
    _ label: String?, _ slot: Int, _ from: Piece, _ to: Piece, _ by: Piece?, isReversed: Bool, _ body: Steps,
    _ step: Step
  ) throws {
    // They are computed once more where one is not right, by whoever tells that.
    let bounds = try [from, to, by].compactMap { $0 }.map { try value($0, .int4) }
    guard bounds.allSatisfy({ $0.volatility != .volatile }) else { throw NotComputed() }
    let one = TypedExpression.constant(.int(1), .int4)
    let (count, invalid, none) = try compiler.count(
      from: bounds[0], to: bounds[1], by: bounds.count > 2 ? bounds[2] : one, isReversed: isReversed)
    loops.append(Loop(label: label, isCount: true))
    let top = compiler.here
    compiler.show(count, in: slot)
    compiler.round()
    try add(body)
    let loop = loops.removeLast()
    compiler.land(loop.rounds)
    compiler.next(count, at: top)
    compiler.land(loop.exits)
    try setFound(true)
    let done = compiler.jump()
    compiler.land(invalid)
    end(.step(step))
    compiler.land(none)
    try setFound(false)
    compiler.land([done])
  }

  private mutating func setFound(_ isFound: Bool) throws {
    guard let slot = activation.program.found else { return }
    try compiler.store(.constant(.bool(isFound), .bool), in: slot)
  }

  private mutating func leave(isExit: Bool, _ label: String?) throws {
    let place = label == nil ? loops.indices.last : loops.lastIndex { $0.label == label }
    // A loop over integers that is left from within had a round.
    if loops[((place ?? -1) + 1)...].contains(where: \.isCount) { try setFound(true) }
    guard let place else { return end(.leave(isExit: isExit, label: label)) }
    let jump = compiler.jump()
    if isExit { loops[place].exits.append(jump) } else { loops[place].rounds.append(jump) }
  }

  // MARK: Expressions

  private mutating func condition(_ piece: Piece) throws -> TypedExpression { try value(piece, .bool) }

  /// The value of a piece of any type but a row's.
  private mutating func scalar(_ piece: Piece) throws -> TypedExpression {
    let value = try value(piece, nil)
    guard !value.type.id.isRecord else { throw NotComputed() }
    return value
  }

  /// The value of a piece, which needs no conversion to `type`.
  private mutating func value(_ piece: Piece, _ type: SQLType?) throws -> TypedExpression {
    guard let value = try activation.expression(piece, as: type), value.type.isPlain(type ?? value.type) else {
      throw NotComputed()
    }
    // What changes the meaning of names is done where that is looked at before the next step.
    let isApart = value.contains { node in
      switch node.node {
      case .call(let function, _), .cast(_, .function(let function)):
        function.volatility == .volatile && function.routine != 0 || function.name == "set_config"
      default: false
      }
    }
    if isApart || activation.needsSnapshot(value) { throw NotComputed() }
    if value.callsUsersFunction { callsRoutines = true }
    return value
  }
}

extension SQLType {
  /// Whether its values are values of `wanted` as they are.
  func isPlain(_ wanted: SQLType) -> Bool {
    id == wanted.id && domain == wanted.domain && (wanted.modifier < 0 || modifier == wanted.modifier)
  }
}
