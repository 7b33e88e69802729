internal import Encoding

/// Where the search for one of several keys stands in a memtable: before its leaf.
@unsafe
struct MemtableSearch {
  let place: Int
  let parent: MemtableNode
  let parentVersion: UInt64
  let leaf: MemtableNode
}

extension MemtableTree {
  /// Answers the open keys that it has an entry of; false where none is left, or a range deletion may hide the others.
  func lookUp(_ keys: SoughtKeys, _ searches: UnsafeMutablePointer<MemtableSearch>) -> Bool {
    if unsafe oldestVersion > keys.snapshot { return true }
    if unsafe hasRangeDeletions,
      unsafe rangeDeletions?.concerns(from: keys.least, through: keys.greatest, at: keys.snapshot) == true
    {
      return false
    }
    guard unsafe mayHave(from: keys.least, through: keys.greatest) else { return true }
    func answer(_ place: Int, _ record: MemtableRecord?) {
      if let record = unsafe record { unsafe keys.all[place].answer(record.value, isDeleted: record.kind != .put) }
    }
    var count = 0
    for place in unsafe keys.all.indices where unsafe keys.all[place].state == .open {
      let key = unsafe keys.all[place].key
      guard let (parent, version) = unsafe descend(SeekTarget(key), leftmost: false, to: 1), unsafe parent.level == 1
      else {
        unsafe answer(place, get(key, keys.snapshot))
        continue
      }
      let leaf = unsafe node(parent.child(parent.keys(before: SeekTarget(key), orEqual: true, base)))
      unsafe leaf.prefetch(withFirstLine: true)
      unsafe (searches + count).initialize(
        to: MemtableSearch(place: place, parent: parent, parentVersion: version, leaf: leaf))
      count &+= 1
    }
    for index in 0..<count {
      unsafe searches[index].leaf.prefetchRecord(of: SeekTarget(keys.all[searches[index].place].key), base)
    }
    for index in 0..<count {
      let search = unsafe searches[index]
      let key = unsafe keys.all[search.place].key
      let version = unsafe search.leaf.stableVersion()
      let isItsLeaf = unsafe search.parent.isUnchanged(search.parentVersion)
      if isItsLeaf, let found = unsafe candidate(for: SeekTarget(key), in: search.leaf, version) {
        unsafe answer(search.place, newest(of: key, at: found, keys.snapshot))
      } else {
        unsafe answer(search.place, get(key, keys.snapshot))
      }
    }
    return unsafe keys.isAnyOpen
  }

  private func mayHave(from least: UnsafeRawBufferPointer, through greatest: UnsafeRawBufferPointer) -> Bool {
    guard let (leaf, version) = unsafe descend(SeekTarget(least), leftmost: false) else { return true }
    let index = unsafe leaf.keys(before: SeekTarget(least), orEqual: false, base)
    let next = unsafe index < leaf.count ? leaf.record(index) : leaf.highFence
    guard unsafe leaf.isUnchanged(version) else { return true }
    return unsafe next != 0 && compareKeys(MemtableRecord(base, next).key, greatest) <= 0
  }
}
