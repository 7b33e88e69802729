internal import Encoding
internal import Synchronization

// Rows that got another key: by a new primary key, or in another partition.
//
// The store knows a deletion and a put. A statement at read committed that has waited for such a row must go on with it under
// its new key, or its change is lost without a word. So the moves of recent commits are kept in memory, where the locks are:
//
// 1. A transaction notes its moves. They are entered before it is sequenced, and count from when it has a version.
// 2. Moves have serial numbers in the order in which they were made. From 1 → 2 the way leads on to a later 2 → 3, not to an
//    earlier one, which made room. Where another row has arrived first, the one that was there has been deleted.
// 3. Memory is bounded: what is forgotten looks like a deletion. Who may have met such a move is told (`lostTrackCount`).

/// The moves of recent commits.
final class MovedKeys: Sendable {
  /// What one generation may take, and one transaction.
  static let limitSizeBytes = 16 << 20
  /// What a move takes beside its keys.
  static let overheadSizeBytes = 380

  /// Of the transaction that made some moves.
  final class Commit: Sendable {
    let term: UInt64
    /// Zero until it is sequenced.
    let version = Atomic<UInt64>(0)
    /// The number of the generation that its moves were entered in; nil if they were not.
    let generation: UInt64?
    init(term: UInt64, generation: UInt64?) { (self.term, self.generation) = (term, generation) }
  }
  /// A move as one of its two keys knows it.
  fileprivate struct Move {
    /// Nil where it ends.
    var destination: [UInt8]?
    var serial: UInt64
    var commit: Commit
  }
  private struct Generations {
    var young: [[UInt8]: [Move]] = [:]
    var old: [[UInt8]: [Move]] = [:]
    var youngSizeBytes = 0
    var serial: UInt64 = 0
  }
  private let generations = Mutex(Generations())
  /// The last version that has moved anything.
  let newest = Atomic<UInt64>(0)
  /// All moves of later versions are known.
  let forgotten = Atomic<UInt64>(0)
  private let generation = Atomic<UInt64>(0)

  /// Enters what a transaction is about to commit, unless that is too much.
  func enter(_ moves: [KeyMove], term: UInt64) -> Commit {
    guard let sizeBytes = moves.last?.totalSizeBytes, sizeBytes <= Self.limitSizeBytes else {
      return Commit(term: term, generation: nil)
    }
    let commit = Commit(term: term, generation: generation.load(ordering: .sequentiallyConsistent))
    generations.withLock { all in
      if all.youngSizeBytes + sizeBytes > Self.limitSizeBytes {
        generation.add(1, ordering: .sequentiallyConsistent)
        forgotten.max(newest.load(ordering: .sequentiallyConsistent), ordering: .releasing)
        (all.old, all.young, all.youngSizeBytes) = (all.young, [:], 0)
      }
      all.youngSizeBytes += sizeBytes
      for move in moves {
        all.serial += 1
        all.young[move.source, default: []].append(
          Move(destination: move.destination, serial: all.serial, commit: commit))
        all.young[move.destination, default: []].append(Move(destination: nil, serial: all.serial, commit: commit))
      }
    }
    return commit
  }

  /// Under the sequencer's latch, so before the transaction's locks are given back.
  func sequenced(_ commit: Commit, at version: Version) {
    commit.version.store(version.rawValue, ordering: .releasing)
    newest.store(version.rawValue, ordering: .sequentiallyConsistent)
    if commit.generation != generation.load(ordering: .sequentiallyConsistent) {
      forgotten.max(version.rawValue, ordering: .releasing)
    }
  }

  /// The first move from or to `key` that lies behind both `snapshot` and `serial`.
  fileprivate func move(at key: [UInt8], after snapshot: Version, term: UInt64, serial: UInt64) -> Move? {
    func first(_ moves: [Move]?) -> Move? {
      var found: Move?
      for move in (moves ?? []).reversed() {
        let version = move.commit.version.load(ordering: .acquiring)
        if version == 0 { continue }
        guard move.serial > serial, move.commit.term == term, version > snapshot.rawValue else { break }
        found = move
      }
      return found
    }
    return generations.withLock { first($0.old[key]) ?? first($0.young[key]) }
  }
}

/// A move that a transaction has made.
struct KeyMove {
  var source: [UInt8]
  var destination: [UInt8]
  /// What it takes with all before it.
  var totalSizeBytes: Int

  /// Stands for any moves, as too many do.
  static let unknown = KeyMove(source: [], destination: [], totalSizeBytes: .max)
}

/// Where a row is that has changed.
package enum Whereabouts {
  /// Under its key, if anywhere.
  case unmoved
  /// Under this other key, which is locked, if anywhere.
  case moved([UInt8])
  /// Deleted, or locked by another one and to be skipped.
  case away
}

extension Transaction {
  /// The row that was deleted at `source` is the one that was put at `destination`.
  package func noteMove(from source: UnsafeRawBufferPointer, to destination: UnsafeRawBufferPointer) {
    let before = moves.last?.totalSizeBytes ?? 0
    guard before <= MovedKeys.limitSizeBytes else { return }
    let sizeBytes = source.count + destination.count + MovedKeys.overheadSizeBytes
    unsafe moves.append(
      KeyMove(source: Array(source), destination: Array(destination), totalSizeBytes: before + sizeBytes))
  }

  /// Goes after the row that the snapshot has at `key`, whose lock has said `.changed`, and locks each key on its way.
  package func follow(
    _ key: UnsafeRawBufferPointer, _ strength: LockStrength, _ wait: WaitPolicy = .wait
  ) throws(TransactionError) -> Whereabouts {
    let snapshot = try currentSnapshot()
    guard manager.movedKeys.newest.load(ordering: .acquiring) > snapshot.rawValue else { return .unmoved }
    defer { if manager.movedKeys.forgotten.load(ordering: .acquiring) > snapshot.rawValue { lostTrackCount += 1 } }
    var current = unsafe Array(key)
    var serial: UInt64 = 0
    while let move = manager.movedKeys.move(at: current, after: snapshot, term: term, serial: serial) {
      guard let next = move.destination, try lock(next, strength, wait) != .skipped else { return .away }
      (current, serial) = (next, move.serial)
    }
    return unsafe current.elementsEqual(key) ? .unmoved : .moved(current)
  }
}
