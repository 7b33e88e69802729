"""An index of each kind, for statements/searches.sql; the servers make the rows themselves."""

SCHEMA = """
CREATE EXTENSION IF NOT EXISTS pg_trgm;
CREATE EXTENSION IF NOT EXISTS citext;
CREATE EXTENSION IF NOT EXISTS ltree;
CREATE EXTENSION IF NOT EXISTS btree_gin;
CREATE EXTENSION IF NOT EXISTS btree_gist;
DROP TABLE IF EXISTS sought, booked, tenanted, upload, upload_note;
DROP TYPE IF EXISTS floatrange;
CREATE TYPE floatrange AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE TABLE booked (id int PRIMARY KEY, room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&));
INSERT INTO booked SELECT i, i % 10, int4range(i, i + 8 + i % 3) FROM generate_series(1, 20000) i;
CREATE TABLE sought (
  id int PRIMARY KEY, tenant int, made timestamp, day date, score real, closed timestamp, code text, mail citext,
  name text, tags int[], place point, zone box, network cidr, path ltree, price numrange);
INSERT INTO sought
SELECT i, i % 500, timestamp '2024-01-01' + i * interval '5 min', date '2000-01-01' + i % 9000, (i * 7919 % 100000) / 8.0,
  CASE WHEN i % 1000 = 0 THEN timestamp '2025-01-01' END, md5(i::text), 'User' || i || '@example.com',
  translate(left(md5('a' || i), 6) || ' ' || left(md5('b' || i), 8), '0123456789', 'ghilmnorst'),
  ARRAY[i % 7, 100 + i], point(x, y), box(point(x, y), point(x + 1 + i % 3, y + 1 + i % 5)),
  set_masklen('10.0.0.0'::inet + i * 16, 28), ('top.b' || i % 100 || '.c' || i)::ltree, numrange(i / 4.0, i / 4.0 + 1.5)
FROM generate_series(1, 100000) i,
  LATERAL (SELECT i::bigint * i % 100003 / 100.0 - 500 AS x, i::bigint * 104729 % 99991 / 100.0 - 500 AS y) at;
CREATE TABLE tenanted (
  id int PRIMARY KEY, tenant int, during int4range, depth floatrange, path ltree, folder text, network cidr, place point);
INSERT INTO tenanted
SELECT id, id % 3, int4range(id, id + 5 + id % 9), floatrange(id, id + 1.5), path, 'top/' || id % 5000 || '/' || id, network, place
FROM sought;
CREATE TABLE upload (id int PRIMARY KEY, content text);
CREATE TABLE upload_note (id int PRIMARY KEY, note text);
INSERT INTO upload SELECT i, (SELECT string_agg(md5(g || ' ' || i), '') FROM generate_series(1, 200000) g) FROM generate_series(1, 6) i;
INSERT INTO upload_note SELECT id, 'note' FROM upload;
"""

INDEXES = """
CREATE INDEX ON sought (made);
CREATE INDEX ON sought (day);
CREATE INDEX ON sought (score);
CREATE INDEX ON sought (closed);
CREATE INDEX ON sought (code text_pattern_ops);
CREATE UNIQUE INDEX ON sought (mail);
CREATE INDEX ON sought USING gin (name gin_trgm_ops);
CREATE INDEX ON sought USING gin (tenant, tags);
CREATE INDEX ON sought USING gist (place);
CREATE INDEX ON sought USING gist (zone);
CREATE INDEX ON sought USING gist (network inet_ops);
CREATE INDEX ON sought USING gist (path);
CREATE INDEX ON sought USING gist (price);
CREATE INDEX ON tenanted USING gist (tenant, during);
CREATE INDEX ON tenanted USING gist (depth);
CREATE INDEX ON tenanted USING gist (tenant, path);
CREATE INDEX ON tenanted (folder text_pattern_ops);
CREATE INDEX ON tenanted USING gist (tenant, network inet_ops);
CREATE INDEX ON tenanted USING gist (tenant, place);
CHECKPOINT;
"""


def rows(scale):
    return []
