-- Policies, and what generators of APIs and queries write (lib/tenants.py).

-- 1 two policies
-- before: SET app.claims = '{"sub": 7}'; SET ROLE bench_tenant;
SELECT count(title) FROM post;

-- 2 a policy that is a function
-- before: SET app.claims = '{"sub": 7}'; SET ROLE bench_tenant;
SELECT name FROM author;

-- 3 a policy that names a partition
-- before: SET app.claims = '{"sub": 7}'; SET ROLE bench_tenant;
SELECT sum(seconds) FROM reading;

-- 4 rows whose embedded row is there
SELECT p.id, row_to_json(a) FROM post p LEFT JOIN LATERAL (SELECT name FROM author WHERE id = p.author AND team = 3) a ON true
WHERE a IS DISTINCT FROM NULL;

-- 5 LATERAL without an index
SELECT count(p.id) FROM author a LEFT JOIN LATERAL (SELECT id FROM post WHERE editor = a.id) p ON true WHERE a.team < 10;

-- 6 EXISTS with a subquery in it
-- before: SET app.claims = '{"sub": 7}';
SELECT count(*) FROM author a WHERE team < 10 AND EXISTS (SELECT FROM post p WHERE editor = a.id AND (a.team = 3 OR p.team = (SELECT me())));

-- 7 EXISTS of groups
SELECT count(*) FROM author a WHERE team < 10 AND EXISTS (SELECT FROM post WHERE editor = a.id GROUP BY id);

-- 8 an order that a parameter chooses
-- before: PREPARE page (text) AS SELECT * FROM post ORDER BY CASE WHEN $1 = 'title' THEN title END, CASE WHEN $1 = 'made' THEN made END LIMIT 20;
-- after: DEALLOCATE page;
EXECUTE page ('made');

-- 9 a member as varchar
SELECT id FROM author WHERE (profile ->> 'handle')::varchar = 'h77';

-- 10 a page behind an instant
SELECT id FROM post WHERE (made, id) > (timestamptz '2025-01-01', 5) ORDER BY made, id LIMIT 20;

-- 11 IN of a value
-- before: SET app.claims = '{"sub": 7}';
SELECT id FROM post WHERE author IN (SELECT me());

-- 12 pinned or own
SELECT id FROM post WHERE pinned OR author = 7;

-- 13 the first ranks
SELECT id FROM (SELECT id, rank() OVER (ORDER BY made) r FROM post) t WHERE r <= 10;

-- 14 the first groups of WITH
WITH p AS (SELECT * FROM post) SELECT author, count(*) FROM p GROUP BY 1 ORDER BY 1 LIMIT 10;

-- 15 one row of a locking subquery
SELECT title FROM (SELECT * FROM post FOR UPDATE) p WHERE id = 5;

-- 16 a stable function in a filter
-- before: SET app.claims = '{"sub": 7}';
SELECT count(*) FROM author WHERE team <> my_team();

-- 17 a page with an optional filter
-- before: PREPARE page (int, int) AS SELECT id FROM post WHERE id > $1 AND ($2 IS NULL OR author = $2) ORDER BY id LIMIT 20;
-- after: DEALLOCATE page;
EXECUTE page (0, 7);
