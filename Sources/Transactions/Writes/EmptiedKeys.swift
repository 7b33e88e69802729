internal import Encoding
internal import Storage

// A transaction that takes the first row of a table and deletes it, again and again, would step over all its deletions each time.
// So a cursor that began with many says how far they reached, and later ones begin there:
//
//   ✗ ✗ ✗ ✗ ✗ ✗ ✗ │ 8 9 10 …
//
// 1. That holds of one snapshot: in another, somebody may have put a row between them.
// 2. It holds from the operation on at which it was seen. A put shortens it, a rollback to before that operation ends it.
// 3. What is passed over this way counts as read.

/// Intervals in which one transaction sees no row.
struct EmptiedKeys {
  /// Stepping over fewer deletions costs less than to remember them.
  static let leastSteps = 32
  private static let mostIntervals = 8

  private struct Interval {
    var keys: KeyRange
    let isReverse: Bool
    let snapshot: Version
    let sequence: UInt64
  }
  private var intervals: [Interval] = []

  /// A cursor over `range` has found nothing before `key`.
  mutating func note(_ range: KeyRange, before key: [UInt8], isReverse: Bool, _ snapshot: Version, _ sequence: UInt64) {
    let keys = isReverse ? KeyRange(lower: key + [0], upper: range.upper) : KeyRange(lower: range.lower, upper: key)
    intervals.removeAll {
      $0.snapshot != snapshot || $0.isReverse == isReverse && ($0.keys.has(keys.lower) || keys.has($0.keys.lower))
    }
    if intervals.count == Self.mostIntervals { intervals.removeFirst() }
    intervals.append(Interval(keys: keys, isReverse: isReverse, snapshot: snapshot, sequence: sequence))
  }

  /// What a cursor over `range` has to look at; nil if all of it.
  ///
  /// - Parameter view: the last operation that it shows; nil: all.
  func rest(of range: KeyRange, isReverse: Bool, _ snapshot: Version, _ view: UInt64?) -> KeyRange? {
    for known in intervals
    where known.isReverse == isReverse && known.snapshot == snapshot && known.sequence <= view ?? .max {
      if isReverse {
        let beginsWithin =
          known.keys.upper.map { end in range.upper.map { !end.lexicographicallyPrecedes($0) } ?? false } ?? true
        if beginsWithin, range.has(known.keys.lower) { return KeyRange(lower: range.lower, upper: known.keys.lower) }
      } else if known.keys.has(range.lower), let end = known.keys.upper, range.has(end) {
        return KeyRange(lower: end, upper: range.upper)
      }
    }
    return nil
  }

  mutating func goBack(to sequence: UInt64) { intervals.removeAll { $0.sequence > sequence } }

  var isEmpty: Bool { intervals.isEmpty }

  /// The part behind the key stays: a table that is filled again in order asks for what follows each new row.
  mutating func notePut(_ key: UnsafeRawBufferPointer) {
    for place in intervals.indices where unsafe intervals[place].keys.contains(key) {
      if intervals[place].isReverse {
        intervals[place].keys.upper = unsafe Array(key)
      } else {
        intervals[place].keys.lower = unsafe Array(key) + [0]
      }
    }
  }
}

extension KeyRange {
  fileprivate func has(_ key: [UInt8]) -> Bool { unsafe key.withUnsafeBytes { unsafe contains($0) } }
}
