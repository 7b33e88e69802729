internal import Platform

/// The kept plans of a session that hold much: operators keep the room that they have grown, so that the next run need not take it
/// again. Beyond a bound those that grew first are dropped, and planned anew when they come again.
struct KeptMemory {
  private struct Holder {
    weak var statement: PreparedStatement?
    let sizeBytes: Int
  }
  private var holders: [Holder] = []

  fileprivate static let leastSizeBytes = 128 << 10
  private static let mostSizeBytes = 8 << 20

  /// - Parameter sizeBytes: what a run has taken and not given back. Some of it may be the cache's or the transaction's.
  fileprivate mutating func note(_ statement: PreparedStatement, hasTaken sizeBytes: Int) {
    let before = holders.first { $0.statement === statement }?.sizeBytes ?? 0
    holders.removeAll { $0.statement == nil || $0.statement === statement }
    holders.append(Holder(statement: statement, sizeBytes: before + sizeBytes))
    let bound = ProcessMemory.isTight ? 0 : Self.mostSizeBytes
    var total = holders.reduce(0) { $0 + $1.sizeBytes }
    while total > bound {
      let first = holders.removeFirst()
      first.statement?.runner = nil
      total -= first.sizeBytes
    }
  }
}

extension SQLSession {
  /// After a run, before which `ProcessMemory.takenByThread` was `start`.
  @inline(__always)
  func noteMemory(of statement: PreparedStatement, since start: Int) {
    let taken = ProcessMemory.takenByThread &- start
    if taken > KeptMemory.leastSizeBytes { keptMemory.note(statement.shared?.statement ?? statement, hasTaken: taken) }
  }
}
