internal import Storage
internal import Syntax
internal import Values

/// Finds the partitions that the conditions of a statement leave.
final class PartitionPruner {
  private enum Choice {
    case values([CompiledExpression])
    case elements(CompiledExpression)
    case null
  }
  private let pruning: PartitionPruning
  private let bounds: KeyBounds
  /// By hash: the values of each column.
  private let choices: [Choice]
  private let isNullAsked: Bool
  private let alternatives: [PartitionPruner]

  init(_ pruning: PartitionPruning) throws(SQLError) {
    self.pruning = pruning
    bounds = try KeyBounds(pruning.path, storage: ObjectID(0))
    var choices: [Choice] = []
    var isNullAsked = false
    for bound in pruning.path.equal {
      switch bound {
      case .equal(let value): choices.append(.values([try CompiledExpression(value)]))
      case .anyOf(let list): choices.append(.values(try compile(list)))
      case .anyElement(let array): choices.append(.elements(try CompiledExpression(array)))
      case .isNull:
        choices.append(.null)
        isNullAsked = true
      }
    }
    alternatives = try pruning.alternatives.map { (other) throws(SQLError) in try PartitionPruner(other) }
    self.choices = choices
    self.isNullAsked = isNullAsked
  }

  /// The places while the statement is planned.
  func places(by forecast: Forecast) throws(SQLError) -> Set<Int> {
    let arena = Arena(initialBytes: 256)
    defer { withExtendedLifetime(arena) {} }
    var context = forecast.makeContext(arena)
    return try places(ValueBuffer(1), &context)
  }

  private func places(_ buffer: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Set<Int> {
    try places(buffer.frame, &context)
  }

  func places(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Set<Int> {
    var places = try ownPlaces(frame, &context)
    for other in alternatives { places.formUnion(try other.places(frame, &context)) }
    return places
  }

  private func ownPlaces(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Set<Int> {
    let map = pruning.map
    if map.strategy == .hash { return try hashed(frame, &context) }
    // No range takes a null.
    if map.strategy == .range, isNullAsked { return map.fallback.map { [$0] } ?? [] }
    let prefix = KeySpace.prefixLength
    let intervals = try bounds.ranges(frame, &context).map {
      (lower: Array($0.lower.dropFirst(prefix)), upper: Array(($0.upper ?? []).dropFirst(prefix)))
    }
    var places = map.places(meeting: intervals)
    // A column that nothing is said of may be null, and the row with it lies in no range.
    let path = pruning.path
    let said = path.equal.count + (path.lower != nil || path.upper != nil ? 1 : 0)
    if said < map.columns.count, !intervals.isEmpty, let fallback = map.fallback { places.insert(fallback) }
    return places
  }

  private func hashed(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Set<Int> {
    var hashes: [UInt64] = [0]
    for (choice, column) in zip(choices, pruning.map.columns) {
      var values: [Value] = []
      switch choice {
      case .null: values = [.null]
      // Nothing is equal to null.
      case .values(let list):
        for item in list {
          let value = try item.value(frame, &context)
          if !value.isNull { values.append(value) }
        }
      case .elements(let array):
        let value = try array.value(frame, &context)
        if !value.isNull { values = try ArrayView(value.bytes).values.filter { !$0.isNull } }
      }
      guard hashes.count * values.count <= 1 << 12 else { return Set(pruning.map.partitions.indices) }
      hashes = hashes.flatMap { hash in values.map { PartitionMap.combine(hash, $0, column.type.id) } }
    }
    return Set(hashes.compactMap { pruning.map.place(ofHash: $0) })
  }
}
