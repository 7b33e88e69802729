import Platform
import SQL
import Testing

/// Conditions that an index serves only roughly, so that its rows are tested again: a table with one answers as a table without, and reads less.
/// `(SELECT … LIMIT 1)` hides a value from the planner, so that the index is searched whatever it is.
@Suite struct SearchIndexTests {
  /// The same rows in `found`, which has the index, and in `bare`.
  private struct Twins {
    let database: TestSQL
    let session: SQLSession
    var helped = 0

    init(_ type: String, index: String, _ values: [String], seed: UInt64, setUp: String = "") throws {
      database = try TestSQL()
      session = database.session()
      let rows = values.enumerated().map { "(\($0), \($1))" }.joined(separator: ", ")
      let said = session.lines(
        """
        CREATE EXTENSION ltree; CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin; CREATE EXTENSION citext;
        \(setUp)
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

  /// The lists of the trigrams that all texts begin with are not read to their ends.
  @Test(arguments: [1, 2] as [UInt64])
  func textsThatBeginAlikeAreFound(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func word() -> String { "'a" + String((0..<4).map { _ in Array("bcdefghijklm")[random.below(12)] }) + "'" }
    var twins = try Twins("text", index: "USING gin (v gin_trgm_ops)", (0..<1500).map { _ in word() }, seed: seed)
    _ = twins.session.lines("SET pg_trgm.word_similarity_threshold = 0.6; SET pg_trgm.similarity_threshold = 0.45")
    for round in 0..<16 {
      twins.compare("SELECT id FROM $ WHERE v \(round % 2 == 0 ? "%" : "%>") \(word()) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 4)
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
    // From afar the table is read, and sorted in parts.
    for skipped in [0, 100, 700] {
      twins.compare(
        "SELECT v <-> '(-9000, 20)' FROM $ ORDER BY 1 OFFSET (SELECT \(skipped)) LIMIT (SELECT 400)", seed: 1)
    }
    #expect(twins.helped == 4)
    // The rows before an id may be very few.
    twins.compare("SELECT v <-> '(7, 7)' FROM $ WHERE id < (SELECT 9) ORDER BY 1 LIMIT 2", seed: 1)
    #expect(twins.helped == 4)
  }

  /// A search begins as wide as the one before had to be, which in a town is far too wide.
  @Test(arguments: ["point", "circle"]) func theNearestAreFoundInTownAndCountry(_ type: String) throws {
    let places =
      (0..<3000).map { "point(\($0 % 55) * 0.001, \($0 / 55) * 0.0013)" } + (1...40).map { "point(\($0 * 90), 3e6)" }
    let values = places.enumerated().map { type == "point" ? $1 : "circle(\($1), \($0 % 7) * 0.0002)" }
    var twins = try Twins(type, index: "USING gist (v)", values, seed: 1)
    twins.compare(
      """
      SELECT i, d FROM generate_series(1, 30) i,
      LATERAL (SELECT v <-> CASE WHEN i % 3 = 0 THEN point(i * 99, 3e6 + i) ELSE point(i * 0.0017, 0.03) END AS d
        FROM $ ORDER BY 1 LIMIT 9) n ORDER BY 1, 2
      """, seed: 1)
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
    twins.helped = 0
    for _ in 0..<60 {
      let paths = "(SELECT ARRAY['\(joined(labels, least: 0))', NULL, '\(joined(labels, least: 1))']::ltree[])"
      let patterns = "(SELECT ARRAY['\(joined(items, least: 1))', 'b.\(joined(items, least: 1))']::lquery[])"
      let conditions = [
        "v <@ \(paths)", "v @> \(paths)", "\(paths) @> v", "\(paths) <@ v", "v <@ ANY (\(paths)::ltree[])",
        "v ? \(patterns)", "\(patterns) ? v",
      ]
      twins.compare("SELECT id FROM $ WHERE \(conditions[random.below(7)]) ORDER BY id", seed: seed)
    }
    #expect(twins.helped >= 40)
  }

  /// Ranges of all lengths, on a grid so that they touch.
  private static func range(_ type: String, _ random: inout SeededRandomness) -> String {
    if random.below(12) == 0 { return "\(random.below(2) == 0 ? "'empty'" : "NULL")::\(type)" }
    let lower = random.below(200) - 100
    let ends = [lower, lower + [0, 1, 1, 2, 3, 4, 5, 16, 70][random.below(9)]].map {
      random.below(25) == 0 ? "NULL" : element(type, $0)
    }
    return "\(type)(\(ends[0]), \(ends[1]), '\(["[)", "[]", "(]"][random.below(3)])')"
  }

  private static func element(_ type: String, _ number: Int) -> String {
    type == "tstzrange" ? "to_timestamp(\(number))" : type == "numrange" ? "\(number) / 4.0" : "\(number)"
  }

  @Test(arguments: ["int4range", "numrange", "tstzrange"], 1...8 as ClosedRange<UInt64>)
  func rangesBesideOtherColumnsAreFound(_ type: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let room = "nullif(id % 4, 3)"
    let keys = ["(\(room)), v", "v, (\(room))", "(id % 2), (\(room)), v", "(\(room)), v, id"][Int(seed - 1) / 2]
    let values = (0..<600).map { _ in Self.range(type, &random) }
    var twins = try Twins(type, index: "USING gist (\(keys))", values, seed: seed)
    for round in 0..<80 {
      let other = "(SELECT \(random.below(4) == 0 ? values[random.below(600)] : Self.range(type, &random)))"
      let symbol = ["&&", "@>", "<@", "-|-", "=", "<", ">="][random.below(7)]
      let tests = [
        "v \(symbol) \(other)", "\(other) \(symbol) v", "v @> (SELECT \(Self.element(type, random.below(200) - 100)))",
      ]
      let rooms = ["\(room) = 1", "\(room) IN (2, 0)", "\(room) IS NULL"][random.below(3)]
      let order = ["id", "\(room) DESC, id", "v, id LIMIT 9"][random.below(3)]
      let condition = "id % 2 = \(random.below(2)) AND \(rooms) AND \(tests[random.below(3)])"
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY \(order)", seed: seed)
      guard round == 40 else { continue }
      let moved = Self.range(type, &random)
      for table in ["found", "bare"] { _ = twins.session.lines("UPDATE \(table) SET v = \(moved) WHERE id % 7 = 0") }
    }
    #expect(twins.helped >= 20)
  }

  /// Some values are alike in their first 8 bytes.
  @Test(
    arguments: [
      ("float8", ["'-inf'", "-1e300", "-2.5", "'-0'", "0", "1e-9", "1", "7.25", "1e12", "'inf'", "'NaN'"]),
      ("float4", ["-3", "0", "0.1", "0.3", "9", "'NaN'"]), ("time", ["'00:00'", "'08:00'", "'08:00:01'", "'24:00'"]),
      ("interval", ["'-9000000 years'", "'-1 day'", "'0'", "'24 h'", "'1 day'", "'1 mon'", "'9000000 years'"]),
      ("inet", ["'0.0.0.0'", "'10.0.0.0/8'", "'10.0.0.1'", "'10.9.0.0'", "'::1'", "'::2'", "'ff::'"]),
    ], ["v", "(id % 2), v"])
  func rangesOfOwnTypesAreFound(_ kind: (subtype: String, ascending: [String]), _ keys: String) throws {
    var random = SeededRandomness(seed: 1)
    let values = kind.ascending.map { "(\($0))::\(kind.subtype)" } + ["NULL"]
    func range() -> String {
      let low = random.below(values.count - 1)
      let ends = [random.below(9) == 0 ? "NULL" : values[low], values[min(low + random.below(3), values.count - 1)]]
      return "own(\(ends[0]), \(ends[1]), '\(["[)", "[]"][random.below(2)])')"
    }
    var twins = try Twins(
      "own", index: "USING gist (\(keys))", (0..<300).map { _ in range() }, seed: 1,
      setUp: "CREATE TYPE own AS RANGE (subtype = \(kind.subtype));")
    for _ in 0..<40 {
      let test =
        random.below(3) == 0
        ? "@> (SELECT \(values[random.below(values.count - 1)]) LIMIT 1)"
        : "\(["&&", "@>", "<@", "-|-", "="][random.below(5)]) (SELECT \(range()) LIMIT 1)"
      twins.compare("SELECT id FROM $ WHERE id % 2 = 1 AND v \(test) ORDER BY id + 0", seed: 1)
    }
    #expect(twins.helped >= 10)
  }

  @Test(arguments: [1, 2] as [UInt64]) func pathsBehindATenantAreFound(_ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    func path() -> String {
      (0..<random.below(4)).map { _ in ["a", "ab", "b"][random.below(3)] }.joined(separator: ".")
    }
    let values = (0..<600).map { _ in "'\(path())'" } + ["NULL"]
    var twins = try Twins(
      "ltree, tenant int GENERATED ALWAYS AS (id % 3) STORED", index: "USING gist (tenant, v)", values, seed: seed)
    for _ in 0..<60 {
      let pattern = ["a.*", "*.b", "a*.b", "ab.a.*{1}"][random.below(4)]
      let tests = [
        "v @> (SELECT '\(path())'::ltree LIMIT 1)", "v ~ (SELECT '\(pattern)'::lquery LIMIT 1)",
        "v <@ (SELECT ARRAY['\(path())', 'b.a']::ltree[] LIMIT 1)",
      ]
      let tenant = ["0", "1", "2", "NULL::int", "5000000000"][random.below(5)]
      let query =
        "SELECT id FROM $ WHERE tenant = (SELECT \(tenant) LIMIT 1) AND \(tests[random.below(3)]) ORDER BY id + 0"
      twins.compare(query, seed: seed)
      let plan = twins.session.lines("EXPLAIN " + query.replacing("$", with: "found"))
      #expect(plan.contains { $0.contains("Index Cond") && $0.contains("(v ") }, "\(plan)")
    }
  }

  /// Tenants of no, few and many rows; some rows have no place.
  @Test(arguments: [1, 2] as [UInt64]) func theNearestOfAnyTenantAreFound(_ seed: UInt64) throws {
    let values = (0..<3000).map { $0 % 97 == 0 ? "NULL" : "point(\($0 % 50), \($0 / 50))" }
    let tenant = "CASE WHEN id % 300 = 0 THEN 1 WHEN id > 2900 THEN 2 WHEN id > 2400 THEN 3 ELSE 4 END"
    var twins = try Twins(
      "point, tenant int GENERATED ALWAYS AS (\(tenant)) STORED", index: "USING gist (tenant, v)", values, seed: seed)
    for given in ["0", "1", "2", "3", "4", "NULL::int", "5000000001"] {
      for skipped in [0, 8, 95, 495] {
        let query = """
          SELECT v <-> '(7, 7)' FROM $ WHERE tenant = (SELECT \(given) LIMIT 1) ORDER BY 1 OFFSET (SELECT \(skipped) LIMIT 1) LIMIT 4
          """
        twins.compare(query, seed: seed)
      }
      let first = "SELECT v <-> '(7, 7)' FROM $ WHERE tenant = (SELECT \(given) LIMIT 1) ORDER BY 1 LIMIT 4"
      twins.compare(first, seed: seed)
      #expect(
        twins.session.lines("EXPLAIN " + first.replacing("$", with: "found")).contains { $0.contains("Order By") })
    }
  }

  /// A span cannot be decoded, nor what is behind it.
  @Test func columnsBehindARangeComeFromTheRow() throws {
    let values = (0..<600).map { "int4range(\($0), \($0 + 3))" }
    var twins = try Twins(
      "int4range, room int GENERATED ALWAYS AS (id % 200) STORED, n int GENERATED ALWAYS AS (-id) STORED",
      index: "USING gist (room, v, n, id)", values, seed: 1)
    for rest in ["room = 1", "room IN (1, 2) AND n < -300", "room < 2 AND id > 9", "room = 1 AND v @> 202"] {
      for columns in ["id", "n", "room, id"] {
        twins.compare("SELECT \(columns) FROM $ WHERE \(rest) ORDER BY room, n + 0", seed: 1)
        twins.compare("SELECT \(columns) FROM $ WHERE \(rest) ORDER BY room, id + 0", seed: 1)
      }
    }
    #expect(twins.helped >= 20)
  }

  /// Also in whatever room, and with an exclusion constraint's index.
  @Test(arguments: [
    "CREATE INDEX ON t USING gist (room, v)", "ALTER TABLE t ADD EXCLUDE USING gist (room WITH =, v WITH &&)",
  ])
  func fewOfARoomsRangesAreRead(_ definition: String) throws {
    let test = try TestSQL()
    let session = test.session()
    _ = session.lines(
      """
      CREATE EXTENSION btree_gist; CREATE TABLE t (id int PRIMARY KEY, room int, v int4range);
      INSERT INTO t SELECT i, i % 3, int4range(i, i + i % 4) FROM generate_series(1, 6000) i WHERE i % 4 > 0 OR i < 9;
      \(definition); ANALYZE
      """)
    let cases = [
      ("room = 1 AND v @> 3001", "3001"), ("v && '[3000,3002)'", "2999 3001"),
      ("room = 1 AND v <@ '[3000,3006)'", "4 3001"), ("room = 2 AND v @> '[3000,3002)'::int4range", "2999"),
      ("room = 2 AND v @> (SELECT 'empty'::int4range LIMIT 1) AND id + 0 < 9", "2 5 8"),
      ("room = 1 AND v @> ANY ('{3001, 7, 8, 7}'::int[])", "7 3001"),
      ("room = 1 AND v && '{[7,8), [9,10), [3001,3002)}'::int4multirange", "7 3001"),
      ("room = 1 AND v >> int4range(0, 5995)", "5995 5998"), ("room = 1 AND '[10,11)' >> v", "1 7"),
      ("room = 1 AND v >> '[0,1)' AND v @> 3001", "3001"),
    ]
    for (condition, ids) in cases {
      let query = "SELECT id FROM t WHERE \(condition) ORDER BY id + 0"
      #expect(session.lines(query).dropFirst().joined(separator: " ") == ids, "\(condition)")
      let plan = session.lines("EXPLAIN " + query)
      let symbol = ["@", "&&", ">>"].first(where: condition.contains) ?? ""
      #expect(plan.contains { $0.contains("Index Cond") && $0.contains(symbol) }, "\(plan)")
    }
  }

  @Test(arguments: ["int4range", "numrange", "tstzrange"], [1, 2] as [UInt64])
  func rangesAreFoundBySeveralOthersAndBySides(_ type: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let values = (0..<1200).map { _ in Self.range(type, &random) }
    for keys in ["v", "(id % 2), v"] {
      var twins = try Twins(type, index: "USING gist (\(keys))", values, seed: seed, setUp: "SET enable_seqscan = off;")
      for _ in 0..<40 {
        let others = (0...random.below(random.oneIn(8) ? 100 : 4)).map { _ in Self.range(type, &random) }
        let (list, symbol) = (
          "ARRAY[\(others.joined(separator: ", "))]",
          ["&&", "@>", "<@", "-|-", "<<", ">>", "&<", "&>"][random.below(8)]
        )
        let query = ["(SELECT \(others[0]))", "ANY (\(list))", "(SELECT range_agg(r) FROM unnest(\(list)) r)"]
        twins.compare(
          "SELECT id FROM $ WHERE id % 2 = 1 AND v \(symbol) \(query[random.below(3)]) ORDER BY id + 0", seed: seed)
      }
      #expect(twins.helped >= 20)
    }
  }

  @Test(arguments: [3, 300]) func whatLiesBetweenSeveralRangesIsNotFetched(_ count: Int) throws {
    let session = try TestSQL().session()
    _ = session.lines(
      """
      CREATE EXTENSION btree_gist; CREATE TABLE t (room int, v int4range, EXCLUDE USING gist (room WITH =, v WITH &&));
      INSERT INTO t SELECT 1, int4range(i, i + 1) FROM generate_series(1, 9000) i; ANALYZE; CREATE SEQUENCE fetched
      """)
    let times = "ARRAY(SELECT generate_series(1, 9000, \(9000 / count)))"
    let query = "SELECT count(*) FROM t WHERE nextval('fetched') > 0 AND room = 1 AND v @> ANY (\(times))"
    #expect(session.lines(query).last == "\(count)")
    let fetched = try #require(session.lines("SELECT currval('fetched')").last.flatMap { Int($0) })
    #expect((count...2 * count).contains(fetched))
  }

  /// Which side has few ranges shows only when the statement runs.
  @Test(arguments: [(2990, 10, true), (10, 2990, false)])
  func aLongSideIsLeftToTheTable(_ end: Int, _ count: Int, _ isByIndex: Bool) throws {
    let twins = try Twins("int4range", index: "USING gist (v)", (0..<3000).map { "'[\($0),\($0 + 1))'" }, seed: 1)
    let query = "SELECT count(*) FROM found WHERE v >> (SELECT int4range(0, \(end)))"
    #expect(twins.session.lines(query).last == "\(count)")
    let plan = twins.session.lines("EXPLAIN ANALYZE " + query)
    #expect(plan.contains { $0.contains("Lists:") && $0.contains(" fetched=0 ") != isByIndex }, "\(plan)")
    // Long sides, then short ones, which are searched again after some were left out.
    let join =
      "SELECT count(*) FROM generate_series(0, 39) g, LATERAL (SELECT FROM found WHERE v >> int4range(0, "
      + "CASE WHEN g < 5 THEN 1000 ELSE 2999 END) OFFSET 0) x"
    #expect(twins.session.lines(join).last == "10035")
    let lists = twins.session.lines("EXPLAIN ANALYZE " + join).first { $0.contains("Lists:") }
    #expect(lists?.contains(" fetched=0 ") == false, "\(lists ?? "")")
  }

  /// The beginnings have wildcards and escapes of their own.
  @Test(arguments: ["(v)", "(v DESC)"], [1, 2] as [UInt64])
  func textsAreFoundByWhatOthersBeginWith(_ index: String, _ seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    let parts = ["a", "b", "/", "é", "%", "_", "\\\\", "\\%", "z"]
    func text() -> String { "'" + (0..<random.below(5)).map { _ in parts[random.below(parts.count)] }.joined() + "'" }
    var twins = try Twins("text", index: index, (0..<3000).map { _ in text() } + ["NULL"], seed: seed)
    for _ in 0..<30 {
      let test = ["v LIKE w || '%'", "v LIKE w || '/' || '%'", "v ^@ w", "starts_with(v, w || 'a')"][random.below(4)]
      twins.compare(
        "SELECT w, (SELECT sum(id) FROM $ WHERE \(test)) FROM (VALUES (\(text())), (\(text())), (NULL)) o (w)",
        seed: seed)
    }
    #expect(twins.helped >= 25)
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

  /// Around the nights in which clocks are set, a day that a zone left out, and the ends of time.
  @Test(
    arguments: ["date", "timestamp", "timestamptz"], ["Europe/Berlin", "America/Sao_Paulo", "Pacific/Apia", "-150"])
  func daysOfOtherTypesAreFound(_ type: String, _ zone: String) throws {
    var random = SeededRandomness(seed: 1)
    func moment(_ type: String) -> String {
      if random.below(15) == 0 {
        let far = type == "date" ? "5000000-01-01" : "294276-12-24"
        return "'\(["infinity", "-infinity", far, "4713-01-09 BC"][random.below(4)])'::\(type)"
      }
      let night = ["2024-03-31", "2024-10-27", "2017-10-15", "2018-02-18", "2011-12-30", "1999-12-31"][random.below(6)]
      let minutes = random.below(4) == 0 ? 720 * (random.below(9) - 4) : 30 * (random.below(20) - 8)
      let base = type == "timestamptz" ? "timestamptz '\(night) 00:00+00'" : "timestamp '\(night)'"
      return "(\(base) + interval '\(minutes) min')::\(type)"
    }
    var twins = try Twins(type, index: "(v)", (0..<400).map { _ in moment(type) } + ["NULL"], seed: 1)
    _ = twins.session.lines("SET TIME ZONE '\(zone)'")
    let others = ["date", "timestamp", "timestamptz"].filter { $0 != type }
    for _ in 0..<90 {
      let value = "(SELECT \(moment(others[random.below(2)])) LIMIT 1)"
      let condition = ["v = \(value)", "v < \(value)", "v <= \(value)", "\(value) < v", "v >= \(value)"][
        random.below(5)]
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: 1)
    }
    #expect(twins.helped >= 40)
  }

  /// Constants that the planner would convert to the column's type, were they not at the ends of time.
  @Test(arguments: ["date", "timestamp", "timestamptz"], ["date", "timestamp"])
  func constantsAtTheEndsOfTimeCompare(_ type: String, _ other: String) throws {
    let database = try TestSQL()
    let session = database.session()
    _ = session.lines("SET TIME ZONE 'Asia/Tokyo'; CREATE TABLE t (v \(type)); INSERT INTO t VALUES ('2000-01-01')")
    for condition in ["> '-infinity'", "> '4714-11-24 BC'", "< '294276-12-31'", "< 'infinity'"] {
      #expect(session.lines("SELECT count(*) FROM t WHERE v \(condition)::\(other)").last == "1", "\(condition)")
    }
  }

  /// A date or a timestamp has one place among the keys of each other type.
  @Test(arguments: [("date", "timestamp"), ("timestamp", "date"), ("timestamptz", "date")], ["", "="])
  func entriesBetweenDaysAreNotTestedAgain(_ types: (column: String, value: String), _ orEqual: String) throws {
    let values = (0..<1000).map { "(timestamp '2000-01-01' + \($0) * interval '12 hours')::\(types.column)" }
    var twins = try Twins(types.column, index: "(v DESC)", values, seed: 1)
    for time in ["00:00", "12:00"] {
      let ends = ["2000-02-01", "2000-02-05"].map { "(SELECT '\($0) \(time)'::\(types.value))" }
      let query = "SELECT id FROM $ WHERE v >\(orEqual) \(ends[0]) AND v <\(orEqual) \(ends[1]) ORDER BY id"
      twins.compare(query, seed: 1)
      let plan = twins.session.lines("EXPLAIN " + query.replacing("$", with: "found"))
      #expect(!plan.contains { $0.contains("Filter") }, "\(plan)")
    }
    #expect(twins.helped == 2)
  }

  /// 02:30 of the night that has none is an hour after 01:30, and of the night that has two it is the later.
  @Test(arguments: [
    "v >= timestamptz '2024-03-31 01:15+00' AND v < '2024-04-01'",
    "v <= timestamptz '2024-03-31 01:45+00' AND v > '2024-03-30'",
    "v >= timestamptz '2024-10-27 00:45+00' AND v < '2024-10-28'",
  ])
  func timesThatClocksSkipOrRepeatAreFound(_ condition: String) throws {
    let nights = ["2024-03-31", "2024-10-27"].flatMap { day in (1...3).map { "'\(day) 0\($0):30'" } }
    let others = (0..<1000).map { "timestamp '2000-01-01' + \($0) * interval '1 day'" }
    var twins = try Twins("timestamp", index: "(v)", nights + others, seed: 1)
    _ = twins.session.lines("SET TIME ZONE 'Europe/Berlin'")
    twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: 1)
    #expect(twins.helped == 1)
  }

  @Test(arguments: [("real", "float8"), ("float8", "real")])
  func fractionsOfTheOtherWidthAreFound(_ type: String, _ other: String) throws {
    let numbers = [
      "0", "-0", "0.1", "0.3", "-0.1", "1.5", "16777216", "16777217", "1e38", "NaN", "Infinity", "-Infinity",
    ]
    let values = numbers.flatMap { ["'\($0)'", "'\($0)'::real"] } + (0..<400).map { "\($0 - 200)" }
    var twins = try Twins(type, index: "(v)", values, seed: 1)
    for number in numbers + (other == "real" ? [] : ["1e300", "-1e300", "1e-300"]) {
      for symbol in ["=", "<", "<=", ">", ">="] {
        // Between two ends few rows are expected.
        let end = symbol.hasPrefix("<") ? "v >= (SELECT '-Infinity'::\(type))" : "v <= (SELECT 'NaN'::\(type))"
        twins.compare(
          "SELECT id FROM $ WHERE v \(symbol) (SELECT '\(number)'::\(other)) AND \(end) ORDER BY id", seed: 1)
      }
    }
    #expect(twins.helped >= 40)
  }

  /// A scan that follows one to the end looks further ahead, but not where that would count as read.
  @Test(arguments: [1, 100])
  func shapesBehindALimitAreNotRead(_ limit: Int) throws {
    let values = (0..<900).map { "point(\(100 + $0 % 30 * 5), \(100 + $0 / 30 * 5))" }
    let twins = try Twins("point", index: "USING gist (v)", values, seed: 2)
    let (reader, writer) = (twins.session, twins.database.session())
    let said = reader.lines(
      """
      BEGIN; SELECT (SELECT count(*) FROM (SELECT id FROM found WHERE v <@ area LIMIT most) s)
      FROM (VALUES (box '(199,199),(207,207)', 100), (box '(119,119),(137,137)', \(limit))) asked (area, most)
      """)
    #expect(said.last == "\(min(limit, 16))")
    _ = writer.lines(
      "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM found WHERE id = -1; INSERT INTO found VALUES (-2, '(131,131)'); COMMIT"
    )
    #expect(
      reader.lines("INSERT INTO found VALUES (-1, NULL); COMMIT").contains { $0.contains("40001") } == (limit > 1))
  }

  /// Whichever end stands first, and whichever way the index runs: no row is read beyond the narrowest.
  @Test(arguments: ["(v)", "(v DESC)"])
  func theNarrowestEndsCount(_ index: String) throws {
    let values = (0..<2000).map { "timestamp '2020-01-01' + \($0) * interval '1 hour'" }
    var twins = try Twins("timestamp", index: index, values, seed: 1)
    let wide = "v < now() AND v >= (SELECT timestamp '2000-01-01')"
    let narrow =
      "v > (SELECT timestamptz '2020-01-02') AND v < (SELECT timestamp '2020-01-02 05:00') AND v <= '2021-01-01'"
    for condition in ["\(wide) AND \(narrow)", "\(narrow) AND \(wide)"] {
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: 1)
      // What was read shows in what conflicts with it.
      for (added, isRead) in [("2020-01-01 22:30", false), ("2020-01-02 01:30", true), ("2020-01-02 06:30", false)] {
        let (reader, writer) = (twins.session, twins.database.session())
        _ = reader.lines("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM found WHERE \(condition)")
        _ = writer.lines(
          "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM found WHERE id = -1; INSERT INTO found VALUES (-2, '\(added)'); COMMIT"
        )
        let said = reader.lines("INSERT INTO found VALUES (-1, NULL); COMMIT")
        #expect(said.contains { $0.contains("40001") } == isRead, "\(added): \(said)")
        _ = reader.lines("ROLLBACK") + reader.lines("DELETE FROM found WHERE id < 0")
      }
    }
    #expect(twins.helped == 2)
  }

  @Test func rangesOfDecimalsAreFound() throws {
    var random = SeededRandomness(seed: 1)
    let ends = [
      "-1e400", "-1e30", "-2.5", "-1e-30", "0", "0.1", "0.10", "0.1000000000000000000001", "3", "1048576.5", "1e400",
      "NaN",
    ]
    func range() -> String {
      let first = random.below(ends.count)
      let pair = [first, min(first + random.below(3), ends.count - 1)].map { random.below(12) == 0 ? "" : ends[$0] }
      return "'\(random.below(2) == 0 ? "[" : "(")\(pair[0]),\(pair[1])\(random.below(2) == 0 ? "]" : ")")'::numrange"
    }
    var twins = try Twins("numrange", index: "USING gist (v)", (0..<300).map { _ in range() }, seed: 1)
    for _ in 0..<80 {
      let (one, other) = (ends[random.below(ends.count)], ends[random.below(ends.count)])
      let condition = [
        "v && (SELECT \(range()))", "v <@ (SELECT \(range()))", "v @> (SELECT \(range()))", "v = (SELECT \(range()))",
        "v @> (SELECT '\(one)'::numeric)", "v @> ANY ((SELECT '{\(one), NULL, \(other)}')::numeric[])",
      ][random.below(6)]
      twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id", seed: 1)
    }
    #expect(twins.helped >= 50)
  }

  @Test(arguments: [
    ("text", "(v)", "v ~ '^ab'"), ("text", "(v)", "v ~ '^a(b1)2?'"), ("text", "(v)", "v ~* '^1-a'"),
    ("text", "(v)", "v ILIKE '1-a%'"), ("text", "(v)", "v ^@ 'ab1'"), ("varchar", "(v)", "starts_with(v, 'ab1')"),
    ("name", "(v)", "v LIKE 'ab1%'"), ("text", "(v)", "v SIMILAR TO 'ab(1|2)%'"),
    ("text", "(id) WHERE v = ANY ('{ab1, ab2, ab3}')", "v = 'ab1' OR v = 'ab2'"),
    ("text", "(id) WHERE v IN ('ab1', 'ab2', 'ab3')", "v = ANY ('{ab3, ab1}')"),
    ("text", "(nullif(v LIKE 'ab1_', false))", "nullif(v LIKE 'ab1_', false) IS NOT NULL"),
    ("text", "(nullif(v LIKE 'ab1_', false) DESC)", "nullif(v LIKE 'ab1_', false) IS NOT NULL"),
    ("text", "USING gin (v gin_trgm_ops)", "v LIKE ANY ('{%b12%, NULL, %b13%}')"),
    ("citext", "USING gin (v gin_trgm_ops)", "v::text ILIKE '%b12%'"),
    ("text", "USING gin ((id % 400), v gin_trgm_ops)", "id % 400 = 7::bigint"),
  ])
  func isServed(_ type: String, _ index: String, _ condition: String) throws {
    var twins = try Twins(type, index: index, Self.texts, seed: 1)
    twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id + 0", seed: 1)
    #expect(twins.helped == 1)
  }

  /// What only looks as if the index had all of its rows in one place.
  @Test(arguments: [
    ("(v)", "v ~ '^ab1|Z'"), ("(v)", "v ~ '(?n)^ab1'"), ("(v)", "v ~ '(?i)^ab1'"), ("(v)", "v ~ '^ab12*'"),
    ("(v)", "v ~ 'ab1'"), ("(v)", "v !~ '^ab'"), ("(v)", "v ILIKE 'ab1%'"),
    ("USING gin (v gin_trgm_ops)", "v ~* 'Ship'"),
    ("(id) WHERE v = ANY ('{ab1, ab2}')", "v = 'ab1' OR v = 'ab3'"),
    ("(id) WHERE v IN ('ab1', 'ab2')", "v = ANY ('{ab3, ab1}')"),
    ("(id) WHERE v IN ('ab1', 'ab2')", "v <> ALL ('{ab1}')"),
  ])
  func isNotMisled(_ index: String, _ condition: String) throws {
    var twins = try Twins("text", index: index, Self.texts, seed: 1)
    twins.compare("SELECT id FROM $ WHERE \(condition) ORDER BY id + 0", seed: 1)
  }

  private static let texts =
    (0..<1200).map { "'\($0 < 30 ? "ab" : "x")\($0)'" } + ["'AB12'", "'1-a'", "'1-A'", "'ſhip'", "E'Z\\nab1'", "NULL"]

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
