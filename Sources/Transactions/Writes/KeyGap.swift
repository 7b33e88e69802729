package import Encoding
internal import Storage
internal import Synchronization

// Rows that are loaded go where there are none: behind all others, or between two neighbours. To look for each of their keys
// would find nothing each time. So after some that were not there the next key that exists is looked up once:
//
//   … 17 │ 18 19 20 21 …  inserted one by one  … │ 5000        everything from 18 up to 5000 is known not to be there
//
// That holds as long as nothing else is committed, which is one comparison. Where gaps turn out to be small, they are looked
// for more and more rarely.

/// An interval of keys of which nothing is committed, as far as one transaction knows.
struct KeyGap {
  private var lower: [UInt8] = []
  /// Nil: to the end.
  private var upper: [UInt8]?
  /// What was committed when it was looked for.
  private var version: Version?
  private var uses = 0
  private var missesInARow = 0
  private var missesNeeded = 64

  /// Whether `key` lies in it, where nothing later than `newest` is committed.
  @inline(__always)
  mutating func covers(_ key: UnsafeRawBufferPointer, newest: Version) -> Bool {
    guard version == newest, unsafe lower.withUnsafeBytes({ unsafe compareKeys($0, key) <= 0 }) else { return false }
    if let upper, unsafe upper.withUnsafeBytes({ unsafe compareKeys(key, $0) >= 0 }) { return false }
    uses += 1
    return true
  }

  /// A key was looked for outside of it, and found or not. True: now is the time to look for a gap.
  mutating func note(isThere: Bool) -> Bool {
    missesInARow = isThere ? 0 : missesInARow + 1
    guard missesInARow >= missesNeeded else { return false }
    missesNeeded = version != nil && uses < missesNeeded ? min(missesNeeded * 2, 1 << 20) : 64
    missesInARow = 0
    return true
  }

  /// Nothing lies between `key` and the next key that there is.
  mutating func begin(_ key: UnsafeRawBufferPointer, _ next: [UInt8]?, newest: Version) {
    lower = unsafe Array(key)
    upper = next
    version = newest
    uses = 0
  }
}

extension Transaction {
  /// Whether `key`, whose lock this transaction has and of which it says nothing itself, is committed.
  func isThere(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Bool {
    // At serializable it is the snapshot that is asked.
    guard let hold = unsafe hold, isolation == .serializable || isNewest(hold.version) else {
      return unsafe try getNewest(key) != nil
    }
    if unsafe gap.covers(key, newest: hold.version) {
      if isolation == .serializable { unsafe noteRead(key, isThere: false) }
      return false
    }
    let isThere = unsafe try getNewest(key) != nil
    if gap.note(isThere: isThere) { unsafe try findGap(from: key, at: hold.version) }
    return isThere
  }

  /// Whether nothing later is committed, or applied and about to be, but what this transaction has staged itself.
  @inline(__always)
  package func isNewest(_ version: Version) -> Bool {
    let visible = manager.visibleVersion
    let applied = manager.applied.load(ordering: .acquiring)
    if visible == version && applied <= version.rawValue { return true }
    return staged?.isAlone(after: version, through: max(visible, Version(applied))) ?? false
  }

  @inline(never)
  private func findGap(from key: UnsafeRawBufferPointer, at newest: Version) throws(TransactionError) {
    do throws(StorageError) {
      let cursor = try manager.engine.makeCursor(KeyRange(lower: unsafe Array(key), upper: nil), at: newest)
      let next = try cursor.next() ? unsafe Array(cursor.key) : nil
      unsafe gap.begin(key, next, newest: newest)
    } catch {
      // The gap is only a help: who needs the damaged rows will say so.
    }
  }
}
