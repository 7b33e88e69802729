package import Values

/// The rows of a table that lie in others: its members' scans one after another, or merged.
package struct MembersPlan: Sendable {
  package struct Part: Sendable {
    package var plan: PlanNode
    /// What must hold for it to be read at all.
    package var tests: [PartitionTest] = []
    /// How likely that is.
    package var chance = 1.0
  }
  package var parts: [Part] = []
  package var pruning: [PartitionPruning] = []
  /// The order in which the parts are merged; empty: one part follows another.
  package var order: [SortKey] = []
  /// What is kept of each part's next row then.
  package var saved: [FrameSlot] = []

  /// The fraction of the parts' rows that is expected to be there.
  var yield = 1.0

  /// What is expected of the parts together.
  func expected(_ figure: (PlanNode) -> Double) -> Double { parts.reduce(0) { $0 + $1.chance * figure($1.plan) } }

  /// Where none would be left now, the time for one may come while the plan is kept.
  var rows: Double { max(yield * expected(\.rows), min(1, parts.reduce(0) { $0 + $1.plan.rows })) }
  var cost: Double { (pruning.isEmpty ? 0 : Planner.Cost.seek) + expected(\.cost) + rows * Planner.Cost.output }
}

/// Whether a partition is among those that a table's conditions leave when the statement runs.
package struct PartitionTest: Sendable {
  package var pruning: Int
  package var place: Int
}

/// What conditions say of the partition key of one table.
package struct PartitionPruning: Sendable {
  package var map: PartitionMap
  package var path: AccessPath
  /// Of a condition with OR: what its other parts say. A partition is left if any leaves it.
  package var alternatives: [PartitionPruning] = []
  /// Whether it says the same for the whole statement, rather than for each row of another table.
  package var isInitial: Bool
}
