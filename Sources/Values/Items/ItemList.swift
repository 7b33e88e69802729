internal import Encoding
internal import Platform
internal import Syntax

/// Makes the items of elements, documents and pairs, in the forms that ItemClass.swift lists, one behind the other in a buffer.
struct ItemList: ~Copyable {
  /// What an item begins with that stands for a long one.
  static let hashed: UInt8 = 8
  private static let longest = 256

  private var buffer = ByteBuffer(capacity: 256)
  private var places: [Range<Int>] = []

  init() { places.reserveCapacity(16) }

  /// The item that `add` adds.
  static func one<Failure>(_ add: (inout ItemList) throws(Failure) -> Void) throws(Failure) -> [UInt8] {
    var list = ItemList()
    try add(&list)
    return list.buffer.array
  }

  /// Shows each once, and in order.
  mutating func forEach(_ body: (Bytes) throws(SQLError) -> Void) throws(SQLError) {
    let bytes = buffer.bytes
    try places.sortUnlessStopped { unsafe compareKeys(bytes[$0].buffer, bytes[$1].buffer) < 0 }
    for index in places.indices where index == 0 || !bytes[places[index]].equals(bytes[places[index - 1]]) {
      try body(buffer.bytes[places[index]])
    }
  }

  /// Closes the item that was written last: one that is long becomes a hash.
  private mutating func close() {
    let start = places.last?.upperBound ?? 0
    if case let item = buffer.bytes.dropFirst(start), item.count > Self.longest {
      let hashes = (StableHash.bytes(item, seed: 1), StableHash.bytes(item, seed: 2))
      buffer.truncate(to: start)
      buffer.append(Self.hashed)
      buffer.append(big: UInt32(truncatingIfNeeded: item.count))
      buffer.append(big: hashes.0)
      buffer.append(big: hashes.1)
    }
    places.append(start..<buffer.count)
  }

  /// One of a short form of its own.
  mutating func add(_ item: [UInt8]) {
    buffer.append(item)
    places.append(buffer.count - item.count..<buffer.count)
  }

  mutating func add(element value: Value, _ type: TypeID) {
    buffer.append(1 as UInt8)
    KeyCodec.appendValue(value, type, &buffer)
    close()
  }

  mutating func add(_ mark: UInt8, text: Bytes) {
    buffer.append(mark)
    // A document may hold the character 0, which would end the item.
    for byte in text { buffer.append(max(byte, 1)) }
    buffer.append(0 as UInt8)
    close()
  }

  mutating func add(_ pair: TextPairs.Pair) {
    guard let value = pair.value else { return add(3, text: pair.name) }
    buffer.append(2 as UInt8)
    for part in [pair.name, value] {
      buffer.append(part)
      buffer.append(0 as UInt8)
    }
    close()
  }

  // MARK: Documents, as their stored text

  /// Of `jsonb_ops`.
  mutating func add(members json: Bytes, isElement: Bool, _ arena: Arena) throws(SQLError) {
    guard case let kind = try Self.kind(json), !kind.isScalar else {
      return try add(scalar: json, isElement: isElement, arena)
    }
    var cursor = JSONRaw.Cursor(json, kind)
    while try cursor.next() {
      if kind == .object { add(1, text: try cursor.name(arena)) }
      try add(members: cursor.value, isElement: kind != .object, arena)
    }
  }

  /// Of `jsonb_path_ops`. Arrays are no step of a path: what an array contains may stand anywhere in another.
  mutating func add(paths json: Bytes, below names: UInt64, _ arena: Arena) throws(SQLError) {
    guard case let kind = try Self.kind(json), !kind.isScalar else {
      try add(scalar: json, isElement: false, arena)
      let place = places.removeLast()
      let hash = StableHash.bytes(buffer.bytes[place], seed: names &+ 2)
      buffer.truncate(to: place.lowerBound)
      buffer.append(big: hash)
      return close()
    }
    var cursor = JSONRaw.Cursor(json, kind)
    while try cursor.next() {
      try add(paths: cursor.value, below: kind == .object ? Self.names(cursor.name(arena), below: names) : names, arena)
    }
  }

  /// The hash of the names that lead to a member.
  static func names(_ name: Bytes, below above: UInt64) -> UInt64 { StableHash.bytes(name, seed: above &+ 1) }

  private static func kind(_ json: Bytes) throws(SQLError) -> JSONKind {
    guard !StackGuard.isLow else { throw SQLError(.tooComplex, "the document is nested too deeply") }
    guard !json.isEmpty else { throw RowLayout.damaged("a jsonb is empty") }
    return JSONKind(json[0])
  }

  private mutating func add(scalar json: Bytes, isElement: Bool, _ arena: Arena) throws(SQLError) {
    switch json[0] {
    case UInt8(ascii: "\""): return add(isElement ? 1 : 2, text: try JSONRaw.characters(json, arena))
    case UInt8(ascii: "n"): buffer.append(5 as UInt8)
    case UInt8(ascii: "f"): buffer.append(6 as UInt8)
    case UInt8(ascii: "t"): buffer.append(7 as UInt8)
    default:
      buffer.append(4 as UInt8)
      KeyCodec.appendValue(try NumericText.parse(json, arena), .numeric, &buffer)
    }
    close()
  }
}
