internal import Syntax
internal import Values

// A statement without the constants that differ from one time to the next.
//
//   UPDATE t SET n = n + 5 WHERE id = 7 LIMIT 1    ─▶    UPDATE t SET n = n + $1 WHERE id = $2 LIMIT 1,  int4 5, int4 7
//
// A number has the type that its digits give it; a string gets its type as a parameter does. Parameters that the statement has
// by itself keep their numbers. Which constants are taken out says TakenConstants.swift.

/// The pattern of a statement, and its own constants.
struct StatementPattern {
  /// What statements have in common that can share a plan.
  struct Key: Hashable {
    var statement: Syntax.Statement
    var types: [SQLType]
    /// How many of the parameters are the statements' own.
    var givenCount: Int
  }
  enum Constant: Hashable {
    case integer(Int64)
    /// To be read as its parameter's type.
    case text(String)
  }

  let key: Key
  let hash: Int
  let constants: [Constant]
  /// Whether it lacks the constants that were seen to vary (VaryingConstants.swift), rather than the usual ones.
  let isLearned: Bool
  /// Where it is that of the statement's filled text: `FilledText.sources`.
  var sources: [Int]?

  /// Nil if it has very many constants to take out, or none of the usual ones.
  ///
  /// - Parameter given: a type for each of its own parameters, which may be unknown.
  init?(
    _ statement: Syntax.Statement, text: String, given: [SQLType] = [], taking reach: TakenConstants.Reach = .usual
  ) {
    var taken = TakenConstants(reach, behind: given)
    guard let pattern = taken.statement(statement), taken.isWide || !taken.constants.isEmpty,
      taken.constants.count <= TakenConstants.most, Self.isASCII(text, but: taken.texts)
    else { return nil }
    key = Key(statement: pattern, types: taken.types, givenCount: given.count)
    hash = key.hashValue
    constants = taken.constants
    isLearned = taken.isWide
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

  /// The types of the statement's own parameters, by those of the pattern's; nil where they disagree about one.
  func ownTypes(_ all: [SQLType]) -> [SQLType]? {
    guard let sources else { return Array(all[..<key.givenCount]) }
    var own = [SQLType](repeating: .unknown, count: (sources.max() ?? -1) + 1)
    for (source, type) in zip(sources, all) {
      guard own[source] == .unknown || own[source] == type else { return nil }
      own[source] = type
    }
    return own
  }

  /// The values of the pattern's first parameters, by those of the statement's own.
  func givenValues(_ own: [Datum]) -> [Datum] { sources?.map { own[$0] } ?? own }

  /// The place in this statement of an error in another one of the pattern; nil if that is not known.
  func position(of error: SQLError, in other: Syntax.Statement) -> Int? {
    guard sources == nil, let position = error.position,
      let (_, own) = zip(Self.expressions(other), Self.expressions(key.statement)).first(where: {
        $0.0.position == position
      })
    else { return nil }
    // A string with its cast is one constant, which stands where the string does, unless a domain has to check it.
    guard case .cast(let operand, _, _) = own.kind, case .parameter(let number) = operand.kind,
      number > key.givenCount, key.types[number - 1] == .unknown, error.state != .checkViolation
    else { return own.position }
    return operand.position
  }

  private static func expressions(_ statement: Syntax.Statement) -> [Syntax.Expression] {
    var found: [Syntax.Expression] = []
    let note = QueryChange(expression: { expression in
      found.append(expression)
      return expression
    })
    var (queries, expressions): ([Syntax.Query], [Syntax.Expression?]) = ([], [])
    var (with, assignments): (Syntax.With?, [Syntax.Assignment]) = (nil, [])
    switch statement {
    case .query(let query): (queries, with) = ([query], query.with)
    case .insert(let insert):
      if case .query(let query) = insert.source { queries = [query] }
      (with, expressions) = (insert.with, insert.returning.map(\.expression))
      if case .update(let set, let condition)? = insert.onConflict?.action {
        assignments = set
        expressions.append(condition)
      }
    case .update(let update):
      queries = [Syntax.Query(body: .select(Syntax.Select(from: update.from)))]
      (with, assignments) = (update.with, update.assignments)
      expressions = [update.condition] + update.returning.map(\.expression)
    case .delete(let delete):
      queries = [Syntax.Query(body: .select(Syntax.Select(from: delete.using)))]
      (with, expressions) = (delete.with, [delete.condition] + delete.returning.map(\.expression))
    default: break
    }
    for case .single(_, let value) in assignments { expressions.append(value) }
    for query in queries { _ = query.changed(by: note) }
    for expression in expressions { _ = expression?.changed(by: note) }
    return found + (with?.tables ?? []).flatMap { Self.expressions($0.statement) }
  }
}
