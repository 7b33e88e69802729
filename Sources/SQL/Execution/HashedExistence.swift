internal import Syntax
internal import Values

/// The keys for which a correlated EXISTS is true, read all at once.
///
/// How often it will be asked, no plan knows: other conditions and LIMIT decide. So it is answered row by row until that has
/// cost a good part of what reading all costs.
final class HashedExistence {
  private let planned: PlannedSubquery.Keys
  private let inner: [CompiledExpression]
  private let outer: [CompiledExpression]
  private let values: ValueBuffer
  private var source: RowSource?
  private var keys: RowSet?
  private var questions = 0

  init(_ planned: PlannedSubquery.Keys) throws(SQLError) {
    self.planned = planned
    inner = try compile(planned.keys.map(\.build))
    outer = try compile(planned.keys.map(\.probe))
    values = ValueBuffer(planned.keys.count)
  }

  func forget() { (keys, questions) = (nil, 0) }

  func close() {
    source?.close()
    forget()
  }

  /// Nil where the subquery itself is to be asked.
  ///
  /// - Parameter build: makes the operators of a plan.
  func answer(_ evaluator: EvaluatingSource, _ build: (PlanNode) throws(SQLError) -> RowSource) throws(SQLError)
    -> Bool?
  {
    questions += 1
    if questions == planned.questions {
      let rows = if let source { source } else { try build(planned.plan) }
      source = rows
      evaluator.refresh()
      defer { rows.close() }
      // A value that does not convert may lie in a row that nobody asks about.
      do throws(SQLError) { keys = try read(rows, evaluator) } catch {
        guard error.state.rawValue.hasPrefix("22") || error.state == .cardinalityViolation else { throw error }
      }
    }
    guard let keys else { return nil }
    return try evaluate(outer, evaluator) && keys.find(values) != nil
  }

  /// Nil if they are too many for memory.
  private func read(_ rows: RowSource, _ evaluator: EvaluatingSource) throws(SQLError) -> RowSet? {
    let set = RowSet(planned.keys.map(\.build.type), limitBytes: evaluator.state.services.workMemoryBytes)
    try rows.open()
    while try rows.next() {
      if try evaluate(inner, evaluator), set.insert(values).isNew, set.isOverLimit { return nil }
    }
    return set
  }

  /// False if one is null: that equals nothing.
  private func evaluate(_ expressions: [CompiledExpression], _ evaluator: EvaluatingSource) throws(SQLError) -> Bool {
    evaluator.arena.reset()
    for index in expressions.indices {
      values[index] = unsafe try expressions[index].value(evaluator.frame, &evaluator.context)
      if values[index].isNull { return false }
    }
    return true
  }
}
