"""What bench/statements/loops.sql walks over: orders and their customers, and five rows with long documents."""
from collections.abc import Iterable

SCHEMA = """
CREATE EXTENSION IF NOT EXISTS hstore;
CREATE TABLE patron (id int PRIMARY KEY, name text);
INSERT INTO patron SELECT i, 'name' || i FROM generate_series(1, 10000) i;
CREATE TABLE receipt (id int PRIMARY KEY, patron int, made timestamptz, total numeric(10, 2), code char(10), note text);
INSERT INTO receipt
SELECT i, 1 + i::bigint * 7919 % 10000, timestamptz '2024-01-01 00:00+00' + i * interval '1 minute', i * 37 % 100000 / 100.0,
  left(md5(i::text), 8), md5(i::text)
FROM generate_series(1, 100000) i;
CREATE TABLE crate AS
SELECT id % 5 AS id, string_agg(note, ' ' ORDER BY id) AS words,
  jsonb_build_object('by', id % 5, 'items', jsonb_agg(jsonb_build_object('id', id, 'note', note) ORDER BY id)) AS body
FROM receipt WHERE id <= 5000 GROUP BY id % 5;
CREATE TABLE dictionary AS
SELECT jsonb_object_agg(note, patron) AS patrons, hstore(array_agg(note), array_agg(patron::text)) AS pairs,
  jsonb_agg(jsonb_build_object('id', id, 'note', note) ORDER BY id) AS items
FROM receipt WHERE id <= 20000;
CREATE TYPE tally AS (n int, label text);

CREATE FUNCTION label_of(n int) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN n::text; END';
CREATE FUNCTION region_of(n int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN n % 50; END';
CREATE FUNCTION id_at(items jsonb, i int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN items -> i ->> 'id'; END $$;
CREATE FUNCTION itself(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS 'BEGIN RETURN x; END';
CREATE FUNCTION all_receipts() RETURNS SETOF receipt LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT * FROM receipt; END';
CREATE PROCEDURE add_to(INOUT total bigint, n int) LANGUAGE plpgsql AS 'BEGIN total := total + n; END';
"""

# Functions by name: their variables, and steps that leave an answer in `n`.
FUNCTIONS = {
    "over_records": ("r record", "FOR r IN SELECT * FROM receipt LOOP n := n + r.patron; END LOOP"),
    "over_rows": ("r receipt", "FOR r IN SELECT * FROM receipt LOOP n := n + r.patron; END LOOP"),
    "by_fetching": ("r record; c CURSOR FOR SELECT * FROM receipt",
                    "OPEN c; LOOP FETCH c INTO r; EXIT WHEN NOT FOUND; n := n + r.patron; END LOOP; CLOSE c"),
    "over_elements": ("a int[] := ARRAY(SELECT generate_series(1, 1000)); x int",
                      "FOR i IN 1..300 LOOP FOREACH x IN ARRAY a LOOP n := n + x; END LOOP; END LOOP"),
    "setting_fields": ("r receipt", "FOR i IN 1..100000 LOOP r.id := i; r.note := 'x'; n := n + r.id; END LOOP"),
    "calling": ("step int := 2", "FOR i IN 1..30000 LOOP CALL add_to(n, step); END LOOP"),
    "asserting": ("lowest int := 0", "FOR i IN 1..100000 LOOP ASSERT i > lowest; RAISE DEBUG 'at %', i; n := n + 1; END LOOP"),
    "gathering_texts": ("a text[]", "FOR i IN 1..50000 LOOP a := a || ('number ' || i); END LOOP; n := length(a::text)"),
    "gathering_rows": ("a receipt[]; r receipt",
                       "FOR r IN SELECT * FROM receipt WHERE id <= 20000 LOOP a := a || r; END LOOP; n := cardinality(a)"),
    "gathering_calls": ("a text[]", "FOR i IN 1..20000 LOOP a[i] := label_of(i); END LOOP; n := length(a::text)"),
    "summing_buckets": ("a numeric[] := array_fill(0, ARRAY[20000])",
                        "FOR i IN 1..50000 LOOP a[1 + i * 7 % 20000] := a[1 + i * 7 % 20000] + i / 4.0; END LOOP; n := a[8]"),
    "counting_in_rows": ("a tally[] := array_fill(ROW(0, 'x')::tally, ARRAY[10000])",
                         "FOR i IN 1..10000 LOOP a[i].n := i; END LOOP; n := length(a::text)"),
    "filling_a_matrix": ("a int[] := array_fill(0, ARRAY[400, 400])",
                         "FOR i IN 2..400 LOOP FOR j IN 2..400 LOOP a[i][j] := least(a[i - 1][j], a[i][j - 1]) + 1; END LOOP; "
                         "END LOOP; n := a[400][400]"),
    "choosing": ("k int := 4",
                 "FOR i IN 1..200000 LOOP CASE i % k WHEN 0 THEN n := n + 1; WHEN 1, 2 THEN n := n + 2; ELSE END CASE; END LOOP"),
    "gathering_pairs": ("h hstore := ''", "FOR i IN 1..3000 LOOP h := h || hstore('k' || i, 'v'); END LOOP; n := length(h::text)"),
    "making_tables": ("form text := 'CREATE TEMP TABLE scratch%s (id int PRIMARY KEY)'",
                      "FOR i IN 1..600 LOOP EXECUTE format(form, i); n := n + 1; END LOOP"),
    "leaving_early": ("r record", "FOR r IN SELECT * FROM receipt ORDER BY made LOOP n := n + r.id; EXIT WHEN n > 99; END LOOP"),
    "walking_items": ("j jsonb := (SELECT items || '[]' FROM dictionary)",
                      "FOR i IN 0..jsonb_array_length(j) - 1 LOOP n := n + (j -> i ->> 'id')::int; END LOOP"),
    "passing_items": ("j jsonb := (SELECT items || '[]' FROM dictionary)",
                      "FOR i IN 0..jsonb_array_length(j) - 1 LOOP n := n + id_at(j, i); END LOOP"),
    "looking_up": ("j jsonb := (SELECT patrons || '{}' FROM dictionary)",
                   "FOR i IN 1..2000 LOOP n := n + (SELECT sum((j ->> note)::int) FROM receipt WHERE id BETWEEN i * 9 AND i * 9 + 8); "
                   "END LOOP"),
    "testing_for_empty": ("j jsonb := (SELECT items || '[]' FROM dictionary)",
                          "WHILE j <> '[]' AND j <> 'null' AND n < 20000 LOOP n := n + 1; END LOOP"),
    "newest_receipt": ("r receipt", "FOR i IN 1..20 LOOP SELECT * INTO r FROM receipt ORDER BY made DESC; n := n + r.id; END LOOP"),
}
SCHEMA += "".join(
    f"CREATE FUNCTION {name}(OUT n bigint) LANGUAGE plpgsql AS $$ DECLARE {variables}; BEGIN n := 0; {steps}; END $$;\n"
    for name, (variables, steps) in FUNCTIONS.items())

INDEXES = "CREATE INDEX ON receipt (made); CREATE INDEX ON receipt (code); CREATE INDEX ON receipt (note);"


def rows(scale: float) -> list[tuple[str, Iterable[tuple]]]:
    return []
