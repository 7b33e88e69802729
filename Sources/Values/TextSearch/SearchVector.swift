internal import Platform
package import Syntax

// A tsvector: the lexemes of a text in the order of their bytes, each once, with the places where it stood.
//
//   offset  size  field
//   0       4     n, the number of lexemes, little-endian like everything here
//   4       4·n   where each lexeme's part ends, counted from the first part's beginning
//   …             the parts: the length of the lexeme's text in 2 bytes, the text, and 2 bytes for each place, ascending
//
// A place is the number of a word from 1 to 16,383 in the lower 14 bits, and above it its weight: 0 D, 1 C, 2 B, 3 A.
// Words further back all stand at 16,383. Over the wire the same goes as NUL-terminated texts and big-endian numbers.

/// Where a lexeme stood, and how much it weighs there.
package struct SearchPlace: Hashable, Sendable, Comparable {
  var bits: UInt16
  static let last = (1 << 14) - 1
  /// The weights from the lightest.
  static let letters: [UInt8] = [UInt8]("DCBA".utf8)

  init(bits: UInt16) { self.bits = bits }
  init(_ number: Int, weight: Int = 0) { bits = UInt16(min(number, SearchPlace.last)) | UInt16(weight & 3) << 14 }

  var number: Int { Int(bits & 0x3fff) }
  var weight: Int {
    get { Int(bits >> 14) }
    set { bits = bits & 0x3fff | UInt16(newValue & 3) << 14 }
  }
  package static func < (a: SearchPlace, b: SearchPlace) -> Bool {
    a.number != b.number ? a.number < b.number : a.weight < b.weight
  }

  /// The weight that a letter names; nil for other letters.
  static func weight(_ letter: UInt8) -> Int? { letters.firstIndex(of: letter & 0xdf) }
}

/// A view of a tsvector's bytes.
package struct SearchVector {
  package static let longestText = 2046
  static let mostPlaces = 256
  static let mostBytes = (1 << 20) - 1

  package let bytes: Bytes
  package let count: Int

  package init(_ value: Value) throws(SQLError) {
    bytes = value.bytes
    guard bytes.count >= 4 else { throw SearchVector.damaged() }
    count = Int(bytes.load(0, as: UInt32.self))
    guard count <= (bytes.count - 4) / 4 else { throw SearchVector.damaged() }
  }

  static func damaged() -> SQLError { RowLayout.damaged("a tsvector is not in its form") }

  /// Empty where the bytes are damaged.
  private func part(_ index: Int) -> Bytes {
    let parts = 4 + 4 * count
    let start = index == 0 ? 0 : Int(bytes.load(4 * index, as: UInt32.self))
    let end = Int(bytes.load(4 + 4 * index, as: UInt32.self))
    guard start + 2 <= end, parts + end <= bytes.count else { return .empty }
    return bytes[parts + start..<parts + end]
  }

  package func text(_ index: Int) -> Bytes {
    let part = part(index)
    guard !part.isEmpty else { return part }
    return part.dropFirst(2).prefix(Int(part.load(0, as: UInt16.self)))
  }

  /// The places of a lexeme; none if the vector was stripped.
  func places(_ index: Int) -> SearchPlaces {
    let part = part(index)
    guard !part.isEmpty else { return SearchPlaces(.empty) }
    return SearchPlaces(part.dropFirst(2 + Int(part.load(0, as: UInt16.self))))
  }

  /// The first lexeme that is not before `text`.
  func lowerBound(_ text: Bytes) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if self.text(middle).compare(text) < 0 { low = middle + 1 } else { high = middle }
    }
    return low
  }

  func index(of text: Bytes) -> Int? {
    let index = lowerBound(text)
    return index < count && self.text(index).equals(text) ? index : nil
  }

  var lexemes: [SearchLexeme] {
    (0..<count).map { SearchLexeme(text: text($0), places: Array(places($0))) }
  }

  private var sizeInPostgreSQL: Int {
    (0..<count).reduce(4 * count) { Self.storedEnd(textEnd: $0 + text($1).count, places: places($1).count) }
  }

  /// PostgreSQL's order: it begins with the size in memory, which is why it sorts nothing that a person would see.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    if a.equals(b) { return 0 }
    guard let x = try? SearchVector(Value(a)), let y = try? SearchVector(Value(b)) else { return a.compare(b) }
    let sizes = (x.sizeInPostgreSQL, y.sizeInPostgreSQL)
    if sizes.0 != sizes.1 { return sizes.0 < sizes.1 ? -1 : 1 }
    if x.count != y.count { return x.count < y.count ? -1 : 1 }
    for index in 0..<x.count {
      let (p, q) = (x.places(index), y.places(index))
      if p.isEmpty != q.isEmpty { return p.isEmpty ? 1 : -1 }
      let order = x.text(index).compare(y.text(index))
      if order != 0 { return order }
      if p.count != q.count { return p.count > q.count ? -1 : 1 }
      for (one, other) in zip(p, q) where one != other { return one > other ? -1 : 1 }
    }
    return 0
  }
}

/// A lexeme on its way into a vector.
struct SearchLexeme {
  var text: Bytes
  var places: [SearchPlace] = []
}

/// The places of one lexeme as they lie.
struct SearchPlaces: RandomAccessCollection {
  private let bytes: Bytes
  init(_ bytes: Bytes) { self.bytes = bytes }
  var startIndex: Int { 0 }
  var endIndex: Int { bytes.count / 2 }
  subscript(_ index: Int) -> SearchPlace { SearchPlace(bits: bytes.load(2 * index, as: UInt16.self)) }
}

extension SearchVector {
  /// The bytes that PostgreSQL needs for the texts and places, by which it bounds a vector.
  static func storedBytes(_ lexemes: [SearchLexeme]) -> Int {
    lexemes.reduce(0) { storedEnd(textEnd: $0 + $1.text.count, places: $1.places.count) }
  }

  private static func storedEnd(textEnd end: Int, places: Int) -> Int {
    places == 0 ? end : (end + 1) & ~1 + 2 + 2 * places
  }

  /// The vector of lexemes that are in order, each once.
  ///
  /// - Throws: program_limit_exceeded (54000).
  static func make(_ lexemes: [SearchLexeme], _ arena: Arena) throws(SQLError) -> Value {
    let size = storedBytes(lexemes)
    guard size <= mostBytes else {
      throw SQLError(.programLimit, "string is too long for tsvector (\(size) bytes, max \(mostBytes) bytes)")
    }
    var buffer = ByteBuffer(capacity: 4 + 6 * lexemes.count + size)
    buffer.append(little: UInt32(lexemes.count))
    var end = 0
    for lexeme in lexemes {
      end += 2 + lexeme.text.count + 2 * lexeme.places.count
      buffer.append(little: UInt32(end))
    }
    for lexeme in lexemes {
      buffer.append(little: UInt16(lexeme.text.count))
      buffer.append(lexeme.text)
      for place in lexeme.places { buffer.append(little: place.bits) }
    }
    return Value(buffer.copied(into: arena))
  }

  /// The vector of lexemes in any order, some of them more than once; of equal places the heaviest stays.
  static func join(_ lexemes: [SearchLexeme], _ arena: Arena) throws(SQLError) -> Value {
    var sorted = lexemes
    try sorted.sortUnlessStopped { $0.text.compare($1.text) < 0 }
    var result: [SearchLexeme] = []
    for lexeme in sorted {
      if let last = result.last, last.text.equals(lexeme.text) {
        result[result.count - 1].places += lexeme.places
      } else {
        result.append(lexeme)
      }
    }
    for index in result.indices { result[index].places = distinct(result[index].places) }
    return try make(result, arena)
  }

  private static func distinct(_ places: [SearchPlace]) -> [SearchPlace] {
    guard places.count > 1 else { return places }
    var result: [SearchPlace] = []
    for place in places.sorted() {
      if let last = result.last, last.number == place.number {
        result[result.count - 1] = place
      } else if result.count < mostPlaces, result.last?.number != SearchPlace.last {
        result.append(place)
      }
    }
    return result
  }
}

// MARK: Text

extension SearchVector {
  /// Reads `'word':1A,2 other`.
  ///
  /// - Throws: syntax_error (42601), program_limit_exceeded (54000).
  static func parse(_ text: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var words = SearchWords(text, kind: .vector)
    var lexemes: [SearchLexeme] = []
    var meter = StopMeter()
    while let word = try words.next() {
      try meter.spend(word.text.count + 8)
      guard word.text.count <= longestText else {
        throw SQLError(.programLimit, "word is too long (\(word.text.count) bytes, max \(longestText) bytes)")
      }
      lexemes.append(SearchLexeme(text: arena.copy(word.text), places: word.places))
    }
    return try join(lexemes, arena)
  }

  static func write(_ value: Value, into buffer: inout ByteBuffer) throws(SQLError) {
    let vector = try SearchVector(value)
    for index in 0..<vector.count {
      if index > 0 { buffer.append(32 as UInt8) }
      SearchWords.quote(vector.text(index), into: &buffer)
      for (at, place) in vector.places(index).enumerated() {
        buffer.append(UInt8(ascii: at == 0 ? ":" : ","))
        buffer.append(decimal: Int64(place.number))
        if place.weight > 0 { buffer.append(SearchPlace.letters[place.weight]) }
      }
    }
  }

  static func encode(_ value: Value, into buffer: inout ByteBuffer) throws(SQLError) {
    let vector = try SearchVector(value)
    buffer.append(big: UInt32(vector.count))
    for index in 0..<vector.count {
      buffer.append(vector.text(index))
      buffer.append(0 as UInt8)
      let places = vector.places(index)
      buffer.append(big: UInt16(places.count))
      for place in places { buffer.append(big: place.bits) }
    }
  }

  static func decode(_ bytes: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var reader = SearchReader(bytes)
    let count = Int(try reader.number(UInt32.self))
    // Each lexeme takes at least a byte, the end of its text and the number of its places.
    guard count <= bytes.count / 3 else { throw SQLError(.invalidBinary, "invalid size of tsvector") }
    var lexemes: [SearchLexeme] = []
    for _ in 0..<count {
      var lexeme = SearchLexeme(text: arena.copy(try reader.text()))
      guard lexeme.text.count <= longestText else {
        throw SQLError(.invalidBinary, "invalid tsvector: lexeme too long")
      }
      let places = Int(try reader.number(UInt16.self))
      guard places <= mostPlaces else {
        throw SQLError(.invalidBinary, "unexpected number of tsvector positions")
      }
      for _ in 0..<places {
        let place = SearchPlace(bits: try reader.number(UInt16.self))
        if let last = lexeme.places.last, place.number <= last.number {
          throw SQLError(.invalidBinary, "position information is misordered")
        }
        lexeme.places.append(place)
      }
      lexemes.append(lexeme)
    }
    try reader.end(.tsvector)
    return try join(lexemes, arena)
  }
}

/// Reads the binary forms of the two types of text search.
struct SearchReader {
  private let bytes: Bytes
  private var at = 0
  init(_ bytes: Bytes) { self.bytes = bytes }

  mutating func number<T: FixedWidthInteger & BitwiseCopyable>(_ type: T.Type) throws(SQLError) -> T {
    guard at + MemoryLayout<T>.size <= bytes.count else { throw TypeCodec.insufficient() }
    defer { at += MemoryLayout<T>.size }
    return bytes.load(at, as: T.self).byteSwapped
  }

  mutating func text() throws(SQLError) -> Bytes {
    guard let end = bytes.firstIndex(of: 0 as UInt8, from: at) else { throw TypeCodec.insufficient() }
    defer { at = end + 1 }
    try TextScan.checkUTF8(bytes[at..<end])
    return bytes[at..<end]
  }

  func end(_ type: TypeID) throws(SQLError) {
    guard at == bytes.count else { throw TypeCodec.badBinary(type) }
  }
}
