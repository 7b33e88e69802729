// The hashes that PostgreSQL's hash functions give: hashtext, hashint8, jsonb_hash, …. Programs choose shards and locks with
// them, so they are the same numbers. `ValueOrder.hash` is another, for tables in memory.
//
// Bytes are hashed by Bob Jenkins' lookup3, twelve at a time. With a seed the answer has 64 bits, without one 32.

package struct StableHash {
  private var a: UInt32
  private var b: UInt32
  private var c: UInt32

  private init(length: Int, seed: UInt64) {
    a = 0x9e37_79b9 &+ UInt32(truncatingIfNeeded: length) &+ 3_923_095
    (b, c) = (a, a)
    guard seed != 0 else { return }
    a &+= UInt32(truncatingIfNeeded: seed >> 32)
    b &+= UInt32(truncatingIfNeeded: seed)
    mix()
  }

  private static func rotate(_ x: UInt32, _ n: UInt32) -> UInt32 { x << n | x >> (32 - n) }

  private mutating func mix() {
    a = (a &- c) ^ Self.rotate(c, 4)
    c &+= b
    b = (b &- a) ^ Self.rotate(a, 6)
    a &+= c
    c = (c &- b) ^ Self.rotate(b, 8)
    b &+= a
    a = (a &- c) ^ Self.rotate(c, 16)
    c &+= b
    b = (b &- a) ^ Self.rotate(a, 19)
    a &+= c
    c = (c &- b) ^ Self.rotate(b, 4)
    b &+= a
  }

  private mutating func finish() -> UInt64 {
    c = (c ^ b) &- Self.rotate(b, 14)
    a = (a ^ c) &- Self.rotate(c, 11)
    b = (b ^ a) &- Self.rotate(a, 25)
    c = (c ^ b) &- Self.rotate(b, 16)
    a = (a ^ c) &- Self.rotate(c, 4)
    b = (b ^ a) &- Self.rotate(a, 14)
    c = (c ^ b) &- Self.rotate(b, 24)
    return UInt64(b) << 32 | UInt64(c)
  }

  static func bytes(_ bytes: Bytes, seed: UInt64) -> UInt64 {
    var hash = StableHash(length: bytes.count, seed: seed)
    var at = 0
    while bytes.count - at >= 12 {
      hash.a &+= bytes.load(at, as: UInt32.self)
      hash.b &+= bytes.load(at + 4, as: UInt32.self)
      hash.c &+= bytes.load(at + 8, as: UInt32.self)
      hash.mix()
      at += 12
    }
    // The lowest byte of the third word stands for the length.
    var tail: (UInt32, UInt32, UInt32) = (0, 0, 0)
    for index in at..<bytes.count {
      let (byte, place) = (UInt32(bytes[index]), UInt32(index - at))
      switch place {
      case 0..<4: tail.0 |= byte << (8 * place)
      case 4..<8: tail.1 |= byte << (8 * (place - 4))
      default: tail.2 |= byte << (8 * (place - 7))
      }
    }
    hash.a &+= tail.0
    hash.b &+= tail.1
    hash.c &+= tail.2
    return hash.finish()
  }

  static func word(_ word: UInt32, seed: UInt64) -> UInt64 {
    var hash = StableHash(length: 4, seed: seed)
    hash.a &+= word
    return hash.finish()
  }

  /// Such that an integer of any width has one hash.
  private static func long(_ value: Int64, seed: UInt64) -> UInt64 {
    let high = UInt32(truncatingIfNeeded: value >> 32)
    return word(UInt32(truncatingIfNeeded: value) ^ (value >= 0 ? high : ~high), seed: seed)
  }

  /// The hash of a value that is not null; nil for types that PostgreSQL hashes in no way of its own here. Without a seed
  /// the lower 32 bits count.
  package static func value(_ value: Value, _ type: TypeID, seed: UInt64?) -> UInt64? {
    let seeded = seed ?? 0
    switch type {
    case .bool: return word(value.bool ? 1 : 0, seed: seeded)
    case .char:
      return word(UInt32(bitPattern: value.bytes.isEmpty ? 0 : Int32(Int8(bitPattern: value.bytes[0]))), seed: seeded)
    case .int2, .int4, .date: return word(UInt32(truncatingIfNeeded: value.int), seed: seeded)
    case .int8, .time, .timestamp, .timestamptz, .money: return long(value.int, seed: seeded)
    case .timetz:
      let time = ZonedTime(value)
      return long(time.time, seed: seeded)
        ^ word(UInt32(bitPattern: Int32(truncatingIfNeeded: -time.offset)), seed: seeded)
    case .interval: return long(Int64(truncatingIfNeeded: Interval(value).comparable), seed: seeded)
    case .float4, .float8:
      // Minus nought is nought.
      if value.double == 0 { return seeded }
      let bits = value.double.isNaN ? 0x7ff8_0000_0000_0000 : value.double.bitPattern
      return Bytes.with((0..<8).map { UInt8(truncatingIfNeeded: bits >> (8 * UInt64($0))) }) { bytes($0, seed: seeded) }
    case .numeric: return numeric(value, seed: seed)
    case .pgLSN, .xid8: return long(Int64(bitPattern: UnsignedLong.number(value)), seed: seeded)
    case .text, .varchar, .name, .bytea, .uuid, .inet, .cidr, .macaddr, .macaddr8, .ltree:
      return bytes(value.bytes, seed: seeded)
    case .citext: return Bytes.with(FoldedText.folded(value.bytes)) { bytes($0, seed: seeded) }
    case .bpchar: return bytes(ValueOrder.unpadded(value.bytes), seed: seeded)
    case .jsonb: return json(value, seed: seed)
    case .oidvector:
      guard let items = try? ArrayView(value.bytes).values else { return nil }
      let words = items.flatMap { item in (0..<4).map { UInt8(truncatingIfNeeded: item.int >> Int64(8 * $0)) } }
      return Bytes.with(words) { bytes($0, seed: seeded) }
    case _ where type.isEnumeration: return bytes(value.bytes, seed: seeded)
    case _ where type.isRecord:
      guard let view = try? RecordView(value.bytes) else { return nil }
      defer { withExtendedLifetime(view) {} }
      var result: UInt64 = 0
      for index in 0..<view.count {
        guard let field = try? view.value(index),
          let hash = field.isNull ? 0 : self.value(field, view.type(index), seed: seed)
        else { return nil }
        result = result &* 31 &+ (seed == nil ? hash & 0xffff_ffff : hash)
      }
      return result
    default:
      if TypeTable.storage(of: type) == .oid { return word(UInt32(truncatingIfNeeded: value.int), seed: seeded) }
      if let set = type.category == .range ? try? RangeSet(value) : nil {
        let parts = set.spans.isEmpty && type == set.type.id ? [nil] : set.spans.map(Optional.some)
        let hashes = parts.compactMap { range($0, set.type, seed: seed) }
        guard type != set.type.id else { return hashes.first }
        return hashes.reduce(1) { $0 &* 31 &+ (seed == nil ? $1 & 0xffff_ffff : $1) }
      }
      guard let element = type.element, let items = try? ArrayView(value.bytes).values else { return nil }
      var result: UInt64 = 1
      for item in items {
        guard let hash = item.isNull ? 0 : self.value(item, element, seed: seed) else { return nil }
        result = result &* 31 &+ (seed == nil ? hash & 0xffff_ffff : hash)
      }
      return result
    }
  }

  /// Each half turned by itself, so that the lower one is the hash without a seed.
  private static func turned(_ hash: UInt64) -> UInt64 {
    let (high, low) = (UInt32(truncatingIfNeeded: hash >> 32), UInt32(truncatingIfNeeded: hash))
    return UInt64(rotate(high, 1)) << 32 | UInt64(rotate(low, 1))
  }

  private static func range(_ span: Span?, _ type: RangeType, seed: UInt64?) -> UInt64? {
    func end(_ end: RangeEnd?) -> UInt64 {
      guard let end, !end.isInfinite else { return 0 }
      return value(end.value, type.subtype, seed: seed) ?? 0
    }
    return turned(word(UInt32(RangeSet.flags(span)), seed: seed ?? 0) ^ end(span?.lower)) ^ end(span?.upper)
  }

  private static func numeric(_ value: Value, seed: UInt64?) -> UInt64 {
    if value.numericSpecial != nil { return seed ?? 0 }
    let number = NumericVariable(value)
    let leading = number.digits.prefix { $0 == 0 }.count
    let digits = number.digits.dropFirst(leading).reversed().drop { $0 == 0 }.reversed()
    guard !digits.isEmpty else { return (seed ?? 0) &- 1 }
    let text = digits.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8(truncatingIfNeeded: $0 >> 8)] }
    let hash = Bytes.with(text) { bytes($0, seed: seed ?? 0) }
    return hash ^ UInt64(bitPattern: Int64(number.weight - leading))
  }

  private static func json(_ value: Value, seed: UInt64?) -> UInt64? {
    guard let document = try? JSONText.parse(value.bytes) else { return nil }
    switch document {
    case .array(let items) where items.isEmpty: return seed ?? 0
    case .object(let members) where members.isEmpty: return seed ?? 0
    default: break
    }
    var hash: UInt64 = 0
    func add(_ part: UInt64) {
      hash = turned(hash) ^ part
    }
    func open(_ flag: UInt64) { hash ^= seed == nil ? flag : flag << 32 | flag }
    func text(_ string: String) -> UInt64 { Bytes.with(Array(string.utf8)) { bytes($0, seed: seed ?? 0) } }
    let arena = Arena(initialBytes: 256)
    func scan(_ json: JSON) {
      switch json {
      case .null: add((seed ?? 0) &+ 1)
      case .bool(let isTrue): add(seed.map { word(isTrue ? 1 : 0, seed: $0) } ?? (isTrue ? 2 : 4))
      case .string(let string): add(text(string))
      case .number(let digits):
        let number = Bytes.with(Array(digits.utf8)) { try? NumericText.parse($0, arena) }
        add(number.map { numeric($0, seed: seed) } ?? 0)
      case .array(let items):
        open(0x4000_0000)
        for item in items { scan(item) }
      case .object(let members):
        open(0x2000_0000)
        for member in members {
          add(text(member.key))
          scan(member.value)
        }
      }
    }
    // A scalar lies in an array of its own.
    switch document {
    case .array, .object: break
    default: open(0x4000_0000)
    }
    scan(document)
    return hash
  }
}
