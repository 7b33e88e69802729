package import Encoding
internal import Platform

// Several keys, searched for together. A search waits for memory at each step: a node, a bucket of the cache, a block's arrays,
// entry after entry. Here all keys take one step in turn, and each asks for the memory of its next, so they wait side by side.
//
// 1. Only what is in memory is looked at: who may never want an answer does not wait for the disk, and meets no error.
// 2. Whatever is out of the ordinary (a block that is not cached, damage, a range deletion, what is staged) leaves a key
//    unanswered, for `Engine.get`.
// 3. What a snapshot shows never changes, so an answer is right for as long as it is asked for in the same one.

/// One key, and how far its search has come.
@unsafe
struct Lookup {
  enum State: UInt8 {
    /// The next source is to be asked.
    case open
    case unanswered, absent, found
  }

  let key: UnsafeRawBufferPointer
  var state = State.open
  var value = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
  /// Once the key is found, a reference that keeps its value.
  var block: UnsafeMutablePointer<CachedBlock>?

  mutating func answer(_ value: UnsafeRawBufferPointer, isDeleted: Bool) {
    unsafe (self.value, state) = unsafe (value, isDeleted ? .absent : .found)
  }
}

/// Keys and what `Engine.lookUp` found of them. One thread at a time.
@safe
package final class Lookups {
  /// A processor waits for about so many lines of memory at once.
  package static var mostKeys: Int { 16 }

  @safe @exclusivity(unchecked) package private(set) var count = 0
  /// The one that the answers are of.
  @safe @exclusivity(unchecked) fileprivate var snapshot = Version.zero
  /// Keeps the memtables.
  @safe @exclusivity(unchecked) fileprivate var pin = ReadPin()
  fileprivate let all = UnsafeMutablePointer<Lookup>.allocate(capacity: Lookups.mostKeys)
  /// Room for the searches in one source.
  fileprivate let inMemtable = UnsafeMutablePointer<MemtableSearch>.allocate(capacity: Lookups.mostKeys)
  fileprivate let inTable = UnsafeMutablePointer<TableSearch>.allocate(capacity: Lookups.mostKeys)

  package init() {}

  deinit {
    removeAll()
    unsafe all.deallocate()
    unsafe inMemtable.deallocate()
    unsafe inTable.deallocate()
  }

  /// Adds a key, whose bytes must last as long as it is searched or asked for.
  package func add(_ key: UnsafeRawBufferPointer) {
    precondition(count < Self.mostKeys)
    unsafe (all + count).initialize(to: Lookup(key: key))
    count &+= 1
  }

  package func key(_ place: Int) -> UnsafeRawBufferPointer {
    precondition(place >= 0 && place < count)
    return unsafe all[place].key
  }

  /// Whether `value` knows what `Engine.get` would return.
  package func hasAnswer(_ place: Int, at snapshot: Version) -> Bool {
    precondition(place >= 0 && place < count)
    return unsafe snapshot == self.snapshot && (all[place].state == .found || all[place].state == .absent)
  }

  /// Of a key that has an answer; valid until `removeAll`.
  package func value(_ place: Int) -> UnsafeRawBufferPointer? {
    precondition(place >= 0 && place < count)
    return unsafe all[place].state == .found ? all[place].value : nil
  }

  package func removeAll() {
    for place in 0..<count { unsafe all[place].block?.release() }
    count = 0
  }

  /// Lets go of memtables and tables, too.
  package func reset() {
    removeAll()
    pin.reset()
  }
}

/// The keys of one search in all sources.
@unsafe
struct SoughtKeys {
  let all: UnsafeMutableBufferPointer<Lookup>
  let snapshot: Version
  /// By these most sources are passed over for all keys at once.
  private(set) var least: UnsafeRawBufferPointer
  private(set) var greatest: UnsafeRawBufferPointer

  fileprivate init(_ all: UnsafeMutableBufferPointer<Lookup>, at snapshot: Version) {
    unsafe (self.all, self.snapshot, least, greatest) = unsafe (all, snapshot, all[0].key, all[0].key)
    for place in 1..<all.count {
      let key = unsafe all[place].key
      if unsafe compareKeys(key, greatest) > 0 {
        unsafe greatest = unsafe key
      } else if unsafe compareKeys(key, least) < 0 {
        unsafe least = unsafe key
      }
    }
  }

  var isAnyOpen: Bool { unsafe all.contains { unsafe $0.state == .open } }
}

extension Engine {
  /// Searches for all keys in `snapshot`, once after they were added.
  package func lookUp(_ lookups: Lookups, at snapshot: Version, abridged: Bool = false) {
    lookups.pin.refresh(states)
    lookups.snapshot = snapshot
    guard lookups.count > 0, !lookups.pin.hasStaged, let tables = unsafe lookups.pin.tables else { return }
    let keys = unsafe SoughtKeys(UnsafeMutableBufferPointer(start: lookups.all, count: lookups.count), at: snapshot)
    guard unsafe !keys.least.isEmpty else { return }
    for index in unsafe 0..<lookups.pin.trees.count {
      guard unsafe lookups.pin.trees[index].lookUp(keys, lookups.inMemtable) else { return }
    }
    unsafe tables.withUncounted { unsafe $0.lookUp(keys, lookups.inTable, abridged: abridged) }
  }
}
