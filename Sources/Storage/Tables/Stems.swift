internal import Encoding

// A key's *stem* is its first five bytes, which in SQL name a table or an index. Every run reaches from the first of those to the
// last, but most were written while few of them changed. So tables list their stems, and a cursor leaves out the runs that have none
// of its range's: a short scan takes most of its time for entering each run.
//
// As a number a stem is those bytes, zeros where the key ends, and one more for how many it has: in the order of the keys.

/// The stems from one to another, both included.
struct StemInterval: Sendable {
  static let sizeBytes = 5

  let first: UInt64
  let last: UInt64

  @inline(__always) static func stem(of key: UnsafeRawBufferPointer) -> UInt64 {
    unsafe (keyHead(key) >> 24) << 8 | UInt64(min(key.count, sizeBytes))
  }

  private static func stem(of key: [UInt8]) -> UInt64 { unsafe key.withUnsafeBytes { unsafe stem(of: $0) } }

  init(_ stem: UInt64) { (first, last) = (stem, stem) }

  init(_ range: KeyRange) {
    first = Self.stem(of: range.lower)
    guard let upper = range.upper else {
      last = .max
      return
    }
    // No key before one that is all stem has that stem.
    let end = Self.stem(of: upper)
    last = upper.count <= Self.sizeBytes ? max(end, 1) - 1 : end
  }

  /// All that a table may have by its bounds.
  init(_ table: TableMetadata) { (first, last) = (Self.stem(of: table.lower), Self.stem(of: table.upper)) }

  /// The last byte of its one stem; nil if it has others.
  var onlyLastByte: UInt8? {
    let byte = UInt8(truncatingIfNeeded: first >> 8)
    // No key has a stem between those of five bytes that differ in the last alone.
    return first & 0xff == Self.sizeBytes && (last == first || byte < .max && last < first + 256) ? byte : nil
  }

  func contains(_ other: StemInterval) -> Bool { first <= other.first && other.last <= last }
}

extension [StemInterval] {
  /// Whether any of them, which ascend, has a stem of `other`.
  func meet(_ other: StemInterval) -> Bool {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if self[middle].last < other.first { low = middle + 1 } else { high = middle }
    }
    return low < count && self[low].first <= other.last
  }
}

/// The stems of a table's entries, as its properties have them.
struct StemList {
  private static let tag: UInt8 = 4
  /// Bounds the memory of an open table: keys that are not SQL's may each have a stem of their own.
  private static let mostStems = 2048

  private var stems: [UInt64] = []

  /// Keys come in their order.
  mutating func add(_ key: UnsafeRawBufferPointer) {
    let stem = unsafe StemInterval.stem(of: key)
    if stems.count <= Self.mostStems, stems.last != stem { stems.append(stem) }
  }

  func encode(into properties: inout ByteWriter) {
    guard stems.count <= Self.mostStems else { return }
    var field = ByteWriter()
    for (stem, before) in zip(stems, [0] + stems) { field.append(varint: stem - before) }
    properties.append(Self.tag)
    properties.append(lengthPrefixed: field.bytes)
  }

  /// Nil where the properties have no list.
  static func decode(_ properties: UnsafeRawBufferPointer) throws(DecodingError) -> [StemInterval]? {
    var reader = unsafe ByteReader(properties)
    while unsafe !reader.isAtEnd {
      let (start, tag) = unsafe (reader.offset, try reader.readByte())
      var field = unsafe ByteReader(try reader.readLengthPrefixed())
      guard tag == Self.tag else { continue }
      var stems: [StemInterval] = []
      while unsafe !field.isAtEnd {
        let step = unsafe try field.readVarint()
        guard step < 1 << 48, stems.count < mostStems else {
          throw .invalid(offset: start, reason: "a table's stems are too large, or too many")
        }
        stems.append(StemInterval((stems.last?.first ?? 0) + step))
      }
      return stems
    }
    return nil
  }
}
