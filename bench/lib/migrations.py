"""For statements/migrations.sql: `remake()` makes the table `changed` anew, and `divide()` the partitioned `whole`."""

SCHEMA = """
CREATE OR REPLACE PROCEDURE remake(more text DEFAULT '', count int DEFAULT 200000) LANGUAGE plpgsql AS $$ BEGIN
  DROP TABLE IF EXISTS changed;
  EXECUTE format('CREATE TABLE changed (id bigint NOT NULL, amount numeric(12, 2), code text, made timestamp(3) %s)', more);
  INSERT INTO changed
  SELECT i, i / 4.0, md5(i::text), timestamp '2024-01-01' + i * interval '1 s' FROM generate_series(1, count) i;
END $$;

CREATE OR REPLACE PROCEDURE divide(count int) LANGUAGE plpgsql AS $$ BEGIN
  DROP TABLE IF EXISTS whole;
  CREATE TABLE whole (id bigint NOT NULL, amount numeric(12, 2), code text, made timestamp(3)) PARTITION BY RANGE (id);
  FOR i IN 1..count LOOP
    EXECUTE format('CREATE TABLE whole_%s PARTITION OF whole FOR VALUES FROM (%s) TO (%s)', i, -i - 1, -i);
  END LOOP;
END $$;

DROP TABLE IF EXISTS script;
CREATE TABLE script AS
SELECT typed, 'INSERT INTO changed VALUES ' || string_agg(
  format('(%s, %s.25, %L, %L%s)', i, i, md5(i::text), timestamp '2024-01-01' + i * interval '1 s', typed), ', ') AS statement
FROM generate_series(1, 50000) i, unnest(ARRAY['', '::timestamp']) typed GROUP BY typed, i / 200;
"""

INDEXES = ""


def rows(scale: float) -> list:
    return []
