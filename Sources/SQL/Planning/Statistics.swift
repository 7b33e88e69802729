internal import Encoding
internal import Synchronization
package import Values

// What the planner knows of the sizes of tables. Kept in memory and shared by all sessions; what ANALYZE has learnt is written
// down as well (StatisticsRecords.swift), the rest is found out anew after a start and at the next leader.
//
// Row counts come from, in this order: ANALYZE; a scan that reached the end of the table; a glance at some rows
// (SQLSession+Glance.swift). They are corrected by what statements insert and delete. They only steer the choice of plans:
// nothing is wrong when they are.
//
// ANALYZE also keeps some rows, taken by chance, and so does a scan to the table's end where nothing is known or the table has
// changed much. Predicates are tried on them (SampledTable.swift), so that skewed values, patterns, functions of columns and
// columns that go together are estimated alike, without a histogram for each.

/// Sizes of one table.
package struct TableStatistics: Sendable, Hashable {
  package struct Column: Sendable, Hashable {
    /// Fraction of nulls.
    package var nulls: Double
    /// Distinct values that are not null.
    package var distinct: Double
  }
  package var rows: Double
  /// How many there were when columns and sample were looked at.
  private(set) var counted: Double
  /// How many there were when plans were last asked to be made anew.
  fileprivate var planned: Double
  /// By place.
  package var columns: [Int: Column] = [:]
  package var sample = RowSample()

  package init(rows: Double) { self.init(rows: rows, counted: rows) }

  init(rows: Double, counted: Double) {
    self.rows = rows
    self.counted = counted
    planned = rows
  }

  /// Whether the table is another one by now: what its columns held says nothing any more.
  var isStale: Bool { rows > 10 * counted || counted > 10 * rows }

  /// The different values of a column that are not null; nil if nothing is known. Where they were many, they grow with the rows.
  func distinct(_ place: Int) -> Double? { columns[place].flatMap(distinct) }

  func distinct(of column: Column) -> Double? {
    guard !isStale else { return nil }
    return column.distinct >= 0.1 * counted ? column.distinct * max(rows, 1) / max(counted, 1) : column.distinct
  }
}

/// Rows of a table as they are stored, each as likely as any other (Vitter's algorithm R, 1985).
package struct RowSample: Sendable, Hashable {
  static let mostRows = SampleRows.scalarCount * 64
  /// Longer rows are abridged, or else left out: the sample stays in memory.
  private static let longestBytes = 2048
  package private(set) var rows: [[UInt8]] = []
  /// Asked for only when all rows have been offered.
  let columns = SampleColumns()
  private var seen: UInt64 = 0
  /// Rows that were too long to be kept.
  private var passedOver: UInt64 = 0
  /// Always the same sequence, so that ANALYZE twice gives the same plans.
  private var state: UInt64 = 0x5eed

  private var abridged: UInt64 = 0
  var hasAbridged: Bool { abridged > 0 }
  var abridgedFraction: Double { Double(abridged) / Double(max(seen, 1)) }

  /// What abridged rows lack of a column.
  func cut(_ place: Int, of table: TableDescriptor) -> SampleCut {
    hasAbridged ? columns.cut(place, of: table, rows) : SampleCut()
  }

  /// Whether it was offered any rows.
  var hasLooked: Bool { seen + passedOver > 0 }

  /// Without its rows where most are too long: the short ones tell nothing of those. They are shuffled, since plans may look
  /// at the first ones alone, and those of a small table have come in its order.
  var finished: RowSample {
    var sample = self
    if passedOver > seen { sample.rows = [] }
    for place in sample.rows.indices {
      let other = Int(sample.random(below: UInt64(place + 1)))
      sample.rows.swapAt(place, other)
    }
    return sample
  }

  package mutating func offer(_ row: Bytes) {
    guard row.count <= RowSample.longestBytes else {
      guard let short = AbridgedRow.make(of: row, key: row[0..<0]) else { return passedOver += 1 }
      return Bytes.with(short) { offer($0) }
    }
    if AbridgedRow.isAbridged(row) { abridged += 1 }
    seen += 1
    if rows.count < RowSample.mostRows { return rows.append(row.array) }
    let place = random(below: seen)
    if place < RowSample.mostRows { rows[Int(place)] = row.array }
  }

  private mutating func random(below bound: UInt64) -> UInt64 {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return bound.multipliedFullWidth(by: state).high
  }
}

/// Counts how often any table has become another one, for plans that are kept. Apart from what each statement writes.
final class PlannedSizes: Sendable {
  private let count = Atomic<UInt64>(0)
  @inline(__always) var generation: UInt64 { count.load(ordering: .relaxed) }
  func change() { count.add(1, ordering: .relaxed) }
}

package final class StatisticsStore: Sendable {
  private struct Tables {
    var known: [ObjectID: TableStatistics] = [:]
    /// Tables that were empty when they were planned for, as they fill.
    var filling: [ObjectID: TableStatistics] = [:]
    /// How often plans over a table were to be made anew.
    var marks: [ObjectID: UInt64] = [:]
    /// Those that somebody has analyzed, by storage.
    var analyzed: [ObjectID: Analyzed] = [:]
    var followed = Version.zero
    /// Those that were no table's at the last sweep, and at how many entries the next is due.
    var unclaimed: Set<ObjectID> = []
    var sweepCount = 0
    /// Those that open transactions have analyzed.
    var unsettled: Set<ObjectID> = []

    var count: Int { known.count + filling.count + marks.count }

    mutating func forget(_ storage: ObjectID) {
      (known[storage], filling[storage], marks[storage], analyzed[storage]) = (nil, nil, nil, nil)
      unsettled.remove(storage)
    }

    func due(_ storage: ObjectID) -> Due? {
      guard let analyzed = analyzed[storage], let known = known[storage] else { return nil }
      let hasNewSample = analyzed.written?.counted != known.counted
      if !hasNewSample, let rows = analyzed.written?.rows, abs(known.rows - rows) <= 0.1 * rows { return nil }
      return Due(
        storage: storage, table: analyzed.table, statistics: known, hasNewSample: hasNewSample, serial: analyzed.serial)
    }
  }
  private struct Analyzed {
    var table: ObjectID
    /// How often it was.
    var serial: UInt64
    /// Rows, by now and when the sample was taken, as they are written; nil: not what was learnt last.
    var written: (rows: Double, counted: Double)?
  }
  private let tables = Mutex(Tables())
  private let followedSecond = Atomic<Int64>(0)
  let sizes = PlannedSizes()
  package init() {}

  package func find(_ storage: ObjectID) -> TableStatistics? { tables.withLock { $0.known[storage] } }
  package func set(_ storage: ObjectID, _ statistics: TableStatistics) {
    tables.withLock { tables in
      if tables.known.updateValue(statistics, forKey: storage) != nil { mark(storage, &tables) }
      tables.filling[storage] = nil
    }
  }
  func forget(_ storage: ObjectID) { tables.withLock { $0.forget(storage) } }

  /// Now and then forgets storages that are gone: dropped, truncated, refreshed or rolled back. One that is not among `live` may
  /// be another open transaction's, and stays until the next time.
  func sweep(live: () -> Set<ObjectID>) {
    guard tables.withLock({ $0.count > $0.sweepCount }) else { return }
    let live = live()
    tables.withLock { tables in
      guard tables.count > tables.sweepCount else { return }
      let others = Set(tables.known.keys).union(tables.filling.keys).union(tables.marks.keys).subtracting(live)
        .subtracting(tables.unsettled)
      for storage in others.intersection(tables.unclaimed) { tables.forget(storage) }
      tables.unclaimed = others
      tables.sweepCount = tables.count + max(32, live.count / 16)
    }
  }

  /// No sweep takes it before `noteAnalyzed` or `forget`.
  func spare(_ storage: ObjectID) { tables.withLock { _ = $0.unsettled.insert(storage) } }

  /// Another node has led: what it has learnt is written down, and what is known here is old.
  func forgetAll() {
    tables.withLock { tables in
      for storage in tables.known.keys { mark(storage, &tables) }
      tables.known = [:]
      tables.filling = [:]
      tables.analyzed = [:]
    }
  }
  /// The same of one table.
  func outdate(_ storage: ObjectID) {
    tables.withLock { tables in
      (tables.known[storage], tables.analyzed[storage]) = (nil, nil)
      mark(storage, &tables)
    }
  }
  /// Once a second: the version behind which nobody has looked what the leader has written.
  func follow(to version: Version, second: Int64) -> Version? {
    guard followedSecond.load(ordering: .relaxed) != second else { return nil }
    followedSecond.store(second, ordering: .relaxed)
    return tables.withLock { exchange(&$0.followed, with: version) }
  }
  /// The rows that a full scan met.
  func observed(_ storage: ObjectID, rows: Int) {
    tables.withLock { tables in
      var known = tables.known[storage] ?? TableStatistics(rows: Double(rows))
      known.rows = Double(rows)
      tables.known[storage] = compared(known, storage, &tables)
    }
  }

  // MARK: Writing down

  /// What is to be written of a table.
  struct Due {
    var storage: ObjectID
    var table: ObjectID
    var statistics: TableStatistics
    /// False where only the number of rows is another one.
    var hasNewSample: Bool
    fileprivate var serial: UInt64
  }

  /// Everything that is known and not written.
  var due: [Due] { tables.withLock { tables in tables.analyzed.keys.compactMap { tables.due($0) } } }
  func due(_ storage: ObjectID) -> Due? { tables.withLock { $0.due(storage) } }

  /// - Parameter written: what is written of the table; nil: nothing of what is known.
  func noteAnalyzed(_ table: TableDescriptor, written: TableStatistics?) {
    tables.withLock { tables in
      tables.unsettled.remove(table.storage)
      let serial = (tables.analyzed[table.storage]?.serial ?? 0) + 1
      tables.analyzed[table.storage] = Analyzed(
        table: table.id, serial: serial, written: written.map { ($0.rows, $0.counted) })
    }
  }

  func noteWritten(_ written: [Due]) {
    tables.withLock { tables in
      // Who has analyzed it since has more to write.
      for due in written where tables.analyzed[due.storage]?.serial == due.serial {
        tables.analyzed[due.storage]?.written = (due.statistics.rows, due.statistics.counted)
      }
    }
  }

  // MARK: Kept plans

  /// The marks of some tables: those of a plan that is as good as a new one are the same later.
  func marks(_ storages: Set<ObjectID>) -> [ObjectID: UInt64] {
    tables.withLock { tables in
      storages.reduce(into: [:]) { marks, storage in marks[storage] = tables.marks[storage] ?? 0 }
    }
  }

  private func mark(_ storage: ObjectID, _ tables: inout Tables) {
    tables.marks[storage, default: 0] += 1
    sizes.change()
  }

  /// Has plans made anew where a table has twice the rows that they were made for, or half of them.
  private func compared(
    _ statistics: TableStatistics, _ storage: ObjectID, _ tables: inout Tables
  ) -> TableStatistics {
    var statistics = statistics
    if statistics.add(rows: 0) { mark(storage, &tables) }
    return statistics
  }

  /// Whether a full scan should keep some of its rows: nobody has, or the table has changed much since.
  ///
  /// A sample has all plans over the table made anew, so a table that loses a few rows keeps it: a queue has one row, then
  /// four, then one.
  ///
  /// - Parameter rows: how many a scan has just met.
  func wantsSample(_ storage: ObjectID, rows: Int? = nil) -> Bool {
    tables.withLock { tables in
      guard let known = tables.known[storage], known.sample.hasLooked else { return true }
      let rows = rows.map(Double.init) ?? known.rows
      return rows > 2 * known.counted || known.counted > 2 * rows + TableStatistics.fewRows
    }
  }
  func changed(_ storage: ObjectID, by delta: Int) {
    tables.withLock { tables in
      // Where they lie, and not by a subscript that may remove, which allocates: every statement that adds or deletes rows
      // comes here.
      let isDue =
        if let place = tables.known.index(forKey: storage) {
          tables.known.values[place].add(rows: delta)
        } else {
          tables.filling[storage, default: .init(rows: 0)].add(rows: delta)
        }
      if isDue { mark(storage, &tables) }
    }
  }
}

extension TableStatistics {
  /// So many more or less make no plan a bad one.
  fileprivate static let fewRows = 100.0

  /// Returns whether plans are to be made anew, which are then taken to be for the rows that there are now.
  fileprivate mutating func add(rows delta: Int) -> Bool {
    rows = max(0, rows + Double(delta))
    guard rows > 2 * planned + Self.fewRows || planned > 2 * rows + Self.fewRows else { return false }
    planned = rows
    return true
  }
}
