"""Tables for statements/documents.sql: essays of 16 KB, 320 MB at the usual scale, which is more than either server caches."""

SCHEMA = """
DROP TABLE IF EXISTS essay_count, writer, essay, reaction CASCADE;
CREATE TABLE essay_count (n int);
CREATE TABLE writer (id int PRIMARY KEY, name text);
CREATE TABLE essay (
  id int PRIMARY KEY, writer int, title text, body text, state text, score int, picture bytea, published timestamp);
CREATE TABLE reaction (id int PRIMARY KEY, essay int REFERENCES essay, stars int);
"""

INDEXES = """
INSERT INTO writer SELECT i, 'writer ' || i FROM generate_series(1, 200) i;
WITH noise AS MATERIALIZED (SELECT string_agg(md5(g::text), ' ') AS words FROM generate_series(1, 500) g)
INSERT INTO essay
SELECT i, i * 37 % 200 + 1, md5(i::text), i || CASE WHEN i % 10 = 3 THEN 'a note' ELSE words END,
  CASE WHEN i % 500 = 0 THEN 'draft' ELSE 'public' END, i::bigint * 7919 % 100003,
  CASE WHEN i % 3 = 0 THEN convert_to(left(words, 3000), 'UTF8') END, timestamp '2024-01-01' + i * interval '10 minutes'
FROM noise, essay_count, generate_series(1, n) i;
INSERT INTO reaction SELECT i, i::bigint * 7919 % n + 1, i % 5 FROM essay_count, generate_series(1, n) i;
CREATE INDEX ON essay (writer);
CHECKPOINT;
"""


def rows(scale: float) -> list:
    return [("essay_count", [(round(400_000 * scale),)])]
