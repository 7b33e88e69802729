import SQL
import Testing
import Values

/// Rows of system relations that are made for one value, against all of them filtered.
@Suite struct SystemFocusTests {
  private static let schema = """
    CREATE SCHEMA s; CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TYPE pair AS (a int, b mood);
    CREATE DOMAIN small AS int CONSTRAINT little CHECK (VALUE < 9); CREATE TYPE span AS RANGE (subtype = int);
    CREATE TABLE t (id serial PRIMARY KEY, n small UNIQUE, m mood DEFAULT 'a' CHECK (m < 'b'), up int REFERENCES t);
    CREATE TABLE s.t (id int GENERATED ALWAYS AS IDENTITY CONSTRAINT little REFERENCES public.t, p pair);
    CREATE TABLE _t (s span); CREATE TABLE s (n int) INHERITS (s.t); CREATE INDEX ON s.t ((id + 1));
    CREATE TABLE parts (id int PRIMARY KEY, t int REFERENCES t) PARTITION BY LIST (id);
    CREATE TABLE s.part PARTITION OF parts DEFAULT; CREATE VIEW s.v AS SELECT id, m FROM t;
    CREATE MATERIALIZED VIEW m AS SELECT * FROM s.v; CREATE SEQUENCE s.numbers; CREATE TEMP TABLE own (id serial);
    CREATE FUNCTION s.abs() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER t BEFORE INSERT ON parts FOR EACH ROW EXECUTE FUNCTION s.abs();
    COMMENT ON TABLE t IS 'all'; COMMENT ON COLUMN t.n IS 'one'; COMMENT ON TYPE mood IS 'how';
    SELECT lo_create(0), lo_create(0);
    SELECT synod_release_lease(n, synod_acquire_lease(n, '1 hour')) FROM unnest('{a,ab}'::text[]) n
    """

  @Test func eachValueFindsAllOfItsRows() throws {
    let sql = try TestSQL()
    let session = sql.session()
    try #require(!session.lines(Self.schema).contains { $0.hasPrefix("ERROR") })
    var asked = 0
    for relation in SystemCatalog.all {
      let name = (relation.schema == .informationSchema ? "information_schema." : "") + relation.name
      for column in relation.keyColumns.sorted() {
        let groups = session.lines(
          """
          SELECT quote_literal(\(column)), count(*), md5(string_agg(r::text, '' ORDER BY r::text)) FROM \(name) r
          GROUP BY \(column) ORDER BY \(column) DESC
          """
        ).dropFirst()
        try #require(!groups.isEmpty, "\(name) has no rows")
        // The database's own have the highest numbers; of the system's thousands some.
        for (place, group) in groups.enumerated() where groups.count < 400 || place < 100 || place % 40 == 0 {
          let value = group.prefix { $0 != " " }
          // No rows are kept for a new catalog.
          _ = session.lines("COMMENT ON SCHEMA s IS 'same'")
          let found = session.lines(
            "SELECT count(*), md5(string_agg(r::text, '' ORDER BY r::text)) FROM \(name) r WHERE \(column) = \(value)")
          #expect("\(value) | \(found.last ?? "")" == group, "\(name).\(column)")
          asked += 1
        }
      }
    }
    #expect(asked > 1000)
  }

  /// A statement that looks a row up for each of another's sees one catalog, whatever its functions define meanwhile.
  @Test func aScanKeepsItsCatalog() throws {
    let sql = try TestSQL()
    let answer = sql.session().lines(
      """
      CREATE TABLE a (n int); CREATE TABLE b (n int);
      CREATE FUNCTION gone() RETURNS int LANGUAGE plpgsql AS 'BEGIN ALTER TABLE IF EXISTS b RENAME TO c; RETURN 1; END';
      SELECT sum((SELECT count(*) FROM pg_class WHERE relname = v.name) * gone()) FROM (VALUES ('a'), ('b')) v (name)
      """)
    #expect(answer.last == "2")
  }
}
