internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The pieces of their tables that scans read in the place of all; none while rows are chosen one by one.
final class BlockSample {
  fileprivate(set) var pieces: [ObjectID: [KeyRange]] = [:]
}

/// TABLESAMPLE SYSTEM over whole tables: reads some of their blocks. Small tables, and those that the transaction has written, give
/// all rows to the filter that chooses among them.
final class BlockSampleSource: EvaluatingSource {
  /// Of fewer a sample would be all or nothing too often, and they are soon read.
  private static let leastPieces = 64

  private let storages: [ObjectID]
  private let percent: CompiledExpression
  private let sample: BlockSample
  private let scans: RowSource
  private let filter: RowSource
  private var current: RowSource
  /// What the pieces were chosen for: a scan that is repeated gives the same rows.
  private var choice: (seed: UInt64, chance: Double)?

  /// Nil unless `condition` samples blocks, and `input` reads nothing but whole tables.
  static func make(_ builder: SourceBuilder, _ input: PlanNode, _ condition: TypedExpression) throws(SQLError)
    -> RowSource?
  {
    guard let percent = RowSampling.blockPercent(of: condition), let storages = wholeTables(input) else { return nil }
    var builder = builder
    let sample = BlockSample()
    builder.sample = sample
    let scans = try builder.build(input)
    let filter = try FilterSource(builder.state, scans, condition)
    return try BlockSampleSource(builder.state, storages, percent, sample, scans: scans, filter: filter)
  }

  private static func wholeTables(_ node: PlanNode) -> [ObjectID]? {
    switch node.kind {
    case .scan(let plan):
      return plan.path.index == nil && !plan.path.hasBounds && plan.scan.asOf == nil ? [plan.scan.table.storage] : nil
    case .project(let input, _): return wholeTables(input)
    case .members(let plan):
      let parts = plan.parts.compactMap { wholeTables($0.plan) }
      return parts.count == plan.parts.count ? Array(parts.joined()) : nil
    default: return nil
    }
  }

  private init(
    _ state: ExecutionState, _ storages: [ObjectID], _ percent: TypedExpression, _ sample: BlockSample,
    scans: RowSource,
    filter: RowSource
  ) throws(SQLError) {
    (self.storages, self.sample, self.scans, self.filter, current) = (storages, sample, scans, filter, filter)
    self.percent = try CompiledExpression(percent)
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    arena.reset()
    let wanted = (seed: state.sampleSeed, chance: try RowSampling.chance(unsafe percent.value(frame, &context)))
    if choice.map({ $0 == wanted }) != true {
      choice = nil
      sample.pieces = try pieces(wanted.chance, seed: wanted.seed)
      choice = wanted
    }
    current = sample.pieces.isEmpty ? filter : scans
    try current.open()
  }

  private func pieces(_ chance: Double, seed: UInt64) throws(SQLError) -> [ObjectID: [KeyRange]] {
    let transaction: Transaction = unsafe state.transaction
    var (pieces, count) = ([ObjectID: [KeyRange]](), 0)
    for storage in storages {
      try state.services.checkInterrupt()
      let found = unsafe transaction.pieces(of: KeySpace.range(storage)) { key in
        RowSampling.isChosen(unsafe Bytes(key), chance, seed)
      }
      guard let found else { return [:] }
      pieces[storage] = found.chosen
      count += found.count - 1
    }
    return count < Self.leastPieces ? [:] : pieces
  }

  override func next() throws(SQLError) -> Bool { try current.next() }

  override func close() { current.close() }
}
