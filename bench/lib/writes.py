"""Tables for statements/writes.sql. `refill()` gives them their rows anew, so that each run of a statement meets the same."""

SCHEMA = """
DROP TABLE IF EXISTS owner, account, entry, remark, plain, indexed, incoming, audited, audit, tagged, monthly, document,
  scratch CASCADE;
CREATE TABLE incoming (id int PRIMARY KEY, scattered int, amount numeric(12, 2), code text, day date);
INSERT INTO incoming
SELECT i, i * 7919 % 100000 + 1, i % 9973 / 4.0, md5(i::text), date '2024-01-01' + i * 31 % 360 FROM generate_series(1, 100000) i;

CREATE TABLE plain (LIKE incoming, PRIMARY KEY (id));
CREATE TABLE indexed (LIKE incoming, PRIMARY KEY (id), UNIQUE (code));
CREATE TABLE account (id int PRIMARY KEY, code text UNIQUE);
CREATE TABLE entry (id int PRIMARY KEY, account int REFERENCES account ON DELETE CASCADE ON UPDATE CASCADE, amount numeric);
CREATE TABLE owner (id int PRIMARY KEY, code text UNIQUE);
CREATE TABLE remark (id int PRIMARY KEY, owner text REFERENCES owner (code) DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE scratch (n int);
CREATE TABLE tagged (id int PRIMARY KEY, tags int[]);
CREATE TABLE document (id int PRIMARY KEY, seen int, body text);

CREATE TABLE monthly (LIKE incoming, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
DO $$ BEGIN FOR m IN 1..12 LOOP
  EXECUTE format('CREATE TABLE monthly_%s PARTITION OF monthly FOR VALUES FROM (%L) TO (%L)',
    m, make_date(2024, m, 1), (make_date(2024, m, 1) + interval '1 month')::date);
END LOOP; END $$;

CREATE TABLE audited (LIKE incoming, PRIMARY KEY (id));
CREATE TABLE audit (id bigserial PRIMARY KEY, subject int, was numeric, became numeric);
CREATE OR REPLACE FUNCTION note_change() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO audit (subject, was, became) VALUES (NEW.id, OLD.amount, NEW.amount);
  RETURN NULL;
END $$;
CREATE TRIGGER noted AFTER UPDATE ON audited FOR EACH ROW EXECUTE FUNCTION note_change();

CREATE OR REPLACE PROCEDURE refill(name text, columns text DEFAULT '*', count int DEFAULT 100000) LANGUAGE plpgsql AS $$ BEGIN
  EXECUTE format('TRUNCATE %I CASCADE', name);
  EXECUTE format('INSERT INTO %I SELECT %s FROM incoming WHERE id <= %s', name, columns, count);
  EXECUTE format('ANALYZE %I', name);
END $$;
"""

INDEXES = """
CREATE INDEX ON indexed (scattered);
CREATE INDEX ON indexed (day);
CREATE INDEX ON entry (account);
CREATE INDEX ON remark (owner);
CREATE INDEX ON tagged USING gin (tags);
"""


def rows(scale: float) -> list:
    return []
