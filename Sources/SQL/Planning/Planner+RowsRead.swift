internal import Syntax
internal import Values

// Queries that have no LIMIT, and yet may not be read to their end.

/// How many of a query's rows are expected to be read.
enum RowsRead {
  case all
  /// SELECT INTO, and a function in SQL that gives one value.
  case first
  /// `cursor_tuple_fraction` of them.
  case byCursor

  /// A cursor WITH HOLD computes all its rows at the commit.
  init(_ cursor: Syntax.DeclareCursor) { self = cursor.hold ? .all : .byCursor }
}

extension Planner {
  /// `whole`, or a plan that gives the rows that will be read sooner.
  func forRowsRead(_ query: LogicalPlan, needed: SlotSet, otherwise whole: PlanNode) -> PlanNode {
    // A cursor that calls volatile functions runs to its end when it is opened.
    guard rowsRead == .first || rowsRead == .byCursor && binder.routineVolatility != .volatile else { return whole }
    let taken = rowsRead == .first ? 1 : max(1, whole.rows * cursorFraction)
    guard taken < whole.rows, whole.startup > 3 * Replanning.planningCost else { return whole }
    func cost(_ node: PlanNode) -> Double { node.startup + (node.cost - node.startup) * taken / whole.rows }
    let early = plan(query, needed: needed, limit: taken)
    return cost(early) < cost(whole) ? early : whole
  }
}
