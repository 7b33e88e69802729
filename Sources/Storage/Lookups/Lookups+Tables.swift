internal import Encoding
internal import Platform

/// Where the search for one of several keys stands in a table. Its blocks last as long as the section of the cache's epochs.
@unsafe
struct TableSearch {
  let lookup: UnsafeMutablePointer<Lookup>
  let table: Unmanaged<Table>
  /// The key's, where the filter is asked.
  var hash: UInt64?
  var filter: UnsafeMutablePointer<CachedBlock>?
  /// Of the leaf, then of the data block.
  var offset: UInt64
  var block: UnsafeMutablePointer<CachedBlock>?
  var view = unsafe BlockView.empty
  var walk = BlockWalk(offset: 0, limit: 0)
}

/// The searches that are under way in one run.
@unsafe
private struct RunSearch {
  let searches: UnsafeMutablePointer<TableSearch>
  let index: BlockIndex
  let version: UInt64
  let abridged: Bool
  /// A bit for each of the searches that is not over. They are too large to be moved.
  var underWay: UInt64 = 0

  /// From so many keys on it is worth two searches of a root to see whether all have one leaf.
  private static var leastKeysTogether: Int { 8 }

  /// Where a table's root sends a key.
  @unsafe private enum Way {
    case nowhere, unanswered
    case leaf(offset: UInt64, filter: UnsafeMutablePointer<CachedBlock>?)
  }

  /// Lets each take a step. Those for which it returns false are over, with their lookup as the step has left it.
  @inline(__always)
  mutating func each(_ step: (inout TableSearch, Table) -> Bool) {
    var left = unsafe underWay
    while left != 0 {
      let place = left.trailingZeroBitCount
      left &= left &- 1
      if unsafe !searches[place].table.withUncounted({ unsafe step(&searches[place], $0) }) {
        unsafe underWay &= ~(1 &<< place)
      }
    }
  }

  /// Takes up the open keys that the run's tables may have, as far as their roots tell.
  mutating func begin(_ keys: SoughtKeys, in run: TableRun) {
    let first = unsafe run.firstIndex(reaching: keys.least)
    guard first < run.count, unsafe run.begins(first, by: keys.greatest) else { return }
    let isOneTable = unsafe run.firstIndex(reaching: keys.greatest) == first && run.begins(first, by: keys.least)
    let mayBeDeleted =
      unsafe !isOneTable
      || run.reference(first).withUncounted {
        unsafe $0.hasRangeDeletions
          && $0.rangeDeletions.concerns(from: keys.least, through: keys.greatest, at: keys.snapshot)
      }
    var shared: Way?
    if isOneTable, unsafe keys.all.count >= Self.leastKeysTogether {
      unsafe run.reference(first).withUncounted { table in
        let entry = unsafe rootEntry(of: keys.least, in: table)
        if unsafe entry == rootEntry(of: keys.greatest, in: table) { unsafe shared = way(by: entry, in: table) }
      }
    }
    // `Engine.lookUp` begins no search without keys, so they have an address.
    let all = unsafe keys.all.baseAddress.unsafelyUnwrapped
    for place in unsafe keys.all.indices where unsafe all[place].state == .open {
      let key = unsafe all[place].key
      let position = isOneTable ? first : unsafe run.firstIndex(reaching: key)
      guard unsafe isOneTable || position < run.count && run.begins(position, by: key) else { continue }
      unsafe run.reference(position).withUncounted { table in
        if mayBeDeleted, table.hasRangeDeletions,
          unsafe table.rangeDeletions.newestVersion(covering: key, atMost: keys.snapshot) != .zero
        {
          unsafe all[place].state = .unanswered
        } else {
          unsafe begin(all + place, at: place, in: table, shared ?? way(by: rootEntry(of: key, in: table), in: table))
        }
      }
    }
  }

  @inline(__always)
  private func rootEntry(of key: UnsafeRawBufferPointer, in table: Table) -> Int {
    unsafe table.root.restartsBefore(key, version, tails: table.rootTails)
  }

  @inline(__always)
  private func way(by rootEntry: Int, in table: Table) -> Way {
    guard let entry = unsafe table.root.indexEntry(rootEntry) else { return unsafe .nowhere }
    guard let leaf = unsafe try? table.child(table.root, entry, ofRoot: true, abridged: abridged) else {
      return unsafe .unanswered
    }
    guard unsafe leaf.minimumVersion <= version else { return unsafe .nowhere }
    guard table.asksFilter else { return unsafe .leaf(offset: leaf.handle.offset, filter: nil) }
    guard let filter = unsafe index.find(table.number, leaf.filter.offset) else { return unsafe .unanswered }
    return unsafe .leaf(offset: leaf.handle.offset, filter: filter)
  }

  @inline(__always)
  private mutating func begin(_ lookup: UnsafeMutablePointer<Lookup>, at place: Int, in table: Table, _ way: Way) {
    switch unsafe way {
    case .nowhere: break
    case .unanswered: unsafe lookup.pointee.state = .unanswered
    case .leaf(let offset, let filter):
      let search = unsafe searches + place
      unsafe search.initialize(to: TableSearch(lookup: lookup, table: .passUnretained(table), offset: offset))
      unsafe underWay |= 1 &<< place
      guard let filter = unsafe filter else { return }
      let hash = unsafe xxh3(lookup.pointee.key)
      unsafe BloomFilter.prefetch(hash, filter.bytes, count: filter.pointee.sizeBytes)
      unsafe (search.pointee.hash, search.pointee.filter) = unsafe (hash, filter)
    }
  }

  /// The steps: filter and leaf, the leaf's entry, the cache's bucket, the data block's arrays, its entries. 65 bytes are asked
  /// for because that is two lines, over which the head of an entry may lie.
  mutating func finish() {
    let (index, version) = unsafe (index, version)
    unsafe each { search, table in
      if let hash = unsafe search.hash, let filter = unsafe search.filter {
        guard let mayHave = unsafe BloomFilter.mayContain(hash, filter.bytes, count: filter.pointee.sizeBytes) else {
          return unsafe search.giveUp()
        }
        guard mayHave else { return table.miss() }
      }
      guard unsafe search.enterBlock(table, index) else { return false }
      let before = unsafe search.view.restartsBefore(search.lookup.pointee.key, version)
      guard before >= 0 else { return unsafe search.giveUp() }
      guard unsafe before < search.view.restartCount else { return table.miss() }
      unsafe search.walk.offset = search.view.restartOffset(before)
      unsafe search.view.prefetch(from: search.walk.offset, to: search.walk.offset &+ 65)
      return true
    }
    unsafe each { search, table in
      guard let data = unsafe try? table.child(search.view, search.view.entry(at: search.walk.offset), ofRoot: false)
      else { return unsafe search.giveUp() }
      guard data.minimumVersion <= version else { return table.miss() }
      unsafe search.offset = data.handle.offset
      unsafe index.prefetchBucket(table.number, search.offset)
      return true
    }
    unsafe each { search, table in
      unsafe index.prefetchBlock(table.number, search.offset)
      return true
    }
    unsafe each { search, table in
      guard unsafe search.enterBlock(table, index) else { return false }
      guard let walk = unsafe search.view.walk(to: search.lookup.pointee.key, version) else {
        return unsafe search.giveUp()
      }
      unsafe search.walk = walk
      unsafe search.view.prefetch(from: walk.offset, to: walk.offset &+ 65)
      return true
    }
    while unsafe underWay != 0 { unsafe each { search, table in unsafe search.step(table, version) } }
  }
}

extension TableSearch {
  /// False, for a step to return.
  fileprivate func giveUp() -> Bool {
    unsafe lookup.pointee.state = .unanswered
    return false
  }

  /// Takes the block at `offset` from the cache.
  @inline(__always)
  fileprivate mutating func enterBlock(_ table: Table, _ index: BlockIndex) -> Bool {
    guard let block = unsafe index.find(table.number, offset),
      let view = unsafe BlockView(block.bytes, count: block.pointee.sizeBytes)
    else { return unsafe giveUp() }
    unsafe (self.block, self.view) = unsafe (block, view)
    return true
  }

  /// Goes over the entries of the data block that were asked for; false when the search is over.
  @inline(__always)
  fileprivate mutating func step(_ table: Table, _ version: UInt64) -> Bool {
    var walk = unsafe walk
    guard let found = unsafe view.find(lookup.pointee.key, version, &walk, until: walk.offset &+ 64) else {
      unsafe self.walk = walk
      unsafe view.prefetch(from: walk.offset, to: walk.offset &+ 65)
      return true
    }
    switch found.outcome {
    case .absent: return table.miss()
    case .damaged: return unsafe giveUp()
    case .found:
      if let hash = unsafe hash { table.noteFound(hash) }
      unsafe view.prefetch(from: found.valueOffset &+ 64, to: found.valueOffset &+ min(found.valueLength, 256))
      unsafe block?.retain()
      unsafe lookup.pointee.block = unsafe block
      unsafe lookup.pointee.answer(
        UnsafeRawBufferPointer(start: view.base + found.valueOffset, count: found.valueLength),
        isDeleted: found.isDelete)
      return false
    }
  }
}

extension Table {
  /// False, for a step to return.
  fileprivate func miss() -> Bool {
    noteMissing()
    return false
  }
}

extension TableSet {
  /// Answers the open keys.
  func lookUp(_ keys: SoughtKeys, _ searches: UnsafeMutablePointer<TableSearch>, abridged: Bool) {
    guard unsafe keys.snapshot >= readFloor else { return }
    let token = unsafe gate.enter()
    defer { unsafe gate.leave(token) }
    var search = unsafe RunSearch(
      searches: searches, index: cache.index, version: keys.snapshot.rawValue, abridged: abridged)
    for place in 0..<runCount {
      unsafe references[place].withUncounted { unsafe search.begin(keys, in: $0) }
      unsafe search.finish()
      guard unsafe keys.isAnyOpen else { return }
    }
    for place in unsafe keys.all.indices where unsafe keys.all[place].state == .open {
      unsafe keys.all[place].state = .absent
    }
  }
}
