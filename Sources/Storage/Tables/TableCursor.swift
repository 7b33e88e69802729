package import Encoding
internal import Glibc
internal import Platform

// A cursor keeps three places: an entry of the root (the leaf), one of the leaf (the data block), one of the data block.
// Leaf and data block are pinned by references of the cursor's own, so that it may stand as long as it likes.
//
// Going back within a block decodes again from the restart before: entries know where the next one begins, not the last.

/// A cursor over one table's entries; range deletions are left aside.
///
/// Blocks that hold no version of `minimumVersion ... maximumVersion` are passed over unread: so a snapshot skips what is
/// newer than it, and a search for recent writes what is older. (Single entries are not filtered.)
@safe
package final class TableCursor: @unsafe InternalCursor {
  private let table: Table
  private let cacheUse: CacheUse
  private let abridged: AbridgedReading?
  /// Outside of these, values may be missing (BareBlock.swift); nil: nowhere.
  private let bounds: CursorBounds?
  @exclusivity(unchecked) private var isBare = false
  /// For those who read whole tables, and for those who have begun to read a part of one from the disk.
  private var ahead: ReadAhead?
  /// Data blocks in a row that the cursor went on to and that had to be read.
  @exclusivity(unchecked) private var readInARow = 0
  private static let blocksBeforeReadingAhead = 4
  /// Of the data blocks that it has gone through since it sought, those of a run's earlier tables too.
  @exclusivity(unchecked) var passedSizeBytes = 0
  private let minimumVersion: UInt64
  private let maximumVersion: UInt64

  @exclusivity(unchecked) private var rootIndex = 0
  @exclusivity(unchecked) private var leafIndex = 0
  @exclusivity(unchecked) private var leafPin = BlockPin()
  @exclusivity(unchecked) private var leaf: BlockView
  @exclusivity(unchecked) private var leafOffset: UInt64 = 0
  @exclusivity(unchecked) private var dataPin = BlockPin()
  @exclusivity(unchecked) private var data: BlockView
  @exclusivity(unchecked) private var dataOffset: UInt64 = 0
  /// A key that no key of the data block comes behind: the leaf's, which is pinned.
  @exclusivity(unchecked) private var dataBound = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
  /// The current entry and where it begins.
  @exclusivity(unchecked) private var entry = BlockEntry.damaged
  @exclusivity(unchecked) private var entryOffset = 0
  @exclusivity(unchecked) private var keyBytes: UnsafeMutableRawPointer
  @exclusivity(unchecked) private var keyCapacity = 256
  @exclusivity(unchecked) private var keyCount = 0
  @exclusivity(unchecked) package private(set) var isValid = false
  @exclusivity(unchecked) private var batch: RowBatch?
  /// About where the entries of the next data block lie, if the cursor goes from block to block. Nothing keeps that memory: it is
  /// only asked for ahead of time.
  @exclusivity(unchecked) private var following: UnsafeRawPointer?

  package init(
    _ table: Table, minimumVersion: Version = .zero, maximumVersion: Version = Version(UInt64.max),
    cacheUse: CacheUse = .fill, abridged: AbridgedReading? = nil, bounds: CursorBounds? = nil
  ) {
    self.table = table
    self.bounds = bounds
    self.cacheUse = cacheUse
    self.abridged = abridged
    ahead = cacheUse == .bypass ? ReadAhead() : nil
    self.minimumVersion = minimumVersion.rawValue
    self.maximumVersion = maximumVersion.rawValue
    unsafe leaf = .empty
    unsafe data = .empty
    unsafe keyBytes = .allocate(byteCount: 256, alignment: 16)
  }

  deinit { unsafe keyBytes.deallocate() }

  package var key: UnsafeRawBufferPointer { unsafe UnsafeRawBufferPointer(start: keyBytes, count: keyCount) }
  package var version: Version { unsafe Version(entry.version) }
  package var kind: EntryKind { unsafe entry.isDelete ? .delete : .put }
  package var value: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(start: data.base + entry.valueOffset, count: entry.valueLength)
  }

  // MARK: Moving

  package func seekToFirst() throws(StorageError) {
    unsafe isValid = false
    unsafe rootIndex = -1
    unsafe passedSizeBytes = 0
    unsafe leaf = .empty
    unsafe leafIndex = 0
    try enterNextBlock()
  }

  package func seekToLast() throws(StorageError) {
    unsafe isValid = false
    unsafe rootIndex = unsafe table.root.restartCount
    unsafe leafIndex = 0
    try enterPreviousBlock()
  }

  package func seek(_ key: UnsafeRawBufferPointer, _ version: Version) throws(StorageError) {
    // Searches of one index for keys side by side mostly end in the block at hand. A bare one may be in the range by now.
    if unsafe isValid && !isBare && dataPin.block != nil && compareKeys(key, dataBound) < 0,
      case let before = unsafe data.restartsBefore(key, version.rawValue), before > 0
    {
      return unsafe try seekInBlock(key, version.rawValue, restartsBefore: before)
    }
    unsafe isValid = false
    unsafe rootIndex = unsafe table.root.restartsBefore(key, version.rawValue, tails: table.rootTails)
    guard unsafe rootIndex >= 0 else { throw rootDamage }
    guard unsafe rootIndex < table.root.restartCount else { return }
    guard try loadLeaf() else {
      unsafe leaf = .empty
      unsafe leafIndex = 0
      return try enterNextBlock()
    }
    unsafe leafIndex = unsafe leaf.restartsBefore(key, version.rawValue)
    guard unsafe leafIndex >= 0 else { throw leafDamage }
    guard unsafe leafIndex < leaf.restartCount, try loadData(isNext: false) else { return try enterNextBlock() }
    unsafe try seekInBlock(key, version.rawValue, restartsBefore: data.restartsBefore(key, version.rawValue))
  }

  package func seekBefore(_ key: UnsafeRawBufferPointer) throws(StorageError) {
    unsafe try seek(key, Version(UInt64.max))
    if unsafe isValid { try previous() } else { try seekToLast() }
  }

  @inline(__always)
  package func next() throws(StorageError) {
    if unsafe entry.next < data.entriesEnd {
      try unsafe step(to: entry.next)
    } else {
      try enterNextBlock()
    }
  }

  package func previous() throws(StorageError) {
    guard unsafe entryOffset > 0 else { return try enterPreviousBlock() }
    let end = unsafe entryOffset
    unsafe keyCount = 0
    try step(to: unsafe data.restartOffset(try lastRestart(before: end)))
    while unsafe entry.next < end { try unsafe step(to: entry.next) }
    guard unsafe entry.next == end else { throw dataDamage }
  }

  private func lastRestart(before offset: Int) throws(StorageError) -> Int {
    var low = 0
    var high = unsafe data.restartCount
    while low < high {
      let middle = (low + high) / 2
      if unsafe data.restartOffset(middle) < offset { low = middle + 1 } else { high = middle }
    }
    guard low > 0 else { throw dataDamage }
    return low - 1
  }

  /// Makes any entry of the block the current one.
  private func stand(at offset: Int) throws(StorageError) {
    unsafe keyCount = 0
    try step(to: unsafe data.restartOffset(try lastRestart(before: offset + 1)))
    while unsafe entryOffset < offset { try unsafe step(to: entry.next) }
    guard unsafe entryOffset == offset else { throw dataDamage }
  }

  /// Makes the entry at `offset` the current one; the key so far is the one before it (or of no length, at a restart).
  @inline(__always)
  private func step(to offset: Int) throws(StorageError) { try take(unsafe data.entry(at: offset), at: offset) }

  @inline(__always)
  private func take(_ found: BlockEntry, at offset: Int) throws(StorageError) {
    guard found.next >= 0, unsafe found.shared <= keyCount else { throw dataDamage }
    unsafe keyCount = takeKey(of: found, in: data)
    unsafe entry = found
    unsafe entryOffset = offset
    unsafe isValid = true
  }

  /// Puts an entry's part of its key behind what it shares with the one before. Returns the key's length.
  @inline(__always)
  private func takeKey(of found: BlockEntry, in data: BlockView) -> Int {
    let count = found.shared &+ found.unshared
    if unsafe count &+ 16 > keyCapacity { growKey(to: count, keeping: found.shared) }
    let (source, target) = unsafe (data.base + found.keyOffset, keyBytes + found.shared)
    if found.unshared <= 16, unsafe found.keyOffset &+ 16 <= data.entriesEnd {
      // The same move for every length; the bytes beyond the key are overwritten by the next one.
      unsafe target.storeBytes(of: source.loadUnaligned(as: SIMD2<UInt64>.self), as: SIMD2<UInt64>.self)
    } else {
      var output = unsafe RawWriter(target)
      unsafe output.append(few: UnsafeRawBufferPointer(start: source, count: found.unshared))
    }
    return count
  }

  @inline(never)
  private func growKey(to count: Int, keeping kept: Int) {
    let capacity = unsafe max(count + 16, 2 * keyCapacity)
    let bytes = UnsafeMutableRawPointer.allocate(byteCount: capacity, alignment: 16)
    unsafe bytes.copyMemory(from: keyBytes, byteCount: kept)
    unsafe keyBytes.deallocate()
    unsafe keyBytes = unsafe bytes
    unsafe keyCapacity = capacity
  }

  private func seekInBlock(_ key: UnsafeRawBufferPointer, _ version: UInt64, restartsBefore before: Int)
    throws(StorageError)
  {
    guard before >= 0 else { throw dataDamage }
    unsafe keyCount = 0
    try step(to: before == 0 ? 0 : unsafe data.restartOffset(before - 1))
    while true {
      let order = unsafe compareKeys(self.key, key)
      if unsafe order > 0 || (order == 0 && entry.version <= version) { return }
      guard unsafe entry.next < data.entriesEnd else {
        unsafe isValid = false
        return try enterNextBlock()
      }
      try unsafe step(to: entry.next)
    }
  }

  // MARK: Many at once

  package func giveBlocks(to batch: RowBatch) { unsafe self.batch = batch }

  /// Gives the data block away, which is about to be left.
  func surrenderBlock() {
    unsafe batch.uncounted?.use { unsafe $0.keep(&dataPin) }
  }

  package func collect(
    into batch: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) throws(StorageError) -> Bool {
    let data = unsafe data
    var end = unsafe data.entriesEnd
    // Most blocks lie before the limit as a whole.
    if let limit = unsafe limit, unsafe compareKeys(dataBound, limit) >= 0 {
      end = unsafe data.firstOffset(notBefore: limit)
      guard end >= 0 else { throw dataDamage }
    }
    var (current, offset, count) = unsafe (entry, entryOffset, keyCount)
    var (isDecided, hidden) = (false, 0)
    var rows = unsafe RowBatch.Filler(batch)
    defer { unsafe rows.finish(batch) }
    let following = unsafe following ?? data.base
    while true {
      if !isDecided && current.version <= snapshot.rawValue {
        (isDecided, hidden) = (true, 0)
        if !current.isDelete {
          unsafe rows.add(
            UnsafeRawBufferPointer(start: keyBytes, count: count),
            UnsafeRawBufferPointer(start: data.base + current.valueOffset, count: current.valueLength), to: batch)
        }
      } else {
        hidden &+= 1
      }
      // Bit by bit: asked for at once, a block's lines are more than the processor can wait for while it works.
      unsafe prefetch(address: following + offset)
      unsafe prefetch(address: following + (offset &+ 64))
      guard current.next < end, hidden < collectPatience, unsafe !rows.isFull else { break }
      let found = unsafe data.entry(at: current.next)
      guard found.next >= 0, found.shared <= count else { throw dataDamage }
      // A key's versions fall.
      if unsafe found.version >= current.version || !repeatsKey(found, at: data.base + found.keyOffset, count: count) {
        isDecided = false
        count = unsafe takeKey(of: found, in: data)
      }
      (offset, current) = (current.next, found)
    }
    unsafe (entry, entryOffset, keyCount) = (current, offset, count)
    return isDecided
  }

  /// Whether an entry has the key before it, of `count` bytes. Entries share all that they can, but for restarts.
  @inline(__always)
  private func repeatsKey(_ found: BlockEntry, at source: UnsafeRawPointer, count: Int) -> Bool {
    unsafe found.shared &+ found.unshared == count
      && (found.unshared == 0 || (found.shared == 0 && memcmp(source, keyBytes, count) == 0))
  }

  /// Entries can only be decoded forward: a stretch that ends with the current one is read so, and its rows are turned round.
  /// The stretch's first key stays, for newer entries of it may lie before. Values are copied, all at once: a cursor that then
  /// goes back over many deleted keys would else have the batch keep all their blocks.
  package func collectBackward(
    into batch: RowBatch, most: Int, behind floor: UnsafeRawBufferPointer, at snapshot: Version
  ) throws(StorageError) -> Bool {
    let (origin, end, kept) = unsafe (entryOffset, entry.next, batch.count)
    let intervals = max(1, most / Self.mostInInterval)
    let earliest = unsafe data.restartOffset(max(0, try lastRestart(before: end) + 1 - intervals))
    let atFloor = unsafe data.firstOffset(notBefore: floor)
    guard atFloor >= 0, earliest >= 0 else { throw dataDamage }
    let start = max(earliest, atFloor)
    guard start < origin, let copy = unsafe batch.copy(data.base + start, count: end - start) else { return false }
    try stand(at: start)
    var (stop, isDecided, keys) = (origin, true, 0)
    do throws(StorageError) {
      while unsafe entry.next < end {
        let found = unsafe data.entry(at: entry.next)
        guard found.next >= 0, found.next <= end else { throw dataDamage }
        if unsafe !repeatsKey(found, at: data.base + found.keyOffset, count: keyCount) {
          if keys == 0 { stop = unsafe entryOffset }
          (isDecided, keys) = (false, keys &+ 1)
        }
        guard keys <= most else {
          batch.truncate(to: kept)
          stop = origin
          break
        }
        try unsafe take(found, at: entry.next)
        guard !isDecided, found.version <= snapshot.rawValue else { continue }
        isDecided = true
        guard !found.isDelete else { continue }
        unsafe batch.add(
          key, UnsafeRawBufferPointer(start: copy + (found.valueOffset &- start), count: found.valueLength))
      }
      try stand(at: stop)
    } catch {
      batch.truncate(to: kept)
      throw error
    }
    batch.reverse(from: kept)
    return stop != origin
  }

  /// The entries from one restart to the next in the tables of any release. With more, going back is only slower.
  private static let mostInInterval = 16

  // MARK: Blocks

  /// To the first entry of the next block that may matter; invalid where there is none.
  private func enterNextBlock() throws(StorageError) {
    unsafe isValid = false
    while true {
      unsafe leafIndex += 1
      while unsafe leafIndex >= leaf.restartCount {
        unsafe rootIndex += 1
        guard unsafe rootIndex < table.root.restartCount else { return }
        unsafe leafIndex = 0
        if try !loadLeaf() { unsafe leaf = .empty }
      }
      guard try loadData(isNext: true) else { continue }
      unsafe keyCount = 0
      return try step(to: 0)
    }
  }

  /// To the last entry of the block before that may matter; invalid where there is none.
  private func enterPreviousBlock() throws(StorageError) {
    unsafe isValid = false
    while true {
      unsafe leafIndex -= 1
      while unsafe leafIndex < 0 {
        unsafe rootIndex -= 1
        guard unsafe rootIndex >= 0 else { return }
        guard try loadLeaf() else { continue }
        unsafe leafIndex = unsafe leaf.restartCount - 1
      }
      guard try loadData(isNext: false) else { continue }
      unsafe keyCount = 0
      guard unsafe data.restartCount > 0 else { throw dataDamage }
      try step(to: unsafe data.restartOffset(data.restartCount - 1))
      while unsafe entry.next < data.entriesEnd { try unsafe step(to: entry.next) }
      return
    }
  }

  private func mayMatter(_ child: Table.Child) -> Bool {
    child.minimumVersion <= maximumVersion && child.maximumVersion >= minimumVersion
  }

  /// Loads the leaf of `rootIndex`; false where nothing in it can matter.
  private func loadLeaf() throws(StorageError) -> Bool {
    let child = unsafe try table.child(
      table.root, table.root.entry(at: table.root.restartOffset(rootIndex)), ofRoot: true,
      abridged: abridged?.isOn ?? false)
    guard mayMatter(child) else { return false }
    // Mostly it is the one at hand: a small table has few.
    if unsafe leafOffset == child.handle.offset, unsafe leaf.restartCount > 0 { return true }
    unsafe leaf = .empty
    unsafe leafPin = try table.pinned(child.handle, .leaf, fillsCache: cacheUse == .fill)
    unsafe leaf = try view(leafPin, child.handle, .leaf)
    unsafe leafOffset = child.handle.offset
    return true
  }

  /// Loads the data block of `leafIndex`; false where nothing in it can matter. `isNext`: the cursor goes on.
  private func loadData(isNext: Bool) throws(StorageError) -> Bool {
    let place = unsafe leaf.entry(at: leaf.restartOffset(leafIndex))
    let child = unsafe try table.child(leaf, place, ofRoot: false)
    guard mayMatter(child) else { return false }
    guard place.shared == 0 else { throw leafDamage }
    unsafe dataBound = UnsafeRawBufferPointer(start: leaf.base + place.keyOffset, count: place.unshared)
    surrenderBlock()
    unsafe dataPin = try pinData(child.handle, isNext: isNext)
    unsafe data = try view(dataPin, child.handle, .data)
    unsafe dataOffset = child.handle.offset
    unsafe passedSizeBytes = isNext ? passedSizeBytes &+ data.entriesEnd : 0
    unsafe following = nil
    if isNext {
      unsafe data.prefetch(from: 0, to: 4 << 10)
      if cacheUse != .bypass, unsafe readInARow == 0 { lookAhead() }
    }
    guard unsafe data.restartCount > 0 else { throw dataDamage }
    return true
  }

  /// Asks for the cache's memory that the next two data blocks will take to find.
  private func lookAhead() {
    func offset(_ place: Int) -> UInt64? {
      guard unsafe place < leaf.restartCount else { return nil }
      return unsafe (try? table.child(leaf, leaf.entry(at: leaf.restartOffset(place)), ofRoot: false))?.handle.offset
    }
    if let later = unsafe offset(leafIndex + 2) { unsafe table.index.prefetchBucket(table.number, later) }
    guard let next = unsafe offset(leafIndex + 1), let block = unsafe table.index.prefetchBlock(table.number, next)
    else { return }
    unsafe following = unsafe block + (CachedBlock.headerSizeBytes + BlockView.fixedSizeBytes + 12 * data.restartCount)
  }

  /// The data block, or its bare form where that will do.
  private func pinData(_ handle: BlockHandle, isNext: Bool) throws(StorageError) -> BlockPin {
    unsafe isBare = false
    if cacheUse != .bypass, let cached = table.pinnedFromCache(handle) {
      unsafe readInARow = 0
      return cached
    }
    guard cacheUse != .bypass, let bounds else { return try readData(handle, isNext: isNext) }
    if let bare = table.pinnedBare(handle, outside: bounds) {
      unsafe isBare = true
      return bare
    }
    let read = try readData(handle, isNext: isNext)
    table.keepBare(read, handle)
    return read
  }

  /// From what was read ahead, or by itself.
  private func readData(_ handle: BlockHandle, isNext: Bool) throws(StorageError) -> BlockPin {
    let fillsCache = cacheUse == .fill
    if cacheUse != .bypass {
      unsafe readInARow = isNext ? readInARow + 1 : 0
      guard unsafe readInARow > Self.blocksBeforeReadingAhead else {
        return try table.pinned(handle, .data, fillsCache: fillsCache)
      }
      if ahead == nil { ahead = ReadAhead() }
    }
    guard let ahead, let raw = unsafe ahead.bytes(of: handle, in: table.reader) else {
      return try table.pinned(handle, .data, fillsCache: fillsCache)
    }
    let block = unsafe try table.reader.unpack(raw, handle, BlockKind.data.name)
    if fillsCache { unsafe table.cache.insert(block, scannedAfter: passedSizeBytes) }
    return unsafe BlockPin(owning: block)
  }

  private func view(
    _ pin: borrowing BlockPin, _ handle: BlockHandle, _ kind: BlockKind
  ) throws(StorageError) -> BlockView {
    let block = unsafe pin.block.unsafelyUnwrapped
    guard let view = unsafe BlockView(block.bytes, count: block.pointee.sizeBytes) else {
      throw table.reader.damage(handle.offset, "\(kind.name) (its arrays do not fit)")
    }
    return unsafe view
  }

  /// The cursor stands nowhere after damage.
  private var dataDamage: StorageError {
    unsafe isValid = false
    return unsafe table.reader.damage(dataOffset, "data block (its entries make no sense)")
  }
  private var leafDamage: StorageError {
    unsafe isValid = false
    return unsafe table.reader.damage(leafOffset, "index leaf (its entries make no sense)")
  }
  private var rootDamage: StorageError {
    unsafe isValid = false
    return table.reader.damage(table.footer.root.offset, "root block (its entries make no sense)")
  }
}
