-- Short statements whose best plan depends on their values, each 500 times with other ones (lib/tenants.py).

-- 1 rows since a time
-- before: PREPARE p (timestamp) AS SELECT * FROM post WHERE made > $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2025-02-20 15:45' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 2 the same by an instant
-- before: PREPARE p (timestamptz) AS SELECT * FROM post WHERE made > $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2025-02-20 15:45' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 3 a page of them in another order
-- before: PREPARE p (timestamp) AS SELECT * FROM post WHERE made > $1 ORDER BY title LIMIT 100;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2025-02-20 15:45' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 4 their count
-- before: PREPARE p (timestamp) AS SELECT count(editor) FROM post WHERE made > $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2025-02-20 15:45' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 5 those with their authors
-- before: PREPARE p (timestamp) AS SELECT p.id, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.made > $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2025-02-20 15:45' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 6 nothing has expired
-- before: PREPARE p (timestamp) AS DELETE FROM post WHERE made < $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', timestamp '2023-01-01' + i * interval '1 s') FROM generate_series(1, 500) i \gexec

-- 7 an optional key
-- before: PREPARE p (int) AS SELECT * FROM post WHERE $1 IS NULL OR id = $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%s)', i * 7) FROM generate_series(1, 500) i \gexec

-- 8 optional filters that take turns
-- before: PREPARE p (int, int, bool) AS SELECT * FROM post WHERE ($1 IS NULL OR author = $1) AND ($2 IS NULL OR team = $2) AND ($3 IS NULL OR pinned = $3) ORDER BY id LIMIT 20;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L, %L, NULL)', nullif(i % 3, 0) * i, CASE WHEN i % 3 <> 1 THEN i END) FROM generate_series(1, 500) i \gexec

-- 9 a filter by coalesce
-- before: PREPARE p (int, int) AS SELECT * FROM post WHERE author = coalesce($1, author) AND team = coalesce($2, team);
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%s, NULL)', i * 7) FROM generate_series(1, 500) i \gexec

-- 10 a pattern
-- before: PREPARE p (text) AS SELECT name FROM author WHERE (profile ->> 'handle')::varchar LIKE $1;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L)', 'h' || 10000 + i || '%') FROM generate_series(1, 500) i \gexec

-- 11 a value that a partial index has
-- before: PREPARE p (bool, text) AS SELECT id FROM post WHERE pinned = $1 AND title > $2 ORDER BY title LIMIT 3;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (true, %L)', md5(i::text)) FROM generate_series(1, 500) i \gexec

-- 12 an order that a parameter chooses
-- before: PREPARE p (text, int) AS SELECT * FROM post ORDER BY CASE WHEN $1 = 'title' THEN title END, CASE WHEN $1 = 'made' THEN made END LIMIT $2;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (''made'', %s)', 5 + i % 2 * 5) FROM generate_series(1, 500) i \gexec

-- 13 offsets that never repeat
-- before: PREPARE p (timestamp, int) AS SELECT id FROM post WHERE made > $1 ORDER BY id LIMIT 1 OFFSET $2;
-- after: DEALLOCATE p;
SELECT format('EXECUTE p (%L, %s)', timestamp '2025-02-20 15:45' + i * interval '1 s', i) FROM generate_series(1, 500) i \gexec

-- 14 as text: rows since a time
SELECT format('SELECT * FROM post WHERE made > %L', timestamp '2025-02-20 15:45' + i * interval '1 s')
FROM generate_series(1, 500) i \gexec

-- 15 as text: those with their authors
SELECT format('SELECT p.id, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.made > %L', timestamp '2025-02-20 15:45' + i * interval '1 s')
FROM generate_series(1, 500) i \gexec

-- 16 as text: a pattern
SELECT format('SELECT name FROM author WHERE (profile ->> ''handle'')::varchar LIKE %L', 'h' || 10000 + i || '%')
FROM generate_series(1, 500) i \gexec

-- 17 as text: a page of a team's authors' posts
SELECT format('SELECT p.id, a.name FROM author a JOIN post p ON p.author = a.id WHERE a.team = %s AND p.made > %L ORDER BY p.made DESC LIMIT 5', i, timestamp '2025-01-01' + i * interval '1 s')
FROM generate_series(1, 500) i \gexec
