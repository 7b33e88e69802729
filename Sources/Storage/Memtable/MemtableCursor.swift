package import Encoding
internal import Synchronization

/// A position in a memtable that survives concurrent inserts: it copies the leaf that it stands in, and finds the next
/// one by the leaf's fence. An entry that is inserted after the cursor came near may or may not show; one that was there
/// when the cursor was made does.
@safe
package final class MemtableCursor: InternalCursor {
  private let memtable: Memtable
  private let tree: MemtableTree
  /// The newest entries of the current leaf's keys, as they were when it was read.
  private let records: UnsafeMutablePointer<UInt32>
  @exclusivity(unchecked) private var count = 0
  @exclusivity(unchecked) private var index = 0
  @exclusivity(unchecked) private var lowFence: UInt32 = 0
  @exclusivity(unchecked) private var highFence: UInt32 = 0
  @exclusivity(unchecked) private var current: MemtableRecord
  /// Keeps `touchRecords` from being optimised away.
  @exclusivity(unchecked) private var touched: UInt64 = 0

  package init(_ memtable: Memtable) {
    self.memtable = memtable
    unsafe tree = memtable.tree
    unsafe records = .allocate(capacity: NodeLayout.capacity)
    unsafe current = MemtableRecord(UnsafeRawPointer(tree.base))
  }

  deinit { unsafe records.deallocate() }

  @inline(__always) package var isValid: Bool { unsafe index < count }
  @inline(__always) package var key: UnsafeRawBufferPointer { unsafe current.key }
  @inline(__always) package var version: Version { unsafe current.version }
  @inline(__always) package var kind: EntryKind { unsafe current.kind }
  @inline(__always) package var value: UnsafeRawBufferPointer { unsafe current.value }

  @inline(__always)
  private func stand(at place: Int) {
    unsafe index = place
    unsafe current = MemtableRecord(tree.base, records[place])
  }

  @inline(__always)
  private func standOnOldest(at place: Int) {
    stand(at: place)
    unsafe current = unsafe current.oldest(tree.base)
  }

  private func invalidate() {
    unsafe count = 0
    unsafe index = 0
  }

  /// Copies the leaf where `target` belongs (`leftmost`: where what precedes it ends) and returns how many of its keys
  /// come before `target`.
  private func load(_ target: SeekTarget, leftmost: Bool) -> Int {
    while true {
      guard let (leaf, version) = unsafe tree.descend(target, leftmost: leftmost) else { continue }
      let before = unsafe leaf.keys(before: target, orEqual: false, tree.base)
      let count = unsafe leaf.count
      for index in 0..<count { unsafe records[index] = unsafe leaf.record(index) }
      let low = unsafe leaf.lowFence
      let high = unsafe leaf.highFence
      guard unsafe leaf.isUnchanged(version) else { continue }
      unsafe self.count = count
      unsafe lowFence = low
      unsafe highFence = high
      return before
    }
  }

  private func seek(notBefore target: SeekTarget) {
    var before = unsafe load(target, leftmost: false)
    while unsafe before == count {
      guard unsafe highFence != 0 else { return invalidate() }
      before = unsafe load(SeekTarget(MemtableRecord(tree.base, highFence)), leftmost: false)
    }
    stand(at: before)
  }

  private func seek(before target: SeekTarget) {
    var before = unsafe load(target, leftmost: true)
    while before == 0 {
      guard unsafe lowFence != 0 else { return invalidate() }
      before = unsafe load(SeekTarget(MemtableRecord(tree.base, lowFence)), leftmost: true)
    }
    standOnOldest(at: before - 1)
  }

  package func seekToFirst() {
    unsafe seek(notBefore: SeekTarget(UnsafeRawBufferPointer(start: nil, count: 0)))
  }

  package func seekToLast() {
    while true {
      let root = unsafe tree.rootOffset
      var node = unsafe tree.node(root)
      var version = unsafe node.stableVersion()
      guard unsafe tree.rootOffset == root else { continue }
      var isWhole = true
      while unsafe isWhole && node.level > 0 {
        let child = unsafe tree.node(node.child(node.count))
        let childVersion = unsafe child.stableVersion()
        isWhole = unsafe node.isUnchanged(version)
        unsafe node = unsafe child
        version = childVersion
      }
      let count = unsafe node.count
      let last = unsafe count > 0 ? node.record(count - 1) : 0
      guard unsafe isWhole && node.isUnchanged(version) else { continue }
      guard last != 0 else { return invalidate() }
      unsafe seek(notBefore: SeekTarget(MemtableRecord(tree.base, last)))
      return unsafe standOnOldest(at: index)
    }
  }

  package func seek(_ key: UnsafeRawBufferPointer, _ version: Version) {
    unsafe seek(notBefore: SeekTarget(key))
    guard isValid, unsafe current.version > version, unsafe current.hasKey(key) else { return }
    unsafe current = unsafe current.oldest(newerThan: version, tree.base)
    next()
  }

  package func seekBefore(_ key: UnsafeRawBufferPointer) { unsafe seek(before: SeekTarget(key)) }

  @inline(__always)
  package func next() {
    if unsafe current.hasOlder { return unsafe current = MemtableRecord(tree.base, current.older) }
    leaveKey()
  }

  @inline(__always)
  package func leaveKey() {
    if unsafe index &+ 1 < count { return unsafe stand(at: index &+ 1) }
    nextLeaf()
  }

  @inline(__always)
  package func previous() {
    let newest = unsafe MemtableRecord(tree.base, records[index])
    if unsafe newest.address != current.address {
      return unsafe current = newest.oldest(newerThan: current.version, tree.base)
    }
    if unsafe index > 0 { return unsafe standOnOldest(at: index &- 1) }
    previousLeaf()
  }

  /// To the first key of the next leaf.
  func leaveLeaf() {
    guard unsafe highFence != 0 else { return invalidate() }
    unsafe seek(notBefore: SeekTarget(MemtableRecord(tree.base, highFence)))
  }

  private func nextLeaf() {
    leaveLeaf()
    touchRecords()
  }

  private func previousLeaf() {
    guard unsafe lowFence != 0 else { return invalidate() }
    unsafe seek(before: SeekTarget(MemtableRecord(tree.base, lowFence)))
    touchRecords()
  }

  package func collect(
    into batch: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) -> Bool {
    // Where the leaf's last key is before the limit, none needs to be compared with it.
    var end = unsafe count
    if let limit = unsafe limit {
      let start = unsafe index
      if unsafe compareKeys(MemtableRecord(tree.base, records[end &- 1]).key, limit) >= 0 {
        var low = start &+ 1
        while low < end {
          let middle = (low &+ end) >> 1
          if unsafe compareKeys(MemtableRecord(tree.base, records[middle]).key, limit) < 0 {
            low = middle &+ 1
          } else {
            end = middle
          }
        }
      }
    }
    var place = unsafe index
    var record = unsafe current
    while true {
      let shown = unsafe record.newest(atMost: snapshot, tree.base)
      if let shown = unsafe shown, unsafe shown.kind == .put { unsafe batch.add(shown.key, shown.value) }
      guard place &+ 1 < end, !batch.isFull else {
        unsafe index = place
        unsafe current = unsafe shown ?? record.oldest(tree.base)
        return unsafe shown != nil
      }
      place &+= 1
      unsafe record = MemtableRecord(tree.base, records[place])
    }
  }

  package func passDeletions(before limit: UnsafeRawBufferPointer?, at snapshot: Version) -> Int {
    let (start, base) = unsafe (index, tree.base)
    let last = unsafe MemtableRecord(base, records[count &- 1])
    let limit = unsafe limit.flatMap { unsafe compareKeys(last.key, $0) < 0 ? nil : $0 }
    while unsafe index &+ 1 < count {
      guard let next = unsafe MemtableRecord(base, records[index &+ 1]).newest(atMost: snapshot, base),
        unsafe next.kind != .put
      else { break }
      if let limit = unsafe limit, unsafe compareKeys(next.key, limit) >= 0 { break }
      unsafe index &+= 1
      unsafe current = unsafe next
    }
    return unsafe index &- start
  }

  package func collectBackward(
    into batch: RowBatch, most: Int, behind floor: UnsafeRawBufferPointer, at snapshot: Version
  ) -> Bool {
    let start = unsafe index
    var (end, high) = (max(0, start &- most), start)
    // The last place that stays. Where that is not before the floor, none needs to be compared with it.
    if unsafe compareKeys(MemtableRecord(tree.base, records[end]).key, floor) < 0 {
      while end < high {
        let middle = (end &+ high &+ 1) >> 1
        if unsafe compareKeys(MemtableRecord(tree.base, records[middle]).key, floor) <= 0 {
          end = middle
        } else {
          high = middle &- 1
        }
      }
    }
    guard end < start else { return false }
    for place in stride(from: start, to: end, by: -1) {
      let shown = unsafe MemtableRecord(tree.base, records[place]).newest(atMost: snapshot, tree.base)
      if let shown = unsafe shown, unsafe shown.kind == .put { unsafe batch.add(shown.key, shown.value) }
    }
    standOnOldest(at: end)
    return true
  }

  /// Loads the head of every record of the leaf: records lie in the order of their arrival, so each is a cache miss, and
  /// here the processor takes them all at once where a walk would take one after the other. For walks only.
  @inline(__always)
  private func touchRecords() {
    var sum: UInt64 = 0
    for place in unsafe 0..<count { sum ^= unsafe arenaAddress(tree.base, records[place]).load(as: UInt64.self) }
    unsafe touched = sum
  }
}
