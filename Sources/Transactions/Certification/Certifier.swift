internal import Encoding
internal import Storage

// The certifier: may this serializable transaction commit? A value without latch, clock or thread; the sequencer owns it.
// Not copyable, because a copy would be made where nobody sees it: of a class's property, to ask it a question.
//
// The graph. Nodes are serializable transactions that are committed or sequenced ("committed" below). An edge says who comes
// first in every serial order that explains what they saw and keeps the order of time:
//
//   read-write   T → W   T read a version (or an absence) that W replaced: W committed after T's snapshot
//   time         U ⇒ T   U's version is in T's snapshot, read or not: U was over when T began
//
// Transactions below serializable are no nodes, as in PostgreSQL: the promise is among serializable ones.
//
// 1. Other edges are not needed. Who read what U wrote, or wrote over it (first updater wins), has U in its snapshot; and who
//    writes over what somebody read that was over before comes after that one in time. So the write-read and write-write
//    edges of the literature are edges of time. A cycle is told by them (Certifier+Telling.swift), not found by them.
// 2. Everything is decided when a transaction T commits, against what committed before it. Reads are private until then:
//    a reader needs to register nothing that writers would have to find in time, because a writer W that is sequenced
//    before T is found by T (W wrote, after T's snapshot, what T read), and one that is sequenced after T finds T (T's
//    reads lie here by then). Both happen under the sequencer's latch. So "sequenced, not yet visible" needs no case of
//    its own: it is committed after T's snapshot.
// 3. A cycle of committed transactions is closed by the commit of its last member T, whose check refuses it. Since there was
//    none before, T need only look for cycles with one edge of time at most (the dots are read-write edges):
//
//      (a) T → … → T      (b) T → … → U ⇒ T      (c) T → … → U ⇒ D → … → T
//
//    For of two that follow each other, U ⇒ D → … → U' ⇒ D', either U is in the snapshot of D', too, and D … U' can be left
//    out; or U' is older than U, and so in D's snapshot: a cycle without T. (Nobody's read leads to a reader; where it
//    stands between two edges of time, it can be left out, too.)
// 4. Edges of time are not stored, but compared. `reach` of a node is the newest snapshot of all that lead to it, its own
//    included. So T, with `reach` from out of in(T) and its own snapshot, closes (b) or (c) exactly if out(T) leads to a
//    version at or below that; and (a) if it leads to a member of in(T).
//      out(T): the first writer after T's snapshot of each key read; later ones come after that one in time.
//      in(T):  who has read a key that T writes, and was not over when T began, nor led to by who was not.
//    Without out(T) there is no cycle and no search.
// 5. Retry is safe: T conflicts only with committed nodes, and a retry's snapshot (once they are visible) contains them.
//    The other choice, aborting somebody else, does not exist: whoever is sequenced cannot be aborted.
// 6. Pruning. Let m be the oldest snapshot that an open serializable transaction has or could get (what is visible now).
//    A new edge to a writer U comes only from a reader whose snapshot is older than U's version; a new edge from U counts
//    only if U was not over. So if U's version is at most m and no node that is kept points at U, U can be in no future
//    cycle, and goes. Nobody points at a reader: it is kept while a transaction with an older snapshot is open, since it
//    may become the D of (c) for that one.
// 7. Memory: Certifier+Contraction.swift. Read-only transactions: Certifier+Snapshots.swift. Prepared ones:
//    Certifier+Prepared.swift.
//
// `brokenInvariant` (Certifier+Nodes.swift) says what always holds between two calls.
//
// References: Adya, Weak Consistency (1999), for the graph; Cahill, Röhm, Fekete, Serializable isolation for snapshot
// databases (2008), and Ports, Grittner (2012) for the dangerous structure, which is our oracle's; Revilak, O'Neil, O'Neil,
// Precisely serializable snapshot isolation (2011), for testing true cycles.

/// A read-write edge.
@unsafe
struct CertifierEdge: BitwiseCopyable {
  var to: Int32
  var keyCount: UInt32
  /// What was read and replaced, as the footprint of one of the two has it; nil where that is known roughly only.
  var key: UnsafeRawPointer?

  init(to: Int32, key: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(start: nil, count: 0)) {
    unsafe self.to = to
    unsafe self.keyCount = UInt32(truncatingIfNeeded: key.count)
    unsafe self.key = key.baseAddress
  }

  var keyBytes: UnsafeRawBufferPointer { unsafe UnsafeRawBufferPointer(start: key, count: Int(keyCount)) }
}

/// A committed serializable transaction.
@unsafe
struct CertifierNode {
  var id: UInt64 = 0
  var session: UInt64 = 0
  /// 0 for a reader.
  var version: UInt64 = 0
  var snapshot: UInt64 = 0
  /// The newest snapshot of all that lead here, its own included.
  var reach: UInt64 = 0
  /// The node that leads here and from which `reach` came; -1: its own.
  var reachedFrom: Int32 = -1
  /// The oldest version that it stands for.
  var oldestVersion: UInt64 = 0
  var footprint = unsafe Footprint()
  var edges = unsafe RawList<CertifierEdge>()
  /// Where the footprint's keys are linked: read points, then written keys.
  var links = unsafe RawList<Int32>()
  /// How many edges of kept nodes lead to it.
  var incoming = 0
  /// No snapshot needs it any more: kept only while it is pointed at.
  var isOld = false
  var isKept = false
  var isContracted = false
  /// What it counts for in the budget.
  var sizeBytes = 0
  // Marks of the current certification, by its generation.
  var inMark: UInt64 = 0
  var outMark: UInt64 = 0
  var visitMark: UInt64 = 0
}

@unsafe
struct Certifier: ~Copyable {
  /// What came of a certification.
  @unsafe
  enum Verdict {
    case pass
    case cycle([CycleStep])
    case undecided
  }

  #if MUTANTS
    let mutant: CertifierMutant
  #endif
  let searchBudget: Int
  let sizeLimitBytes: Int

  var nodes: [CertifierNode] = unsafe []
  var freeNodes: [Int32] = []
  var keys = unsafe CertifierKeys()
  /// Kept writers in the order of versions, those that are old at the front and no longer in it.
  var recent: [Int32] = []
  var recentHead = 0
  /// Kept readers, about in the order of their snapshots.
  var recentReaders: [Int32] = []
  /// Those that are prepared: see Certifier+Prepared.swift.
  var preparedNodes: [Int32] = []
  /// Who read which intervals, and the nodes that wrote intervals.
  var intervalReaders = unsafe IntervalIndex()
  private var readers = unsafe RawList<Int32>()
  var intervalWriters: [IntervalOwner] = []
  var keptCount = 0
  var sizeBytes = 0
  var active = ActiveList()
  /// The node that stands for contracted ones, if any.
  var contracted: Int32 = -1

  // The transaction that was certified last, until the next call.
  var generation: UInt64 = 0
  /// Its edges; `to` of an incoming one is where it comes from.
  var incoming = unsafe RawList<CertifierEdge>()
  var outgoing = unsafe RawList<CertifierEdge>()
  /// Its `reach`, and the node that this came from.
  var reach: UInt64 = 0
  var reachedFrom: Int32 = -1
  /// All that it leads to, by a shortest way.
  var queue = unsafe RawList<SearchStep>()

  struct IntervalOwner {
    var lowest: UInt64
    var highest: UInt64
    var node: Int32
  }

  @unsafe
  struct SearchStep: BitwiseCopyable {
    var edge: CertifierEdge
    /// Where in the queue the edge comes from; -1: from the certified transaction.
    var parent: Int32
  }

  init(_ options: TransactionManagerOptions) {
    #if MUTANTS
      unsafe mutant = options.mutant
    #endif
    unsafe searchBudget = options.cycleSearchBudget
    unsafe sizeLimitBytes = options.certifierSizeBytes
  }

  mutating func free() {
    for index in unsafe nodes.indices {
      unsafe nodes[index].footprint.free()
      unsafe nodes[index].edges.free()
      unsafe nodes[index].links.free()
    }
    unsafe keys.free()
    unsafe intervalReaders.free()
    unsafe readers.free()
    unsafe incoming.free()
    unsafe outgoing.free()
    unsafe queue.free()
  }

  // MARK: Certifying

  /// Whether a transaction that read and wrote `footprint` at `snapshot` may commit now. `commit` is for the same
  /// transaction, before the next call; nothing else changes.
  mutating func certify(_ footprint: borrowing Footprint, snapshot: UInt64, visible: UInt64) -> Verdict {
    unsafe beginCertification(snapshot: snapshot)
    guard unsafe keptCount > 0 else { return unsafe .pass }
    unsafe findReads(footprint, snapshot: snapshot, visible: visible)
    unsafe findWrites(footprint, snapshot: snapshot)
    return unsafe outgoing.isEmpty ? .pass : search(footprint, snapshot)
  }

  /// Forgets the transaction before.
  @inline(__always)
  mutating func beginCertification(snapshot: UInt64) {
    unsafe generation &+= 1
    unsafe incoming.removeAll()
    unsafe outgoing.removeAll()
    unsafe queue.removeAll()
    unsafe reach = snapshot
    unsafe reachedFrom = -1
  }

  @inline(__always)
  private mutating func addOutgoing(_ node: Int32, _ key: UnsafeRawBufferPointer) {
    guard unsafe nodes[Int(node)].outMark != generation else { return }
    unsafe nodes[Int(node)].outMark = unsafe generation
    unsafe outgoing.append(CertifierEdge(to: node, key: key))
  }

  /// A key was read at `snapshot`: the first writer behind it. The edge names the key as the writer has it, whose footprint
  /// is kept as long as the edge.
  private mutating func meetWriters(_ record: Int32, _ snapshot: UInt64, _ visible: UInt64) {
    var link = unsafe keys.firstWriter(record)
    while link >= 0 {
      let node = unsafe keys.node(link)
      if unsafe nodes[Int(node)].version > snapshot {
        if unsafe !isMutated(CertifierMutant.ignoresInvisible) || nodes[Int(node)].version <= visible {
          unsafe addOutgoing(node, keys.key(link))
        }
        return
      }
      link = unsafe keys.next(link)
    }
  }

  private mutating func findReads(_ footprint: borrowing Footprint, snapshot: UInt64, visible: UInt64) {
    for index in unsafe 0..<footprint.points.count {
      let point = unsafe footprint.points[index]
      let record = unsafe keys.find(point.hash)
      if record >= 0 { unsafe meetWriters(record, snapshot, visible) }
      if unsafe !intervalWriters.isEmpty {
        for owner in unsafe intervalWriters { unsafe meetIntervalWriter(owner, point.keyBytes, snapshot) }
      }
    }
    guard unsafe !isMutated(CertifierMutant.ignoresIntervals) else { return }
    for index in unsafe 0..<footprint.intervals.count {
      let interval = unsafe footprint.intervals[index]
      unsafe keys.orderWriters()
      var position = unsafe keys.ordered.lowerBound(interval.lowerBytes, in: keys.records)
      while unsafe !keys.ordered.isEnd(position) {
        let record = unsafe keys.ordered.identifier(at: position)
        guard unsafe interval.reaches(keys.records.key(record)) else { break }
        unsafe meetWriters(Int32(bitPattern: record), snapshot, visible)
        position = unsafe keys.ordered.after(position)
      }
      for owner in unsafe intervalWriters where unsafe nodes[Int(owner.node)].version > snapshot {
        if unsafe Certifier.overlaps(interval, nodes[Int(owner.node)].footprint.writtenIntervals) {
          unsafe addOutgoing(owner.node, interval.lowerBytes)
        }
      }
    }
  }

  private mutating func meetIntervalWriter(_ owner: IntervalOwner, _ key: UnsafeRawBufferPointer, _ snapshot: UInt64) {
    let head = unsafe keyHead(key)
    guard owner.lowest <= head && head <= owner.highest else { return }
    if unsafe nodes[Int(owner.node)].version > snapshot,
      unsafe Certifier.contains(nodes[Int(owner.node)].footprint.writtenIntervals, key)
    {
      unsafe addOutgoing(owner.node, key)
    }
  }

  private mutating func findWrites(_ footprint: borrowing Footprint, snapshot: UInt64) {
    for index in unsafe 0..<footprint.written.count {
      let key = unsafe footprint.written[index]
      let record = unsafe keys.find(key.hash)
      if record >= 0 {
        unsafe check(lostUpdate(record, key, snapshot))
        var link = unsafe keys.firstReader(record)
        while link >= 0 {
          unsafe addReader(keys.node(link), key.keyBytes, snapshot)
          link = unsafe keys.next(link)
        }
      }
      if unsafe !intervalReaders.isEmpty {
        unsafe readers.removeAll()
        unsafe intervalReaders.forEachOwner(of: key.keyBytes) { unsafe readers.append($0) }
        for position in unsafe 0..<readers.count { unsafe addReader(readers[position], key.keyBytes, snapshot) }
      }
    }
    if unsafe !footprint.writtenIntervals.isEmpty {
      unsafe findWrites(in: footprint.writtenIntervals, snapshot: snapshot)
    }
  }

  /// What would make a write-write edge more than one of time (1): the key's last writer is not in the snapshot. Nil if it is.
  private func lostUpdate(_ record: Int32, _ key: FootprintKey, _ snapshot: UInt64) -> String? {
    let last = unsafe keys.lastWriter(record)
    guard last >= 0, unsafe compareKeys(keys.key(last), key.keyBytes) == 0 else { return nil }
    let version = unsafe nodes[Int(keys.node(last))].version
    return version <= snapshot ? nil : "a key that version \(version) changed is written over at snapshot \(snapshot)"
  }

  /// A key was read, or passed over, by `node`, and is written now.
  @inline(__always)
  private mutating func addReader(_ node: Int32, _ key: UnsafeRawBufferPointer, _ snapshot: UInt64) {
    let (version, newest) = unsafe (nodes[Int(node)].version, nodes[Int(node)].reach)
    // Else it was over when the transaction began, and so was all that leads to it.
    guard version > snapshot || newest > snapshot, unsafe nodes[Int(node)].inMark != generation else { return }
    unsafe nodes[Int(node)].inMark = unsafe generation
    unsafe incoming.append(CertifierEdge(to: node, key: key))
    guard unsafe newest > reach else { return }
    unsafe reach = newest
    unsafe reachedFrom = node
  }

  /// Intervals were deleted, or stand for very many keys: rare, and looks at every node, once. A load has a thousand of them, and
  /// all who have committed in its minutes are kept.
  private mutating func findWrites(in intervals: RawList<FootprintInterval>, snapshot: UInt64) {
    for index in unsafe nodes.indices where unsafe nodes[index].isKept {
      guard let key = unsafe Certifier.key(of: intervals, readIn: nodes[index].footprint) else { continue }
      unsafe addReader(Int32(index), key, snapshot)
    }
  }

  /// A key of the footprint's lasts as long as the edge, which is the reader's.
  private static func key(
    of intervals: RawList<FootprintInterval>, readIn footprint: borrowing Footprint
  ) -> UnsafeRawBufferPointer? {
    for index in unsafe 0..<footprint.points.count {
      let key = unsafe footprint.points[index].keyBytes
      if unsafe contains(intervals, key) { return unsafe key }
    }
    for index in unsafe 0..<footprint.intervals.count {
      let read = unsafe footprint.intervals[index]
      if unsafe overlaps(read, intervals) {
        let start = unsafe intervals[Footprint.firstReaching(read.lowerBytes, intervals)].lowerBytes
        return unsafe compareKeys(start, read.lowerBytes) < 0 ? read.lowerBytes : start
      }
    }
    return nil
  }

  /// Whether sorted, disjoint intervals contain `key`.
  @inline(__always)
  static func contains(_ intervals: RawList<FootprintInterval>, _ key: UnsafeRawBufferPointer) -> Bool {
    let index = unsafe Footprint.firstReaching(key, intervals)
    return unsafe index < intervals.count && compareKeys(intervals.pointer(index).pointee.lowerBytes, key) <= 0
  }

  /// Whether one of sorted, disjoint intervals shares a key with `interval`.
  private static func overlaps(_ interval: FootprintInterval, _ others: RawList<FootprintInterval>) -> Bool {
    let index = unsafe Footprint.firstReaching(interval.lowerBytes, others)
    return unsafe index < others.count && interval.reaches(others.pointer(index).pointee.lowerBytes)
  }

  // MARK: Searching

  /// Whether `outgoing` leads to a node of `incoming`, or to one that comes before the transaction in time, or before one
  /// that leads to it: breadth first, so that the cycle told is a short one.
  private mutating func search(_ footprint: borrowing Footprint, _ snapshot: UInt64) -> Verdict {
    let latest = unsafe isMutated(CertifierMutant.ignoresTime) ? 0 : reach
    for index in unsafe 0..<outgoing.count { unsafe visit(outgoing[index], from: -1) }
    var next = 0
    while unsafe next < queue.count {
      let node = unsafe Int(queue[next].edge.to)
      if unsafe nodes[node].inMark == generation || nodes[node].oldestVersion <= latest {
        return unsafe .cycle(cycle(through: next, footprint, snapshot))
      }
      if unsafe next >= searchBudget { return unsafe .undecided }
      if unsafe !isMutated(CertifierMutant.searchesOneStep) {
        for index in unsafe 0..<nodes[node].edges.count { unsafe visit(nodes[node].edges[index], from: next) }
      }
      next += 1
    }
    return unsafe .pass
  }

  @inline(__always)
  private mutating func visit(_ edge: CertifierEdge, from place: Int) {
    guard unsafe nodes[Int(edge.to)].visitMark != generation else { return }
    unsafe nodes[Int(edge.to)].visitMark = unsafe generation
    unsafe queue.append(SearchStep(edge: edge, parent: Int32(place)))
  }
}
