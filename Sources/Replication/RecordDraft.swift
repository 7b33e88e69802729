internal import Encoding
internal import Glibc
internal import Log

/// A long record on its way to be a `StoredRecord`, which takes its memory over: the leader's lacks its place in the log, and a
/// follower's the pieces that are still to come.
@safe
final class RecordDraft {
  let header: RecordHeader
  private var memory: UnsafeMutableRawPointer?
  private var filledSizeBytes = 0

  deinit { unsafe free(memory) }

  private var bytes: UnsafeMutableRawBufferPointer {
    unsafe UnsafeMutableRawBufferPointer(start: memory!, count: header.recordSizeBytes)
  }

  // MARK: At the leader

  init(_ header: RecordHeader, payload: UnsafeRawBufferPointer, using builder: inout RecordBuilder) {
    var header = header
    unsafe memory = StoredRecord.build(&header, payload: payload, using: &builder).memory
    self.header = header
  }

  /// Under another header. Once.
  func placed(as other: RecordHeader) -> StoredRecord {
    var placed = other
    (placed.codec, placed.payloadHash) = (header.codec, header.payloadHash)
    (placed.rawSizeBytes, placed.storedSizeBytes) = (header.rawSizeBytes, header.storedSizeBytes)
    let chain = unsafe placed.encode(into: UnsafeMutableRawBufferPointer(rebasing: bytes[..<RecordHeader.sizeBytes]))
    return unsafe StoredRecord(placed, chain, owning: memory.take()!)
  }

  // MARK: At a follower

  init(awaiting header: RecordHeader) {
    self.header = header
    unsafe memory = StoredRecord.allocate(header.recordSizeBytes)
  }

  /// - Returns: the record, with its last piece.
  func add(_ piece: UnsafeRawBufferPointer) throws(DecodingError) -> StoredRecord? {
    guard piece.count <= header.recordSizeBytes - filledSizeBytes else {
      throw .invalid(offset: filledSizeBytes, reason: "a piece reaches beyond its record")
    }
    unsafe UnsafeMutableRawBufferPointer(rebasing: bytes[filledSizeBytes...]).copyMemory(from: piece)
    filledSizeBytes += piece.count
    guard filledSizeBytes == header.recordSizeBytes else { return nil }
    unsafe try header.verify(payload: UnsafeRawBufferPointer(rebasing: bytes[RecordHeader.sizeBytes...]))
    let chain = unsafe RecordHeader.chain(ofHeader: UnsafeRawBufferPointer(bytes))
    return unsafe StoredRecord(header, chain, owning: memory.take()!)
  }
}
