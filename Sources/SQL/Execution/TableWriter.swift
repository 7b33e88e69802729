internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Changing rows: constraints are checked, and the row and its index entries are written, as one step.
//
// A row is a `ValueBuffer` by place. Expressions of the catalog (checks, generated columns, index expressions and
// predicates) are compiled over it.
//
// 1. A key that must be unique is locked for update before it is taken: whoever else wants to make the same key waits until this
//    transaction ends. Who finds it taken waits only for its removal (Transaction+Occupancy.swift).
// 2. Index entries are derived from the row alone, so the entry of an old row can be named without reading the index. Hence
//    whoever updates or deletes a row has locked it, and passes it as it is under that lock. A lock that lets others refer to
//    the row is made stronger here, where it goes or one of its keys gets another value.
// 3. A table or an index that the transaction itself has made (CREATE, TRUNCATE, a rewrite) is not known to anybody else:
//    a key there is unique if the transaction has not put it already, and needs no lock.
// 4. What must hold only at the end of the statement (foreign keys) is queued in `pending`.

/// Writes the rows of one table.
final class TableWriter {
  let table: TableDescriptor
  /// For errors.
  let schemaName: String?
  let layout: RowLayout
  let primary: IndexWriter?
  let indexes: [IndexWriter]
  private let items = ItemEntries()
  private let conditions: [(name: String, expression: CompiledExpression)]
  private let notNullPlaces: [Int]
  private let keyPlaces: [Int]
  /// `sources`: the places that it is made of; nil where it calls a user's function, which may have been replaced since.
  private typealias Generated = (place: Int, expression: CompiledExpression, sources: [Int]?)
  private let generated: [Generated]
  private let foreignKeys: [(key: ForeignKey, rule: CheckRule)]
  private typealias Referrer = (key: ForeignKey, onDelete: CheckRule, onUpdate: CheckRule)
  private let referencing: [Referrer]
  /// Of the unique constraints that can be deferred, by their indexes.
  private let deferrable: [ObjectID: CheckRule]
  /// The tables that it is a partition of.
  private let ancestors: [ObjectID]
  private let partitionConstraint: PartitionConstraint?
  private let sequences: SequenceStore
  @exclusivity(unchecked) private var key = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var entryKey = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var entryValue = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var oldKey = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var oldValue = ByteBuffer(capacity: 64)
  @exclusivity(unchecked) private var rowBytes = ByteBuffer(capacity: 256)
  /// Whether very many rows are to come: row ids are then taken in bulk. What is left of them at the end is not used.
  var isBulk = false {
    didSet { unsafe rowIDs = 0..<0 }
  }
  @exclusivity(unchecked) private var rowIDs: Range<Int64> = 0..<0
  /// Which of the table (first) and its indexes are the transaction's own: for this transaction, with so many spaces.
  @exclusivity(unchecked) private var own: (transaction: UInt64, spaces: Int, isOwn: [Bool]) = (0, 0, [])
  /// Checks for the end of the statement.
  var pending: CheckQueue {
    get { checks.queue }
    _modify { yield &checks.queue }
  }
  var checks = PendingChecks()
  /// Rows inserted less rows deleted.
  @exclusivity(unchecked) private(set) var delta = 0

  init(_ table: TableDescriptor, _ binder: Binder, sequences: SequenceStore) throws(SQLError) {
    self.table = table
    shownColumns = table.live
    schemaName = binder.catalog.schema(table.schema)?.name
    self.sequences = sequences
    layout = table.layout
    primary = try table.primaryIndex.map { (i) throws(SQLError) in try IndexWriter(i, table, binder) }
    var indexes: [IndexWriter] = []
    for index in table.secondaryIndexes { indexes.append(try IndexWriter(index, table, binder)) }
    self.indexes = indexes
    var conditions: [(name: String, expression: CompiledExpression)] = []
    for check in table.checks.sorted(by: { $0.name < $1.name }) {
      let bound = try binder.rowCondition(check.expression.tree, table, .check)
      conditions.append((check.name, try CompiledExpression(bound.withoutPositions)))
    }
    self.conditions = conditions
    keyPlaces = table.keyPlaces
    notNullPlaces = table.live.filter(\.notNull).map(\.place)
    var generated: [Generated] = []
    for column in table.live {
      guard let stored = column.generated else { continue }
      let bound = try binder.resolver.assign(
        try binder.rowValue(stored.tree, table, .generated), to: column.type, column: column.name)
      let sources = bound.callsUsersFunction ? nil : bound.columnsUsed.sorted()
      generated.append((column.place, try CompiledExpression(bound.withoutPositions), sources))
    }
    self.generated = generated
    foreignKeys = table.isUnguarded ? [] : table.foreignKeys.map { ($0, CheckRule(.reference(table, $0))) }
    referencing = (table.isUnguarded ? [] : binder.catalog.references(to: table)).map { other in
      let kind = CheckRule.Kind.referenced(table, other)
      return (other.key, CheckRule(kind, action: other.key.onDelete), CheckRule(kind, action: other.key.onUpdate))
    }
    deferrable = table.indexes.filter(\.deferrable).reduce(into: [:]) { $0[$1.id] = CheckRule(.unique(table, $1)) }
    ancestors = table.isPartition ? binder.catalog.ancestors(of: table).map(\.id) : []
    partitionConstraint = try PartitionConstraint(table, binder)
  }

  static func text(_ value: Value, _ type: TypeID, _ format: TextFormat) -> String {
    if value.isNull { return "null" }
    return (try? TypeCodec.string(value, type, format)) ?? "?"
  }

  // MARK: Constraints of the row itself

  /// The columns of a row as messages show them: in the order of the table that the statement names.
  var shownColumns: [ColumnDescriptor]

  func failingRow(_ row: ValueBuffer, _ context: EvaluationContext) -> String? {
    let seen = shownColumns.filter { context.maySee([$0.number], of: table) }
    guard !seen.isEmpty || shownColumns.isEmpty else { return nil }
    let names = seen.count == shownColumns.count ? "" : "(\(seen.map(\.name).joined(separator: ", "))) = "
    let values = seen.map { column in
      let text = TableWriter.text(row[column.place], column.type.id, context.format)
      let bytes = text.utf8
      guard var end = bytes.index(bytes.startIndex, offsetBy: 64, limitedBy: bytes.endIndex), end < bytes.endIndex
      else {
        return text
      }
      // No character is cut in half.
      while bytes[end] & 0xC0 == 0x80 { end = bytes.index(before: end) }
      return String(text[..<end]) + "..."
    }
    return "Failing row contains \(names)(\(values.joined(separator: ", ")))."
  }

  /// Fills in the generated columns of `row`: from the row that it replaces, where that has the same in what they are made of.
  func fill(_ row: ValueBuffer, replacing old: ValueBuffer? = nil, _ context: inout EvaluationContext) throws(SQLError)
  {
    for (place, expression, sources) in generated {
      if let old, let sources, areIdentical(old, row, sources) {
        row[place] = old[place]
      } else {
        row[place] = try expression.value(row.frame, &context)
      }
    }
  }

  @inline(__always)
  func areIdentical(_ old: ValueBuffer, _ new: ValueBuffer, _ places: [Int]) -> Bool {
    places.allSatisfy { old[$0].isIdentical(to: new[$0]) }
  }

  /// Fills in the generated columns of `row`, and refuses it if it breaks a constraint that concerns it alone.
  ///
  /// - Parameter isRouted: whether the row was found to belong to this partition.
  func check(
    _ row: ValueBuffer, replacing old: ValueBuffer? = nil, isRouted: Bool = false, _ context: inout EvaluationContext
  ) throws(SQLError) {
    try fill(row, replacing: old, &context)
    for place in notNullPlaces where row[place].isNull {
      let name = table.columns[place].name
      throw SQLError(
        .notNullViolation,
        "null value in column \"\(name)\" of relation \"\(table.name)\" violates not-null constraint",
        detail: failingRow(row, context), schema: schemaName, table: table.name, column: name)
    }
    for (name, expression) in conditions {
      let result = try expression.value(row.frame, &context)
      guard result.isNull || result.bool else {
        throw SQLError(
          .checkViolation, "new row for relation \"\(table.name)\" violates check constraint \"\(name)\"",
          detail: failingRow(row, context), schema: schemaName, table: table.name, constraint: name)
      }
    }
    if !isRouted, !(try isWithinPartition(row, &context)) { throw outsidePartition(row, context) }
  }

  /// Whether the row is one that the partition takes; true of all rows for a table that is none.
  @inline(__always)
  func isWithinPartition(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let partitionConstraint else { return true }
    return try partitionConstraint.holds(row, &context)
  }

  func outsidePartition(_ row: ValueBuffer, _ context: EvaluationContext) -> SQLError {
    SQLError(
      .checkViolation, "new row for relation \"\(table.name)\" violates partition constraint",
      detail: failingRow(row, context), schema: schemaName, table: table.name)
  }

  private func duplicate(
    _ index: IndexWriter, _ row: ValueBuffer, _ context: inout EvaluationContext
  ) -> SQLError {
    SQLError(
      .uniqueViolation, "duplicate key value violates unique constraint \"\(index.descriptor.name)\"",
      detail: index.describe(row, table, &context).map { "Key \($0) already exists." }, schema: schemaName,
      table: table.name,
      constraint: index.descriptor.name)
  }

  // MARK: Insert

  /// The key under which `row` is stored: its primary key, or a new row id.
  private func rowKey(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) {
    if let primary {
      _ = unsafe try primary.key(row, &context, into: &key)
    } else {
      let id = UInt64(bitPattern: try newRowID()) ^ (1 << 63)
      unsafe key.removeAll()
      unsafe key.append(KeySpace.relation)
      unsafe key.append(big: table.storage.rawValue)
      unsafe key.append(big: id)
    }
  }

  private func newRowID() throws(SQLError) -> Int64 {
    guard isBulk else { return try sequences.newRowID(table.storage) }
    if unsafe rowIDs.isEmpty { unsafe rowIDs = try sequences.newRowIDs(table.storage, atMost: 256) }
    let ids = unsafe rowIDs
    unsafe rowIDs = ids.lowerBound + 1..<ids.upperBound
    return ids.lowerBound
  }

  /// The key of the row that was inserted last; valid until the next call.
  var lastKey: Bytes { unsafe key.bytes }

  /// Whether the key is free; then it is locked against others who would make it.
  private func claims(_ transaction: Transaction, _ key: Bytes) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.reserve(key.buffer) }
  }

  /// Looks up what is the transaction's own, if it may have changed.
  @inline(__always)
  private func refreshOwn(_ transaction: Transaction) {
    if unsafe transaction.id == own.transaction && transaction.ownSpaces.count == own.spaces { return }
    // Hardly any transaction has made a table.
    if unsafe own.spaces == 0 && transaction.ownSpaces.isEmpty && !own.isOwn.isEmpty { return }
    let storages = [table.storage] + indexes.map(\.descriptor.storage)
    unsafe own = (
      transaction.id, transaction.ownSpaces.count, storages.map { transaction.ownSpaces.contains($0.rawValue) }
    )
  }

  /// Puts `value` under `key`, unless it is there.
  @inline(__always)
  private func insertUnique(
    _ key: Bytes, _ value: Bytes, isOwn: Bool, _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in
      isOwn
        ? unsafe try transaction.insertUnshared(key.buffer, value.buffer)
        : unsafe try transaction.insert(key.buffer, value.buffer)
    }
  }

  /// A new row as it is stored; valid until the next call.
  @inline(__always)
  func encode(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> (key: Bytes, value: Bytes) {
    try rowKey(row, &context)
    unsafe rowBytes.removeAll()
    try unsafe layout.encode(row.pointer, into: &rowBytes)
    return unsafe (key.bytes, rowBytes.bytes)
  }

  /// Inserts `row`; its generated columns are filled in, unless it `isChecked` already.
  func insert(
    _ row: ValueBuffer, isChecked: Bool = false, isRouted: Bool = false, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    if !isChecked { try check(row, isRouted: isRouted, &context) }
    _ = try encode(row, &context)
    refreshOwn(transaction)
    if let primary {
      guard unsafe try insertUnique(key.bytes, rowBytes.bytes, isOwn: own.isOwn[0], transaction) else {
        throw duplicate(primary, row, &context)
      }
    } else {
      try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.putUnshared(key.bytes.buffer, rowBytes.bytes.buffer)
      }
    }
    for place in indexes.indices {
      unsafe try addEntry(indexes[place], isOwn: own.isOwn[place + 1], row, transaction, &context)
    }
    for foreign in foreignKeys { require(foreign, row) }
    unsafe delta += 1
    try makeRoom(transaction)
  }

  /// A row is written: the transaction may move what it has in memory into the store.
  @inline(__always)
  private func makeRoom(_ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in try transaction.makeRoom() }
  }

  private func addEntry(
    _ index: IndexWriter, isOwn: Bool, _ row: ValueBuffer, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    if index.hasItems {
      return unsafe try items.insert(index, row, rowKey: key.bytes, transaction, &context)
    }
    guard try index.covers(row, &context) else { return }
    if index.excludes { try exclude(index, row, transaction, &context) }
    let isUnique = unsafe try index.entry(row, rowKey: key.bytes, &context, key: &entryKey, value: &entryValue)
    guard isUnique else {
      if index.descriptor.deferrable { try requireSingle(index, row, &context) }
      // Who writes this entry has the lock of the row, whose key is part of it.
      return try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.putUnshared(entryKey.bytes.buffer, entryValue.bytes.buffer)
      }
    }
    guard unsafe try insertUnique(entryKey.bytes, entryValue.bytes, isOwn: isOwn, transaction) else {
      throw duplicate(index, row, &context)
    }
  }

  /// Adds to `builder` what entries an index, which is being built and is the transaction's own, has for a row that is
  /// there already.
  func index(
    _ index: IndexWriter, _ row: ValueBuffer, rowKey: Bytes, _ builder: IndexBuilder,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    if index.hasItems { return try items.build(index, row, rowKey: rowKey, builder, &context) }
    guard try index.covers(row, &context) else { return }
    let isUnique = unsafe try index.entry(row, rowKey: rowKey, &context, key: &entryKey, value: &entryValue)
    if isUnique { return unsafe builder.add(unique: entryKey.bytes, entryValue.bytes) }
    unsafe builder.add(entryKey.bytes, entryValue.bytes, ofRow: rowKey)
  }

  func decode(_ stored: Bytes) throws(SQLError) -> ValueBuffer {
    let (row, view) = (ValueBuffer(table.columns.count), try RowView(stored, layout: layout))
    for place in 0..<row.count { row[place] = try view.value(place, layout) }
    return row
  }

  /// What is wrong when an index that is being built has the same key for two rows.
  func unbuildable(_ index: IndexWriter, _ row: ValueBuffer?, _ context: inout EvaluationContext) -> SQLError {
    let key = row.flatMap { index.describe($0, table, &context) }
    return SQLError(
      .uniqueViolation, "could not create unique index \"\(index.descriptor.name)\"",
      detail: key.map { "Key \($0) is duplicated." } ?? "Duplicate keys exist.", schema: schemaName, table: table.name,
      constraint: index.descriptor.name)
  }

  // MARK: Exclusion constraints

  var keeper: ExclusionKeeper { ExclusionKeeper(table: table, layout: layout, schemaName: schemaName) }

  private func exclude(
    _ index: IndexWriter, _ row: ValueBuffer, _ transaction: Transaction, _ context: inout EvaluationContext
  ) throws(SQLError) {
    guard let obstacle = try keeper.obstacle(index, row, transaction, &context) else { return }
    throw try keeper.violation(index, row, obstacle, transaction, &context)
  }

  /// The same for a row that was there before its constraint.
  func checkExclusion(
    _ descriptor: IndexDescriptor, _ row: ValueBuffer, rowKey: Bytes, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    guard let index = indexes.first(where: { $0.descriptor.id == descriptor.id }),
      let obstacle = try keeper.obstacle(behind: row, rowKey: rowKey, index, transaction, &context)
    else { return }
    throw try keeper.violation(index, row, obstacle, isBuilding: true, transaction, &context)
  }

  // MARK: Update and delete

  /// Replaces the row under `rowKey`, which is locked.
  func update(
    _ rowKey: Bytes, old: ValueBuffer, new: ValueBuffer, isRouted: Bool = false, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    unsafe assert(transaction.isGuarded(rowKey.buffer), "an update of a row that is not locked")
    try check(new, replacing: old, isRouted: isRouted, &context)
    if !areIdentical(old, new, keyPlaces) {
      try sqlErrors { () throws(TransactionError) in unsafe try transaction.lockExclusively(rowKey.buffer) }
    }
    var moved = false
    if let primary {
      _ = unsafe try primary.key(new, &context, into: &key)
      moved = unsafe !key.bytes.equals(rowKey)
      if moved, unsafe !(try claims(transaction, key.bytes)) { throw duplicate(primary, new, &context) }
    } else {
      unsafe key.removeAll()
      unsafe key.append(rowKey)
    }
    unsafe rowBytes.removeAll()
    try unsafe layout.encode(new.pointer, into: &rowBytes)
    try sqlErrors { () throws(TransactionError) in
      if moved {
        unsafe try transaction.remove(rowKey.buffer)
        unsafe transaction.noteMove(from: rowKey.buffer, to: key.bytes.buffer)
      }
      unsafe try transaction.put(key.bytes.buffer, rowBytes.bytes.buffer)
    }
    for index in indexes where moved || !areIdentical(old, new, index.sources) {
      try moveEntry(index, old, new, oldRowKey: rowKey, transaction, &context)
    }
    for foreign in foreignKeys where foreign.key.columns.contains(where: { !isSame(old, new, $0 - 1) }) {
      require(foreign, new)
    }
    for reference in referencing where isRewritten(reference.key, old, new) {
      let columns = reference.key.referencedColumns
      release(reference, old, new: columns.map { Datum(new[$0 - 1]) })
    }
    try makeRoom(transaction)
  }

  /// Whether a referenced key has changed, if only to an equal value (1.0 to 1.00, a `citext` in capitals): that cascades, too.
  private func isRewritten(_ key: ForeignKey, _ old: ValueBuffer, _ new: ValueBuffer) -> Bool {
    key.referencedColumns.contains { !old[$0 - 1].isIdentical(to: new[$0 - 1]) }
  }

  private func isSame(_ old: ValueBuffer, _ new: ValueBuffer, _ place: Int) -> Bool {
    let (a, b) = (old[place], new[place])
    if a.isNull || b.isNull { return a.isNull && b.isNull }
    // A citext may refer to a text, to which its capitals matter.
    let type = table.columns[place].type.id
    return ValueOrder(type == .citext ? .text : type)?.equal(a, b) ?? false
  }

  private func moveEntry(
    _ index: IndexWriter, _ old: ValueBuffer, _ new: ValueBuffer, oldRowKey: Bytes, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    if index.hasItems {
      return unsafe try items.update(index, old, new, from: oldRowKey, to: key.bytes, transaction, &context)
    }
    let had = try index.covers(old, &context)
    let has = try index.covers(new, &context)
    var wasUnique = false
    if had { wasUnique = unsafe try index.entry(old, rowKey: oldRowKey, &context, key: &oldKey, value: &oldValue) }
    guard has else {
      if had, index.excludes { _ = try keeper.hold(index, old, transaction, &context) }
      if had { try removeEntry(isUnique: wasUnique, transaction) }
      return
    }
    let isUnique = unsafe try index.entry(new, rowKey: key.bytes, &context, key: &entryKey, value: &entryValue)
    if had {
      let isSameKey = unsafe oldKey.bytes.equals(entryKey.bytes)
      if isSameKey, unsafe oldValue.bytes.equals(entryValue.bytes) { return }
      if index.excludes { _ = try keeper.hold(index, old, transaction, &context) }
      if !isSameKey { try removeEntry(isUnique: wasUnique, transaction) }
      if index.excludes { try exclude(index, new, transaction, &context) }
      if isUnique, !isSameKey, unsafe !(try claims(transaction, entryKey.bytes)) {
        throw duplicate(index, new, &context)
      }
    } else if index.excludes {
      try exclude(index, new, transaction, &context)
    } else if isUnique, unsafe !(try claims(transaction, entryKey.bytes)) {
      throw duplicate(index, new, &context)
    }
    if index.descriptor.deferrable { try requireSingle(index, new, &context) }
    try sqlErrors { () throws(TransactionError) in
      isUnique
        ? unsafe try transaction.put(entryKey.bytes.buffer, entryValue.bytes.buffer)
        : unsafe try transaction.putUnshared(entryKey.bytes.buffer, entryValue.bytes.buffer)
    }
  }

  /// Queues the check of a unique constraint that can be deferred.
  private func requireSingle(
    _ index: IndexWriter, _ row: ValueBuffer, _ context: inout EvaluationContext
  ) throws(SQLError) {
    var values: [Datum] = []
    for place in index.descriptor.keys.indices { values.append(Datum(try index.value(place, row, &context))) }
    guard index.descriptor.nullsNotDistinct || !values.contains(.null) else { return }
    if let rule = deferrable[index.descriptor.id] { pending.append(PendingCheck(rule: rule, new: values)) }
  }

  /// Deletes the entry under `oldKey`. One that is not unique holds the row's key, and so is guarded by the row's lock.
  private func removeEntry(isUnique: Bool, _ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in
      isUnique
        ? unsafe try transaction.remove(oldKey.bytes.buffer)
        : unsafe try transaction.deleteUnshared(oldKey.bytes.buffer)
    }
  }

  /// Deletes the row under `rowKey`, which is locked.
  ///
  /// - Parameter moved: the row, of this table's shape, that another partition is to hold in its place, and that one's writer.
  func delete(
    _ rowKey: Bytes, old: ValueBuffer, moved: (row: ValueBuffer, to: TableWriter)? = nil, _ transaction: Transaction,
    _ context: inout EvaluationContext
  ) throws(SQLError) {
    unsafe assert(transaction.isGuarded(rowKey.buffer), "a deletion of a row that is not locked")
    try sqlErrors { () throws(TransactionError) in unsafe try transaction.remove(rowKey.buffer) }
    for index in indexes {
      if index.hasItems {
        try items.delete(index, old, rowKey: rowKey, transaction, &context)
        continue
      }
      guard try index.covers(old, &context) else { continue }
      if index.excludes { _ = try keeper.hold(index, old, transaction, &context) }
      let isUnique = unsafe try index.entry(old, rowKey: rowKey, &context, key: &oldKey, value: &oldValue)
      try removeEntry(isUnique: isUnique, transaction)
    }
    for reference in referencing {
      let columns = reference.key.referencedColumns
      // A row that leaves the table which is referred to is deleted there.
      let kept = moved.flatMap { $0.to.ancestors.contains(reference.key.referencedTable) ? $0.row : nil }
      if let kept, !isRewritten(reference.key, old, kept) { continue }
      release(reference, old, new: kept.map { new in columns.map { Datum(new[$0 - 1]) } })
    }
    unsafe delta -= 1
    try makeRoom(transaction)
  }

  // MARK: Foreign keys

  /// Whether its rows may refer to each other; those of a partition do by way of the partitioned table.
  var refersToItself: Bool {
    foreignKeys.contains { own in referencing.contains { $0.key.referencedTable == own.key.referencedTable } }
  }

  private func require(_ own: (key: ForeignKey, rule: CheckRule), _ row: ValueBuffer) {
    let foreign = own.key
    let nulls = foreign.columns.count { row[$0 - 1].isNull }
    if nulls == foreign.columns.count || nulls > 0 && !foreign.matchFull { return }
    pending.append(PendingCheck(rule: own.rule, new: foreign.columns.map { Datum(row[$0 - 1]) }))
  }

  private func release(_ reference: Referrer, _ old: ValueBuffer, new: [Datum]?) {
    let columns = reference.key.referencedColumns
    if columns.contains(where: { old[$0 - 1].isNull }) { return }
    let rule = new == nil ? reference.onDelete : reference.onUpdate
    pending.append(PendingCheck(rule: rule, old: columns.map { Datum(old[$0 - 1]) }, new: new))
  }

  /// The change of the table's size since it was last asked for.
  func takeDelta() -> Int {
    defer { unsafe delta = 0 }
    return unsafe delta
  }
}

extension TableDescriptor {
  /// Whether an UPDATE of the columns at `places` writes a column: it is one of them, or is generated from one.
  func changes(_ number: Int, whenSetting places: [Int]) -> Bool {
    places.contains(number - 1)
      || column(number).generated?.columns(of: self).contains { places.contains($0 - 1) } ?? false
  }

  /// The columns that a foreign key could refer to. Who changes one waits for those who refer to the row.
  var keyPlaces: [Int] {
    let keys = indexes.filter { $0.isUnique && $0.predicate == nil && $0.keys.allSatisfy { $0.column != nil } }
    return Set(keys.flatMap(\.keys).compactMap(\.column)).sorted().map { $0 - 1 }
  }
}
