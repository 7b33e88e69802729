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
