internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// INSERT, UPDATE, DELETE and MERGE (whose clauses are in ModificationRunner+Merge.swift).
//
// A row to be changed is locked first. If it changed since the snapshot (read committed), its newest version is read in
// its place, and it must still satisfy the whole condition, with the other tables' rows as they were: PostgreSQL's
// EvalPlanQual. At higher levels the lock itself reports the conflict.

/// Runs one INSERT, UPDATE or DELETE.
final class ModificationRunner {
  private enum Kind { case insert, update, delete, merge }
  let planned: PlannedModification
  private let kind: Kind
  /// What each row asks of `BoundInsert.Conflict`, which takes long to copy.
  private let conflict: (updates: Bool, excluded: FrameSlot)?
  private let arbiters: Set<ObjectID>?
  // Unsafe: the statement's runner keeps both.
  private unowned(unsafe) let owningState: ExecutionState
  var state: ExecutionState { unsafe owningState }
  private let source: RowSource
  /// The table that the row at hand is written to: the one that is named, or one that has rows for it.
  private(set) var target: WrittenTable
  private let members: TableMembers?
  var writer: TableWriter { target.writer }
  /// What waits for the end of the statement, whose runner sees to it.
  private let pending: PendingChecks
  let evaluator: EvaluatingSource
  private let named: WrittenTable
  private let returning: [CompiledExpression]
  private let output: ValueBuffer
  let new: ValueBuffer
  let old: ValueBuffer
  private let oldArena = Arena(initialBytes: 512)
  private let values: [CompiledExpression]
  private let updatePlaces: [Int]
  private let updateValues: [CompiledExpression]
  let recheck: CompiledExpression?
  private let conflictCondition: CompiledExpression?
  private let conflictTest: AbridgedTest?
  /// `BoundInsert.Conflict.assumed`.
  private let assumed: [(index: ObjectID, condition: CompiledExpression)]
  private let conflicts: ConflictFinder?
  /// The columns of keys that UPDATE assigns: their values decide how strongly a row is locked.
  private let assignedKeys: [Int]
  @exclusivity(unchecked) var key = ByteBuffer(capacity: 64)
  let base: FrameSlot
  /// Whether other parts of the statement change rows as well.
  private(set) var isPart = false
  /// Whether what the statement reads is what was before it: then writing is done apart.
  private var isViewed = false
  private let hasTriggers: Bool
  private let clauses: MergeClauses?
  /// WITH CHECK OPTION of the views that the statement writes through.
  private let checks: [(view: String, condition: CompiledExpression)]
  let policies: CompiledPolicies?
  private var triggers: TriggerRunner?
  /// Whether the row at hand was locked or removed before what RETURNING tells of it.
  @exclusivity(unchecked) private var hasRemoved = false

  init(_ planned: PlannedModification, _ state: ExecutionState) throws(SQLError) {
    self.planned = planned
    unsafe owningState = state
    isJoined = planned.source.isJoined
    state.takesLocks = true
    let bound = planned.bound
    members = try state.services.members(of: bound.table)
    var hasTriggers = members?.hasTriggers ?? false
    if members == nil { hasTriggers = try state.services.hasTriggers(bound.table) }
    self.hasTriggers = hasTriggers
    if hasTriggers { state.isViewed = true }
    base = bound.base
    source = try SourceBuilder(state).build(planned.source)
    let writer = try state.services.writer(bound.table)
    target = WrittenTable(bound.table, in: bound.table, writer, hasTriggers: hasTriggers)
    named = target
    pending = state.checks
    evaluator = EvaluatingSource(state)
    returning = try compile(bound.returning.map(\.expression))
    output = ValueBuffer(returning.count)
    new = ValueBuffer(bound.table.columns.count)
    assigned = ValueBuffer(bound.table.columns.count)
    old = ValueBuffer(bound.table.columns.count)
    recheck = try bound.recheck.map { (e) throws(SQLError) in try CompiledExpression(e, asCondition: true) }
    var checks: [(view: String, condition: CompiledExpression)] = []
    for check in bound.checks {
      checks.append((check.view, try CompiledExpression(check.condition, asCondition: true)))
    }
    self.checks = checks
    policies = try CompiledPolicies(bound)
    if policies != nil { state.hasPolicies = true }
    // A trigger may change what functions tell of the catalog: nothing is kept then.
    let rows = hasTriggers ? 1 : planned.source.rows
    var update: BoundUpdate?
    var conflict: BoundInsert.Conflict?
    var clauses: MergeClauses?
    switch bound.kind {
    case .insert(let insert):
      kind = .insert
      conflict = insert.conflict
      values = try state.compile(insert.values, rows: rows)
      update = insert.conflict?.update
      conflictCondition = try insert.conflict?.condition.map { (e) throws(SQLError) in
        try CompiledExpression(e, asCondition: true)
      }
    case .update(let given):
      kind = .update
      values = []
      update = given
      conflictCondition = nil
    case .delete:
      kind = .delete
      values = []
      conflictCondition = nil
    case .merge(let merge):
      kind = .merge
      values = []
      conflictCondition = nil
      clauses = try MergeClauses(merge)
      // What its clauses read is what was before it.
      if !state.plan.subqueries.isEmpty { state.isViewed = true }
    }
    self.clauses = clauses
    self.conflict = conflict.map { ($0.update != nil, $0.excluded) }
    arbiters = conflict?.arbiters
    conflictTest = planned.readsRowsLate && members == nil ? try AbridgedTest(conflict?.condition, bound) : nil
    var assumed: [(index: ObjectID, condition: CompiledExpression)] = []
    for (index, condition) in conflict?.assumed ?? [:] {
      assumed.append((index, try CompiledExpression(condition, asCondition: true)))
    }
    self.assumed = assumed
    conflicts = conflict.map(ConflictFinder.init)
    updatePlaces = clauses?.updatePlaces ?? update?.assignments.map(\.place) ?? []
    updateValues = try state.compile(update?.assignments.map(\.value) ?? [], rows: rows)
    let isInsert = kind == .insert
    sourceRow =
      isJoined && !isInsert && !planned.mustMaterialize
      ? InputRow(state.frame, bound.table.columns.map { bound.base + $0.place } + [bound.keySlot]) : nil
    assignedKeys = kind == .update ? bound.table.keyPlaces.filter(updatePlaces.contains) : []
  }

  /// Runs to the end and returns how many rows were inserted, updated or deleted. `row` gets the RETURNING list of each.
  func run(
    _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> Int {
    guard policies != nil else { return unsafe try runAll(row) }
    do throws(SQLError) { return unsafe try runAll(row) } catch { throw error.withoutRows }
  }

  /// - Throws: 42P10 where the parameters of ON CONFLICT's WHERE are no index's constants.
  private func chooseArbiters() throws(SQLError) {
    var arbiters = arbiters
    for (index, condition) in assumed {
      if unsafe try !condition.holds(state.frame, &evaluator.context) { arbiters?.remove(index) }
    }
    if arbiters?.isEmpty == true { throw BoundInsert.Conflict.noArbiter }
    conflicts?.arbiters = arbiters
  }

  private func runAll(
    _ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void
  ) throws(SQLError) -> Int {
    evaluator.refresh()
    if !assumed.isEmpty { try chooseArbiters() }
    isPart = unsafe state.hasModifyingParts
    isViewed = isPart || state.isViewed
    target = named
    named.writer.checks = pending
    _ = writer.takeDelta()
    try beginTriggers()
    defer {
      triggers = nil
      named.triggers = nil
      members?.finish()
      target = named
      visited.removeAll()
      if let rows = postponed.take(), rows.isSmall { spare = rows }
    }
    var count = 0
    // Where opening fails, too: a join reads one side of itself there.
    defer { source.close() }
    try source.open()
    isReading = true
    while try source.next() {
      if planned.mustMaterialize {
        try postpone()
        continue
      }
      sourceRow?.keep()
      if try change() {
        count += 1
        unsafe try give(row)
      }
      sourceRow?.restore()
    }
    isReading = false
    if let found = postponed {
      source.close()
      let reader = KeptReader(found)
      for index in 0..<found.count {
        try state.stop.check()
        try reader.load(index, state.frame, planned.saved)
        if try change() {
          count += 1
          unsafe try give(row)
        }
      }
    }
    if let triggers { for event in events.reversed() { triggers.end(event, &pending.queue) } }
    state.services.rowsChanged(planned.bound.table.storage, by: named.writer.takeDelta())
    members?.finish()
    return count
  }

  /// Keeps the source's row until all are read: the source would meet what is written for it.
  private func postpone() throws(SQLError) {
    if postponed == nil { postponed = state.makeKeptRows(width: planned.saved.count, reusing: spare.take()) }
    try postponed?.append(state.frame, planned.saved)
  }
  private var postponed: KeptRows?
  private var spare: KeptRows?
  private var isReading = false

  /// Runs `body`, which writes. Under a WITH that changes rows all that the statement reads is what was before it
  /// (`StatementRunner`); to write, and to find conflicts, is to see everything.
  @inline(__always)
  func writing<T>(_ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    guard isViewed else { return try body() }
    return unsafe try state.transaction.outsideView(body)
  }

  /// `writing` of one row, during which the target and the transaction stay.
  @inline(__always)
  private func write(_ body: (TableWriter, Transaction) throws(SQLError) -> Void) throws(SQLError) {
    try writing { () throws(SQLError) in
      unsafe try Uncounted(writer).use { (writer) throws(SQLError) in
        unsafe try Uncounted<Transaction>(state.transaction).use { (transaction) throws(SQLError) in
          try body(writer, transaction)
        }
      }
    }
  }

  // MARK: Triggers

  /// What the statement does, for its triggers.
  private var events: [TriggerKind] {
    switch kind {
    case .insert: conflict?.updates == true ? [.insert, .update] : [.insert]
    case .update: [.update]
    case .delete: [.delete]
    case .merge: clauses?.events ?? []
    }
  }

  private func beginTriggers() throws(SQLError) {
    guard hasTriggers, let active = try state.services.triggers(planned.bound.table) else { return }
    let runner = TriggerRunner(active, state.services, updated: updatePlaces)
    triggers = runner
    if members == nil { named.triggers = runner }
    guard active.concernsStatements else { return }
    let shared = state.services.eventsOfActions() ?? pending.queue.sharedEvents()
    for event in events { try writing { () throws(SQLError) in try runner.begin(event, among: shared) } }
  }

  /// Fires BEFORE ROW; false if the row is to be passed over.
  @inline(__always)
  func before(_ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?) throws(SQLError) -> Bool {
    guard let triggers = target.triggers else { return true }
    // They are computed when the functions are done.
    if event == .update, let new { for place in target.generatedPlaces { new[place] = .null } }
    return unsafe try triggers.before(event, old: old, new: new, &evaluator.context)
  }

  @inline(__always)
  func after(_ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?) throws(SQLError) {
    guard let triggers = target.triggers else { return }
    unsafe try triggers.after(event, old: old, new: new, &pending.queue, &evaluator.context)
  }

  // MARK: Tables with members

  /// Finds the table that takes `new`.
  @inline(__always)
  private func chooseMember() throws(SQLError) {
    guard let members else { return }
    target = unsafe try members.taking(new, named.writer, &evaluator.context)
    try members.use(target, updated: updatePlaces, pending)
  }

  /// Finds the table that holds the row under `key`.
  @inline(__always)
  func findMember() throws(SQLError) {
    guard let members else { return }
    target = unsafe try members.holding(key.bytes)
    try members.use(target, updated: updatePlaces, pending)
  }

  /// Reads the row under `key`, which is locked and unchanged, as it is stored, where the statement knows a part of it.
  @inline(__always)
  func loadWhole() throws(SQLError) {
    guard target.needsWholeRows else { return }
    let transaction = unsafe state.transaction!
    let row = unsafe try sqlErrors { () throws(TransactionError) in unsafe try transaction.getLatest(key.bytes.buffer) }
    if let row = unsafe row { try loadOld(unsafe Bytes(row)) }
  }

  /// Functions of triggers may change a new row, but not whose it is.
  private func checkUnmoved(_ row: ValueBuffer) throws(SQLError) {
    guard members != nil, target.triggers != nil, unsafe !(try writer.isWithinPartition(row, &evaluator.context)) else {
      return
    }
    throw SQLError(
      .featureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported",
      detail: "Before the triggers of \"\(target.table.name)\" were executed, the row was to be in that partition.")
  }

  /// Writes `new`, and fires what is to be fired; false if a trigger passes it over.
  func insertNew(_ moment: PolicyTest.Moment = .insert) throws(SQLError) -> Bool {
    try chooseMember()
    let row = target.stored(new, over: false)
    guard try before(.insert, old: nil, new: row) else { return false }
    try checkUnmoved(row)
    try obeyPolicies(moment, row)
    let isRouted = members != nil
    try write { (writer, transaction) throws(SQLError) in
      unsafe try writer.insert(row, isRouted: isRouted, transaction, &evaluator.context)
    }
    try after(.insert, old: nil, new: row)
    target.show(row, in: new)
    if members != nil, moment == .insert { try collect(.insert, old: nil, new: new) }
    return true
  }

  /// Shows a changed row of a member to the named table's triggers, which may read all of them.
  private func collect(_ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?) throws(SQLError) {
    try triggers?.collect(event, old: old, new: new)
  }

  /// `new` belongs into another partition than `old`: that row goes, and this one comes.
  private func move(_ row: ValueBuffer) throws(SQLError) -> Bool {
    guard conflict == nil else {
      throw SQLError(
        .featureNotSupported, "invalid ON UPDATE specification",
        detail: "The result tuple would appear in a different partition than the original tuple.")
    }
    let before = target.storedOld(old)
    guard try self.before(.delete, old: before, new: nil) else { return false }
    let destination = unsafe try members?.taking(new, named.writer, &evaluator.context) ?? target
    try writing { () throws(SQLError) in
      unsafe try writer.delete(
        key.bytes, old: before, moved: (row, destination.writer), state.transaction, &evaluator.context)
    }
    try after(.delete, old: before, new: nil)
    let source = unsafe key.array
    guard try insertNew(.update) else { return false }
    if isPart { _ = claim(writer.lastKey) }
    unsafe source.withUnsafeBytes { unsafe state.transaction.noteMove(from: $0, to: writer.lastKey.buffer) }
    try collect(.update, old: old, new: new)
    show(new, at: base)
    if !returning.isEmpty { state.frame[planned.bound.keySlot] = Value(writer.lastKey) }
    return true
  }

  /// A function that this statement or a trigger of it called may have changed the row that is at hand.
  private func checkUntouched() throws(SQLError) {
    guard state.isViewed else { return }
    let transaction = unsafe state.transaction!
    let lockedRow = lockedRow
    let isSame = try sqlErrors { () throws(TransactionError) in
      guard unsafe transaction.mayHaveWrittenBehindView(key.bytes.buffer) else { return true }
      var before = lockedRow
      if before == nil { before = unsafe try transaction.get(key.bytes.buffer).map { unsafe Array($0) } }
      let now = unsafe try transaction.getLatest(key.bytes.buffer).map { unsafe Array($0) }
      return before == now
    }
    guard isSame else {
      throw SQLError(
        SQLState(rawValue: "27000"),
        "tuple to be \(kind == .delete ? "deleted" : "updated") was already modified by an operation triggered by the current command",
        hint: "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
    }
  }

  /// Under a WITH that changes rows: notes that a row is changed; false if another part has changed it already.
  func claim(_ key: Bytes) -> Bool {
    if unsafe state.touched == nil { unsafe state.touched = KeySet() }
    return unsafe state.touched?.insert(key) ?? false
  }

  private func give(_ row: (UnsafeBufferPointer<Value>) throws(SQLError) -> Void) throws(SQLError) {
    guard !returning.isEmpty else { return }
    let number = unsafe Int64(UInt32(truncatingIfNeeded: state.transaction.id) | 1)
    state.frame[planned.bound.removerSlot] = Value(unsafe hasRemoved ? number : 0)
    unsafe try returning.evaluate(state.frame, &evaluator.context, into: output)
    try unsafe row(output.buffer)
  }

  /// Changes what stands in the frame; false if nothing was to be done.
  private func change() throws(SQLError) -> Bool {
    if pending.isLong {
      // A referenced row that is there may be one that the statement is about to change: in another part, or in the same table.
      let mayDrop = !isPart && (!named.writer.refersToItself || events == [.insert])
      try writing { () throws(SQLError) in
        unsafe try state.services.shorten(pending, mayDrop: mayDrop, state.transaction)
      }
    }
    evaluator.arena.reset()
    switch kind {
    case .insert: return try insert()
    case .update: return try update()
    case .delete: return try delete()
    case .merge: return try merge(clauses!)
    }
  }

  func show(_ row: ValueBuffer, at base: FrameSlot) {
    for place in 0..<row.count { state.frame[base + place] = row[place] }
  }

  // MARK: Views

  /// The row was written: whether it is in the views through which it came.
  @inline(__always)
  private func checkViews() throws(SQLError) {
    if !checks.isEmpty { try checkEachView() }
  }

  private func checkEachView() throws(SQLError) {
    show(new, at: base)
    for check in checks where unsafe !(try check.condition.holds(state.frame, &evaluator.context)) {
      throw SQLError(
        .checkOptionViolation, "new row violates check option for view \"\(check.view)\"",
        detail: unsafe named.writer.failingRow(new, evaluator.context))
    }
  }

  /// Has the triggers of a view do what is to be done with one of its rows; false if they pass it over.
  private func changeInstead(_ event: TriggerKind, old: ValueBuffer?, new: ValueBuffer?) throws(SQLError) -> Bool {
    guard let triggers, unsafe try triggers.instead(event, old: old, new: new, &evaluator.context) else {
      return false
    }
    if let new {
      show(new, at: base)
      try checkViews()
    }
    return true
  }

  // MARK: Insert

  private func insert() throws(SQLError) -> Bool {
    unsafe try values.evaluate(state.frame, &evaluator.context, into: new)
    if planned.bound.isTriggered { return try changeInstead(.insert, old: nil, new: new) }
    guard let conflict else {
      guard try insertNew() else { return false }
      try checkViews()
      if isPart { _ = claim(writer.lastKey) }
      if !returning.isEmpty { showInserted() }
      return true
    }
    try chooseMember()
    let row = target.stored(new, over: false)
    guard try before(.insert, old: nil, new: row) else { return false }
    try checkUnmoved(row)
    try obeyPolicies(.insert, row)
    // A row that breaks its own constraints is an error, whether or not another stands in its way.
    unsafe try writer.check(row, isRouted: members != nil, &evaluator.context)
    target.show(row, in: new)
    let existing = try writing { () throws(SQLError) in
      unsafe try conflicts?.obstacle(row, writer, state, &evaluator.context)
    }
    guard let existing else {
      try writing { () throws(SQLError) in
        unsafe try writer.insert(row, isChecked: true, state.transaction, &evaluator.context)
      }
      try after(.insert, old: nil, new: row)
      if members != nil { try collect(.insert, old: nil, new: new) }
      try checkViews()
      if conflict.updates { visited.insert(writer.lastKey) }
      if isPart { _ = claim(writer.lastKey) }
      showInserted()
      return true
    }
    guard conflict.updates else { return false }
    unsafe key.removeAll()
    unsafe key.append(existing)
    // The row must be one that this statement has not touched: PostgreSQL refuses to change a row twice.
    guard !isChangedAlready else {
      throw SQLError(
        .cardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time",
        hint: "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
    }
    show(new, at: conflict.excluded)
    if unsafe try conflictTest?.refuses(key.bytes, state, &evaluator.context) == true { return false }
    guard let latest = unsafe try state.latestRow(key.bytes, for: planned.bound.keySlot) else {
      throw IndexEntry.damaged()
    }
    if state.isViewed { lockedRow = unsafe Array(latest) }
    try loadOld(unsafe Bytes(latest))
    show(old, at: base)
    state.frame[planned.bound.keySlot] = unsafe Value(key.bytes)
    if let conflictCondition, unsafe !(try conflictCondition.holds(state.frame, &evaluator.context)) { return false }
    try obeyPolicies(.conflict)
    try assign(updatePlaces, updateValues)
    guard try updateLocked() else { return false }
    visited.insert(writer.lastKey)
    if isPart { _ = unsafe claim(key.bytes) }
    unsafe hasRemoved = true
    state.frame[planned.bound.keySlot] = Value(writer.lastKey)
    return true
  }

  private func showInserted() {
    show(new, at: base)
    unsafe hasRemoved = false
    state.frame[planned.bound.keySlot] = Value(writer.lastKey)
  }

  func loadOld(_ row: Bytes) throws(SQLError) {
    oldArena.reset()
    try target.load(oldArena.copy(row), into: old)
  }

  /// `new` becomes `old` with the assignments.
  func assign(_ places: [Int], _ values: [CompiledExpression]) throws(SQLError) {
    try compute(places, values)
    takeAssigned(places)
  }

  /// All values are computed over the old row before any is set.
  @inline(__always)
  private func compute(_ places: [Int], _ values: [CompiledExpression]) throws(SQLError) {
    for (index, place) in places.enumerated() {
      assigned[place] = unsafe try values.value(index, state.frame, &evaluator.context)
    }
  }

  @inline(__always)
  private func takeAssigned(_ places: [Int]) {
    for place in 0..<old.count { new[place] = old[place] }
    for place in places { new[place] = assigned[place] }
  }
  private let assigned: ValueBuffer

  // MARK: Update and delete

  /// Locks the row in the frame and leaves its newest version in `old`; false if it is gone or does not match any more.
  private func lockRow(_ lockStrength: LockStrength) throws(SQLError) -> Bool {
    if planned.bound.isTriggered {
      for place in planned.rowPlaces { old[place] = state.frame[base + place] }
      return true
    }
    unsafe key.removeAll()
    lockedRow = nil
    unsafe key.append(state.frame[planned.bound.keySlot].bytes)
    try findMember()
    let transaction = unsafe state.transaction!
    let outcome = try sqlErrors { () throws(TransactionError) in
      unsafe try transaction.lock(key.bytes.buffer, lockStrength, .wait)
    }
    if outcome == .unchanged {
      guard takeRow() else { return false }
      for place in planned.rowPlaces { old[place] = state.frame[base + place] }
      try loadWhole()
      return true
    }
    guard !isChangedAlready else { return false }
    isReread = true
    return try readAgain(lockStrength) && takeRow()
  }

  /// Whether the row under `key` is yet to be changed: a statement does that once. One that a trigger passes over is not used up.
  @inline(__always)
  private func takeRow() -> Bool {
    guard isPart || isJoined else { return true }
    return target.triggers == nil ? noteChange() : !isChangedAlready
  }

  /// Of the row under `key`; false if it was noted before.
  @discardableResult
  private func noteChange() -> Bool { unsafe (!isPart || claim(key.bytes)) && (!isJoined || visited.insert(key.bytes)) }

  private var isChangedAlready: Bool { unsafe visited.contains(key.bytes) || isClaimed }
  /// Whether a part of the statement has changed the row under `key`.
  var isClaimed: Bool { unsafe isPart && state.touched?.contains(key.bytes) ?? false }

  /// Reads the row under `key`, which has changed, where and as it is now; false if it is gone or does not match any more.
  func readAgain(_ strength: LockStrength) throws(SQLError) -> Bool {
    let transaction = unsafe state.transaction!
    let place = try sqlErrors { () throws(TransactionError) in unsafe try transaction.follow(key.bytes.buffer, strength)
    }
    if case .away = place { return false }
    if case .moved(let now) = place {
      if isReading {
        try postpone()
        return false
      }
      // Who names a partition does not follow a row out of it.
      let storage = now.prefix(KeySpace.prefixLength)
      guard members?.has(storage) ?? storage.elementsEqual(KeySpace.prefix(planned.bound.table.storage)) else {
        return false
      }
      unsafe key.removeAll()
      unsafe key.append(now)
      try findMember()
    }
    guard let latest = unsafe try state.latestRow(key.bytes, for: planned.bound.keySlot) else { return false }
    if state.isViewed { lockedRow = unsafe Array(latest) }
    try loadOld(unsafe Bytes(latest))
    show(old, at: base)
    if case .moved = place { state.frame[planned.bound.keySlot] = unsafe Value(oldArena.copy(key.bytes)) }
    guard let recheck else { return true }
    return unsafe try recheck.holds(state.frame, &evaluator.context)
  }
  /// The rows that it has changed, where one may come again.
  var visited = KeySet()
  /// The row as it was locked, where that is newer than what the statement reads.
  var lockedRow: [UInt8]?
  /// Whether the same row may come more than once.
  private let isJoined: Bool
  /// The target's row as the source has given it: its next partner is tested with that, not with what was written.
  private let sourceRow: InputRow?

  private func update() throws(SQLError) -> Bool {
    if !assignedKeys.isEmpty { return try updateKeys() }
    guard try lockRow(.noKeyUpdate) else { return false }
    try assign(updatePlaces, updateValues)
    if planned.bound.isTriggered { return try changeInstead(.update, old: old, new: new) }
    return try updateLocked()
  }

  /// Object mappers assign every column, mostly what it has. The values come first: to wait for the stronger lock while holding the
  /// weaker one would be a deadlock with whoever refers to the row and goes on to update it.
  private func updateKeys() throws(SQLError) -> Bool {
    if isJoined, visited.contains(state.frame[planned.bound.keySlot].bytes) { return false }
    try compute(updatePlaces, updateValues)
    let isKept = assignedKeys.allSatisfy { assigned[$0].isIdentical(to: state.frame[base + $0]) }
    isReread = false
    guard try lockRow(isKept ? .noKeyUpdate : .update) else { return false }
    if isReread { try compute(updatePlaces, updateValues) }
    takeAssigned(updatePlaces)
    return try updateLocked()
  }
  /// Whether `lockRow` has put a newer row into the frame.
  private var isReread = false

  /// Makes `new` of `old`, whose row is locked.
  func updateLocked() throws(SQLError) -> Bool {
    let (before, row) = (target.storedOld(old), target.stored(new, over: true))
    guard try self.before(.update, old: before, new: row) else { return false }
    try checkUntouched()
    if target.triggers != nil { noteChange() }
    if members != nil, unsafe !(try writer.isWithinPartition(row, &evaluator.context)) {
      target.show(row, in: new)
      guard planned.bound.table.isPartitioned else { throw unsafe writer.outsidePartition(row, evaluator.context) }
      guard try move(row) else { return false }
      try checkViews()
      return true
    }
    try obeyPolicies(.update, row)
    try write { (writer, transaction) throws(SQLError) in
      unsafe try writer.update(
        key.bytes, old: before, new: row, isRouted: members != nil, transaction, &evaluator.context)
    }
    if isPart, unsafe !writer.lastKey.equals(key.bytes) { _ = claim(writer.lastKey) }
    try after(.update, old: before, new: row)
    target.show(row, in: new)
    if members != nil { try collect(.update, old: old, new: new) }
    try checkViews()
    show(new, at: base)
    if !returning.isEmpty { state.frame[planned.bound.keySlot] = Value(writer.lastKey) }
    return true
  }

  private func delete() throws(SQLError) -> Bool {
    guard try lockRow(.update) else { return false }
    if planned.bound.isTriggered { return try changeInstead(.delete, old: old, new: nil) }
    return try deleteLocked()
  }

  /// Deletes `old`, whose row is locked.
  func deleteLocked() throws(SQLError) -> Bool {
    let before = target.storedOld(old)
    guard try self.before(.delete, old: before, new: nil) else { return false }
    try checkUntouched()
    if target.triggers != nil { noteChange() }
    unsafe hasRemoved = true
    try write { (writer, transaction) throws(SQLError) in
      unsafe try writer.delete(key.bytes, old: before, transaction, &evaluator.context)
    }
    try after(.delete, old: before, new: nil)
    if members != nil { try collect(.delete, old: old, new: nil) }
    return true
  }
}
