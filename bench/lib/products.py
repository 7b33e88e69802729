"""For statements/products.sql: 100,000 products, whose words and tags are as uneven as those of a language (Zipf's law)."""

SCHEMA = """
CREATE EXTENSION IF NOT EXISTS pg_trgm;
DROP TABLE IF EXISTS product CASCADE;
-- The word of a rank, and a rank from 1 to `most`.
CREATE OR REPLACE FUNCTION word(rank int) RETURNS text IMMUTABLE LANGUAGE sql
AS $$ SELECT translate(left(md5(rank::text), 5 + rank % 4), '0123456789', 'ghilmnorut') $$;
CREATE OR REPLACE FUNCTION uneven(seed text, most int) RETURNS int IMMUTABLE LANGUAGE sql
AS $$ SELECT floor(power(most::float8, ('x' || left(md5(seed), 6))::bit(24)::int / 16777216.0::float8))::int $$;
CREATE TABLE product (
  id int PRIMARY KEY, seller int, colour int, size int, price int, listed timestamp, title text, body text, words tsvector,
  tags int[], traits jsonb);
INSERT INTO product
SELECT i, i % 97, i % 23, i % 19, i * 7919 % 100003, timestamp '2024-01-01' + i * 31 % 100003 * interval '5 min', title, body,
  setweight(to_tsvector('english', title), 'A') || to_tsvector('english', body),
  ARRAY(SELECT uneven(i || 't' || n, 2000) FROM generate_series(1, 5) n),
  jsonb_build_object('brand', word(uneven(i || 'b', 500)), 'stock', i % 3 > 0, 'k' || i % 41, i % 11, 'ship', jsonb_build_object('days', i % 13))
FROM generate_series(1, 100000) i, LATERAL (
  SELECT string_agg(w, ' ' ORDER BY n) FILTER (WHERE n <= 3) AS title, string_agg(w, ' ' ORDER BY n) FILTER (WHERE n > 3) AS body
  FROM (SELECT n, word(uneven(i || 'w' || n, 20000)) AS w FROM generate_series(1, 24) n OFFSET 0) x) texts;
"""

INDEXES = """
CREATE INDEX ON product (seller);
CREATE INDEX ON product (colour);
CREATE INDEX ON product (size);
CREATE INDEX ON product (price);
CREATE INDEX ON product (listed);
CREATE INDEX ON product USING gin (to_tsvector('english', body));
CREATE INDEX ON product USING gin (words);
CREATE INDEX ON product USING gin (title gin_trgm_ops);
CREATE INDEX ON product USING gin (tags);
CREATE INDEX ON product USING gin (traits);
"""


def rows(scale: float) -> list:
    return []
