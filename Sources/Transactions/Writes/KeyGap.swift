package import Encoding
internal import Storage
internal import Synchronization

// Rows that are loaded go where there are none: behind all others, or between two neighbours. To look for each of their keys
// would find nothing each time. So after some that were not there the next key that exists is looked up once:
//
//   … 17 │ 18 19 20 21 …  inserted one by one  … │ 5000        everything from 18 up to 5000 is known not to be there
//
// That holds for the snapshot, and so for each key that nobody has written since: one comparison where nothing else is committed,
// and a few where only other tables are written. Where gaps turn out to be small, they are looked for more and more rarely.

/// An interval of keys of which a snapshot shows nothing, as far as one transaction knows.
struct KeyGap {
  private var lower: [UInt8] = []
  /// Nil: to the end.
  private var upper: [UInt8]?
  /// The snapshot in which it was looked for.
  private var version: Version?
  private var uses = 0
  private var missesInARow = 0
  private var missesNeeded = 64

  /// Whether `key` lies in it, and it was looked for in that snapshot.
  @inline(__always)
  mutating func covers(_ key: UnsafeRawBufferPointer, in snapshot: Version) -> Bool {
    guard version == snapshot, unsafe lower.withUnsafeBytes({ unsafe compareKeys($0, key) <= 0 }) else { return false }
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
  mutating func begin(_ key: UnsafeRawBufferPointer, _ next: [UInt8]?, in snapshot: Version) {
    lower = unsafe Array(key)
    upper = next
    version = snapshot
    uses = 0
  }
}

extension Transaction {
  /// Whether `key`, whose lock this transaction has and of which it says nothing itself, is committed.
  func isThere(_ key: UnsafeRawBufferPointer) throws(TransactionError) -> Bool {
    guard let hold = unsafe hold else { return unsafe try getNewest(key, abridged: true) != nil }
    if unsafe gap.covers(key, in: hold.version), unsafe try isAnswered(key, by: hold.version) {
      if isolation == .serializable { unsafe noteRead(key, isThere: false) }
      return false
    }
    let isThere = unsafe try getNewest(key, abridged: true) != nil
    if gap.note(isThere: isThere) { unsafe try findGap(from: key, at: hold.version) }
    return isThere
  }

  /// Whether what `snapshot` shows of `key` is what counts: at serializable in any case.
  @inline(__always)
  private func isAnswered(_ key: UnsafeRawBufferPointer, by snapshot: Version) throws(TransactionError) -> Bool {
    if isolation == .serializable || isNewest(snapshot) { return true }
    return unsafe try newestVersion(of: key, after: snapshot) == nil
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
  private func findGap(from key: UnsafeRawBufferPointer, at snapshot: Version) throws(TransactionError) {
    do throws(StorageError) {
      let cursor = try manager.engine.makeCursor(
        KeyRange(lower: unsafe Array(key), upper: nil), at: snapshot, abridged: AbridgedReading())
      let next = try cursor.next() ? unsafe Array(cursor.key) : nil
      unsafe gap.begin(key, next, in: snapshot)
    } catch {
      // The gap is only a help: who needs the damaged rows will say so.
    }
  }
}
