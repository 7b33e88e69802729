internal import Platform
internal import Syntax
internal import Values

extension Binder {
  /// `syntax` with its names resolved in `scope` and its type found.
  ///
  /// - Throws: whatever PostgreSQL's analyser reports, with the position.
  func bind(_ syntax: Syntax.Expression, _ scope: Scope, _ clause: Clause) throws(SQLError) -> TypedExpression {
    let position = place(syntax.position)
    try StackGuard.check(at: position)
    try meter.spend(16)
    switch syntax.kind {
    case .null: return .constant(.null, .unknown, at: position)
    case .boolean(let value): return .constant(.bool(value), .bool, at: position)
    case .number(let text): return try number(text, at: position)
    case .string(let text):
      if let word = text.passingWord {
        mayPass = true
        if word == .first { namesTime = true }
      }
      if !mayHaveTimes { mayHaveTimes = text.utf8.contains { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 } }
      return .constant(.text(text), .unknown, at: position)
    case .bits(let text):
      return try resolver.coerce(.constant(.text(text), .unknown, at: position), to: SQLType(.bit), .implicit)
    case .parameter(let n):
      guard let inlinedArguments else { return try resolver.parameter(n, at: position) }
      guard inlinedArguments.indices.contains(n - 1) else {
        throw SQLError(.undefinedParameter, "there is no parameter $\(n)", position: position)
      }
      return inlinedArguments[n - 1]
    case .column(let parts): return try column(parts, scope, clause, at: syntax.position)
    case .star(let qualifier) where !qualifier.isEmpty:
      // `r.*` is one value where no list is: `new.* IS DISTINCT FROM old.*`.
      return try row(qualifier, scope, clause, at: syntax.position)
    case .star:
      throw SQLError(.syntaxError, "row expansion via \"*\" is not supported here", position: position)
    case .field(let base, let name): return try field(base, name, scope, clause, at: position)
    case .fieldStar:
      throw SQLError(.featureNotSupported, "row expansion via \"*\" is not supported here", position: position)
    case .subscripted(let base, let subscripts): return try subscripted(base, subscripts, scope, clause, at: position)
    case .unary(let op, let operand): return try unary(op, operand, scope, clause, at: position)
    case .binary(let op, let left, let right): return try binary(op, left, right, scope, clause, at: position)
    case .and(let parts): return try resolver.and(try bind(parts, scope, clause), at: position)
    case .or(let parts): return try resolver.or(try bind(parts, scope, clause), at: position)
    case .not(let part): return try resolver.not(try bind(part, scope, clause), at: position)
    case .like(let like): return try self.like(like, scope, clause, at: position)
    case .between(let between): return try self.between(between, scope, clause, at: position)
    case .isTest(let operand, let test, let negated):
      if test == .null { return try isNull(operand, negated: negated, scope, clause, at: position) }
      let value = try bind(operand, scope, clause)
      let kind: TypedExpression.BooleanTest =
        test == .isTrue ? .isTrue : test == .isFalse ? .isFalse : .isUnknown
      return try resolver.isTruth(value, kind, negated: negated, at: position)
    case .isDistinct(let left, let right, let negated):
      return try isDistinct(
        try bind(left, scope, clause), try bind(right, scope, clause), negated: negated, at: position)
    case .inList(let operand, let list, let negated):
      return try inList(operand, list, negated: negated, scope, clause, at: position)
    case .inQuery(let operand, let query, let negated):
      return try quantifiedQuery(operand, "=", all: false, query, negated: negated, scope, clause, at: position)
    case .quantified(let quantified): return try self.quantified(quantified, scope, clause, at: position)
    case .exists(let query): return try subquery(.exists, query, scope, clause, at: position)
    case .subquery(let query): return try subquery(.scalar, query, scope, clause, at: position)
    case .arrayQuery(let query): return try subquery(.array, query, scope, clause, at: position)
    case .array(let elements): return try array(elements, nil, scope, clause, at: position)
    case .row(let elements, _):
      // What has no type yet gets that of a field, should this become a value of a composite type.
      let parts = try bind(fields: elements, scope, clause)
      for part in parts { if case .parameter(let n) = part.node { rowParameters.insert(n) } }
      return TypedExpression(.row(parts), .record, at: position)
    case .cast(let operand, let name, _):
      let target = try type(name)
      if case .string = operand.kind { meanings?.castLiterals.insert(operand.position) }
      if case .array(let elements) = operand.kind, target.isArray {
        return try array(elements, target, scope, clause, at: position)
      }
      return try resolver.coerce(try bind(operand, scope, clause), to: target, .explicit, at: position)
    case .collate(let operand, let name):
      let value = try resolver.settle(try bind(operand, scope, clause))
      try checkCollation(name, of: value.type)
      return TypedExpression(.collate(value, name.name), value.type, at: position)
    case .atTimeZone(let operand, let zone):
      return try resolver.scalarCall(
        "timezone", [try bind(zone, scope, clause), try bind(operand, scope, clause)], at: position)
    case .caseWhen(let syntax):
      return try withoutSets(in: "CASE", scope, at: position) { () throws(SQLError) in
        try caseWhen(syntax, scope, clause, at: position)
      }
    case .function(let call): return try function(call, scope, clause, at: position)
    case .coalesce(let parts):
      let bound = try withoutSets(in: "COALESCE", scope, at: position) { () throws(SQLError) in
        try bind(parts, scope, clause)
      }
      return try resolver.coalesce(bound, at: position)
    case .greatest(let parts):
      return try resolver.extreme(try bind(parts, scope, clause), greatest: true, at: position)
    case .least(let parts): return try resolver.extreme(try bind(parts, scope, clause), greatest: false, at: position)
    case .nullif(let left, let right):
      return try resolver.nullif(try bind(left, scope, clause), try bind(right, scope, clause), at: position)
    case .extract, .substring, .position, .overlay, .trim, .sqlValue, .overlaps:
      return try standardFunction(syntax, scope, clause, at: position)
    case .grouping(let arguments):
      return try grouping(try bind(arguments, scope, clause), scope, clause, at: position)
    case .defaultValue:
      throw SQLError(.syntaxError, "DEFAULT is not allowed in this context", position: position)
    case .currentOf(let cursor): return try currentRow(cursor, scope, clause, at: position)
    }
  }

  /// The type that marks GROUPING() before the binder of GROUP BY replaces it.
  static let groupingMarker = SQLType(.int4, modifier: 0x47524f)

  func bind(_ list: [Syntax.Expression], _ scope: Scope, _ clause: Clause) throws(SQLError) -> [TypedExpression] {
    var bound: [TypedExpression] = []
    for item in list { bound.append(try bind(item, scope, clause)) }
    return bound
  }

  /// A condition: boolean, or an error that names the clause.
  func condition(
    _ syntax: Syntax.Expression, _ scope: Scope, _ clause: Clause, _ construct: String
  ) throws(SQLError) -> TypedExpression {
    try resolver.condition(try bind(syntax, scope, clause), construct)
  }

  // MARK: Constants and columns

  private func number(_ text: String, at position: Int?) throws(SQLError) -> TypedExpression {
    if let value = Int64(text) {
      return .constant(.int(value), Int32(exactly: value) == nil ? .int8 : .int4, at: position)
    }
    let literal = TypedExpression.constant(.text(text), .unknown, at: position)
    return try resolver.coerce(literal, to: .numeric, .explicit)
  }

  func column(
    _ parts: [String], _ scope: Scope, _ clause: Clause, at position: Int
  ) throws(SQLError) -> TypedExpression {
    func placed(_ column: ScopeColumn) -> TypedExpression {
      note(column)
      if meanings != nil, position != 0 {
        meanings?.columns[position] = column.meant
        meanings?.sources.merge([position: column.source]) { first, _ in first }
        if parts.count == 1 { meanings?.aliases[position] = alias(of: column, scope) }
      }
      var expression = column.expression
      expression.position = place(position)
      return expression
    }
    if parts.count == 1 {
      if let column = try scope.column(parts[0], at: position) {
        return placed(try variables?.meaning(parts[0], column, clause, at: position) ?? column)
      }
      if let item = try scope.item(parts[0], schema: nil, at: position) {
        meanings?.rows.insert(position)
        return row(of: item, at: place(position))
      }
      if parts[0] == "tableoid" {
        // Subqueries, functions and VALUES have none.
        let numbers = scope.namespace.items.compactMap { tableNumber(of: $0, at: place(position)) }
        guard numbers.count <= 1 else {
          throw SQLError(.ambiguousColumn, "column reference \"tableoid\" is ambiguous", position: place(position))
        }
        if let number = numbers.first { return number }
      }
      if let item = scope.namespace.items.first, scope.namespace.items.count(where: { $0.row != nil }) == 1,
        let column = try systemColumn(
          parts[0], of: scope.namespace.items.first { $0.row != nil } ?? item, clause, at: place(position))
      {
        return column
      }
      throw SQLError(
        .undefinedColumn, "column \"\(parts[0])\" does not exist",
        hint: scope.similar(parts[0]).map { "Perhaps you meant to reference the column \"\($0)\"." },
        position: place(position))
    }
    let table = parts[parts.count - 2]
    let schema = parts.count > 2 ? parts[parts.count - 3] : nil
    guard let item = try scope.item(table, schema: schema, at: position) else {
      if scope.unreachable.contains(table) {
        throw SQLError(
          .undefinedTable, "invalid reference to FROM-clause entry for table \"\(table)\"",
          hint: "There is an entry for table \"\(table)\", but it cannot be referenced from this part of the query.",
          position: place(position))
      }
      throw SQLError(
        .undefinedTable, "missing FROM-clause entry for table \"\(table)\"", position: place(position))
    }
    let name = parts[parts.count - 1]
    guard let column = try item.columns.named(name, at: place(position)) else {
      if name == "tableoid", let number = tableNumber(of: item, at: place(position)) { return number }
      if let column = try systemColumn(name, of: item, clause, at: place(position)) { return column }
      if let call = call(name, with: Syntax.Expression(.column([table]), position)) {
        return try bind(call, scope, clause)
      }
      throw SQLError(
        .undefinedColumn, "column \(table).\(name) does not exist",
        hint: scope.similar(name, in: table).map { "Perhaps you meant to reference the column \"\($0)\"." },
        position: place(position))
    }
    return placed(column)
  }

  // MARK: Operators

  /// Stored texts do not tell the schemas of their operators, so they see all, also while they are defined. What keeps a new
  /// operator from changing them is `DefinitionRunner.add(sign:)`.
  func followPathForOperators() {
    resolver.operatorScope = { [weak self] in
      guard let self else { return .builtIn }
      return isStored || meanings != nil ? .everywhere : isInternal ? .builtIn : .path(searchPath)
    }
  }

  /// Where the schema of `OPERATOR(public.<~>)` says to choose; nil without one.
  private func operators(of op: Syntax.OperatorName, at position: Int?) throws(SQLError) -> OperatorScope? {
    guard let name = op.schema.last else { return nil }
    if op.schema == ["pg_catalog"] { return .builtIn }
    let schema = catalog.schema(named: name)?.id
    if catalog.signs.contains(where: { $0.kind == .operator && $0.name == op.symbol && $0.schema == schema }) {
      try checkSchema(Syntax.QualifiedName([name, op.symbol]))
      return .schema(name)
    }
    guard
      catalog.extensions.contains(where: {
        $0.schema == schema && $0.operators.contains { $0.symbol.text == op.symbol }
      })
    else {
      throw SQLError(
        .undefinedFunction, "operator does not exist: \((op.schema + [op.symbol]).joined(separator: "."))",
        position: position)
    }
    return .builtIn
  }

  private func unary(
    _ op: Syntax.OperatorName, _ operand: Syntax.Expression, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let operators = try operators(of: op, at: position)
    if op.symbol == "+" || op.symbol == "-", case .number(let text) = operand.kind {
      return try number(op.symbol == "-" ? "-" + text : text, at: position)
    }
    let value = try bind(operand, scope, clause)
    return try resolver.choosing(in: operators) { () throws(SQLError) in
      noted(try resolver.operatorCall(op.symbol, nil, value, at: position))
    }
  }

  private func binary(
    _ op: Syntax.OperatorName, _ left: Syntax.Expression, _ right: Syntax.Expression, _ scope: Scope,
    _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let operators = try operators(of: op, at: position)
    func compare(_ a: [TypedExpression], _ b: [TypedExpression]) throws(SQLError) -> TypedExpression {
      try resolver.choosing(in: operators) { () throws(SQLError) in
        try resolver.rowCompare(op.symbol, a, b, at: position)
      }
    }
    if case .row(let a, _) = left.kind {
      if case .row(let b, _) = right.kind {
        return try compare(try bind(fields: a, scope, clause), try bind(fields: b, scope, clause))
      }
      if case .subquery(let query) = right.kind {
        let count = try expandingRows(a, scope, clause).count
        let values = try rowSubquery(query, count: count, scope, clause, at: position)
        return try compare(try bind(fields: a, scope, clause), values)
      }
    }
    let (a, b) = (try bind(left, scope, clause), try bind(right, scope, clause))
    return try resolver.choosing(in: operators) { () throws(SQLError) in
      noted(try resolver.operatorCall(op.symbol, a, b, at: position))
    }
  }

  private func like(
    _ like: Syntax.Like, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let operand = try bind(like.operand, scope, clause)
    var pattern = try bind(like.pattern, scope, clause)
    let name: String
    switch like.kind {
    case .like: name = like.negated ? "!~~" : "~~"
    case .ilike: name = like.negated ? "!~~*" : "~~*"
    case .similar: name = like.negated ? "!~" : "~"
    }
    if like.kind == .similar {
      let escape = try like.escape.map { (e) throws(SQLError) in [try bind(e, scope, clause)] } ?? []
      pattern = try resolver.scalarCall("similar_to_escape", [pattern] + escape, at: position)
    } else if let escape = like.escape {
      pattern = try resolver.scalarCall("like_escape", [pattern, try bind(escape, scope, clause)], at: position)
    }
    return try resolver.operatorCall(name, operand, pattern, at: position)
  }

  private func between(
    _ between: Syntax.Between, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let operand = try bind(between.operand, scope, clause)
    let low = try bind(between.low, scope, clause)
    let high = try bind(between.high, scope, clause)
    func inside(_ low: TypedExpression, _ high: TypedExpression) throws(SQLError) -> TypedExpression {
      let atLeast = try resolver.operatorCall(">=", operand, low, at: position)
      let atMost = try resolver.operatorCall("<=", operand, high, at: position)
      return try resolver.and([atLeast, atMost], at: position)
    }
    var result = try inside(low, high)
    if between.symmetric { result = try resolver.or([result, try inside(high, low)], at: position) }
    guard between.negated else { return result }
    if !between.symmetric {
      let below = try resolver.operatorCall("<", operand, low, at: position)
      let above = try resolver.operatorCall(">", operand, high, at: position)
      return try resolver.or([below, above], at: position)
    }
    return try resolver.not(result, at: position)
  }

  private func isNull(
    _ operand: Syntax.Expression, negated: Bool, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if case .row(let elements, _) = operand.kind, !elements.isEmpty {
      // A row is null when all its fields are, and not null when none is.
      var tests: [TypedExpression] = []
      for element in try bind(fields: elements, scope, clause) {
        tests.append(TypedExpression(.isNull(try resolver.settle(element), negated: negated), .bool, at: position))
      }
      return try resolver.and(tests, at: position)
    }
    let value = try resolver.settle(try bind(operand, scope, clause))
    if case .row(let fields, _) = value.node {
      return try resolver.and(
        fields.map { TypedExpression(.isNull($0, negated: negated), .bool, at: position) }, at: position)
    }
    if value.type.id.isRecord {
      let test = negated ? RecordFunctions.isNotNull : RecordFunctions.isNull
      return TypedExpression(.call(test, [value]), .bool, at: position)
    }
    return TypedExpression(.isNull(value, negated: negated), .bool, at: position)
  }

  /// Rows are distinct when any two of their fields are.
  private func isDistinct(
    _ left: TypedExpression, _ right: TypedExpression, negated: Bool, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    guard case .row(let a, _) = left.node, case .row(let b, _) = right.node, a.count == b.count, !a.isEmpty else {
      return try resolver.isDistinct(left, right, negated: negated, at: position)
    }
    var tests: [TypedExpression] = []
    for (x, y) in zip(a, b) { tests.append(try isDistinct(x, y, negated: false, at: position)) }
    let any = tests.count == 1 ? tests[0] : try resolver.or(tests, at: position)
    return negated ? try resolver.not(any, at: position) : any
  }

  private func inList(
    _ operand: Syntax.Expression, _ list: [Syntax.Expression], negated: Bool, _ scope: Scope, _ clause: Clause,
    at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if case .row(let left, _) = operand.kind {
      let bound = try bind(fields: left, scope, clause)
      var tests: [TypedExpression] = []
      for item in list {
        guard case .row(let right, _) = item.kind else {
          let whole = TypedExpression(.row(bound), .record, at: position)
          tests.append(try resolver.operatorCall("=", whole, try bind(item, scope, clause), at: position))
          continue
        }
        tests.append(try resolver.rowCompare("=", bound, try bind(fields: right, scope, clause), at: position))
      }
      let any = tests.count == 1 ? tests[0] : try resolver.or(tests, at: position)
      return negated ? try resolver.not(any, at: position) : any
    }
    return try resolver.inList(
      try bind(operand, scope, clause), try bind(list, scope, clause), negated: negated, at: position)
  }

  private func quantified(
    _ quantified: Syntax.Quantified, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let name: String
    var operators: OperatorScope?
    switch quantified.comparison {
    case .op(let op):
      operators = try self.operators(of: op, at: position)
      name = op.symbol
    case .like(.like, let negated): name = negated ? "!~~" : "~~"
    case .like(.ilike, let negated): name = negated ? "!~~*" : "~~*"
    case .like(.similar, _):
      throw SQLError(.featureNotSupported, "SIMILAR TO ANY is not supported", position: position)
    }
    switch quantified.source {
    case .query(let query):
      return try quantifiedQuery(
        quantified.left, name, in: operators, all: quantified.quantifier == .all, query, negated: false, scope, clause,
        at: position)
    case .array(let array):
      let (left, right) = (try bind(quantified.left, scope, clause), try bind(array, scope, clause))
      return try resolver.choosing(in: operators) { () throws(SQLError) in
        try resolver.quantified(left, name, right, all: quantified.quantifier == .all, at: position)
      }
    }
  }

  // MARK: Arrays and CASE

  private func array(
    _ elements: [Syntax.Expression], _ expected: SQLType?, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    var parts: [TypedExpression] = []
    for element in elements {
      if case .array(let inner) = element.kind {
        parts.append(try array(inner, expected, scope, clause, at: place(element.position)))
      } else {
        parts.append(try bind(element, scope, clause))
      }
    }
    return try resolver.array(parts, expected: expected, at: position)
  }

  private func subscripted(
    _ base: Syntax.Expression, _ subscripts: [Syntax.Subscript], _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let value = try bind(base, scope, clause)
    guard subscripts.contains(where: \.isSlice) else {
      var indexes: [TypedExpression] = []
      for item in subscripts {
        guard let index = item.upper else {
          throw SQLError(.syntaxError, "array subscript missing", position: position)
        }
        indexes.append(try bind(index, scope, clause))
      }
      return try resolver.subscripts(value, indexes, at: position)
    }
    guard value.type.isArray else {
      throw SQLError(
        .datatypeMismatch, "cannot subscript type \(value.type.description) because it does not support subscripting",
        position: position)
    }
    var bounds: [(lower: TypedExpression?, upper: TypedExpression?)] = []
    for item in subscripts {
      func bound(_ part: Syntax.Expression?) throws(SQLError) -> TypedExpression? {
        guard let part else { return nil }
        return try resolver.coerce(try bind(part, scope, clause), to: .int4, .assignment)
      }
      // In a slice, a plain index i means 1:i.
      let lower = item.isSlice ? try bound(item.lower) : .constant(.int(1), .int4)
      bounds.append((lower, try bound(item.upper)))
    }
    return TypedExpression(.slice(value, bounds), value.type, at: position)
  }

  private func caseWhen(
    _ syntax: Syntax.Case, _ scope: Scope, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let operand = try syntax.operand.map { (o) throws(SQLError) in try bind(o, scope, clause) }
    var branches: [(condition: TypedExpression, result: TypedExpression)] = []
    for branch in syntax.branches {
      branches.append((try bind(branch.condition, scope, clause), try bind(branch.result, scope, clause)))
    }
    let otherwise = try syntax.otherwise.map { (o) throws(SQLError) in try bind(o, scope, clause) }
    return try resolver.cases(operand: operand, branches, otherwise: otherwise, at: position)
  }
}
