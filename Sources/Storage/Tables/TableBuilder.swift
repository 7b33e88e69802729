package import Encoding
package import Platform

/// Writes one table, front to back (format: `TableFormat.swift`).
///
/// One thread. After `finish` the file's bytes are durable; its name is so only after `syncDirectory`, which is the
/// caller's. After an error the file is worthless: `abandon`.
package final class TableBuilder {
  package let path: String
  package let number: UInt64
  private let disk: any Disk
  private let file: any DiskFile
  private let options: TableOptions
  private let pace: Pace?
  /// Gets the blocks as they are written; nil: whoever reads them has to load them.
  private let cache: BlockCache?
  /// Data blocks whose entries are so long on average are left to their readers. Each would spare one or two rows a miss, for
  /// the room of dozens; and commits wait while the cache's new pages are cleared (PageChoice.swift).
  private static let uncachedEntrySizeBytes = 2 << 10

  private var data: BlockBuilder
  private var leaf = BlockBuilder(restartInterval: 1)
  private var root = BlockBuilder(restartInterval: 1)
  private var abridged: AbridgedLeafBuilder
  /// Of the values in `data`, until its block is in the leaf.
  private var shortForms: [Int: (bytes: [UInt8], wholeSizeBytes: Int)] = [:]
  private let longSizeBytes: Int
  private var format = TableFormat.plainVersion
  private var metadata = TableMetadata()
  private var stems = StemList()
  private var rangeDeletions: [RangeDeletionBuilder.OwnedFragment] = []

  /// Not written yet; `written` bytes are in the file before it.
  private var output = ByteWriter()
  private var steps: StepWriter
  private var written: UInt64 { steps.written }
  private var block = ByteWriter()
  private var scratch = ByteWriter()
  /// How many data blocks in a row have stayed as they were.
  private var rawBlocks = 0
  /// The hash of every block so far, in file order.
  private var blockHashes = ByteWriter()
  private var keyHashes: [UInt64] = []

  /// That of `data`, which keeps it up to date.
  let lastKey: OwnedBytes
  private var lastVersion: UInt64 = 0
  /// Whether the filter of the current leaf has `lastKey`.
  private var isLastKeyInFilter = false
  /// The finished data block whose separator waits for the next key. Its bytes are still in `block`.
  private var waiting: IndexEntry?

  private struct IndexEntry {
    var handle: BlockHandle
    var minimumVersion: UInt64
    var maximumVersion: UInt64
    var isLarge: Bool
  }

  /// Creates the file.
  package init(
    disk: any Disk, path: String, number: UInt64, options: TableOptions, pace: Pace? = nil, cache: BlockCache? = nil
  ) throws(StorageError) {
    self.disk = disk
    self.path = path
    self.number = number
    self.options = options
    self.pace = pace
    self.cache = cache
    let data = BlockBuilder(restartInterval: options.restartInterval)
    lastKey = data.lastKey
    self.data = data
    abridged = AbridgedLeafBuilder(options)
    longSizeBytes = options.abridger?.leastSizeBytes ?? .max
    do throws(DiskError) { file = try disk.open(path, .create) } catch { throw .disk(error) }
    steps = StepWriter(file, options: options, pace: pace)
    metadata.number = number
  }

  /// Nothing was added yet.
  package var isEmpty: Bool { metadata.entryCount == 0 && rangeDeletions.isEmpty }

  /// About the size of the file if it were finished now.
  @inline(__always) package var estimatedSizeBytes: Int {
    Int(written) + output.count + data.estimatedSizeBytes + leaf.estimatedSizeBytes
  }

  /// Adds an entry; entries come in internal order.
  package func add(
    _ key: UnsafeRawBufferPointer, _ version: Version, _ kind: EntryKind, _ value: UnsafeRawBufferPointer
  ) throws(StorageError) {
    precondition(key.count <= WriteBatch.maximumKeySizeBytes && value.count <= WriteBatch.maximumValueSizeBytes)
    let shared = unsafe lastKey.sharedCount(key)
    let order = metadata.entryCount == 0 ? -1 : unsafe lastKey.compare(key, sharing: shared)
    guard order < 0 || (order == 0 && version.rawValue < lastVersion) else {
      // A compaction of tables that were made wrongly must not make more of them.
      throw .corruption(
        .init(path: path, offset: written, what: "new table (its entries come out of order)", expected: 0, found: 0))
    }
    if order != 0 { isLastKeyInFilter = false }
    if shared < StemInterval.sizeBytes { unsafe stems.add(key) }
    // A value that fills blocks by itself gets one of its own: whoever looks for its neighbours must not read it.
    if !data.isEmpty && (data.estimatedSizeBytes >= options.blockSizeBytes || value.count >= options.blockSizeBytes) {
      try finishDataBlock()
    }
    if let entry = waiting { unsafe try addToIndex(entry, before: key) }
    if !isLastKeyInFilter { unsafe addToFilter(key, version) }
    if value.count >= longSizeBytes, let short = unsafe options.abridger?.abridge(key, value) {
      shortForms[data.count] = (short, value.count)
    }
    unsafe data.add(key, sharing: shared, version: version.rawValue, isDelete: kind == .delete, value: value)
    unsafe note(key, version, kind, value, isOlderVersion: order == 0)
  }

  /// Adds a fragment of range deletions; fragments come in key order and are disjoint.
  package func add(_ fragment: RangeDeletionBuilder.OwnedFragment) {
    precondition(!fragment.versions.isEmpty && compareKeyArrays(fragment.start, fragment.end) < 0)
    rangeDeletions.append(fragment)
    metadata.rangeDeletionCount += UInt64(fragment.versions.count)
    for version in fragment.versions {
      metadata.minimumVersion = min(metadata.minimumVersion, version)
      metadata.maximumVersion = max(metadata.maximumVersion, version)
    }
    metadata.garbageCount += UInt64(fragment.versions.count)
    metadata.garbageVersion = max(metadata.garbageVersion, fragment.versions[0])
  }

  /// Removes the file, as far as that is possible.
  package func abandon() {
    file.close()
    try? disk.remove(path)
  }

  /// Writes what is left and makes the file's bytes durable.
  package func finish() throws(StorageError) -> TableMetadata {
    precondition(!isEmpty)
    if !data.isEmpty { try finishDataBlock() }
    if let entry = waiting { try addLastToIndex(entry) }
    if !leaf.isEmpty { try finishLeaf() }
    var footer = TableFooter(
      format: format, root: .none, properties: .none, rangeTombstones: .none, tableNumber: number, fileHash: 0,
      fileSizeBytes: 0)
    finishBounds()
    if !rangeDeletions.isEmpty {
      block.removeAll()
      RangeDeletionBlock.encode(rangeDeletions, into: &block)
      footer.rangeTombstones = try writeBlock()
    }
    block.removeAll()
    metadata.encode(into: &block)
    stems.encode(into: &block)
    footer.properties = try writeBlock()
    block.removeAll()
    root.finish(into: &block)
    footer.root = try writeBlock()
    footer.fileHash = xxh3(blockHashes.bytes)
    footer.fileSizeBytes = written + UInt64(output.count + TableFormat.footerSizeBytes)
    metadata.fileHash = footer.fileHash
    metadata.sizeBytes = footer.fileSizeBytes
    output.append(footer.encode())
    try writeOutput()
    do throws(DiskError) { try file.sync() } catch { throw .disk(error) }
    file.close()
    return metadata
  }

  // MARK: Entries

  @inline(__always)
  private func addToFilter(_ key: UnsafeRawBufferPointer, _ version: Version) {
    isLastKeyInFilter = true
    let seed = options.isMutated(StorageMutant.filterOnVersion) ? version.rawValue : 0
    if options.bloomBitsPerKey > 0 { unsafe keyHashes.append(xxh3(key, seed: seed)) }
  }

  @inline(__always)
  private func note(
    _ key: UnsafeRawBufferPointer, _ version: Version, _ kind: EntryKind, _ value: UnsafeRawBufferPointer,
    isOlderVersion: Bool
  ) {
    metadata.entryCount += 1
    metadata.keySizeBytes += UInt64(key.count)
    metadata.valueSizeBytes += UInt64(value.count)
    if isOlderVersion {
      // Shadowed by the version before it: droppable once the horizon has reached that one.
      metadata.garbageCount += 1
      metadata.garbageVersion = max(metadata.garbageVersion, Version(lastVersion))
    }
    if kind == .delete {
      metadata.deleteCount += 1
      if !isOlderVersion {
        metadata.garbageCount += 1
        metadata.garbageVersion = max(metadata.garbageVersion, version)
      }
    }
    if metadata.entryCount == 1 { metadata.lower = unsafe Array(key) }
    lastVersion = version.rawValue
  }

  private func finishBounds() {
    metadata.upper = lastKey.array
    guard let first = rangeDeletions.first, let last = rangeDeletions.last else { return }
    if metadata.entryCount == 0 {
      metadata.lower = first.start
      metadata.upper = last.end
      metadata.upperIsExclusive = true
      return
    }
    if compareKeyArrays(first.start, metadata.lower) < 0 { metadata.lower = first.start }
    if compareKeyArrays(last.end, metadata.upper) > 0 {
      metadata.upper = last.end
      metadata.upperIsExclusive = true
    }
  }

  // MARK: Blocks

  @inline(never)
  private func finishDataBlock() throws(StorageError) {
    let (low, high) = (data.minimumVersion, data.maximumVersion)
    metadata.minimumVersion = min(metadata.minimumVersion, Version(low))
    metadata.maximumVersion = max(metadata.maximumVersion, Version(high))
    let isLarge = data.estimatedSizeBytes >= 2 * options.blockSizeBytes
    let isKept = data.estimatedSizeBytes < data.count * Self.uncachedEntrySizeBytes
    block.removeAll()
    data.finish(into: &block)
    let handle = try writeData(isKept: isKept)
    waiting = IndexEntry(handle: handle, minimumVersion: low, maximumVersion: high, isLarge: isLarge)
  }

  /// Adds the waiting block to the leaf, under a separator that is shorter than its last key where that is possible.
  @inline(never)
  private func addToIndex(_ entry: IndexEntry, before key: UnsafeRawBufferPointer) throws(StorageError) {
    let last = lastKey.array
    // Who looks for what is between a large block and the next is sent past it: there nothing is shortened.
    let separator = entry.isLarge ? nil : unsafe Self.separator(between: last, and: key)
    if let separator {
      addToLeaf(entry, separator, version: 0)
    } else {
      addToLeaf(entry, last, version: lastVersion)
    }
    if leaf.estimatedSizeBytes >= options.indexBlockSizeBytes {
      try finishLeaf(lastSeparator: separator ?? last, version: separator == nil ? lastVersion : 0)
    }
  }

  private func addLastToIndex(_ entry: IndexEntry) throws(StorageError) {
    addToLeaf(entry, lastKey.array, version: lastVersion)
  }

  private func addToLeaf(_ entry: IndexEntry, _ separator: [UInt8], version: UInt64) {
    waiting = nil
    leafMinimum = min(leafMinimum, entry.minimumVersion)
    leafMaximum = max(leafMaximum, entry.maximumVersion)
    let versions = entry.minimumVersion...entry.maximumVersion
    addToLeaf(entry.handle, versions, separator, version: version)
    abridged.add(
      .init(block: .shared(entry.handle), versions: versions, separator: separator, separatorVersion: version),
      block.bytes,
      shortForms: shortForms)
    shortForms.removeAll()
  }

  private func addToLeaf(_ handle: BlockHandle, _ versions: ClosedRange<UInt64>, _ separator: [UInt8], version: UInt64)
  {
    scratch.removeAll()
    scratch.append(handle: handle)
    scratch.append(integer: versions.lowerBound)
    scratch.append(integer: versions.upperBound)
    unsafe separator.withUnsafeBytes { key in
      unsafe scratch.bytes.withUnsafeBytes { unsafe leaf.add(key, version: version, isDelete: false, value: $0) }
    }
  }

  private var leafMinimum = UInt64.max
  private var leafMaximum: UInt64 = 0

  private func finishLeaf() throws(StorageError) { try finishLeaf(lastSeparator: lastKey.array, version: lastVersion) }

  private func finishLeaf(lastSeparator: [UInt8], version: UInt64) throws(StorageError) {
    block.removeAll()
    BloomFilter.build(hashes: keyHashes, bitsPerKey: options.bloomBitsPerKey, into: &block)
    keyHashes.removeAll(keepingCapacity: true)
    isLastKeyInFilter = false
    let filter = try writeAndKeep(mayCompress: false)
    let handle = try writeLeaf()
    let twin = try writeAbridgedLeaf()
    scratch.removeAll()
    scratch.append(handle: handle)
    scratch.append(integer: leafMinimum)
    scratch.append(integer: leafMaximum)
    scratch.append(handle: filter)
    if let twin { scratch.append(handle: twin) }
    leafMinimum = UInt64.max
    leafMaximum = 0
    unsafe lastSeparator.withUnsafeBytes { key in
      unsafe scratch.bytes.withUnsafeBytes { unsafe root.add(key, version: version, isDelete: false, value: $0) }
    }
  }

  private func writeLeaf() throws(StorageError) -> BlockHandle {
    block.removeAll()
    leaf.finish(into: &block)
    return try writeAndKeep(hasHints: true)
  }

  /// With its blocks; nil where the leaf needs none.
  private func writeAbridgedLeaf() throws(StorageError) -> BlockHandle? {
    for child in abridged.finish() {
      let handle: BlockHandle
      switch child.block {
      case .shared(let shared): handle = shared
      case .own(let bytes):
        block.removeAll()
        block.append(bytes)
        handle = try writeAndKeep()
      }
      addToLeaf(handle, child.versions, child.separator, version: child.separatorVersion)
    }
    guard !leaf.isEmpty else { return nil }
    format = TableFormat.version
    return try writeLeaf()
  }

  /// A key at or after every version of `last` and before every version of `next` that is shorter than `last`, or nil.
  static func separator(between last: [UInt8], and next: UnsafeRawBufferPointer) -> [UInt8]? {
    let shared = unsafe last.withUnsafeBytes { last in
      let count = min(last.count, next.count)
      return count == 0 ? 0 : unsafe commonLength(last.baseAddress!, next.baseAddress!, count)
    }
    // One byte more than they share is after `last`, and before `next` if `next` has yet more.
    guard shared + 1 < next.count, shared + 1 < last.count else { return nil }
    return unsafe Array(next[...shared])
  }

  /// Writes `block`, and gives it to the cache.
  private func writeAndKeep(mayCompress: Bool = true, hasHints: Bool = false) throws(StorageError) -> BlockHandle {
    let handle = try writeBlock(mayCompress: mayCompress)
    guard let cache else { return handle }
    let copy = unsafe CachedBlock.allocate(
      table: number, offset: handle.offset, sizeBytes: block.count, hasHints: hasHints, in: cache.memory)
    unsafe block.bytes.withUnsafeBytes { bytes in
      if let start = bytes.baseAddress { unsafe copy.bytes.copyMemory(from: start, byteCount: bytes.count) }
    }
    unsafe cache.insert(copy, isMiss: false)
    unsafe copy.release()
    return handle
  }

  /// Hashes and keys in hexadecimal gain nothing, and take LZ4 as long as text does: after eight such blocks, one in eight is tried.
  private func writeData(isKept: Bool) throws(StorageError) -> BlockHandle {
    let mayCompress = rawBlocks < 8 || rawBlocks.isMultiple(of: 8)
    let handle = try isKept ? writeAndKeep(mayCompress: mayCompress) : writeBlock(mayCompress: mayCompress)
    rawBlocks = Int(handle.sizeBytes) < block.count ? 0 : rawBlocks + 1
    return handle
  }

  /// Appends `block` to the file, compressed where that gains a tenth.
  private func writeBlock(mayCompress: Bool = true) throws(StorageError) -> BlockHandle {
    let start = output.count
    let size = block.count
    var codec = TableFormat.codecRaw
    if mayCompress && options.compresses && size > 64 {
      let room = size - size / 10
      output.append(zeros: room)
      let written = unsafe output.bytes.withUnsafeMutableBytes { all in
        unsafe block.bytes.withUnsafeBytes { source in
          unsafe LZ4Codec.compress(source, into: UnsafeMutableRawBufferPointer(rebasing: all[start..<start + room]))
        }
      }
      output.bytes.removeLast(room - (written ?? 0))
      if written != nil { codec = TableFormat.codecLZ4 }
    }
    if codec == TableFormat.codecRaw { output.append(block.bytes) }
    output.append(codec)
    output.append(integer: UInt32(size))
    let hash = unsafe output.bytes.withUnsafeBytes { unsafe xxh3(UnsafeRawBufferPointer(rebasing: $0[start...])) }
    output.append(integer: hash)
    blockHashes.append(integer: hash)
    let handle = BlockHandle(
      offset: written + UInt64(start), sizeBytes: UInt32(output.count - start), hash: hash)
    if output.count >= options.writeStepSizeBytes { try writeOutput() }
    pace?.makeWay()
    return handle
  }

  private func writeOutput() throws(StorageError) {
    do throws(DiskError) { try steps.append(output.bytes) } catch { throw .disk(error) }
    output.removeAll()
    if output.bytes.capacity > 16 << 20 { output = ByteWriter() }
  }
}
