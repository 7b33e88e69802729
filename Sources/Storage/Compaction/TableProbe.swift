internal import Encoding

/// Tells who writes tables whether other runs have anything at some keys. What cannot be read, or may be mended, may have any
/// key within its bounds. One thread.
final class TableProbe {
  private let runs: [ProbedRun]

  init(_ runs: [TableRun]) { self.runs = runs.map(ProbedRun.init) }

  /// By the filters; and by the entries where those seldom say yes.
  func mayHaveEntry(of key: UnsafeRawBufferPointer) -> Bool { runs.contains { unsafe $0.mayHaveEntry(of: key) } }

  func mayHaveEntry(from lower: [UInt8], before upper: [UInt8]) -> Bool {
    let first = OwnedBytes(lower)
    defer { extendLifetime(first) }
    return runs.contains { unsafe $0.mayHaveEntry(from: first.bytes, before: upper) }
  }

  /// An entry or a range deletion.
  func mayHaveAnything(from lower: [UInt8], through upper: [UInt8]) -> Bool {
    let (first, last) = (OwnedBytes(lower), OwnedBytes(upper))
    defer { extendLifetime((first, last)) }
    return runs.contains { unsafe $0.run.hasRangeDeletions(from: first.bytes, through: last.bytes, at: .latest) }
      || mayHaveEntry(from: lower, before: upper + [0])
  }
}

private final class ProbedRun {
  let run: TableRun
  private lazy var cursor = LevelCursor(run, cacheUse: .borrow)
  /// The filter that was asked last, since keys come in order; without a block if it could not be read.
  private var filter = BlockPin()
  private var filterPlace = (position: -1, offset: UInt64(0))
  /// A filter's rare yes is mostly its error, and would keep a deletion in the way of every scan. Each no earns a part of the
  /// search that tells.
  private var credit = 2 * searchCost
  private static let searchCost = 16

  init(_ run: TableRun) { self.run = run }

  func mayHaveEntry(of key: UnsafeRawBufferPointer) -> Bool {
    let position = unsafe run.firstIndex(reaching: key)
    guard position < run.count, unsafe run.begins(position, by: key) else { return false }
    let table = run.tables[position]
    guard !table.isSuspect else { return true }
    do throws(StorageError) {
      guard let handle = unsafe try table.filter(for: key) else { return false }
      if filterPlace != (position, handle.offset) {
        filterPlace = (position, handle.offset)
        filter.reset()
        filter = try table.pinned(handle, .filter, fillsCache: false)
      }
    } catch { return true }
    guard let block = unsafe filter.block else { return true }
    guard unsafe BloomFilter.mayContain(xxh3(key), block.bytes, count: block.pointee.sizeBytes) != false else {
      credit = min(credit + 1, 16 * Self.searchCost)
      return false
    }
    guard credit >= Self.searchCost else { return true }
    credit -= Self.searchCost
    return unsafe mayHaveEntry(from: key, before: Array(key) + [0])
  }

  func mayHaveEntry(from lower: UnsafeRawBufferPointer, before upper: [UInt8]) -> Bool {
    let reached = run.tables[(unsafe run.firstIndex(reaching: lower))...]
      .prefix { compareKeyArrays($0.metadata.lower, upper) < 0 }
    guard !reached.isEmpty else { return false }
    guard !reached.contains(where: \.isSuspect), (unsafe try? cursor.seek(lower, .latest)) != nil else { return true }
    return unsafe cursor.isValid && upper.withUnsafeBytes { unsafe compareKeys(cursor.key, $0) < 0 }
  }
}
