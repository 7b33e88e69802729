-- Short statements from a driver that writes its values into the text, each 1,000 times with other ones (lib/tenants.py).

-- 1 a setting for the request
SELECT format('SELECT set_config(''app.user'', ''u%s'', true)', i)
FROM generate_series(1, 1000) i \gexec

-- 2 an advisory lock
SELECT format('SELECT pg_try_advisory_xact_lock(%s)', i)
FROM generate_series(1, 1000) i \gexec

-- 3 a function of the application's
SELECT format('SELECT greeting(%s, %L)', i, md5(i::text))
FROM generate_series(1, 1000) i \gexec

-- 4 one that gives rows
SELECT format('SELECT * FROM posts_of(%s)', i)
FROM generate_series(1, 1000) i \gexec

-- 5 a procedure
SELECT format('CALL greet(%s, %L)', i, md5(i::text))
FROM generate_series(1, 1000) i \gexec

-- 6 keys in an array
SELECT format('SELECT * FROM post WHERE id = ANY (''{%s,%s,%s}'') ORDER BY id', i, i * 7, i * 101)
FROM generate_series(1, 1000) i \gexec

-- 7 a time before another
SELECT format('SELECT id FROM post WHERE author = %s AND made > timestamp ''2025-01-01'' - interval ''%s hours'' ORDER BY id', i, i)
FROM generate_series(1, 1000) i \gexec

-- 8 a constant among the outputs
SELECT format('SELECT %s AS asked, name FROM author WHERE id = %s', i, i)
FROM generate_series(1, 1000) i \gexec

-- 9 a member is set
-- before: BEGIN;
-- after: ROLLBACK;
SELECT format('UPDATE draft SET body = jsonb_set(body, ''{n}'', ''%s'') WHERE id = %s RETURNING body', i, i)
FROM generate_series(1, 1000) i \gexec

-- 10 an upsert that counts
-- before: BEGIN;
-- after: ROLLBACK;
SELECT format('INSERT INTO draft VALUES (%s, ''{}'') ON CONFLICT (id) DO UPDATE SET seen = draft.seen + %s RETURNING seen', i / 2, i)
FROM generate_series(1, 1000) i \gexec

-- 11 a row unless it is there
-- before: BEGIN;
-- after: ROLLBACK;
SELECT format('INSERT INTO draft (id) SELECT %1$s WHERE NOT EXISTS (SELECT FROM draft WHERE id = %1$s) RETURNING id', i * 2)
FROM generate_series(1, 1000) i \gexec

-- 12 a row with an enum and an array
-- before: BEGIN;
-- after: ROLLBACK;
SELECT format('INSERT INTO draft (id, stage, tags) VALUES (%s, ''%s'', ''{t%s}'') RETURNING stage, tags', -i, (enum_range(NULL::stage))[1 + i % 2], i)
FROM generate_series(1, 1000) i \gexec

-- 13 rows from VALUES
-- before: BEGIN;
-- after: ROLLBACK;
SELECT format('UPDATE draft SET seen = v.seen FROM (VALUES (%s, %s), (0, 1)) v (id, seen) WHERE draft.id = v.id RETURNING draft.seen', i, i)
FROM generate_series(1, 1000) i \gexec

-- 14 a join that only a comment tells apart
SELECT format('SELECT p.title, a.name FROM post p JOIN author a ON a.id = p.author ORDER BY p.id DESC LIMIT 3 /* request %s */', i)
FROM generate_series(1, 1000) i \gexec

-- 15 several statements in one text
SELECT format('SELECT set_config(''app.user'', ''u%s'', true); SELECT max(id) FROM post; SELECT name FROM author WHERE id = %s', i, i)
FROM generate_series(1, 1000) i \gexec

-- 16 a pool resets the session after each
SELECT format('SELECT p.title, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.id = %s', i), 'DISCARD ALL'
FROM generate_series(1, 1000) i \gexec

-- 17 a statement that is prepared for one run
SELECT 'PREPARE p (int) AS SELECT * FROM post WHERE id = $1', format('EXECUTE p (%s)', i), 'DEALLOCATE p'
FROM generate_series(1, 1000) i \gexec
