import SQL
import Testing

/// A large jsonb that a function holds is known by its address, where the next one of its size comes to lie too.
@Suite struct HeldDocumentTests {
  private static let (members, rounds) = (200, 9)
  /// Of all members of all documents.
  private static let sum = (1...rounds).reduce(0) { sum, round in
    (0..<members).reduce(sum) { $0 + ($1 == round * 19 ? 1_000_000 : 1000 + round + $1) }
  }
  private let test: TestSQL
  private let session: SQLSession

  init() throws {
    test = try TestSQL()
    session = test.session()
    // One value is longer than the others, so the places of the members differ.
    let made = session.lines(
      """
      CREATE TABLE paper (id int PRIMARY KEY, body jsonb);
      INSERT INTO paper SELECT r, jsonb_object_agg(1000 + i, CASE i WHEN r * 19 THEN 1000000 ELSE 1000 + r + i END)
        FROM generate_series(1, \(Self.rounds)) r, generate_series(0, \(Self.members - 1)) i GROUP BY r;
      CREATE DOMAIN filled AS jsonb CHECK (VALUE <> '{}');
      CREATE FUNCTION member_of(j jsonb, i int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN j ->> i::text; END';
      CREATE FUNCTION total(j jsonb) RETURNS int LANGUAGE plpgsql AS $$
        DECLARE n int := 0; BEGIN \(Self.adding("j")) RETURN n; END $$;
      CREATE FUNCTION checked_total(j filled) RETURNS int LANGUAGE plpgsql AS $$
        DECLARE n int := 0; BEGIN PERFORM 1; \(Self.adding("j")) RETURN n; END $$;
      CREATE FUNCTION raised_total(j jsonb) RETURNS int LANGUAGE plpgsql AS $$
        DECLARE n int := 0; BEGIN \(Self.adding("j")) RAISE EXCEPTION '%', n; END $$;
      CREATE TABLE counted (body jsonb, total int);
      CREATE FUNCTION counting() RETURNS trigger LANGUAGE plpgsql AS $$
        DECLARE n int := 0; BEGIN \(Self.adding("NEW.body")) NEW.total := n; RETURN NEW; END $$;
      CREATE TRIGGER counting BEFORE INSERT ON counted FOR EACH ROW EXECUTE FUNCTION counting()
      """)
    #expect(!made.contains { $0.contains("ERROR") }, "\(made)")
  }

  /// The last members first: they take the longest to compare.
  private static func each(_ step: String) -> String {
    "FOR i IN REVERSE \(999 + members)..1000 LOOP \(step); END LOOP;"
  }

  private static func adding(_ document: String) -> String { each("n := n + (\(document) ->> i::text)::int") }

  @Test(arguments: [
    "j := p.body; \(adding("j"))",
    "j := p.body; j := j; \(adding("j"))",
    "j := jsonb_build_object('in', p.body); j := j; \(adding("j -> 'in'"))",
    adding("p.body"),
    "r := p; r := p; \(adding("r.body"))",
    "r := p; r.body := p.body; r.body := p.body; \(adding("r.body"))",
    "a[1] := p.body; \(adding("a[1]"))",
    "j := p.body; j := j; \(each("n := n + member_of(j, i)"))",
    "j := p.body; j := j; \(each("n := n + (SELECT (j ->> (id + i - 1)::text)::int FROM paper WHERE id = 1)"))",
    "n := n + total(p.body || '{}');",
    "n := n + checked_total(p.body || '{}');",
    "BEGIN n := raised_total(p.body || '{}'); EXCEPTION WHEN raise_exception THEN n := n + SQLERRM::int; END;",
    "INSERT INTO counted VALUES (p.body || '{}') RETURNING n + counted.total INTO n;",
  ])
  func itIsNotTakenForTheOneBefore(_ steps: String) {
    let lines = session.lines(
      """
      CREATE FUNCTION summed(OUT n int) LANGUAGE plpgsql AS $$
        DECLARE p paper; r record; j jsonb; a jsonb[];
        BEGIN n := 0; FOR p IN SELECT * FROM paper ORDER BY id LOOP \(steps) END LOOP; END $$;
      SELECT summed()
      """)
    #expect(lines.contains("\(Self.sum)"), "\(lines)")
  }
}
