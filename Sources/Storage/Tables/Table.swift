internal import CSynod
package import Encoding
internal import Glibc
package import Platform
internal import Synchronization

/// What a search for one key came to.
@unsafe
package struct TableLookup {
  package enum Outcome: Sendable { case absent, put, delete }
  package var outcome: Outcome
  package var version: Version
  /// The value of a put; valid as long as the pin keeps it.
  package var value: UnsafeRawBufferPointer

  static func deleted(_ version: Version) -> TableLookup {
    unsafe TableLookup(outcome: .delete, version: version, value: .init(start: nil, count: 0))
  }

  static var absent: TableLookup {
    unsafe TableLookup(outcome: .absent, version: .zero, value: .init(start: nil, count: 0))
  }
}

/// An open table, read by any number of threads.
///
/// The root block and the range deletions stay in memory, charged to the cache's budget; everything else goes through the
/// cache. The file is removed with the last reference once `markObsolete` was called: cursors and pinned sets keep it.
///
/// `@unchecked Sendable`: everything is written by the initialiser and only read from then on, save for its atomics.
@safe
package final class Table: @unchecked Sendable {
  package let metadata: TableMetadata
  package let rangeDeletions: RangeDeletions
  let hasRangeDeletions: Bool
  /// Those that its entries may have, ascending.
  let stems: [StemInterval]
  package let path: String
  let number: UInt64
  let file: any DiskFile
  let fileSizeBytes: UInt64
  let cache: BlockCache
  let index: BlockIndex
  private let gate: ReadGate
  private let disk: any Disk
  private let rootBlock: UnsafeMutablePointer<CachedBlock>
  let root: BlockView
  /// See `BlockView.makeTails`.
  let rootTails: UnsafePointer<UInt64>?
  let footer: TableFooter
  private let reservedSizeBytes: Int
  private let isObsolete = Atomic<Bool>(false)
  private let suspicion = Atomic<Bool>(false)
  /// Counts searches that found their key since the last that did not, up to `trustedStreak`: see `find`.
  private let streak = Atomic<UInt8>(0)
  private static var trustedStreak: UInt8 { 4 }

  /// Opens the file and reads footer, properties, root and range deletions, and nothing else.
  ///
  /// - Parameter expected: what the manifest says of it; a file that is another table is refused.
  package init(
    disk: any Disk, path: String, number: UInt64, expected: TableMetadata?, cache: BlockCache
  ) throws(StorageError) {
    self.disk = disk
    self.path = path
    self.number = number
    self.cache = cache
    unsafe index = unsafe cache.index
    unsafe gate = unsafe cache.epochs.gate
    do throws(DiskError) {
      file = try disk.open(path, .read)
      fileSizeBytes = try file.sizeBytes()
    } catch { throw .disk(error) }
    footer = try Self.readFooter(file, sizeBytes: fileSizeBytes, expected: expected)
    let reader = BlockReader(
      file: file, dataEnd: fileSizeBytes - UInt64(TableFormat.footerSizeBytes), table: number, memory: cache.memory)
    let properties = try Self.readProperties(reader, footer.properties)
    var found = properties.metadata
    stems = properties.stems ?? [StemInterval(found)]
    found.fileHash = footer.fileHash
    found.sizeBytes = fileSizeBytes
    found.number = number
    found.originNumber = footer.tableNumber == number ? 0 : footer.tableNumber
    if let expected { found.sequence = expected.sequence }
    guard expected == nil || expected == found else {
      throw reader.damage(footer.properties.offset, "properties (they are not what the manifest says)")
    }
    metadata = found
    rangeDeletions = try Self.readRangeDeletions(reader, footer.rangeTombstones)
    hasRangeDeletions = !rangeDeletions.isEmpty
    unsafe rootBlock = unsafe try reader.read(footer.root, "root block")
    guard let view = unsafe BlockView(rootBlock.bytes, count: rootBlock.pointee.sizeBytes) else {
      unsafe rootBlock.release()
      throw reader.damage(footer.root.offset, "root block (its arrays do not fit)")
    }
    unsafe root = unsafe view
    unsafe rootTails = unsafe view.makeTails()
    reservedSizeBytes =
      unsafe rootBlock.pointee.sizeBytes + 8 * view.restartCount + Int(footer.rangeTombstones.sizeBytes)
    cache.reserve(reservedSizeBytes)
  }

  deinit {
    unsafe rootBlock.release()
    unsafe rootTails?.deallocate()
    cache.reserve(-reservedSizeBytes)
    file.close()
    if isObsolete.load(ordering: .acquiring) { try? disk.remove(path) }
  }

  /// The file goes when nobody uses the table any more. Only after the manifest edit that drops it is durable.
  func markObsolete() { isObsolete.store(true, ordering: .releasing) }

  /// Somebody has begun to mend it: see `TableStore.suspect`.
  var isSuspect: Bool { suspicion.load(ordering: .acquiring) }

  /// False if it was before.
  func markSuspect() -> Bool { !suspicion.exchange(true, ordering: .acquiringAndReleasing) }

  var reader: BlockReader {
    BlockReader(
      file: file, dataEnd: fileSizeBytes - UInt64(TableFormat.footerSizeBytes), table: number, memory: cache.memory)
  }

  // MARK: Opening

  private static func readFooter(
    _ file: any DiskFile, sizeBytes: UInt64, expected: TableMetadata?
  ) throws(StorageError) -> TableFooter {
    func damage(_ what: String, expected: UInt64 = 0, found: UInt64 = 0) -> StorageError {
      let offset = sizeBytes - min(sizeBytes, UInt64(TableFormat.footerSizeBytes))
      return .corruption(.init(path: file.path, offset: offset, what: what, expected: expected, found: found))
    }
    if let expected, expected.sizeBytes != sizeBytes {
      throw damage("table (its size is not what the manifest says)", expected: expected.sizeBytes, found: sizeBytes)
    }
    guard sizeBytes >= UInt64(TableFormat.footerSizeBytes) else { throw damage("footer (the file is too short)") }
    let bytes: [UInt8]
    do throws(DiskError) {
      bytes = try file.readBytes(TableFormat.footerSizeBytes, at: sizeBytes - UInt64(TableFormat.footerSizeBytes))
    } catch { throw .disk(error) }
    let footer: TableFooter
    do throws(TableFooter.Refusal) { footer = try TableFooter.decode(bytes) } catch {
      switch error {
      case .newerFormat(let format):
        throw .unsupportedFormat(path: file.path, found: format, supported: TableFormat.version)
      case .damaged(let reason): throw damage("footer (\(reason))")
      }
    }
    guard footer.fileSizeBytes == sizeBytes else {
      throw damage("footer (it belongs to a file of another size)", expected: footer.fileSizeBytes, found: sizeBytes)
    }
    // Without a manifest nobody knows whether the table came from another node.
    if let expected, footer.tableNumber != expected.footerNumber {
      throw damage(
        "footer (it belongs to table \(footer.tableNumber))", expected: expected.footerNumber, found: footer.tableNumber
      )
    }
    if let expected, expected.fileHash != footer.fileHash {
      throw damage("table (it is not the one in the manifest)", expected: expected.fileHash, found: footer.fileHash)
    }
    return footer
  }

  private static func readProperties(_ reader: BlockReader, _ handle: BlockHandle) throws(StorageError)
    -> (metadata: TableMetadata, stems: [StemInterval]?)
  {
    let block = unsafe try reader.read(handle, "properties")
    defer { unsafe block.release() }
    do throws(DecodingError) {
      let bytes = unsafe UnsafeRawBufferPointer(start: block.bytes, count: block.pointee.sizeBytes)
      return unsafe (try TableMetadata.decode(bytes), try StemList.decode(bytes))
    } catch { throw reader.damage(handle.offset, "properties (\(error))") }
  }

  private static func readRangeDeletions(
    _ reader: BlockReader, _ handle: BlockHandle
  ) throws(StorageError) -> RangeDeletions {
    if handle.isNone { return .empty }
    let block = unsafe try reader.read(handle, "range tombstone block")
    defer { unsafe block.release() }
    do throws(DecodingError) {
      let bytes = unsafe UnsafeRawBufferPointer(start: block.bytes, count: block.pointee.sizeBytes)
      return RangeDeletions(fragments: unsafe try RangeDeletionBlock.decode(bytes))
    } catch { throw reader.damage(handle.offset, "range tombstone block (\(error))") }
  }

  // MARK: Searching

  /// The newest entry of `key` at or below `version`, range deletions left aside. Blocks without a version after `floor`
  /// are not looked at: an entry at or below it may be missed.
  ///
  /// The filter decides before a leaf is read: a key that is not here costs no reading besides the filter's. But while all keys
  /// that are asked for are here, it is not asked: its answer takes as many cache lines as the search, and filters nobody needs
  /// leave the cache to the leaves. The first key that is missing ends that, at the cost of one search.
  ///
  /// The caller stands in a section of the cache's epochs. The value is kept by `pin`.
  @inline(__always)
  func find(
    _ key: UnsafeRawBufferPointer, hash: UInt64, _ version: Version, floor: UInt64, abridged: Bool,
    _ pin: inout BlockPin
  ) throws(StorageError) -> TableLookup {
    let found = unsafe try search(key, asksFilter ? hash : nil, version, floor: floor, abridged: abridged, &pin)
    if unsafe found.outcome == .absent { noteMissing() } else { noteFound(hash) }
    return unsafe found
  }

  @inline(__always) var asksFilter: Bool { streak.load(ordering: .relaxed) < Self.trustedStreak }

  @inline(__always)
  func noteMissing() { if streak.load(ordering: .relaxed) > 0 { streak.store(0, ordering: .relaxed) } }

  /// All readers share the line: only every eighth key counts, so that it is seldom written where hits and misses are mixed.
  @inline(__always)
  func noteFound(_ hash: UInt64) {
    let before = streak.load(ordering: .relaxed)
    if before < Self.trustedStreak, hash & 7 == 0 { streak.store(before &+ 1, ordering: .relaxed) }
  }

  /// - Parameter hash: the key's, where the filter is to be asked.
  @inline(__always)
  private func search(
    _ key: UnsafeRawBufferPointer, _ hash: UInt64?, _ version: Version, floor: UInt64, abridged: Bool,
    _ pin: inout BlockPin
  ) throws(StorageError) -> TableLookup {
    guard let rootEntry = unsafe root.seekIndex(key, version.rawValue, tails: rootTails) else {
      return unsafe .absent
    }
    let leafChild = unsafe try child(root, rootEntry, ofRoot: true, abridged: abridged)
    if leafChild.minimumVersion > version.rawValue || leafChild.maximumVersion <= floor { return unsafe .absent }
    if let hash, try !mayContain(hash, leafChild.filter) { return unsafe .absent }
    let leafBlock = unsafe try cached(leafChild.handle, .leaf)
    let leaf = unsafe try view(leafBlock, leafChild.handle, .leaf)
    let place = unsafe leaf.restartsBefore(key, version.rawValue)
    let hints = unsafe BlockHints(of: leafBlock)
    // Who looks for newer versions only mostly ends at the leaf's entry.
    if floor == 0, let likely = unsafe hints[place] { unsafe prefetch(likely, leaf, place, for: key) }
    guard let leafEntry = unsafe leaf.indexEntry(place) else { return unsafe .absent }
    let dataChild = unsafe try child(leaf, leafEntry, ofRoot: false)
    if dataChild.minimumVersion > version.rawValue || dataChild.maximumVersion <= floor { return unsafe .absent }
    let block = unsafe try cached(dataChild.handle, .data)
    unsafe hints.note(block, at: place)
    let data = unsafe try view(block, dataChild.handle, .data)
    let found = unsafe data.find(key, version.rawValue)
    switch found.outcome {
    case .absent: return unsafe .absent
    case .damaged: throw reader.damage(dataChild.handle.offset, "data block (its entries make no sense)")
    case .found:
      if unsafe pin.block != block {
        unsafe block.retain()
        unsafe pin.adopt(block)
      }
      return unsafe TableLookup(
        outcome: found.isDelete ? .delete : .put, version: Version(found.version),
        value: UnsafeRawBufferPointer(start: data.base + found.valueOffset, count: found.valueLength))
    }
  }

  /// Asks for a data block's arrays, and with them for the entries that they will name if its keys are evenly spread, as serial and
  /// random ones are: one wait for memory instead of two.
  @inline(__always)
  private func prefetch(_ block: UnsafeRawPointer, _ leaf: BlockView, _ entry: Int, for key: UnsafeRawBufferPointer) {
    for line in 0..<4 { unsafe synod_prefetch(block + line &* 64) }
    guard unsafe entry < leaf.restartCount, let fraction = unsafe leaf.fraction(of: key, before: entry) else { return }
    let place = Int(fraction * Float(TableOptions.usualBlockSizeBytes)) &+ 128
    // A search begins at the restart before its key: this reaches it where rows have a hundred bytes.
    for line in stride(from: max(place &- 896, 256), to: place &+ 256, by: 64) {
      unsafe synod_prefetch(block + line)
    }
  }

  /// The filter of the leaf that would have this key; nil behind the last.
  func filter(for key: UnsafeRawBufferPointer) throws(StorageError) -> BlockHandle? {
    guard let entry = unsafe root.seekIndex(key, UInt64.max - 1, tails: rootTails) else { return nil }
    return unsafe try child(root, entry, ofRoot: true).filter
  }

  /// For each leaf about its last key, and how much of the file lies before that. The last ends right behind the table.
  func leafEnds() throws(StorageError) -> [(key: [UInt8], offset: UInt64)] {
    let end = metadata.upperIsExclusive ? metadata.upper : metadata.upper + [0]
    return unsafe try (0..<root.restartCount).map { (place) throws(StorageError) in
      let entry = unsafe root.entry(at: root.restartOffset(place))
      let offset = unsafe try child(root, entry, ofRoot: true).handle.offset
      let key = unsafe Array(UnsafeRawBufferPointer(start: root.base + entry.keyOffset, count: entry.unshared))
      return (place + 1 < (unsafe root.restartCount) && compareKeyArrays(key, end) < 0 ? key : end, offset)
    }
  }

  /// Where the first block begins that may have `key` or a later one. The caller stands in a section of the cache's epochs.
  func offset(of key: UnsafeRawBufferPointer) throws(StorageError) -> UInt64 {
    let newest = UInt64.max - 1
    guard let rootEntry = unsafe root.seekIndex(key, newest) else { return fileSizeBytes }
    let leafChild = unsafe try child(root, rootEntry, ofRoot: true)
    let leaf = unsafe try view(cached(leafChild.handle, .leaf), leafChild.handle, .leaf)
    guard let leafEntry = unsafe leaf.seekIndex(key, newest) else { return leafChild.handle.offset }
    return unsafe try child(leaf, leafEntry, ofRoot: false).handle.offset
  }

  /// Calls `body` with the bounds between data blocks, from the leaf of `key` on, until it returns false; true if it never does.
  func forEachBlockBound(
    from key: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Bool
  ) throws(StorageError) -> Bool {
    for place in unsafe max(0, root.restartsBefore(key, UInt64.max - 1))..<root.restartCount {
      let handle = unsafe try child(root, root.entry(at: root.restartOffset(place)), ofRoot: true).handle
      let pin = try pinned(handle, .leaf, fillsCache: true)
      defer { extendLifetime(pin) }
      // A pin that was just taken has its block.
      let leaf = unsafe try view(pin.block.unsafelyUnwrapped, handle, .leaf)
      for index in unsafe 0..<leaf.restartCount {
        let entry = unsafe leaf.entry(at: leaf.restartOffset(index))
        guard entry.next >= 0, entry.shared == 0 else {
          throw reader.damage(handle.offset, "index leaf (its entries make no sense)")
        }
        guard unsafe body(UnsafeRawBufferPointer(start: leaf.base + entry.keyOffset, count: entry.unshared)) else {
          return false
        }
      }
    }
    return true
  }

  /// What the leaf's filter says of a key with this hash.
  @inline(__always)
  private func mayContain(_ hash: UInt64, _ handle: BlockHandle) throws(StorageError) -> Bool {
    let filter = unsafe try cached(handle, .filter)
    if let answer = unsafe BloomFilter.mayContain(hash, filter.bytes, count: filter.pointee.sizeBytes) { return answer }
    throw reader.damage(handle.offset, "filter block (its size is wrong)")
  }

  /// What an index entry says.
  struct Child {
    var handle: BlockHandle
    var minimumVersion: UInt64
    var maximumVersion: UInt64
    /// Of a leaf: its filter.
    var filter: BlockHandle
  }

  /// Reads an index entry's value.
  ///
  /// - Parameter abridged: the child is the abridged leaf, if there is one.
  @inline(__always)
  func child(_ index: BlockView, _ entry: BlockEntry, ofRoot isRoot: Bool, abridged: Bool = false) throws(StorageError)
    -> Child
  {
    let size = 2 * 8 + TableFormat.handleSizeBytes * (isRoot ? 2 : 1)
    let hasTwin = isRoot && entry.valueLength == size + TableFormat.handleSizeBytes
    guard entry.next >= 0, entry.valueLength == size || hasTwin else {
      throw reader.damage(
        isRoot ? footer.root.offset : 0,
        isRoot ? "root block (an entry makes no sense)" : "index leaf (an entry makes no sense)")
    }
    let value = unsafe index.base + entry.valueOffset
    return unsafe Child(
      handle: Self.handle(hasTwin && abridged ? value + size : value),
      minimumVersion: UInt64(littleEndian: (value + 20).loadUnaligned(as: UInt64.self)),
      maximumVersion: UInt64(littleEndian: (value + 28).loadUnaligned(as: UInt64.self)),
      filter: isRoot ? Self.handle(value + 36) : .none)
  }

  @inline(__always)
  private static func handle(_ bytes: UnsafeRawPointer) -> BlockHandle {
    unsafe BlockHandle(
      offset: UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self)),
      sizeBytes: UInt32(littleEndian: (bytes + 8).loadUnaligned(as: UInt32.self)),
      hash: UInt64(littleEndian: (bytes + 12).loadUnaligned(as: UInt64.self)))
  }

  /// The block, from the cache or the disk; valid until the caller's section ends.
  @inline(__always)
  func cached(_ handle: BlockHandle, _ kind: BlockKind) throws(StorageError) -> UnsafeMutablePointer<CachedBlock> {
    if let block = unsafe index.find(number, handle.offset) { return unsafe block }
    return unsafe try load(handle, kind)
  }

  @inline(never)
  private func load(_ handle: BlockHandle, _ kind: BlockKind) throws(StorageError) -> UnsafeMutablePointer<CachedBlock>
  {
    let block = unsafe try reader.read(handle, kind.name, hasHints: kind == .leaf)
    if unsafe cache.insert(block) {
      // The cache's reference keeps it: should another thread evict it now, then not before this thread's section has ended.
      unsafe block.release()
    } else {
      var alone = unsafe BlockChain()
      unsafe alone.append(block)
      unsafe cache.epochs.retire(alone)
    }
    return unsafe block
  }

  /// The view of a block that `cached` gave; valid as long.
  @inline(__always)
  private func view(
    _ block: UnsafeMutablePointer<CachedBlock>, _ handle: BlockHandle, _ kind: BlockKind
  ) throws(StorageError) -> BlockView {
    guard let view = unsafe BlockView(block.bytes, count: block.pointee.sizeBytes) else {
      throw reader.damage(handle.offset, "\(kind.name) (its arrays do not fit)")
    }
    return unsafe view
  }

  /// The block with a reference of the caller's own, if the cache has it.
  func pinnedFromCache(_ handle: BlockHandle) -> BlockPin? {
    let token = unsafe gate.enter()
    defer { unsafe gate.leave(token) }
    guard let block = unsafe index.find(number, handle.offset) else { return nil }
    unsafe block.retain()
    return unsafe BlockPin(owning: block)
  }

  /// The block with a reference of the caller's own. `fillsCache`: keep it for others (compactions do not).
  func pinned(_ handle: BlockHandle, _ kind: BlockKind, fillsCache: Bool) throws(StorageError) -> BlockPin {
    if let cached = pinnedFromCache(handle) { return cached }
    let block = unsafe try reader.read(handle, kind.name, hasHints: kind == .leaf)
    if fillsCache { unsafe cache.insert(block) }
    return unsafe BlockPin(owning: block)
  }
}

/// For messages.
enum BlockKind {
  case data, leaf, filter

  var name: String {
    switch self {
    case .data: "data block"
    case .leaf: "index leaf"
    case .filter: "filter block"
    }
  }
}
