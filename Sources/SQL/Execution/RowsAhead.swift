internal import Platform
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// Fetches the rows of a list of keys, which are searched for several at a time (`Lookups`). It looks ahead by about as many as
/// were wanted so far, since LIMIT may end it at any row; unless the scan before was read to its end.
struct RowsAhead {
  /// Fewer gain nothing by each other.
  private static let leastKeys = 3

  private var sought: (lookups: Lookups, keys: Arena)?
  /// Those of the list that were looked up.
  private var places = 0..<0
  /// How many were wanted since `begin`.
  private var count = 0
  private var wantsAll = false
  private var hasEnded = false

  /// How many are worth looking up at a time.
  var reach: Int { wantsAll ? Lookups.mostKeys : count == 0 ? 1 : min(max(count, 4), Lookups.mostKeys) }

  /// The row of `key`, which is at `place` of the list, until the next call on the transaction.
  ///
  /// - Parameters:
  ///   - end: the keys up to here are likely to be wanted.
  ///   - other: any key of the list, in the arena unless it lasts as long as the list.
  @inline(__always)
  mutating func row(
    _ key: Bytes, at place: Int, before end: Int, _ transaction: Uncounted<Transaction>, _ abridged: AbridgedReading,
    other: (Int, Arena) throws(SQLError) -> Bytes
  ) throws(SQLError) -> Bytes? {
    defer { count &+= 1 }
    if !places.contains(place) {
      let end = min(end, place &+ reach)
      guard end &- place >= Self.leastKeys else {
        return unsafe try sqlErrors { () throws(TransactionError) in
          unsafe try transaction.use { (own) throws(TransactionError) in
            unsafe try own.get(key.buffer, abridged: abridged.isOn)
          }
        }
        .map { unsafe Bytes($0) }
      }
      unsafe try transaction.use { (own) throws(SQLError) in
        try lookUp(place..<end, own, abridged: abridged.isOn, other)
      }
    }
    let index = place &- places.lowerBound
    // There are places only behind `lookUp`.
    return unsafe try Uncounted(sought.unsafelyUnwrapped.lookups).use { (lookups) throws(SQLError) in
      assert(unsafe Bytes(lookups.key(index)).equals(key), "the list has changed without `forgetList`")
      return unsafe try sqlErrors { () throws(TransactionError) in
        unsafe try transaction.use { (own) throws(TransactionError) in
          unsafe try own.get(index, of: lookups, abridged: abridged.isOn)
        }
      }
    }
    .map { unsafe Bytes($0) }
  }

  private mutating func lookUp(
    _ places: Range<Int>, _ transaction: Transaction, abridged: Bool, _ key: (Int, Arena) throws(SQLError) -> Bytes
  ) throws(SQLError) {
    let (lookups, keys) = sought ?? (Lookups(), Arena(initialBytes: 512))
    sought = (lookups, keys)
    self.places = 0..<0
    lookups.removeAll()
    keys.reset()
    for place in places { unsafe lookups.add(try key(place, keys).buffer) }
    try sqlErrors { () throws(TransactionError) in try transaction.lookUp(lookups, abridged: abridged) }
    self.places = places
  }

  /// The list is another from now on.
  mutating func forgetList() { places = 0..<0 }

  /// For a new scan.
  mutating func begin() {
    if count > 0 { wantsAll = hasEnded }
    (places, count, hasEnded) = (0..<0, 0, false)
  }

  /// The scan has no more rows. False, for it to return.
  mutating func end() -> Bool {
    hasEnded = true
    return false
  }

  mutating func close() {
    begin()
    sought?.lookups.reset()
  }
}
