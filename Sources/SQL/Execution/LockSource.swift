internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

/// FOR UPDATE and its kin.
final class LockSource: EvaluatingSource {
  private let node: LockNode
  private let input: RowSource
  /// One for each of `node.rechecks`.
  private let rechecks: [CompiledExpression]
  /// What stood in the frame before a changed row was put there: a join below goes on with it.
  private var replaced: [(slot: FrameSlot, value: Value)] = []
  /// For each target, how its rows are read by where they lie.
  private let shapes: [[UInt32: RowShape]]
  private var key = ByteBuffer(capacity: 64)

  init(_ state: ExecutionState, _ node: LockNode, _ input: RowSource) throws(SQLError) {
    self.node = node
    self.input = input
    rechecks = try node.rechecks.map { (step) throws(SQLError) in
      if case .compute(_, let value) = step { return try CompiledExpression(value) }
      return try CompiledExpression(step.expression, asCondition: true)
    }
    var shapes: [[UInt32: RowShape]] = []
    for target in node.targets { shapes.append(try state.services.shapes(of: target.table)) }
    self.shapes = shapes
    state.takesLocks = true
    super.init(state)
  }
  override func open() throws(SQLError) {
    refresh()
    replaced.removeAll()
    try input.open()
  }

  override func next() throws(SQLError) -> Bool {
    // Locks take room as writes do.
    try sqlErrors { () throws(TransactionError) in unsafe try state.transaction.makeRoom() }
    rows: while try nextInput() {
      arena.reset()
      var isChanged = false
      for (place, target) in node.targets.enumerated() {
        let value = frame[target.keySlot]
        if value.isNull { continue }
        key.removeAll()
        key.append(value.bytes)
        let transaction = unsafe state.transaction!
        let outcome = try sqlErrors { () throws(TransactionError) in
          unsafe try transaction.lock(key.bytes.buffer, target.lockStrength, target.waitPolicy)
        }
        switch outcome {
        case .unchanged: continue
        case .skipped: continue rows
        case .changed where transaction.isolation == .repeatableRead:
          // For key share: the row's key is locked and the same; what is shown is the snapshot's row. A row that is gone
          // could not be shown.
          let isThere = try sqlErrors { () throws(TransactionError) in
            unsafe try transaction.getLatest(key.bytes.buffer, abridged: true) != nil
          }
          guard !isThere else { continue }
          try sqlErrors { () throws(TransactionError) in try transaction.needNewerSnapshot(for: key.array) }
        case .changed:
          guard try follow(target) else { continue rows }
          guard let latest = unsafe try state.latestRow(key.bytes, for: target.keySlot) else { continue rows }
          isChanged = true
          let row = arena.copy(unsafe Bytes(latest))
          guard let shape = shapes[place][UInt32(bigEndian: key.bytes.load(1, as: UInt32.self))] else { continue rows }
          for column in target.table.columns { keep(target.base + column.place) }
          try shape.load(row, into: frame, at: target.base, width: target.table.columns.count)
        }
      }
      if isChanged, try !recheck() { continue }
      return true
    }
    return false
  }
  override func close() { input.close() }

  private func nextInput() throws(SQLError) -> Bool {
    while let (slot, value) = replaced.popLast() { frame[slot] = value }
    return try input.next()
  }

  /// Makes `key` that of a row which may have moved; false if it is to be passed over.
  private func follow(_ target: LockNode.Target) throws(SQLError) -> Bool {
    let place = try sqlErrors { () throws(TransactionError) in
      unsafe try state.transaction.follow(key.bytes.buffer, target.lockStrength, target.waitPolicy)
    }
    switch place {
    case .unmoved: break
    case .away: return false
    case .moved(let now):
      key.removeAll()
      key.append(now)
      keep(target.keySlot)
      frame[target.keySlot] = Value(arena.copy(key.bytes))
    }
    return true
  }

  private func keep(_ slot: FrameSlot) { replaced.append((slot, frame[slot])) }

  /// Whether the query still has the row, now that the newest versions lie in the frame.
  private func recheck() throws(SQLError) -> Bool {
    for (step, expression) in zip(node.rechecks, rechecks) {
      switch step {
      case .test: guard unsafe try expression.holds(frame, &context) else { return false }
      case .compute(let slot, _):
        keep(slot)
        frame[slot] = unsafe try expression.value(frame, &context)
      case .pad(let slots, _):
        if unsafe try expression.holds(frame, &context) { continue }
        for slot in slots {
          keep(slot)
          frame[slot] = .null
        }
      }
    }
    return true
  }
}

extension LockNode.Target {
  var lockStrength: LockStrength {
    switch strength {
    case .update: .update
    case .noKeyUpdate: .noKeyUpdate
    case .share: .share
    case .keyShare: .keyShare
    }
  }
  var waitPolicy: WaitPolicy {
    switch wait {
    case .block: .wait
    case .noWait: .noWait
    case .skipLocked: .skipLocked
    }
  }
}
