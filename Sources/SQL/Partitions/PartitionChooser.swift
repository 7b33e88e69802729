internal import Syntax
internal import Values

/// Tells which partition of one table takes a row that has the shape of another: of the table, or of one below it.
final class PartitionChooser {
  private enum Part {
    case column(Int)
    case expression(CompiledExpression)
  }
  let table: TableDescriptor
  let map: PartitionMap
  private let parts: [Part]
  /// The places of the columns that it reads.
  fileprivate private(set) var sources: [Int] = []
  /// For errors.
  private let schemaName: String?
  private var key = ByteBuffer(capacity: 64)

  init?(_ table: TableDescriptor, shape: TableDescriptor, _ binder: Binder) throws(SQLError) {
    guard let map = binder.catalog.partitions[table.id], let key = table.partitionKey else { return nil }
    self.table = table
    self.map = map
    schemaName = binder.catalog.schema(table.schema)?.name
    var parts: [Part] = []
    for part in key.parts {
      if let number = part.column {
        guard let own = shape.column(number, of: table) else { return nil }
        parts.append(.column(own - 1))
        sources.append(own - 1)
      } else if let tree = part.expression?.tree {
        let bound = try binder.rowValue(tree, shape, .partitionKey)
        parts.append(.expression(try CompiledExpression(bound.withoutPositions)))
        sources += bound.columnsUsed
      }
    }
    self.parts = parts
  }

  private func value(
    _ part: Part, _ row: ValueBuffer, _ context: inout EvaluationContext
  ) throws(SQLError) -> Value {
    switch part {
    case .column(let place): row[place]
    case .expression(let expression): try expression.value(row.frame, &context)
    }
  }

  /// The place among the table's partitions; nil if none takes the row.
  func place(of row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Int? {
    if map.strategy == .hash {
      var hash: UInt64 = 0
      for index in parts.indices {
        hash = PartitionMap.combine(hash, try value(parts[index], row, &context), map.columns[index].type.id)
      }
      return map.place(ofHash: hash)
    }
    key.removeAll()
    var hasNull = false
    for index in parts.indices {
      let value = try value(parts[index], row, &context)
      if value.isNull { hasNull = true }
      KeyCodec.append(value, map.columns[index], to: &key)
    }
    return map.place(of: key.bytes, hasNull: hasNull)
  }

  /// The same for a row of which only the columns of a key are known: `nil` where an expression is part of the key.
  func partition(_ value: (Int) -> Value?) -> ObjectID? {
    var hash: UInt64 = 0
    var hasNull = false
    key.removeAll()
    for index in parts.indices {
      guard case .column(let place) = parts[index], let value = value(place) else { return nil }
      if value.isNull { hasNull = true }
      if map.strategy == .hash {
        hash = PartitionMap.combine(hash, value, map.columns[index].type.id)
      } else {
        KeyCodec.append(value, map.columns[index], to: &key)
      }
    }
    let place = map.strategy == .hash ? map.place(ofHash: hash) : map.place(of: key.bytes, hasNull: hasNull)
    return place.map { map.partitions[$0] }
  }

  /// What is wrong with a row that no partition takes.
  func noPartition(_ row: ValueBuffer, _ context: inout EvaluationContext) -> SQLError {
    let values = parts.indices.map { index in
      let value = (try? value(parts[index], row, &context)) ?? .null
      return TableWriter.text(value, map.columns[index].type.id, context.format)
    }
    let names = (table.partitionKey?.parts ?? []).map { CatalogText.key($0, table, options: false) }
    return SQLError(
      .checkViolation, "no partition of relation \"\(table.name)\" found for row",
      detail: !context.maySee(table.partitionKey?.parts.map(\.column) ?? [], of: table)
        ? nil
        : "Partition key of the failing row contains (\(names.joined(separator: ", "))) = (\(values.joined(separator: ", "))).",
      schema: schemaName, table: table.name)
  }
}

/// What makes a row one of a partition: at each table above it is the one that the row belongs to.
final class PartitionConstraint {
  private let steps: [(chooser: PartitionChooser, place: Int)]

  /// Nil if `table` is no partition.
  init?(_ table: TableDescriptor, _ binder: Binder) throws(SQLError) {
    guard table.isPartition else { return nil }
    var steps: [(chooser: PartitionChooser, place: Int)] = []
    var child = table
    while child.isPartition, let id = child.parents.first, let parent = binder.catalog.tables[id] {
      guard let chooser = try PartitionChooser(parent, shape: table, binder),
        let place = chooser.map.partitions.firstIndex(of: child.id)
      else { break }
      steps.append((chooser, place))
      child = parent
    }
    self.steps = steps
  }

  var sources: [Int] { Set(steps.flatMap(\.chooser.sources)).sorted() }

  /// Of a DEFAULT partition without siblings.
  var alwaysHolds: Bool { steps.allSatisfy { $0.chooser.map.fallback == 0 } }

  func holds(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    for step in steps where try step.chooser.place(of: row, &context) != step.place { return false }
    return true
  }
}
