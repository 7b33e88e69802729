internal import Encoding
internal import Synchronization

// Intervals at the beginning of ranges, or behind their first keys, that are known to show nothing.
//
// A queue is taken from at its head, and what is deleted there stays in the way of every scan until a compaction drops it: the
// nth job would cost n steps. So a scan that has passed many deletions says how far they reach, and later ones seek there.
// The same holds of scans that run backwards, as over a stack: "behind" and "before" are meant in a gap's direction.
//
// 1. A gap is learnt in two goes. The first scan only has the puts behind its beginning watched. A later one, whose snapshot has
//    all that was applied before the watch began, knows every put: by what it has seen, or by the watch.
// 2. The writer shortens gaps to its puts before those are visible.
// 3. What comes in another way than by puts (staged writes, a checkpoint) ends all gaps.

final class Gaps: Sendable {
  private struct Gap {
    /// Where it begins; backwards a range's upper bound, which is no part of it.
    let start: [UInt8]
    let direction: Direction
    /// From that snapshot on nothing shows before `end`; the newest last. Snapshots a little older than the last scan's are usual.
    var steps: [(from: Version, end: [UInt8])] = []
    var watchedSince: Version
    /// The first key from `start` on that was put since then.
    var firstPut: [UInt8]?
    /// Puts since a scan last asked.
    var idlePuts = 0

    func isBefore(_ a: UnsafeRawBufferPointer, _ b: [UInt8]) -> Bool {
      let order = unsafe Gaps.order(a, b)
      return direction == .forward ? order < 0 : order > 0
    }
  }
  private let gaps = Mutex<[Gap]>([])
  private let isWatching = Atomic(false)
  private let applied: Atomic<UInt64>
  /// A scan asks after so many deletions, and tells after four times as many.
  let patience: Int

  /// Each costs every put two comparisons.
  private static let mostGaps = 16
  private static let mostIdlePuts = 100_000
  private static let mostSteps = 4

  init(applied: Version, patience: Int) {
    self.applied = Atomic(applied.rawValue)
    self.patience = patience
  }

  // MARK: Scans

  /// The key before which nothing shows from `start` on; nil if that is not known.
  func end(from start: UnsafeRawBufferPointer, _ direction: Direction, at snapshot: Version) -> [UInt8]? {
    guard isWatching.load(ordering: .relaxed) else { return nil }
    return gaps.withLock { gaps in
      guard let place = gaps.firstIndex(where: { unsafe $0.direction == direction && Self.order(start, $0.start) == 0 })
      else { return nil }
      gaps[place].idlePuts = 0
      return gaps[place].steps.last { $0.from <= snapshot }?.end
    }
  }

  /// Nothing shows in `snapshot` from `start` on and before `end`.
  func learn(from start: [UInt8], to end: [UInt8], _ direction: Direction, at snapshot: Version) {
    gaps.withLock { gaps in
      // The writer does these two the other way round: it sees the watch, or the watch begins behind its group.
      isWatching.store(true, ordering: .sequentiallyConsistent)
      let now = Version(applied.load(ordering: .sequentiallyConsistent))
      guard let place = gaps.firstIndex(where: { $0.direction == direction && $0.start == start }) else {
        if gaps.count == Self.mostGaps, let idlest = gaps.indices.max(by: { gaps[$0].idlePuts < gaps[$1].idlePuts }) {
          gaps.remove(at: idlest)
        }
        return gaps.append(Gap(start: start, direction: direction, watchedSince: now))
      }
      var gap = gaps[place]
      guard gap.watchedSince <= snapshot, snapshot <= now else { return }
      let safe =
        gap.firstPut.flatMap { put in unsafe put.withUnsafeBytes { unsafe gap.isBefore($0, end) } ? put : nil } ?? end
      gap.steps = gap.steps.suffix(Self.mostSteps - 1) + [(snapshot, safe)]
      (gap.watchedSince, gap.firstPut) = (now, nil)
      gaps[place] = gap
    }
  }

  // MARK: The writer

  /// A group, whose last version is `last`, is inserted and not yet visible.
  func note(_ payload: GroupPayload, through last: Version) throws(DecodingError) {
    applied.store(last.rawValue, ordering: .sequentiallyConsistent)
    guard isWatching.load(ordering: .sequentiallyConsistent) else { return }
    try gaps.withLock { (gaps) throws(DecodingError) in
      var group = unsafe payload
      var puts = 0
      while let (_, batch) = unsafe try group.next() {
        var reader = unsafe try WriteBatchReader(batch)
        while let operation = unsafe try reader.next() {
          guard unsafe operation.kind == .put else { continue }
          puts += 1
          for place in gaps.indices { unsafe Self.shorten(&gaps[place], to: operation.key) }
        }
      }
      for place in gaps.indices { gaps[place].idlePuts += puts }
      gaps.removeAll { $0.idlePuts > Self.mostIdlePuts }
      if gaps.isEmpty { isWatching.store(false, ordering: .sequentiallyConsistent) }
    }
  }

  /// Anything may have come, with versions up to `last`.
  func forget(through last: Version) {
    gaps.withLock { gaps in
      applied.store(last.rawValue, ordering: .sequentiallyConsistent)
      isWatching.store(false, ordering: .sequentiallyConsistent)
      gaps = []
    }
  }

  private static func shorten(_ gap: inout Gap, to key: UnsafeRawBufferPointer) {
    // No step ends behind the first put.
    if let first = gap.firstPut, unsafe !gap.isBefore(key, first) { return }
    guard unsafe (order(key, gap.start) >= 0) == (gap.direction == .forward) else { return }
    let first = unsafe Array(key)
    gap.firstPut = first
    for step in gap.steps.indices where unsafe gap.isBefore(key, gap.steps[step].end) { gap.steps[step].end = first }
  }

  private static func order(_ a: UnsafeRawBufferPointer, _ b: [UInt8]) -> Int {
    unsafe b.withUnsafeBytes { unsafe compareKeys(a, $0) }
  }
}
