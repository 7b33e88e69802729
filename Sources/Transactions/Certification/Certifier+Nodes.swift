internal import Encoding

// The graph's growth and pruning.
//
// What always holds between two calls (`brokenInvariant`; looked at again and again, see Checks.swift):
//   I1  Every edge leads to a kept node, which counts it (`incoming`). Nobody's edge leads to a reader.
//   I2  Every kept node is in `recent`, `recentReaders` or `preparedNodes`, or old; and what is old is pointed at.
//   I3  `reach` does not fall along an edge, and is older than the version that it belongs to: nobody who must come before a
//       transaction began after it was over. So there is no cycle with an edge of time among the committed.
//   I4  Where no node is kept, no key, interval or byte is.

extension Certifier {
  // MARK: Adding

  /// Takes in the transaction that was certified last; `version` is 0 if it wrote nothing. Its footprint is taken over.
  mutating func commit(
    id: UInt64, session: UInt64, snapshot: UInt64, version: UInt64, footprint: inout Footprint
  ) {
    // A reader's snapshot counts only for those who have an older one.
    if version == 0 { guard let oldest = unsafe active.oldest, oldest < snapshot else { return } }
    let index = unsafe takeNode()
    let node = Int(index)
    unsafe nodes[node].id = id
    unsafe nodes[node].session = session
    unsafe nodes[node].snapshot = snapshot
    unsafe nodes[node].version = version
    unsafe nodes[node].oldestVersion = version
    unsafe nodes[node].reach = unsafe reach
    unsafe nodes[node].reachedFrom = unsafe reachedFrom
    unsafe handDown(from: index)
    unsafe swap(&nodes[node].footprint, &footprint)
    if unsafe isMutated(CertifierMutant.forgetsReadsAtCommit) { unsafe nodes[node].footprint.removeReads() }
    for position in unsafe 0..<outgoing.count {
      unsafe nodes[node].edges.append(outgoing[position])
      unsafe nodes[Int(outgoing[position].to)].incoming += 1
    }
    for position in unsafe 0..<incoming.count {
      let from = unsafe Int(incoming[position].to)
      unsafe nodes[from].edges.append(CertifierEdge(to: index, key: incoming[position].keyBytes))
      unsafe nodes[from].sizeBytes += MemoryLayout<CertifierEdge>.stride
      unsafe sizeBytes += MemoryLayout<CertifierEdge>.stride
    }
    unsafe nodes[node].incoming = unsafe incoming.count
    unsafe link(index)
    switch version {
    case 0: unsafe recentReaders.append(index)
    case unsafe Self.prepared: unsafe preparedNodes.append(index)
    default: unsafe recent.append(index)
    }
    unsafe keptCount += 1
    unsafe account(index)
    if unsafe sizeBytes > sizeLimitBytes { unsafe contract() }
    unsafe check(isCheckDue ? brokenInvariant() : nil)
  }

  /// What the new node leads to, which is what the search has found, is led to by all that lead to it.
  private mutating func handDown(from index: Int32) {
    for place in unsafe 0..<queue.count {
      let step = unsafe queue[place]
      let node = unsafe Int(step.edge.to)
      guard unsafe nodes[node].reach < reach else { continue }
      unsafe nodes[node].reach = unsafe reach
      unsafe nodes[node].reachedFrom = unsafe step.parent < 0 ? index : queue[Int(step.parent)].edge.to
    }
  }

  mutating func takeNode() -> Int32 {
    if let free = unsafe freeNodes.popLast() {
      unsafe nodes[Int(free)].isKept = true
      return free
    }
    unsafe nodes.append(CertifierNode())
    unsafe nodes[nodes.count - 1].isKept = true
    return unsafe Int32(nodes.count - 1)
  }

  /// Counts the node's memory: its footprint, its links, and its edges as of now.
  mutating func account(_ index: Int32) {
    let node = Int(index)
    unsafe nodes[node].sizeBytes =
      unsafe MemoryLayout<CertifierNode>.stride + nodes[node].footprint.sizeBytes + nodes[node].links.count * 96
      + nodes[node].edges.count * MemoryLayout<CertifierEdge>.stride
    unsafe sizeBytes += nodes[node].sizeBytes
  }

  mutating func link(_ index: Int32) {
    let node = Int(index)
    for position in unsafe 0..<nodes[node].footprint.points.count {
      let link = unsafe keys.add(nodes[node].footprint.points[position], node: index, isWriter: false)
      unsafe nodes[node].links.append(link)
    }
    for position in unsafe 0..<nodes[node].footprint.written.count {
      let link = unsafe keys.add(nodes[node].footprint.written[position], node: index, isWriter: true)
      unsafe nodes[node].links.append(link)
    }
    for position in unsafe 0..<nodes[node].footprint.intervals.count {
      unsafe intervalReaders.add(nodes[node].footprint.intervals[position], index)
    }
    if let owner = unsafe Certifier.owner(index, nodes[node].footprint.writtenIntervals) {
      unsafe intervalWriters.append(owner)
    }
  }

  private static func owner(_ node: Int32, _ intervals: borrowing RawList<FootprintInterval>) -> IntervalOwner? {
    guard unsafe !intervals.isEmpty else { return nil }
    let last = unsafe intervals[intervals.count - 1]
    return unsafe IntervalOwner(
      lowest: keyHead(intervals[0].lowerBytes), highest: last.isUnbounded ? .max : keyHead(last.upperBytes), node: node)
  }

  // MARK: Pruning

  /// Lets go of what no future cycle can contain. `oldest` is the oldest snapshot that an open transaction has or a new one
  /// could get.
  mutating func prune(oldest: UInt64) {
    unsafe pruneReaders(oldest: oldest)
    while unsafe recentHead < recent.count {
      let index = unsafe recent[recentHead]
      guard unsafe nodes[Int(index)].version <= oldest else { break }
      unsafe recentHead += 1
      unsafe nodes[Int(index)].isOld = true
      if unsafe nodes[Int(index)].incoming == 0 || isMutated(CertifierMutant.prunesPointedAt) { unsafe drop(index) }
    }
    if unsafe recentHead == recent.count {
      unsafe recent.removeAll(keepingCapacity: true)
      unsafe recentHead = 0
    } else if unsafe recentHead > 256 && recentHead > recent.count / 2 {
      unsafe recent.removeFirst(recentHead)
      unsafe recentHead = 0
    }
  }

  private mutating func pruneReaders(oldest: UInt64) {
    var count = 0
    while unsafe count < recentReaders.count, unsafe nodes[Int(recentReaders[count])].snapshot <= oldest {
      unsafe drop(recentReaders[count])
      count += 1
    }
    if count > 0 { unsafe recentReaders.removeFirst(count) }
  }

  /// Drops a node, and those that only it kept.
  private mutating func drop(_ first: Int32) {
    var pending = [first]
    while let index = pending.popLast() {
      let node = Int(index)
      if unsafe isMutated(CertifierMutant.prunesPointedAt) { unsafe forgetEdges(to: index) }
      for position in unsafe 0..<nodes[node].edges.count {
        let target = unsafe Int(nodes[node].edges[position].to)
        unsafe nodes[target].incoming -= 1
        if unsafe nodes[target].incoming == 0 && nodes[target].isOld { pending.append(Int32(target)) }
      }
      unsafe remove(index)
    }
  }

  /// The log failed after it took this version, for good: it was never visible, and nobody may be held up by it.
  mutating func discard(version: UInt64) {
    guard let place = unsafe recent[recentHead...].firstIndex(where: { unsafe nodes[Int($0)].version == version })
    else { return }
    let index = unsafe recent.remove(at: place)
    unsafe removePointedAt(index)
  }

  /// Drops a node whatever points at it.
  mutating func removePointedAt(_ index: Int32) {
    unsafe forgetEdges(to: index)
    unsafe nodes[Int(index)].incoming = 0
    unsafe drop(index)
  }

  private mutating func forgetEdges(to index: Int32) {
    for node in unsafe nodes.indices where unsafe nodes[node].isKept {
      for position in unsafe (0..<nodes[node].edges.count).reversed()
      where unsafe nodes[node].edges[position].to == index {
        unsafe nodes[node].edges.swapRemove(at: position)
      }
    }
  }

  /// Takes a node out of everything but the edges.
  private mutating func remove(_ index: Int32) {
    let node = Int(index)
    unsafe sizeBytes -= nodes[node].sizeBytes
    unsafe unlink(index)
    // What is small goes with the node to the next transaction that commits, which gives the memory back on its own thread
    // and not under the latch.
    unsafe nodes[node].footprint.recycle(keepsSmall: freeNodes.count < 64)
    unsafe nodes[node].edges.removeAll()
    unsafe nodes[node].isKept = false
    unsafe nodes[node].isOld = false
    unsafe nodes[node].isContracted = false
    unsafe nodes[node].incoming = 0
    if unsafe contracted == index { unsafe contracted = -1 }
    unsafe keptCount -= 1
    unsafe freeNodes.append(index)
  }

  mutating func unlink(_ index: Int32) {
    let node = Int(index)
    for position in unsafe 0..<nodes[node].links.count { unsafe keys.remove(nodes[node].links[position]) }
    unsafe nodes[node].links.removeAll()
    for position in unsafe 0..<nodes[node].footprint.intervals.count {
      unsafe intervalReaders.remove(nodes[node].footprint.intervals[position], index)
    }
    if unsafe !nodes[node].footprint.writtenIntervals.isEmpty { unsafe intervalWriters.removeAll { $0.node == index } }
  }

  // MARK: Checking

  /// Once in so many commits as there are dozens of nodes, so that a look at all of them costs each commit the same.
  private var isCheckDue: Bool { unsafe generation % UInt64(keptCount / 12 + 1) == 0 && isSound }

  /// What of this file's head does not hold; nil if all does. O(nodes and edges).
  func brokenInvariant() -> String? {
    var pointed = unsafe [Int](repeating: 0, count: nodes.count)
    var kept = 0
    for node in unsafe nodes.indices where unsafe nodes[node].isKept {
      kept += 1
      for position in unsafe 0..<nodes[node].edges.count {
        let to = unsafe Int(nodes[node].edges[position].to)
        guard unsafe nodes[to].isKept && nodes[to].version > 0 else { return "I1: an edge leads to no writer" }
        guard unsafe nodes[node].isContracted || nodes[to].reach >= nodes[node].reach else { return "I3: reach falls" }
        pointed[to] += 1
      }
    }
    guard unsafe kept == keptCount else { return "\(kept) nodes are kept, not \(unsafe keptCount)" }
    var old = 0
    for node in unsafe nodes.indices where unsafe nodes[node].isKept {
      guard unsafe nodes[node].incoming == pointed[node] else { return "I1: edges are miscounted" }
      guard unsafe !nodes[node].isOld || pointed[node] > 0 else { return "I2: a node is kept for nothing" }
      if unsafe nodes[node].isOld { old += 1 }
      let (version, reach) = unsafe (nodes[node].version, nodes[node].reach)
      guard unsafe version == 0 || reach < version || nodes[node].isContracted else {
        return "I3: version \(version) comes before a transaction that saw \(reach)"
      }
    }
    let listed = unsafe recent.count - recentHead + recentReaders.count + preparedNodes.count
    guard kept == old + listed else { return "I2: a node is lost" }
    guard unsafe kept > 0 || (keys.isEmpty && intervalReaders.isEmpty && intervalWriters.isEmpty && sizeBytes == 0)
    else { return "I4: something is left of nobody" }
    return nil
  }
}
