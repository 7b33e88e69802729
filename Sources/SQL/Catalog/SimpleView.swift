internal import Syntax
internal import Values

// Views that one can write through: those whose rows are rows of one relation, as they are.
//
// PostgreSQL's rules: one relation in FROM; no DISTINCT, GROUP BY, HAVING, set operation, WITH, LIMIT or OFFSET; no
// aggregates, windows or functions of sets in the list. A column can be written if it is a plain column of that relation.

/// A view that selects from one relation.
struct SimpleView {
  let source: Syntax.RelationReference
  let select: Syntax.Select

  /// - Throws: why it is none, as PostgreSQL says it.
  init(_ view: ViewDescriptor, _ catalog: CatalogSnapshot) throws(Obstacle) {
    let query = view.query
    let notOne = "Views that do not select from a single table or view are not automatically updatable."
    var select: Syntax.Select
    switch query.body {
    case .select(let written): select = written
    case .setOperation:
      throw Obstacle("Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable.")
    case .values: throw Obstacle(notOne)
    case .table(let name):
      let star = Syntax.Target(expression: Syntax.Expression(.star([])))
      select = Syntax.Select(targets: [star], from: [.relation(Syntax.RelationReference(relation: name))])
    }
    if select.distinct != nil { throw Obstacle("Views containing DISTINCT are not automatically updatable.") }
    if !select.groupBy.isEmpty { throw Obstacle("Views containing GROUP BY are not automatically updatable.") }
    if select.having != nil { throw Obstacle("Views containing HAVING are not automatically updatable.") }
    if query.with != nil { throw Obstacle("Views containing WITH are not automatically updatable.") }
    if query.limit != nil || query.offset != nil {
      throw Obstacle("Views containing LIMIT or OFFSET are not automatically updatable.")
    }
    let calls = SimpleView.calls(select.targets, catalog.registry(.complete, searchPath: view.searchPath))
    for (kind, what) in [(CallKind.aggregate, "aggregate"), (.window, "window"), (.set, "set-returning")]
    where calls.contains(kind) {
      throw Obstacle("Views that return \(what) functions are not automatically updatable.")
    }
    guard select.from.count == 1, case .relation(let source) = select.from[0], source.asOf == nil else {
      throw Obstacle(notOne)
    }
    if source.sample != nil { throw Obstacle("Views containing TABLESAMPLE are not automatically updatable.") }
    switch try? catalog.relation(source.relation.name, searchPath: view.searchPath) {
    case .table(let table) where table.materialized == nil: break
    case .view: break
    default: throw Obstacle(notOne)
    }
    self.source = source
    self.select = select
  }

  /// Why a view cannot be written through.
  struct Obstacle: Error {
    let reason: String
    init(_ reason: String) { self.reason = reason }
  }

  private enum CallKind { case aggregate, window, set }

  private static func calls(_ targets: [Syntax.Target], _ registry: FunctionRegistry) -> Set<CallKind> {
    var found: Set<CallKind> = []
    for target in targets {
      _ = target.expression.mapped { node in
        guard case .function(let call) = node.kind else { return node }
        let name = call.name.name
        if call.over != nil {
          found.insert(.window)
        } else if registry.functions(named: name).isAggregate {
          found.insert(.aggregate)
        } else if !registry.functions(named: name).sets.isEmpty
          || !registry.functions(named: call.name.parts.joined(separator: ".")).sets.isEmpty
        {
          found.insert(.set)
        }
        return node
      }
    }
    return found
  }

  /// The number of the column of `relation`, from which the view selects, that each column of the view is; nil for others.
  func columns(of relation: Relation) -> [Int?] {
    var own: [(number: Int, name: String)] = relation.columnNames
    let aliases = source.alias?.columns ?? []
    for (place, alias) in aliases.enumerated() where place < own.count { own[place].name = alias.text }
    return select.targets.flatMap { target -> [Int?] in
      switch target.expression.kind {
      case .star: own.map(\.number)
      case .column(let parts): [own.first { $0.name == parts.last }?.number]
      default: [nil]
      }
    }
  }
}

extension Relation {
  /// The columns of a table or view, as they are numbered.
  var columnNames: [(number: Int, name: String)] {
    switch self {
    case .table(let table): table.live.map { ($0.number, $0.name) }
    case .view(let view): view.columns.enumerated().map { ($0 + 1, $1.name) }
    default: []
    }
  }
}

extension CatalogSnapshot {
  /// What can be done to a relation's rows, as bits of PostgreSQL's commands (`pg_relation_is_updatable`): 4 UPDATE, 8 INSERT,
  /// 16 DELETE. Where `columns` are given, INSERT and UPDATE of these.
  func changes(to relation: Relation, withTriggers: Bool, columns: Set<Int>? = nil, depth: Int = 0) -> Int {
    let all = 4 | 8 | 16
    switch relation {
    case .table(let table): return table.materialized == nil ? all : 0
    case .system(let system): return system.id.rawValue < 10_000 ? all : 0
    case .view(let view):
      guard depth < 100 else { return 0 }
      var events = 0
      for trigger in triggers[view.id] ?? [] where withTriggers && trigger.kind.contains(.insteadOf) {
        if trigger.kind.contains(.update) { events |= 4 }
        if trigger.kind.contains(.insert) { events |= 8 }
        if trigger.kind.contains(.delete) { events |= 16 }
      }
      guard events != all, let simple = try? SimpleView(view, self),
        let below = try? self.relation(simple.source.relation.name, searchPath: view.searchPath)
      else { return events }
      let map = simple.columns(of: below).prefix(view.columns.count)
      let written = map.enumerated().compactMap { place, number in
        columns?.contains(place + 1) ?? true ? number : nil
      }
      let own = written.isEmpty ? 16 : all
      return events
        | (own & changes(to: below, withTriggers: withTriggers, columns: Set(written), depth: depth + 1))
    default: return 0
    }
  }

  /// Whether UPDATE and DELETE can change a column.
  func isUpdatable(_ column: Int, of relation: Relation, withTriggers: Bool) -> Bool {
    changes(to: relation, withTriggers: withTriggers, columns: [column]) & (4 | 16) == 4 | 16
  }
}
