internal import Platform
internal import Syntax
internal import Values

// A statement without the constants that differ from one time to the next.
//
//   UPDATE t SET n = n + 5 WHERE id = 7 LIMIT 1    ─▶    UPDATE t SET n = n + $1 WHERE id = $2 LIMIT 1,  int4 5, int4 7
//
// Only constants are taken out that mean the same as parameters: those that are stored, added to a column, or compared with
// one or its members in WHERE or ON, also those of queries within. Elsewhere it may matter that two expressions are the same, as to
// GROUP BY. A number has the type that its digits give it; a string gets its type as a parameter does. Lists are filled up, so that
// those of similar lengths have one pattern, whose plan knows about how long they are.

/// The pattern of a statement, and its own constants.
struct StatementPattern {
  /// What statements have in common that can share a plan.
  struct Key: Hashable {
    var statement: Syntax.Statement
    var types: [SQLType]
  }
  enum Constant {
    case integer(Int64)
    /// To be read as its parameter's type.
    case text(String)
  }
  private static let mostRows = 16
  private static let mostConstants = 512
  private static let longestFilled = 128

  let key: Key
  let hash: Int
  let constants: [Constant]

  /// Nil if it has no such constants, or very many.
  init?(_ statement: Syntax.Statement, text: String) {
    var taken = Taken()
    let pattern: Syntax.Statement
    switch statement {
    case .query(let query): pattern = .query(taken.query(query))
    case .insert(var insert):
      guard case .query(var query) = insert.source, case .values(let rows) = query.body, rows.count <= Self.mostRows
      else { return nil }
      query.body = .values(rows.mappingTrees { $0.map { taken.constant($0) } })
      insert.source = .query(query)
      pattern = .insert(insert)
    case .update(var update):
      update.assignments = update.assignments.map { assignment in
        guard case .single(let column, let value) = assignment, column.path.isEmpty else { return assignment }
        return .single(column, taken.assigned(value))
      }
      update.condition = update.condition.map { taken.condition($0) }
      pattern = .update(update)
    case .delete(var delete):
      delete.condition = delete.condition.map { taken.condition($0) }
      pattern = .delete(delete)
    default: return nil
    }
    guard 1...Self.mostConstants ~= taken.constants.count, Self.isASCII(text, but: taken.texts) else { return nil }
    key = Key(statement: pattern, types: taken.types)
    hash = key.hashValue
    constants = taken.constants
  }

  /// Whether all that is beyond ASCII, or may be an escape for it, lies in the constants. Trees are compared as strings are, for
  /// which é is the same as e with an accent.
  private static func isASCII(_ text: String, but constants: [String]) -> Bool {
    func counts(_ text: String) -> SIMD2<Int> {
      var counts = SIMD2<Int>.zero
      for byte in text.utf8 {
        if byte >= 0x80 { counts.x += 1 }
        if byte == UInt8(ascii: "\\") || byte == UInt8(ascii: "&") { counts.y += 1 }
      }
      return counts
    }
    var left = counts(text)
    if left == .zero { return true }
    for constant in constants { left &-= counts(constant) }
    return left == .zero
  }

  /// The constants that were taken out so far.
  private struct Taken {
    var constants: [Constant] = []
    var types: [SQLType] = []
    /// The strings among them, each as often as it is written.
    var texts: [String] = []

    mutating func constant(_ expression: Syntax.Expression) -> Syntax.Expression {
      switch expression.kind {
      case .number(let digits):
        let value = Int64(digits)
        constants.append(value.map(Constant.integer) ?? .text(digits))
        types.append(value.map { Int32(exactly: $0) == nil ? .int8 : .int4 } ?? .numeric)
      case .string(let text):
        constants.append(.text(text))
        texts.append(text)
        types.append(.unknown)
      case .cast(let operand, let type, let form):
        guard case .string = operand.kind else { return expression }
        return Syntax.Expression(.cast(constant(operand), type, form), expression.position)
      case .function(var call):
        guard call.changesCase, case .string = call.arguments[0].value.kind else { return expression }
        call.arguments[0].value = constant(call.arguments[0].value)
        return Syntax.Expression(.function(call), expression.position)
      case .subquery(let inner): return Syntax.Expression(.subquery(query(inner)), expression.position)
      default: return expression
      }
      return Syntax.Expression(.parameter(constants.count), expression.position)
    }

    /// A list of which any may be equal, with its last constant repeated up to a power of two.
    private mutating func alternatives(_ list: [Syntax.Expression]) -> [Syntax.Expression] {
      var items = list.map { constant($0) }
      guard let last = list.last, last.isLiteral else { return items }
      let written = texts.count
      while items.count.nonzeroBitCount > 1, items.count < StatementPattern.longestFilled {
        items.append(constant(last))
      }
      texts.removeLast(texts.count - written)
      return items
    }

    mutating func query(_ query: Syntax.Query) -> Syntax.Query {
      if StackGuard.isLow { return query }
      var changed = query
      for (place, table) in (query.with?.tables ?? []).enumerated() {
        if case .query(let inner) = table.statement {
          changed.with?.tables[place].statement = .query(self.query(inner))
        }
      }
      switch query.body {
      case .select(var select):
        for place in select.targets.indices where select.targets[place].expression.isQuery {
          select.targets[place].expression = condition(select.targets[place].expression)
        }
        for place in select.from.indices { select.from[place] = reference(select.from[place]) }
        select.condition = select.condition.map { condition($0) }
        changed.body = .select(select)
      case .setOperation(var operation):
        (operation.left, operation.right) = (self.query(operation.left), self.query(operation.right))
        changed.body = .setOperation(operation)
      case .values, .table: break
      }
      return changed
    }

    private mutating func reference(_ reference: Syntax.TableReference) -> Syntax.TableReference {
      switch reference {
      case .subquery(var derived):
        derived.query = query(derived.query)
        return .subquery(derived)
      case .join(var join) where !StackGuard.isLow:
        join.left = self.reference(join.left)
        join.right = self.reference(join.right)
        if case .on(let on) = join.condition { join.condition = .on(condition(on)) }
        return .join(join)
      default: return reference
      }
    }

    mutating func assigned(_ value: Syntax.Expression) -> Syntax.Expression {
      guard case .binary(let sign, let column, let other) = value.kind, case .column = column.kind,
        sign.symbol == "+" || sign.symbol == "-"
      else { return constant(value) }
      return Syntax.Expression(.binary(sign, column, constant(other)), value.position)
    }

    mutating func condition(_ condition: Syntax.Expression) -> Syntax.Expression {
      if StackGuard.isLow { return condition }
      var changed = condition
      switch condition.kind {
      case .and(let parts): changed.kind = .and(parts.map { self.condition($0) })
      case .or(let parts): changed.kind = .or(parts.map { self.condition($0) })
      case .not(let part): changed.kind = .not(self.condition(part))
      case .exists(let inner): changed.kind = .exists(query(inner))
      case .subquery(let inner): changed.kind = .subquery(query(inner))
      case .inQuery(let left, let inner, let negated): changed.kind = .inQuery(left, query(inner), negated: negated)
      case .binary(let sign, let column, let other) where Intrinsic.Comparison(symbol: sign.symbol) != nil:
        if column.isOfColumn { changed.kind = .binary(sign, column, constant(other)) }
      case .like(var like) where like.kind != .similar && like.escape == nil && like.operand.isOfColumn:
        like.pattern = constant(like.pattern)
        changed.kind = .like(like)
      case .inList(let column, let list, false):
        guard column.isColumnOrMember else { break }
        changed.kind = .inList(column, alternatives(list), negated: false)
      case .quantified(var any) where any.quantifier == .any && any.comparison == .op(.init(symbol: "=")):
        guard case .column = any.left.kind, case .array(let array) = any.source, case .array(let list) = array.kind,
          list.allSatisfy({ if case .number = $0.kind { true } else { false } })
        else { break }
        any.source = .array(Syntax.Expression(.array(alternatives(list)), array.position))
        changed.kind = .quantified(any)
      case .between(var between):
        guard case .column = between.operand.kind, !between.symmetric else { break }
        (between.low, between.high) = (constant(between.low), constant(between.high))
        changed.kind = .between(between)
      default: break
      }
      return changed
    }
  }

  /// The place in this statement that a place is in another one of the pattern; nil if that is not known.
  func position(_ position: Int, in other: Syntax.Statement) -> Int? {
    zip(Self.positions(other), Self.positions(key.statement)).first { $0.0 == position }?.1
  }

  private static func positions(_ statement: Syntax.Statement) -> [Int] {
    var found: [Int] = []
    let note = QueryChange(expression: { expression in
      found.append(expression.position)
      return expression
    })
    var expressions: [Syntax.Expression?] = []
    switch statement {
    case .query(let query): _ = query.changed(by: note)
    case .insert(let insert):
      if case .query(let query) = insert.source { _ = query.changed(by: note) }
      expressions = insert.returning.map(\.expression)
    case .update(let update):
      for case .single(_, let value) in update.assignments { expressions.append(value) }
      expressions += [update.condition] + update.returning.map(\.expression)
    case .delete(let delete): expressions = [delete.condition] + delete.returning.map(\.expression)
    default: break
    }
    for expression in expressions { _ = expression?.changed(by: note) }
    return found
  }
}

extension Syntax.Expression {
  fileprivate var isQuery: Bool {
    switch kind {
    case .exists, .subquery: true
    default: false
    }
  }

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
