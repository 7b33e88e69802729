import Foundation
import Shell
import Synod
import Testing

/// A dump makes the same database again: its own dump is the same text, and the next rows get the same numbers.
@Suite struct DumpTests {
  /// A database in a directory of its own, through the shell.
  private final class Copy {
    let directory: String
    let connection: LocalConnection
    private let shell: Shell

    init() throws {
      directory = NSTemporaryDirectory() + "dump-\(UUID().uuidString)"
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      connection = try LocalConnection(path: directory + "/db", isReadOnly: false, createsIfMissing: true)
      var options = ShellOptions()
      options.bails = true
      shell = Shell(connection: connection, options: options) { _ in throw CancellationError() }
    }

    deinit {
      _ = shell.close()
      try? FileManager.default.removeItem(atPath: directory)
    }

    func dump() throws -> String {
      let file = directory + "/dump.sql"
      shell.run(text: ".output \(file)\n.dump\n.output")
      return try String(contentsOfFile: file, encoding: .utf8)
    }

    /// Runs a script as the shell reads it; false if anything failed.
    func read(_ script: String) -> Bool {
      shell.run(text: ".output /dev/null\n" + script + "\n.output")
      return !shell.hasFailed
    }

    func run(_ statement: String) -> String {
      let sink = Answer()
      do throws(DatabaseError) { try connection.execute(statement, into: sink) } catch {
        return "\(error.sqlState) \(error.message)"
      }
      return sink.text
    }
  }

  private final class Answer: ResultHandler {
    var text = ""
    func row(_ fields: [String?]) { text += fields.map { $0 ?? "NULL" }.joined(separator: "|") + "\n" }
    func completed(_ tag: String) { text += tag }
  }

  private static func check(_ statements: [String], from seed: UInt64) throws {
    let original = try Copy()
    var failures: [String] = []
    for statement in statements {
      let answer = original.run(statement)
      if answer.prefix(5).allSatisfy({ $0.isNumber || $0.isUppercase }), answer.dropFirst(5).first == " " {
        if !answer.hasPrefix("SELECT ") && !answer.hasPrefix("ALTER ") { failures.append("\(statement): \(answer)") }
      }
    }
    #expect(failures.count * 4 < statements.count, "seed \(seed): \(failures.joined(separator: "\n"))")
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "seed \(seed): the dump cannot be read\n\(dump)")
    let again = try copy.dump()
    if again != dump {
      let lines = zip(dump.split(separator: "\n"), again.split(separator: "\n")).first { $0 != $1 }
      Issue.record("seed \(seed): \(lines.map { "\($0)\nbecame\n\($1)" } ?? "one is longer")")
    }
    let tables = """
      SELECT quote_ident(n.nspname) || '.' || quote_ident(c.relname) FROM pg_class c JOIN pg_namespace n
      ON n.oid = c.relnamespace WHERE c.relkind = 'r' AND n.nspname NOT IN ('pg_catalog', 'information_schema')
      AND c.relpersistence <> 't' ORDER BY 1
      """
    for table in original.run(tables).split(separator: "\n").dropLast() {
      let insert = "INSERT INTO \(table) DEFAULT VALUES RETURNING *"
      for _ in 0..<2 {
        let (expected, found) = (original.run(insert), copy.run(insert))
        // Of several constraints that a row violates, whichever is looked at first is named.
        let isSame = found == expected || expected.hasPrefix("23505 ") && found.hasPrefix("23505 ")
        #expect(isSame, "seed \(seed): \(insert): \(found), not \(expected)")
      }
    }
  }

  /// SYNOD_THOROUGH=1: more of them.
  private static let isThorough = ProcessInfo.processInfo.environment["SYNOD_THOROUGH"] != nil

  /// Views with options and triggers, and materialized ones: with rows and without, upon each other, with indexes.
  @Test func dumpsWhatViewsCanDo() throws {
    try Self.check(
      [
        "CREATE TABLE t (id int PRIMARY KEY, n int)",
        "INSERT INTO t VALUES (1, 10), (2, 20)",
        "CREATE VIEW small AS SELECT id, n FROM t WHERE n < 15 WITH CHECK OPTION",
        "CREATE VIEW own WITH (security_barrier, security_invoker = true, check_option = local) AS SELECT id FROM small WHERE id > 0",
        "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$",
        "CREATE VIEW counted AS SELECT count(*) AS count FROM t",
        "CREATE TRIGGER f INSTEAD OF UPDATE ON counted FOR EACH ROW EXECUTE FUNCTION f()",
        "CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS sum FROM small",
        "CREATE MATERIALIZED VIEW above (top) AS SELECT max(sum) FROM total",
        "CREATE UNIQUE INDEX above_top ON above (top)",
        "CREATE MATERIALIZED VIEW later AS SELECT * FROM t WITH NO DATA",
        "CREATE INDEX ON later (n)",
        "COMMENT ON MATERIALIZED VIEW total IS 'in all'",
        "CREATE TEMP TABLE passing (a int)",
        "CREATE TEMP VIEW over AS SELECT * FROM passing",
      ], from: 0)
  }

  /// What one schema calls in another, what hides behind the system's names, keys that a table needs no more.
  @Test func dumpsTheTriggersOfEachPartition() throws {
    let (original, copy) = (try Copy(), try Copy())
    _ = original.run(
      """
      CREATE TABLE c (k int) PARTITION BY LIST (k); CREATE TABLE b PARTITION OF c DEFAULT PARTITION BY LIST (k);
      CREATE TABLE a PARTITION OF b DEFAULT; CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER r AFTER INSERT ON c FOR EACH ROW EXECUTE FUNCTION f();
      CREATE TRIGGER s AFTER INSERT ON c EXECUTE FUNCTION f(); CREATE TRIGGER s AFTER INSERT ON b EXECUTE FUNCTION f();
      ALTER TABLE c ENABLE ALWAYS TRIGGER r; ALTER TABLE b DISABLE TRIGGER r; ALTER TABLE a ENABLE TRIGGER r
      """)
    _ = copy.run(try original.dump())
    let states = "SELECT string_agg(tgenabled::text, '' ORDER BY tgname, tgrelid::regclass::text) FROM pg_trigger"
    #expect(copy.run(states).contains("ODAOO"))
  }

  @Test func dumpsWhatNamesMean() throws {
    let original = try Copy()
    for statement in [
      "CREATE SCHEMA app", "CREATE FUNCTION f(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1'",
      "CREATE FUNCTION app.f(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 * 100'",
      "CREATE FUNCTION app.single(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 * 1000'",
      "SET search_path = app, public", "CREATE TABLE public.t (a int DEFAULT f(1), b int DEFAULT single(1))",
      "CREATE UNIQUE INDEX ON t (single(a))", "CREATE VIEW public.v AS SELECT f(a) AS f, public.f(a) AS own FROM t",
      "RESET search_path", "CREATE TABLE public.pg_class (id int PRIMARY KEY, up int REFERENCES public.pg_class)",
      "INSERT INTO public.pg_class VALUES (1, 1)", "CREATE TABLE k (id int PRIMARY KEY, up int REFERENCES k)",
      "ALTER TABLE k DROP CONSTRAINT k_pkey CASCADE", "ALTER SCHEMA app RENAME TO shop",
      "CREATE TABLE \"\(String(repeating: "ä", count: 31))\" (\"\(String(repeating: "ö", count: 31))\" serial UNIQUE)",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    #expect(original.run("CREATE OR REPLACE VIEW v AS SELECT f, own FROM v").hasPrefix("42P17 "))
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    #expect(copy.run("INSERT INTO t DEFAULT VALUES RETURNING *") == "100|1000\nINSERT 0 1")
    #expect(copy.run("SELECT * FROM v") == "10000|100\nSELECT 1")
    #expect(copy.run("SELECT * FROM public.pg_class") == "1|1\nSELECT 1")
  }

  @Test(arguments: isThorough ? 1...100 : 1...3)
  func aDumpMakesTheSameDatabase(_ seed: UInt64) throws {
    try Self.check(RandomSchema(seed: seed).statements, from: seed)
  }

  @Test func identityColumnsGoOnWhereTheyStood() throws {
    let original = try Copy()
    _ = original.run(
      "CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY (START WITH 100 INCREMENT BY 10) PRIMARY KEY)")
    for _ in 0..<3 { _ = original.run("INSERT INTO t DEFAULT VALUES") }
    let copy = try Copy()
    #expect(copy.read(try original.dump()))
    #expect(copy.run("INSERT INTO t DEFAULT VALUES RETURNING id").hasPrefix("130\n"))
  }

  /// Functions come before what calls them, triggers after the rows.
  @Test func functionsAndTriggersGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE FUNCTION next_code(n int DEFAULT 1) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT 'c' || n $$",
      "CREATE TABLE t (id int PRIMARY KEY, code text DEFAULT next_code(7), seen int DEFAULT 0)",
      "CREATE FUNCTION seen() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.seen := NEW.seen + 1; RETURN NEW; END $$",
      "CREATE FUNCTION all_of() RETURNS SETOF t LANGUAGE sql AS 'SELECT * FROM t'",
      "CREATE TRIGGER seen BEFORE INSERT ON t FOR EACH ROW WHEN (new.id > 0) EXECUTE FUNCTION seen()",
      "CREATE TRIGGER off BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION seen()",
      "CREATE FUNCTION joined(t text, n int) RETURNS text LANGUAGE sql AS $$ SELECT t || '-' || n $$",
      "CREATE AGGREGATE chain(int) (SFUNC = joined, STYPE = text, FINALFUNC = reverse, INITCOND = 'it''s')",
      "CREATE AGGREGATE rows_of(*) (SFUNC = int8inc, STYPE = int8, INITCOND = '0')",
      "COMMENT ON AGGREGATE chain(int) IS 'one behind the other'",
      "ALTER TABLE t DISABLE TRIGGER off", "INSERT INTO t VALUES (1)",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement)") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    #expect(copy.run("SELECT * FROM all_of()") == "1|c7|1\nSELECT 1")
    #expect(copy.run("INSERT INTO t (id) VALUES (2) RETURNING code, seen") == "c7|1\nINSERT 0 1")
    #expect(copy.run("UPDATE t SET code = 'x' WHERE id = 2 RETURNING seen") == "1\nUPDATE 1")
    #expect(copy.run("SELECT chain(id ORDER BY id), rows_of(*) FROM t") == "2-1-s'ti|2\nSELECT 1")
  }

  /// Types come before what is made of them, the constraints of domains behind the functions that they call.
  @Test func typesGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE SCHEMA s", "CREATE TYPE s.\"Mood\" AS ENUM ('sad', 'it''s', 'ok')",
      "ALTER TYPE s.\"Mood\" ADD VALUE 'calm' BEFORE 'ok'", "COMMENT ON TYPE s.\"Mood\" IS 'how one is'",
      "CREATE FUNCTION is_even(n int) RETURNS boolean LANGUAGE sql IMMUTABLE AS 'SELECT n % 2 = 0'",
      "CREATE DOMAIN even AS int DEFAULT 2 CHECK (is_even(VALUE))",
      "CREATE DOMAIN small AS even NOT NULL CONSTRAINT below CHECK (VALUE < 10)", "COMMENT ON DOMAIN small IS 'x'",
      "CREATE DOMAIN code AS varchar(5) DEFAULT 'a'",
      "CREATE TABLE t (id small PRIMARY KEY, mood s.\"Mood\" DEFAULT 'calm', past s.\"Mood\"[], code code, net cidr)",
      "CREATE INDEX ON t (mood)", "CREATE VIEW v AS SELECT id, mood FROM t WHERE mood > 'sad'::s.\"Mood\"",
      "INSERT INTO t VALUES (DEFAULT, 'it''s', '{sad,\"it''s\"}', DEFAULT, '10/8')",
      "INSERT INTO t VALUES (4)", "CREATE DOMAIN late AS int", "CREATE TABLE early AS SELECT 0::late AS n",
      "ALTER DOMAIN late ADD CHECK (VALUE > 0) NOT VALID",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    #expect(copy.run("SELECT * FROM t ORDER BY mood DESC") == original.run("SELECT * FROM t ORDER BY mood DESC"))
    #expect(copy.run("INSERT INTO t VALUES (3)").hasPrefix("23514 "))
    #expect(copy.run("INSERT INTO t VALUES (10)").hasPrefix("23514 "))
  }

  /// Operators, casts and text search configurations come before what uses them, and extensions before all.
  @Test func signsGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE EXTENSION hstore", "CREATE EXTENSION pg_trgm", "CREATE TYPE mood AS ENUM ('sad', 'ok')",
      "CREATE FUNCTION dist(int, int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT abs($1 - $2)'",
      "CREATE OPERATOR <~> (LEFTARG = int, RIGHTARG = int, FUNCTION = dist, COMMUTATOR = <~>)",
      "CREATE OPERATOR === (LEFTARG = text, RIGHTARG = text, FUNCTION = texteq)",
      "CREATE FUNCTION mood_of(int) RETURNS mood LANGUAGE sql IMMUTABLE AS 'SELECT (enum_range(NULL::mood))[$1]'",
      "CREATE CAST (int AS mood) WITH FUNCTION mood_of(int) AS ASSIGNMENT",
      "CREATE CAST (varchar AS mood) WITH INOUT AS IMPLICIT",
      "CREATE TABLE t (a int CHECK (a <~> 5 < 3), tags hstore DEFAULT 'a=>1', name text)",
      "CREATE INDEX ON t USING gin (name gin_trgm_ops, tags)", "INSERT INTO t VALUES (4, DEFAULT, 'hotel')",
      "CREATE EXTENSION unaccent", "CREATE TEXT SEARCH CONFIGURATION plain (COPY = english)",
      "ALTER TEXT SEARCH CONFIGURATION plain ALTER MAPPING FOR word, hword WITH unaccent, english_stem",
      "ALTER TEXT SEARCH CONFIGURATION plain DROP MAPPING FOR uint",
      "CREATE TABLE page (body text, words tsvector GENERATED ALWAYS AS (to_tsvector('plain', body)) STORED)",
      "INSERT INTO page VALUES ('12 hôtels')",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    #expect(copy.run("SELECT a, tags -> 'a' FROM t WHERE name LIKE '%ote%'") == "4|1\nSELECT 1")
    #expect(copy.run("INSERT INTO t VALUES (9)").hasPrefix("23514 "))
    #expect(copy.run("SELECT 2::mood, 'sad'::varchar::mood, 'a'::text === 'a'") == "ok|sad|t\nSELECT 1")
    #expect(copy.run("SELECT words FROM page") == "'hotel':1\nSELECT 1")
  }

  /// Partitions come with their rows and are put where they belong, before anything refers to rows through the parent.
  @Test func partitionsGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE TABLE e (gone int, id int, day date, kind text DEFAULT 'a', PRIMARY KEY (id, day)) PARTITION BY RANGE (day)",
      "ALTER TABLE e DROP COLUMN gone",
      "CREATE TABLE e1 PARTITION OF e FOR VALUES FROM (MINVALUE) TO ('2025-01-01')",
      "CREATE TABLE e2 PARTITION OF e DEFAULT PARTITION BY HASH (id)",
      "CREATE TABLE e2a PARTITION OF e2 (kind DEFAULT 'b') FOR VALUES WITH (MODULUS 2, REMAINDER 0)",
      "CREATE TABLE e2b PARTITION OF e2 FOR VALUES WITH (MODULUS 2, REMAINDER 1)", "CREATE INDEX ON e (kind)",
      "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$",
      "CREATE TRIGGER f BEFORE INSERT ON e FOR EACH ROW EXECUTE FUNCTION f()",
      "ALTER TABLE e ADD CONSTRAINT known CHECK (kind <> 'z') NOT VALID",
      "INSERT INTO e SELECT i, date '2024-12-25' + i FROM generate_series(1, 12) i",
      "CREATE TABLE a (id int, day date, FOREIGN KEY (id, day) REFERENCES e)",
      "INSERT INTO a VALUES (12, '2025-01-06')",
      "ALTER TABLE e ADD CONSTRAINT own FOREIGN KEY (id, day) REFERENCES e",
      "CREATE TABLE parent (a int NOT NULL, CONSTRAINT low CHECK (a < 100))",
      "CREATE TABLE child (b int) INHERITS (parent)", "INSERT INTO child VALUES (1, 2)",
      "CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM e",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    for query in [
      "SELECT tableoid::regclass, * FROM e ORDER BY id", "SELECT tableoid::regclass, * FROM parent", "SELECT * FROM m",
      "SELECT indexrelid::regclass, indrelid::regclass FROM pg_index ORDER BY 1::text",
      "SELECT tgrelid::regclass, tgname FROM pg_trigger ORDER BY 1::text",
    ] { #expect(copy.run(query) == original.run(query), "\(query)") }
    #expect(copy.run("DELETE FROM e WHERE id = 12").hasPrefix("23503 "))
    #expect(copy.run("INSERT INTO child VALUES (100, 1)").hasPrefix("23514 "))
  }

  /// Types of rows come behind the tables whose rows they have, and tables behind the types of their columns.
  @Test func rowsAsValuesGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE TYPE mood AS ENUM ('sad', 'ok')", "CREATE TYPE address AS (street text, \"City\" varchar(9), mood mood)",
      "COMMENT ON TYPE address IS 'where'", "CREATE TABLE person (name text, home address DEFAULT '(a,b,ok)')",
      "CREATE TYPE pair AS (one person, other person)", "CREATE TABLE a_team (lead person, pairs pair[])",
      "CREATE DOMAIN adult AS person CHECK ((VALUE).name <> '')",
      "CREATE FUNCTION name_of(p person) RETURNS text LANGUAGE sql AS 'SELECT p.name'",
      "CREATE FUNCTION home_of(p person) RETURNS address LANGUAGE sql AS 'SELECT p.home'",
      "CREATE TABLE b (a adult, CHECK ((a).name <> 'x'))", "CREATE INDEX ON person (home)",
      "CREATE INDEX ON person (((home).street), upper(name))",
      "CREATE VIEW v AS SELECT (lead).*, pairs FROM a_team",
      "CREATE FUNCTION f() RETURNS SETOF v LANGUAGE sql AS 'SELECT * FROM v'",
      "INSERT INTO person VALUES ('ann', DEFAULT), ('b b', ROW('x \"y\"', NULL, 'sad'))",
      "INSERT INTO a_team SELECT p, ARRAY[ROW(p, NULL)::pair] FROM person p",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    let rows = "SELECT *, name_of(lead), (home_of(lead)).mood FROM a_team ORDER BY lead"
    #expect(copy.run(rows) == original.run(rows))
    #expect(copy.run("INSERT INTO b VALUES (ROW('', NULL))").hasPrefix("23514 "))
  }

  /// Who is sent changes, whose changes come here, what waits in topics, and who has got how far with it.
  @Test func followersAndMessagesGoOn() throws {
    let original = try Copy()
    for statement in [
      "CREATE SCHEMA s", "CREATE TABLE t (id int PRIMARY KEY, v text, n int NOT NULL UNIQUE)",
      "CREATE TABLE heir () INHERITS (t)", "CREATE TABLE s.u (a int)",
      "CREATE PUBLICATION few FOR TABLE t (id, n) WHERE (v <> 'x'), s.u WITH (publish = 'insert, delete')",
      "CREATE PUBLICATION \"All\" FOR ALL TABLES WITH (publish_via_partition_root = true)",
      "CREATE PUBLICATION parts FOR TABLES IN SCHEMA s, TABLE ONLY t", "ALTER TABLE s.u REPLICA IDENTITY FULL",
      "ALTER TABLE t REPLICA IDENTITY USING INDEX t_n_key",
      "CREATE SUBSCRIPTION sub CONNECTION 'host=127.0.0.1 password=''a b''' PUBLICATION a, \"B\" "
        + "WITH (connect = false, slot_name = x, binary = true)",
      "CREATE SUBSCRIPTION free CONNECTION 'host=127.0.0.1' PUBLICATION a WITH (connect = false, slot_name = NONE)",
      "SELECT synod_create_topic('jobs', '2 days', 1000000)", "SELECT synod_create_topic('none')",
      "SELECT synod_send('jobs', to_jsonb(i)) FROM generate_series(1, 4) i",
      "SELECT synod_send('jobs', '{\"it''s\": [1, \"a, b\"]}')", "SELECT synod_set_consumer('jobs', 'w', 3, 2)",
      "DO $$ BEGIN PERFORM synod_receive('jobs', 'w', 2, '1 day'); PERFORM synod_receive('jobs', 'w'); END $$",
      "SELECT synod_done('jobs', 'w', 2)", "SELECT synod_seek('jobs', 'end', synod_snapshot_version())",
    ] { #expect(original.run(statement).first?.isNumber != true, "\(statement): \(original.run(statement))") }
    let dump = try original.dump()
    let copy = try Copy()
    #expect(copy.read(dump), "\(dump)")
    #expect(try copy.dump() == dump)
    for query in [
      "SELECT * FROM pg_publication_tables ORDER BY 1, 2, 3",
      "SELECT subname, subenabled, subbinary, subconninfo, subslotname, subpublications FROM pg_subscription ORDER BY 1",
      "SELECT name, keep_seconds, keep_bytes, oldest_sent FROM synod_topics ORDER BY 1",
      "SELECT topic, name, next_sent, batches, tries, most_batches FROM synod_consumers ORDER BY 1, 2",
      "SELECT sent, message FROM synod_messages('jobs')",
    ] {
      #expect(copy.run(query) == original.run(query), "\(query)")
    }
    // The first two are still somebody's, the third is done.
    #expect(copy.run("SELECT message FROM synod_receive('jobs', 'w', 9)") == "4\n{\"it's\": [1, \"a, b\"]}\nSELECT 2")
    #expect(copy.run("SELECT synod_extend('jobs', 'w', 1, '0')") == "t\nSELECT 1")
    #expect(copy.run("SELECT message FROM synod_receive('jobs', 'w', 9)") == "1\n2\nSELECT 2")
    #expect(copy.run("SELECT synod_send('jobs', '6')") == "\nSELECT 1")
    #expect(copy.run("SELECT message FROM synod_receive('jobs', 'end', 9)") == "6\nSELECT 1")
    #expect(copy.run("SELECT synod_restore_messages('jobs', 0, '[[0, 1]]')").hasPrefix("55000 "))
  }

  /// Some tables alone come with what numbers their rows.
  @Test func aPatternTakesWhatTheTableOwns() throws {
    let original = try Copy()
    _ = original.run("CREATE TABLE a (id serial PRIMARY KEY); CREATE TABLE b (id serial PRIMARY KEY)")
    _ = original.run("INSERT INTO a DEFAULT VALUES; INSERT INTO b DEFAULT VALUES")
    let file = original.directory + "/a.sql"
    #expect(original.read(".output \(file)\n.dump a"))
    let copy = try Copy()
    #expect(copy.read(try String(contentsOfFile: file, encoding: .utf8)))
    #expect(copy.run("INSERT INTO a DEFAULT VALUES RETURNING id").hasPrefix("2\n"))
    #expect(copy.run("SELECT * FROM b").hasPrefix("42P01"))
  }
}
