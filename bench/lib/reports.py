"""Tables for statements/reports.sql: 100,000 visits of 20 shops by 50,000 guests; the servers make the rows themselves."""

SCHEMA = """
DROP TABLE IF EXISTS visit, tariff;
CREATE TABLE visit (id int PRIMARY KEY, guest int, shop int, code text, made timestamp, spent numeric(12, 2), detail jsonb);
CREATE TABLE tariff (id int PRIMARY KEY, name text, during tsrange);
INSERT INTO visit
SELECT i, i * 7919 % 50000, i * 31 % 997 % 20, md5(i::text), timestamp '2024-01-01' + i * interval '7 min', i % 9973 / 7.0,
  jsonb_build_object('count', i % 100, 'code', md5(i::text))
FROM generate_series(1, 100000) i;
INSERT INTO tariff
SELECT i, left(md5(i::text), 4), tsrange(date '2024-01-01' + 2 * i, date '2024-01-02' + 2 * i) FROM generate_series(0, 199) i;
"""

INDEXES = """
CREATE INDEX ON visit (shop, made);
CREATE INDEX ON visit (guest);
"""


def rows(scale: float) -> list:
    return []
