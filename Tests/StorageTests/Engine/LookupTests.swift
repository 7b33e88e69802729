import Encoding
import Platform
import Simulation
import Storage
import Synchronization
import Testing

/// What the model tests, with their small memtables, do not reach.
@Suite struct LookupTests {
  private static func key(_ number: Int) -> [UInt8] { [1, 2] + withUnsafeBytes(of: number.bigEndian) { Array($0) } }

  private func open() throws -> Engine {
    var options = EngineOptions()
    options.background = false
    return try Engine.open("/", disk: SimulatedDisk(seed: 1), options: options)
  }

  /// The first byte of each value; 0 where there is none, nil without an answer.
  private static func found(_ numbers: [Int], _ engine: Engine, at snapshot: Version) -> [UInt8?] {
    let lookups = KeptLookups(numbers.map(key))
    engine.lookUp(lookups.all, at: snapshot)
    return numbers.indices.map { lookups.all.hasAnswer($0, at: snapshot) ? lookups.all.value($0)?[0] ?? 0 : nil }
  }

  @Test func whatIsNotInMemoryIsLeftToGet() throws {
    let engine = try open()
    try engine.apply(1, 1, [(0..<2000).map { .put(Self.key($0), Array(repeating: 7, count: 100)) }])
    try engine.flush()
    try engine.apply(2, 2, [[.put(Self.key(500), [8]), .delete(Self.key(501))]])
    engine.publish(Version(2))
    #expect(Self.found([0, 500, 501, 1999, 3000], engine, at: Version(2)) == [nil, 8, 0, nil, 0])
    var pin = ReadPin()
    #expect(try engine.value(Self.key(1), at: Version(2), &pin)?.first == 7)
    #expect(Self.found([0, 500, 501, 1999, 3000], engine, at: Version(2)) == [7, 8, 0, nil, 0])
  }

  @Test func keysAreFoundWhileTheirLeavesAreSplit() throws {
    let engine = try open()
    let (keyCount, between) = (200, 300)
    try engine.apply(1, 1, [(0..<keyCount).map { .put(Self.key($0 * between), [1]) }])
    engine.publish(Version(1))
    let isDone = Atomic<Bool>(false)
    let failures = Atomic<Int>(0)
    let writer: @Sendable () -> Void = {
      for round in 1..<between {
        let version = UInt64(round + 1)
        try? engine.apply(
          version, version, [(0..<keyCount).map { .put(Self.key($0 * between + between - round), [2]) }])
      }
      isDone.store(true, ordering: .releasing)
    }
    let reader: @Sendable () -> Void = {
      var random = SeededRandomness(seed: 1)
      repeat {
        let numbers = (0..<Lookups.mostKeys).map { random.below(keyCount) * between + $0 % 2 }
        let expected = numbers.map { UInt8?($0 % between == 0 ? 1 : 0) }
        if Self.found(numbers, engine, at: Version(1)) != expected { failures.add(1, ordering: .relaxed) }
      } while !isDone.load(ordering: .acquiring)
    }
    runThreads([writer, reader])
    #expect(failures.load(ordering: .relaxed) == 0)
    #expect(engine.statistics.memtableEntries == keyCount * between)
  }

  /// Ends of what a source does not have are kept up to a length.
  @Test(arguments: [1, 60, 63, 64, 100])
  func aMovedCursorMissesNoSource(_ length: Int) throws {
    let engine = try open()
    func key(_ number: Int) -> [UInt8] { Array(repeating: 5, count: length) + [UInt8(number)] }
    for version in 1...4 as ClosedRange<UInt64> {
      let numbers = (0..<200).filter { $0 / 10 % 5 == Int(version) }
      try engine.apply(version, version, [numbers.map { .put(key($0), [1]) }])
      if version < 4 { try engine.flush() }
    }
    engine.publish(Version(4))
    var random = SeededRandomness(seed: UInt64(length))
    let cursor = try engine.makeCursor(KeyRange(key: key(0)), at: Version(4))
    for _ in 0..<500 {
      let first = random.below(200)
      let numbers = first..<min(200, first + random.below(15))
      try #require(cursor.move(to: KeyRange(lower: key(first), upper: key(numbers.upperBound))))
      var found: [Int] = []
      while try cursor.next() { found.append(Int(cursor.key[length])) }
      #expect(found == numbers.filter { $0 / 10 % 5 > 0 })
    }
  }
}
