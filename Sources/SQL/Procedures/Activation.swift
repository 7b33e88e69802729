internal import Platform
internal import Syntax
internal import Values

/// A call of a function that is under way: the values of its variables, and where it is.
///
/// Variables are the parameters of the function's SQL, so an expression reads them where they lie. What a variable holds
/// beyond a word lies in `VariableMemory`.
final class Activation {
  // Unsafe: the session keeps its programs, and they their idle activations; whoever calls keeps the program meanwhile. A
  // checked reference would be counted at every use.
  private unowned(unsafe) let owningProgram: Program
  private unowned(unsafe) let owningSession: SQLSession
  var program: Program { unsafe owningProgram }
  var session: SQLSession { unsafe owningSession }
  /// `RoutineEpoch.number`.
  var epochNumber: Int { unsafe Uncounted(session).use { $0.epochNumber } }
  @safe @exclusivity(unchecked) private(set) var values: ValueBuffer
  let memory: VariableMemory
  /// What each record looks like now; nil until it is assigned.
  @safe @exclusivity(unchecked) private(set) var shapes: [RecordShape?]
  let evaluator: EvaluatingSource
  private let state: ExecutionState
  private let scratch = ValueBuffer(1)
  /// A loop asks for the same in each round.
  private var lastCast: (from: SQLType, to: SQLType, cast: CompiledExpression)?
  var lastFields: (epoch: Int, of: TypeID, types: [SQLType])?

  // Unsafe: the call that was the innermost before this one outlasts it.
  @exclusivity(unchecked) private unowned(unsafe) var caller: Activation?
  // Unsafe: the program has its places.
  @exclusivity(unchecked) private unowned(unsafe) var place = Location.entry
  /// Where it is, for the context of errors.
  var location: Location {
    get { unsafe place }
    set { unsafe place = newValue }
  }
  /// The errors that handlers around are about.
  @safe @exclusivity(unchecked) var handled: [SQLError] = []
  @safe @exclusivity(unchecked) var rowCount: Int64 = 0
  /// What RETURN gave, and the arena that holds it.
  @safe @exclusivity(unchecked) var result = Value.null
  let resultArena = Arena(initialBytes: 64)
  /// The record that RETURN gave.
  @safe @exclusivity(unchecked) var returned: RecordFields?
  /// The record variable that a trigger's RETURN named: its fields are still there.
  @safe @exclusivity(unchecked) var returnedRecord: Int?
  /// The rows of a function that returns a set.
  @safe @exclusivity(unchecked) var rows: KeptRows?

  init(_ program: Program, _ session: SQLSession) throws(SQLError) {
    unsafe owningProgram = program
    unsafe owningSession = session
    values = ValueBuffer(program.slotTypes.count)
    memory = VariableMemory(count: program.slotTypes.count)
    shapes = program.records.map { $0.fixed?.missable }
    state = try ExecutionState(try session.emptyPlan(), services: session)
    evaluator = EvaluatingSource(state)
    lendVariables()
  }

  private func lendVariables() {
    unsafe evaluator.context.setParameters(values.pointer, count: values.count)
    unsafe evaluator.context.variables = Uncounted(memory)
  }

  /// Makes ready for a call.
  func begin() {
    if !state.isBegun(session) {
      state.begin(session, [])
      evaluator.refresh()
    }
    if values.count < program.slotTypes.count { grow() }
    setFound(false)
  }

  /// Makes it the session's innermost call, until `leave`.
  @inline(__always)
  func enter() {
    begin()
    unsafe Uncounted(session).use { session in
      unsafe caller = session.routines.innermost
      unsafe session.routines.innermost = self
    }
  }

  /// Before anything else is evaluated: by then it may be among its program's idle ones.
  @inline(__always)
  func leave() {
    unsafe Uncounted(session).use { unsafe $0.routines.innermost = caller }
    unsafe Uncounted(memory).use { $0.endCall() }
  }

  /// That of bytes which this call or one of its callers holds. The outermost one's is the longest.
  ///
  /// - Parameter callers: how many are asked at most, so that a deep recursion does not pay for its depth.
  func tenure(of bytes: Bytes, callers: Int = 8) -> Tenure? {
    let outer = unsafe callers > 0 ? caller?.tenure(of: bytes, callers: callers - 1) : nil
    return outer ?? memory.tenure(of: bytes)
  }

  /// After a step that may have begun another transaction, or changed how values are read and printed.
  func renew() {
    guard !state.isBegun(session), session.transaction != nil else { return }
    state.begin(session, [])
    evaluator.refresh()
  }

  /// Forgets everything: the next call begins with nulls.
  func finish() {
    for slot in 0..<values.count { values[slot] = .null }
    memory.reset()
    for index in shapes.indices where program.records[index].fixed == nil { shapes[index] = nil }
    evaluator.arena.reset()
    resultArena.reset()
    (result, rowCount) = (.null, 0)
    (returned, returnedRecord, rows) = (nil, nil, nil)
    if !handled.isEmpty { handled = [] }
  }

  private func grow() {
    let wider = ValueBuffer(program.slotTypes.count * 2)
    for slot in 0..<values.count { wider[slot] = values[slot] }
    values = wider
    memory.grow(to: wider.count)
    lendVariables()
  }

  // MARK: Variables

  func store(_ slot: Int, _ value: Value) { values[slot] = memory.kept(value, in: slot) }

  /// Before a variable is read otherwise than by an expression: see `ArrayVariable`.
  func closeArray(_ slot: Int) throws(SQLError) { try memory.close(&values[slot], in: slot) }

  /// A value whose bytes, if it has any, stay as they are until the call is left: an argument, or a column of a trigger's row.
  @inline(__always)
  func lend(_ slot: Int, _ value: Value) {
    values[slot] = value
    unsafe Uncounted(memory).use { $0.noteLent(value) }
  }

  /// Gives a record its columns; the values are null or what they were.
  func setShape(_ record: Int, _ names: [String], _ types: [SQLType], of type: SQLType = .record) throws(SQLError)
    -> RecordShape
  {
    let shape = try program.shape(record, names, types, of: type)
    if values.count < program.slotTypes.count { grow() }
    while shapes.count <= record { shapes.append(program.records[shapes.count].fixed) }
    shapes[record] = shape
    return shape
  }

  /// Says whether a trigger has this row; gives the first of its slots.
  func setRow(_ record: Int, isThere: Bool) throws(SQLError) -> Int {
    let shape = try self.shape(record)
    if shape.isMissable == isThere { shapes[record] = isThere ? program.records[record].fixed : shape.missable }
    return shape.base
  }

  private func setNull(_ record: Int) {
    guard let shape = shapes[record] else { return }
    for slot in shape.base...shape.assignedSlot { values[slot] = .null }
    shapes[record] = shape.missable
  }

  func isNull(_ record: Int) -> Bool {
    guard record < shapes.count, let shape = shapes[record] else { return true }
    return shape.isMissable && values[shape.assignedSlot].isNull
  }

  func shape(_ record: Int) throws(SQLError) -> RecordShape {
    if record < shapes.count, let shape = shapes[record] { return shape }
    throw notAssigned(program.records[record].name)
  }

  func notAssigned(_ name: String) -> SQLError {
    SQLError(
      .objectNotInState, "record \"\(name)\" is not assigned yet",
      detail: "The tuple structure of a not-yet-assigned record is indeterminate.")
  }

  /// `value` as one of type `to`: by assignment's casts, else through its text.
  func convert(_ value: Value, _ from: SQLType, _ to: SQLType) throws(SQLError) -> Value {
    if to.domain == from.domain || to.domain == 0,
      value.isNull || (from.id == to.id && (to.modifier < 0 || from.modifier == to.modifier))
    {
      return value
    }
    if to.id.isComposite, from.id.isRecord, from.id != to.id, !value.isNull {
      let fields = try row(value, from)
      return try composite(fields.values, fields.types, to)
    }
    let cast = try cast(from, to)
    scratch[0] = value
    return unsafe try cast.evaluate(row: scratch.pointer, &evaluator.context)
  }

  private func cast(_ from: SQLType, _ to: SQLType) throws(SQLError) -> CompiledExpression {
    if let lastCast, lastCast.from == from, lastCast.to == to { return lastCast.cast }
    let cast = try session.cast(from, to)
    if !from.needsCatalog, !to.needsCatalog { lastCast = (from, to, cast) }
    return cast
  }

  private func checkNull(_ variable: Variable, _ value: Value) throws(SQLError) {
    guard variable.isNotNull, value.isNull else { return }
    throw SQLError(
      SQLState(rawValue: "22004"),
      "null value cannot be assigned to variable \"\(variable.name)\" declared NOT NULL")
  }

  func assign(_ target: Step.Target, _ value: Value, _ type: SQLType) throws(SQLError) {
    let slot: Int
    let wanted: SQLType
    switch target.place {
    case .variable(let variable):
      guard case .slot(let own) = variable.place else {
        guard case .record(let record) = variable.place else { return }
        if !value.isNull, type.id.isRecord { return try assign(record, row(value, type)) }
        guard value.isNull else {
          throw SQLError(
            .datatypeMismatch, "cannot assign non-composite value to a record variable")
        }
        return setNull(record)
      }
      if target.parts.isEmpty { try checkNull(variable, value) }
      (slot, wanted) = (own, variable.type)
    case .field(let record, let name):
      let shape = try self.shape(record)
      guard let index = shape.names.firstIndex(of: name) else {
        throw SQLError(.undefinedColumn, "record \"\(program.records[record].name)\" has no field \"\(name)\"")
      }
      lend(shape.assignedSlot, Value(true))
      (slot, wanted) = (shape.base + index, shape.types[index])
    }
    guard let part = target.parts.first else { return store(slot, try convert(value, type, wanted)) }
    if case .element(let subscripts) = part, let array = target.array(slot, wanted) {
      return try put(value, type, at: subscripts, in: array, wanted, target)
    }
    try closeArray(slot)
    store(slot, try put(value, type, at: target.parts[...], in: values[slot], wanted, target))
  }

  /// Puts a row into a record, or its columns into variables one after the other. No row: nulls.
  func assignRow(
    _ targets: [Step.Target], _ row: UnsafeBufferPointer<Value>?, _ names: [String], _ types: [SQLType]
  ) throws(SQLError) {
    if targets.count == 1, case .variable(let variable) = targets[0].place, targets[0].parts.isEmpty {
      if case .record(let record) = variable.place { return unsafe try assignRecord(record, row, names, types) }
      if case .slot(let slot) = variable.place, variable.type.id.isComposite {
        if let row = unsafe row, let first = row.baseAddress, try isRow(types, of: variable.type) {
          return store(
            slot, try TypeCodec.makeRecord(unsafe Arguments(first, count: types.count), types, evaluator.arena))
        }
        return store(slot, try composite(unsafe row.map { unsafe Array($0) } ?? [], types, variable.type))
      }
    }
    for (index, target) in targets.enumerated() {
      let value = unsafe index < types.count ? row?[index] ?? .null : .null
      try assign(target, value, index < types.count ? types[index] : .unknown)
    }
  }

  func assign(_ record: Int, _ row: RecordFields) throws(SQLError) {
    unsafe try row.values.withUnsafeBufferPointerThrowing { (values) throws(SQLError) in
      unsafe try assignRecord(record, values, row.names, row.types, of: row.type)
    }
    if row.isNull { setNull(record) }
  }

  private func assignRecord(
    _ record: Int, _ row: UnsafeBufferPointer<Value>?, _ names: [String], _ types: [SQLType], of type: SQLType = .record
  ) throws(SQLError) {
    let shape = try setShape(record, names, types, of: type)
    if let first = unsafe row?.baseAddress, types == shape.types {
      return store(unsafe Arguments(first, count: types.count), in: shape)
    }
    for index in shape.types.indices {
      let value = unsafe index < types.count ? row?[index] ?? .null : .null
      store(shape.base + index, index < types.count ? try convert(value, types[index], shape.types[index]) : .null)
    }
  }

  /// A row whose columns have the types of the record's.
  func store(_ row: Arguments, in shape: RecordShape) {
    precondition(row.count == shape.types.count && shape.assignedSlot < values.count)
    unsafe memory.keep(row, in: shape.assignedSlot, as: values.base + shape.base)
  }

  /// The values of a record now; nil where it is NULL.
  func fields(_ record: Int) -> RecordFields? {
    guard !isNull(record), let shape = shapes[record] else { return nil }
    return RecordFields(
      values: shape.types.indices.map { values[shape.base + $0] }, names: shape.names, types: shape.types)
  }

  // MARK: Errors

  /// The error with the place in this function; positions are of texts that the client does not know.
  func placed(_ error: SQLError) -> SQLError {
    var placed = error
    placed.position = nil
    if placed.context.count < 100 {
      placed.context.append(
        program.descriptor?.language == "sql"
          ? "SQL function \"\(program.descriptor?.name ?? "")\" \(location.phrase)"
          : "PL/pgSQL function \(program.title) line \(location.line) at \(location.phrase)")
    }
    return placed
  }
}
