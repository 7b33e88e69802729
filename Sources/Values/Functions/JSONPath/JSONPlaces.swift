// The numbers that `.keyvalue()` gives to objects: where each would lie in PostgreSQL's jsonb.
//
//   container: header (4) · an entry for each element, key and value (4 each) · keys · values
//
// Numbers and containers begin at multiples of four.

internal import Syntax

struct JSONPlaces {
  /// By the address of their text: equal objects have places of their own.
  private var places: [Int: Int] = [:]

  init(_ root: Bytes, _ arena: Arena) throws(SQLError) {
    var end = 0
    try add(root, &end, 0, arena)
  }

  /// The place of an object of the value; 0 for one that is not in it.
  subscript(_ object: Bytes) -> Int { places[unsafe Int(bitPattern: object.start)] ?? 0 }

  private mutating func add(_ value: Bytes, _ end: inout Int, _ depth: Int, _ arena: Arena) throws(SQLError) {
    guard depth < JSONText.depthLimit else { throw JSONText.tooDeep() }
    func align() { end = (end + 3) & ~3 }
    switch JSONKind(value) {
    case .string: end += try JSONRaw.characters(value, arena).count
    case .number:
      align()
      end += Self.size(ofNumber: value.string)
    case .null, .boolean: break
    case let kind:
      align()
      if kind == .object { places[unsafe Int(bitPattern: value.start)] = end }
      end += 4
      var cursor = JSONRaw.Cursor(value, kind)
      while try cursor.next() { end += kind == .object ? 8 + (try cursor.name(arena).count) : 4 }
      cursor = JSONRaw.Cursor(value, kind)
      while try cursor.next() { try add(cursor.value, &end, depth + 1, arena) }
    }
  }

  /// A numeric: a header, and two bytes for each four decimal digits from the first to the last that is not 0.
  static func size(ofNumber text: String) -> Int {
    let digits = text.utf8.drop { $0 == UInt8(ascii: "-") }
    let whole = digits.prefix { $0 != UInt8(ascii: ".") }
    let fraction = digits.dropFirst(whole.count + 1)
    let zero = UInt8(ascii: "0")
    // Groups of four, from the point to both sides.
    func groups(_ part: some Collection<UInt8>, before: Int) -> [Bool] {
      var result = [Bool](repeating: false, count: (before + part.count + 3) / 4)
      for (index, digit) in part.enumerated() where digit != zero { result[(before + index) / 4] = true }
      return result
    }
    let all = groups(whole, before: (4 - whole.count % 4) % 4) + groups(fraction, before: 0)
    guard let first = all.firstIndex(of: true), let last = all.lastIndex(of: true) else { return 6 }
    let isShort = fraction.count <= 63 && whole.count <= 256
    return (isShort ? 6 : 8) + 2 * (last - first + 1)
  }
}
