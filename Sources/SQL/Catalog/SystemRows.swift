internal import Platform
internal import Synchronization
internal import Syntax
internal import Values

// The rows of system relations, kept: an ORM asks several questions for each of its tables, and making all rows for each of
// them takes time by the square of the schema.

/// The rows of a system relation, and where those with a value are.
final class SystemRows: Sendable {
  let all: [[Datum]]
  private let indexes = Mutex<[Int: [Datum: [Int32]]]>([:])

  init(_ rows: [[Datum]]) { all = rows }

  /// The numbers of the rows that have `value` in a column, in order.
  func find(_ value: Datum, at place: Int) -> [Int32] {
    if let index = indexes.withLock({ $0[place] }) { return index[value] ?? [] }
    var index: [Datum: [Int32]] = [:]
    for (number, row) in all.enumerated() where place < row.count {
      index[row[place], default: []].append(Int32(number))
    }
    indexes.withLock { $0[place] = index }
    return index[value] ?? []
  }
}

/// The rows that were made last of the relations that tell nothing but definitions.
final class SystemRowsCache: Sendable {
  private struct Entry {
    /// What rights and names are told for.
    var user: String
    var searchPath: [String]
    var rows: SystemRows?
    /// While there are none: the work that went into some of them.
    var spent = 0
  }
  private struct State {
    var catalog: CatalogSnapshot?
    var entries: [ObjectID: Entry] = [:]
  }
  private let state = Mutex(State())

  /// Of all relations together; a value takes about 50 bytes.
  private static let mostValues = 2_000_000

  /// - Parameter work: what the caller is about to spend if no rows are kept.
  /// - Returns: the rows, and what all callers have spent for want of them.
  fileprivate func find(
    _ relation: SystemRelation, _ context: SystemContext, else work: Int
  ) -> (rows: SystemRows?, spent: Int) {
    change(relation, context) { entry in
      if entry.rows == nil { entry.spent += work }
      return (entry.rows, entry.spent)
    }
  }

  fileprivate func keep(_ rows: SystemRows, of relation: SystemRelation, _ context: SystemContext) {
    change(relation, context) { $0.rows = rows }
    // Freed outside of the lock.
    _ = state.withLock { state in
      let (old, kept) = (state, state.entries.values.compactMap(\.rows))
      let values = kept.reduce(0) { $0 + $1.all.count * ($1.all.first?.count ?? 0) }
      if values > Self.mostValues || ProcessMemory.isOver { state = State() }
      return old
    }
  }

  private func change<T: Sendable>(
    _ relation: SystemRelation, _ context: SystemContext, _ body: (inout Entry) -> T
  ) -> T {
    // What goes is freed outside of the lock.
    state.withLock { state in
      let gone = state.catalog === context.catalog ? nil : state
      if gone != nil { state = State(catalog: context.catalog) }
      let old = state.entries[relation.id]
      var entry = Entry(user: context.user, searchPath: context.searchPath)
      if let old, old.user == entry.user, old.searchPath == entry.searchPath { entry = old }
      let result = body(&entry)
      state.entries[relation.id] = entry
      return (result, gone, old)
    }.0
  }
}

/// A system relation as one scan of a statement reads it: as it was when the scan first looked.
final class SystemReading {
  let relation: SystemRelation
  private let context: SystemContext
  /// Nil where the rows tell more than definitions.
  private let cache: SystemRowsCache?
  private let keyColumns: Set<String>
  private var whole: SystemRows?
  private var spent = 0

  /// Work counts objects whose rows are made: these for the system's own, which have no records, and for beginning at all.
  private static let systemWork = 256
  private static let leastWork = 8

  init(_ relation: SystemRelation, _ context: SystemContext, cache: SystemRowsCache?) {
    self.relation = relation
    self.context = context
    self.cache = cache
    keyColumns = relation.keyColumns
  }

  /// At least the rows that have these values in their columns.
  func rows(with keys: [(place: Int, value: Datum)]) throws(SQLError) -> SystemRows {
    if let whole { return whole }
    let records = context.catalog.records
    let nearest = keys.filter { keyColumns.contains(relation.columns[$0.place].name) }.compactMap { key in
      SystemFocus(key.value, context.catalog).map {
        ($0, $0.isSystemSchema ? Self.systemWork : records.count(around: $0.seeds))
      }
    }.min { $0.1 < $1.1 }
    let work = nearest.map { $0.1 + Self.leastWork } ?? 0
    spent += work
    let known = cache?.find(relation, context, else: work) ?? (rows: nil, spent: spent)
    // Until the parts have cost as much as the whole.
    if known.rows == nil, let nearest, max(known.spent, spent) < records.entries.count + Self.systemWork {
      var part = context
      part.focus = nearest.0
      return SystemRows(try relation.rows(part))
    }
    let rows = if let rows = known.rows { rows } else { SystemRows(try relation.rows(context)) }
    if known.rows == nil { cache?.keep(rows, of: relation, context) }
    whole = rows
    return rows
  }
}

extension SystemRelation {
  private static let ofDefinitions: Set<String> = [
    "pg_attrdef", "pg_attribute", "pg_cast", "pg_class", "pg_collation", "pg_constraint", "pg_depend", "pg_description",
    "pg_enum", "pg_index", "pg_indexes", "pg_inherits", "pg_namespace", "pg_operator", "pg_proc", "pg_rewrite",
    "pg_sequence", "pg_tables", "pg_trigger", "pg_type", "pg_views",
  ]

  /// Whether the columns at `places` stay what they are until a definition changes.
  func tellsDefinitions(_ places: [Int]) -> Bool {
    guard schema == .systemSchema else { return schema == .informationSchema }
    return Self.ofDefinitions.contains(name)
      && !places.contains { ["reltuples", "relpages"].contains(columns[$0].name) }
  }
}
