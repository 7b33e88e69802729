internal import Syntax
internal import Transactions
internal import Values

// MERGE. The clauses are tried over what the statement read; what is chosen is done with the row as it is:
//
//   row found ─ first clause that holds ─ lock ─▶ unchanged: do it
//      ▲                                   └────▶ changed: read it again ─ still matched ─▶ all clauses anew
//      │                                                                 └ no longer ─────▶ WHEN NOT MATCHED
//
// A row is changed once: a second row of the source that would change it is an error. Doing nothing is no change.

/// The clauses of a MERGE, ready to run.
struct MergeClauses {
  struct Clause {
    let isMatched: Bool
    let condition: CompiledExpression?
    let action: Action
  }
  enum Action {
    case nothing
    case delete
    case update([Int], [CompiledExpression])
    case insert([CompiledExpression])
  }
  let all: [Clause]
  /// The columns that any clause sets, by place.
  let updatePlaces: [Int]
  /// What the statement may do, for its triggers.
  let events: [TriggerKind]

  init(_ merge: BoundMerge) throws(SQLError) {
    var all: [Clause] = []
    var places: Set<Int> = []
    var events: Set<UInt8> = []
    for clause in merge.clauses {
      let action: Action
      switch clause.action {
      case .nothing: action = .nothing
      case .delete:
        action = .delete
        events.insert(TriggerKind.delete.rawValue)
      case .update(let update):
        let own = update.assignments.map(\.place)
        action = .update(own, try compile(update.assignments.map(\.value)))
        places.formUnion(own)
        events.insert(TriggerKind.update.rawValue)
      case .insert(let values):
        action = .insert(try compile(values))
        events.insert(TriggerKind.insert.rawValue)
      }
      let condition = try clause.condition.map { (e) throws(SQLError) in try CompiledExpression(e, asCondition: true) }
      all.append(Clause(isMatched: clause.isMatched, condition: condition, action: action))
    }
    self.all = all
    updatePlaces = places.sorted()
    self.events = [TriggerKind.insert, .update, .delete].filter { events.contains($0.rawValue) }
  }
}

extension ModificationRunner {
  /// Does what the clauses say for the row of the source in the frame; false if that is nothing.
  func merge(_ clauses: MergeClauses) throws(SQLError) -> Bool {
    if !state.frame[planned.bound.keySlot].isNull, let isDone = try mergeMatched(clauses) { return isDone }
    guard case .insert(let values)? = try clause(of: clauses, isMatched: false) else { return false }
    unsafe try values.evaluate(state.frame, &evaluator.context, into: new)
    guard try insertNew() else { return false }
    if isPart { _ = claim(writer.lastKey) }
    return true
  }

  private func clause(of clauses: MergeClauses, isMatched: Bool) throws(SQLError) -> MergeClauses.Action? {
    for clause in clauses.all where clause.isMatched == isMatched {
      guard let condition = clause.condition else { return clause.action }
      if unsafe try condition.holds(state.frame, &evaluator.context) { return clause.action }
    }
    return nil
  }

  /// Nil if the row is no partner any more.
  private func mergeMatched(_ clauses: MergeClauses) throws(SQLError) -> Bool? {
    unsafe key.removeAll()
    unsafe key.append(state.frame[planned.bound.keySlot].bytes)
    lockedRow = nil
    try findMember()
    for place in planned.rowPlaces { old[place] = state.frame[base + place] }
    var isLocked = false
    // Another transaction may move the row.
    let matched = unsafe evaluator.arena.copy(key.bytes)
    while true {
      let strength: LockStrength
      let action = try clause(of: clauses, isMatched: true)
      switch action {
      case nil, .nothing?, .insert?: return false
      case .delete?: strength = .update
      case .update?: strength = .noKeyUpdate
      }
      if !isLocked {
        guard !visited.contains(matched) else {
          throw SQLError(
            .cardinalityViolation, "MERGE command cannot affect row a second time",
            hint: "Ensure that not more than one source row matches any one target row.")
        }
        let transaction = unsafe state.transaction!
        let outcome = try sqlErrors { () throws(TransactionError) in
          unsafe try transaction.lock(key.bytes.buffer, strength, .wait)
        }
        if outcome != .unchanged {
          isLocked = true
          guard try readAgain(strength) else { return nil }
          continue
        }
        if planned.readsRowsLate { try loadMatched() } else { try loadWhole() }
      }
      guard !isClaimed, try change(by: action) else { return false }
      visited.insert(matched)
      if isPart { _ = unsafe claim(key.bytes) }
      return true
    }
  }

  /// Reads all of the row under `key`, which is locked and unchanged, as the source has seen it.
  private func loadMatched() throws(SQLError) {
    let transaction = unsafe state.transaction!
    let row = unsafe try sqlErrors { () throws(TransactionError) in unsafe try transaction.get(key.bytes.buffer) }
    guard let row = unsafe row else { throw IndexEntry.damaged() }
    try loadOld(unsafe Bytes(row))
    show(old, at: base)
  }

  /// Updates or deletes the row that is locked; false if a trigger passes it over.
  private func change(by action: MergeClauses.Action?) throws(SQLError) -> Bool {
    guard case .update(let places, let values)? = action else {
      try obeyPolicies(.mergeDelete)
      return try deleteLocked()
    }
    try obeyPolicies(.mergeUpdate)
    try assign(places, values)
    return try updateLocked()
  }
}
