package import Values

/// The rows of a table that lie in others: its members' scans one after another, or merged.
package struct MembersPlan: Sendable {
  package struct Part: Sendable {
    package var plan: PlanNode
    /// What must hold for it to be read at all.
    package var tests: [PartitionTest] = []
  }
  package var parts: [Part] = []
  package var pruning: [PartitionPruning] = []
  /// The order in which the parts are merged; empty: one part follows another.
  package var order: [SortKey] = []
  /// What is kept of each part's next row then.
  package var saved: [FrameSlot] = []

  /// Whether the pruning that all parts go by first leaves one partition.
  var choosesOne: Bool {
    guard let first = pruning.first, first.alternatives.isEmpty else { return false }
    return first.path.equal.count == first.map.columns.count && first.path.equal.allSatisfy(\.isSingle)
      && parts.allSatisfy { $0.tests.first?.pruning == 0 }
  }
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
