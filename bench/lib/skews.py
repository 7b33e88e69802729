"""Tables for statements/skews.sql: 400,000 tickets of 3,000 tenants, of which one has seven in ten, and events in partitions."""

SCHEMA = """
DROP TABLE IF EXISTS ticket, remark, event CASCADE;
DROP ROLE IF EXISTS bench_agent;
CREATE ROLE bench_agent;
CREATE TABLE ticket (id int PRIMARY KEY, tenant int, region int, mail text, made timestamptz, banned_by int, extra jsonb);
CREATE TABLE remark (id int PRIMARY KEY, ticket int, region int, words int);
CREATE TABLE event (id int PRIMARY KEY, ticket int, kind int, seconds int, made int) PARTITION BY HASH (id);
""" + "".join(f"CREATE TABLE event_{n} PARTITION OF event FOR VALUES WITH (MODULUS 8, REMAINDER {n});\n" for n in range(8)) + """
INSERT INTO ticket
SELECT i, CASE WHEN i % 10 < 7 THEN 0 ELSE i % 3000 END, i % 4, 'User' || i || '@shop.example', now() - i * interval '1 min',
  CASE WHEN i % 2000 = 0 THEN i / 2000 % 4 END, jsonb_build_object('ref', 'r' || i)
FROM generate_series(1, 400000) i;
INSERT INTO remark SELECT i, 1 + (i - 1) % 400000, i % 4, i % 70 FROM generate_series(1, 600000) i;
INSERT INTO event SELECT i, 1 + i % 200000, i % 4, i % 100, i FROM generate_series(1, 600000) i;
CREATE POLICY own ON ticket USING (region = current_setting('app.region')::int);
CREATE POLICY own ON remark USING (region = current_setting('app.region')::int);
ALTER TABLE ticket ENABLE ROW LEVEL SECURITY;
ALTER TABLE remark ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON ticket, remark TO bench_agent;
"""

INDEXES = """
CREATE INDEX ON ticket (tenant);
CREATE INDEX ON ticket (region);
CREATE INDEX ON ticket (made);
CREATE INDEX ON ticket (banned_by);
CREATE INDEX ON ticket (lower(mail));
CREATE INDEX ON ticket ((extra ->> 'ref'));
CREATE INDEX ON remark (ticket);
CREATE INDEX ON event (ticket);
CREATE INDEX ON event (kind);
CREATE INDEX ON event (made);
"""


def rows(scale: float) -> list:
    return []
