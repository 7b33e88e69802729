internal import Encoding
internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// What ANALYZE has learnt is written down, so that plans are the same after a start and at the next leader.
//
//   key                       value
//   05 · storage id           1 · f64 each: rows, rows when columns and sample were looked at, bytes that the table took
//                               · how many columns, varint · of each: place, varint · nulls, f64 · distinct, f64
//   05 · storage id · 01      1 · how many rows, varint · of each: length, varint · the row as it is stored
//
// 1. A session writes it when its transaction is committed, in transactions of the system's own, which wait for nobody. What
//    cannot be written then is written when the database is closed or another node leads.
// 2. How many rows there are by now is written then, too. A process that dies does not write it: then the rows are taken to have
//    grown as the table's bytes have.
// 3. Whoever drops or rewrites a table removes the record, in the same transaction (`DefinitionRunner.deleteAll`). Whoever writes
//    it has the table's definition locked, and leaves it alone where that has just been changed.
// 4. A record that cannot be read is none: the table is looked at again.

/// What is written of a table.
struct StatisticsRecord {
  var statistics: TableStatistics
  /// What the table took then.
  var sizeBytes: Double

  private static let format: UInt8 = 1
  /// Of a sample with long rows a part is written.
  private static let sampleSizeBytes = 256 << 10
  /// No table has more of anything.
  private static let greatestSize = 1e15
  /// What has just been written is not compressed yet: a table is another one only beyond this.
  private static let usualGrowth = 4.0

  /// What to believe of the table where it takes `sizeBytes` by now.
  func statistics(sizeBytes now: Double) -> TableStatistics {
    var statistics = statistics
    guard sizeBytes >= 1, now > 0 else { return statistics }
    let growth = now / sizeBytes
    if growth > Self.usualGrowth || growth < 1 / Self.usualGrowth {
      statistics.rows = min(statistics.rows * growth, Self.greatestSize)
    }
    return statistics
  }

  // MARK: Written

  var bytes: [UInt8] {
    var writer = ByteWriter(capacity: 40 + 20 * statistics.columns.count)
    writer.append(Self.format)
    for size in [statistics.rows, statistics.counted, sizeBytes] { writer.append(integer: size.bitPattern) }
    writer.append(varint: UInt64(statistics.columns.count))
    for (place, column) in statistics.columns.sorted(by: { $0.key < $1.key }) {
      writer.append(varint: UInt64(place))
      writer.append(integer: column.nulls.bitPattern)
      writer.append(integer: column.distinct.bitPattern)
    }
    return writer.bytes
  }

  var sampleBytes: [UInt8] {
    let sample = statistics.sample.rows
    let size = sample.reduce(0) { $0 + $1.count + 2 }
    let step = max(1, (size + Self.sampleSizeBytes - 1) / Self.sampleSizeBytes)
    let rows = stride(from: 0, to: sample.count, by: step).map { sample[$0] }
    var writer = ByteWriter(capacity: size / step + 16)
    writer.append(Self.format)
    writer.append(varint: UInt64(rows.count))
    for row in rows { writer.append(lengthPrefixed: row) }
    return writer.bytes
  }

  // MARK: Read

  init(_ statistics: TableStatistics, sizeBytes: Double) {
    self.statistics = statistics
    self.sizeBytes = sizeBytes
  }

  init?(_ bytes: [UInt8]) {
    let found = Bytes.with(bytes) { bytes -> (TableStatistics, Double)? in
      var reader = unsafe ByteReader(bytes.buffer)
      do throws(DecodingError) {
        guard unsafe try reader.readByte() == Self.format else { return nil }
        let rows = unsafe try Self.readSize(&reader)
        var statistics = TableStatistics(rows: rows, counted: unsafe try Self.readSize(&reader))
        let sizeBytes = unsafe try Self.readSize(&reader)
        for _ in unsafe 0..<(try reader.readVarint()) {
          let place = Int(truncatingIfNeeded: unsafe try reader.readVarint())
          let nulls = unsafe try Self.readSize(&reader)
          statistics.columns[place] = .init(nulls: min(nulls, 1), distinct: unsafe try Self.readSize(&reader))
        }
        return (statistics, sizeBytes)
      } catch { return nil }
    }
    guard let found else { return nil }
    (statistics, sizeBytes) = found
  }

  private static func readSize(_ reader: inout ByteReader) throws(DecodingError) -> Double {
    let size = Double(bitPattern: unsafe try reader.readInteger())
    return size.isNaN ? 0 : min(max(size, 0), greatestSize)
  }

  static func sample(_ bytes: [UInt8]) -> RowSample? {
    Bytes.with(bytes) { bytes in
      var reader = unsafe ByteReader(bytes.buffer)
      do throws(DecodingError) {
        guard unsafe try reader.readByte() == format else { return nil }
        var sample = RowSample()
        for _ in unsafe 0..<(try reader.readVarint()) {
          unsafe sample.offer(Bytes(try reader.readLengthPrefixed()))
        }
        return sample
      } catch { return nil }
    }
  }
}

extension TransactionManager {
  /// What is written of a table.
  func statisticsRecord(_ storage: ObjectID, withSample: Bool) -> StatisticsRecord? {
    var options = TransactionOptions(isReadOnly: true)
    options.isLocal = true
    guard let transaction = try? begin(options) else { return nil }
    defer { transaction.rollback() }
    guard let bytes = try? transaction.get(KeySpace.statistics(storage)), var record = StatisticsRecord(bytes) else {
      return nil
    }
    if withSample, let bytes = try? transaction.get(KeySpace.statisticsSample(storage)) {
      record.statistics.sample = StatisticsRecord.sample(bytes) ?? RowSample()
    }
    return record
  }
}

extension SQLDatabase {
  /// Forgets what is known of the tables of which the leader has written more. `now` is in microseconds.
  func followStatistics(now: Int64) {
    let visible = manager.visibleVersion
    guard let seen = statistics.follow(to: visible, second: now / 1_000_000), !manager.leads else { return }
    let all = KeyRange(prefix: [KeySpace.statistics])
    unsafe try? manager.storage.forEachVersion(in: all, after: seen, upTo: visible) { key, _ in
      if key.count == 5 { statistics.outdate(ObjectID(UInt32(bigEndian: unsafe Bytes(key).load(1, as: UInt32.self)))) }
      return true
    }
  }

  /// Writes down what has been learnt since the last time.
  func writeStatistics() {
    var rest = statistics.due[...]
    while !rest.isEmpty, manager.leads {
      // A few MiB at a time. Where one does not get through, the next would not either.
      guard (try? write(rest.prefix(16))) == true else { return }
      rest = rest.dropFirst(16)
    }
  }

  /// - Returns: false where the commit takes long.
  private func write(_ tables: ArraySlice<StatisticsStore.Due>) throws -> Bool {
    var options = SequenceStore.own
    // A leader that others have left is not to wait for them here.
    options.isLocal = true
    let transaction = try manager.begin(options)
    var isOpen = true
    defer { if isOpen { transaction.rollback() } }
    // Whoever changes a table's definition has it locked, perhaps the session for which this is. Whose locks are given back, but
    // whose change does not show yet, has left it `changed`.
    let free = try tables.filter { table in
      try transaction.lock(KeySpace.object(.table, table.table), .keyShare, .skipLocked) == .unchanged
        && transaction.lock(KeySpace.statistics(table.storage), .update, .skipLocked) != .skipped
    }
    let catalog = try CatalogStore.load(transaction, catalogs)
    var written: [StatisticsStore.Due] = []
    for table in free {
      guard catalog.tables[table.table]?.storage == table.storage else {
        statistics.forget(table.storage)
        continue
      }
      // As it is known now, when nobody else writes it.
      guard let due = statistics.due(table.storage) else { continue }
      let size = manager.sizeBytes(of: KeySpace.range(due.storage)) ?? 0
      let record = StatisticsRecord(due.statistics, sizeBytes: Double(size))
      try transaction.put(KeySpace.statistics(due.storage), record.bytes)
      if due.hasNewSample { try transaction.put(KeySpace.statisticsSample(due.storage), record.sampleBytes) }
      written.append(due)
    }
    guard !written.isEmpty else { return true }
    let progress = try transaction.beginCommit(isInline: true)
    isOpen = false
    if case .pending = progress, !SequenceStore.waitBriefly(for: transaction) { return false }
    statistics.noteWritten(written)
    return true
  }
}
