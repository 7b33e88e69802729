internal import Values

// Long columns of which a query asks only the size: `sum(octet_length(picture))`, `count(body)`, `body <> ''`. An abridged row
// knows the sizes of what it lacks, so its source puts as many zeros into the slot and fetches nothing. Expressions and operators
// need not know: to those that are listed here, the zeros are as good as the value.

extension Planner {
  /// The places of a table's long columns whose bytes the query never looks at.
  func measuredPlaces(_ scan: TableScan) -> [Int] {
    guard let sample = known(scan.table)?.sample, sample.hasAbridged else { return [] }
    let measured = measuredSlots ?? findMeasuredSlots()
    measuredSlots = measured
    return places(measured, scan).filter {
      scan.table.columns[$0].type.storage == .variable && sample.cut($0, of: scan.table).fraction > 0
    }
  }

  private func findMeasuredSlots() -> SlotSet {
    guard let query else { return [] }
    var queries = [query] + binder.subqueries.map(\.query)
    for table in binder.commonTables {
      guard case .query(let own) = table.body else { return [] }
      queries.append(own)
    }
    var (measured, read) = (SlotSet(), SlotSet())
    func note(_ expression: TypedExpression) {
      if let slot = expression.measuredSlot { return measured.insert(slot) }
      if let slot = expression.columnSlot { return read.insert(slot) }
      expression.forEachChild(note)
    }
    for query in queries {
      for column in query.columns { note(column.expression) }
      query.plan.forEachNode { node in
        guard case .aggregate(let groups) = node else { return node.expressions.forEach(note) }
        for key in groups.keys { note(key.expression) }
        for item in groups.aggregates { note(TypedExpression(.aggregate(item.call), .void)) }
      }
    }
    return measured.subtracting(read)
  }
}

extension TypedExpression {
  /// The one column that it reads, if its value follows from that column's size, and from whether it is null.
  fileprivate var measuredSlot: FrameSlot? {
    switch node {
    case .isNull(let subject, _): return subject.columnSlot
    case .aggregate(let call)
    where call.function.name == "count" && call.function.routine == 0 && !call.isDistinct && children.count == 1:
      return call.arguments.first?.columnSlot
    case .call(let function, let operands) where function.routine == 0 && operands.count == 1:
      let (name, type) = (function.name, operands[0].type.id)
      let isSize =
        name == "pg_column_size" || name == "octet_length" && type.isPlainBytes || name == "length" && type == .bytea
      return isSize ? operands[0].withoutRelabel.columnSlot : nil
    default:
      // No column that is cut is as short as such a constant.
      guard let (comparison, a, b) = comparison, comparison == .equal || comparison == .notEqual,
        a.type.id.isPlainBytes, b.type.id.isPlainBytes, case .bytes(let bytes)? = a.constantValue ?? b.constantValue,
        bytes.count < AbridgedRow.shortSizeBytes
      else { return nil }
      return a.withoutRelabel.columnSlot ?? b.withoutRelabel.columnSlot
    }
  }
}

extension TypeID {
  /// Whether values are stored as they are given, and equal only where their bytes are.
  fileprivate var isPlainBytes: Bool { self == .text || self == .varchar || self == .bytea }
}
