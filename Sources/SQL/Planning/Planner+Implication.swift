internal import Platform
internal import Syntax
internal import Values

// Whether a partial index has all rows that a statement asks for, and whether a table's checks leave it none. What cannot be shown counts as not so.

extension Planner {
  /// The parts of an index's predicate, over the scan's slots; nil unless every row that satisfies the conditions satisfies
  /// them, and for an index that is never read.
  func impliedParts(
    of index: IndexDescriptor?, _ scan: TableScan, _ conditions: [TypedExpression]
  ) -> [TypedExpression]? {
    guard index?.isSearchable != false else { return nil }
    guard let predicate = index?.predicate, let id = index?.id else { return [] }
    var known = indexPredicates.suffix(64).last { $0.index == id && $0.base == scan.base }?.parts
    if known == nil, let bound = try? binder.rowCondition(predicate.tree, scan.table, .indexPredicate) {
      let parts = parts(of: bound.shifted(by: scan.base))
      indexPredicates.append((id, scan.base, parts))
      known = parts
    }
    return known?.allSatisfy { follows($0, from: conditions) } == true ? known : nil
  }

  /// Whether a check is false for every row that satisfies the conditions, so that the table has none of them.
  func isRuledOut(_ scan: TableScan, by conditions: [TypedExpression]) -> Bool {
    scan.asOf == nil && isRuledOut(scan.table, at: scan.base, by: conditions)
  }

  private func isRuledOut(_ table: TableDescriptor, at base: FrameSlot, by conditions: [TypedExpression]) -> Bool {
    conditions.contains(where: \.goesByOrder)
      && trustedChecks(of: table).contains { check in
        parts(of: TypedExpression(.not(check.shifted(by: base)), .bool)).allSatisfy { follows($0, from: conditions) }
      }
  }

  /// Those that are false for no row.
  private func trustedChecks(of table: TableDescriptor) -> [TypedExpression] {
    table.checks.filter(\.isValidated).compactMap { check in
      func bind() -> TypedExpression? { try? binder.rowCondition(check.expression.tree, table, .check) }
      guard let bound = bind(), bound.volatility == .immutable else { return nil }
      guard bound.columnsUsed.contains(where: { table.columns[$0].type.id == .timestamptz }) else { return bound }
      // Earlier programs have stored instants without a zone: those are others for each session.
      let zone = binder.resolver.format.timeZone
      defer { binder.resolver.format.timeZone = zone }
      binder.resolver.format.timeZone = .fixed(1)
      return bind()?.isSame(as: bound) == true ? bound : nil
    }
  }

  // MARK: Partitions

  /// Whether the checks of `table` leave it no row that `partition` takes.
  func hasNoRows(_ table: TableDescriptor, of partition: TableDescriptor) -> Bool {
    bounds(of: partition, over: table).map { isRuledOut(table, at: 0, by: $0) } ?? false
  }

  /// Whether the checks of a partition leave it only rows that it takes.
  func keepsToBounds(_ table: TableDescriptor) -> Bool {
    guard let bounds = bounds(of: table, over: table) else { return false }
    let checked = trustedChecks(of: table).flatMap { folded($0).conjuncts }
    let present = table.live.filter(\.notNull).map(\.place) + checked.compactMap(\.presentColumn)
    // A check passes with null, too: only these are known to be true.
    let known = checked.filter { part in
      guard let (slot, values) = part.possibleValues ?? part.comparedColumn.map({ ($1, [$2]) }) else { return false }
      return present.contains(slot) && !values.contains(.null)
    }
    return bounds.allSatisfy { $0.presentColumn.map(present.contains) ?? follows($0, from: known) }
  }

  /// What the rows of a partition satisfy. Nil unless its keys are columns whose values are read back as they are written.
  private func bounds(of partition: TableDescriptor, over table: TableDescriptor) -> [TypedExpression]? {
    let exact: [TypeID] = [
      .bool, .int2, .int4, .int8, .numeric, .text, .varchar, .uuid, .date, .timestamp, .timestamptz,
    ]
    let keys = binder.catalog.ancestors(of: partition).flatMap { $0.partitionKey?.parts ?? [] }
    guard !table.checks.isEmpty, keys.allSatisfy({ $0.column != nil && exact.contains($0.type.id) }),
      let text = PartitionText.constraint(of: partition, binder.catalog),
      let bound = try? binder.rowCondition(SQLParser.parseExpression(text), table, .check)
    else { return nil }
    return folded(bound).conjuncts
  }

  // MARK: Implication

  private func follows(_ part: TypedExpression, from conditions: [TypedExpression]) -> Bool {
    if conditions.contains(where: { $0.isSame(as: part) || implies($0, part) }) { return true }
    guard case .or(let arms) = part.node else { return false }
    return arms.contains { $0.conjuncts.allSatisfy { follows($0, from: conditions) } }
  }

  private func implies(_ condition: TypedExpression, _ part: TypedExpression) -> Bool {
    if case .isNull(let subject, true) = part.node {
      if let slot = subject.columnSlot { return condition.rejectsNulls([slot]) }
      guard let (_, left, right) = condition.comparison else { return false }
      return left.isSame(as: subject) || right.isSame(as: subject)
    }
    if case .or(let arms) = condition.node {
      return arms.count <= 100 && !StackGuard.isLow && arms.allSatisfy { follows(part, from: $0.conjuncts) }
    }
    if condition.isItem(of: part, negated: false) || part.isItem(of: condition, negated: true) { return true }
    if let (slot, values) = condition.possibleValues, part.goesByOrder {
      return values.allSatisfy { holds(part, where: slot, is: $0) }
    }
    if case .inList(let subject, let list, let equality, false) = condition.node {
      return list.count <= 100
        && list.allSatisfy { follows(part, from: [TypedExpression(.call(equality, [subject, $0]), .bool)]) }
    }
    // What holds of an interval's end holds of all that lies further in.
    guard let (comparison, slot, end) = condition.comparedColumn,
      let (other, otherSlot, otherEnd) = part.comparedColumn,
      let side = comparison.isLowerBound, side == other.isLowerBound
    else { return false }
    return (comparison, slot, end) == (other, otherSlot, otherEnd) || holds(part, where: slot, is: end)
  }

  private func holds(_ part: TypedExpression, where slot: FrameSlot, is value: Datum) -> Bool {
    folded(part, where: slot, is: value).constantValue == .bool(true)
  }

  func folded(_ part: TypedExpression, where slot: FrameSlot, is value: Datum) -> TypedExpression {
    let known = part.rewritten { $0.columnSlot == slot ? .constant(value, $0.type) : $0 }
    var context = EvaluationContext(arena: Arena(initialBytes: 256), format: binder.resolver.format)
    return known.folded(&context)
  }
}

extension TypedExpression {
  /// The column, also under a cast to a type of the same order.
  private var orderedColumn: FrameSlot? {
    KeyConditions.isCompatible(withoutRelabel.type.id, with: type.id) ? withoutRelabel.columnSlot : nil
  }

  /// Whether it is `x = a` of `x IN (a, b)`, or `x <> a` of `x NOT IN (a, b)`.
  fileprivate func isItem(of other: TypedExpression, negated: Bool) -> Bool {
    guard case .inList(let subject, let list, let function, negated) = other.node, list.count <= 100,
      let (comparison, left, right) = comparison, comparison == (negated ? .notEqual : .equal),
      function.comparison(left.type.id, right.type.id) == .equal
    else { return false }
    return left.withoutRelabel.isSame(as: subject.withoutRelabel) && list.contains { $0.isSame(as: right) }
  }

  /// The column of `column IS NOT NULL`.
  fileprivate var presentColumn: FrameSlot? {
    if case .isNull(let subject, true) = node { subject.columnSlot } else { nil }
  }

  /// `column op constant`.
  fileprivate var comparedColumn: (Intrinsic.Comparison, FrameSlot, Datum)? {
    guard let (comparison, left, right) = comparison, KeyConditions.isCompatible(left.type.id, with: right.type.id)
    else { return nil }
    if let slot = left.orderedColumn, let value = right.constantValue { return (comparison, slot, value) }
    if let slot = right.orderedColumn, let value = left.constantValue { return (comparison.flipped, slot, value) }
    return nil
  }

  /// The column of `column <> constant` or `column NOT IN (constants)`.
  var deniedColumn: FrameSlot? {
    if let (comparison, slot, _) = comparedColumn { return comparison == .notEqual ? slot : nil }
    guard case .inList(let subject, let list, _, true) = node, list.count <= 100, goesByOrder else { return nil }
    return subject.orderedColumn
  }

  /// The few values that the condition leaves a column.
  fileprivate var possibleValues: (FrameSlot, [Datum])? {
    if let (comparison, slot, value) = comparedColumn { return comparison == .equal ? (slot, [value]) : nil }
    switch node {
    case .column(let slot): return (slot, [.bool(true)])
    case .not(let inner): return inner.columnSlot.map { ($0, [.bool(false)]) }
    case .inList(let subject, let list, let function, false):
      guard list.count <= 100, case let values = list.compactMap(\.constantValue), values.count == list.count,
        function.comparison(subject.type.id, subject.type.id) == .equal, let slot = subject.orderedColumn
      else { return nil }
      return (slot, values)
    case .quantified(let subject, let array, let function, false):
      guard let element = array.type.element, KeyConditions.isCompatible(element, with: subject.type.id),
        function.comparison(subject.type.id, element) == .equal, let slot = subject.orderedColumn,
        (array.elementCount ?? .max) <= 100, case .bytes(let bytes)? = array.constantValue
      else { return nil }
      return Bytes.with(bytes) { try? ArrayView($0).values.map { Datum($0) } }.map { (slot, $0) }
    default: return nil
    }
  }

  /// Whether the condition is the same for values that are equal: `1.0` and `1.00` differ as text.
  fileprivate var goesByOrder: Bool {
    switch node {
    case .column: true
    case .and, .or, .not, .isTruth: children.allSatisfy(\.goesByOrder)
    case .inList(let subject, let list, let function, _):
      subject.orderedColumn != nil && list.allSatisfy { $0.constantValue != nil }
        && function.comparison(subject.type.id, subject.type.id) == .equal
    case .quantified: possibleValues != nil
    default: comparedColumn != nil
    }
  }
}
