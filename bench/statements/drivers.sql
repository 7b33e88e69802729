-- Statements that a driver prepares for one run, most 1,000 times with other values (lib/driver.py, lib/tenants.py).

-- 1 a row by a constant
-- sent: unnamed
SELECT format('SELECT * FROM post WHERE id = %s', i), NULL FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 2 a join by a constant
-- sent: unnamed
SELECT format('SELECT p.title, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.id = %s', i), NULL
FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 3 a row by a parameter
-- sent: unnamed
SELECT 'SELECT * FROM post WHERE id = $1 LIMIT 1', i FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 4 a join by a parameter
-- sent: unnamed
SELECT 'SELECT p.title, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.author = $1 ORDER BY p.id', i
FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 5 a list of constants beside a parameter
-- sent: unnamed
SELECT format('SELECT * FROM author WHERE id IN (%s) AND team <> $1 ORDER BY id',
  (SELECT string_agg((i + 7 * n)::text, ', ') FROM generate_series(0, i % 9) n)), i
FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 6 a page behind a constant
-- sent: unnamed
SELECT format('SELECT id, title FROM post WHERE id > %s ORDER BY id LIMIT 10', i), NULL FROM generate_series(1, 1000) i;

-- 7 an update with a constant and a parameter
-- sent: unnamed
SELECT format('UPDATE draft SET body = $1 WHERE id = %s RETURNING id', i), format('{"n": %s}', i)
FROM generate_series(1, 1000) i;
-- or: unnamed => named

-- 8 lists of 1 to 100 parameters
-- sent: unnamed
SELECT format('SELECT id, name FROM author WHERE id IN (%s) ORDER BY id', string_agg('$' || n, ', ' ORDER BY n)),
  string_agg((i + 7 * n)::text, '|' ORDER BY n)
FROM generate_series(1, 1000) i, generate_series(1, 1 + i * 37 % 100) n GROUP BY i ORDER BY i;

-- 9 200 different statements in turn
-- sent: named
SELECT format('SELECT p.title AS title_%s, a.name FROM post p JOIN author a ON a.id = p.author WHERE p.id = $1', i % 200), i
FROM generate_series(1, 1000) i;

-- 10 lists of 1 to 100 pairs of parameters
-- sent: unnamed
SELECT format('SELECT id FROM post WHERE (id, team) IN (%s) ORDER BY id', string_agg(format('($%s, $%s)', 2 * n - 1, 2 * n), ', ' ORDER BY n)),
  string_agg(format('%s|%s', i + n, (i + n) * 31 % 1000), '|' ORDER BY n)
FROM generate_series(1, 1000) i, generate_series(1, 1 + i * 37 % 100) n GROUP BY i ORDER BY i;

-- 11 batches of 1 to 100 rows, of about 1,000, and of just so many
-- sent: unnamed
SELECT 'BEGIN', NULL UNION ALL (
  SELECT 'INSERT INTO batch VALUES ' || string_agg(format('(DEFAULT, $%s, $%s, $%s)', 3 * n - 2, 3 * n - 1, 3 * n), ', ' ORDER BY n),
    string_agg(format('%s|name %s|2024-01-01', i, n), '|' ORDER BY n)
  FROM generate_series(1, 400) i, generate_series(1, 1 + i * 37 % 100) n GROUP BY i ORDER BY i)
UNION ALL VALUES ('SELECT count(*), sum(owner), max(name) FROM batch', NULL), ('ROLLBACK', NULL);
-- or: 400) i => 20) i | 1 + i * 37 % 100 => 1000 + i
-- or: 400) i => 20) i | 1 + i * 37 % 100 => 1000
