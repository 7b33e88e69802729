import Encoding
import Storage
import Testing
import Transactions

/// Keys that were looked up ahead are read as any others are, at the time that they are read.
@Suite struct LookedUpKeyTests {
  private static let keys: [StaticString] = ["a", "b", "c", "d"]

  private func open() throws -> TestDatabase {
    let database = try TestDatabase()
    try write(database, ["a", "b", "c"], 1)
    return database
  }

  private func write(_ database: TestDatabase, _ keys: [String], _ value: UInt8) throws {
    let writer = try database.begin(.readCommitted)
    for key in keys { try writer.put(Array(key.utf8), [value]) }
    try writer.commit()
  }

  private func lookUp(_ transaction: Transaction) throws -> Lookups {
    let lookups = Lookups()
    for key in Self.keys { lookups.add(UnsafeRawBufferPointer(start: key.utf8Start, count: 1)) }
    try transaction.lookUp(lookups)
    return lookups
  }

  private func values(_ transaction: Transaction, _ lookups: Lookups) throws -> [UInt8?] {
    try Self.keys.indices.map { try transaction.get($0, of: lookups)?.first }
  }

  @Test func laterWritesAndSnapshotsShow() throws {
    let database = try open()
    let reader = try database.begin(.readCommitted)
    let lookups = try lookUp(reader)
    try write(database, ["c"], 2)
    #expect(try values(reader, lookups) == [1, 1, 1, nil])
    try reader.delete(Array("a".utf8))
    try reader.put(Array("d".utf8), [3])
    #expect(try values(reader, lookups) == [nil, 1, 1, 3])
    #expect(try reader.beneathWrites { try values(reader, lookups) } == [1, 1, 1, nil])
    try reader.beginStatement()
    #expect(try values(reader, lookups) == [nil, 1, 2, 3])
    reader.rollback()
    #expect(throws: TransactionError.self) { try values(reader, lookups) }
  }

  /// A write skew, if the key counts as read.
  @Test(arguments: [1, 3], [false, true])
  func onlyWhatIsTakenIsRead(_ place: Int, _ isTaken: Bool) throws {
    let database = try open()
    let (first, second) = (try database.begin(.serializable), try database.begin(.serializable))
    let lookups = try lookUp(first)
    _ = try first.get(isTaken ? place : 0, of: lookups)
    _ = try second.get(Array("x".utf8))
    try second.put(Array("\(Self.keys[place])".utf8), [9])
    try second.commit()
    let commits = (try? first.put(Array("x".utf8), [9])) != nil && (try? first.commit()) != nil
    #expect(commits == !isTaken)
  }
}
