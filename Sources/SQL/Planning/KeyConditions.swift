internal import Syntax
internal import Values

// What conditions say of the columns of a key.

/// A condition that an index column can satisfy: `column op value`.
struct KeyCondition {
  enum Kind {
    case equal(TypedExpression)
    case anyOf([TypedExpression])
    case anyElement(TypedExpression)
    case isNull
    case lower(RangeBound)
    case upper(RangeBound)
    /// A range whose ends are both known: LIKE 'prefix%'.
    indirect case prefix(lower: RangeBound, upper: RangeBound?)
    case overlaps(Overlap)
  }
  var kind: Kind
  /// The column or expression that is compared.
  var subject: TypedExpression
  /// The position among the conjuncts.
  var conjunct: Int
  /// Whether the bounds say all of it; otherwise the condition stays a filter.
  var isExact = true
  /// A comparison of rows: the subjects after the first.
  var further: [TypedExpression] = []
  /// Of an array whose length does not show.
  var expectedCount = 10

  /// The condition as an equality of a key's column.
  var bound: KeyBound? {
    switch kind {
    case .equal(let value): .equal(value)
    case .anyOf(let list): .anyOf(list)
    case .anyElement(let array): .anyElement(array)
    case .isNull: .isNull
    default: nil
    }
  }
  /// Those that it may equal, where they are written out.
  var values: [TypedExpression]? {
    switch kind {
    case .equal(let value): [value]
    case .anyOf(let list): list
    default: nil
    }
  }
  /// How many values the equality names.
  var count: Int {
    switch kind {
    case .anyOf(let list): list.count
    case .anyElement(let array): max(array.elementCount ?? expectedCount, 1)
    default: 1
    }
  }

  /// Those that tell most are used first.
  var precedence: Int {
    if case .overlaps(let overlap) = kind, SoughtRanges.isOneSided(overlap.symbol) { return 2 }
    return isExact ? 0 : 1
  }

  /// The value, where no row's subject lies on its one side.
  func end(isLower: Bool) -> TypedExpression? {
    switch kind {
    case .equal(let value): value
    case .lower(let bound): isLower ? bound.expression : nil
    case .upper(let bound): isLower ? nil : bound.expression
    default: nil
    }
  }
}

enum KeyConditions {
  /// Whether values of `source` can be encoded as keys of a column of `target` with the same order. Integers of other
  /// widths are clamped when they are encoded.
  static func isCompatible(_ source: TypeID, with target: TypeID) -> Bool {
    func family(_ type: TypeID) -> TypeID {
      switch type {
      case .int2, .int4: .int8
      case .varchar, .name: .text
      case .cidr: .inet
      case .regclass, .regtype, .regproc, .regnamespace, .regrole: .oid
      default: type
      }
    }
    return family(source) == family(target)
  }

  /// The conditions among `conjuncts` on expressions over `own` slots whose other side does not need `own`.
  static func find(
    _ conjuncts: [TypedExpression], own: SlotSet, isArm: Bool = false,
    slots: (TypedExpression) -> SlotSet
  ) -> [KeyCondition] {
    var found: [KeyCondition] = []
    func isSubject(_ expression: TypedExpression) -> Bool {
      let used = slots(expression)
      return !used.isEmpty && used.isSubset(of: own)
    }
    // A subquery is a value like others where it reads nothing of the row: it runs once, or once for each opening.
    func isValue(_ expression: TypedExpression) -> Bool {
      slots(expression).isDisjoint(with: own) && !expression.callsVolatile
    }
    for (index, conjunct) in conjuncts.enumerated() {
      if let (comparison, left, right) = conjunct.anyComparison {
        for (op, subject, value) in [(comparison, left, right), (comparison.flipped, right, left)]
        where isSubject(subject) && isValue(value) {
          guard isCompatible(value.type.id, with: subject.type.id) else {
            found += converted(subject, op, value, conjunct: index)
            continue
          }
          let kind: KeyCondition.Kind
          switch op {
          case .equal: kind = .equal(value)
          case .less: kind = .upper(RangeBound(expression: value, inclusive: false))
          case .lessOrEqual: kind = .upper(RangeBound(expression: value, inclusive: true))
          case .greater: kind = .lower(RangeBound(expression: value, inclusive: false))
          case .greaterOrEqual: kind = .lower(RangeBound(expression: value, inclusive: true))
          case .notEqual: continue
          }
          found.append(KeyCondition(kind: kind, subject: subject, conjunct: index))
          if op == .equal, TypeTable.isRange(subject.type.id) {
            found.append(
              KeyCondition(
                kind: .overlaps(Overlap(symbol: "=", query: value)), subject: subject, conjunct: index, isExact: false))
          }
        }
        continue
      }
      found += converted(list: conjunct, conjunct: index, isSubject, isValue)
      if conjunct.hasChild(where: \.isRange) { found += overlaps(conjunct, conjunct: index, isSubject, isValue) }
      switch conjunct.node {
      case .inList(let subject, let list, let function, false):
        guard let first = list.first, function.comparison(subject.type.id, first.type.id) == .equal, isSubject(subject),
          list.allSatisfy(isValue),
          list.allSatisfy({ isCompatible($0.type.id, with: subject.type.id) })
        else { break }
        found.append(
          KeyCondition(kind: list.count == 1 ? .equal(first) : .anyOf(list), subject: subject, conjunct: index))
      case .quantified(let subject, let array, let function, let isAll):
        // ALL of no elements is true even of null.
        guard let element = array.type.element, let comparison = function.comparison(subject.type.id, element),
          isSubject(subject), isValue(array), isCompatible(element, with: subject.type.id),
          !isAll || array.elementCount ?? 0 > 0
        else { break }
        if comparison == .equal, !isAll {
          found.append(KeyCondition(kind: .anyElement(array), subject: subject, conjunct: index))
        } else if let isLower = comparison.isLowerBound, let end = extreme(of: array, isGreatest: isLower == isAll) {
          let bound = RangeBound(expression: end, inclusive: true)
          found.append(
            KeyCondition(
              kind: isLower ? .lower(bound) : .upper(bound), subject: subject, conjunct: index, isExact: false))
        }
      case .column where isSubject(conjunct):
        found.append(KeyCondition(kind: .equal(.bool(true)), subject: conjunct, conjunct: index))
      case .not(let subject) where subject.isColumn && isSubject(subject):
        found.append(KeyCondition(kind: .equal(.bool(false)), subject: subject, conjunct: index))
      case .rowCompare(let comparison, let left, let right) where comparison != .equal && comparison != .notEqual:
        let isGreater = comparison == .greater || comparison == .greaterOrEqual
        for (isLower, subjects, values) in [(isGreater, left, right), (!isGreater, right, left)] {
          // A timestamp that is compared with an instant, as drivers send one, was made an instant.
          if case .cast(let column, .function)? = subjects.first?.node, column.type.id.isDay,
            subjects[0].type.id == .timestamptz,
            isSubject(column), isValue(values[0]), values[0].type.id == .timestamptz
          {
            found += converted(column, isLower ? .greaterOrEqual : .lessOrEqual, values[0], conjunct: index)
          }
          let pairs = zip(subjects, values).prefix { subject, value in
            isSubject(subject) && isValue(value) && isCompatible(value.type.id, with: subject.type.id)
              && isCompatible(subject.withoutRelabel.type.id, with: subject.type.id)
          }
          guard let (subject, value) = pairs.first else { continue }
          let bound = RangeBound(expression: value, inclusive: true, further: pairs.dropFirst().map(\.1))
          found.append(
            KeyCondition(
              kind: isLower ? .lower(bound) : .upper(bound), subject: subject.withoutRelabel, conjunct: index,
              isExact: false, further: pairs.dropFirst().map(\.0.withoutRelabel)))
        }
      case .or(let arms) where !isArm:
        var known: [[KeyCondition]] = []
        for arm in arms where known.last?.isEmpty != true {
          let conjuncts = unguarded(arm, own: own, slots: slots)
          known.append(find(conjuncts.map(\.withoutRelabelledOperands), own: own, isArm: true, slots: slots))
        }
        found += common(known, conjunct: index, areSingle: arms.allSatisfy { $0.conjuncts.count == 1 })
      case .isNull(let subject, false) where isSubject(subject):
        found.append(KeyCondition(kind: .isNull, subject: subject, conjunct: index))
      case .call(let function, let operands) where operands.count == 2 && operands.allSatisfy({ $0.type.id == .ltree }):
        // What is below a path stands behind it.
        guard function.symbol == "<@" || function.symbol == "@>" else { break }
        let (subject, above) = function.symbol == "<@" ? (operands[0], operands[1]) : (operands[1], operands[0])
        guard isSubject(subject), isValue(above) else { break }
        let end = TypedExpression(.call(LabelPath.behind, [above]), SQLType(.ltree))
        found.append(
          KeyCondition(
            kind: .prefix(
              lower: RangeBound(expression: above, inclusive: true),
              upper: RangeBound(expression: end, inclusive: false)),
            subject: subject, conjunct: index, isExact: false))
      case .call(let function, let operands):
        guard let test = TextBeginning(function), isSubject(operands[0]),
          case let type = SQLType(function.arguments[0] == .bpchar ? .bpchar : .text),
          isCompatible(operands[0].type.id, with: type.id)
        else { break }
        guard case .bytes(let pattern)? = operands[1].constantValue else {
          guard type.id == .text, isValue(operands[1]), isBeginning(operands[1], of: test, slots) else { break }
          let ends = [false, true].map { (isUpper: Bool) in
            RangeBound(
              expression: TypedExpression(.call(test.bound(isUpper: isUpper), [operands[1]]), type), inclusive: !isUpper
            )
          }
          found.append(
            KeyCondition(
              kind: .prefix(lower: ends[0], upper: ends[1]), subject: operands[0], conjunct: index, isExact: false))
          break
        }
        var prefix = test.bytes(pattern)
        // A pattern sees the blanks that fill a char(n), and keys have none: neither bound may end with one.
        while type.id == .bpchar, let last = prefix.last, last <= UInt8(ascii: " ") { prefix.removeLast() }
        guard !prefix.isEmpty else { break }
        found.append(
          KeyCondition(
            kind: .prefix(
              lower: RangeBound(expression: .constant(.bytes(prefix), type), inclusive: true),
              upper: successor(prefix).map { RangeBound(expression: .constant(.bytes($0), type), inclusive: false) }),
            subject: operands[0], conjunct: index, isExact: false))
      default: break
      }
    }
    return found
  }

  /// What an operator says of a range on either of its sides, or before ANY.
  private static func overlaps(
    _ condition: TypedExpression, conjunct: Int, _ isSubject: (TypedExpression) -> Bool,
    _ isValue: (TypedExpression) -> Bool
  ) -> [KeyCondition] {
    condition.itemComparisons.compactMap { subject, symbol, query, isOfAny in
      let overlap = Overlap(symbol: symbol, query: query, isOfAny: isOfAny)
      guard SoughtRanges.takes(symbol, overlap.queryType, among: subject.type.id), isSubject(subject), isValue(query)
      else { return nil }
      return KeyCondition(kind: .overlaps(overlap), subject: subject, conjunct: conjunct, isExact: false)
    }
  }

  /// Whether a pattern that is not known yet is meant as what texts begin with: `path LIKE parent.path || '/%'`. Others may well
  /// begin with a wildcard, and have a whole index read; parameters get plans for their values.
  private static func isBeginning(
    _ pattern: TypedExpression, of test: TextBeginning, _ slots: (TypedExpression) -> SlotSet
  ) -> Bool {
    if case .startsWith = test { return true }
    if case .call(let function, _) = pattern.node, function === ScalarFunction.patternWithBeginning { return true }
    guard case .like(foldsCase: false) = test else { return false }
    var parts = [pattern.withoutRelabel]
    while case .call(let function, let operands) = parts[0].node, function.symbol == "||", operands.count == 2 {
      parts.replaceSubrange(0..<1, with: operands.map(\.withoutRelabel))
    }
    return parts.count > 1 && parts[parts.count - 1].constantValue != nil && !slots(parts[0]).isEmpty
  }

  /// The least or greatest element of an array that is not null.
  private static func extreme(of array: TypedExpression, isGreatest: Bool) -> TypedExpression? {
    guard let element = array.type.element, let order = ValueOrder(element) else { return nil }
    let function = ScalarFunction(isGreatest ? "greatest" : "least", [array.type.id], returns: element) {
      (a, _) throws(SQLError) in
      let view = try ArrayView(a[0].bytes)
      var found = Value.null
      for index in 0..<view.count {
        let next = try view.value(index)
        if !next.isNull, found.isNull || (order.compare(next, found) > 0) == isGreatest { found = next }
      }
      return found
    }
    return TypedExpression(.call(function, [array]), SQLType(element))
  }

  /// What every arm of an OR says of one subject: that it is one of some values (`(a, b) IN ((1, 2), (3, 4))`), or on one side
  /// of a value (`a < x OR a = x AND b < y`).
  ///
  /// - Parameter areSingle: whether no arm has more than one condition.
  private static func common(_ arms: [[KeyCondition]], conjunct: Int, areSingle: Bool) -> [KeyCondition] {
    var found: [KeyCondition] = []
    for first in arms.first ?? [] {
      let subject = first.subject
      if first.values != nil, let values = values(of: subject, arms) {
        found.append(KeyCondition(kind: .anyOf(values), subject: subject, conjunct: conjunct, isExact: areSingle))
        continue
      }
      for isLower in [true, false] {
        guard let end = first.end(isLower: isLower),
          arms.allSatisfy({
            $0.contains { $0.subject.isSame(as: subject) && $0.end(isLower: isLower)?.isSame(as: end) == true }
          })
        else { continue }
        let bound = RangeBound(expression: end, inclusive: true)
        found.append(
          KeyCondition(
            kind: isLower ? .lower(bound) : .upper(bound), subject: subject, conjunct: conjunct, isExact: false))
      }
    }
    return found
  }

  /// The conjuncts of an OR's arm whose values may be computed before any row is read. Where one says nothing of the row, it may
  /// be there to keep the others from failing: `$1 ~ '^\d+$' AND id = $1::int`.
  static func unguarded(_ arm: TypedExpression, own: SlotSet, slots: (TypedExpression) -> SlotSet) -> [TypedExpression]
  {
    let conjuncts = arm.conjuncts
    guard conjuncts.contains(where: { slots($0).isDisjoint(with: own) }) else { return conjuncts }
    return conjuncts.filter { conjunct in !conjunct.mayFail }
  }

  /// What the subject equals in each arm, constants once; nil if an arm does not say.
  private static func values(of subject: TypedExpression, _ arms: [[KeyCondition]]) -> [TypedExpression]? {
    var values: [TypedExpression] = []
    var constants: Set<Datum> = []
    arms: for arm in arms {
      for condition in arm where condition.subject.isSame(as: subject) {
        guard let own = condition.values else { continue }
        values += own.filter { $0.constantValue.map { constants.insert($0).inserted } ?? true }
        continue arms
      }
      return nil
    }
    return values
  }

  /// The first byte string after all that begin with `prefix`. Text has no byte FF, so the last byte can be raised.
  private static func successor(_ prefix: [UInt8]) -> [UInt8]? {
    guard let last = prefix.lastIndex(where: { $0 < 0xFE }) else { return nil }
    var next = Array(prefix[...last])
    next[last] += 1
    return next
  }
}

extension TypedExpression {
  /// The length of an array that is written out.
  var elementCount: Int? {
    if case .array(let items) = node, items.first?.type.isArray != true { return items.count }
    guard type.isArray, case .bytes(let bytes)? = constantValue else { return nil }
    return Bytes.with(bytes) { try? ArrayView($0).count }
  }

  fileprivate var isRange: Bool { type.id.category == .range }
}
