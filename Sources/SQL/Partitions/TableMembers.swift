internal import Syntax
internal import Values

// Statements know the rows of a table with partitions or children in the shape of the table that they name; where a row
// lies, its columns may stand at other places, and there may be more of them.

/// How the rows of one table look as rows of another that includes them.
struct RowShape {
  let table: TableDescriptor
  /// By the place in the including table: the place here, or nil for a column that was dropped. Nil: all are the same.
  let places: [Int?]?

  init(_ table: TableDescriptor, in named: TableDescriptor) {
    self.table = table
    let isSame =
      table.columns.count == named.columns.count
      && zip(table.columns, named.columns).allSatisfy {
        $0.isDropped == $1.isDropped && ($0.isDropped || $0.name == $1.name)
      }
    places = isSame ? nil : named.columns.map { $0.isDropped ? nil : table.column(named: $0.name)?.place }
  }

  /// Reads a stored row into the including table's columns, which begin at `base`.
  func load(_ row: Bytes, into frame: Frame, at base: FrameSlot, width: Int) throws(SQLError) {
    let layout = table.layout
    guard let places else { return unsafe try layout.decode(row, into: frame.base + base, count: width) }
    let view = try RowView(row, layout: layout)
    for place in 0..<width {
      frame[base + place] =
        try places[place].map { (own) throws(SQLError) in try view.value(own, layout) } ?? .null
    }
  }
}

/// A table that a statement writes to: the one that it names, or a member of it.
final class WrittenTable {
  let shape: RowShape
  var table: TableDescriptor { shape.table }
  let writer: TableWriter
  /// Its triggers, while a statement runs.
  var triggers: TriggerRunner?
  /// Whether the statement that runs has written to it.
  fileprivate(set) var isInUse = false
  /// Whether it has any.
  let hasTriggers: Bool
  /// The row as it is stored, before and after, where that has another shape.
  private lazy var old = ValueBuffer(table.columns.count)
  private lazy var new = ValueBuffer(table.columns.count)
  private(set) lazy var generatedPlaces = table.live.filter { $0.generated != nil }.map(\.place)

  init(_ table: TableDescriptor, in named: TableDescriptor, _ writer: TableWriter, hasTriggers: Bool) {
    shape = RowShape(table, in: named)
    self.writer = writer
    self.hasTriggers = hasTriggers
  }

  /// Whether rows must be read as they are stored before they are changed.
  var needsWholeRows: Bool { shape.places != nil }

  /// A row that is to be written, as it will be stored. `over`: it takes the place of the one that was loaded last.
  @inline(__always)
  func stored(_ row: ValueBuffer, over isUpdate: Bool) -> ValueBuffer {
    guard let places = shape.places else { return row }
    for place in 0..<new.count { new[place] = isUpdate ? old[place] : .null }
    for (place, own) in places.enumerated() { if let own { new[own] = row[place] } }
    return new
  }

  /// The row that was loaded last, as it is stored.
  @inline(__always)
  func storedOld(_ row: ValueBuffer) -> ValueBuffer { shape.places == nil ? row : old }

  /// Shows what became of a row while it was written.
  @inline(__always)
  func show(_ stored: ValueBuffer, in row: ValueBuffer) {
    guard let places = shape.places else { return }
    for (place, own) in places.enumerated() { if let own { row[place] = stored[own] } }
  }

  /// Reads a stored row into `row`.
  func load(_ bytes: Bytes, into row: ValueBuffer) throws(SQLError) {
    let stored = storedOld(row)
    unsafe try writer.layout.decode(bytes, into: stored.base, count: stored.count)
    show(stored, in: row)
  }

  /// The places here of columns of the named table.
  func places(of named: [Int]) -> [Int] {
    guard let places = shape.places else { return named }
    return named.compactMap { places[$0] }
  }
}

/// The tables in which the rows of a table lie, while a statement writes to it.
final class TableMembers {
  let named: TableDescriptor
  private unowned let services: any StatementServices
  private let family: TableFamily
  private var made: [ObjectID: WrittenTable] = [:]
  /// For the partitioned ones, by their ids.
  private var choosers: [ObjectID: PartitionChooser] = [:]
  /// What makes a row one of the named table, if that is a partition itself.
  private let constraint: PartitionConstraint?
  var hasTriggers: Bool { family.hasTriggers }
  /// The tables in the order in which they were first written to.
  private(set) var written: [WrittenTable] = []

  /// Nil if all rows lie in the table itself.
  init?(_ table: TableDescriptor, _ binder: Binder, _ services: any StatementServices) throws(SQLError) {
    guard let family = binder.catalog.family(of: table) else { return nil }
    named = table
    self.family = family
    self.services = services
    constraint = table.isPartitioned ? try PartitionConstraint(table, binder) : nil
    for member in family.partitioned { choosers[member.id] = try PartitionChooser(member, shape: table, binder) }
  }

  private func member(_ table: TableDescriptor) throws(SQLError) -> WrittenTable {
    if let known = made[table.id] { return known }
    let member = WrittenTable(
      table, in: named, try services.writer(table), hasTriggers: try services.hasTriggers(table))
    made[table.id] = member
    return member
  }

  /// Whether the keys of one of its tables begin so.
  func has(_ prefix: ArraySlice<UInt8>) -> Bool {
    family.byStorage[prefix.suffix(4).reduce(0) { $0 << 8 | UInt32($1) }] != nil
  }

  /// The table that holds the row under `key`.
  func holding(_ key: Bytes) throws(SQLError) -> WrittenTable {
    guard key.count >= KeySpace.prefixLength,
      let table = family.byStorage[UInt32(bigEndian: key.load(1, as: UInt32.self))]
    else { throw SQLError(.internalError, "a row of \"\(named.name)\" lies in none of its tables") }
    return try member(table)
  }

  /// The table that takes a new row of the named table's shape.
  ///
  /// - Throws: check_violation (23514) if no partition does.
  func taking(
    _ row: ValueBuffer, _ writer: TableWriter, _ context: inout EvaluationContext
  ) throws(SQLError) -> WrittenTable {
    guard named.isPartitioned else { return try member(named) }
    if let constraint, !(try constraint.holds(row, &context)) { throw writer.outsidePartition(row, context) }
    var table = named
    while let chooser = choosers[table.id] {
      guard let place = try chooser.place(of: row, &context) else { throw chooser.noPartition(row, &context) }
      let id = chooser.map.partitions[place]
      if let leaf = family.byID[id] { return try member(leaf) }
      guard let next = choosers[id]?.table else { break }
      table = next
    }
    throw SQLError(.internalError, "partitions of \"\(named.name)\" are missing from the catalog")
  }

  /// Makes a table ready to be written to by the statement at hand.
  func use(_ member: WrittenTable, updated: [Int], _ checks: PendingChecks) throws(SQLError) {
    if member.isInUse { return }
    member.isInUse = true
    written.append(member)
    member.writer.checks = checks
    if member.needsWholeRows {
      member.writer.shownColumns = named.live.compactMap { member.table.column(named: $0.name) }
    }
    guard member.hasTriggers, let active = try services.triggers(member.table) else { return }
    member.triggers = TriggerRunner(active, services, updated: member.places(of: updated))
  }

  /// The statement is over: notes how many rows there are more or fewer.
  func finish() {
    for member in written {
      services.rowsChanged(member.table.storage, by: member.writer.takeDelta())
      member.triggers = nil
      member.isInUse = false
      member.writer.isBulk = false
      if member.needsWholeRows { member.writer.shownColumns = member.table.live }
    }
    written.removeAll()
  }
}
