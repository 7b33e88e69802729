import Synod
import Testing

/// Which rows and columns followers are sent.
@Suite struct PublicationTests {
  private let database: Database

  init() throws {
    database = try Database.inMemory()
    try database.execute(
      """
      CREATE TABLE t (id int PRIMARY KEY, a text, b text);
      CREATE TABLE root (id int, a text, b text) PARTITION BY LIST (id);
      CREATE TABLE part (id int, b text, a text); ALTER TABLE root ATTACH PARTITION part DEFAULT
      """)
  }

  /// The texts in the inserts that are told of two rows.
  private func sent(by publications: String, of table: String = "t", columns: String = "id, a, b") throws -> [String] {
    try database.execute("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
    try database.execute(
      "INSERT INTO \(table) (\(columns)) SELECT \(columns) FROM (VALUES (1, '<a1>', '<b1>'), (2, '<a2>', '<b2>')) v (id, a, b)"
    )
    return try database.query(
      """
      SELECT (regexp_matches(encode(data, 'escape'), '<([ab][12])>', 'g'))[1]
      FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', '\(publications)')
      """
    ).compactMap { $0[0].text }
  }

  private func refusal(_ text: String) -> String {
    do { try database.execute(text) } catch { return "\(error)" }
    return ""
  }

  @Test(arguments: ["p,q", "q,p"]) func theTopmostTableDecides(_ names: String) throws {
    try database.execute(
      """
      CREATE PUBLICATION p FOR TABLE root (id, a) WHERE (id > 1) WITH (publish_via_partition_root);
      CREATE PUBLICATION q FOR TABLE part (id, a)
      """)
    #expect(try sent(by: names, of: "root") == ["a2"])
  }

  @Test(arguments: [
    ("TABLE t WHERE (id > 1)", "TABLE t WITH (publish = 'truncate, update')", ["a2", "b2"]),
    ("TABLE t WHERE (id > 1)", "TABLE t (id, a, b) WHERE (id = 1)", ["a1", "b1", "a2", "b2"]),
    ("TABLE t WHERE (id > 1), TABLES IN SCHEMA public", "TABLE root", ["a1", "b1", "a2", "b2"]),
    ("TABLE t (id, a), part (a)", "TABLE part (b)", ["a1", "a2"]),
  ])
  func twoPublications(_ first: String, _ second: String, _ expected: [String]) throws {
    try database.execute("CREATE PUBLICATION p FOR \(first); CREATE PUBLICATION q FOR \(second)")
    #expect(try sent(by: "p,q") == expected)
  }

  @Test(arguments: ["(a)", "WHERE (a > '')"]) func aColumnThatIsNeededTakesItsTableAlong(_ member: String) throws {
    try database.execute("CREATE PUBLICATION p FOR TABLE t \(member)")
    #expect(refusal("ALTER TABLE t DROP a").contains("other objects depend on it"))
    try database.execute("ALTER TABLE t DROP a CASCADE")
    #expect(try sent(by: "p", columns: "id, b") == [])
  }

  @Test func oneOfSeveralListedColumnsMayGo() throws {
    try database.execute("CREATE PUBLICATION p FOR TABLE t (a, b); ALTER TABLE t DROP a")
    #expect(try sent(by: "p", columns: "id, b") == ["b1", "b2"])
  }

  @Test func filtersStayComputable() throws {
    try database.execute(
      """
      CREATE EXTENSION hstore;
      CREATE FUNCTION f(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 > 1; END';
      CREATE PUBLICATION p FOR TABLE t WHERE (id > 1 AND exist(hstore(a, b), a))
      """)
    for filter in ["f(id)", "a = current_setting('app.tenant', true)", "id = pg_backend_pid()"] {
      #expect(
        refusal("CREATE PUBLICATION q FOR TABLE t WHERE (\(filter))").contains("invalid publication WHERE"), "\(filter)"
      )
    }
    #expect(refusal("ALTER TABLE t ALTER id TYPE text").contains("operator does not exist"))
    try database.execute("ALTER TABLE t ALTER id TYPE bigint")
    #expect(try sent(by: "p") == ["a2", "b2"])
  }

  /// Only large transactions are streamed.
  @Test func aTransactionIsLargeByWhatItDeletes() throws {
    for text in [
      "INSERT INTO t SELECT i, repeat('x', 1 << 20) FROM generate_series(1, 20) i; CREATE PUBLICATION p FOR TABLE t",
      "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", "DELETE FROM t WHERE id = 1",
      "DELETE FROM t WHERE id > 2; UPDATE t SET a = ''; INSERT INTO t VALUES (0)",
    ] { try database.execute(text) }
    let letters = try database.query(
      """
      SELECT string_agg(chr(get_byte(data, 0)), '') FILTER (WHERE chr(get_byte(data, 0)) <> 'R')
      FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '2', 'publication_names', 'p', 'streaming', 'on')
      """)
    #expect(letters[0][0].text == "BDCS" + String(repeating: "D", count: 18) + "UIEc")
  }
}
