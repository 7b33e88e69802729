-- 1 the rows that an array of a subquery names
SELECT count(*), sum(total) FROM purchase WHERE id = ANY (ARRAY(SELECT id * 37 FROM country));

-- 2 the newest row of one owner
SELECT * FROM purchase WHERE id = (SELECT max(id) FROM purchase WHERE buyer = 10);

-- 3 a sum that slides over a thousand rows
SELECT count(*), sum(s) FROM (
  SELECT sum(price) OVER (ORDER BY purchase, number ROWS 1000 PRECEDING) AS s FROM line WHERE purchase < 20000) t;

-- 4 a join over a small interval
SELECT count(*), sum(b.balance) FROM purchase p JOIN buyer b ON b.id BETWEEN p.buyer AND p.buyer + 1;

-- 5 a page of a list, with what belongs to it
SELECT p.id, p.day, b.name, c.name FROM purchase p JOIN buyer b ON b.id = p.buyer JOIN country c ON c.id = b.country
ORDER BY p.id DESC LIMIT 50;

-- 6 the newest purchase of each of some buyers: LATERAL
SELECT b.id, t.id, t.day FROM buyer b CROSS JOIN LATERAL (SELECT id, day FROM purchase WHERE buyer = b.id ORDER BY id DESC LIMIT 1) t
WHERE b.country = 3 ORDER BY b.id;

-- 7 a count beside each row: a correlated subquery in the SELECT list
SELECT b.id, b.name, (SELECT count(*) FROM purchase p WHERE p.buyer = b.id) FROM buyer b WHERE b.segment = 'cars' ORDER BY b.id;

-- 8 rows without a partner, asked as an outer join
SELECT count(*) FROM buyer b LEFT JOIN purchase p ON p.buyer = b.id WHERE p.id IS NULL;

-- 9 rows without a partner, asked as NOT IN
SELECT count(*) FROM buyer WHERE id NOT IN (SELECT buyer FROM purchase);

-- 10 one row of each group: row_number
SELECT count(*), sum(total) FROM (
  SELECT total, row_number() OVER (PARTITION BY buyer ORDER BY day DESC, id DESC) AS n FROM purchase) t WHERE n = 1;

-- 11 one row of each group: DISTINCT ON
SELECT count(*), sum(total) FROM (SELECT DISTINCT ON (buyer) buyer, total FROM purchase ORDER BY buyer, day DESC, id DESC) t;

-- 12 rows like another, by its primary key
SELECT count(*) FROM purchase WHERE (buyer, state) IN (SELECT buyer, state FROM purchase WHERE id < 500);

-- 13 either of two columns
SELECT count(*) FROM purchase WHERE buyer = 10 OR id = 99;

-- 14 different values
SELECT count(DISTINCT buyer), count(DISTINCT clerk) FROM purchase;

-- 15 a sum for each month, with the running total
SELECT month, worth, sum(worth) OVER (ORDER BY month) FROM (
  SELECT date_trunc('month', day) AS month, sum(total) AS worth FROM purchase GROUP BY 1) t ORDER BY month;

-- 16 joins of grouped subqueries
SELECT count(*), sum(a.n * l.n) FROM (SELECT buyer, count(*) AS n FROM purchase GROUP BY buyer) a
JOIN (SELECT p.buyer, count(*) AS n FROM line l JOIN purchase p ON p.id = l.purchase GROUP BY p.buyer) l ON l.buyer = a.buyer;

-- 17 a search in text
SELECT count(*) FROM purchase WHERE note ILIKE '%CUSTOMER%complaint%';

-- 18 a list of values
SELECT count(*), sum(price) FROM line WHERE article IN (5, 17, 99, 300, 444, 512, 777, 800, 901, 1003);

-- 19 the next page, behind the last row of the one before
SELECT * FROM purchase WHERE (buyer, id) > (2000, 7) ORDER BY buyer, id LIMIT 50;

-- 20 a late page, by OFFSET
SELECT * FROM purchase ORDER BY buyer, id LIMIT 50 OFFSET 50000;

-- 21 a page with a count of what belongs to each row
SELECT b.id, b.name, count(p.id) FROM buyer b LEFT JOIN purchase p ON p.buyer = b.id GROUP BY b.id ORDER BY b.id LIMIT 50;

-- 22 a page in an order of two tables
SELECT p.id, b.name FROM buyer b JOIN purchase p ON p.buyer = b.id ORDER BY b.id, p.day, p.id LIMIT 50;

-- 23 the first rows of two tables together
SELECT * FROM (SELECT id, name FROM buyer UNION ALL SELECT id, clerk FROM purchase) t ORDER BY id, name LIMIT 50;

-- 24 a page by row numbers
SELECT id FROM (SELECT id, row_number() OVER (ORDER BY id) AS n FROM purchase) t WHERE n BETWEEN 51 AND 100;

-- 25 the next jobs of a queue
SELECT id FROM purchase WHERE state = 'O' ORDER BY buyer, id LIMIT 10 FOR UPDATE SKIP LOCKED;

-- 26 rows by a list of keys of two columns
SELECT sum(price) FROM line WHERE (purchase, number) IN (
  (1, 1), (20, 2), (300, 1), (4000, 3), (5000, 1), (6000, 2), (7000, 1), (8000, 1), (9000, 2), (10000, 1));

-- 27 EXISTS as ORMs write it, beside another condition
SELECT count(*) FROM buyer b
WHERE country = 3 OR EXISTS (SELECT 1 FROM purchase p WHERE p.buyer = b.id AND p.total > 300000 LIMIT 1);

-- 28 a few rows of a view that joins
SELECT b.id, count(v.price) FROM buyer b
LEFT JOIN (SELECT p.buyer, l.price FROM purchase p JOIN line l ON l.purchase = p.id) v ON v.buyer = b.id
WHERE b.id BETWEEN 10 AND 20 GROUP BY b.id;

-- 29 an outer join that nothing reads
SELECT count(*) FROM purchase p LEFT JOIN buyer b ON b.id = p.buyer LEFT JOIN country c ON c.id = b.country;

-- 30 the columns of a table, as an ORM asks for them
SELECT a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), a.attnotnull FROM pg_attribute a
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum LEFT JOIN pg_type t ON t.oid = a.atttypid
WHERE a.attrelid = 'line'::regclass AND a.attnum > 0 ORDER BY a.attnum;

-- 31 a few rows of WITH that are read twice
WITH own AS (SELECT id, total FROM purchase WHERE buyer = 10),
worth AS (SELECT purchase, sum(price) AS s FROM line WHERE purchase IN (SELECT id FROM own) GROUP BY 1)
SELECT own.id, own.total, worth.s FROM own JOIN worth ON worth.purchase = own.id ORDER BY 1;

-- 32 many rows, the newest first
SELECT count(*), sum(total) FROM (SELECT total FROM purchase ORDER BY id DESC LIMIT 50000) t;

-- 33 a sample of blocks
SELECT count(*) > 0 FROM line TABLESAMPLE SYSTEM (1);
