internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Tables with documents, pictures or embeddings. Their sources ask the store for abridged rows (AbridgedRow.swift), and fetch a
// whole one by its key only when they cannot do without:
//
// 1. where the filter reads a column that is cut, and its other conditions have let the row pass;
// 2. where the row has passed, and a column is cut that is read above. Plans put that off (Planner+LongColumns.swift).
//
// A column of which the query asks only the size is never fetched (Planner+MeasuredColumns.swift).
//
// While most rows are fetched they ask for whole ones instead, and try again now and then.

/// What a table's source knows from its first long row on.
final class LongRows {
  /// A part of the filter that may be tested ahead of the others, and once more with them.
  private struct Condition {
    let test: CompiledExpression
    let places: [Int]
    let readsValues: Bool
  }
  private static let patience = 32
  private static let rowsBetweenTries = 4096

  private let conditions: [Condition]
  private let areAllConditions: Bool
  private let neededPlaces: [Int]
  private let measuredPlaces: [Int]
  /// The rows that were needed whole of late, less two for each that was not.
  private var balance = 0
  /// Whether the last abridged row was fetched for the filter's sake.
  private var isFilterCut = false

  init(_ plan: ScanPlan) throws(SQLError) {
    let (base, all) = (plan.scan.base, plan.filter?.conjuncts ?? [])
    // Nothing goes ahead of a policy.
    let pure = plan.scan.guards.isEmpty ? all.filter(\.mayBeTestedTwice) : Array(all.prefix(while: \.mayBeTestedTwice))
    conditions = try pure.map { (condition) throws(SQLError) in
      Condition(
        test: try CompiledExpression(condition, asCondition: true),
        places: plan.filterPlaces.filter { condition.columnsUsed.contains(base + $0) },
        readsValues: !condition.isNullTestOfColumn)
    }
    measuredPlaces = plan.measuredPlaces
    areAllConditions = pure.count == all.count
    neededPlaces = plan.filterPlaces.filter { plan.needed.contains(base + $0) } + plan.otherPlaces
  }

  /// `TableSource.accept` for an abridged row.
  func accept(_ bytes: Bytes, isCertain: Bool, _ source: TableSource) throws(SQLError) -> Bool {
    let row = try AbridgedRow(bytes, layout: source.layout)
    let passes = isCertain ? true : try test(row, source)
    isFilterCut = passes == nil
    if let passes, try passes ? decode(neededPlaces, of: row, source) : true {
      noteSpared(1, source)
      return passes
    }
    noteFetched(source)
    return try source.acceptWhole(under: row.key, isCertain: passes == true)
  }

  /// Whether the filter holds; nil if only the whole row tells.
  private func test(_ row: AbridgedRow, _ source: TableSource) throws(SQLError) -> Bool? {
    guard let filter = unsafe source.filter.uncounted else { return true }
    if try decode(source.filterPlaces, of: row, source) {
      return unsafe try filter.holds(source.frame, &source.context)
    }
    var isDecided = areAllConditions
    for condition in conditions {
      // An error is the whole filter's to raise, which may never get there.
      if try condition.readsValues ? decode(condition.places, of: row, source) : true,
        let holds = unsafe try? condition.test.holds(source.frame, &source.context)
      {
        if !holds { return false }
      } else {
        isDecided = false
      }
    }
    return isDecided ? true : nil
  }

  private func decode(_ places: [Int], of row: AbridgedRow, _ source: TableSource) throws(SQLError) -> Bool {
    unsafe try row.decode(places, source.layout, measured: measuredPlaces, into: source.frame.base + source.base)
  }

  // MARK: What to ask for

  func noteSpared(_ rows: Int, _ source: TableSource) {
    balance = max(0, min(balance, 2 * Self.patience) - 2 * rows)
    source.abridged.isOn = balance < Self.patience
  }

  private func noteFetched(_ source: TableSource) {
    balance = (balance + 1) % Self.rowsBetweenTries
    source.abridged.isOn = balance < Self.patience
  }

  /// A long row has come whole, as was asked for.
  func noteWhole(hasPassed: Bool, _ source: TableSource) {
    if hasPassed || isFilterCut { noteFetched(source) } else { noteSpared(1, source) }
  }
}

/// The WHERE of ON CONFLICT DO UPDATE, tried on a locked row without its long columns.
final class AbridgedTest {
  private let test: CompiledExpression
  private let places: [Int]
  private let layout: RowLayout
  private let base: FrameSlot

  /// Nil where it needs more than the columns of the two rows.
  init?(_ condition: TypedExpression?, _ target: BoundModification) throws(SQLError) {
    guard let condition, condition.mayBeTestedTwice, case let slots = condition.columnsUsed,
      !slots.contains(target.keySlot)
    else { return nil }
    test = try CompiledExpression(condition, asCondition: true)
    places = target.table.livePlaces.filter { slots.contains(target.base + $0) }
    (layout, base) = (target.table.layout, target.base)
  }

  /// True only if the condition does not hold of the row under `key`. The frame's columns of the table are then not valid.
  func refuses(_ key: Bytes, _ state: ExecutionState, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    let found = unsafe try sqlErrors { () throws(TransactionError) in
      unsafe try state.transaction.getLatest(key.buffer, abridged: true)
    }
    guard let bytes = unsafe found.map({ unsafe Bytes($0) }), AbridgedRow.isAbridged(bytes),
      unsafe try AbridgedRow(bytes, layout: layout).decode(places, layout, into: state.frame.base + base)
    else { return false }
    return try !test.holds(state.frame, &context)
  }
}

extension TypedExpression {
  /// Whether it reads no other rows and has no effects.
  fileprivate var mayBeTestedTwice: Bool { !hasSubplan && !callsUsersFunction && !callsVolatile }

  /// Which can be answered of a column that is cut.
  var isNullTestOfColumn: Bool { if case .isNull(let tested, _) = node { tested.isColumn } else { false } }
}

extension Transaction {
  /// The row that a cursor, or else `get`, has given abridged; until the next call on the transaction.
  func wholeRow(_ key: Bytes, of cursor: TransactionCursor?) throws(SQLError) -> Bytes {
    let row = unsafe try sqlErrors { () throws(TransactionError) in unsafe try getWhole(key.buffer, of: cursor) }
    guard let row = unsafe row else {
      throw SQLError(
        .dataCorrupted, "the long columns of a row are missing", hint: "Run synod verify on the data directory.")
    }
    return unsafe Bytes(row)
  }
}
