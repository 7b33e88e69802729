internal import Platform
internal import Syntax

/// `@>` of jsonb, in which equal keys and strings have equal bytes.
struct JSONContainment {
  private let outlines: DocumentOutlines?
  private var meter = StopMeter()
  /// Shorter arrays are read as quickly as they are searched.
  private static let leastSearchedBytes = 64

  private init(_ outlines: DocumentOutlines?) { self.outlines = outlines }

  static func contains(_ a: Bytes, _ b: Bytes, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    var test = JSONContainment(.of(a, &context))
    // A document that is an array contains a scalar that is one of its elements.
    if JSONKind(a) == .array, JSONKind(b).isScalar { return try test.hasElement(a, b, 0) }
    return try test.contains(a, b, 0)
  }

  private mutating func contains(_ a: Bytes, _ b: Bytes, _ depth: Int) throws(SQLError) -> Bool {
    guard depth < JSONText.depthLimit else { throw JSONText.tooDeep() }
    try meter.spend(a.count + b.count)
    let kind = JSONKind(a)
    guard kind == JSONKind(b) else { return false }
    if kind.isScalar { return kind == .number ? JSONOrder.digits(a).equals(JSONOrder.digits(b)) : a.equals(b) }
    var (own, wanted) = (JSONRaw.Cursor(a, kind), JSONRaw.Cursor(b, kind))
    while try wanted.next() {
      guard kind == .object else {
        if try hasElement(a, wanted.value, depth) { continue }
        return false
      }
      if wanted.range == 1..<b.count - 1, let name = JSONRaw.plain(wanted.key) {
        guard let value = try DocumentStep.member(name).find(in: a, outlines) else { return false }
        return try contains(value, wanted.value, depth + 1)
      }
      // The keys of both are in one order: several are found in one reading.
      repeat {
        guard try own.next() else { return false }
      } while !own.key.equals(wanted.key)
      guard try contains(own.value, wanted.value, depth + 1) else { return false }
    }
    return true
  }

  private mutating func hasElement(_ array: Bytes, _ wanted: Bytes, _ depth: Int) throws(SQLError) -> Bool {
    var earliest = 0
    if array.count >= Self.leastSearchedBytes {
      guard let place = array.firstIndex(of: try Self.trace(of: wanted)) else { return false }
      earliest = place
    }
    var own = JSONRaw.Cursor(array, .array)
    while try own.next() {
      if own.range.upperBound > earliest, try contains(own.value, wanted, depth + 1) { return true }
    }
    return false
  }

  /// Bytes that stand in the text of whatever contains `value`: those of its first scalar, if that does not lie deep.
  private static func trace(of value: Bytes) throws(SQLError) -> Bytes {
    var value = value
    for _ in 0..<4 {
      let kind = JSONKind(value)
      if kind.isScalar { return kind == .number ? JSONOrder.digits(value) : value }
      var cursor = JSONRaw.Cursor(value, kind)
      guard try cursor.next() else { break }
      value = cursor.value
    }
    return .empty
  }
}
