import Encoding
import Platform
import Storage
import Testing
import Transactions

/// Puts that are handed over together, and may pass the write set by, do what they would do one by one.
@Suite struct PackedPutsTests {
  typealias Put = (key: String, value: String, isUnique: Bool)

  /// Returns the key that was refused.
  @discardableResult
  static func put(_ puts: [Put], _ transaction: Transaction, isStaged: Bool = true) throws -> String? {
    var packed = ByteWriter()
    for (key, value, isUnique) in puts {
      packed.append(integer: PackedPut.head(keyCount: key.utf8.count, valueCount: value.utf8.count, isUnique: isUnique))
      packed.append(utf8: key + value)
    }
    return try packed.bytes.withUnsafeBytes {
      try transaction.putUnshared(PackedPuts($0), isStaged: isStaged).map { String(decoding: $0.key, as: UTF8.self) }
    }
  }

  @Test func whatAscendsIsStagedWhateverItsSize() throws {
    let database = try StagingTests.database(1 << 20)
    let loader = try database.begin(.readCommitted)
    try Self.put([("indexa", "1", true), ("indexb", "2", false)], loader, isStaged: false)
    #expect(try StagingTests.stagedCount(database) == 0)
    try Self.put([("indexc", "3", false), ("indexc", "3", false), ("indexd", "", true), ("otherx", "4", true)], loader)
    #expect(try StagingTests.stagedCount(database) == 4)
    #expect(loader.mayHaveWritten(prefix: Array("indexd".utf8)))
    try loader.commit()
    let after = try database.begin()
    #expect(try after.scan("a", "z") == "indexa=1 indexb=2 indexc=3 indexd= otherx=4")
    after.rollback()
    database.expectEmpty()
  }

  /// One reads the keys' range before they are there, and writes what the loader has read.
  @Test(arguments: [3, 20_000]) func serializableKnowsWhatWasStaged(count: Int) throws {
    let database = try StagingTests.database(1 << 20)
    let (loader, other) = (try database.begin(.serializable), try database.begin(.serializable))
    #expect(try loader.get("flag") == nil)
    #expect(try other.get("index\(100_000 + count - 1)") == nil)
    try Self.put((0..<count).map { ("index\(100_000 + $0)", "v", false) }, loader)
    try other.put("flag", "1")
    try loader.commit()
    #expect(throws: TransactionError.self) { try other.commit() }
    database.expectEmpty()
  }

  @Test(arguments: 1...30 as ClosedRange<UInt64>) func theyDoWhatSinglePutsDo(seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let database = try StagingTests.database(
      [0, 2000, 1 << 20][random.below(3)], claimThreshold: random.below(2) * 1000)
    let loader = try database.begin([.readCommitted, .repeatableRead, .serializable][random.below(3)])
    var model: [String: String] = [:]
    var saved: [(point: Savepoint, model: [String: String])] = []
    func key() -> String { (random.oneIn(8) ? "other" : "index") + "\(100 + random.below(150))" }
    func rows() -> String { model.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ") }
    for _ in 0..<80 {
      switch random.below(10) {
      case 0: saved.append((loader.savepoint(), model))
      case 1:
        guard let last = saved.last else { continue }
        loader.rollback(to: last.point)
        model = last.model
      case 2:
        let key = key()
        try loader.delete(key)
        model[key] = nil
      case 3:
        let (a, b) = (key(), key())
        try loader.deleteRange(min(a, b), max(a, b))
        model = model.filter { $0.key < min(a, b) || $0.key >= max(a, b) }
      default:
        var puts: [Put] = (0..<random.below(12)).map { _ in (key(), "\(random.below(2))", random.oneIn(2)) }
        if !random.oneIn(5) { puts.sort { $0.key < $1.key } }
        // Its entry in memory says that nothing is staged for it.
        if let last = puts.last, random.oneIn(3) { _ = try loader.lock(last.key, .update) }
        let cursor = try loader.cursor(KeyRange(lower: Array("a".utf8), upper: Array("z".utf8)))
        defer { cursor.close() }
        let before = model.keys.sorted()
        var refused: String?
        for put in puts where refused == nil {
          if put.isUnique && model[put.key] != nil { refused = put.key } else { model[put.key] = put.value }
        }
        try #require(try Self.put(puts, loader, isStaged: !random.oneIn(4)) == refused, "seed \(seed)")
        var shown: [String] = []
        while try cursor.next() { shown.append(String(decoding: cursor.key, as: UTF8.self)) }
        try #require(shown == before, "seed \(seed)")
        for put in puts { try #require(try loader.get(put.key) == model[put.key], "seed \(seed)") }
      }
      try #require(try loader.scan("a", "z") == rows(), "seed \(seed)")
    }
    try loader.commit()
    let after = try database.begin()
    #expect(try after.scan("a", "z") == rows(), "seed \(seed)")
    after.rollback()
    database.expectEmpty()
  }
}
