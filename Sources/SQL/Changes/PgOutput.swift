internal import Encoding
internal import Syntax
internal import Values

// The messages of PostgreSQL's plugin pgoutput, big endian; texts end with a zero byte.
//
//   B  place of the commit u64 · time i64 · number u32
//   C  0 · place of the commit u64 · its end u64 · time i64
//   R  table u32 · schema · name · replica identity u8 · n u16 · n × (1 in the key u8 · name · type u32 · modifier i32)
//   Y  type u32 · schema · name                          before the R of a table that has a column of it
//   I  table u32 · N · row
//   U  table u32 · [K · key | O · old row] · N · row
//   D  table u32 · K · key | O · old row
//   T  n u32 · 0 · n × table u32
//   row: n u16 · n × (n | t · length u32 · text | b · length u32 · binary)
//
// From version 2 of the protocol on, who asks for it is sent large transactions in pieces, S … E S … E c, and puts them together:
//
//   S  number u32 · 1 for the first piece, u8            E  the piece ends
//   c  number u32 · 0 · place of the commit u64 · its end u64 · time i64
//   R, Y, I, U, D, T have the number u32 behind their letter there
//
// Versions 3 and 4 add what is about transactions that are prepared or still open. Reference: PostgreSQL documentation, "Logical
// Replication Message Formats".

final class PgOutput {
  private struct Told: Equatable {
    var schema: String
    var name: String
    var identity: UInt8
    var columns: [ColumnDescriptor]
    var isKey: [Bool]
  }
  private var told: [ObjectID: Told] = [:]
  private var toldTypes: Set<UInt32> = []
  private var buffer = ByteBuffer(capacity: 1 << 10)
  private var scratch = ByteBuffer(capacity: 256)
  private let arena = Arena(initialBytes: 1 << 10)

  /// The number of the transaction that is sent in pieces.
  private var streamed: UInt32?
  var isStreaming: Bool { streamed != nil }

  typealias Sink = ChangeWriter.Sink

  func beginPiece(_ transaction: ChangedTransaction, isFirst: Bool, to sink: Sink) throws(SQLError) {
    streamed = nil
    start("S")
    let number = UInt32(truncatingIfNeeded: transaction.version.rawValue)
    buffer.append(big: number)
    buffer.append(isFirst ? 1 : 0 as UInt8)
    try sink(transaction.version.position, buffer.bytes)
    streamed = number
  }

  func endPiece(_ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    buffer.removeAll()
    buffer.append(UInt8(ascii: "E"))
    try sink(transaction.version.position, buffer.bytes)
  }

  func begin(_ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    start("B")
    buffer.append(big: transaction.version.position)
    buffer.append(big: transaction.time)
    buffer.append(big: UInt32(truncatingIfNeeded: transaction.version.rawValue))
    try sink(transaction.version.position, buffer.bytes)
  }

  func commit(_ transaction: ChangedTransaction, isStreamed: Bool, to sink: Sink) throws(SQLError) {
    streamed = nil
    start(isStreamed ? "c" : "C")
    if isStreamed { buffer.append(big: UInt32(truncatingIfNeeded: transaction.version.rawValue)) }
    buffer.append(0 as UInt8)
    buffer.append(big: transaction.version.position)
    buffer.append(big: transaction.version.endPosition)
    buffer.append(big: transaction.time)
    try sink(transaction.version.endPosition, buffer.bytes)
  }

  /// In one message: a table that others refer to can be truncated only with them.
  func truncate(_ tables: [PublishedTable], _ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    let place = transaction.version.position
    for table in tables { try tell(table, transaction.catalog, place, to: sink) }
    start("T")
    buffer.append(big: UInt32(tables.count))
    buffer.append(0 as UInt8)
    for table in tables { buffer.append(big: table.shown.id.rawValue) }
    try sink(place, buffer.bytes)
  }

  func write(
    _ change: RowChange, _ table: PublishedTable, _ catalog: CatalogSnapshot, at place: UInt64,
    _ options: ChangeOptions,
    _ format: TextFormat, to sink: Sink
  ) throws(SQLError) {
    try tell(table, catalog, place, to: sink)
    arena.reset()
    switch change.kind {
    case .truncate: return
    case .insert:
      start("I")
      buffer.append(big: table.shown.id.rawValue)
    case .update:
      start("U")
      buffer.append(big: table.shown.id.rawValue)
      let (old, new) = (table.values(change.old), table.values(change.new))
      let isMoved = zip(table.isKey, zip(old, new)).contains { isKey, pair in isKey && pair.0 != pair.1 }
      if table.isKnownByAll || isMoved { try identify(old, table, options, format) }
    case .delete:
      start("D")
      buffer.append(big: table.shown.id.rawValue)
      try identify(table.values(change.old), table, options, format)
    }
    if change.kind == .insert || change.kind == .update {
      buffer.append(UInt8(ascii: "N"))
      try row(table.values(change.new), table, options, format)
    }
    try sink(place, buffer.bytes)
  }

  private func start(_ letter: UnicodeScalar) {
    buffer.removeAll()
    buffer.append(UInt8(ascii: letter))
    if let streamed { buffer.append(big: streamed) }
  }

  private func text(_ text: String) {
    buffer.append(text)
    buffer.append(0 as UInt8)
  }

  /// What names the row that is meant: its key, with nulls for the rest, or all of it.
  private func identify(
    _ old: [Datum], _ table: PublishedTable, _ options: ChangeOptions, _ format: TextFormat
  ) throws(SQLError) {
    buffer.append(UInt8(ascii: table.isKnownByAll ? "O" : "K"))
    try row(zip(old, table.isKey).map { $1 ? $0 : .null }, table, options, format)
  }

  private func row(
    _ values: [Datum], _ table: PublishedTable, _ options: ChangeOptions, _ format: TextFormat
  ) throws(SQLError) {
    buffer.append(big: UInt16(truncatingIfNeeded: values.count))
    for (datum, column) in zip(values, table.columns) {
      guard !datum.isNull else {
        buffer.append(UInt8(ascii: "n"))
        continue
      }
      let value = datum.value(in: arena)
      scratch.removeAll()
      let isBinary = options.isBinary && !column.type.id.needsCatalog
      if isBinary {
        try TypeCodec.encodeBinary(value, column.type.id, into: &scratch)
      } else {
        try TypeCodec.format(value, column.type.id, into: &scratch, format)
      }
      buffer.append(UInt8(ascii: isBinary ? "b" : "t"))
      buffer.append(big: UInt32(truncatingIfNeeded: scratch.count))
      buffer.append(scratch.bytes)
    }
  }

  /// Says what the table is, where that is not known as it is now.
  private func tell(
    _ table: PublishedTable, _ catalog: CatalogSnapshot, _ place: UInt64, to sink: Sink
  ) throws(SQLError) {
    let now = Told(
      schema: table.schema, name: table.shown.name, identity: table.identityLetter, columns: table.columns,
      isKey: table.isKey)
    if told[table.shown.id] == now { return }
    for column in table.columns where toldTypes.insert(column.type.number).inserted {
      guard let entry = catalog.definedTypes[TypeID(column.type.number)] else { continue }
      start("Y")
      buffer.append(big: column.type.number)
      text(entry.schema)
      text(entry.info.name)
      try sink(place, buffer.bytes)
    }
    start("R")
    buffer.append(big: table.shown.id.rawValue)
    text(table.schema)
    text(table.shown.name)
    buffer.append(table.identityLetter)
    buffer.append(big: UInt16(truncatingIfNeeded: table.columns.count))
    for (column, isKey) in zip(table.columns, table.isKey) {
      buffer.append(isKey ? 1 : 0 as UInt8)
      text(column.name)
      buffer.append(big: column.type.number)
      buffer.append(big: column.type.domain == 0 ? column.type.modifier : -1)
    }
    try sink(place, buffer.bytes)
    told[table.shown.id] = now
  }
}
