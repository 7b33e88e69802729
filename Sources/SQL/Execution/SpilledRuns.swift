internal import Platform
internal import Syntax
internal import Values

// Sorted runs on disk, merged when they are read. A run is rows one after another:
//
//   u32 size of what follows · for each column: kind u8, then nothing (null), 8 bytes (scalars), 2 + 8 bytes (a small
//   numeric: scale, mantissa, with its class u32) or u32 length and the bytes
//
// The file has no name that survives a crash: it is removed when it is opened anew or the statement ends. Nothing of it is
// synced, since it is of no use afterwards.

/// A temporary file for one operator.
final class TemporaryFile {
  let file: any DiskFile
  private let disk: any Disk
  private(set) var sizeBytes: UInt64 = 0
  private let limitBytes: UInt64

  init(disk: any Disk, path: String, limitBytes: UInt64) throws(SQLError) {
    self.disk = disk
    self.limitBytes = limitBytes
    do throws(DiskError) {
      if try disk.status(path) != nil { try disk.remove(path) }
      file = try disk.open(path, .create)
    } catch { throw TemporaryFile.failed(error) }
  }
  deinit {
    file.close()
    try? disk.remove(file.path)
  }

  static func failed(_ error: DiskError) -> SQLError {
    SQLError(
      error.kind == .noSpace ? .diskFull : .ioError, "a temporary file failed: \(error)",
      hint: "Free some space, or raise work_mem.")
  }

  func hasRoom(for count: Int) -> Bool { sizeBytes + UInt64(count) <= limitBytes }

  func append(_ bytes: [UInt8]) throws(SQLError) {
    // Rows that share long values in memory may take far more than work_mem here.
    var meter = StopMeter(watchesMemory: false)
    try meter.spend(bytes.count)
    guard hasRoom(for: bytes.count) else {
      throw SQLError(.configurationLimit, "temporary file size exceeds temp_file_limit")
    }
    do throws(DiskError) { try file.write(bytes, at: sizeBytes) } catch { throw TemporaryFile.failed(error) }
    sizeBytes += UInt64(bytes.count)
  }
  func read(_ count: Int, at offset: UInt64) throws(SQLError) -> [UInt8] {
    do throws(DiskError) { return try file.readBytes(count, at: offset) } catch { throw TemporaryFile.failed(error) }
  }
}

/// Sorted runs and their merge.
final class SpilledRuns {
  let file: TemporaryFile
  private let orders: [KeyOrder]
  /// The column of each key.
  private let columns: [Int]
  private let width: Int
  private var runs: [RunReader] = []
  /// The keys of each run's next row.
  private var heads = ValueBuffer(1)
  /// A tournament: the run whose row comes first of those below a node, or -1. The root is 1, and the runs are the second half.
  private var winners = [-1, -1]
  /// Whether the root's row was given.
  private var isTaken = false

  init(_ file: TemporaryFile, _ orders: [KeyOrder], columns: [Int], width: Int) {
    self.file = file
    self.orders = orders
    self.columns = columns
    self.width = width
  }

  var sizeBytes: UInt64 { file.sizeBytes }
  var count: Int { runs.count }

  /// Writes the rows of `store` in the given order as a run.
  func add(_ store: RowStore, _ order: [Int32]) throws(SQLError) {
    try add(count: order.count) { place, buffer in
      store.lookAhead(from: place, in: order)
      SpilledRuns.encode(store, Int(order[place]), &buffer)
    }
  }

  /// Writes a run of `count` rows, each of which `append` encodes.
  @inline(__always)
  func add(
    count: Int, windowSizeBytes: Int = RunReader.usualWindowSizeBytes, _ append: (Int, inout [UInt8]) -> Void
  ) throws(SQLError) {
    let start = file.sizeBytes
    var buffer: [UInt8] = []
    buffer.reserveCapacity(1 << 20)
    var meter = StopMeter()
    for place in 0..<count {
      try meter.spend(64)
      append(place, &buffer)
      if buffer.count >= 1 << 20 {
        try file.append(buffer)
        buffer.removeAll(keepingCapacity: true)
      }
    }
    try file.append(buffer)
    let reader = RunReader(file, start..<file.sizeBytes, max(width, 1))
    reader.windowSizeBytes = windowSizeBytes
    runs.append(reader)
  }

  func begin() throws(SQLError) {
    let count = runs.count
    heads = ValueBuffer(max(count * orders.count, 1))
    winners = Array(repeating: -1, count: max(2 * count, 2))
    for run in 0..<count { try advance(run) }
    for node in stride(from: count - 1, to: 0, by: -1) { play(node) }
    isTaken = false
  }

  /// The next row, valid until the next call.
  func next() throws(SQLError) -> ValueBuffer? {
    if isTaken, winners[1] >= 0 {
      var node = (runs.count + winners[1]) >> 1
      try advance(winners[1])
      while node > 0 {
        play(node)
        node >>= 1
      }
    }
    isTaken = true
    return winners[1] < 0 ? nil : runs[winners[1]].values
  }

  func next(_ frame: Frame, _ slots: [FrameSlot], from first: Int) throws(SQLError) -> Bool {
    guard let values = try next() else { return false }
    for (index, slot) in slots.enumerated() { frame[slot] = values[first + index] }
    return true
  }

  private func advance(_ run: Int) throws(SQLError) {
    let reader = runs[run]
    let hasRow = try reader.advance()
    winners[runs.count + run] = hasRow ? run : -1
    guard hasRow else { return }
    for (index, column) in columns.enumerated() { heads[run * columns.count + index] = reader.values[column] }
  }

  @inline(__always)
  private func play(_ node: Int) {
    let (a, b) = (winners[2 * node], winners[2 * node + 1])
    winners[node] = a < 0 ? b : b < 0 || isBefore(a, b) ? a : b
  }

  @inline(__always)
  private func isBefore(_ a: Int, _ b: Int) -> Bool {
    let count = orders.count
    for index in 0..<count {
      let result = orders[index].compare(heads[a * count + index], heads[b * count + index])
      if result != 0 { return result < 0 }
    }
    return a < b
  }

  static func encode(_ store: RowStore, _ row: Int, _ out: inout [UInt8]) {
    encode(store.width, &out) { store.value(row, $0) }
  }

  /// Appends a row of `width` values.
  @inline(__always)
  static func encode(_ width: Int, _ out: inout [UInt8], _ value: (Int) -> Value) {
    let start = out.count
    var size = 4
    for column in 0..<width {
      let value = value(column)
      switch value.kind {
      case .null: size += 1
      case .bool, .int, .double: size += 9
      case .numeric: size += 12
      case .bytes, .bigNumeric: size += 5 + value.bytes.count
      }
    }
    out.append(contentsOf: repeatElement(0, count: size))
    unsafe out.withUnsafeMutableBytes { buffer in
      var rest = unsafe UnsafeMutableRawBufferPointer(rebasing: buffer[start...])
      unsafe put(UInt32(truncatingIfNeeded: size - 4), &rest)
      for column in 0..<width { unsafe put(value: value(column), &rest) }
      assert(rest.count == 0)
    }
  }

  @unsafe @inline(__always)
  private static func put(value: Value, _ rest: inout UnsafeMutableRawBufferPointer) {
    unsafe put(value.kind.rawValue, &rest)
    switch value.kind {
    case .null: break
    case .bool: unsafe put(UInt64(value.bool ? 1 : 0), &rest)
    case .int: unsafe put(value.int, &rest)
    case .double: unsafe put(value.double.bitPattern, &rest)
    case .numeric:
      unsafe put(UInt8(value.numericSpecial?.rawValue ?? 0), &rest)
      unsafe put(UInt16(truncatingIfNeeded: value.displayScale), &rest)
      unsafe put(value.mantissa, &rest)
    case .bytes, .bigNumeric:
      unsafe put(UInt32(truncatingIfNeeded: value.bytes.count), &rest)
      unsafe put(bytes: value.bytes.buffer, &rest)
    }
  }

  @unsafe @inline(__always)
  private static func put<T: FixedWidthInteger>(_ value: T, _ rest: inout UnsafeMutableRawBufferPointer) {
    unsafe withUnsafeBytes(of: value.littleEndian) { unsafe put(bytes: $0, &rest) }
  }

  @unsafe @inline(__always)
  private static func put(bytes: UnsafeRawBufferPointer, _ rest: inout UnsafeMutableRawBufferPointer) {
    precondition(bytes.count <= rest.count)
    unsafe rest.copyMemory(from: bytes)
    unsafe rest = UnsafeMutableRawBufferPointer(rebasing: rest[bytes.count...])
  }
}

/// Reads a run row by row, through a window. A run may be of several parts, each of whole rows.
final class RunReader {
  static let usualWindowSizeBytes = 256 << 10
  var windowSizeBytes = usualWindowSizeBytes
  private let file: TemporaryFile
  private var parts: ArraySlice<Range<UInt64>>
  private var window: [UInt8] = []
  private var at = 0
  private let arena = Arena(initialBytes: 1024)
  let values: ValueBuffer

  convenience init(_ file: TemporaryFile, _ range: Range<UInt64>, _ width: Int) { self.init(file, [range], width) }

  init(_ file: TemporaryFile, _ parts: [Range<UInt64>], _ width: Int) {
    self.file = file
    self.parts = parts.filter { !$0.isEmpty }[...]
    values = ValueBuffer(width)
  }

  /// Goes on with the rows of one part, and no others.
  func move(to part: Range<UInt64>) {
    move(to: [])
    if !part.isEmpty { parts = [part] }
  }

  /// The same with rows that are not in the file yet.
  func move(to rows: ArraySlice<UInt8>) {
    window.replaceSubrange(window.indices, with: rows)
    (parts, at) = ([], 0)
  }

  private func need(_ count: Int) throws(SQLError) -> Bool {
    if window.count - at >= count { return true }
    window.removeFirst(at)
    at = 0
    while window.count < count, let part = parts.first {
      let wanted = max(count - window.count, windowSizeBytes)
      let size = Int(min(UInt64(wanted), UInt64(part.count)))
      window += try file.read(size, at: part.lowerBound)
      let rest = part.lowerBound + UInt64(size)..<part.upperBound
      if rest.isEmpty { parts.removeFirst() } else { parts[parts.startIndex] = rest }
    }
    return window.count >= count
  }

  @inline(__always)
  private func integer<T: FixedWidthInteger & BitwiseCopyable>(_ type: T.Type) throws(SQLError) -> T {
    guard at + MemoryLayout<T>.size <= window.count else { throw RunReader.damaged() }
    defer { at += MemoryLayout<T>.size }
    return unsafe T(
      littleEndian: window.withUnsafeBytes { unsafe $0.loadUnaligned(fromByteOffset: at, as: T.self) })
  }

  private func bytes() throws(SQLError) -> Bytes {
    let count = Int(try integer(UInt32.self))
    guard at + count <= window.count else { throw RunReader.damaged() }
    defer { at += count }
    return unsafe window.withUnsafeBytes { buffer in
      unsafe arena.copy(Bytes(UnsafeRawBufferPointer(rebasing: buffer[at..<at + count])))
    }
  }

  static func damaged() -> SQLError { SQLError(.ioError, "a temporary file ends early") }

  /// Reads the next row into `values`, which are valid until the next call; false at the end.
  func advance() throws(SQLError) -> Bool {
    guard try need(4) else { return false }
    let size = Int(try integer(UInt32.self))
    guard try need(size) else { throw RunReader.damaged() }
    arena.reset()
    for column in 0..<values.count {
      switch Value.Kind(rawValue: try integer(UInt8.self)) {
      case .bool: values[column] = Value(try integer(UInt64.self) != 0)
      case .int: values[column] = Value(try integer(Int64.self))
      case .double: values[column] = Value(Double(bitPattern: try integer(UInt64.self)))
      case .numeric:
        let special = NumericSpecial(rawValue: try integer(UInt8.self))
        let scale = Int(try integer(UInt16.self))
        let mantissa = try integer(Int64.self)
        values[column] =
          special.map { Datum.specialNumeric($0).value(in: arena) } ?? Value(mantissa: mantissa, scale: scale)
      case .bytes: values[column] = Value(try bytes())
      case .bigNumeric: values[column] = Value(packedNumeric: try bytes())
      default: values[column] = .null
      }
    }
    return true
  }
}
