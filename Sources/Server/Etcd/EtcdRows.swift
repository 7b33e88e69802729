internal import Wire

/// What a statement gave.
struct EtcdRows: Sendable {
  private(set) var rows = 0..<0
  /// Where the transaction stands that ended with it, if it wrote anything.
  var version: Int64?
  /// All values, one after the other.
  private var content: [UInt8] = []
  /// Their places there, row by row; nil: null.
  private var places: [Range<Int>?] = []
  private var width = 0

  var sizeBytes: Int { content.count + 16 * places.count }

  mutating func add(_ values: WireValues, in input: borrowing WireBuffer) {
    if rows.isEmpty {
      width = values.remaining
      content.reserveCapacity(64)
      places.reserveCapacity(2 * width)
    }
    var values = values
    while let value = values.next(in: input) {
      guard case .bytes(let slice) = value else {
        places.append(nil)
        continue
      }
      let start = content.count
      input.withBytes(of: slice) { unsafe $0.withUnsafeBytes { unsafe content.append(contentsOf: $0) } }
      places.append(start..<content.count)
    }
    rows = 0..<rows.count + 1
  }

  func bytes(_ row: Int, _ column: Int) -> [UInt8]? { places[row * width + column].map { Array(content[$0]) } }

  func integer(_ row: Int, _ column: Int) -> Int64? {
    places[row * width + column]?.reduce(0) { $0 << 8 | Int64(content[$1]) }
  }
}
