internal import Encoding
internal import Storage

// The cycle that fails a transaction, as it is told: from the transaction (-1) and back, edge by edge.
//
// An edge of time is told by the dependency that it stands for, where there is one: what was read, or written over, as the
// earlier one had left it. It is looked for here alone, since it decides nothing.

/// `from` comes before `to`.
@unsafe
struct CycleStep {
  var from: Int
  var to: Int
  var kind: Dependency.Kind
  var key: UnsafeRawBufferPointer
}

extension Certifier {
  /// The cycle that a search has found at `place` of the queue.
  func cycle(through place: Int, _ footprint: borrowing Footprint, _ snapshot: UInt64) -> [CycleStep] {
    var steps = unsafe way(to: place)
    let last = unsafe Int(queue[place].edge.to)
    if unsafe nodes[last].inMark == generation {
      unsafe steps.append(edge(of: last))
    } else if unsafe nodes[last].oldestVersion <= snapshot {
      unsafe steps.append(time(from: last, to: -1, footprint, snapshot))
    } else {
      // The newest of those that lead to the transaction began after `last` was over.
      let back = unsafe wayBack()
      let first = unsafe back.first.map { unsafe $0.from } ?? -1
      if first >= 0 {
        unsafe steps.append(time(from: last, to: first, nodes[first].footprint, nodes[first].snapshot))
      }
      unsafe steps += back
    }
    return unsafe steps
  }

  /// From the transaction to a place of the queue.
  private func way(to place: Int) -> [CycleStep] {
    var steps: [CycleStep] = unsafe []
    var current = place
    while current >= 0 {
      let step = unsafe queue[current]
      let from = unsafe step.parent >= 0 ? Int(queue[Int(step.parent)].edge.to) : -1
      unsafe steps.append(CycleStep(from: from, to: Int(step.edge.to), kind: .readWrite, key: step.edge.keyBytes))
      current = unsafe Int(step.parent)
    }
    return unsafe steps.reversed()
  }

  /// From the node whose snapshot is `reach` to the transaction.
  private func wayBack() -> [CycleStep] {
    var steps: [CycleStep] = unsafe []
    guard unsafe reachedFrom >= 0 else { return unsafe steps }
    var node = unsafe Int(reachedFrom)
    unsafe steps.append(edge(of: node))
    while unsafe nodes[node].reachedFrom >= 0 {
      let before = unsafe Int(nodes[node].reachedFrom)
      // Of what was contracted the beginning of the way is not known.
      guard let edge = unsafe edge(from: before, to: node), unsafe steps.count <= keptCount else { break }
      unsafe steps.append(CycleStep(from: before, to: node, kind: .readWrite, key: edge.keyBytes))
      node = before
    }
    return unsafe steps.reversed()
  }

  /// The edge from a member of `incoming` to the transaction.
  private func edge(of node: Int) -> CycleStep {
    var key = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
    for index in unsafe 0..<incoming.count where unsafe Int(incoming[index].to) == node {
      unsafe key = unsafe incoming[index].keyBytes
    }
    return unsafe CycleStep(from: node, to: -1, kind: .readWrite, key: key)
  }

  private func edge(from: Int, to: Int) -> CertifierEdge? {
    for index in unsafe 0..<nodes[from].edges.count where unsafe Int(nodes[from].edges[index].to) == to {
      return unsafe nodes[from].edges[index]
    }
    return nil
  }

  // MARK: Edges of time

  /// `from` was over when `to` began, which has read and written `footprint`: by what they have in common, if anything.
  private func time(from: Int, to: Int, _ footprint: borrowing Footprint, _ snapshot: UInt64) -> CycleStep {
    if let key = unsafe keyLeft(by: from, readBy: footprint, snapshot) {
      return unsafe CycleStep(from: from, to: to, kind: .writeRead, key: key)
    }
    for index in unsafe 0..<footprint.written.count {
      let key = unsafe footprint.written[index]
      let record = unsafe keys.find(key.hash)
      if record >= 0, unsafe links(from: keys.firstWriter(record), contain: from) {
        return unsafe CycleStep(from: from, to: to, kind: .writeWrite, key: key.keyBytes)
      }
      if record >= 0, unsafe links(from: keys.firstReader(record), contain: from) {
        return unsafe CycleStep(from: from, to: to, kind: .readWrite, key: key.keyBytes)
      }
      if unsafe Certifier.contains(nodes[from].footprint.intervals, key.keyBytes) {
        return unsafe CycleStep(from: from, to: to, kind: .readWrite, key: key.keyBytes)
      }
    }
    return unsafe CycleStep(
      from: from, to: to, kind: .realTime, key: UnsafeRawBufferPointer(start: nil, count: 0))
  }

  /// A key that `writer` wrote and a footprint has read at `snapshot`, when nobody had written it since.
  private func keyLeft(
    by writer: Int, readBy footprint: borrowing Footprint, _ snapshot: UInt64
  ) -> UnsafeRawBufferPointer? {
    for index in unsafe 0..<footprint.points.count {
      let record = unsafe keys.find(footprint.points[index].hash)
      var link = unsafe record >= 0 ? keys.firstWriter(record) : -1
      while link >= 0 {
        if unsafe Int(keys.node(link)) == writer, unsafe isLast(link, at: snapshot) { return unsafe keys.key(link) }
        link = unsafe keys.next(link)
      }
    }
    var least: UnsafeRawBufferPointer?
    let points = unsafe nodes[writer].footprint.points.count
    for index in unsafe 0..<nodes[writer].footprint.written.count {
      let key = unsafe nodes[writer].footprint.written[index].keyBytes
      guard unsafe Certifier.contains(footprint.intervals, key),
        unsafe isLast(nodes[writer].links[points + index], at: snapshot)
      else { continue }
      if let other = unsafe least, unsafe compareKeys(other, key) <= 0 { continue }
      unsafe least = unsafe key
    }
    return unsafe least
  }

  /// Whether what a writer's link stands for is what a snapshot shows. Who wrote over it and is gone was in every snapshot.
  private func isLast(_ link: Int32, at snapshot: UInt64) -> Bool {
    if unsafe keys.isOverwritten(link) { return false }
    let next = unsafe keys.next(link)
    return unsafe next < 0 || nodes[Int(keys.node(next))].version > snapshot
  }

  private func links(from first: Int32, contain node: Int) -> Bool {
    var link = first
    while link >= 0 {
      if unsafe Int(keys.node(link)) == node { return true }
      link = unsafe keys.next(link)
    }
    return false
  }
}
