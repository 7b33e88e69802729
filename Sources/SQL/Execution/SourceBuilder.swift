internal import Platform
internal import Syntax
internal import Values

/// Makes operators of a plan.
struct SourceBuilder {
  private static let mostRowsMeasured = 50_000.0

  let state: ExecutionState
  /// Of the tables below.
  var sample: BlockSample?
  private var joinKeys = JoinKeys()
  init(_ state: ExecutionState) { self.state = state }

  func build(_ node: PlanNode) throws(SQLError) -> RowSource {
    let source = try make(node)
    let isMeasured = state.measuring == .all || (state.measuring == .some && node.rows <= Self.mostRowsMeasured)
    return isMeasured ? state.instrument(source, node) : source
  }

  /// The builder of one of a node's inputs.
  private func below(_ node: PlanNode, _ input: Int) -> SourceBuilder {
    var builder = self
    builder.joinKeys = joinKeys.below(node, input: input)
    return builder
  }

  private func adaptive(_ scan: TableSource) -> RowSource { sample == nil ? HashedLookupSource(scan) ?? scan : scan }

  private func make(_ node: PlanNode) throws(SQLError) -> RowSource {
    try StackGuard.check()
    func source(of input: PlanNode, _ place: Int = 0) throws(SQLError) -> RowSource {
      try below(node, place).build(input)
    }
    switch node.kind {
    case .oneRow: return OneRowSource(state)
    case .empty: return EmptySource(state)
    case .scan(let plan):
      if let identities = plan.path.identities {
        return unsafe try IdentitySource(state, plan, identities, transaction: state.transaction)
      }
      if plan.path.isKeyList { return unsafe try KeyListSource(state, plan, transaction: state.transaction) }
      if plan.path.isPoint { return unsafe adaptive(try PointSource(state, plan, transaction: state.transaction)) }
      if let skips = plan.path.skips {
        return unsafe try SkipScanSource(state, plan, skips, transaction: state.transaction)
      }
      if plan.path.nearest != nil { return unsafe try NearestSource(state, plan, transaction: state.transaction) }
      if let listing = plan.path.listing {
        return unsafe try ListScanSource(state, plan, listing, transaction: state.transaction)
      }
      if plan.path.index != nil {
        return unsafe adaptive(try IndexScanSource(state, plan, transaction: state.transaction))
      }
      let scan = unsafe try TableScanSource(state, plan, transaction: state.transaction)
      scan.blocks = sample
      scan.sift(by: joinKeys)
      return adaptive(scan)
    case .members(let plan):
      var inputs: [RowSource] = []
      for part in plan.parts { inputs.append(try source(of: part.plan, inputs.count)) }
      return plan.order.isEmpty
        ? try AppendedMembersSource(state, plan, inputs) : try MergedMembersSource(state, plan, inputs)
    case .system(let scan): return try SystemSource(state, scan)
    case .values(let rows, let slots): return try ValuesSource(state, rows, slots)
    case .constants(let rows, let slots): return ConstantRowsSource(state, rows, slots)
    case .function(let function): return try FunctionSource(state, function, input: nil)
    case .filter(let input, let condition):
      if let sampled = try BlockSampleSource.make(self, input, condition) { return sampled }
      let own: [FrameSlot]? = if case .materialize(_, let slots, _) = input.kind { slots } else { nil }
      var rows = try source(of: input)
      if case .window(let window, _, _) = input.kind, let ceiling = window.ceiling(under: condition.conjuncts) {
        rows = try CeilingSource(state, rows, ceiling.item.slot, atMost: ceiling.value)
      }
      return try FilterSource(state, rows, condition, over: own)
    case .gate(let input, let condition):
      return try GateSource(state, try source(of: input), condition, opensForErrors: node.opensForErrors)
    case .project(let input, let items): return try ProjectSource(state, try source(of: input), items)
    case .projectSet(let input, let function): return try FunctionSource(state, function, input: try source(of: input))
    case .nestedLoop(let kind, let outer, let inner, let condition, let innerSlots):
      return try NestedLoopSource(
        state, kind, try source(of: outer), try source(of: inner, 1), condition, innerSlots,
        maySpareRows: node.maySpareRows)
    case .hashJoin(let kind, let probe, let kept, let keys, let condition, let buildSlots, let probeSlots):
      var probing = below(node, 0)
      let own = node.maySpareRows ? keys.enumerated().compactMap { JoinKey($1, place: $0) } : []
      for key in own { probing.joinKeys.add(key, for: keys[key.place].probe) }
      let join = try HashJoinSource(
        state, kind, try probing.build(probe), try source(of: kept, 1), keys, condition, buildSlots, probeSlots,
        isSteady: kept.isSteady, isProbeCheap: 4 * probe.cost < kept.cost)
      if node.maySpareRows { join.spareRows(by: own.filter(\.isTaken)) }
      guard let order = node.keptOrder else { return join }
      let saved = kind == .semi || kind == .anti ? probeSlots : probeSlots + buildSlots
      return try OrderedJoinSource(join, order, saved: saved)
    case .mergeJoin(let plan, let left, let right):
      return try MergeJoinSource(state, plan, try source(of: left), try source(of: right, 1))
    case .materialize(let input, let slots, let isUnderJoin):
      return MaterializeSource(
        state, try source(of: input), slots, isSteady: input.isSteady, renewsItself: !isUnderJoin)
    case .memoize(let input, let plan): return MemoizeSource(state, try source(of: input), plan)
    case .thinning(let input, let slots): return ThinningSource(state, try source(of: input), slots)
    case .aggregate(let aggregate, let input, .sorted):
      return try SortedGroupsSource(state, aggregate, try source(of: input))
    case .aggregate(let aggregate, let input, let strategy):
      return try AggregateSource(state, aggregate, try source(of: input), strategy)
    case .window(let window, let input, let saved):
      if window.onlyCounts { return try RankingSource(state, window, try source(of: input)) }
      return try WindowSource(state, window, try source(of: input), saved)
    case .distinct(let input, let keys, let saved, let sorted):
      return try DistinctSource(state, try source(of: input), keys, saved, isSorted: sorted)
    case .sort(let input, let keys, let saved, let presorted):
      return try SortSource(state, try source(of: input), keys, saved, presorted: presorted)
    case .topN(let input, let keys, let saved, let count, let offset):
      return try TopNSource(state, try source(of: input), keys, saved, count: count, offset: offset)
    case .limit(let input, let count, let offset, let ties):
      return try LimitSource(state, try source(of: input), count: count, offset: offset, ties: ties)
    case .append(let parts, let slots):
      var inputs: [(input: RowSource, columns: [TypedExpression])] = []
      for part in parts { inputs.append((try source(of: part.plan, inputs.count), part.columns)) }
      return try AppendSource(state, inputs, slots)
    case .setOperation(let operation, let left, let right):
      return try SetOperationSource(state, operation, try source(of: left), try source(of: right, 1))
    case .common(let id, let slots, _): return CommonSource(state, id, slots)
    case .recursive(let recursive, let initial, let step):
      return try RecursiveSource(state, recursive, try source(of: initial), try source(of: step, 1))
    case .working(let id, let slots): return WorkingSource(state, id, slots)
    case .lock(let lock, let input): return try LockSource(state, lock, try source(of: input))
    }
  }
}

/// A source with a clock and counters around it.
final class InstrumentedSource: RowSource {
  let inner: RowSource
  private(set) var rows = 0
  private(set) var loops = 0
  private(set) var nanoseconds: Int64 = 0
  /// To the first row, summed over the loops.
  private(set) var firstNanoseconds: Int64 = 0
  private var isFirst = true

  init(_ state: ExecutionState, _ inner: RowSource) {
    self.inner = inner
    super.init(state)
  }
  override func open() throws(SQLError) {
    let start = monotonicNanoseconds()
    defer { nanoseconds += monotonicNanoseconds() - start }
    loops += 1
    isFirst = true
    try inner.open()
  }
  override func next() throws(SQLError) -> Bool {
    let start = monotonicNanoseconds()
    defer {
      nanoseconds += monotonicNanoseconds() - start
      if isFirst { (firstNanoseconds, isFirst) = (nanoseconds, false) }
    }
    let hasRow = try inner.next()
    if hasRow { rows += 1 }
    return hasRow
  }
  override func skip(_ count: Int64) throws(SQLError) -> Int64 {
    let start = monotonicNanoseconds()
    let passed = try inner.skip(count)
    nanoseconds += monotonicNanoseconds() - start
    rows += Int(passed)
    return passed
  }
  override func limit(to rows: Int) { inner.limit(to: rows) }
  override var staysEmpty: Bool { inner.staysEmpty }
  override func renew() { inner.renew() }
  override func close() { inner.close() }
  override var told: [String] { inner.told }
}
