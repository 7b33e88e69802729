-- Tables with long columns, of which most statements need few or none (lib/documents.py).

-- 1 a count
SELECT count(*) FROM essay;

-- 2 groups of short columns
SELECT state, count(*), sum(score), max(title) FROM essay GROUP BY state;

-- 3 whole rows by a column without an index
SELECT * FROM essay WHERE state = 'draft';

-- 4 the newest whole rows, without an index
SELECT * FROM essay ORDER BY published DESC LIMIT 10;

-- 5 the beginnings of the best
SELECT id, left(body, 100) FROM essay ORDER BY score DESC, id LIMIT 10 OFFSET 200;

-- 6 a late page
SELECT * FROM essay ORDER BY id LIMIT 10 OFFSET 7000;

-- 7 titles by an index
SELECT count(DISTINCT title) FROM essay WHERE writer BETWEEN 10 AND 19;

-- 8 titles by their keys
SELECT max((SELECT title FROM essay a WHERE a.id = r.essay)) FROM reaction r WHERE stars = 4;

-- 9 which have a long column
SELECT count(*) FROM essay WHERE picture IS NOT NULL;

-- 10 a word in few bodies
SELECT id FROM essay WHERE state = 'draft' AND body LIKE '%00c4ca%';

-- 11 a word in all bodies
SELECT count(*) FROM essay WHERE body LIKE '%a note%';

-- 12 a join of short columns
SELECT name, sum(stars) FROM reaction r JOIN essay a ON a.id = r.essay JOIN writer w ON w.id = a.writer GROUP BY name;

-- 13 the newest whole rows with their writers
SELECT * FROM essay a JOIN writer w ON w.id = a.writer ORDER BY published DESC LIMIT 10;

-- 14 the bodies that a join leaves
SELECT sum(length(body)) FROM essay a JOIN reaction r ON r.essay = a.id WHERE r.id <= 1500;

-- 15 each writer's best
SELECT DISTINCT ON (writer) * FROM essay ORDER BY writer, score DESC, id;

-- 16 few rows changed
BEGIN; UPDATE essay SET score = 0 WHERE state = 'draft'; ROLLBACK;

-- 17 an index on a short column
BEGIN; CREATE INDEX ON essay (score); ROLLBACK;

-- 18 rows that refer
BEGIN; INSERT INTO reaction SELECT -id, essay, stars FROM reaction WHERE id <= 5000; ROLLBACK;

-- 19 statistics
ANALYZE essay;

-- 20 the sizes of long columns
SELECT sum(octet_length(body)), count(picture) FROM essay WHERE body <> '';

-- 21 a MERGE that changes few of the rows that it finds
BEGIN; MERGE INTO essay USING generate_series(1, 5000) g ON id = g WHEN MATCHED AND state = 'draft' THEN UPDATE SET score = 0; ROLLBACK;
