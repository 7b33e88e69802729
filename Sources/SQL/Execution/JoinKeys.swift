internal import Values

// A hash join reads its kept side first, and so knows which keys the other side's rows must have. Scans below that side hold back
// the rest before they are decoded, joined or sorted (RowSieve).
//
// A key goes down through an operator only if leaving out input rows with some value leaves out output rows with that value, and
// changes no others. It does not go into what keeps its rows from one opening to the next: the join may have other keys then.
// Nor does it go into groups, windows or DISTINCT: a sieve lets some unwanted rows through, and `1 / sum(x)` may fail of a part.

/// The filter of one key of a hash join, which is filled only if a scan has taken it.
final class JoinKey {
  /// Among the join's keys.
  let place: Int
  let filter: KeyFilter
  var isTaken = false

  init?(_ key: HashKey, place: Int) {
    guard let filter = KeyFilter(key.order) else { return nil }
    (self.place, self.filter) = (place, filter)
  }
}

/// What the joins above an operator want of its slots.
struct JoinKeys {
  private(set) var wanted: [(slot: FrameSlot, key: JoinKey)] = []

  mutating func add(_ key: JoinKey, for value: TypedExpression) {
    if let slot = value.withoutRelabel.columnSlot { wanted.append((slot, key)) }
  }

  private func moved(_ slot: (FrameSlot) -> FrameSlot?) -> JoinKeys {
    JoinKeys(wanted: wanted.compactMap { own in slot(own.slot).map { ($0, own.key) } })
  }

  /// What follows for one of `PhysicalOperator.inputs`.
  func below(_ node: PlanNode, input: Int) -> JoinKeys {
    guard !wanted.isEmpty else { return self }
    switch node.kind {
    case .filter, .gate, .sort, .members, .projectSet, .thinning: return self
    case .project(_, let items):
      return items.reversed().reduce(self) { keys, item in
        keys.moved { $0 == item.slot ? item.expression.withoutRelabel.columnSlot : $0 }
      }
    case .append(let parts, let slots):
      return moved { slots.firstIndex(of: $0).flatMap { parts[input].columns[$0].withoutRelabel.columnSlot } }
    case .nestedLoop(let kind, _, _, _, _) where input == 0 || kind == .inner: return self
    case .mergeJoin(let plan, _, _) where input == 0 ? plan.kind != .full : plan.kind == .inner: return self
    // A row that is left out must not leave its partners alone, where those would then come out.
    case .hashJoin(let kind, _, _, _, _, let keptSlots, _) where input == 0 && !kind.givesLoneRightRows:
      return moved { keptSlots.contains($0) ? nil : $0 }
    case .hashJoin(let kind, _, let kept, let keys, _, let keptSlots, _)
    where input == 1 && !kind.givesLoneLeftRows && !kept.isSteady:
      // What is wanted of a key is wanted of the one that equals it.
      return moved { slot in
        keptSlots.contains(slot) ? slot : keys.first { $0.probe.columnSlot == slot }?.build.columnSlot
      }
    default: return JoinKeys()
    }
  }
}
