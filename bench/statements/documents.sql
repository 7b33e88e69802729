-- Tables with long columns, of which most statements need few or none (lib/documents.py).

-- 1 a count
SELECT count(*) FROM article;

-- 2 groups of short columns
SELECT state, count(*), sum(score), max(title) FROM article GROUP BY state;

-- 3 whole rows by a column without an index
SELECT * FROM article WHERE state = 'draft';

-- 4 the newest whole rows, without an index
SELECT * FROM article ORDER BY published DESC LIMIT 10;

-- 5 the beginnings of the best
SELECT id, left(body, 100) FROM article ORDER BY score DESC, id LIMIT 10 OFFSET 200;

-- 6 a late page
SELECT * FROM article ORDER BY id LIMIT 10 OFFSET 7000;

-- 7 titles by an index
SELECT count(DISTINCT title) FROM article WHERE writer BETWEEN 10 AND 19;

-- 8 titles by their keys
SELECT max((SELECT title FROM article a WHERE a.id = r.article)) FROM reaction r WHERE stars = 4;

-- 9 which have a long column
SELECT count(*) FROM article WHERE picture IS NOT NULL;

-- 10 a word in few bodies
SELECT id FROM article WHERE state = 'draft' AND body LIKE '%00c4ca%';

-- 11 a word in all bodies
SELECT count(*) FROM article WHERE body LIKE '%a note%';

-- 12 a join of short columns
SELECT name, sum(stars) FROM reaction r JOIN article a ON a.id = r.article JOIN writer w ON w.id = a.writer GROUP BY name;

-- 13 the newest whole rows with their writers
SELECT * FROM article a JOIN writer w ON w.id = a.writer ORDER BY published DESC LIMIT 10;

-- 14 the bodies that a join leaves
SELECT sum(length(body)) FROM article a JOIN reaction r ON r.article = a.id WHERE r.id <= 1500;

-- 15 each writer's best
SELECT DISTINCT ON (writer) * FROM article ORDER BY writer, score DESC, id;

-- 16 few rows changed
BEGIN; UPDATE article SET score = 0 WHERE state = 'draft'; ROLLBACK;

-- 17 an index on a short column
BEGIN; CREATE INDEX ON article (score); ROLLBACK;

-- 18 rows that refer
BEGIN; INSERT INTO reaction SELECT -id, article, stars FROM reaction WHERE id <= 5000; ROLLBACK;

-- 19 statistics
ANALYZE article;
