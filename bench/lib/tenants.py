"""Tables for statements/tenants.sql, repeats.sql, texts.sql and drivers.sql: 200,000 posts of 20,000 authors in 1,000 teams,
under row-level security."""

SCHEMA = """
DROP TABLE IF EXISTS author, post, reading, draft, batch CASCADE;
DROP TYPE IF EXISTS stage;
DROP ROLE IF EXISTS bench_tenant;
CREATE ROLE bench_tenant;
CREATE TABLE author (id int PRIMARY KEY, team int, name text, profile jsonb);
CREATE TABLE post (id int PRIMARY KEY, author int, team int, editor int, made timestamp, pinned bool, title text);
CREATE TYPE stage AS ENUM ('begun', 'done');
CREATE TABLE draft (id int PRIMARY KEY, body jsonb, seen int NOT NULL DEFAULT 0, stage stage, tags text[]);
CREATE TABLE batch (id serial PRIMARY KEY, owner int, name varchar(100), day date);
CREATE TABLE reading (team int, seconds int) PARTITION BY HASH (team);
""" + "".join(f"CREATE TABLE reading_{n} PARTITION OF reading FOR VALUES WITH (MODULUS 32, REMAINDER {n});\n" for n in range(32)) + """
INSERT INTO author SELECT i, i % 1000, md5(i::text), jsonb_build_object('handle', 'h' || i) FROM generate_series(0, 19999) i;
INSERT INTO post
SELECT i, i * 7919 % 20000, i * 31 % 1000, i * 13 % 15000, timestamp '2024-01-01' + i * interval '3 min', i % 5000 = 0, md5(i::text)
FROM generate_series(1, 200000) i;
INSERT INTO reading SELECT team, id % 300 FROM post;
INSERT INTO draft SELECT i, jsonb_build_object('n', 0) FROM generate_series(1, 1000) i;
CREATE OR REPLACE FUNCTION greeting(who int, words text) RETURNS text LANGUAGE plpgsql
AS $$ BEGIN RETURN words || (SELECT name FROM author WHERE id = who); END $$;
CREATE OR REPLACE FUNCTION posts_of(who int) RETURNS SETOF int LANGUAGE plpgsql
AS $$ BEGIN RETURN QUERY SELECT id FROM post WHERE author = who ORDER BY id; END $$;
CREATE OR REPLACE PROCEDURE greet(who int, INOUT words text) LANGUAGE plpgsql AS $$ BEGIN words := greeting(who, words); END $$;
CREATE OR REPLACE FUNCTION me() RETURNS int STABLE LANGUAGE sql AS $$ SELECT (current_setting('app.claims')::jsonb ->> 'sub')::int $$;
CREATE OR REPLACE FUNCTION is_me(int) RETURNS bool STABLE LANGUAGE sql AS $$ SELECT $1 = me() $$;
CREATE OR REPLACE FUNCTION my_teams() RETURNS SETOF int STABLE SECURITY DEFINER LANGUAGE sql AS $$ SELECT team FROM author WHERE id = me() $$;
CREATE OR REPLACE FUNCTION my_team() RETURNS int STABLE SECURITY DEFINER LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT team FROM author WHERE id = me()); END $$;
CREATE POLICY own ON author USING (is_me(id));
CREATE POLICY own ON post USING (author = (SELECT me()));
CREATE POLICY shared ON post USING (team = ANY (ARRAY(SELECT my_teams())));
CREATE POLICY shared ON reading USING (team = me());
ALTER TABLE author ENABLE ROW LEVEL SECURITY;
ALTER TABLE post ENABLE ROW LEVEL SECURITY;
ALTER TABLE reading ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON author, post, reading TO bench_tenant;
"""

INDEXES = """
CREATE INDEX ON author (team);
CREATE INDEX ON author (((profile ->> 'handle')::varchar));
CREATE INDEX ON post (author);
CREATE INDEX ON post (team);
CREATE INDEX ON post (made, id);
CREATE INDEX ON post (title) WHERE pinned;
"""


def rows(scale: float) -> list:
    return []
