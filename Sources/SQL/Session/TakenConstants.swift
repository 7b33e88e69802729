internal import Platform
internal import Syntax
internal import Values

// The constants of a statement that mean the same as parameters.
//
// The usual ones are those that are stored, added to a column, or compared with one or its members in WHERE or ON, also in queries
// within. Wider reaches have the arguments of functions, the operands of such values, outputs, offsets and all parts of a change
// of rows. None has what may have to be the same as another expression, as for GROUP BY or for an index, or what is read as two
// types, as before BETWEEN.
//
// Lists are filled up, so that those of similar lengths have one pattern, whose plan knows about how long they are.

/// Puts parameters in the place of constants, and keeps those.
struct TakenConstants {
  enum Reach {
    case usual, all
    /// Of all, those that are marked, in the order in which they are met.
    case only([Bool])
  }
  static let most = 512
  private static let mostRows = 16
  private static let longestFilled = 128

  let isWide: Bool
  private var marks: [Bool]?
  private var met = 0
  private(set) var constants: [StatementPattern.Constant] = []
  /// Of all parameters: the statement's own come first.
  private(set) var types: [SQLType]
  /// The strings among them, each as often as it is written.
  private(set) var texts: [String] = []

  init(_ reach: Reach, behind given: [SQLType]) {
    types = given
    if case .usual = reach { isWide = false } else { isWide = true }
    if case .only(let marked) = reach { marks = marked }
  }

  /// The next power of two, unless the list is long.
  static func filledLength(_ length: Int) -> Int {
    length < 2 || length >= longestFilled ? length : 1 << (Int.bitWidth - (length - 1).leadingZeroBitCount)
  }

  /// Nil for what has no pattern.
  mutating func statement(_ statement: Syntax.Statement) -> Syntax.Statement? {
    switch statement {
    case .query(let inner): return .query(query(inner))
    case .insert(let inner): return insert(inner).map(Syntax.Statement.insert)
    case .update(var update):
      update.assignments = assignments(update.assignments)
      update.condition = update.condition.map { condition($0) }
      if isWide { (update.with, update.from) = (with(update.with), update.from.map { reference($0) }) }
      return .update(update)
    case .delete(var delete):
      delete.condition = delete.condition.map { condition($0) }
      if isWide { (delete.with, delete.using) = (with(delete.with), delete.using.map { reference($0) }) }
      return .delete(delete)
    default: return nil
    }
  }

  private mutating func insert(_ insert: Syntax.Insert) -> Syntax.Insert? {
    var changed = insert
    if case .query(var source) = insert.source {
      if case .values(let rows) = source.body {
        guard rows.count <= Self.mostRows else { return nil }
        source.body = .values(rows.mappingTrees { $0.map { value($0) } })
      } else if isWide {
        source = query(source)
      }
      changed.source = .query(source)
    }
    guard isWide else { return changed }
    changed.with = with(insert.with)
    if case .update(let set, let wanted)? = insert.onConflict?.action {
      changed.onConflict?.action = .update(assignments(set), condition: wanted.map { condition($0) })
    }
    return changed
  }

  private mutating func with(_ with: Syntax.With?) -> Syntax.With? {
    guard var changed = with else { return nil }
    for (place, table) in changed.tables.enumerated() {
      if case .query(let inner) = table.statement {
        changed.tables[place].statement = .query(query(inner))
      } else if isWide, !StackGuard.isLow, let inner = statement(table.statement) {
        changed.tables[place].statement = inner
      }
    }
    return changed
  }

  private mutating func query(_ query: Syntax.Query) -> Syntax.Query {
    if StackGuard.isLow { return query }
    var changed = query
    changed.with = with(query.with)
    switch query.body {
    case .select(var select):
      let hasFreeOutputs = isWide && select.hasFreeOutputs && query.orderBy.allSatisfy(\.expression.namesAnOutput)
      for (place, target) in select.targets.enumerated() {
        if target.expression.isQuery {
          select.targets[place].expression = condition(target.expression)
        } else if hasFreeOutputs {
          select.targets[place].expression = value(target.expression)
        }
      }
      for place in select.from.indices { select.from[place] = reference(select.from[place]) }
      select.condition = select.condition.map { condition($0) }
      changed.body = .select(select)
    case .setOperation(var operation):
      (operation.left, operation.right) = (self.query(operation.left), self.query(operation.right))
      changed.body = .setOperation(operation)
    case .values(let rows) where isWide && rows.count <= Self.mostRows:
      changed.body = .values(rows.mappingTrees { $0.map { value($0) } })
    case .values, .table: break
    }
    if isWide { changed.offset = query.offset.map { value($0) } }
    return changed
  }

  private mutating func reference(_ reference: Syntax.TableReference) -> Syntax.TableReference {
    switch reference {
    case .subquery(var derived):
      derived.query = query(derived.query)
      return .subquery(derived)
    case .function(var function) where isWide:
      for place in function.items.indices { function.items[place].call = value(function.items[place].call) }
      return .function(function)
    case .join(var join) where !StackGuard.isLow:
      join.left = self.reference(join.left)
      join.right = self.reference(join.right)
      if case .on(let on) = join.condition { join.condition = .on(condition(on)) }
      return .join(join)
    default: return reference
    }
  }

  private mutating func assignments(_ all: [Syntax.Assignment]) -> [Syntax.Assignment] {
    all.map { assignment in
      guard case .single(let target, let given) = assignment, target.path.isEmpty else { return assignment }
      guard case .binary(let sign, let column, let other) = given.kind, case .column = column.kind,
        sign.symbol == "+" || sign.symbol == "-"
      else { return .single(target, value(given)) }
      return .single(target, Syntax.Expression(.binary(sign, column, value(other)), given.position))
    }
  }

  private mutating func condition(_ condition: Syntax.Expression) -> Syntax.Expression {
    if StackGuard.isLow { return condition }
    var changed = condition
    switch condition.kind {
    case .and(let parts): changed.kind = .and(parts.map { self.condition($0) })
    case .or(let parts): changed.kind = .or(parts.map { self.condition($0) })
    case .not(let part): changed.kind = .not(self.condition(part))
    case .exists(let inner): changed.kind = .exists(query(inner))
    case .subquery(let inner): changed.kind = .subquery(query(inner))
    case .inQuery(let left, let inner, let negated): changed.kind = .inQuery(left, query(inner), negated: negated)
    case .binary(let sign, let left, let right) where isWide || Intrinsic.Comparison(symbol: sign.symbol) != nil:
      if left.isOfColumn {
        changed.kind = .binary(sign, left, value(right))
      } else if isWide, right.isOfColumn {
        changed.kind = .binary(sign, value(left), right)
      }
    case .like(var like) where like.kind != .similar && like.escape == nil && like.operand.isOfColumn:
      like.pattern = value(like.pattern)
      changed.kind = .like(like)
    case .inList(let column, let list, false):
      guard column.isColumnOrMember else { break }
      changed.kind = .inList(column, alternatives(list), negated: false)
    case .quantified(var any) where any.quantifier == .any && any.comparison == .op(.init(symbol: "=")):
      guard case .column = any.left.kind, case .array(let array) = any.source else { break }
      if case .array(let list) = array.kind, isWide || list.allSatisfy(\.isNumber) {
        any.source = .array(Syntax.Expression(.array(alternatives(list)), array.position))
      } else if isWide {
        any.source = .array(value(array))
      }
      changed.kind = .quantified(any)
    case .between(var between):
      guard case .column = between.operand.kind, !between.symmetric else { break }
      (between.low, between.high) = (value(between.low), value(between.high))
      changed.kind = .between(between)
    default: break
    }
    return changed
  }

  /// A list of which any may be equal, with its last constant repeated.
  private mutating func alternatives(_ list: [Syntax.Expression]) -> [Syntax.Expression] {
    var items = list.map { value($0) }
    guard let last = list.last, last.isLiteral else { return items }
    let written = texts.count
    for _ in list.count..<Self.filledLength(list.count) { items.append(value(last)) }
    texts.removeLast(texts.count - written)
    return items
  }

  private mutating func value(_ expression: Syntax.Expression) -> Syntax.Expression {
    var changed = expression
    switch expression.kind {
    case .number(let digits):
      let number = Int64(digits)
      let type: SQLType = number.map { Int32(exactly: $0) == nil ? .int8 : .int4 } ?? .numeric
      changed = parameter(for: expression, number.map { .integer($0) } ?? .text(digits), type)
    case .string(let text): changed = parameter(for: expression, .text(text), .unknown)
    case .cast(let operand, let type, let form):
      guard case .string(let text) = operand.kind else { return isWide ? operands(of: expression) : expression }
      // Such a literal is refused wherever it stands if it does not fit, and counts as a constant where functions are inlined.
      if isWide, !type.modifiers.isEmpty { break }
      changed.kind = .cast(
        parameter(for: operand, .text(text), type.isPlainInterval ? .interval : .unknown), type, form)
    case .function(var call) where !isWide:
      guard call.changesCase, case .string = call.arguments[0].value.kind else { break }
      call.arguments[0].value = value(call.arguments[0].value)
      changed.kind = .function(call)
    case .subquery(let inner): changed.kind = .subquery(query(inner))
    default: if isWide { changed = operands(of: expression) }
    }
    return changed
  }

  private mutating func operands(of expression: Syntax.Expression) -> Syntax.Expression {
    if StackGuard.isLow { return expression }
    var changed = expression
    switch expression.kind {
    case .cast(let operand, let type, let form): changed.kind = .cast(value(operand), type, form)
    case .binary(let sign, let left, let right): changed.kind = .binary(sign, value(left), value(right))
    case .atTimeZone(let time, let zone): changed.kind = .atTimeZone(value(time), value(zone))
    case .array(let parts): changed.kind = .array(parts.map { value($0) })
    case .coalesce(let parts): changed.kind = .coalesce(parts.map { value($0) })
    case .greatest(let parts): changed.kind = .greatest(parts.map { value($0) })
    case .least(let parts): changed.kind = .least(parts.map { value($0) })
    case .function(var call) where call.over == nil && call.orderBy.isEmpty:
      for place in call.arguments.indices { call.arguments[place].value = value(call.arguments[place].value) }
      changed.kind = .function(call)
    case .caseWhen(var choice):
      for (place, branch) in choice.branches.enumerated() {
        choice.branches[place].condition = choice.operand == nil ? condition(branch.condition) : value(branch.condition)
        choice.branches[place].result = value(branch.result)
      }
      choice.otherwise = choice.otherwise.map { value($0) }
      changed.kind = .caseWhen(choice)
    default: break
    }
    return changed
  }

  private mutating func parameter(
    for literal: Syntax.Expression, _ constant: StatementPattern.Constant, _ type: SQLType
  ) -> Syntax.Expression {
    defer { met += 1 }
    if let marks, met >= marks.count || !marks[met] { return literal }
    constants.append(constant)
    types.append(type)
    if case .string(let text) = literal.kind { texts.append(text) }
    return Syntax.Expression(.parameter(types.count), literal.position)
  }
}

extension Syntax.Select {
  /// Whether no output has to be the same as another expression.
  fileprivate var hasFreeOutputs: Bool {
    if case .on? = distinct { return false }
    return groupBy.isEmpty
  }
}

extension Syntax.TypeName {
  /// Whether it is an interval whose text means what it says, whatever column it is meant for.
  fileprivate var isPlainInterval: Bool {
    name.parts == ["pg_catalog", "interval"] && intervalFields == nil && modifiers.isEmpty && arrayBounds.isEmpty
  }
}

extension Syntax.Expression {
  fileprivate var isQuery: Bool {
    switch kind {
    case .exists, .subquery: true
    default: false
    }
  }

  fileprivate var isNumber: Bool { if case .number = kind { true } else { false } }

  /// As an item of ORDER BY: by its name or number, if at all.
  fileprivate var namesAnOutput: Bool { if case .column = kind { true } else { isNumber } }

  fileprivate var isLiteral: Bool {
    switch kind {
    case .number, .string: true
    case .cast(let operand, _, _): if case .string = operand.kind { true } else { false }
    default: false
    }
  }

  /// Whether it is a column or a member of one that a constant names, perhaps cast or in one case.
  fileprivate var isOfColumn: Bool {
    var inner = self
    if case .function(let call) = kind, call.changesCase { inner = call.arguments[0].value }
    if case .cast(let operand, _, _) = inner.kind { inner = operand }
    return inner.isColumnOrMember
  }

  fileprivate var isColumnOrMember: Bool {
    var inner = self
    while case .binary(let sign, let whole, let name) = inner.kind, name.isLiteral,
      ["->", "->>", "#>", "#>>"].contains(sign.symbol)
    {
      inner = whole
    }
    if case .column = inner.kind { return true } else { return false }
  }
}

extension Syntax.FunctionCall {
  /// How mappers compare without regard to case.
  fileprivate var changesCase: Bool { arguments.count == 1 && (name.name == "upper" || name.name == "lower") }
}
