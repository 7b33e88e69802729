// Makes jsonb's canonical text of any JSON text, in one pass. Members are written as they come, and put in order when their
// object ends, unless they are already.

internal import Platform
internal import Syntax

struct JSONNormaliser: ~Copyable {
  private struct Member {
    let key: Bytes
    /// Of key and value in `output`.
    let range: Range<Int>
  }

  private var reader: JSONReader
  private let arena: Arena
  private var output: ByteBuffer
  /// Those of the objects that are open.
  private var members: [Member] = []

  init(_ text: Bytes, _ arena: Arena) {
    reader = JSONReader(text, isBinary: true)
    self.arena = arena
    output = ByteBuffer(capacity: 2 * min(text.count, 4096) + text.count + 16)
  }

  mutating func document() throws(SQLError) -> Bytes {
    let mark = arena.mark
    try value(0)
    try reader.end()
    try TextFunctions.checkLength(output.count)
    arena.rewind(to: mark)
    return output.copied(into: arena)
  }

  private mutating func value(_ depth: Int) throws(SQLError) {
    switch try reader.kind(depth) {
    case .string: write(try reader.string(arena))
    case .number: try write(number: try reader.number())
    case .null, .boolean: output.append(try reader.word())
    case .array:
      output.append(UInt8(ascii: "["))
      var hasMore = reader.open(.array)
      while hasMore {
        try value(depth + 1)
        hasMore = try reader.hasMore(.array)
        if hasMore { output.appendSeparator(",") }
      }
      output.append(UInt8(ascii: "]"))
    case .object: try object(depth)
    }
  }

  @inline(__always) private mutating func write(_ string: (text: Bytes, isPlain: Bool)) {
    guard string.isPlain else { return JSONText.writeString(string.text, into: &output) }
    output.append(0x22 as UInt8)
    output.append(string.text)
    output.append(0x22 as UInt8)
  }

  private mutating func write(number text: Bytes) throws(SQLError) {
    // As a numeric prints it, unless it has an exponent, may be a negative zero, or may be beyond a numeric's limits.
    let mayBeZero = text[0] == UInt8(ascii: "-") && text[1] == UInt8(ascii: "0")
    if text.count <= 1000, !mayBeZero, text.allSatisfy({ $0 <= 57 }) { return output.append(text) }
    let mark = arena.mark
    let start = output.count
    NumericText.write(try NumericText.parse(text, arena), into: &output)
    arena.rewind(to: mark)
    try reader.meter.spend(output.count - start)
    try TextFunctions.checkLength(output.count)
  }

  private mutating func object(_ depth: Int) throws(SQLError) {
    output.append(UInt8(ascii: "{"))
    let first = members.count
    var isInOrder = true
    var hasMore = reader.open(.object)
    if members.capacity == 0 { members.reserveCapacity(24) }
    while hasMore {
      let start = output.count
      let key = try reader.key(isFirst: members.count == first, arena)
      write(key)
      output.appendSeparator(":")
      try value(depth + 1)
      if members.count > first, JSONOrder.compare(keys: members[members.count - 1].key, key.text) >= 0 {
        isInOrder = false
      }
      members.append(Member(key: key.text, range: start..<output.count))
      hasMore = try reader.hasMore(.object)
      if hasMore { output.appendSeparator(",") }
    }
    if !isInOrder { try order(from: first) }
    members.removeLast(members.count - first)
    output.append(UInt8(ascii: "}"))
  }

  /// Sorts the members from `first` on. Of equal keys the last stays.
  private mutating func order(from first: Int) throws(SQLError) {
    let (start, end) = (members[first].range.lowerBound, output.count)
    try reader.meter.spend((end - start) >> 3)
    if members.count - first <= 16 {
      for index in first + 1..<members.count {
        var place = index
        while place > first, JSONOrder.compare(keys: members[place - 1].key, members[place].key) > 0 {
          members.swapAt(place - 1, place)
          place -= 1
        }
      }
    } else {
      // Equal keys stay in their order.
      var meter = reader.meter
      do {
        try members[first...].sort { a, b in
          try meter.spend(16 + a.key.count >> 4)
          return JSONOrder.compare(keys: a.key, b.key) < 0
        }
      } catch { throw error as? SQLError ?? .interruption(StopSignal.current) }
    }
    let mark = arena.mark
    let written = arena.copy(output.bytes[start..<end])
    output.truncate(to: start)
    for index in first..<members.count {
      let member = members[index]
      if index + 1 < members.count, member.key.equals(members[index + 1].key) { continue }
      if output.count > start { output.appendSeparator(",") }
      output.append(written[member.range.lowerBound - start..<member.range.upperBound - start])
    }
    arena.rewind(to: mark)
  }
}

extension ByteBuffer {
  /// The mark and a blank, as jsonb has them.
  @inline(__always) mutating func appendSeparator(_ mark: UnicodeScalar) {
    append(little: UInt16(UInt8(ascii: mark)) | 0x2000)
  }
}
