import Encoding
import Testing
import Transactions

/// Many keys that are inserted in a row are not looked up one by one; what is there is found all the same.
@Suite struct KeyGapTests {
  private func key(_ number: Int) -> [UInt8] { Array("k\(100_000 + number)".utf8) }

  @Test(arguments: [IsolationLevel.readCommitted, .repeatableRead, .serializable])
  func findsWhatLiesBetween(_ isolation: IsolationLevel) throws {
    let database = try TestDatabase()
    let before = try database.begin(.readCommitted)
    for number in stride(from: 0, to: 3000, by: 300) { #expect(try before.insert(key(number), [1])) }
    try before.commit()
    let loader = try database.begin(isolation)
    let refused = try (0..<3100).filter { number in try !loader.insert(key(number), [2]) }
    #expect(refused == Array(stride(from: 0, to: 3000, by: 300)))
    // Its own, too.
    #expect(try !loader.insert(key(1001), [3]))
    loader.rollback()
  }

  /// - Parameter first: how many keys are in when the other commits; after 64 a gap is known.
  @Test(arguments: [IsolationLevel.readCommitted, .repeatableRead], [1, 200])
  func findsWhatOthersCommitMeanwhile(_ isolation: IsolationLevel, first: Int) throws {
    let database = try TestDatabase()
    try database.write(["k100450": "goes", "k100500": "stays"])
    let loader = try database.begin(isolation)
    for number in 0..<first { #expect(try loader.insert(key(number), [2])) }
    try database.write(["k100300": "new", "k100450": nil])
    try database.engine.flush()
    try database.write(["k100400": "new", "k100590": "new"])
    let refused = try (first..<600).filter { number in try !loader.insert(key(number), [2]) }
    #expect(refused == [300, 400, 500, 590])
    try loader.commit()
  }
}
