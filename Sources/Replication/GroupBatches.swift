internal import Commits
internal import Encoding
internal import Log
internal import Platform

/// The batches of transactions on their way into one record, one after the other, each behind its length: on a lone node as
/// among several.
@safe
struct GroupBatches: ~Copyable {
  private var memory: UnsafeMutableRawBufferPointer
  /// The whole content, where that is one large batch: then there is nothing in `memory`.
  private var large: LargeBatch?
  private(set) var count = 0
  private(set) var transactionCount = 0
  private(set) var firstVersion = Version.zero

  private static let firstSizeBytes = 64 << 10
  private static let keptSizeBytes = 2 << 20

  init() { unsafe memory = .allocate(byteCount: Self.firstSizeBytes, alignment: 16) }

  deinit { unsafe memory.deallocate() }

  var isEmpty: Bool { transactionCount == 0 }
  var lastVersion: Version { Version(firstVersion.rawValue + UInt64(transactionCount) - 1) }
  /// Valid until the next change.
  var payload: UnsafeRawBufferPointer {
    if let large { return unsafe large.payload }
    return unsafe UnsafeRawBufferPointer(rebasing: memory[0..<count])
  }

  /// The payload as it is stored, if that was made beforehand.
  var draft: RecordDraft? { large?.prepared as? RecordDraft }

  /// Whether a batch of so many bytes still belongs here, and not into a group of its own. One always fits.
  func takes(_ added: Int, limitBytes: Int) -> Bool { isEmpty || count + added + 4 <= limitBytes }

  /// Adds a batch without copying it, if it is the first.
  mutating func append(_ batch: LargeBatch, version: Version) {
    guard isEmpty else { return unsafe append(batch.bytes, version: version) }
    firstVersion = version
    large = batch
    count = unsafe batch.payload.count
    transactionCount = 1
  }

  mutating func append(_ batch: UnsafeRawBufferPointer, version: Version) {
    if transactionCount == 0 { firstVersion = version }
    let needed = count + 4 + batch.count
    if unsafe needed > memory.count || large != nil {
      let larger = unsafe UnsafeMutableRawBufferPointer.allocate(
        byteCount: max(needed, memory.count * 2), alignment: 16)
      if let start = larger.baseAddress { unsafe LargeMemory.prepare(start, count: larger.count) }
      unsafe larger.copyMemory(from: payload)
      unsafe memory.deallocate()
      unsafe memory = larger
      large = nil
    }
    unsafe memory.storeBytes(of: UInt32(batch.count).littleEndian, toByteOffset: count, as: UInt32.self)
    if batch.count > 0 {
      unsafe UnsafeMutableRawBufferPointer(rebasing: memory[count + 4..<needed]).copyMemory(from: batch)
    }
    count = needed
    transactionCount += 1
  }

  /// Empties it for its next use.
  mutating func removeAll() {
    count = 0
    large = nil
    transactionCount = 0
    if unsafe memory.count > Self.keptSizeBytes {
      unsafe memory.deallocate()
      unsafe memory = .allocate(byteCount: Self.firstSizeBytes, alignment: 16)
    }
  }
}
