internal import Encoding

// What a serializable transaction has staged, for the certifier: noted on the way, so that the commit need not read it again.
//
// 1. Up to the footprint's limit the keys are known, each with its step. The certifier takes a key for one that was locked and
//    written (Certifier.swift, 4), so those of a step that is undone are forgotten. A key that is written again counts once.
// 2. Beyond the limit they go to the footprint as intervals, which may cover more than was written, and so stay.

/// The keys that one serializable transaction has staged.
struct StagedKeys {
  /// Keys that come in order, so close to each other that the footprint would merge them.
  @unsafe
  struct Run {
    private var ends: (first: UnsafeRawBufferPointer, last: UnsafeRawBufferPointer)?

    @inline(__always)
    fileprivate mutating func add(_ key: UnsafeRawBufferPointer, to footprint: inout Footprint) {
      if let last = unsafe ends?.last, unsafe footprint.wouldMerge(last, key) {
        unsafe ends?.last = unsafe key
      } else {
        unsafe end(in: &footprint)
        unsafe ends = unsafe (key, key)
      }
    }

    mutating func end(in footprint: inout Footprint) {
      if let (first, last) = unsafe ends.take() { unsafe footprint.addWritten(from: first, through: last) }
    }
  }

  /// In the order of the steps; nil: there were too many.
  private var known: [(key: [UInt8], isDeletion: Bool, step: UInt64)]? = []
  /// How many were left when repeats were last dropped.
  private var distinctCount = 0

  /// `key` is staged by the step that ends with the operation `step`. It stays valid until `run` is ended.
  @inline(__always)
  mutating func note(
    _ key: UnsafeRawBufferPointer, _ kind: UInt8, through step: UInt64, _ run: inout Run, _ footprint: inout Footprint
  ) {
    guard let count = known?.count else { return unsafe run.add(key, to: &footprint) }
    unsafe known?.append((Array(key), kind == WriteBatch.Kind.delete.rawValue, step))
    if unsafe count - distinctCount >= footprint.limit { unsafe dropRepeats(&footprint) }
  }

  /// Of steps that do the same to a key one after the other the first says all: it is undone last.
  @inline(never)
  private mutating func dropRepeats(_ footprint: inout Footprint) {
    guard var all = known.take() else { return }
    var keyCount = all.count
    // Those of a load ascend, and so do not repeat.
    if !all.indices.dropFirst().allSatisfy({ all[$0 - 1].key.lexicographicallyPrecedes(all[$0].key) }) {
      var last = [[UInt8]: Bool](minimumCapacity: all.count)
      all = all.filter { last.updateValue($0.isDeletion, forKey: $0.key) != $0.isDeletion }
      keyCount = last.count
    }
    distinctCount = all.count
    // Keys that are put and deleted in turn take memory for each turn.
    guard unsafe keyCount > footprint.limit || all.count / 4 > footprint.limit else { return known = all }
    for write in all { unsafe withBytes(write.key) { unsafe footprint.addWritten(from: $0, through: $0) } }
  }

  /// The steps behind an operation are undone.
  mutating func forget(after sequence: UInt64) { known?.removeAll { $0.step > sequence } }

  /// Those that the footprint does not have: each once and in order, and whether it was deleted last.
  var writes: [(key: [UInt8], isDeletion: Bool)] {
    let last = Dictionary((known ?? []).lazy.map { ($0.key, $0.isDeletion) }) { _, later in later }
    return last.map { ($0.key, $0.value) }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
  }
}
