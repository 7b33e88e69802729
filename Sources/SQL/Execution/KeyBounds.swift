internal import Storage
internal import Syntax
internal import Values

// From a path's conditions to key intervals.
//
// With P the prefix of the relation and of the equal columns' encodings, and c the column after them:
//
//   nothing on c            [P, P FF)
//   c ≥ a / c > a           from P enc(a) / from P enc(a) FF     otherwise from P 01: nulls are not in any range
//   c ≤ b / c < b           to P enc(b) FF / to P enc(b)         otherwise to P 02
//
// and with the ends exchanged where c is descending. FF is above every byte that a column can begin with. An integer that
// the column's width cannot hold equals nothing, and bounds nothing or everything.

/// Evaluates the bounds of a path.
final class KeyBounds {
  private enum Equal {
    case one(CompiledExpression)
    case list([CompiledExpression])
    case constants(ConstantPool)
    case parameters([Int])
    case array(CompiledExpression, element: TypeID)
    case null
  }
  private struct End {
    let expression: CompiledExpression
    let inclusive: Bool
    let further: [CompiledExpression]

    init(_ bound: RangeBound) throws(SQLError) {
      expression = try CompiledExpression(bound.expression)
      inclusive = bound.inclusive
      further = try compile(bound.further)
    }
  }
  private let prefix: [UInt8]
  private let columns: [KeyColumn]
  private let equal: [Equal]
  /// The equalities, where each has one value.
  private let single: [CompiledExpression]?
  private let lower: End?
  private let upper: End?
  private let otherEnds: [(end: End, isLower: Bool)]
  private let skipsNulls: Bool
  private let pieces: [KeyBounds]
  /// What an interval is made of: the equal columns, and what comes after them at either end.
  @exclusivity(unchecked) private var key = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var start = ByteBuffer(capacity: 32)
  @exclusivity(unchecked) private var end = ByteBuffer(capacity: 32)
  @exclusivity(unchecked) private var part = ByteBuffer(capacity: 0)

  /// - Parameter storage: nil where the columns are not the first of their keys.
  init(_ path: AccessPath, storage: ObjectID?) throws(SQLError) {
    prefix = storage.map { KeySpace.prefix($0) } ?? []
    columns = path.keyColumns
    var equal: [Equal] = []
    for bound in path.equal {
      switch bound {
      case .equal(let expression): equal.append(.one(try CompiledExpression(expression)))
      case .anyOf(let list):
        let constants = list.compactMap(\.constantValue)
        let numbers = list.compactMap { if case .parameter(let number) = $0.node { number } else { nil } }
        equal.append(
          constants.count == list.count
            ? .constants(ConstantPool(constants))
            : numbers.count == list.count ? .parameters(numbers) : .list(try compile(list)))
      case .anyElement(let array):
        equal.append(.array(try CompiledExpression(array), element: array.type.element ?? .text))
      case .isNull: equal.append(.null)
      }
    }
    self.equal = equal
    var single: [CompiledExpression] = []
    for case .one(let expression) in equal { single.append(expression) }
    self.single = single.count == equal.count ? single : nil
    lower = try path.lower.map { (b) throws(SQLError) in try End(b) }
    upper = try path.upper.map { (b) throws(SQLError) in try End(b) }
    otherEnds = try path.otherEnds.map { (other) throws(SQLError) in (try End(other.bound), other.isLower) }
    skipsNulls = path.skipsNulls
    pieces = try path.pieces.map { (piece) throws(SQLError) in try KeyBounds(piece, storage: storage) }
  }

  private enum Fit { case fits, below, above }
  private static func fit(_ value: Value, _ column: KeyColumn) -> Fit {
    guard value.kind == .int else { return .fits }
    switch column.type.id {
    case .int4: return value.int > Int64(Int32.max) ? .above : value.int < Int64(Int32.min) ? .below : .fits
    case .int2: return value.int > Int64(Int16.max) ? .above : value.int < Int64(Int16.min) ? .below : .fits
    default: return .fits
    }
  }

  /// Writes the one key that single equalities name; false if none can be equal.
  func pointKey(
    _ frame: Frame, _ context: inout EvaluationContext, _ key: inout ByteBuffer
  ) throws(SQLError) -> Bool {
    guard let single else { return false }
    key.removeAll()
    key.append(prefix)
    for index in single.indices {
      let value = try single[index].value(frame, &context)
      if value.isNull || KeyBounds.fit(value, columns[index]) != .fits { return false }
      KeyCodec.append(value, columns[index], to: &key)
    }
    return true
  }

  /// The key intervals in order, without overlap.
  func ranges(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> [KeyRange] {
    guard pieces.isEmpty else { return try rangesOfPieces(frame, &context) }
    if single != nil {
      // Asked for every row of a join: written without a list for each part.
      guard unsafe try pointKey(frame, &context, &key), try findEnds(frame, &context) else { return [] }
      return unsafe range(key.bytes).map { [$0] } ?? []
    }
    let prefixes = try prefixes(frame, &context)
    guard !prefixes.isEmpty, try findEnds(frame, &context) else { return [] }
    return prefixes.compactMap { prefix in Bytes.with(prefix) { range($0) } }
  }

  /// What the keys begin with that the equalities name, in order.
  func prefixes(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> [[UInt8]] {
    guard pieces.isEmpty else { return try prefixesOfPieces(frame, &context) }
    var prefixes: [[UInt8]] = [prefix]
    for (index, bound) in equal.enumerated() {
      let encodings = try self.encodings(
        bound, columns[index], behind: prefixes.count == 1 ? prefixes[0] : [], frame, &context)
      if encodings.isEmpty { return [] }
      if prefixes.count == 1 {
        if encodings.count > 1 { try StatementMemory.require(encodings.count * 128) }
        prefixes = encodings
      } else if encodings.count == 1 {
        for position in prefixes.indices { prefixes[position] += encodings[0] }
      } else {
        // Arrays whose lengths the plan did not know. Not reserved at once: without a bound on memory that could trap.
        try StatementMemory.require(min(prefixes.count * encodings.count, 1 << 40) * 128)
        var longer: [[UInt8]] = []
        for prefix in prefixes {
          try context.stop.check()
          for encoding in encodings { longer.append(prefix + encoding) }
        }
        prefixes = longer
      }
    }
    return prefixes
  }

  private func rangesOfPieces(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> [KeyRange] {
    var all: [KeyRange] = []
    for piece in pieces {
      try context.stop.check()
      all += try piece.ranges(frame, &context)
      try StatementMemory.require(all.count * 256)
    }
    all.sort { Self.precedes($0.lower, $1.lower) }
    var merged: [KeyRange] = []
    for range in all {
      // All that `range` makes have an end.
      guard let last = merged.last?.upper, !Self.precedes(last, range.lower) else {
        merged.append(range)
        continue
      }
      if let upper = range.upper, Self.precedes(last, upper) { merged[merged.count - 1].upper = upper }
    }
    return merged
  }

  /// Of pieces that name whole keys.
  private func prefixesOfPieces(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> [[UInt8]] {
    var all: [[UInt8]] = []
    for piece in pieces {
      try context.stop.check()
      if piece.single == nil {
        all += try piece.prefixes(frame, &context)
        try StatementMemory.require(all.count * 128)
      } else if unsafe try piece.pointKey(frame, &context, &key) {
        all.append(unsafe key.array)
      }
    }
    return Self.ascending(all)
  }

  /// What the intervals end with, behind the values of the equal columns; false if nothing is between the ends.
  private func findEnds(_ frame: Frame, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    unsafe start.removeAll()
    unsafe end.removeAll()
    guard lower != nil || upper != nil || skipsNulls, equal.count < columns.count else {
      unsafe end.append(KeyCodec.afterAll)
      return true
    }
    let column = columns[equal.count]
    unsafe start.append(KeyCodec.present)
    unsafe end.append(KeyCodec.present + 1)
    if let lower, !(try narrow(lower, isLower: true, column, frame, &context)) { return false }
    if let upper, !(try narrow(upper, isLower: false, column, frame, &context)) { return false }
    for (other, isLower) in otherEnds {
      let (first, last) = unsafe (start.array, end.array)
      guard try narrow(other, isLower: isLower, column, frame, &context) else { return false }
      if unsafe start.bytes.lexicographicallyPrecedes(first) {
        unsafe start.removeAll()
        unsafe start.append(first)
      }
      if unsafe last.lexicographicallyPrecedes(end.bytes) {
        unsafe end.removeAll()
        unsafe end.append(last)
      }
    }
    return true
  }

  /// Moves an end to a bound; false if nothing is within it.
  private func narrow(
    _ bound: End, isLower: Bool, _ column: KeyColumn, _ frame: Frame,
    _ context: inout EvaluationContext
  ) throws(SQLError) -> Bool {
    let value = try bound.expression.value(frame, &context)
    if value.isNull { return false }
    switch KeyBounds.fit(value, column) {
    case .above: return !isLower
    case .below: return isLower
    case .fits: break
    }
    var further: [UInt8] = []
    for (expression, column) in zip(bound.further, columns[(equal.count + 1)...]) {
      let next = try expression.value(frame, &context)
      guard !next.isNull, KeyBounds.fit(next, column) == .fits else { break }
      further += encode(next, column)
    }
    if isLower != column.descending {
      unsafe start.removeAll()
      unsafe KeyCodec.append(value, column, to: &start)
      if !further.isEmpty { unsafe start.append(further) }
      if !bound.inclusive { unsafe start.append(KeyCodec.afterAll) }
    } else {
      unsafe end.removeAll()
      unsafe KeyCodec.append(value, column, to: &end)
      if !further.isEmpty { unsafe end.append(further) }
      if bound.inclusive { unsafe end.append(KeyCodec.afterAll) }
    }
    return true
  }

  /// The interval of the keys that begin with `prefix`, between the ends; nil if there is nothing between them.
  private func range(_ prefix: Bytes) -> KeyRange? {
    let range = unsafe KeyRange(lower: prefix.array(and: start.bytes), upper: prefix.array(and: end.bytes))
    return range.isEmpty ? nil : range
  }

  private func encode(_ value: Value, _ column: KeyColumn, behind prefix: [UInt8] = []) -> [UInt8] {
    unsafe part.removeAll()
    if !prefix.isEmpty { unsafe part.append(prefix) }
    unsafe KeyCodec.append(value, column, to: &part)
    return unsafe part.array
  }

  /// The different encodings of an equality's values, in order.
  private func encodings(
    _ bound: Equal, _ column: KeyColumn, behind prefix: [UInt8], _ frame: Frame, _ context: inout EvaluationContext
  ) throws(SQLError) -> [[UInt8]] {
    var found: [[UInt8]] = []
    var numbers: [Int64] = []
    func add(_ value: Value) {
      guard !value.isNull, KeyBounds.fit(value, column) == .fits else { return }
      if value.kind == .int { numbers.append(value.int) } else { found.append(encode(value, column, behind: prefix)) }
    }
    switch bound {
    case .one(let expression): add(try expression.value(frame, &context))
    case .null: found.append(encode(.null, column, behind: prefix))
    case .list(let list): for item in list { add(try item.value(frame, &context)) }
    case .constants(let constants): for index in 0..<constants.count { add(constants[index]) }
    case .parameters(let all): for number in all { add(try context.parameter(number)) }
    case .array(let expression, _):
      let array = try expression.value(frame, &context)
      if array.isNull { return [] }
      let view = try ArrayView(array.bytes)
      for index in 0..<view.count { add(try view.value(index)) }
    }
    // Numbers are put in order far more quickly than their encodings.
    numbers.sort()
    if column.descending { numbers.reverse() }
    found.reserveCapacity(found.count + numbers.count)
    for place in numbers.indices where place == 0 || numbers[place] != numbers[place - 1] {
      found.append(encode(Value(numbers[place]), column, behind: prefix))
    }
    return Self.ascending(found)
  }

  private static func precedes(_ a: [UInt8], _ b: [UInt8]) -> Bool {
    Bytes.with(a) { a in Bytes.with(b) { a.compare($0) < 0 } }
  }

  /// Each once.
  private static func ascending(_ keys: consuming [[UInt8]]) -> [[UInt8]] {
    var keys = keys
    if keys.indices.dropFirst().allSatisfy({ precedes(keys[$0 - 1], keys[$0]) }) { return keys }
    keys.sort(by: precedes)
    var unique: [[UInt8]] = []
    for key in keys where unique.last != key { unique.append(key) }
    return unique
  }
}
