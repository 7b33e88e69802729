internal import Encoding

/// A stretch of a table of which nothing can be read: the entries behind `after` and through `last`, in internal order.
struct TableGap: Hashable, Sendable {
  struct Place: Hashable, Sendable {
    var key: [UInt8]
    var version: UInt64

    /// Whether it comes before (key, version): keys ascend, the versions of one descend.
    func isBefore(_ key: [UInt8], _ version: UInt64) -> Bool {
      let order = compareKeyArrays(self.key, key)
      return order < 0 || (order == 0 && self.version > version)
    }
  }

  /// Nil: the table's beginning.
  var after: Place?
  var last: Place

  func contains(_ key: [UInt8], _ version: UInt64) -> Bool {
    (after?.isBefore(key, version) ?? true) && !last.isBefore(key, version)
  }
}

/// Reads what can be read of a damaged table, in its order.
///
/// The root is in memory for as long as the table is open, and a leaf or data block may still be in the cache; what cannot be
/// read is told by the separators of its parent. Filters and abridged leaves are not looked at.
struct TableSalvage {
  typealias Entry = (UnsafeRawBufferPointer, Version, EntryKind, UnsafeRawBufferPointer) throws(StorageError) -> Void

  let table: Table

  /// - Throws: what `entry` and `gap` throw; `corruption` where the root itself makes no sense; errors of the disk that are
  ///   none of the medium.
  func run(entry: Entry, gap: (TableGap) throws(StorageError) -> Void) throws(StorageError) {
    var last: TableGap.Place?
    let root = unsafe table.root
    for index in 0..<(unsafe root.restartCount) {
      let found = unsafe root.entry(at: root.restartOffset(index))
      let child = unsafe try table.child(root, found, ofRoot: true)
      let end = unsafe Self.place(found, in: root)
      if let leaf = try read(child.handle, .leaf) {
        unsafe try run(leaf, after: last, entry: entry, gap: gap)
      } else {
        try gap(TableGap(after: last, last: end))
      }
      last = end
    }
  }

  private func run(
    _ leaf: borrowing BlockPin, after start: TableGap.Place?, entry: Entry, gap: (TableGap) throws(StorageError) -> Void
  ) throws(StorageError) {
    var last = start
    guard let view = unsafe Self.view(leaf) else { throw damage }
    for index in 0..<(unsafe view.restartCount) {
      let found = unsafe view.entry(at: view.restartOffset(index))
      let child = unsafe try table.child(view, found, ofRoot: false)
      let end = unsafe Self.place(found, in: view)
      if let data = try read(child.handle, .data) {
        unsafe try run(data, entry)
      } else {
        try gap(TableGap(after: last, last: end))
      }
      last = end
    }
  }

  private func run(_ data: borrowing BlockPin, _ entry: Entry) throws(StorageError) {
    guard let view = unsafe Self.view(data), unsafe try view.forEachEntry(entry) else { throw damage }
  }

  /// The block, or nil where it cannot be read.
  private func read(_ handle: BlockHandle, _ kind: BlockKind) throws(StorageError) -> BlockPin? {
    do throws(StorageError) {
      let pin = try table.pinned(handle, kind, fillsCache: false)
      guard unsafe Self.view(pin) != nil else { return nil }
      return pin
    } catch {
      guard Damage(error) != nil else { throw error }
      return nil
    }
  }

  /// Index blocks have whole keys.
  private static func place(_ entry: BlockEntry, in index: BlockView) -> TableGap.Place {
    let key = unsafe UnsafeRawBufferPointer(start: index.base + entry.keyOffset, count: entry.unshared)
    return TableGap.Place(key: unsafe Array(key), version: entry.version)
  }

  private static func view(_ pin: borrowing BlockPin) -> BlockView? {
    guard let block = unsafe pin.block else { return nil }
    return unsafe BlockView(block.bytes, count: block.pointee.sizeBytes)
  }

  /// A block with the right hash that makes no sense was written so.
  private var damage: StorageError { table.reader.damage(0, "table (a block was written that makes no sense)") }
}
