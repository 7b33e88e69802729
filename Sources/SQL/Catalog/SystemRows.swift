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
    var rows: SystemRows
  }
  private struct State {
    var catalog: CatalogSnapshot?
    var entries: [ObjectID: Entry] = [:]
  }
  private let state = Mutex(State())

  /// Of all relations together; a value takes about 50 bytes.
  private static let mostValues = 2_000_000

  func rows(
    of relation: SystemRelation, _ catalog: CatalogSnapshot, user: String, searchPath: [String],
    make: () throws(SQLError) -> [[Datum]]
  ) throws(SQLError) -> SystemRows {
    let known = state.withLock { $0.catalog === catalog ? $0.entries[relation.id] : nil }
    if let known, known.user == user, known.searchPath == searchPath { return known.rows }
    let rows = SystemRows(try make())
    // Freed outside of the lock.
    _ = state.withLock { state in
      let old = state
      if state.catalog !== catalog { state = State(catalog: catalog) }
      state.entries[relation.id] = Entry(user: user, searchPath: searchPath, rows: rows)
      let values = state.entries.values.reduce(0) { $0 + $1.rows.all.count * ($1.rows.all.first?.count ?? 0) }
      if values > Self.mostValues || ProcessMemory.isOver { state = State() }
      return old
    }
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
