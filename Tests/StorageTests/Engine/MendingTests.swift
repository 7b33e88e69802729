import Encoding
import Platform
import Simulation
import Storage
import Synchronization
import Testing

/// Damaged tables that are written anew with what another node's engine keeps, whose tables are laid out otherwise.
@Suite struct MendingTests {
  /// Two engines that apply the same log; each flushes, compacts and collects as its own luck has it.
  final class Pair {
    let node: EngineDriver
    let peer: EngineDriver
    var mended = 0
    var refused = 0

    init(_ seed: UInt64, spread: Int, hasRangeDeletions: Bool = true) throws {
      node = try EngineDriver(
        seed: seed, spread: spread, options: EngineDriver.smallOptions(memtableSizeBytes: 1 << 11))
      peer = try EngineDriver(
        seed: seed + 1000, spread: spread, options: EngineDriver.smallOptions(memtableSizeBytes: 1 << 12))
      node.hasRangeDeletions = hasRangeDeletions
    }

    func applyGroup() throws {
      try node.applyGroup()
      let group = try #require(node.log.last)
      peer.log.append(group)
      peer.version = node.version
      try peer.engine.apply(UInt64(peer.log.count), group.firstVersion, group.transactions)
      peer.engine.publish(Version(peer.version))
    }

    /// Flips some bytes of a table that the node reads, anywhere but in what is read when it is opened.
    func damageATable() throws -> String? {
      let tables = node.engine.pinTables().checkpoint.tables.filter { $0.entryCount > 0 }
      guard !tables.isEmpty else { return nil }
      let table = tables[node.random.below(tables.count)]
      let path = node.engine.path(of: table)
      for _ in 0..<node.random.below(4) + 1 {
        node.disk.flip(path, at: node.random.below(Int(table.sizeBytes) * 2 / 3))
      }
      return path
    }

    /// In small pieces.
    func ask(_ question: EntryQuestion) -> EntryAnswer? {
      do {
        let decoded = try EntryQuestion(decoding: question.encode())
        #expect(decoded == question)
        guard let answer = try peer.engine.answer(question, limitSizeBytes: 60) else { return nil }
        return try EntryAnswer(decoding: answer.encode())
      } catch {
        Issue.record("\(error)")
        return nil
      }
    }

    func mend(_ path: String) throws {
      #expect(try node.engine.mend(path, ask: ask))
      mended += 1
      // What the peer has collected older snapshots cannot see any more.
      node.holds.removeAll { hold in
        guard (try? node.engine.retain(snapshot: hold.version)).map(node.engine.release) == nil else { return false }
        node.engine.release(hold)
        refused += 1
        return true
      }
    }

    /// A range, mending what stands in the way.
    func read(_ range: KeyRange, at snapshot: Version, _ direction: Direction, isBatched: Bool) throws
      -> [VersionedModel.Entry]
    {
      let cursor = try node.engine.makeCursor(range, at: snapshot, direction: direction)
      let batch = RowBatch()
      var found: [VersionedModel.Entry] = []
      while true {
        do {
          if isBatched {
            try cursor.next(into: batch, atMost: found.count % 2 == 0 ? 7 : 64, withKeys: true)
            guard batch.count > 0 else { return found }
            for row in 0..<batch.count {
              found.append(.init(key: Array(batch.key(row)), value: Array(batch.value(row)), version: .zero))
            }
          } else {
            guard try cursor.next() else { return found }
            found.append(.init(key: Array(cursor.key), value: Array(cursor.value), version: .zero))
          }
        } catch {
          guard case .corruption(let damage) = error else { throw error }
          try mend(damage.path)
          try cursor.reopen(in: node.engine)
        }
      }
    }
  }

  @Test(arguments: [(1, 4), (2, 30), (3, 300), (4, 30), (5, 3000)])
  func whatIsMendedReadsAsBefore(_ seed: Int, _ spread: Int) throws {
    let pair = try Pair(UInt64(seed), spread: spread, hasRangeDeletions: seed != 4)
    for _ in 0..<40 {
      for _ in 0..<4 {
        try pair.applyGroup()
        try pair.node.maintain()
        try pair.peer.maintain()
      }
      guard let path = try pair.damageATable() else { continue }
      try pair.mend(path)
      #expect(try pair.node.engine.verify().isEmpty)
      for _ in 0..<6 { try pair.node.compare() }
      try pair.node.compareVersions()
      if pair.node.random.oneIn(10) { try pair.node.restart() }
    }
    #expect(pair.mended > 25)
    try pair.node.engine.compact()
    let now = Version(pair.node.version)
    #expect(try pair.node.engine.entries(.all, at: now) == pair.node.model.scan(.all, at: now))
  }

  /// Damage is met in the middle of a scan, at every place, and the scan goes on behind it.
  @Test(arguments: [Direction.forward, .reverse], [false, true])
  func aCursorGoesOnWhereItMetDamage(_ direction: Direction, isBatched: Bool) throws {
    let pair = try Pair(direction == .forward ? 21 : 22, spread: 100, hasRangeDeletions: false)
    for _ in 0..<25 {
      for _ in 0..<3 {
        try pair.applyGroup()
        try pair.node.maintain()
        try pair.peer.maintain()
      }
      _ = try pair.damageATable()
      // Held: what is mended must keep it readable, or say so.
      let hold = pair.node.engine.retainVisible()
      defer { pair.node.engine.release(hold) }
      let expected = pair.node.model.scan(.all, at: hold.version)
      let found = try pair.read(.all, at: hold.version, direction, isBatched: isBatched)
      let ordered = direction == .forward ? expected : expected.reversed()
      #expect(found.map(\.key) == ordered.map(\.key))
      #expect(found.map(\.value) == ordered.map(\.value))
      // Compactions read every block.
      for name in try pair.node.disk.list("/db/tables") where try !pair.node.engine.verify().isEmpty {
        try pair.mend("/db/tables/\(name)")
      }
    }
    #expect(pair.mended > 8)
  }

  /// The peer still has a put that this node has collected with its deletion, and has that deletion no more: a newer put took its
  /// place. So the mended table gets a key that its filter did not know, and only that newer put hides it.
  @Test(arguments: [false, true])
  func aKeyThatMendingBringsStaysDeleted(isFlushFirst: Bool) throws {
    let duringFlush = Mutex<(@Sendable () throws -> Void)?>(nil)
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.tables.bloomBitsPerKey = 30
    let peer = try EngineDriver(seed: 2, spread: 1, options: options).engine
    options.ensureDurable = { _ in try duringFlush.withLock { $0.take() }?() }
    let driver = try EngineDriver(seed: 1, spread: 1, options: options)
    let node = driver.engine
    @Sendable func write(_ version: UInt64, _ writes: [VersionedModel.Write], to engines: Engine...) throws {
      for engine in engines {
        try engine.apply(version, version, [writes])
        engine.publish(Version(version))
      }
    }
    try write(1, [.put([1], [1]), .put([2], [1]), .put([3], [1])], to: node, peer)
    try peer.compact()
    try write(2, [.delete([2])], to: node, peer)
    try node.compact()
    try write(3, [.put([2], [3])], to: node, peer)
    try peer.flush()
    let path = node.path(of: try #require(node.pinTables().checkpoint.tables.first))
    driver.disk.flip(path, at: 10)
    if isFlushFirst {
      duringFlush.withLock { $0 = { _ = try node.mend(path) { try? peer.answer($0) } } }
      try write(4, [.delete([2])], to: node)
      try node.flush()
    } else {
      let isMended = try node.mend(path) { question in
        #expect(throws: Never.self) {
          try write(4, [.delete([2])], to: node)
          try node.flush()
        }
        return try? peer.answer(question)
      }
      #expect(isMended)
    }
    #expect(try node.verify().isEmpty && node.entries(.all, at: Version(4)).map(\.key) == [[1], [3]])
  }

  @Test func whereNobodyAnswersNothingChanges() throws {
    let pair = try Pair(31, spread: 50)
    for _ in 0..<30 { try pair.applyGroup() }
    try pair.node.engine.flush()
    let table = try #require(pair.node.engine.pinTables().checkpoint.tables.first)
    let path = pair.node.engine.path(of: table)
    pair.node.disk.flip(path, at: 40)
    let names = try pair.node.disk.list("/db/tables").sorted()
    #expect(try !pair.node.engine.mend(path) { _ in nil })
    #expect(try pair.node.disk.list("/db/tables").sorted() == names)
    #expect(try !pair.node.engine.verify().isEmpty)
    // A table that is not there any more needs nothing.
    #expect(try pair.node.engine.mend("/db/tables/0000009999.table") { _ in nil })
  }
}
