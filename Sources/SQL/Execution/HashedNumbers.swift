/// Finds the numbers 0, 1, 2, … by the hashes of what they stand for.
struct HashedNumbers {
  /// Open addressing, at most half full: a number plus one.
  private var places: [Int32] = []
  private var hashes: [UInt32] = []

  static let most = 1 << 30

  var count: Int { hashes.count }
  var usedBytes: Int { (places.count + hashes.count) * 4 }

  /// It changes nothing, but a property that is only read would be copied. So `isWanted` must not look at this table.
  @inline(__always)
  mutating func first<E: Error>(_ hash: UInt32, where isWanted: (Int) throws(E) -> Bool) throws(E) -> Int? {
    guard !places.isEmpty else { return nil }
    var place = Int(hash) & (places.count - 1)
    while case let number = Int(places[place]) - 1, number >= 0 {
      if hashes[number] == hash, try isWanted(number) { return number }
      place = (place + 1) & (places.count - 1)
    }
    return nil
  }

  /// Adds the next number.
  mutating func append(_ hash: UInt32) {
    hashes.append(hash)
    guard hashes.count * 2 > places.count else { return enter(hashes.count - 1) }
    let count = max(32, places.count * 2)
    places.removeAll(keepingCapacity: true)
    places.append(contentsOf: repeatElement(0, count: count))
    for number in hashes.indices { enter(number) }
  }

  private mutating func enter(_ number: Int) {
    var place = Int(hashes[number]) & (places.count - 1)
    while places[place] != 0 { place = (place + 1) & (places.count - 1) }
    places[place] = Int32(number + 1)
  }

  /// The memory is kept for the next use, unless it is much.
  mutating func removeAll() {
    let isLittle = hashes.count <= 256
    places.removeAll(keepingCapacity: isLittle)
    hashes.removeAll(keepingCapacity: isLittle)
  }
}
