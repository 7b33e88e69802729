internal import Platform
internal import Synchronization

// Memory for memtables that the system has already backed.
//
// Memory that was never written has no page behind it. Whoever touches it first waits until the system has found one and
// zeroed it: 0.2 ms for a large page (2 MiB) where one is at hand, 5 to 50 ms in a virtual machine whose host has to find it
// first. In a memtable that is a commit, and all that are in its group. Therefore
//
// 1. a memtable's memory goes to the next memtable when its last reader has left, as it is: who takes it zeroes what must be
//    zero (`Memtable`);
// 2. what is new is touched by a thread of its own, ahead of the writer (`Engine.keepMemoryReady`, `PageChoice`), and for a large
//    batch by whoever is about to commit it (`Engine.prepareMemory`);
// 3. what nobody needs goes back to the system: more than two pieces at once, and those that lie here while nobody writes
//    (docs/performance.md).

/// A mapping that belongs to one arena, or lies in a reserve.
///
/// `@unchecked Sendable`: only an address; its users say how they share what it holds.
@safe
struct ArenaMemory: @unchecked Sendable {
  let base: UnsafeMutableRawPointer
  let capacityBytes: Int
  /// So many of the first bytes have memory behind them.
  var backedBytes = 0
  /// Of these, so many have small pages (PageChoice.swift).
  var smallPagedBytes = 0

  /// Reserves zeroed address space.
  init(mapping capacityBytes: Int) {
    unsafe base = LargeMemory.reserve(capacityBytes)
    self.capacityBytes = capacityBytes
  }

  func unmap() { unsafe LargeMemory.release(base, capacityBytes) }
}

/// What memtables gave back, for the next ones. Any thread.
package final class ArenaReserve: Sendable {
  private struct State {
    var spares: [ArenaMemory] = []
    /// How often something was taken.
    var taken = 0
    var isClosed = false

    /// The spare of that size of which most is backed; of equals the last given back, which the processors' caches know best.
    func best(_ capacityBytes: Int) -> Int? {
      spares.indices.filter { spares[$0].capacityBytes == capacityBytes }
        .max { (spares[$0].backedBytes, $0) < (spares[$1].backedBytes, $1) }
    }
  }

  private let state = Mutex(State())
  /// A writer that is faster than the flush has two waiting, and one that is being written.
  private static let limit = 2

  package init() {}

  deinit { trim() }

  /// Memory of that size; what is in it is anybody's.
  func take(_ capacityBytes: Int) -> ArenaMemory {
    let found: ArenaMemory? = state.withLock { state in
      state.taken += 1
      return state.best(capacityBytes).map { state.spares.remove(at: $0) }
    }
    return found ?? ArenaMemory(mapping: capacityBytes)
  }

  /// Takes it back. Where enough is here, the piece of which least is backed goes to the system.
  func give(_ memory: ArenaMemory) {
    let surplus = state.withLock { state -> ArenaMemory? in
      guard !state.isClosed else { return memory }
      state.spares.append(memory)
      guard state.spares.count > Self.limit else { return nil }
      let least = state.spares.indices.min { state.spares[$0].backedBytes < state.spares[$1].backedBytes }
      return least.map { state.spares.remove(at: $0) }
    }
    surplus?.unmap()
  }

  /// Sees to it that there is a piece of that size of which the first bytes are backed.
  func prepare(_ capacityBytes: Int, backing count: Int) {
    let count = min(count, capacityBytes)
    let (isThere, spare) = state.withLock { state -> (Bool, ArenaMemory?) in
      guard let index = state.best(capacityBytes) else { return (false, nil) }
      return state.spares[index].backedBytes >= count ? (true, nil) : (false, state.spares.remove(at: index))
    }
    guard !isThere else { return }
    var memory = spare ?? ArenaMemory(mapping: capacityBytes)
    // Page by page, because during such a call nobody in the process can map or unmap anything.
    for start in stride(from: 0, to: count, by: LargeMemory.largePageSizeBytes) {
      let size = min(LargeMemory.largePageSizeBytes, capacityBytes - start)
      guard unsafe LargeMemory.back(memory.base + start, size) > 0 else { break }
      memory.backedBytes = max(memory.backedBytes, start + size)
    }
    give(memory)
  }

  /// How often something was taken from here: while that stays the same, nobody needs what is here.
  package var takenCount: Int { state.withLock { $0.taken } }

  /// The bytes of the pieces that are here, backed or not.
  package var sizeBytes: Int { state.withLock { $0.spares.reduce(0) { $0 + $1.capacityBytes } } }

  /// How much the next memtable finds backed, at most.
  var backedSizeBytes: Int { state.withLock { $0.spares.map(\.backedBytes).max() ?? 0 } }

  /// Gives everything back to the system.
  package func trim() {
    let spares = state.withLock { state in
      defer { state.spares = [] }
      return state.spares
    }
    for memory in spares { memory.unmap() }
  }

  /// The same, and keeps nothing any more.
  package func close() {
    state.withLock { $0.isClosed = true }
    trim()
  }
}
