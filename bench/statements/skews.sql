-- Values that are not known when a statement is planned, or not evenly spread (lib/skews.py).

-- 1 a page of the region that a setting names
-- before: SET app.region = 1;
SELECT id FROM ticket WHERE region = current_setting('app.region')::int ORDER BY made DESC LIMIT 10;

-- 2 a page of the largest tenant, by a parameter
-- before: PREPARE page (int) AS SELECT id FROM ticket WHERE tenant = $1 ORDER BY made DESC LIMIT 10;
-- after: DEALLOCATE page;
EXECUTE page (0);
-- or: (0) => (2997)

-- 3 the same by a setting
-- before: SET app.tenant = 0;
SELECT id FROM ticket WHERE tenant = current_setting('app.tenant')::int ORDER BY made DESC LIMIT 10;
-- or: = 0; => = 2997;

-- 4 the last hours under a policy
-- before: SET app.region = 1; SET ROLE bench_agent;
SELECT sum(words) > 0 FROM ticket t JOIN remark r ON r.ticket = t.id WHERE t.made > now() - interval '12 hours';

-- 5 a column that is nearly always null
SELECT count(mail) FROM ticket WHERE banned_by = (SELECT min(id) FROM remark);

-- 6 a page by that column
SELECT id FROM ticket WHERE banned_by = (SELECT min(id) FROM remark) ORDER BY made LIMIT 60;

-- 7 a join by the expression of an index
SELECT count(t.mail) FROM remark r JOIN ticket t ON t.extra ->> 'ref' = 'r' || r.id WHERE r.id < 300;

-- 8 the latest of one address
SELECT id FROM ticket WHERE lower(mail) = 'user399977@shop.example' ORDER BY made DESC LIMIT 1;

-- 9 a page of one kind in partitions
SELECT id FROM event WHERE kind = (SELECT min(id) FROM remark) ORDER BY made DESC LIMIT 10;

-- 10 a join of partitions by two columns
SELECT sum(b.seconds) FROM event a JOIN event b ON a.ticket = b.ticket AND a.kind = b.kind WHERE a.made < 100;

-- 11 a sum of partitions for each row
SELECT sum((SELECT sum(seconds) FROM event WHERE ticket = t.id)) FROM ticket t WHERE id < 300;

-- 12 what has come since a time that a table has
SELECT count(mail) FROM ticket WHERE made > (SELECT max(made) - interval '100 min' FROM ticket);
-- or: 100 min => 1 year

-- 13 a page of the tenant that a table names
SELECT id FROM ticket WHERE tenant = (SELECT tenant FROM ticket WHERE id = 10) ORDER BY made DESC LIMIT 10;
-- or: id = 10 => id = 2997

-- 14 a page of the tenant that a join gives
SELECT t.id FROM ticket t JOIN ticket own ON own.tenant = t.tenant WHERE own.id = 10 ORDER BY t.made DESC LIMIT 10;
-- or: id = 10 => id = 2997

-- 15 what has come since the time of a joined row
SELECT count(t.mail) FROM ticket t JOIN ticket own ON t.made > own.made WHERE own.id = 100;
-- or: id = 100 => id = 300000

-- 16 the same for each of a few rows
SELECT id, (SELECT count(mail) FROM ticket WHERE made > own.made) FROM ticket own WHERE id IN (10, 20, 30, 40, 50);
-- or: (10, 20, 30, 40, 50) => (30000, 40000, 100000, 200000, 300000)

-- 17 the same as an arm of an OR
SELECT count(mail) FROM ticket WHERE banned_by = 1 OR made > (SELECT made FROM ticket WHERE id = 100);
-- or: id = 100 => id = 300000

-- 18 the groups that a subquery names
SELECT * FROM (SELECT ticket, sum(words) FROM remark GROUP BY ticket) r WHERE ticket IN (VALUES (7), (8), (9));

-- 19 an EXISTS that asks more than its key
SELECT count(*) FROM remark r WHERE EXISTS (SELECT FROM ticket t WHERE t.id = r.ticket AND t.banned_by = 1 AND r.words > t.region);

-- 20 rows by chance
SELECT count(mail) > 0 FROM ticket WHERE id IN (SELECT 1 + (random() * 399999)::int FROM generate_series(1, 10));
