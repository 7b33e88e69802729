internal import Platform
package import Syntax

// hstore: texts by name.
//
//   offset  size  field
//   0       4     the number of pairs, big-endian as in the type's binary form, which this is
//   …       4     the length of the name, then its bytes
//   …       4     the length of the value, or -1 for null, then its bytes
//
// Names differ and are in order: shorter ones first, then by their bytes. So equal values have equal bytes.
//
// The text form is `"a"=>"1", "b"=>NULL`. Quotes may be left out around what has no blank, comma or `=`.

extension TypeID {
  /// As citext, the type has a number that no object gets.
  package static let hstore = TypeID(0x2000_0004)
}

/// The pairs of an hstore, borrowed from its bytes.
package struct TextPairs {
  typealias Pair = (name: Bytes, value: Bytes?)
  let list: [Pair]

  private static func damaged() -> SQLError { RowLayout.damaged("an hstore is not in its form") }

  init(_ value: Value) throws(SQLError) {
    guard let list = try TextPairs.read(value.bytes) else { throw TextPairs.damaged() }
    self.list = list
  }

  /// Nil where the bytes are not in the form.
  private static func read(_ bytes: Bytes) throws(SQLError) -> [Pair]? {
    var place = 0
    guard let count = length(bytes, &place), count >= 0, count <= bytes.count / 8 else { return nil }
    try StatementMemory.require(count * MemoryLayout<Pair>.stride)
    var list: [Pair] = []
    list.reserveCapacity(count)
    for _ in 0..<count {
      guard let pair = pair(bytes, &place) else { return nil }
      list.append(pair)
    }
    return place == bytes.count ? list : nil
  }

  @inline(__always) private static func length(_ bytes: Bytes, _ place: inout Int) -> Int? {
    guard place + 4 <= bytes.count else { return nil }
    defer { place += 4 }
    return Int(bytes.load(place, as: Int32.self).byteSwapped)
  }

  @inline(__always) private static func pair(_ bytes: Bytes, _ place: inout Int) -> Pair? {
    guard let nameSize = length(bytes, &place), nameSize >= 0 else { return nil }
    let name = place..<place + nameSize
    place = name.upperBound
    guard let size = length(bytes, &place), size >= -1, place + size <= bytes.count else { return nil }
    guard size >= 0 else { return (bytes[name], nil) }
    place += size
    return (bytes[name], bytes[place - size..<place])
  }

  /// As the subscript, for one name alone: no list is made, and longer names are not read.
  static func find(_ name: Bytes, in value: Value, _ context: inout EvaluationContext) throws(SQLError) -> Bytes?? {
    guard let stored = try DocumentStep.pair(name).find(in: value.bytes, .of(value.bytes, &context)) else { return nil }
    var place = 0
    return pair(stored, &place).map(\.value)
  }

  /// The bytes of a name's pair.
  static func stored(_ name: Bytes, in bytes: Bytes) throws(SQLError) -> Bytes? {
    let found = try range(of: name, in: bytes, from: 4)
    return found.isEmpty ? nil : bytes[found]
  }

  /// Gives the name of each pair, and where the pair lies.
  static func forEach(in bytes: Bytes, _ body: (Bytes, Range<Int>) -> Void) throws(SQLError) {
    var place = 4
    while place < bytes.count {
      let start = place
      guard let name = pair(bytes, &place)?.name else { throw damaged() }
      body(name, start..<place)
    }
  }

  /// Where the pair of a name lies; where it would, and empty, if there is none.
  @inline(__always)
  private static func range(of name: Bytes, in bytes: Bytes, from first: Int) throws(SQLError) -> Range<Int> {
    // Most names differ in their first four bytes, and a length follows even the shortest.
    let mask = ~(UInt32.max >> (8 * name.count))
    let head = (0..<4).reduce(UInt32(0)) { $0 << 8 | ($1 < name.count ? UInt32(name[$1]) : 0) }
    var place = first
    while place < bytes.count {
      let start = place
      guard let other = pair(bytes, &place)?.name else { throw damaged() }
      if other.count < name.count { continue }
      if other.count == name.count, bytes.load(start + 4, as: UInt32.self).byteSwapped & mask < head { continue }
      let order = compare(other, name)
      if order >= 0 { return start..<(order == 0 ? place : start) }
    }
    return place..<place
  }

  /// The value of a name; nil where there is none, null within where that is the value.
  subscript(_ name: Bytes) -> Bytes?? {
    var (low, high) = (0, list.count)
    while low < high {
      let middle = (low + high) / 2
      let order = TextPairs.compare(list[middle].name, name)
      if order == 0 { return .some(list[middle].value) }
      if order < 0 { low = middle + 1 } else { high = middle }
    }
    return nil
  }

  /// Outlines search the names of both types alike.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int { JSONOrder.compare(keys: a, b) }

  /// Finds names in one value: in its outline if it has one, else in the list of its pairs.
  struct Finder {
    /// For each name an outline may compare the value with its copy.
    private static let mostNamesByOutline = 16
    private let value: Value
    private let pairs: TextPairs?

    init(_ value: Value, names: Int, _ context: inout EvaluationContext) throws(SQLError) {
      let outlines = (2...Self.mostNamesByOutline).contains(names) ? DocumentOutlines.of(value.bytes, &context) : nil
      let isOutlined = try outlines?.outlinedCount(of: value.bytes, isPairs: true) != nil
      (self.value, pairs) = (value, names > 1 && !isOutlined ? try TextPairs(value) : nil)
    }

    func find(_ name: Bytes, _ context: inout EvaluationContext) throws(SQLError) -> Bytes?? {
      if let pairs { pairs[name] } else { try TextPairs.find(name, in: value, &context) }
    }
  }

  // MARK: Making

  /// A value of pairs in any order. Of several with one name the first stays.
  static func make(_ pairs: [Pair], _ arena: Arena) throws(SQLError) -> Value {
    if pairs.indices.dropFirst().allSatisfy({ compare(pairs[$0 - 1].name, pairs[$0].name) < 0 }) {
      return try make(ordered: pairs, arena)
    }
    var order = Array(pairs.indices)
    try order.sortUnlessStopped { a, b in
      let names = compare(pairs[a].name, pairs[b].name)
      return names == 0 ? a < b : names < 0
    }
    return try make(ordered: order.lazy.map { pairs[$0] }, arena)
  }

  private static func make(ordered pairs: some Collection<Pair>, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: 16 + pairs.reduce(0) { $0 + 8 + $1.name.count + ($1.value?.count ?? 0) })
    buffer.append(big: Int32(0))
    var (count, last): (Int32, Bytes?) = (0, nil)
    for pair in pairs where last?.equals(pair.name) != true {
      last = pair.name
      count += 1
      buffer.append(big: Int32(truncatingIfNeeded: pair.name.count))
      buffer.append(pair.name)
      buffer.append(big: Int32(truncatingIfNeeded: pair.value?.count ?? -1))
      if let value = pair.value { buffer.append(value) }
    }
    try TextFunctions.checkLength(buffer.count)
    buffer.patch(big: count, at: 0)
    return Value(buffer.copied(into: arena))
  }

  /// The pairs of `old` without those that `new` names; with those of `new`, if it `adds`. What lies between is copied whole.
  static func merging(_ new: Value, into old: Value, adds: Bool = true, _ arena: Arena) throws(SQLError) -> Value {
    let (new, old) = (new.bytes, old.bytes)
    var (place, next) = (0, 4)
    guard var count = length(old, &place) else { throw damaged() }
    try StatementMemory.require(old.count + new.count)
    let start = unsafe arena.allocate(old.count + new.count)
    var size = 4
    func append(_ part: Bytes) {
      unsafe (start + size).copyMemory(from: part.start, byteCount: part.count)
      size += part.count
    }
    while next < new.count {
      let own = next
      guard let name = pair(new, &next)?.name else { throw damaged() }
      let replaced = try range(of: name, in: old, from: place)
      append(old[place..<replaced.lowerBound])
      if adds { append(new[own..<next]) }
      count += (adds ? 1 : 0) - (replaced.isEmpty ? 0 : 1)
      place = replaced.upperBound
    }
    append(old.dropFirst(place))
    try TextFunctions.checkLength(size)
    unsafe start.storeBytes(of: Int32(truncatingIfNeeded: count).bigEndian, as: Int32.self)
    return unsafe Value(Bytes(start: start, count: size))
  }

  /// What a client sends in binary form.
  static func decode(_ bytes: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    guard let list = try read(bytes) else { throw TypeCodec.badBinary(.hstore) }
    for pair in list {
      try TextScan.checkUTF8(pair.name)
      if let value = pair.value { try TextScan.checkUTF8(value) }
    }
    return try make(list, arena)
  }

  // MARK: Subscripts

  /// `SET h['name'] = 'value'`: a function of the old value, the name and the new value.
  package static let assignment = ScalarFunction(
    "hstore_set_value", [.hstore, .text, .text], returns: .hstore, strict: false
  ) { (a, c) throws(SQLError) in
    guard !a[1].isNull else {
      throw SQLError(SQLState(rawValue: "22004"), "hstore subscript in assignment must not be null")
    }
    let new = try make([Pair(a[1].bytes, a[2].isNull ? nil : a[2].bytes)], c.arena)
    return a[0].isNull ? new : try merging(new, into: a[0], c.arena)
  }

  package static func severalSubscripts(at position: Int?) -> SQLError {
    SQLError(.featureNotSupported, "hstore allows only one subscript", position: position)
  }

  // MARK: Text

  static func write(_ value: Value, into buffer: inout ByteBuffer) throws(SQLError) {
    for (index, pair) in try TextPairs(value).list.enumerated() {
      if index > 0 { buffer.append(", " as StaticString) }
      quote(pair.name, &buffer)
      buffer.append("=>" as StaticString)
      if let value = pair.value { quote(value, &buffer) } else { buffer.append("NULL" as StaticString) }
    }
  }

  private static func quote(_ text: Bytes, _ buffer: inout ByteBuffer) {
    buffer.append(UInt8(ascii: "\""))
    for byte in text {
      if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { buffer.append(UInt8(ascii: "\\")) }
      buffer.append(byte)
    }
    buffer.append(UInt8(ascii: "\""))
  }

  static func parse(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var reader = PairReader(text, arena)
    var pairs: [Pair] = []
    var meter = StopMeter()
    while let name = try reader.word(isName: true) {
      try meter.spend(16)
      try reader.skip("=")
      try reader.skip(">", atOnce: true)
      guard let value = try reader.word(isName: false) else { throw PairReader.unexpectedEnd }
      let isNull = !value.isQuoted && FoldedText.folded(value.text) == Array("null".utf8)
      pairs.append((name.text, isNull ? nil : value.text))
      if try !reader.takeComma() { break }
    }
    return try make(pairs, arena)
  }
}

/// Reads the text form, with PostgreSQL's errors.
private struct PairReader {
  private let text: Bytes
  private var place = 0
  private let arena: Arena

  init(_ text: Bytes, _ arena: Arena) {
    self.text = text
    self.arena = arena
  }

  static var unexpectedEnd: SQLError { SQLError(.internalError, "Unexpected end of string") }

  private func unexpected() -> SQLError {
    let character = text[place..<min(text.count, place + TextScan.characterLength(text[place]))]
    return SQLError(.internalError, "Syntax error near \"\(character.string)\" at position \(place)")
  }

  private mutating func skipSpace() { while place < text.count, TextScan.isSpace(text[place]) { place += 1 } }

  mutating func skip(_ sign: Unicode.Scalar, atOnce: Bool = false) throws(SQLError) {
    if !atOnce { skipSpace() }
    guard place < text.count else { throw PairReader.unexpectedEnd }
    guard text[place] == UInt8(ascii: sign) else { throw unexpected() }
    place += 1
  }

  /// False at the end.
  mutating func takeComma() throws(SQLError) -> Bool {
    skipSpace()
    guard place < text.count else { return false }
    guard text[place] == UInt8(ascii: ",") else { throw unexpected() }
    place += 1
    return true
  }

  /// A name, which ends before `=`, or a value, which ends before a comma; nil at the end.
  mutating func word(isName: Bool) throws(SQLError) -> (text: Bytes, isQuoted: Bool)? {
    skipSpace()
    guard place < text.count else { return nil }
    let isQuoted = text[place] == UInt8(ascii: "\"")
    if isQuoted { place += 1 } else if isName, text[place] == UInt8(ascii: "=") { throw unexpected() }
    let end = UInt8(ascii: isQuoted ? "\"" : isName ? "=" : ",")
    var word: [UInt8] = []
    while place < text.count {
      let byte = text[place]
      // A value may begin with a comma.
      if byte == end, isQuoted || !word.isEmpty { break }
      if !isQuoted, TextScan.isSpace(byte) { break }
      place += 1
      guard byte == UInt8(ascii: "\\") else {
        word.append(byte)
        continue
      }
      guard place < text.count else { throw PairReader.unexpectedEnd }
      word.append(text[place])
      place += 1
    }
    if isQuoted {
      guard place < text.count else { throw PairReader.unexpectedEnd }
      place += 1
    }
    return (arena.copy(word), isQuoted)
  }
}
