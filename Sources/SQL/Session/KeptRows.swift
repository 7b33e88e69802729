internal import Platform
internal import Syntax
internal import Values

// Rows that are kept until they are read, perhaps again: those of a cursor, of a WITH query, of the inner side of a nested
// loop, of a window's partition, of a statement that must find all rows before it changes the first.
//
// As many as work_mem holds stay in memory; when it is full, what is there goes to a temporary file, in chunks of about
// `chunkSizeBytes`, encoded as the rows of a sort are (SpilledRuns.swift). A reader has one chunk at a time: forward and
// backward cost a read per chunk, a jump one read.
//
// 1. Rows 0 ..< firstRecent are in the file, in order, each in exactly one chunk, or forgotten; the others are in `recent`, in order.
// 2. Memory is at most work_mem, 24 bytes for each chunk, and a chunk (or, for rows that were in memory when it came to
//    them, what was there) for each reader and place.

/// Rows in the order in which they were added, to be read at any place.
final class KeptRows {
  private struct Chunk {
    let first: Int
    let range: Range<UInt64>
  }
  private static let chunkSizeBytes = 256 << 10

  let width: Int
  let limitBytes: Int
  private let makeFile: () throws(SQLError) -> TemporaryFile
  private var recent: RowStore
  /// Empty: it takes turns with `recent` where rows are forgotten.
  private var spare: RowStore?
  private var firstRecent = 0
  private var file: TemporaryFile?
  private var chunks: [Chunk] = []
  /// Where `load` has read last. Not a `KeptReader`: it and these rows would keep each other for ever.
  private var loaded: (first: Int, rows: RowStore)?

  /// The chunks that `columns` has read, the latest first.
  private var places: [(first: Int, rows: RowStore)] = []
  /// At how many places `columns` reads in turns.
  var placeCount = 1

  /// - Parameter makeFile: called when `limitBytes` are exceeded.
  init(width: Int, limitBytes: Int, makeFile: @escaping () throws(SQLError) -> TemporaryFile) {
    self.width = max(width, 1)
    self.limitBytes = limitBytes
    self.makeFile = makeFile
    recent = RowStore(width: self.width, limitBytes: limitBytes)
  }

  var count: Int { firstRecent + recent.count }

  /// Adds a copy of a row.
  @unsafe func add(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
    let isOverLimit = unsafe Uncounted(recent).use { recent in
      // A row without columns (SELECT FROM t) is kept as one null.
      unsafe recent.append(values)
      return recent.isOverLimit
    }
    if isOverLimit { try spill() }
  }

  /// Adds the values of some slots.
  @inline(__always)
  func append(_ frame: Frame, _ slots: [FrameSlot]) throws(SQLError) {
    unsafe Uncounted(recent).use { $0.append(frame, slots) }
    if slots.isEmpty { recent.set(recent.count - 1, 0, .null) }
    if isSpillDue { try spill() }
  }

  /// Copies row `row` into `buffer`; the values are valid until the next call.
  func load(_ row: Int, into buffer: ValueBuffer) throws(SQLError) {
    precondition(buffer.count <= width)
    if loaded.map({ row < $0.first || row - $0.first >= $0.rows.count }) ?? true { loaded = try rows(around: row) }
    guard let first = loaded?.first, let values = loaded?.rows.arguments(row - first, from: 0, count: buffer.count)
    else { return }
    for column in 0..<buffer.count { buffer[column] = values[column] }
  }

  @inline(__always) private var isSpillDue: Bool { unsafe Uncounted(recent).use { $0.isCheckDue && $0.isOverLimit } }

  var hasSpilled: Bool { !chunks.isEmpty }
  /// Whether a plan may keep their room for its next run.
  var isSmall: Bool { file == nil && recent.sizeBytes <= 8 << 10 }

  /// Some columns of any row. They are valid until a row is added and, if `hasSpilled`, until the next call.
  @inline(__always)
  func columns(_ row: Int, from first: Int, count: Int) throws(SQLError) -> Arguments {
    if row >= firstRecent { return recent.arguments(row &- firstRecent, from: first, count: count) }
    return try spilledColumns(row, from: first, count: count)
  }

  @inline(never)
  private func spilledColumns(_ row: Int, from first: Int, count: Int) throws(SQLError) -> Arguments {
    if let place = places.firstIndex(where: { row >= $0.first && row - $0.first < $0.rows.count }) {
      for earlier in 0..<place { places.swapAt(earlier, place) }
    } else {
      if places.count >= placeCount { places.removeLast() }
      places.insert(try rows(around: row), at: 0)
    }
    return places[0].rows.arguments(row - places[0].first, from: first, count: count)
  }

  /// Forgets the rows. Readers are to be reset.
  func removeAll() {
    if hasSpilled {
      recent = RowStore(width: width, limitBytes: limitBytes)
      chunks = []
      places = []
      file = nil
    } else {
      recent.removeAll()
    }
    (firstRecent, loaded, spare) = (0, nil, nil)
  }

  /// The rows before `row` are not asked for again; the others keep their numbers. For who reads by `columns` alone.
  func forget(before row: Int) {
    // The rest is copied: once for as many rows as go.
    guard row - firstRecent >= max(hasSpilled ? 0 : 256, count - row) else { return }
    let rest = spare ?? RowStore(width: width, limitBytes: limitBytes)
    for old in row - firstRecent..<recent.count {
      let new = rest.addRow()
      for column in 0..<width { rest.set(new, column, recent.value(old, column)) }
    }
    recent.removeAll()
    spare = recent.sizeBytes < limitBytes / 4 ? recent : nil
    (recent, firstRecent, chunks, places, file) = (rest, row, [], [], nil)
  }

  /// Adds a row, all of whose columns are to be filled in by `set` before anything else is done.
  @inline(__always)
  func addRow() throws(SQLError) {
    if isSpillDue { try spill() }
    unsafe Uncounted(recent).use { $0.set($0.addRow(), 0, .null) }
  }
  /// Sets a column of the row that was added last.
  @inline(__always)
  func set(_ column: Int, _ value: Value) { unsafe Uncounted(recent).use { $0.set($0.count - 1, column, value) } }

  private func spill() throws(SQLError) {
    if file == nil { file = try makeFile() }
    guard let file else { return }
    var bytes: [UInt8] = []
    // A function may catch an error of the file, and go on.
    var (first, written) = (0, [Chunk]())
    for row in 0..<recent.count {
      SpilledRuns.encode(recent, row, &bytes)
      guard bytes.count >= Self.chunkSizeBytes || row == recent.count - 1 else { continue }
      let start = file.sizeBytes
      try file.append(bytes)
      written.append(Chunk(first: firstRecent + first, range: start..<file.sizeBytes))
      bytes.removeAll(keepingCapacity: true)
      first = row + 1
    }
    chunks += written
    firstRecent += recent.count
    // A new one: an emptied store would keep its memory, and be over the limit at the next row.
    recent = RowStore(width: width, limitBytes: limitBytes)
  }

  /// The rows among which `row` is, and where they begin.
  fileprivate func rows(around row: Int) throws(SQLError) -> (first: Int, rows: RowStore) {
    precondition(row >= chunks.first?.first ?? firstRecent && row < count, "a row that is kept")
    guard row < firstRecent else { return (firstRecent, recent) }
    var low = 0
    var high = chunks.count
    while high - low > 1 {
      let middle = (low + high) / 2
      if chunks[middle].first <= row { low = middle } else { high = middle }
    }
    guard let file else { preconditionFailure("rows were spilled to a file") }
    let reader = RunReader(file, chunks[low].range, width)
    let rows = RowStore(width: width, limitBytes: .max)
    while try reader.advance() {
      let row = rows.addRow()
      for column in 0..<width { rows.set(row, column, reader.values[column]) }
    }
    let end = low + 1 < chunks.count ? chunks[low + 1].first : firstRecent
    guard rows.count == end - chunks[low].first else { throw SQLError(.ioError, "a temporary file ends early") }
    return (chunks[low].first, rows)
  }
}

/// Reads rows that are kept, at a place of its own; rows may be added meanwhile.
final class KeptReader {
  private let kept: KeptRows
  private var first = 0
  private var rows: RowStore?

  init(_ kept: KeptRows) { self.kept = kept }

  /// The rows are other ones from now on.
  func reset() {
    rows = nil
    first = 0
  }

  /// Column `column` of row `row`; valid until the next call for another row.
  @inline(__always)
  func value(_ row: Int, _ column: Int) throws(SQLError) -> Value {
    let (rows, place) = unsafe try find(row)
    return unsafe rows.use { $0.value(place, column) }
  }

  /// Where row `row` is: values are valid until the next call.
  @inline(__always)
  private func find(_ row: Int) throws(SQLError) -> (rows: Uncounted<RowStore>, place: Int) {
    if row < first || row - first >= rows?.count ?? 0 { (first, rows) = try kept.rows(around: row) }
    // Without a store every row is outside it, so one has been fetched.
    return unsafe (rows.uncounted.unsafelyUnwrapped, row - first)
  }

  /// Puts row `row` back into `slots`; the values are valid until the next call.
  @inline(__always)
  func load(_ row: Int, _ frame: Frame, _ slots: [FrameSlot]) throws(SQLError) {
    let (rows, place) = unsafe try find(row)
    unsafe rows.use { $0.load(place, frame, slots) }
  }
}
