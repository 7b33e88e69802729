internal import Syntax
internal import Values

// Which constants of a statement differ from one time to the next, as a session has seen it.
//
//   SELECT set_config('app.user', '17', true)
//   SELECT set_config('app.user', '4', true)       ─▶    SELECT set_config('app.user', $1, true)
//
// The others stay what they are: they may name a sequence or a language, or tell the planner much. Only statements get here
// that have no plan yet, neither by their text nor by their usual pattern.

/// What a session has learned of the outlines that its statements have without any of their constants.
struct VaryingConstants {
  private struct Outline {
    /// Two with one hash only get each other's marks, and any marks are right.
    let hash: Int
    /// The hashes of the constants that it first came with.
    let first: [Int]
    var varies: [Bool]
    var count = 0
    var lastUse: UInt64 = 0
  }

  /// An application's few statements of one outline get here twice each, and then have plans of their own.
  private static let leastCount = 8

  private var outlines: [Outline] = []
  private var uses: UInt64 = 0

  /// Takes note of the statement. Its pattern, once its outline has come often enough.
  mutating func pattern(of statement: Syntax.Statement, text: String, given: [SQLType]) -> StatementPattern? {
    guard let bare = StatementPattern(statement, text: text, given: given, taking: .all) else { return nil }
    let hashes = bare.constants.map(\.hashValue)
    let place = outlines.firstIndex { $0.hash == bare.hash && $0.first.count == hashes.count } ?? add(bare.hash, hashes)
    uses += 1
    outlines[place].lastUse = uses
    outlines[place].count += 1
    for index in hashes.indices where hashes[index] != outlines[place].first[index] {
      outlines[place].varies[index] = true
    }
    guard outlines[place].count >= Self.leastCount else { return nil }
    let marks = outlines[place].varies
    return marks.contains(false) ? StatementPattern(statement, text: text, given: given, taking: .only(marks)) : bare
  }

  private mutating func add(_ hash: Int, _ constants: [Int]) -> Int {
    while outlines.count >= RepeatedStatements.mostKept,
      let oldest = outlines.indices.min(by: { outlines[$0].lastUse < outlines[$1].lastUse })
    {
      outlines.remove(at: oldest)
    }
    outlines.append(Outline(hash: hash, first: constants, varies: constants.map { _ in false }))
    return outlines.count - 1
  }
}
