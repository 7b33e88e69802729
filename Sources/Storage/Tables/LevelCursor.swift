package import Encoding
internal import Platform

/// A cursor over a run: its tables one after the other, each opened when it is reached; range deletions are left aside.
package final class LevelCursor: InternalCursor {
  package let run: TableRun
  private let minimumVersion: Version
  private let maximumVersion: Version
  private let cacheUse: CacheUse
  private let abridged: AbridgedReading?
  private let bounds: CursorBounds?
  @exclusivity(unchecked) private var position = -1
  @exclusivity(unchecked) private var cursor: TableCursor?
  @exclusivity(unchecked) private var hasEntry = false
  @exclusivity(unchecked) private var batch: RowBatch?

  package init(
    _ run: TableRun, minimumVersion: Version = .zero, maximumVersion: Version = Version(UInt64.max),
    cacheUse: CacheUse = .fill, abridged: AbridgedReading? = nil, bounds: CursorBounds? = nil
  ) {
    self.bounds = bounds
    self.run = run
    self.minimumVersion = minimumVersion
    self.maximumVersion = maximumVersion
    self.cacheUse = cacheUse
    self.abridged = abridged
  }

  /// Steps are taken only from an entry, which is a table's cursor's. That stays until `enter`.
  @inline(__always) private var current: Uncounted<TableCursor> { unsafe cursor.uncounted.unsafelyUnwrapped }

  package var isValid: Bool { unsafe hasEntry }
  package var key: UnsafeRawBufferPointer { unsafe cursor.unsafelyUnwrapped.key }
  package var version: Version { unsafe cursor.unsafelyUnwrapped.version }
  package var kind: EntryKind { unsafe cursor.unsafelyUnwrapped.kind }
  package var value: UnsafeRawBufferPointer { unsafe cursor.unsafelyUnwrapped.value }

  package func seekToFirst() throws(StorageError) {
    unsafe hasEntry = false
    try enter(0)
    guard let cursor = unsafe cursor else { return }
    try cursor.seekToFirst()
    try goOn()
  }

  package func seekToLast() throws(StorageError) {
    unsafe hasEntry = false
    try enter(run.count - 1)
    guard let cursor = unsafe cursor else { return }
    try cursor.seekToLast()
    try goBack()
  }

  package func seek(_ key: UnsafeRawBufferPointer, _ version: Version) throws(StorageError) {
    unsafe hasEntry = false
    try enter(unsafe run.firstIndex(reaching: key))
    unsafe try cursor.uncounted?.use { (cursor) throws(StorageError) in unsafe try cursor.seek(key, version) }
    try goOn()
  }

  package func seekBefore(_ key: UnsafeRawBufferPointer) throws(StorageError) {
    unsafe hasEntry = false
    let reaching = unsafe run.firstIndex(reaching: key)
    try enter(reaching < run.count ? reaching : run.count - 1)
    guard let cursor = unsafe cursor else { return }
    unsafe try cursor.seekBefore(key)
    try goBack()
  }

  @inline(__always)
  package func next() throws(StorageError) {
    unsafe hasEntry = false
    unsafe try current.use { (cursor) throws(StorageError) in try cursor.next() }
    if unsafe cursor.unsafelyUnwrapped.isValid { unsafe hasEntry = true } else { try goOn() }
  }

  @inline(__always)
  package func previous() throws(StorageError) {
    unsafe hasEntry = false
    unsafe try current.use { (cursor) throws(StorageError) in try cursor.previous() }
    if unsafe cursor.unsafelyUnwrapped.isValid { unsafe hasEntry = true } else { try goBack() }
  }

  package func giveBlocks(to batch: RowBatch) {
    unsafe self.batch = batch
    unsafe cursor?.giveBlocks(to: batch)
  }

  package func collect(
    into batch: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) throws(StorageError) -> Bool {
    unsafe hasEntry = false
    let isDecided = unsafe try current.use { (cursor) throws(StorageError) in
      unsafe try cursor.collect(into: batch, before: limit, at: snapshot)
    }
    unsafe hasEntry = true
    return isDecided
  }

  package func collectBackward(
    into batch: RowBatch, most: Int, behind floor: UnsafeRawBufferPointer, at snapshot: Version
  ) throws(StorageError) -> Bool {
    unsafe hasEntry = false
    // Called on an entry, which is a table's cursor's.
    let hasMoved = unsafe try cursor.unsafelyUnwrapped.collectBackward(
      into: batch, most: most, behind: floor, at: snapshot)
    unsafe hasEntry = true
    return hasMoved
  }

  /// Makes table `index` the current one, or none.
  private func enter(_ index: Int) throws(StorageError) {
    guard index >= 0, index < run.count else {
      unsafe cursor?.surrenderBlock()
      unsafe position = -1
      unsafe cursor = nil
      return
    }
    if unsafe index == position && cursor != nil { return }
    unsafe cursor?.surrenderBlock()
    unsafe position = index
    unsafe cursor = TableCursor(
      run.tables[index], minimumVersion: minimumVersion, maximumVersion: maximumVersion, cacheUse: cacheUse,
      abridged: abridged, bounds: bounds)
    if let batch = unsafe batch { unsafe cursor?.giveBlocks(to: batch) }
  }

  /// On to the next table with an entry, where the current one has no more.
  private func goOn() throws(StorageError) {
    while let cursor = unsafe cursor {
      if unsafe cursor.isValid {
        unsafe hasEntry = true
        return
      }
      try unsafe enter(position + 1)
      try unsafe self.cursor?.seekToFirst()
      unsafe self.cursor?.passedSizeBytes += cursor.passedSizeBytes
    }
  }

  private func goBack() throws(StorageError) {
    while let cursor = unsafe cursor {
      if unsafe cursor.isValid {
        unsafe hasEntry = true
        return
      }
      try unsafe enter(position - 1)
      try unsafe self.cursor?.seekToLast()
    }
  }
}
