internal import Platform
internal import Syntax

/// Tells which values an array has: by reading it for each, and by a hash table once that would have been quicker.
struct ElementSearch {
  /// To make the table takes about as long as to read the array so often.
  private static let readingsForTable = 16

  private let array: ArrayView
  private let order: ValueOrder
  private var readings = 0
  /// Open addressing: the place of an element plus one, or 0. Empty until it is made.
  private var table: [Int32] = []
  private var meter = StopMeter()

  /// Nil where the elements cannot be compared.
  init?(_ array: ArrayView) {
    guard let order = ValueOrder(array.element) else { return nil }
    (self.array, self.order) = (array, order)
  }

  /// False of null.
  mutating func has(_ value: Value) throws(SQLError) -> Bool {
    if value.isNull { return false }
    if readings == Self.readingsForTable, array.count > Self.readingsForTable { try makeTable() }
    readings += 1
    guard table.isEmpty else { return try table[slot(of: value)] != 0 }
    try meter.spend(4 * array.count)
    if let isThere = array.hasNumber(value) { return isThere }
    for place in 0..<array.count {
      let element = try array.value(place)
      if !element.isNull, order.equal(element, value) { return true }
    }
    return false
  }

  private mutating func makeTable() throws(SQLError) {
    let size = 2 << (Int.bitWidth - array.count.leadingZeroBitCount)
    try StatementMemory.require(size * MemoryLayout<Int32>.stride)
    table = Array(repeating: 0, count: size)
    for place in 0..<array.count {
      let element = try array.value(place)
      if !element.isNull, case let slot = try slot(of: element) { table[slot] = Int32(place + 1) }
    }
  }

  /// The one that has the value, or else would get it.
  private mutating func slot(of value: Value) throws(SQLError) -> Int {
    var slot = Int(truncatingIfNeeded: order.hash(value)) & (table.count - 1)
    while true {
      try meter.spend(8)
      guard table[slot] != 0, try !order.equal(array.value(Int(table[slot]) - 1), value) else { return slot }
      slot = (slot + 1) & (table.count - 1)
    }
  }
}
