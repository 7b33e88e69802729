internal import Commits
internal import Encoding
internal import Platform

// Writes under keys that name the version at which they commit: what is to be read in the order of commits, and from any
// version on, on every node.
//
//   key     prefix · version, u64 big endian · number within the transaction, u16 big endian
//
// A version is given out under the sequencer's latch, when the batch is encoded already. So the batch is made with zeros in
// its place, and the version is written over them there: eight bytes for each of these writes, which are to be few.
//
// 1. No transaction sees such writes of its own, and they take no locks: nobody else can have the key.
// 2. Whoever waits for them (`TransactionManager.publishedStamped`) is woken by the groups whose batches have metadata, and by
//    no others: a commit without such writes costs a look at one byte, and nothing while nobody waits.

/// The stamped writes of one transaction.
final class StampedWrites {
  private static let versionSizeBytes = 8
  private static let numberSizeBytes = 2
  static let limit = Int(UInt16.max)

  private var writes: [(prefix: [UInt8], value: [UInt8])] = []
  /// Where the versions go, from the batch's beginning.
  private var places: [Int] = []
  /// The bytes of keys and values.
  private(set) var sizeBytes = 0
  var count: Int { writes.count }

  func add(_ prefix: [UInt8], _ value: [UInt8]) {
    writes.append((prefix, value))
    sizeBytes += prefix.count + Self.versionSizeBytes + Self.numberSizeBytes + value.count
  }

  /// Appends the writes to the batch that begins at `start`.
  func encode(into output: inout RawWriter, from start: UnsafeMutableRawPointer) {
    places = []
    for (number, write) in writes.enumerated() {
      unsafe output.append(WriteBatch.Kind.put.rawValue)
      unsafe output.append(varint: UInt64(write.prefix.count + Self.versionSizeBytes + Self.numberSizeBytes))
      unsafe write.prefix.withUnsafeBytes { unsafe output.append($0) }
      unsafe places.append(output.count(from: start))
      unsafe output.append(integer: UInt64(0))
      unsafe output.append(integer: UInt16(number).byteSwapped)
      unsafe write.value.withUnsafeBytes { unsafe output.append(lengthPrefixed: $0) }
    }
  }

  /// Writes the version into the encoded batch. Under the sequencer's latch.
  func stamp(_ batch: EncodedBatch, _ version: Version) {
    guard let start = unsafe batch.bytes.baseAddress else { return }
    // The batch is this transaction's own memory until the log has it.
    let memory = unsafe UnsafeMutableRawPointer(mutating: start)
    for place in places {
      unsafe memory.storeBytes(of: version.rawValue.bigEndian, toByteOffset: place, as: UInt64.self)
    }
  }
}

extension Transaction {
  /// Puts `value` under a key that begins with `prefix` and the version at which this transaction commits: see the head of the
  /// file. To be called when everything else is written: savepoints do not undo it. Transactions that are read only may, too.
  package func putStamped(_ prefix: [UInt8], _ value: [UInt8]) throws(TransactionError) {
    try checkActive()
    if manager.options.refusal != nil { throw readOnlyError }
    let stamped = self.stamped ?? StampedWrites()
    guard stamped.count < StampedWrites.limit else {
      throw .tooLarge(what: "the transaction", sizeBytes: stamped.sizeBytes, limitSizeBytes: stamped.sizeBytes)
    }
    if self.stamped == nil { addMetadata(tag: WriteBatch.MetadataTag.stamped, []) }
    stamped.add(prefix, value)
    self.stamped = stamped
  }
}

extension ChosenGroup {
  /// Whether a batch of the group has metadata: nearly none has, and the engine has checked the batches.
  var mayBeStamped: Bool {
    let headSizeBytes = 6
    var place = 0
    while unsafe place + headSizeBytes <= payload.count {
      // u32 length, little endian | u8 format | varint length of the metadata
      if unsafe payload[place + 5] != 0 { return true }
      let length = unsafe payload.loadUnaligned(fromByteOffset: place, as: UInt32.self)
      place += 4 + Int(UInt32(littleEndian: length))
    }
    return false
  }
}
