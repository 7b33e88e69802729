internal import Platform
internal import Syntax
internal import Values

// Sorted runs on disk, merged when they are read. A run is rows one after another:
//
//   u32 size of what follows · for each column: kind u8, then nothing (null), 8 bytes (scalars), 2 + 8 bytes (a small
//   numeric: scale, mantissa, with its class u32) or u32 length and the bytes

/// Sorted runs and their merge.
final class SpilledRuns {
  private let file: TemporaryFile
  private let orders: [KeyOrder]
  /// The column of each key.
  private let columns: [Int]
  private let width: Int
  private var runs: [RunReader] = []
  /// The keys of each run's next row.
  private var heads = ValueBuffer(1)
  private var tournament = Tournament(count: 0)
  /// Whether the winner's row was given.
  private var isTaken = false

  init(_ file: TemporaryFile, _ orders: [KeyOrder], columns: [Int], width: Int) {
    self.file = file
    self.orders = orders
    self.columns = columns
    self.width = width
  }

  var sizeBytes: UInt64 { file.sizeBytes }

  /// Writes the rows of `store` in the given order as a run.
  func add(_ store: RowStore, _ order: [Int32]) throws(SQLError) {
    let start = file.sizeBytes
    var buffer: [UInt8] = []
    buffer.reserveCapacity(1 << 20)
    var meter = StopMeter()
    for place in order.indices {
      try meter.spend(64)
      store.lookAhead(from: place, in: order)
      SpilledRuns.encode(store, Int(order[place]), &buffer)
      if buffer.count >= 1 << 20 {
        try file.append(buffer)
        buffer.removeAll(keepingCapacity: true)
      }
    }
    try file.append(buffer)
    runs.append(RunReader(file, start..<file.sizeBytes, max(width, 1)))
  }

  func begin() throws(SQLError) {
    let count = runs.count
    heads = ValueBuffer(max(count * orders.count, 1))
    tournament = Tournament(count: count)
    for run in 0..<count { try advance(run) }
    isTaken = false
  }

  /// The next row, valid until the next call.
  func next() throws(SQLError) -> ValueBuffer? {
    if isTaken, let winner = tournament.winner { try advance(winner) }
    isTaken = true
    return tournament.winner.map { runs[$0].values }
  }

  func next(_ frame: Frame, _ slots: [FrameSlot], from first: Int) throws(SQLError) -> Bool {
    guard let values = try next() else { return false }
    for (index, slot) in slots.enumerated() { frame[slot] = values[first + index] }
    return true
  }

  private func advance(_ run: Int) throws(SQLError) {
    let reader = runs[run]
    let hasRow = try reader.advance()
    if hasRow {
      for (index, column) in columns.enumerated() { heads[run * columns.count + index] = reader.values[column] }
    }
    tournament.enter(run, hasItem: hasRow, isBefore: isBefore)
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
  private static let windowSizeBytes = 256 << 10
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
      let wanted = max(count - window.count, Self.windowSizeBytes)
      let size = Int(min(UInt64(wanted), UInt64(part.count)))
      window += try file.read(size, at: part.lowerBound)
      let rest = part.lowerBound + UInt64(size)..<part.upperBound
      if rest.isEmpty { parts.removeFirst() } else { parts[parts.startIndex] = rest }
    }
    return window.count >= count
  }

  @inline(__always)
  private func integer<T: FixedWidthInteger & BitwiseCopyable>(_ type: T.Type) throws(SQLError) -> T {
    guard at + MemoryLayout<T>.size <= window.count else { throw TemporaryFile.damaged() }
    defer { at += MemoryLayout<T>.size }
    return unsafe T(
      littleEndian: window.withUnsafeBytes { unsafe $0.loadUnaligned(fromByteOffset: at, as: T.self) })
  }

  private func bytes() throws(SQLError) -> Bytes {
    let count = Int(try integer(UInt32.self))
    guard at + count <= window.count else { throw TemporaryFile.damaged() }
    defer { at += count }
    return unsafe window.withUnsafeBytes { buffer in
      unsafe arena.copy(Bytes(UnsafeRawBufferPointer(rebasing: buffer[at..<at + count])))
    }
  }

  /// Reads the next row into `values`, which are valid until the next call; false at the end.
  func advance() throws(SQLError) -> Bool {
    guard try need(4) else { return false }
    let size = Int(try integer(UInt32.self))
    guard try need(size) else { throw TemporaryFile.damaged() }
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
