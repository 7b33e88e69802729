import Platform
import SQL
import Syntax
import Testing

/// An unnamed statement keeps its plan whatever a comment before or behind it says.
@Suite struct StatementTagTests {
  @Test(arguments: ["SELECT $1::int /*traceparent='00-#'*/", "SELECT $1::int /* # */;", "/*dddbs='#'*/ SELECT $1::int"])
  func aPlanIsKeptAndTheTextIsTheLast(_ form: String) throws {
    let session = try TestSQL().session()
    let texts = (1...4).map { form.replacing("#", with: "\($0)") }
    let statements = try texts.map { try session.prepare("", $0) }
    #expect(statements[1] === statements[3] && statements[3].text == texts[3])
  }

  /// Each pair of texts differs in what only may be a comment.
  @Test(arguments: 0..<4) func whatIsNoCommentCounts(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let pieces = ["'", "/", "*", "--", "\n", " ", " ", "1", "+2", "/*", "*/", ";", "$$", "é", " AS \"", "\""]
    func some(_ most: Int) -> String {
      (0..<random.below(most + 1)).map { _ in pieces[random.below(pieces.count)] }.joined()
    }
    let (keeping, forgetting) = (try TestSQL().session(), try TestSQL().session())
    func answer(_ session: SQLSession, _ text: String) -> [String] {
      let sink = TextSink(session)
      defer { try? session.sync() }
      do throws(SQLError) {
        try session.prepare("", text)
        try session.execute(try session.bind("", statement: "", parameters: []), sink)
      } catch { return ["\(error.state) \(error.position ?? 0)"] }
      return sink.lines
    }
    let known = [
      ["SELECT '/* a' -- */", "SELECT '/* b' -- */"], ["SELECT 1 -- /* a */", "SELECT 1 -- /*\n+2 -- */"],
      ["SELECT 1 /* a */", "SELECT 1 /* /*/"], ["SELECT 1 /* /* */* a */", "SELECT 1 /* /* */*/ +2 */"],
      ["/* a */ SELECT 1", "/* /*/ SELECT 1"],
      ["/*a*/ SELECT 1 / (random() * 0)::int", "/*ab*/ SELECT 1 / (random() * 0)::int"],
    ]
    let made = (0..<300).map { _ in
      let (body, isBefore) = (
        "SELECT " + ["1", "'", "$$", "1 --", "1 /*"][random.below(5)] + some(1), random.below(4) == 0
      )
      return (0..<3).map { _ in isBefore ? "/*\(some(2))*/\(body)" : "\(body)/*\(some(3))*/" }
    }
    for texts in known + made {
      for text in texts.flatMap({ [$0, $0] }) {
        _ = forgetting.lines("DISCARD PLANS")
        #expect(answer(keeping, text) == answer(forgetting, text), "seed \(seed): \(text)")
      }
    }
  }
}
