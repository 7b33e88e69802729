import Platform
import SQL
import Testing

/// Indexes on shapes, networks, paths and trigrams: a table with one answers as a table without, and reads less.
@Suite struct SearchIndexTests {
  /// The same rows in `found`, which has the index, and in `bare`.
  private struct Twins {
    let session: SQLSession
    var helped = 0

    init(_ type: String, index: String, _ values: [String], seed: UInt64) throws {
      session = try TestSQL().session()
      let rows = values.enumerated().map { "(\($0), \($1))" }.joined(separator: ", ")
      let said = session.lines(
        """
        CREATE EXTENSION ltree; CREATE EXTENSION pg_trgm;
        CREATE TABLE found (id int PRIMARY KEY, v \(type)); CREATE INDEX search ON found \(index);
        INSERT INTO found VALUES \(rows); CREATE TABLE bare AS SELECT * FROM found; ANALYZE;
        SET default_transaction_isolation = '\(seed % 2 == 0 ? "serializable" : "read committed")'
        """)
      #expect(!said.contains { $0.hasPrefix("ERROR") }, "\(said)")
    }

    /// `$` stands for the table.
    mutating func compare(_ query: String, seed: UInt64) {
      let statements = ["found", "bare"].map { query.replacing("FROM $", with: "FROM \($0)") }
      let answers = statements.map { session.lines($0) }
      #expect(answers[0] == answers[1] && answers[0].first?.hasPrefix("ERROR") == false, "seed \(seed): \(query)")
      let plan = session.lines("EXPLAIN " + statements[0])
      if answers[0].count > 1, plan.contains(where: { $0.contains("using search") }) { helped += 1 }
    }
  }

  /// Shapes of all sizes, on a grid so that they touch, on both sides of nought and of the end of even steps.
  private static func shape(_ type: String, _ random: inout SeededRandomness) -> String {
    let origin = [0, 0, 0, 1_048_570, -1e9][random.below(5)]
    func coordinate() -> Double { origin + Double(random.below(41) - 20) + [0, 0, 0, 5e-7, 0.25][random.below(5)] }
    let (x, y) = (coordinate(), coordinate())
    func size() -> Double { [0, 0.001, 1, 1, 2, 3, 8, 30][random.below(8)] }
    switch type {
    case "point": return "point(\(x), \(y))"
    case "box": return "box(point(\(x), \(y)), point(\(x + size()), \(y + size())))"
    case "circle": return "circle(point(\(x), \(y)), \(size()))"
    default: return "'((\(x), \(y)), (\(x + 1 + size()), \(y)), (\(x), \(y - 1 - size())))'::polygon"
    }
  }

  @Test(arguments: ["point", "box", "circle", "polygon"], [1, 2] as [UInt64])
  func shapesAreFound(_ type: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let odd = ["point": "'(NaN, 1)'", "box": "'((Infinity, Infinity), (0, 0))'", "circle": "'<(0, 0), Infinity>'"]
    let values = (0..<600).map { _ in Self.shape(type, &random) } + ["NULL", odd[type] ?? "NULL"]
    var twins = try Twins(type, index: "USING gist (v)", values, seed: seed)
    for _ in 0..<60 {
      let forms =
        type == "point"
        ? [("<@", "box"), ("<@", "circle"), ("~=", "point")]
        : [("&&", type), ("@>", type), ("<@", type), ("~=", type), ("@>", "point")]
      let (symbol, other) = forms[random.below(forms.count)]
      let isOwn = other == type && random.below(3) == 0
      let query = isOwn ? values[random.below(600)] : Self.shape(other, &random)
      twins.compare("SELECT id FROM $ WHERE v \(symbol) (SELECT \(query)) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 15)
  }

  @Test(arguments: ["point", "box", "circle", "polygon"], [1, 2] as [UInt64])
  func theNearestShapesComeFirst(_ type: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let values = (0..<600).map { _ in Self.shape(type, &random) } + ["NULL", "NULL"]
    var twins = try Twins(type, index: "USING gist (v)", values, seed: seed)
    for _ in 0..<20 {
      let point = random.below(10) == 0 ? "(SELECT NULL::point)" : Self.shape("point", &random)
      // The last leaves fewer rows than are asked for, and those without a distance.
      let filter = ["true", "id % 3 = 0", "id % 100 <= 1 AND id % 7 <> 2 AND id % 600 + 0 < 102"][random.below(3)]
      twins.compare(
        "SELECT id, v <-> \(point) AS d FROM $ WHERE \(filter) ORDER BY d, id LIMIT \(1 + random.below(6))", seed: seed)
    }
    twins.compare(
      """
      SELECT i, d FROM generate_series(-20, 20, 4) i,
      LATERAL (SELECT point(i, i * i) <-> v AS d FROM $ ORDER BY 1 LIMIT 3) n ORDER BY 1, 2
      """, seed: seed)
    #expect(twins.helped >= 6)
  }

  /// A limit is a guess where a filter above takes rows away: the index gives all, and nulls last.
  @Test func theNearestGoOnToTheLast() throws {
    let values = (0..<3000).map { $0 % 1000 == 0 ? "NULL" : "point(\($0 % 50), \($0 / 50))" }
    var twins = try Twins("point", index: "USING gist (v)", values, seed: 1)
    let late = "(SELECT 2990)"
    twins.compare("SELECT v <-> '(7, 7)' FROM $ ORDER BY 1 OFFSET \(late) LIMIT (SELECT 20)", seed: 1)
    #expect(twins.helped == 1)
  }

  @Test(arguments: ["USING gist (v inet_ops)", "(v)"], [1, 2] as [UInt64])
  func networksAreFound(_ index: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func address() -> String {
      let last = [0, 1, 128, 255][random.below(4)]
      return random.below(4) == 0
        ? "'ffff:\(random.below(3))::\(last)/\([0, 16, 31, 32, 127, 128][random.below(6)])'::inet"
        : "'\([0, 10, 255][random.below(3)]).\(random.below(3)).255.\(last)/\([0, 8, 15, 16, 24, 25, 31, 32][random.below(8)])'::inet"
    }
    var twins = try Twins("inet", index: index, (0..<500).map { _ in address() } + ["NULL"], seed: seed)
    for _ in 0..<80 {
      let (symbol, query) = (["<<", "<<=", ">>", ">>=", "&&"][random.below(5)], "(SELECT \(address()))")
      let condition = random.below(2) == 0 ? "v \(symbol) \(query)" : "\(query) \(symbol) v"
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 40)
  }

  @Test(arguments: [1, 2] as [UInt64])
  func pathsAreFound(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func joined(_ words: [String], least: Int) -> String {
      (0..<least + random.below(4)).map { _ in words[random.below(words.count)] }.joined(separator: ".")
    }
    let labels = ["a", "ab", "a_b", "A", "b"]
    let values = (0..<500).map { _ in "'\(joined(labels, least: 0))'" }
    var twins = try Twins("ltree", index: "USING gist (v)", values + ["NULL"], seed: seed)
    let items = labels + ["a", "a*", "a@", "a%", "!a", "a|b", "*", "a{0,1}", "a{1,2}"]
    for _ in 0..<120 {
      let (path, pattern) = (
        "(SELECT '\(joined(labels, least: 0))'::ltree)", "(SELECT '\(joined(items, least: 1))'::lquery)"
      )
      let condition = ["v @> \(path)", "\(path) <@ v", "v ~ \(pattern)", "\(pattern) ~ v"][random.below(4)]
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 60)
  }

  @Test(arguments: [1, 2] as [UInt64])
  func textsAreFound(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func joined(_ parts: [String], _ most: Int) -> String {
      (0...random.below(most)).map { _ in parts[random.below(parts.count)] }.joined()
    }
    let parts = ["ship", "SHIP", "ſhip", "sea", "an", "Öl", "ος", "ΟΣ", "1", " ", " ", "-"]
    let values = (0..<400).map { _ in "'\(joined(parts, 6))'" } + ["NULL", "''"]
    var twins = try Twins("text", index: "USING gin (v gin_trgm_ops)", values, seed: seed)
    let patterns = parts + ["(sea|ship)", "(an)?", "(ship)+", ".", "[a-s]", "\\m", "(?!sea)", "p*", "(an|)"]
    for _ in 0..<150 {
      let threshold = ["0", "0.1", "0.3", "0.5", "0.6", "1"][random.below(6)]
      for name in ["similarity", "word_similarity", "strict_word_similarity"] {
        _ = twins.session.lines("SET pg_trgm.\(name)_threshold = \(threshold)")
      }
      let (text, pattern) = ("(SELECT '\(joined(parts, 4))'::text)", "(SELECT '\(joined(patterns, 3))'::text)")
      let conditions = [
        "v % \(text)", "\(text) <% v", "v %>> \(text)", "v ~ \(pattern)", "v ~* \(pattern)",
        "v ILIKE '%' || \(text) || '_%'",
      ]
      twins.compare("SELECT id FROM $ WHERE \(conditions[random.below(6)]) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 60)
    twins.helped = 0
    for _ in 0..<30 {
      let text = "'\(joined(parts, 4))'"
      let distance = ["v <-> \(text)", "\(text) <<-> v", "v <->>> \(text)"][random.below(3)]
      twins.compare("SELECT \(distance) FROM $ ORDER BY 1 LIMIT \(1 + random.below(8))", seed: seed)
    }
    #expect(twins.helped >= 20)
  }

  /// Two who each look for what is near, and add a point: they conflict where one adds what the other has looked for.
  @Test(arguments: [true, false])
  func searchesConflictWhereTheyLooked(_ areNear: Bool) throws {
    let database = try TestSQL()
    let sessions = [database.session(), database.session()]
    _ = sessions[0].lines(
      """
      CREATE TABLE place (id int PRIMARY KEY, at point); CREATE INDEX ON place USING gist (at);
      INSERT INTO place SELECT i, point(i % 50, i / 50) FROM generate_series(1, 2500) i; ANALYZE
      """)
    let points = ["point(10.5, 10.5)", areNear ? "point(10.6, 10.6)" : "point(40.5, 40.5)"]
    for (session, point) in zip(sessions, points) {
      _ = session.lines("BEGIN ISOLATION LEVEL SERIALIZABLE")
      #expect(session.lines("SELECT count(*) FROM place WHERE at <@ circle(\(point), 0.4)") == ["count", "0"])
    }
    let said = zip(sessions, points).enumerated().flatMap { place, pair in
      pair.0.lines("INSERT INTO place VALUES (\(-place), \(pair.1)); COMMIT")
    }
    #expect(said.contains { $0.contains("40001") } == areNear, "\(said)")
  }
}
