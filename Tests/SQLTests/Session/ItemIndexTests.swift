import Platform
import SQL
import Testing

/// GIN indexes: that queries take them, that every write keeps them, and that they conflict by words.
@Suite struct ItemIndexTests {
  private static let table =
    """
    CREATE TABLE page (id int PRIMARY KEY, words tsvector, tags int[], extra jsonb);
    CREATE INDEX page_words ON page USING gin (words);
    CREATE INDEX page_tags ON page USING gin (tags);
    CREATE INDEX page_extra ON page USING gin (extra);
    """

  @Test func queriesTakeTheIndex() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      Self.table + """
        INSERT INTO page
        SELECT i, to_tsvector('simple', 'all w' || i % 50), ARRAY[i % 50, -1], jsonb_build_object('n', i % 50)
        FROM generate_series(1, 1000) i
        """)
    func explain(_ condition: String) -> String {
      session.lines("EXPLAIN (COSTS off) SELECT id FROM page WHERE \(condition)").joined(separator: "\n")
    }
    for condition in ["words @@ 'w7'", "words @@ 'w7 & all'", "to_tsquery('simple', 'w7') @@ words"] {
      #expect(explain(condition).contains("using page_words"), "\(condition): \(explain(condition))")
    }
    for condition in ["tags @> '{7}'", "tags && '{7, 8}'", "tags <@ '{7, -1}'", "7 = ANY (tags)", "'{7}' <@ tags"] {
      #expect(explain(condition).contains("using page_tags"), "\(condition): \(explain(condition))")
    }
    for condition in [#"extra @> '{"n": 7}'"#, "extra ? 'm'", "extra ?| '{m, k}'", "extra ?& '{m, n}'"] {
      #expect(explain(condition).contains("using page_extra"), "\(condition): \(explain(condition))")
    }
    let join = "EXPLAIN (COSTS off) SELECT * FROM (VALUES ('w1'::tsquery)) q (q) JOIN page ON words @@ q"
    #expect(session.lines(join).contains { $0.contains("using page_words") }, "\(session.lines(join))")
    #expect(session.lines("SELECT count(*) FROM page WHERE words @@ 'w7'") == ["count", "20"])
  }

  /// The newest rows with a rare tag come from the index, unsorted; those with a common one from the table's end.
  @Test func rowsComeInTheOrderOfTheTable() throws {
    let session = try TestSQL().session()
    _ = session.lines(
      Self.table + "INSERT INTO page (id, tags) SELECT i, ARRAY[i % 1000, -1] FROM generate_series(1, 5000) i; ANALYZE")
    func newest(_ tags: String) -> String { "SELECT id FROM page WHERE tags @> \(tags) ORDER BY id DESC LIMIT 3" }
    let plans = ["'{7}'", "'{-1}'"].map { session.lines("EXPLAIN " + newest($0)).joined() }
    #expect(plans[0].contains("Backward using page_tags") && !plans[0].contains("Sort"), "\(plans[0])")
    #expect(plans[1].contains("Backward using page_pkey"), "\(plans[1])")
    #expect(session.lines(newest("'{7}'")) == ["id", "4007", "3007", "2007"])
    // Items that tell nothing: the table is read in their place.
    let all = "SELECT id FROM page WHERE tags @> (SELECT '{}'::int[]) ORDER BY id DESC"
    #expect(session.lines("EXPLAIN " + all).joined().contains("Backward using page_tags"))
    #expect(session.lines(all).prefix(3) == ["id", "5000", "4999"])
  }

  /// The same writes to a table with and to one without indexes: they answer the same.
  @Test(arguments: [1, 2, 3] as [UInt64])
  func everyWriteKeepsTheIndex(_ seed: UInt64) throws {
    let session = try TestSQL().session()
    _ = session.lines(Self.table + "CREATE TABLE bare (id int PRIMARY KEY, words tsvector, tags int[], extra jsonb)")
    var random = SeededRandomness(seed: seed)
    func pick(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }
    func row() -> String {
      let words = (0..<pick(4)).map { _ in "w\(pick(8)):\(1 + pick(5))" }.joined(separator: " ")
      let tags = (0..<pick(4)).map { _ in pick(6) == 0 ? "NULL" : "\(pick(8))" }.joined(separator: ",")
      let extra = [#"{"a": \#(pick(4)), "b": ["x", \#(pick(3))]}"#, #"["a", \#(pick(4))]"#, "\(pick(3))", "{}"][pick(4)]
      let fields = ["'\(words)'", "'{\(tags)}'", "'\(extra)'"].map { pick(12) == 0 ? "NULL" : $0 }
      return fields.joined(separator: ", ")
    }
    for _ in 0..<300 {
      let id = pick(60)
      let change: String
      switch pick(6) {
      case 0: change = "DELETE FROM $ WHERE id = \(id)"
      case 1: change = "UPDATE $ SET (words, tags, extra) = (\(row())) WHERE id % 7 = \(pick(7))"
      case 2: change = "UPDATE $ SET id = id + 100 WHERE id = \(id)"
      default:
        change = """
          INSERT INTO $ VALUES (\(id), \(row()))
          ON CONFLICT (id) DO UPDATE SET words = excluded.words, tags = excluded.tags, extra = excluded.extra
          """
      }
      let answers = ["page", "bare"].map { table in
        session.lines(change.replacing("$", with: table)).map { $0.replacing("\(table)_", with: "") }
      }
      #expect(answers[0] == answers[1], "\(change)")
      let condition = [
        "words @@ 'w\(pick(8))'", "words @@ 'w\(pick(8)) & !w\(pick(8))'",
        "words @@ 'w\(pick(8)) | w\(pick(8)) <-> w\(pick(8))'", "words @@ 'w:*'", "words @@ '!w\(pick(8))'",
        "tags @> '{\(pick(8)),\(pick(8))}'", "tags <@ '{\(pick(8)),\(pick(8))}'", "tags && '{\(pick(8)),\(pick(8))}'",
        "tags = '{\(pick(8))}'", "\(pick(8)) = ANY (tags)", "tags @> '{}'", "tags <@ '{}'",
        #"extra @> '{"a": \#(pick(4))}'"#, #"extra @> '{"b": ["x"]}'"#, #"extra @> '"a"'"#, "extra @> '[]'",
        "extra ? 'a'", "extra ?| '{a, b}'", "extra ?& '{a, b}'", "extra ?& '{}'",
      ].randomElement(using: &random)!
      for order in ["id", "id DESC LIMIT 3"] {
        let found = ["page", "bare"].map { session.lines("SELECT id FROM \($0) WHERE \(condition) ORDER BY \(order)") }
        #expect(found[0] == found[1], "\(condition) ORDER BY \(order)")
      }
    }
  }

  /// Random JSON paths find the same of random documents with an index as without.
  @Test(arguments: ["jsonb_ops", "jsonb_path_ops"], [1, 2] as [UInt64])
  func pathsFindTheSame(_ parts: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func one(_ choices: String...) -> String { choices[random.below(choices.count)] }
    func scalar() -> String { one("1", "1.0", "2", #""a""#, #""x""#, #""number""#, "true", "null") }
    func document(_ depth: Int) -> String {
      switch depth == 0 ? 0 : random.below(5) {
      case 0: scalar()
      case 1: "[" + (0..<random.below(3)).map { _ in document(depth - 1) }.joined(separator: ", ") + "]"
      default: #"{"\#(one("a", "b"))": \#(document(depth - 1)), "\#(one("b", "key"))": \#(document(depth - 1))}"#
      }
    }
    func path(_ start: String, _ depth: Int) -> String {
      let steps = (0..<random.below(4)).map { _ in
        depth > 0 && random.below(3) == 0
          ? " ? (\(predicate(one("@", "@", "$"), depth - 1)))"
          : one(".a", ".a", ".b", ".b", ".key", "[*]", "[0]", ".*", ".**", ".type()", ".size()", ".keyvalue()")
      }
      return start + steps.joined()
    }
    func predicate(_ start: String, _ depth: Int) -> String {
      switch random.below(depth == 0 ? 4 : 7) {
      case 0: "\(scalar()) == \(path(start, depth))"
      case 1, 2: "\(path(start, depth)) \(one("==", "==", "==", "!=", ">")) \(scalar())"
      case 3: "exists (\(path(start, depth)))"
      case 4: "!(\(predicate(start, depth - 1)))"
      default: "(\(predicate(start, depth - 1)) \(one("&&", "||")) \(predicate(start, depth - 1)))"
      }
    }
    let session = try TestSQL().session()
    let rows = (0..<120).map { "(\($0), '\(document(3))')" }.joined(separator: ", ")
    _ = session.lines(
      """
      CREATE TABLE page (id int PRIMARY KEY, extra jsonb); CREATE INDEX page_extra ON page USING gin (extra \(parts));
      INSERT INTO page VALUES \(rows); CREATE TABLE bare AS SELECT * FROM page
      """)
    var helped = 0
    for _ in 0..<400 {
      let mode = one("lax", "lax", "strict")
      let condition =
        random.below(2) == 0 ? "extra @? '\(mode) \(path("$", 2))'" : "extra @@ '\(mode) \(predicate("$", 2))'"
      let found = ["page", "bare"].map { session.lines("SELECT id FROM \($0) WHERE \(condition) ORDER BY id") }
      #expect(found[0] == found[1] && found[0].first == "id", "seed \(seed): \(condition)")
      let plan = session.lines("EXPLAIN SELECT id FROM page WHERE \(condition)")
      if found[0].count > 1, plan.contains(where: { $0.contains("page_extra") }) { helped += 1 }
    }
    #expect(helped > 10, "seed \(seed)")
  }

  /// Two transactions that each write what the other looked for cannot both commit; those of other words can.
  @Test(arguments: [true, false])
  func conflictsAreByWord(_ isCrossed: Bool) throws {
    let test = try TestSQL()
    let sessions = [test.session(), test.session()]
    _ = sessions[0].lines(Self.table + "INSERT INTO page SELECT i, 'old' FROM generate_series(1, 200) i")
    let words = ["cat", "dog"]
    for (place, session) in sessions.enumerated() {
      _ = session.lines("BEGIN ISOLATION LEVEL SERIALIZABLE")
      #expect(session.lines("SELECT count(*) FROM page WHERE words @@ '\(words[place])'") == ["count", "0"])
    }
    for (place, session) in sessions.enumerated() {
      let word = isCrossed ? words[1 - place] : "other\(place)"
      #expect(session.lines("INSERT INTO page VALUES (\(1000 + place), '\(word)')") == ["INSERT 0 1"])
    }
    let ends = sessions.map { $0.lines("COMMIT") }
    #expect(ends.filter { $0 == ["COMMIT"] }.count == (isCrossed ? 1 : 2), "\(ends)")
  }
}
