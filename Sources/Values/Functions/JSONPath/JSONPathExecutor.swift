internal import Platform
internal import Syntax

// Runs SQL/JSON paths.
//
// An expression gives a sequence of items. In lax mode, the default, arrays are opened where a member or a filter is asked
// for, a value counts as an array of one, and what does not fit gives nothing; in strict mode it is an error. Predicates are
// true, false or unknown; what fails inside one makes it unknown.
//
// All sequences lie on one stack: an expression puts its items on top, and who has asked for them takes them off.

struct JSONPathExecutor {
  enum Truth { case yes, no, unknown }

  private let isLax: Bool
  private let path: JSONPath
  private let root: JSONItem
  private let variables: Bytes
  private let arena: Arena
  /// Where the session's zone may be asked for.
  private let format: TextFormat?
  private let outlines: DocumentOutlines?
  /// The array whose elements are being named, and their count once it is known: what `last` is.
  private var innermost: (array: Bytes, count: Int?)?
  private var ignoresStructure: Bool
  /// What is an error wherever it stands, also inside a predicate: a variable that nobody gave, and the statement's end.
  private var fatal: SQLError? { didSet { isOver = true } }
  /// Whether there is such an error, which is asked with every step.
  private var isOver = false
  private var meter = StopMeter()
  /// Once `.keyvalue()` has asked for them.
  private var places: JSONPlaces?
  /// The stack. In the end the items of the path, or those before an error.
  private(set) var found: [JSONItem] = []

  init(_ path: JSONPath, _ root: Bytes, _ variables: Bytes, isZoned: Bool, _ context: inout EvaluationContext) {
    (self.path, self.root, self.variables) = (path, JSONItem(root), variables)
    (arena, format, outlines) = (context.arena, isZoned ? context.format : nil, .of(root, &context))
    (isLax, ignoresStructure) = (!path.isStrict, !path.isStrict)
    found.reserveCapacity(12)
  }

  @inline(__always) private mutating func spend(_ count: Int = 1) throws(SQLError) {
    if isOver, let fatal { throw fatal }
    do throws(SQLError) { try meter.spend(count) } catch {
      fatal = error
      throw error
    }
  }

  /// Before whatever recurses.
  private mutating func descend() throws(SQLError) {
    if StackGuard.isLow {
      fatal =
        fatal
        ?? SQLError(
          .tooComplex, "stack depth limit exceeded", hint: "The jsonpath or the document is nested too deeply.")
    }
    try spend()
  }

  mutating func run(onlyExistence: Bool) throws(SQLError) {
    do throws(SQLError) { try items(path.root, root, onlyExistence: onlyExistence && isLax) } catch {
      throw fatal ?? error
    }
    if let fatal { throw fatal }
  }

  /// `cursor.next()`, whose only error is the statement's end.
  private mutating func advance(_ cursor: inout JSONRaw.Cursor) throws(SQLError) -> Bool {
    do throws(SQLError) { guard try cursor.next() else { return false } } catch {
      fatal = fatal ?? error
      throw error
    }
    try spend(cursor.range.count)
    return true
  }

  /// The same for whatever else reads `text`.
  private mutating func reading<T>(_ text: Bytes, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    try spend(text.count)
    do throws(SQLError) { return try body() } catch {
      fatal = fatal ?? error
      throw error
    }
  }

  private mutating func find(_ step: DocumentStep, in text: Bytes) throws(SQLError) -> JSONItem? {
    try reading(text) { [outlines] () throws(SQLError) in try step.find(in: text, outlines) }.map { JSONItem($0) }
  }

  private mutating func addChildren(of item: JSONItem) throws(SQLError) {
    var cursor = item.cursor
    while try advance(&cursor) { found.append(JSONItem(cursor.value)) }
  }

  private mutating func cut(to count: Int) { while found.count > count { found.removeLast() } }

  /// Takes out items that have others above them.
  private mutating func drop(_ range: Range<Int>) {
    for index in range.upperBound..<found.count { found[index - range.count] = found[index] }
    cut(to: found.count - range.count)
  }

  private static func failure(_ state: String, _ message: String) -> SQLError {
    SQLError(SQLState(rawValue: state), message)
  }

  // MARK: Items

  /// - Parameter onlyExistence: whether nobody looks at the items: one is enough then, and a sign passes over what is no
  ///   number.
  private mutating func items(
    _ expression: JSONPath.Expression, _ current: JSONItem, onlyExistence: Bool = false
  ) throws(SQLError) {
    try descend()
    switch expression {
    case .root: found.append(root)
    case .current: found.append(current)
    case .last:
      guard let (array, known) = innermost else {
        throw Self.failure("22023", "evaluating jsonpath LAST outside of array subscript")
      }
      let count =
        if let known { known } else {
          try reading(array) { [outlines] () throws(SQLError) in try DocumentOutlines.count(array, outlines) }
        }
      innermost = (array, count)
      add(count - 1)
    case .literal(let json): found.append(JSONItem(arena.copy(json)))
    case .variable(let name):
      guard let value = try member(variables, name) else {
        let error = SQLError(.undefinedObject, "could not find jsonpath variable \"\(name)\"")
        fatal = fatal ?? error
        throw error
      }
      found.append(value)
    case .accessed(let base, let step):
      let bases = try operand(base, current, opens: false)
      // Behind `.**` whatever does not fit is passed over in strict mode too.
      let outer = ignoresStructure
      ignoresStructure = outer || Self.passesLevels(base)
      defer {
        ignoresStructure = outer
        drop(bases)
      }
      for index in bases {
        try self.step(step, found[index], opens: isLax)
        if onlyExistence, found.count > bases.upperBound { break }
      }
    case .arithmetic(let kind, let left, let right): add(try arithmetic(kind, left, right, current))
    case .signed(let negative, let inner):
      let operands = try operand(inner, current, opens: isLax)
      defer { drop(operands) }
      for index in operands {
        let item = found[index]
        guard item.kind == .number else {
          if onlyExistence { continue }
          throw Self.failure(
            "2203B", "operand of unary jsonpath operator \(negative ? "-" : "+") is not a numeric value")
        }
        if negative { add(Numeric.negate(try number(item), arena)) } else { found.append(item) }
      }
    default:
      let truth = truth(expression, current)
      found.append(JSONItem(truth == .unknown ? nil : truth == .yes))
    }
  }

  private mutating func member(_ object: Bytes, _ name: String) throws(SQLError) -> JSONItem? {
    try find(.member(arena.copy(name)), in: object)
  }

  private static func passesLevels(_ expression: JSONPath.Expression) -> Bool {
    var expression = expression
    while case .accessed(let base, let step) = expression {
      if case .anyLevel = step { return true }
      expression = base
    }
    return false
  }

  /// Where the items of an operand are on the stack; none are left there if it fails.
  ///
  /// - Parameter opens: whether an array stands for its elements.
  private mutating func operand(
    _ expression: JSONPath.Expression, _ current: JSONItem, opens: Bool
  ) throws(SQLError) -> Range<Int> {
    let start = found.count
    do throws(SQLError) {
      try items(expression, current)
      let own = start..<found.count
      guard opens, own.contains(where: { found[$0].kind == .array }) else { return own }
      for index in own {
        let item = found[index]
        if item.kind == .array { try addChildren(of: item) } else { found.append(item) }
      }
      drop(own)
      return start..<found.count
    } catch {
      cut(to: start)
      throw error
    }
  }

  /// Nil unless the operand is one number.
  private mutating func singleNumber(
    _ expression: JSONPath.Expression, _ current: JSONItem, opens: Bool
  ) throws(SQLError) -> Value? {
    let range = try operand(expression, current, opens: opens)
    defer { cut(to: range.lowerBound) }
    return range.count == 1 && found[range.lowerBound].kind == .number ? try number(found[range.lowerBound]) : nil
  }

  private func number(_ item: JSONItem) throws(SQLError) -> Value { try NumericText.parse(item.text, arena) }
  private mutating func add(_ number: Value) { found.append(JSONItem(number: number, arena)) }
  private mutating func add(_ number: Int) { add(Value(mantissa: Int64(number), scale: 0)) }

  private mutating func arithmetic(
    _ kind: JSONPath.Arithmetic, _ left: JSONPath.Expression, _ right: JSONPath.Expression, _ current: JSONItem
  ) throws(SQLError) -> Value {
    func failure(_ side: String) -> SQLError {
      Self.failure("22038", "\(side) operand of jsonpath operator \(kind.rawValue) is not a single numeric value")
    }
    guard let a = try singleNumber(left, current, opens: isLax) else { throw failure("left") }
    guard let b = try singleNumber(right, current, opens: isLax) else { throw failure("right") }
    switch kind {
    case .add: return try Numeric.add(a, b, arena)
    case .subtract: return try Numeric.subtract(a, b, arena)
    case .multiply: return try Numeric.multiply(a, b, arena)
    case .divide: return try Numeric.divide(a, b, arena)
    case .remainder: return try Numeric.remainder(a, b, arena)
    }
  }

  // MARK: Accessors

  /// - Parameter opens: whether an array stands for its elements.
  private mutating func step(_ step: JSONPath.Step, _ item: JSONItem, opens: Bool) throws(SQLError) {
    if opens, item.kind == .array, step.opensArrays {
      var cursor = item.cursor
      while try advance(&cursor) { try self.step(step, JSONItem(cursor.value), opens: false) }
      return
    }
    switch step {
    case .member(let name):
      if item.kind == .object {
        if let value = try member(item.text, name) {
          found.append(value)
        } else if !ignoresStructure {
          throw Self.failure("2203A", "JSON object does not contain key \"\(name)\"")
        }
      } else if !ignoresStructure {
        throw Self.failure("2203A", "jsonpath member accessor can only be applied to an object")
      }
    case .anyMember:
      if item.kind == .object {
        try addChildren(of: item)
      } else if !ignoresStructure {
        throw Self.failure("2203C", "jsonpath wildcard member accessor can only be applied to an object")
      }
    case .anyElement:
      if item.kind == .array {
        try addChildren(of: item)
      } else if isLax {
        found.append(item)
      } else if !ignoresStructure {
        throw Self.failure("22039", "jsonpath wildcard array accessor can only be applied to an array")
      }
    case .elements(let ranges): try elements(ranges, item)
    case .anyLevel(let from, let to):
      if from == 0 { found.append(item) }
      try collect(item, level: 1, from: from, to: to)
    case .filter(let condition):
      // Nothing that a predicate has made outlives it.
      let mark = arena.mark
      let truth = truth(condition, item)
      arena.rewind(to: mark)
      if truth == .yes { found.append(item) }
    case .method(let method): try self.method(method, item)
    case .datetime(let template):
      guard item.kind == .string else {
        throw Self.failure("22031", "jsonpath item method .datetime() can only be applied to a string")
      }
      found.append(JSONItem(try JSONMoment.parse(try JSONRaw.characters(item.text, arena), template: template)))
    }
  }

  private mutating func collect(_ item: JSONItem, level: Int, from: Int?, to: Int?) throws(SQLError) {
    if let to, level > to { return }
    guard level <= JSONText.depthLimit else { throw JSONText.tooDeep() }
    try descend()
    var cursor = item.cursor
    while try advance(&cursor) {
      let child = JSONItem(cursor.value)
      // `last` means the values that have nothing in them.
      if from.map({ level >= $0 }) ?? (child.kind?.isScalar == true) { found.append(child) }
      try collect(child, level: level + 1, from: from, to: to)
    }
  }

  private mutating func elements(
    _ ranges: [(from: JSONPath.Expression, to: JSONPath.Expression?)], _ item: JSONItem
  ) throws(SQLError) {
    guard item.kind == .array || isLax else {
      if ignoresStructure { return }
      throw Self.failure("22039", "jsonpath array accessor can only be applied to an array")
    }
    let outer = innermost
    defer { innermost = outer }
    var outOfBounds: SQLError { Self.failure("22033", "jsonpath array subscript is out of bounds") }
    // For one element those behind it are not read.
    if item.kind == .array, ranges.count == 1, ranges[0].to == nil {
      innermost = (item.text, nil)
      let index = try index(ranges[0].from, item)
      if index >= 0, let element = try find(.item(index), in: item.text) { return found.append(element) }
      if ignoresStructure { return }
      throw outOfBounds
    }
    let start = found.count
    if item.kind == .array { try addChildren(of: item) } else { found.append(item) }
    let count = found.count - start
    innermost = (item.text, count)
    defer { drop(start..<start + count) }
    for range in ranges {
      let from = try index(range.from, item)
      let to = try range.to.map { (e) throws(SQLError) in try self.index(e, item) } ?? from
      guard ignoresStructure || (from >= 0 && from <= to && to < count) else { throw outOfBounds }
      for index in stride(from: max(from, 0), through: min(to, count - 1), by: 1) {
        try spend()
        found.append(found[start + index])
      }
    }
  }

  private mutating func index(_ expression: JSONPath.Expression, _ current: JSONItem) throws(SQLError) -> Int {
    guard let number = try singleNumber(expression, current, opens: false) else {
      throw Self.failure("22033", "jsonpath array subscript is not a single numeric value")
    }
    guard let whole = Numeric.int64(try Numeric.truncate(number, 0, arena)), let index = Int32(exactly: whole) else {
      throw Self.failure("22033", "jsonpath array subscript is out of integer range")
    }
    return Int(index)
  }

  private mutating func method(_ method: JSONPath.Method, _ item: JSONItem) throws(SQLError) {
    func refusal(_ state: String, _ what: String) -> SQLError {
      Self.failure(state, "jsonpath item method .\(method.rawValue)() can only be applied to \(what)")
    }
    switch method {
    case .type: found.append(JSONItem(string: item.typeName, arena))
    case .size:
      guard item.kind == .array || isLax || ignoresStructure else { throw refusal("22039", "an array") }
      var (cursor, count) = (item.cursor, 0)
      while item.kind == .array, try advance(&cursor) { count += 1 }
      add(item.kind == .array ? count : 1)
    case .keyvalue:
      guard item.kind == .object else { throw refusal("2203C", "an object") }
      try addPairs(of: item)
    case .double:
      guard item.kind == .number || item.kind == .string else { throw refusal("22036", "a string or numeric value") }
      add(try double(item.kind == .string ? try JSONRaw.characters(item.text, arena) : item.text))
    case .abs, .ceiling, .floor:
      guard item.kind == .number else { throw refusal("22036", "a numeric value") }
      let value = try number(item)
      if method == .abs { return add(Numeric.absolute(value, arena)) }
      add(try Numeric.integer(value, toward: method == .ceiling ? 1 : -1, arena))
    }
  }

  private mutating func addPairs(of object: JSONItem) throws(SQLError) {
    if places == nil { places = try JSONPlaces(root.text, arena) }
    let head = arena.copy("{\"id\": \(places?[object.text] ?? 0), \"key\": ")
    var cursor = object.cursor
    while try advance(&cursor) {
      let parts = [head, cursor.key, Bytes(", \"value\": "), cursor.value, Bytes("}")]
      found.append(JSONItem(try TextFunctions.joined(parts, arena).bytes))
    }
  }

  private func double(_ source: Bytes) throws(SQLError) -> Value {
    guard let value = try? TypeCodec.parseDouble(source, isReal: false) else {
      throw Self.failure(
        "22036",
        "string argument of jsonpath item method .double() is not a valid representation of a double precision number")
    }
    guard value.isFinite else {
      throw Self.failure("22036", "NaN or Infinity is not allowed for jsonpath item method .double()")
    }
    return try Numeric.fromDouble(value, digits: 15, arena)
  }

  // MARK: Predicates

  private mutating func truth(_ expression: JSONPath.Expression, _ current: JSONItem) -> Truth {
    do { try descend() } catch { return .unknown }
    let start = found.count
    defer { cut(to: start) }
    switch expression {
    case .and(let left, let right):
      let a = truth(left, current)
      if a == .no { return .no }
      let b = truth(right, current)
      return b == .yes ? a : b
    case .or(let left, let right):
      let a = truth(left, current)
      if a == .yes { return .yes }
      let b = truth(right, current)
      return b == .no ? a : b
    case .not(let inner):
      switch truth(inner, current) {
      case .yes: return .no
      case .no: return .yes
      case .unknown: return .unknown
      }
    case .isUnknown(let inner): return truth(inner, current) == .unknown ? .yes : .no
    case .exists(let inner):
      do throws(SQLError) { try items(inner, current, onlyExistence: isLax) } catch {
        return isLax && found.count > start ? .yes : .unknown
      }
      return found.count > start ? .yes : .no
    case .compare(let comparison, let left, let right):
      return any(left, right, current) { executor, a, b in
        guard let x = a.moment, let y = b.moment else { return Self.compare(comparison, a, b) }
        do throws(SQLError) { return try x.compare(y, executor.format).map(comparison.holds) ?? .unknown } catch {
          // A zone that is asked for in vain is an error wherever it is.
          executor.fatal = executor.fatal ?? error
          return .unknown
        }
      }
    case .startsWith(let left, let right):
      return any(left, right, current) { _, a, b in
        // A character is always written in the same way.
        guard a.kind == .string, b.kind == .string else { return .unknown }
        return a.text.starts(with: b.text.prefix(b.text.count - 1)) ? .yes : .no
      }
    case .likeRegex(let subject, let pattern, let flags):
      guard let regex = try? Self.regex(pattern, flags) else { return .unknown }
      return any(subject, .root, current, opensRight: false) { executor, a, _ in
        guard a.kind == .string, let matches = try? regex.matches(try JSONRaw.characters(a.text, executor.arena)) else {
          return .unknown
        }
        return matches ? .yes : .no
      }
    default:
      // An expression where a predicate is asked for: only a Boolean is one.
      guard let range = try? operand(expression, current, opens: false), range.count == 1, found[start].kind == .boolean
      else { return .unknown }
      return found[start].text.count == 4 ? .yes : .no
    }
  }

  /// Whether the test holds for any pair of items, which are left on the stack.
  private mutating func any(
    _ left: JSONPath.Expression, _ right: JSONPath.Expression, _ current: JSONItem, opensRight: Bool = true,
    _ test: (inout JSONPathExecutor, JSONItem, JSONItem) -> Truth
  ) -> Truth {
    guard let a = try? operand(left, current, opens: isLax),
      let b = try? operand(right, current, opens: isLax && opensRight)
    else { return .unknown }
    var isUnknown = false
    var holds = false
    for i in a {
      for j in b {
        let (x, y) = (found[i], found[j])
        guard (try? spend(1 + x.text.count >> 3)) != nil else { return .unknown }
        switch test(&self, x, y) {
        case .yes:
          if isLax { return .yes }
          holds = true
        case .no: break
        case .unknown:
          if !isLax { return .unknown }
          isUnknown = true
        }
      }
    }
    return holds ? .yes : isUnknown ? .unknown : .no
  }

  private static func compare(_ comparison: JSONPath.Comparison, _ a: JSONItem, _ b: JSONItem) -> Truth {
    if a.kind?.isScalar == false || b.kind?.isScalar == false { return .unknown }
    if let kind = a.kind, kind == b.kind { return comparison.holds(JSONOrder.compare(scalars: a.text, b.text, kind)) }
    guard a.kind == .null || b.kind == .null else { return .unknown }
    return comparison == .notEqual ? .yes : .no
  }

  static func regex(_ pattern: String, _ flags: String) throws(SQLError) -> Regex {
    var options = RegexFlags()
    options.ignoreCase = flags.unicodeScalars.contains("i")
    if flags.unicodeScalars.contains("q") {
      options.isLiteral = true
    } else if flags.unicodeScalars.contains("x") {
      throw SQLError(
        .featureNotSupported, "XQuery \"x\" flag (expanded regular expressions) is not implemented")
    } else {
      options.newlineStops = !flags.unicodeScalars.contains("s")
      options.newlineAnchors = flags.unicodeScalars.contains("m")
    }
    return try Bytes.with(pattern) { (bytes) throws(SQLError) in try RegexCache.regex(bytes, options) }
  }
}

extension JSONPath.Step {
  /// Whether in lax mode it is applied to the elements of an array instead.
  fileprivate var opensArrays: Bool {
    switch self {
    case .member, .anyMember, .filter, .datetime: true
    case .method(let method): method != .type && method != .size
    case .anyElement, .elements, .anyLevel: false
    }
  }
}

extension JSONPath.Comparison {
  fileprivate func holds(_ order: Int) -> JSONPathExecutor.Truth {
    let holds =
      switch self {
      case .equal: order == 0
      case .notEqual: order != 0
      case .less: order < 0
      case .lessOrEqual: order <= 0
      case .greater: order > 0
      case .greaterOrEqual: order >= 0
      }
    return holds ? .yes : .no
  }
}
