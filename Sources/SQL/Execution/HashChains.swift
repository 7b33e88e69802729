internal import Syntax

/// Rows by their hashes, each chain in the order of the rows. A link is a row's number plus one, or nought at the end.
struct HashChains {
  private var heads: [Int32] = []
  var following: [Int32] = []

  init() {}

  /// - Parameter source: whose statement may be told to end meanwhile.
  init(_ hashes: [UInt32], _ source: RowSource) throws(SQLError) {
    var size = 16
    while size < hashes.count * 2 { size *= 2 }
    heads = [Int32](repeating: 0, count: size)
    following = [Int32](repeating: 0, count: hashes.count)
    for row in hashes.indices.reversed() {
      try source.tick()
      let bucket = Int(hashes[row]) & (size - 1)
      following[row] = heads[bucket]
      heads[bucket] = Int32(row + 1)
    }
  }

  /// The first link of a hash's chain.
  subscript(_ hash: UInt32) -> Int32 {
    @inline(__always) get { heads[Int(hash) & (heads.count - 1)] }
    @inline(__always) set { heads[Int(hash) & (heads.count - 1)] = newValue }
  }
}
