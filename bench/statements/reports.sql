-- 1 a lateral sum by a column of few values
SELECT sum(n) FROM visit v, LATERAL (SELECT sum(length(name)) n FROM tariff WHERE id % 20 = v.shop) x;

-- 2 the newest row of each row's shop
SELECT sum(x.id) FROM visit v
LEFT JOIN LATERAL (SELECT id FROM visit WHERE shop = v.shop ORDER BY made DESC LIMIT 1) x ON true;

-- 3 the same by a column whose values seldom repeat
SELECT sum(x.id) FROM visit v, LATERAL (SELECT max(id) id FROM visit WHERE guest = v.guest) x;

-- 4 a correlated subquery by a column of few values
SELECT count(*) FROM visit v WHERE id <= 500 AND spent * 20 > (SELECT avg(spent) FROM visit WHERE shop = v.shop);

-- 5 the same by values that never repeat
SELECT sum((SELECT guest FROM visit WHERE id = v.id + 1)) FROM visit v;

-- 6 a join between bounds of few values
SELECT count(*) FROM visit v JOIN visit w ON w.guest BETWEEN v.shop AND v.shop + 3 WHERE w.code LIKE 'a%';

-- 7 different values of many small groups
SELECT sum(n) FROM (SELECT count(DISTINCT shop) n FROM visit GROUP BY guest) x;

-- 8 an ordered list for each of them
SELECT sum(ids[1]) FROM (SELECT array_agg(id ORDER BY made DESC) ids FROM visit GROUP BY guest) x;

-- 9 different values of few large groups
SELECT shop, count(DISTINCT guest), count(DISTINCT code) FROM visit GROUP BY shop ORDER BY shop;

-- 10 three percentiles
SELECT shop, percentile_disc(0.5) WITHIN GROUP (ORDER BY guest), percentile_disc(0.9) WITHIN GROUP (ORDER BY guest),
  percentile_disc(0.99) WITHIN GROUP (ORDER BY guest)
FROM visit GROUP BY shop ORDER BY shop;

-- 11 each row with a list of its partition
SELECT sum(cardinality(ids)) FROM (SELECT array_agg(id) OVER (PARTITION BY guest / 250) ids FROM visit) x;

-- 12 the first half by an interval
SELECT sum(id) FROM (SELECT id FROM visit ORDER BY made - '2020-01-01' DESC LIMIT 50000) x;

-- 13 a loop over a jsonb array by its indexes
DO $$ DECLARE list jsonb := (SELECT jsonb_agg(detail) FROM visit WHERE id <= 3000); n int := 0; BEGIN
  FOR i IN 0..jsonb_array_length(list) - 1 LOOP n := n + (list -> i ->> 'count')::int; END LOOP;
END $$;

-- 14 a jsonb object of 5,000 members as a table to look into
SELECT sum((known ->> code)::int) FROM visit, (SELECT jsonb_object_agg(code, id) known FROM visit WHERE id <= 5000) x
WHERE id <= 20000;

-- 15 times within a multirange
SELECT count(*) FROM visit WHERE made <@ (SELECT range_agg(during) FROM tariff);

-- 16 a join by ranges
SELECT count(*) FROM visit JOIN tariff ON during @> made WHERE shop = 1;

-- 17 a histogram by 200 thresholds
SELECT sum(width_bucket(guest, (SELECT array_agg(id * 250 ORDER BY id) FROM tariff))) FROM visit;

-- 18 a tree whose parents have no index
WITH RECURSIVE r (id) AS (SELECT 1 UNION ALL SELECT v.id FROM r JOIN visit v ON v.id / 2 = r.id) SELECT count(*) FROM r;

-- 19 a lateral join with a side that stays the same
SELECT sum(n) FROM tariff, LATERAL (
  SELECT count(x.code) n FROM generate_series(id, id + 300) s
  LEFT JOIN (SELECT code, guest FROM visit ORDER BY code LIMIT 100) x ON x.guest = s) y;

-- 20 a column for each shop
SELECT count(*) FILTER (WHERE shop = 1), count(*) FILTER (WHERE shop = 2), count(*) FILTER (WHERE shop = 3), count(*)
  FILTER (WHERE shop = 4), count(*) FILTER (WHERE shop = 5), count(*) FILTER (WHERE shop = 6), count(*) FILTER (WHERE
  shop = 7), count(*) FILTER (WHERE shop = 8), count(*) FILTER (WHERE shop = 9), count(*) FILTER (WHERE shop = 10),
  count(*) FILTER (WHERE shop = 11), count(*) FILTER (WHERE shop = 12), count(*) FILTER (WHERE shop = 13), count(*)
  FILTER (WHERE shop = 14), count(*) FILTER (WHERE shop = 15), count(*) FILTER (WHERE shop = 16), count(*) FILTER (WHERE
  shop = 17), count(*) FILTER (WHERE shop = 18), count(*) FILTER (WHERE shop = 19) FROM visit;

-- 21 a line through points
SELECT round(corr(guest, id)::numeric, 6), round(regr_slope(guest, id)::numeric, 6), round(regr_intercept(guest,
  id)::numeric), round(regr_r2(guest, id)::numeric, 6), stddev(guest), variance(guest) FROM visit;

-- 22 two windows that take turns
SELECT sum(a), sum(b), sum(c), sum(d) FROM (SELECT lag(guest) OVER (ORDER BY code) a, lag(shop) OVER (ORDER BY spent,
  id) b, lead(guest) OVER (ORDER BY code) c, lead(shop) OVER (ORDER BY spent, id) d FROM visit) x;

-- 23 a list of pairs whose columns have an index each
SELECT count(*) FROM visit WHERE (shop, guest) IN ((1, 1), (2, 2), (3, 3), (4, 4), (5, 5), (6, 6), (7, 7), (8, 8), (9,
  9), (10, 10), (11, 11), (12, 12), (13, 13), (14, 14), (15, 15), (16, 16), (17, 17), (18, 18), (19, 19), (0, 20), (1,
  21), (2, 22), (3, 23), (4, 24), (5, 25), (6, 26), (7, 27), (8, 28), (9, 29), (10, 30), (11, 31), (12, 32), (13, 33),
  (14, 34), (15, 35), (16, 36), (17, 37), (18, 38), (19, 39), (0, 40));

-- 24 either of two lists from subqueries
SELECT count(*) FROM visit WHERE guest = ANY (ARRAY(SELECT id FROM tariff)) OR id = ANY (ARRAY(SELECT id FROM tariff));

-- 25 a chain of queries that add a column each
WITH w0 AS (SELECT id, guest FROM visit), w1 AS (SELECT *, guest + 1 c1 FROM w0), w2 AS (SELECT *, guest + 2 c2 FROM
  w1), w3 AS (SELECT *, guest + 3 c3 FROM w2), w4 AS (SELECT *, guest + 4 c4 FROM w3), w5 AS (SELECT *, guest + 5 c5
  FROM w4), w6 AS (SELECT *, guest + 6 c6 FROM w5), w7 AS (SELECT *, guest + 7 c7 FROM w6), w8 AS (SELECT *, guest + 8
  c8 FROM w7), w9 AS (SELECT *, guest + 9 c9 FROM w8), w10 AS (SELECT *, guest + 10 c10 FROM w9), w11 AS (SELECT *,
  guest + 11 c11 FROM w10), w12 AS (SELECT *, guest + 12 c12 FROM w11) SELECT sum(id + c1 + c12) FROM w12;

-- 26 containment in a jsonb object of 3,000 members
SELECT count(*) FROM visit, (SELECT jsonb_object_agg(code, id) known FROM visit WHERE id <= 3000) x WHERE id <= 10000
  AND known @> jsonb_build_object(code, id);

-- 27 a path to an element of a long jsonb array
SELECT sum(jsonb_path_query_first(list, '$[$i].count', jsonb_build_object('i', id))::int) FROM visit, (SELECT
  jsonb_agg(detail ORDER BY id) list FROM visit WHERE id <= 2000) x WHERE id < 2000;

-- 28 twenty ranges
SELECT count(code) FROM visit WHERE guest BETWEEN 100 AND 130 OR guest BETWEEN 200 AND 230 OR guest BETWEEN 300 AND 330
  OR guest BETWEEN 400 AND 430 OR guest BETWEEN 500 AND 530 OR guest BETWEEN 600 AND 630 OR guest BETWEEN 700 AND 730 OR
  guest BETWEEN 800 AND 830 OR guest BETWEEN 900 AND 930 OR guest BETWEEN 1000 AND 1030 OR guest BETWEEN 1100 AND 1130
  OR guest BETWEEN 1200 AND 1230 OR guest BETWEEN 1300 AND 1330 OR guest BETWEEN 1400 AND 1430 OR guest BETWEEN 1500 AND
  1530 OR guest BETWEEN 1600 AND 1630 OR guest BETWEEN 1700 AND 1730 OR guest BETWEEN 1800 AND 1830 OR guest BETWEEN
  1900 AND 1930 OR guest BETWEEN 2000 AND 2030;

-- 29 a join by either of two columns
SELECT count(*) FROM tariff JOIN visit v ON tariff.id IN (v.id, v.guest);

-- 30 the newest rows by either of two columns
SELECT sum(x.id) FROM tariff, LATERAL (SELECT id FROM visit WHERE guest = tariff.id OR id = tariff.id ORDER BY id DESC
  LIMIT 2) x;

-- 31 the first elements of all arrays
SELECT sum(n) FROM tariff, LATERAL (
  SELECT unnest(ARRAY[guest, shop]) n FROM visit WHERE id > tariff.id ORDER BY id LIMIT 4) x WHERE tariff.id < 20;

-- 32 the visits of the last thirty days, for each visit
SELECT sum(n) FROM (SELECT count(*) OVER (ORDER BY made RANGE interval '30 days' PRECEDING) n FROM visit) x;

-- 33 a day's visits, by the second column of an index
SELECT sum((SELECT count(*) FROM visit WHERE made >= lower(during) AND made < upper(during))) FROM tariff WHERE id < 20;

-- 34 the last visit of each shop
SELECT DISTINCT ON (shop) shop, id, code FROM visit ORDER BY shop, made DESC;

-- 35 the first and last time of each shop
SELECT shop, min(made), max(made) FROM visit GROUP BY shop ORDER BY shop;

-- 36 the newest visits of some shops
SELECT id, code FROM visit WHERE shop IN (1, 2, 3, 4, 5) ORDER BY made DESC LIMIT 10;

-- 37 visits of the same shop within an hour
SELECT count(*) FROM visit a JOIN visit b ON b.shop = a.shop AND b.made > a.made AND b.made < a.made + interval '1 hour'
WHERE a.id < 20000;

-- 38 the visits after which a shop had none
SELECT count(*) FROM visit a WHERE NOT EXISTS (SELECT FROM visit b WHERE b.shop = a.shop AND b.id > a.id);

-- 39 visits by brackets of what was spent
SELECT count(*) FROM visit JOIN tariff t ON spent >= t.id * 7 AND spent < t.id * 7 + 7 WHERE visit.id < 10000;

-- 40 NOT IN of pairs, of which one has a null
SELECT count(*) FROM visit WHERE (shop, guest) NOT IN (SELECT shop, nullif(guest, 7919) FROM visit WHERE id < 5000);

-- 41 a join within each shop, by a list
SELECT count(*) FROM visit a JOIN visit b ON b.shop = a.shop AND b.id = ANY (ARRAY[a.id, a.guest]) WHERE a.id < 20000;

-- 42 few rows with what belongs to them, without an index
SELECT count(*), count(v.detail) FROM tariff t LEFT JOIN visit v ON v.code = md5(t.id::text);

-- 43 the first rows of an order whose first key has one value in most
SELECT id, code, detail FROM visit ORDER BY shop = 3, spent, id LIMIT 10;

-- 44 an order of texts that begin alike
SELECT id FROM visit ORDER BY 'https://example.org/visits/' || code OFFSET 99995;

-- 45 an order of four keys, of which three have few values
SELECT id FROM visit ORDER BY 'shop ' || shop, spent > 700, guest % 7, code OFFSET 99995;

-- 46 an order of char(n)
SELECT id FROM visit ORDER BY code::char(40) OFFSET 99995;

-- 47 a sort on disk
-- before: SET work_mem = '2MB';
SELECT id, code, made, spent FROM visit ORDER BY spent, id OFFSET 99995;

-- 48 for each row, a count among few others that no index finds
SELECT sum((SELECT count(*) FROM visit WHERE spent < 10 AND guest % 200 < t.id)) FROM tariff t WHERE id < 30;

-- 49 a cursor over an ordered join, read to its end
BEGIN;
DECLARE export CURSOR FOR SELECT v.id, w.code FROM visit v JOIN visit w ON w.id = v.guest ORDER BY v.id;
MOVE ALL IN export;
COMMIT;

-- 50 a correlated sum over rows that an index names
SELECT sum((SELECT sum(spent) FROM visit WHERE guest = v.id)) FROM visit v;

-- 51 the same at serializable
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT sum((SELECT sum(spent) FROM visit WHERE guest = v.id)) FROM visit v WHERE id <= 20000;
COMMIT;

-- 52 the first rows of a full join
SELECT v.id, w.id FROM visit v FULL JOIN visit w ON w.id = v.id LIMIT 20;

-- 53 the first rows of two summaries side by side
SELECT * FROM (SELECT guest, count(*) FROM visit GROUP BY 1 ORDER BY 1 OFFSET 0) a
  JOIN (SELECT id, spent FROM visit ORDER BY 1 OFFSET 0) b ON b.id = a.guest ORDER BY a.guest LIMIT 20;

-- 54 what differs between two tables with one key
SELECT count(*) FROM visit v FULL JOIN visit w USING (id) WHERE v.code IS DISTINCT FROM w.code;

-- 55 where a running total passes a bound
SELECT sum(x.id) FROM generate_series(1, 50) i, LATERAL (
  SELECT id FROM (SELECT id, sum(spent) OVER (ORDER BY id) total FROM visit WHERE id > i) t WHERE total > 20000 ORDER BY id LIMIT 1) x;

-- 56 the first page of a centred average
SELECT id, avg(spent) OVER (ORDER BY id ROWS BETWEEN 3 PRECEDING AND 3 FOLLOWING) FROM visit ORDER BY id LIMIT 200;

-- 57 a running total of all rows
SELECT max(total), max(code) FROM (SELECT code, sum(spent) OVER (ORDER BY id) total FROM visit) t;

-- 58 the third highest
SELECT sum(id) FROM (SELECT id, dense_rank() OVER (ORDER BY guest DESC) place FROM visit) t WHERE place = 3;

-- 59 a CASE with an arm for each row, as object mappers update many
DO $$ DECLARE total bigint; BEGIN
  EXECUTE (SELECT format('SELECT sum(CASE %s END) FROM visit WHERE id <= 3000', string_agg(format('WHEN id = %s THEN %s', i, 2 * i), ' '))
    FROM generate_series(1, 3000) i) INTO total;
  ASSERT total = 9003000;
END $$;

-- 60 a list of pairs that no index has
DO $$ DECLARE found bigint; BEGIN
  EXECUTE (SELECT format('SELECT count(*) FROM visit WHERE (code, spent) IN (%s)', string_agg(format('(%L, %s)', code, spent), ', '))
    FROM visit WHERE id <= 500) INTO found;
  ASSERT found = 500;
END $$;

-- 61 pairs with nulls among those of a subquery
SELECT count(*) FROM visit WHERE shop = 1 OR (guest, nullif(shop, 2)) IN (SELECT guest, shop FROM visit WHERE id <= 3000);

-- 62 ranges that overlap
SELECT count(*) FROM visit a JOIN visit b ON tsrange(a.made, a.made + '1 hour') && tsrange(b.made, b.made + '1 hour')
WHERE a.id <= 2000 AND b.id <= 2000;

-- 63 a pivot of 400 columns
-- before: SELECT string_agg(format('max(CASE WHEN guest = %s THEN code END)', i), ', ') AS sums FROM generate_series(1, 400) i \gset
SELECT shop, :sums FROM visit WHERE id <= 3000 GROUP BY shop;

-- 64 300 running totals, each with its window written out
-- before: SELECT string_agg(format('sum(guest + %s) OVER (ORDER BY id)', i), ', ') AS sums FROM generate_series(1, 300) i \gset
SELECT :sums FROM visit WHERE id <= 30;

-- 65 a long array within another
SELECT ARRAY(SELECT code FROM visit WHERE id <= 5000) @> ARRAY(SELECT code FROM visit WHERE id <= 5000 AND shop > 0);
