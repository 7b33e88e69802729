"""Tables for statements/stars.sql: a million sales of five years, around them a calendar of two centuries, goods, people and their traits."""

SCHEMA = """
DROP TABLE IF EXISTS star_day, star_good, star_person, star_traits, star_sale, star_return CASCADE;
CREATE TABLE star_day (id int PRIMARY KEY, day date, year int, month int, weekday int);
INSERT INTO star_day SELECT i, day, extract(year FROM day), extract(month FROM day), i % 7
FROM generate_series(0, 73048) i, LATERAL (SELECT date '1900-01-01' + i) d (day);
CREATE TABLE star_good (id int PRIMARY KEY, code text, brand int, kind text, price numeric(7, 2));
INSERT INTO star_good SELECT i, left(md5(i::text), 16), i % 700, 'kind ' || i % 10, i % 9973 / 100.0 FROM generate_series(0, 9999) i;
CREATE TABLE star_person (id int PRIMARY KEY, name text, mail text, region int);
INSERT INTO star_person SELECT i, left(md5(i || 'n'), 12), md5(i || 'm') || '@mail.example', i % 51 FROM generate_series(0, 39999) i;
CREATE TABLE star_traits (id int PRIMARY KEY, household int, schooling int, income int, children int);
INSERT INTO star_traits SELECT i, i % 10, i / 10 % 7, i / 70 % 20, i / 1400 % 7 FROM generate_series(0, 499999) i;
CREATE TABLE star_sale (
  good int, receipt int, day int, person int, traits int, quantity int, paid numeric(7, 2), profit numeric(7, 2), PRIMARY KEY (good, receipt));
INSERT INTO star_sale
SELECT i * 7919 % 10000, i / 10, date '2021-01-01' - date '1900-01-01' + i / 10 * 1826 / 100000, i / 10 * 104729 % 40000,
  i / 10 * 15485863 % 500000, 1 + i % 97, i % 49999 / 10.0, i % 9973 / 10.0 - 400
FROM generate_series(0::bigint, 999999) i;
CREATE TABLE star_return (good int, receipt int, amount numeric(7, 2), PRIMARY KEY (good, receipt));
INSERT INTO star_return SELECT good, receipt, paid / 2 FROM star_sale WHERE (good + receipt) % 11 = 0;
"""

INDEXES = """
CREATE INDEX ON star_day (day);
CREATE INDEX ON star_sale (day);
CREATE INDEX ON star_sale (person);
"""


def rows(scale: float) -> list:
    return []
