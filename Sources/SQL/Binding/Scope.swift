internal import Syntax
internal import Values

// What names mean at a place of a query.

/// A column that can be named.
struct ScopeColumn {
  var name: String
  /// A slot, nearly always; the merged column of a FULL JOIN … USING is an expression.
  var expression: TypedExpression
  var table: ObjectID?
  var number: Int?
  /// Whether it is called so because `table` calls it so.
  var isPlain = false
}

extension [ScopeColumn] {
  /// - Throws: ambiguous_column (42702) where several have the name.
  func named(_ name: String, at position: Int?) throws(SQLError) -> ScopeColumn? {
    var found: Int?
    for place in indices where self[place].name == name {
      guard found == nil else {
        throw SQLError(.ambiguousColumn, "column reference \"\(name)\" is ambiguous", position: position)
      }
      found = place
    }
    return found.map { self[$0] }
  }
}

/// An item of FROM.
struct RangeItem {
  var alias: String
  /// The schema, for `schema.table.column`; nil for what has an alias or no schema.
  var schema: String?
  var columns: [ScopeColumn]
  /// The relation whose rows these are: what `tableoid` says.
  var relation: ObjectID?
  /// Whether the rows lie in the relation itself, and not in its partitions or children.
  var isOnly = false
  /// Where a row of a table can be told by its key: what the system columns are made of.
  var row: (key: FrameSlot, hasRowNumber: Bool, remover: FrameSlot?)?
  /// The rows of the recursive query whose step reads them.
  var isRecursion = false
  /// The type of its rows as values, where that is not a relation's: the composite type that a function returns.
  var rowType = SQLType.record
  /// The relation whose composite type its rows have.
  var rowsOf: ObjectID?
  /// A row of it, where that lies as one value.
  var whole: TypedExpression?
  /// Whether an outer join may have no match for it: a row of nulls alone is then no row.
  var isMissable = false
  /// The columns of a join under a name of their own: hints name those of the tables.
  var isJoin = false
  /// All slots that a table, view or subquery has within it: what FOR UPDATE OF it is about.
  var slots: Range<FrameSlot>?
  /// A record of a labelled block: `label.record.field` names it, and `record.field` names what is innermost.
  var needsSchema = false
}

/// The items of FROM that are visible together.
struct Namespace {
  var items: [RangeItem] = []
  /// What `*` expands to, and where unqualified names are looked up: joined columns (USING) appear once.
  var columns: [ScopeColumn] = []
  /// Items that are on the left of a LATERAL or a JOIN condition but may not be named there, for a better message.
  mutating func add(_ item: RangeItem) throws(SQLError) {
    items.append(item)
    columns += item.columns
  }
}

/// The names visible in one query, and those of the queries around it.
final class Scope {
  let parent: Scope?
  var namespace = Namespace()
  /// Common table expressions by name.
  var commonTables: [String: Int] = [:]
  /// The SELECT being bound, where windows and set-returning functions of its list are collected.
  var select: SelectContext?
  /// Names of tables that the statement has, and this part of it may not use.
  var unreachable: Set<String> = []
  /// Where the subquery stands that is being bound below; nil in FROM.
  var subqueryClause: Clause?

  /// The places of the names that have meant one of its items, where somebody wants to know.
  var mentions: Set<Int>?

  init(parent: Scope?) { self.parent = parent }

  func commonTable(_ name: String) -> Int? { commonTables[name] ?? parent?.commonTable(name) }
}

/// What the list of a SELECT collects while it is bound.
final class SelectContext {
  var windows: [BoundWindow] = []
  var namedWindows: [Syntax.NamedWindow] = []
  var setCalls: [FunctionScanNode.Item] = []
  /// What subqueries ask of this query's groups: aggregates over its columns alone, and GROUPING of its keys.
  var outerAggregates: [AggregateItem] = []
  var outerGroupings: [(arguments: [TypedExpression], slot: FrameSlot)] = []
  /// Outputs with subqueries, by their places. Bound a second time, a subquery would be another one.
  var outputsWithSubqueries: [(syntax: Syntax.Expression, place: Int)] = []
  /// The words of its subqueries that are values, by their numbers.
  var writtenSubqueries: [Int: Syntax.Query] = [:]
}

/// A window, bound.
struct BoundWindow {
  var name: String?
  var partition: [TypedExpression]
  var order: [SortKey]
  /// That of a RANGE still has its offsets: see `Binder.withEnds`.
  var frame: WindowNode.Frame
}

/// Where an expression stands: what is allowed in it, and how errors name the place.
enum Clause {
  case select, whereClause, groupBy, having, orderBy, joinOn, fromFunction, values, limit, returning
  case update, insert, filter, window, aggregateArgument, distinctOn
  case defaultValue, check, indexExpression, indexPredicate, generated, parameters, alterUsing, copyWhere, partition
  case partitionKey, partitionBound
  case policy

  /// As PostgreSQL says "aggregate functions are not allowed in …".
  var phrase: String {
    switch self {
    case .select: "SELECT"
    case .whereClause: "WHERE"
    case .groupBy: "GROUP BY"
    case .having: "HAVING"
    case .orderBy: "ORDER BY"
    case .joinOn: "JOIN conditions"
    case .fromFunction: "functions in FROM"
    case .values: "VALUES"
    case .limit: "LIMIT"
    case .returning: "RETURNING"
    case .update: "UPDATE"
    case .insert: "VALUES"
    case .filter: "FILTER"
    case .window: "window definitions"
    case .aggregateArgument: "aggregate function calls"
    case .distinctOn: "DISTINCT ON"
    case .defaultValue: "DEFAULT expressions"
    case .check: "check constraints"
    case .indexExpression: "index expressions"
    case .indexPredicate: "index predicates"
    case .generated: "column generation expressions"
    case .parameters: "EXECUTE parameters"
    case .alterUsing: "transform expressions"
    case .copyWhere: "COPY FROM WHERE conditions"
    case .partition: "window PARTITION BY"
    case .partitionKey: "partition key expressions"
    case .partitionBound: "partition bound"
    case .policy: "policy expressions"
    }
  }
  var allowsAggregates: Bool {
    switch self {
    case .select, .having, .orderBy, .window, .distinctOn, .partition: true
    default: false
    }
  }
  var allowsWindows: Bool {
    switch self {
    case .select, .orderBy, .distinctOn: true
    default: false
    }
  }
  var allowsSubqueries: Bool {
    switch self {
    case .defaultValue, .check, .indexExpression, .indexPredicate, .generated, .parameters, .alterUsing, .copyWhere,
      .partitionKey, .partitionBound:
      false
    default: true
    }
  }
}

extension Scope {
  /// What an unqualified name means: the column, and nil if there is none here or in an outer query.
  func column(_ name: String, at position: Int) throws(SQLError) -> ScopeColumn? {
    if let found = try namespace.columns.named(name, at: position) { return found }
    return try parent?.column(name, at: position)
  }

  /// The item of FROM that `name` names, here or in an outer query.
  func item(_ name: String, schema: String?, at position: Int) throws(SQLError) -> RangeItem? {
    let items = namespace.items
    var found: Int?
    for place in items.indices
    where items[place].alias == name && (schema == nil ? !items[place].needsSchema : items[place].schema == schema) {
      guard found == nil else {
        throw SQLError(.ambiguousAlias, "table reference \"\(name)\" is ambiguous", position: position)
      }
      found = place
    }
    guard let found else { return try parent?.item(name, schema: schema, at: position) }
    mentions?.insert(position)
    return items[found]
  }

  /// A column whose name looks like `name`, for the hint; where a table was named too, they differ by three letters at most.
  func similar(_ name: String, in table: String? = nil) -> String? {
    var best: (distance: Int, text: String)?
    for item in namespace.items where !item.isJoin {
      for column in item.columns {
        let own = editDistance(column.name, name)
        let distance = own + (table.map { editDistance($0, item.alias) } ?? 0)
        if own <= max(1, name.count / 2), table == nil || distance <= 3, distance < (best?.distance ?? Int.max) {
          best = (distance, "\(item.alias).\(column.name)")
        }
      }
    }
    return best?.text ?? parent?.similar(name, in: table)
  }
}

/// Levenshtein's distance, for hints.
func editDistance(_ a: String, _ b: String) -> Int {
  let x = Array(a.unicodeScalars)
  let y = Array(b.unicodeScalars)
  guard !x.isEmpty, !y.isEmpty, x.count <= 64, y.count <= 64 else { return max(x.count, y.count) }
  var row = Array(0...y.count)
  for i in 1...x.count {
    var diagonal = row[0]
    row[0] = i
    for j in 1...y.count {
      let above = row[j]
      row[j] = min(above + 1, row[j - 1] + 1, diagonal + (x[i - 1] == y[j - 1] ? 0 : 1))
      diagonal = above
    }
  }
  return row[y.count]
}
