internal import Commits
internal import Encoding
internal import Platform
internal import Storage

// Whether the disk has room for a commit (Storage's Engine+Headroom.swift).

extension TransactionManager {
  package var isShortOfSpace: Bool { engine.isShortOfSpace }
  package var spareSizeBytes: UInt64 { engine.spareSizeBytes }

  /// - Throws: `diskFull`; nothing has happened then.
  @inline(__always)
  func admit(_ transaction: Transaction, _ batch: EncodedBatch) throws(TransactionError) {
    let bytes: UnsafeRawBufferPointer
    switch unsafe batch {
    case .small(let small): unsafe bytes = unsafe small
    case .large(let large): unsafe bytes = unsafe large.bytes
    }
    if engine.takeAllowance(batchSizeBytes: bytes.count), transaction.staged == nil { return }
    // Tables that were merged since it last read stay on the disk for its sake.
    transaction.releaseTables()
    let lack = engine.lackOfRoom(batchSizeBytes: bytes.count, staged: transaction.staged?.range) {
      unsafe transaction.isPromised ? .dropping : Self.claim(bytes, isOfSystem: !transaction.options.givesWay)
    }
    if let lack { throw .log(.diskFull(lack)) }
  }

  private static func claim(_ batch: UnsafeRawBufferPointer, isOfSystem: Bool) -> RoomClaim {
    guard var reader = unsafe try? WriteBatchReader(batch), unsafe !reader.takesStaged else { return .ordinary }
    var (putSizeBytes, deletes, ranges) = (0, 0, 0)
    while let operation = unsafe try? reader.next() {
      switch unsafe operation.kind {
      case .delete: deletes += 1
      case .deleteRange: ranges += 1
      default: putSizeBytes += unsafe operation.key.count + operation.value.count
      }
    }
    // The catalog changes with what is dropped or truncated.
    if ranges > 0, batch.count <= (ranges + 16) << 12 { return .dropping }
    // Numbers for a truncated table, the end of a slot or of a prepared transaction.
    if isOfSystem, batch.count <= 512 { return .dropping }
    return putSizeBytes <= deletes ? .deleting : .ordinary
  }
}
