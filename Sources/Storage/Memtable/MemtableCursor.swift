package import Encoding
internal import Synchronization

/// A position in a memtable that survives concurrent inserts: it copies the leaf that it stands in, and finds the one
/// before by its fence. An entry that is inserted after the cursor came near may or may not show; one that was there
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
  @exclusivity(unchecked) private var neighbour: UInt32 = 0
  @exclusivity(unchecked) private var deleted = DeletedKeys()
  /// Deleted keys were passed unseen, and the next leaf's probably will be.
  @exclusivity(unchecked) private var isPassing = false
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
      if unsafe copy(leaf, version) { return before }
    }
  }

  /// False where the writer has changed it since `version`.
  @inline(__always)
  private func copy(_ leaf: MemtableNode, _ version: UInt64) -> Bool {
    let count = unsafe leaf.count
    unsafe (self.count, deleted, lowFence, neighbour) = unsafe (count, leaf.deleted, leaf.lowFence, leaf.neighbour)
    for index in 0..<count { unsafe records[index] = unsafe leaf.record(index) }
    return unsafe leaf.isUnchanged(version)
  }

  private func seek(notBefore target: SeekTarget) {
    let before = unsafe load(target, leftmost: false)
    if unsafe before < count { stand(at: before) } else { leaveLeaf() }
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
    guard unsafe neighbour != 0 else { return invalidate() }
    let leaf = unsafe tree.node(neighbour)
    while unsafe !copy(leaf, leaf.stableVersion()) {}
    stand(at: 0)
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

  /// The first place behind the current one whose key is not before `limit`, or the leaf's end.
  @inline(__always)
  private func end(before limit: UnsafeRawBufferPointer?) -> Int {
    var (low, end) = unsafe (index &+ 1, count)
    guard let limit = unsafe limit, unsafe !isBefore(records[end &- 1], limit) else { return end }
    while low < end {
      let middle = (low &+ end) >> 1
      if unsafe isBefore(records[middle], limit) { low = middle &+ 1 } else { end = middle }
    }
    return end
  }

  @inline(__always)
  private func isBefore(_ record: UInt32, _ limit: UnsafeRawBufferPointer) -> Bool {
    unsafe compareKeys(MemtableRecord(tree.base, record).key, limit) < 0
  }

  package func collect(
    into batch: RowBatch, before limit: UnsafeRawBufferPointer?, at snapshot: Version
  ) -> Bool {
    let end = unsafe end(before: limit)
    var place = unsafe index
    var record = unsafe current
    var rows = unsafe RowBatch.Filler(batch)
    defer { unsafe rows.finish(batch) }
    while true {
      let shown = unsafe record.newest(atMost: snapshot, tree.base)
      if let shown = unsafe shown, unsafe shown.kind == .put { unsafe rows.add(shown.key, shown.value, to: batch) }
      guard place &+ 1 < end, unsafe !rows.isFull else {
        unsafe index = place
        unsafe current = unsafe shown ?? record.oldest(tree.base)
        return unsafe shown != nil
      }
      place &+= 1
      if unsafe deleted.contains(place) {
        place = min(end &- 1, unsafe place &+ deleted.run(from: place, at: snapshot))
      }
      unsafe record = MemtableRecord(tree.base, records[place])
    }
  }

  package func passDeletions(before limit: UnsafeRawBufferPointer?, at snapshot: Version) -> Int {
    let start = unsafe index
    guard unsafe start &+ 1 < count && deleted.contains(start &+ 1) else { return 0 }
    if let limit = unsafe limit, unsafe !isBefore(records[start &+ 1], limit) { return 0 }
    let end = unsafe end(before: limit)
    var place = min(end &- 1, unsafe start &+ deleted.run(from: start &+ 1, at: snapshot))
    while place &+ 1 < end, unsafe deletion(of: records[place &+ 1], at: snapshot) != nil { place &+= 1 }
    let further = unsafe place &+ 1 == count ? deletedLeaves(before: limit, at: snapshot) : nil
    // Under a snapshot that is ahead of the writer the key may have come back since its bit was read.
    guard place > start, let last = unsafe deletion(of: further?.last ?? records[place], at: snapshot) else { return 0 }
    if further == nil { unsafe index = place } else { unsafe seek(notBefore: SeekTarget(last)) }
    unsafe (current, isPassing) = unsafe (last, true)
    return place &- start &+ (further?.count ?? 0)
  }

  /// What decides the record's key in `snapshot`, if that is a deletion.
  @inline(__always)
  private func deletion(of record: UInt32, at snapshot: Version) -> MemtableRecord? {
    let shown = unsafe MemtableRecord(tree.base, record).newest(atMost: snapshot, tree.base)
    return unsafe shown?.kind == .delete ? shown : nil
  }

  /// The keys of the next leaves, as far as all of a leaf are deleted and before `limit`: their number, and the last.
  private func deletedLeaves(before limit: UnsafeRawBufferPointer?, at snapshot: Version) -> (count: Int, last: UInt32)?
  {
    var (next, found): (UInt32, (count: Int, last: UInt32)?) = (unsafe neighbour, nil)
    // Beyond that it is quicker to ask for a gap.
    for _ in 0..<32 where next != 0 {
      let leaf = unsafe tree.node(next)
      let version = unsafe leaf.stableVersion()
      let count = unsafe leaf.count
      guard unsafe leaf.deleted.run(from: 0, at: snapshot) == count else { break }
      let last = unsafe leaf.record(count &- 1)
      next = unsafe leaf.neighbour
      guard unsafe leaf.isUnchanged(version) else { break }
      if let limit = unsafe limit, unsafe !isBefore(last, limit) { break }
      found = ((found?.count ?? 0) &+ count, last)
    }
    return found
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
    let unseen = unsafe isPassing ? deleted : DeletedKeys()
    for place in unsafe 0..<count where !unseen.contains(place) {
      sum ^= unsafe arenaAddress(tree.base, records[place]).load(as: UInt64.self)
    }
    unsafe (touched, isPassing) = unsafe (sum, isPassing && deleted.bits != 0)
  }
}
