-- Statements that would run for minutes, or for ever, one of each kind: whoever cancels one gets it back at once.
-- Tests/SQLTests/Session/StoppingTests.swift, Tests/ServerTests/StoppingTests.swift and tools/stop-times read this file:
-- a name behind "-- ", then one statement. The first are run before, and are short.

-- setup
CREATE TABLE k (id int PRIMARY KEY, v int, t text);
-- setup
INSERT INTO k SELECT i, i % 10, 'row ' || i FROM generate_series(1, 2000) i;
-- setup
CREATE TABLE parent (id int PRIMARY KEY);
-- setup
CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE, t text);
-- setup
INSERT INTO parent SELECT generate_series(1, 4000);
-- setup
INSERT INTO child SELECT i, i, repeat('x', 100) FROM generate_series(1, 4000) i;
-- setup
CREATE VIEW v0 AS SELECT id FROM k;
-- setup
CREATE VIEW v1 AS SELECT a.id FROM v0 a JOIN v0 b ON a.id = b.id;
-- setup
CREATE VIEW v2 AS SELECT a.id FROM v1 a JOIN v1 b ON a.id = b.id;
-- setup
CREATE VIEW v3 AS SELECT a.id FROM v2 a JOIN v2 b ON a.id = b.id;
-- setup
CREATE VIEW v4 AS SELECT a.id FROM v3 a JOIN v3 b ON a.id = b.id;
-- setup
CREATE VIEW v5 AS SELECT a.id FROM v4 a JOIN v4 b ON a.id = b.id;
-- setup
CREATE VIEW v6 AS SELECT a.id FROM v5 a JOIN v5 b ON a.id = b.id;
-- setup
CREATE VIEW v7 AS SELECT a.id FROM v6 a JOIN v6 b ON a.id = b.id;
-- setup
CREATE VIEW v8 AS SELECT a.id FROM v7 a JOIN v7 b ON a.id = b.id;
-- setup
CREATE VIEW v9 AS SELECT a.id FROM v8 a JOIN v8 b ON a.id = b.id;
-- setup
CREATE VIEW v10 AS SELECT a.id FROM v9 a JOIN v9 b ON a.id = b.id;
-- setup
CREATE VIEW v11 AS SELECT a.id FROM v10 a JOIN v10 b ON a.id = b.id;

-- nested loop
SELECT count(*) FROM generate_series(1, 1000000) a, generate_series(1, 1000000) b WHERE a + b < 0
-- hash join of few keys
SELECT count(*) FROM generate_series(1, 1000000) a JOIN generate_series(1, 1000000) b ON a % 2 = b % 2 AND a + b < 0
-- index join
SELECT count(*) FROM generate_series(1, 10000000000) a JOIN k ON k.id = a % 1000 WHERE a + k.v < 0
-- anti join
SELECT count(*) FROM generate_series(1, 1000000) a WHERE NOT EXISTS (SELECT FROM generate_series(1, 1000000) b WHERE a + b < 0)
-- three tables
SELECT count(*) FROM k a, k b, k c WHERE a.v + b.v + c.v < 0
-- subquery for each row
SELECT count(*) FROM k WHERE (SELECT count(*) FROM generate_series(1, 10000000) b WHERE b % 7 = k.v) < 0
-- filter that rejects all
SELECT * FROM generate_series(1, 10000000000) a WHERE a < 0
-- offset
SELECT * FROM generate_series(1, 10000000000) a OFFSET 9999999999
-- sort
SELECT count(*) FROM (SELECT a FROM generate_series(1, 10000000000) a ORDER BY a % 1000 OFFSET 1) s
-- first rows of an order
SELECT a FROM generate_series(1, 10000000000) a ORDER BY -a LIMIT 3
-- aggregate
SELECT sum(a) FROM generate_series(1, 10000000000) a
-- groups
SELECT a % 7, count(*) FROM generate_series(1, 10000000000) a GROUP BY 1
-- aggregate of distinct values
SELECT count(DISTINCT a % 1000) FROM generate_series(1, 10000000000) a
-- distinct
SELECT DISTINCT a % 3 FROM generate_series(1, 10000000000) a OFFSET 3
-- union
SELECT a % 3 FROM generate_series(1, 10000000000) a UNION SELECT 1 OFFSET 3
-- except
SELECT 1 EXCEPT SELECT a FROM generate_series(1, 10000000000) a
-- window over a moving frame
SELECT sum(s) FROM (SELECT sum(a) OVER (ORDER BY a ROWS BETWEEN 9000 PRECEDING AND 9000 FOLLOWING) s FROM generate_series(1, 20000) a, generate_series(1, 1000)) w
-- window over a large partition
SELECT count(r) FROM (SELECT row_number() OVER (PARTITION BY a % 2) r FROM generate_series(1, 10000000000) a) w
-- recursion
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n % 10 + 1 FROM r) SELECT count(*) FROM r
-- recursion that rejects
WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT a::int FROM r, generate_series(1, 10000000000) a WHERE a < 0) SELECT count(*) FROM r
-- rows of a select list
SELECT count(*) FROM (SELECT generate_series(1, 10000000000)) s
-- function for each row
SELECT count(*) FROM generate_series(1, 10000000000) a WHERE md5(a::text) = ''
-- regular expression with many states
SELECT repeat((SELECT string_agg(translate(md5(i::text), '0123456789cdef', 'ababababababab'), '') FROM generate_series(1, 1000) i), 250) ~ 'a(a|b){100}c'
-- regular expression that refers back
SELECT repeat('a', 20000) ~ '(a*)(a*)\1\2b'
-- regular expression that looks behind
SELECT regexp_count(repeat('a', 600000), '(?<=ba+)a')
-- regular expression for each row
SELECT count(*) FROM generate_series(1, 10000000000) a WHERE a::text ~ '^(x+x+)+y$'
-- like over a long text
SELECT repeat('a', 8000000) LIKE '%' || repeat('a', 1000000) || 'b'
-- search for a long text
SELECT strpos(repeat('a', 40000000), repeat('a', 4000000) || 'b')
-- replacing in a long text
SELECT count(*) FROM generate_series(1, 100000) a WHERE length(replace(repeat('ab', 4000000), 'a', a::text)) < 0
-- case and order of a long text
SELECT count(*) FROM generate_series(1, 100000) a WHERE length(reverse(upper(repeat('ab', 4000000) || a))) < 0
-- digest of a long value
SELECT count(*) FROM generate_series(1, 100000) a WHERE length(encode(sha512((repeat('ab', 4000000) || a)::bytea), 'base64')) < 0
-- json
SELECT count(*) FROM generate_series(1, 1000000) a WHERE jsonb_array_length(('[' || repeat('{"a": [1, 2.50]}, ', 20000) || a || ']')::jsonb) < 0
-- arrays
SELECT count(*) FROM generate_series(1, 1000000) a WHERE array_fill(a, ARRAY[30000]) && array_fill(-a, ARRAY[30000])
-- long numbers
SELECT count(*) FROM generate_series(1, 100000) a WHERE (repeat('9', 60000) || a)::numeric * (repeat('7', 60000) || a)::numeric < 0
-- quotient of long numbers
SELECT count(*) FROM generate_series(1, 100000) a WHERE div((repeat('9', 120000) || a)::numeric, (repeat('7', 60000) || a)::numeric) < 0
-- factorials
SELECT count(*) FROM generate_series(1, 100000) a WHERE factorial(30000 + a % 1000) < 0
-- powers
SELECT count(*) FROM generate_series(1, 10000000) a WHERE (1.000000001 + a) ^ 1234.5678 < 0
-- sleep
SELECT pg_sleep(1000)
-- insert
INSERT INTO k SELECT a, 1, md5(a::text) FROM generate_series(3000, 1000000000) a
-- update
UPDATE k SET v = length(factorial(20000 + v)::text)
-- update from a join
UPDATE k SET v = 0 FROM generate_series(1, 100000000) a WHERE k.v + a < 0
-- delete
DELETE FROM k USING generate_series(1, 100000000) a WHERE k.v + a < 0
-- cascade
DELETE FROM parent
-- index
CREATE INDEX ON k ((mod(factorial(20000 + v), 7)))
-- check of all rows
ALTER TABLE k ADD CHECK (length(factorial(20000 + v)::text) > 0)
-- rewriting a table
ALTER TABLE k ALTER COLUMN v TYPE bigint USING length(factorial(20000 + v)::text)
-- a new column
ALTER TABLE k ADD COLUMN w int GENERATED ALWAYS AS (length(factorial(20000 + v)::text)) STORED
-- create table as
CREATE TABLE c AS SELECT a FROM generate_series(1, 10000000000) a WHERE a < 0
-- explain analyze
EXPLAIN ANALYZE SELECT count(*) FROM generate_series(1, 10000000000) a WHERE a < 0
-- copy out
COPY (SELECT a FROM generate_series(1, 10000000000) a WHERE a < 0) TO STDOUT
-- cursor
BEGIN; DECLARE c CURSOR FOR SELECT a FROM generate_series(1, 10000000000) a; MOVE FORWARD ALL FROM c
-- cursor with hold
BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT a % 2 FROM generate_series(1, 10000000000) a WHERE a < 0; COMMIT
-- constants
SELECT factorial(32000) * factorial(32001) * factorial(32002) * factorial(32003) * factorial(32004) * factorial(32005) * factorial(32006) * factorial(32007) < 0
-- jsonpath that compares every pair
SELECT jsonb_path_exists(jsonb_build_object('a', (SELECT jsonb_agg(1) FROM generate_series(1, 20000))), '$ ? (@.a[*] < @.a[*])')
-- regular expression of many groups
SELECT regexp_match('a', repeat('(a)', 8000))
-- planning a join of thousands
SELECT count(*) FROM v11
-- trimming by a long set
SELECT ltrim(repeat('a', 10000000), repeat('b', 1000000) || 'a')
