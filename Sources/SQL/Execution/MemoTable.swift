internal import Values

/// What a MemoizeSource keeps. Keys must be identical, not just equal: rows may tell 1.0 from 1.00.
final class MemoTable {
  private struct Entry {
    /// Its row in `keys`.
    let key: Int
    var rows: Range<Int>
  }
  /// To hash longer keys may cost more than their rows do.
  private static let mostKeySizeBytes = 1024

  private let plan: MemoizePlan
  private let keys: RowStore
  private let rows: RowStore
  private var entries: [Entry] = []
  private var numbers = HashedNumbers()
  /// One whose rows are not read to their end is never found.
  private var begun = Entry(key: 0, rows: 0..<0)
  private var begunHash: UInt32 = 0

  init(_ plan: MemoizePlan, limitBytes: Int) {
    self.plan = plan
    keys = RowStore(width: plan.keys.count, limitBytes: limitBytes)
    rows = RowStore(width: plan.saved.count, limitBytes: limitBytes)
  }

  var count: Int { entries.count }

  var isFull: Bool {
    let own = entries.count * MemoryLayout<Entry>.stride + numbers.usedBytes
    return RowStore.isTooMuch(keys.usedBytes + rows.usedBytes + own, rows.limitBytes)
  }

  /// Of the frame's key; nil if that is too long.
  func hash(_ frame: Frame) -> UInt32? {
    var hash: UInt64 = 0
    for slot in plan.keys {
      guard frame[slot].bytes.count <= Self.mostKeySizeBytes else { return nil }
      hash = ValueOrder.mix(hash ^ frame[slot].identityHash)
    }
    return UInt32(truncatingIfNeeded: hash)
  }

  func find(_ frame: Frame, _ hash: UInt32) -> Range<Int>? {
    numbers.first(hash) { isKey(entries[$0].key, of: frame) }.map { entries[$0].rows }
  }

  private func isKey(_ key: Int, of frame: Frame) -> Bool {
    plan.keys.indices.allSatisfy { keys.value(key, $0).isIdentical(to: frame[plan.keys[$0]]) }
  }

  func load(_ row: Int, _ frame: Frame) { rows.load(row, frame, plan.saved) }

  // MARK: Adding

  func begin(_ frame: Frame, _ hash: UInt32) {
    begunHash = hash
    begun = Entry(key: keys.count, rows: rows.count..<rows.count)
    keys.append(frame, plan.keys)
  }

  func append(_ frame: Frame) { rows.append(frame, plan.saved) }

  /// Returns how many rows the key has.
  func finish() -> Int {
    begun.rows = begun.rows.lowerBound..<rows.count
    entries.append(begun)
    numbers.append(begunHash)
    return begun.rows.count
  }
}
