-- Keys that begin with a tenant, whom a query names once; and rows that come late in an order (lib/shops.py).

-- 1 a buyer's purchases
SELECT sum(total) FROM shop_purchase p JOIN shop_buyer b ON b.shop = p.shop AND b.id = p.buyer WHERE p.shop = 5 AND b.email = md5('45');

-- 2 a shop's last purchases
SELECT p.id, email FROM shop_buyer b JOIN shop_purchase p ON b.shop = p.shop AND b.id = p.buyer WHERE b.shop = 5 ORDER BY p.id DESC LIMIT 20;

-- 3 all of one shop
SELECT sum(total + b.city) FROM shop_purchase p JOIN shop_buyer b ON b.shop = p.shop AND b.id = p.buyer WHERE p.shop = 5;

-- 4 a left join
SELECT b.id, sum(total) FROM shop_buyer b LEFT JOIN shop_purchase p ON b.shop = p.shop AND b.id = p.buyer WHERE b.shop = 5
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- 5 EXISTS without an index
SELECT count(*) FROM shop_buyer b WHERE shop = 5 AND EXISTS (SELECT FROM shop_purchase p WHERE p.shop = b.shop AND p.city = b.city AND total = 3);

-- 6 a subquery for each buyer
SELECT max((SELECT sum(total) FROM shop_purchase p WHERE p.shop = b.shop AND p.buyer = b.id)) FROM shop_buyer b WHERE shop = 5;

-- 7 a maximum for each row, along an index with a filter
SELECT sum((SELECT max(meter) FROM meter_reading r WHERE r.value = m.id)) FROM meter m WHERE id < 100;

-- 8 NOT IN for a few rows
SELECT count(*) FROM meter WHERE place = 499 AND id NOT IN (SELECT meter FROM meter_reading WHERE value < 100);

-- 9 a page whose rows come late
SELECT r.id, value FROM meter_reading r JOIN meter m ON m.id = r.meter WHERE state = 'retired' ORDER BY made DESC LIMIT 10;

-- 10 a page without rows
SELECT r.id, value FROM meter_reading r JOIN meter m ON m.id = r.meter WHERE state = 'spare' ORDER BY r.id DESC LIMIT 10;

-- 11 a page whose rows come at once
SELECT r.id, value FROM meter_reading r JOIN meter m ON m.id = r.meter WHERE state = 'used' ORDER BY made DESC LIMIT 10;

-- 12 the last of old rows
SELECT max(made) FROM meter_reading WHERE meter = ANY (ARRAY(SELECT id FROM meter WHERE state = 'retired'));

-- 13 the last partners of one row
SELECT name, p.id, total FROM shop_owner o JOIN shop_purchase p USING (shop) WHERE o.shop = 5 ORDER BY p.id DESC LIMIT 20;

-- 14 a subquery without an index
SELECT sum((SELECT sum(meter) FROM meter_reading r WHERE r.value = m.id)) FROM meter m WHERE id < 100;

-- 15 a page through a table of links
SELECT r.* FROM meter_reading r JOIN meter_flag f ON f.reading = r.id WHERE flag = 5 ORDER BY r.id DESC LIMIT 50;

-- 16 the same by IN
SELECT * FROM meter_reading WHERE id IN (SELECT reading FROM meter_flag WHERE flag = 5) ORDER BY id DESC LIMIT 50;

-- 17 an order by the other side's column
SELECT f.*, value FROM meter_reading r JOIN meter_flag f ON f.reading = r.id ORDER BY flag, r.id LIMIT 50;

-- 18 a page of groups, with a column that their key decides
SELECT m.id, o.name, count(*) FROM meter m LEFT JOIN shop_owner o ON o.shop = m.place JOIN meter_reading r ON r.meter = m.id
GROUP BY 1, 2 ORDER BY 1 LIMIT 10;

-- 19 a rank by counting
SELECT id, (SELECT count(*) FROM meter_reading r WHERE r.value > m.id) FROM meter m WHERE id BETWEEN 980 AND 989 ORDER BY 1;

-- 20 a late page through the links
SELECT r.* FROM meter_reading r JOIN meter_flag f ON f.reading = r.id WHERE flag = 5 AND r.id < 200000 ORDER BY r.id DESC LIMIT 50;

-- 21 a page of groups, of whose keys an index has the first
SELECT meter, made::date, sum(value) FROM meter_reading GROUP BY 1, 2 ORDER BY 1 DESC, 2 LIMIT 20;

-- 22 a page of rows beside their partition's sum
SELECT id, sum(value) OVER (PARTITION BY meter) FROM meter_reading ORDER BY meter, id LIMIT 20;

-- 23 a page of the first rows of partitions
SELECT * FROM (SELECT id, meter, row_number() OVER (PARTITION BY meter ORDER BY value, id) n FROM meter_reading) x
WHERE n = 1 ORDER BY meter LIMIT 20;

-- 24 an order that ends with a subquery
SELECT id, (SELECT state FROM meter m WHERE m.id = meter) FROM meter_reading ORDER BY made, 2 LIMIT 10;

-- 25 a page of the groups that HAVING leaves
SELECT meter, sum(value) FROM meter_reading GROUP BY 1 HAVING count(*) > 100 ORDER BY 1 LIMIT 20;

-- 26 the same where no group passes
SELECT meter, sum(value) FROM meter_reading GROUP BY 1 HAVING sum(value) < 0 ORDER BY 1 LIMIT 20;

-- 27 an outer join that is switched off
SELECT count(*), count(r.id) FROM shop_owner o LEFT JOIN meter_reading r ON false;

-- 28 a subquery that one row asks
SELECT sum((SELECT count(*) FROM meter_reading r WHERE o.shop = 3 AND r.value > o.shop)) FROM shop_owner o;

-- 29 optional filters that WITH names
WITH p AS (SELECT 7 AS meter, NULL::int AS value)
SELECT count(*) FROM meter_reading r, p WHERE (p.meter IS NULL OR r.meter = p.meter) AND (p.value IS NULL OR r.value = p.value);

-- 30 the page behind a row
SELECT r.* FROM meter_reading r, (SELECT made FROM meter_reading WHERE id = 200000) c WHERE r.made > c.made ORDER BY r.made LIMIT 20;

-- 31 timestamps among instants
SELECT count(*) FROM meter_reading WHERE made = ANY ('{2024-02-01, 2024-06-01}'::timestamptz[]);

-- 32 an empty list
SELECT * FROM meter_reading WHERE value IN (NULL) ORDER BY id LIMIT 20;

-- 33 a join in which nulls are partners
SELECT count(*) FROM shop_owner o JOIN meter_reading r ON r.meter = o.shop OR (r.meter IS NULL AND o.shop IS NULL);

-- 34 the same without an index
SELECT count(*) FROM meter a JOIN meter b ON a.place IS NOT DISTINCT FROM b.place;

-- 35 an outer join whose equality begins with its left side
SELECT count(r.value) FROM shop_owner o LEFT JOIN meter_reading r ON o.shop = r.meter WHERE o.shop < 5;

-- 36 a page of groups over tables of WITH
WITH m AS (SELECT * FROM meter), r AS (SELECT * FROM meter_reading)
SELECT m.id, sum(value) FROM m JOIN r ON r.meter = m.id GROUP BY 1 ORDER BY 1 LIMIT 10;

-- 37 a value among many
SELECT 5 IN (SELECT value FROM meter_reading);

-- 38 one row beside all values
SELECT count(*) FROM meter WHERE id = 5 AND place > ALL (SELECT value FROM meter_reading);

-- 39 rows above any value of an index
SELECT count(*) FROM shop_owner WHERE shop > ANY (SELECT meter FROM meter_reading);

-- 40 an outer join without rows
SELECT count(c) FROM meter m LEFT JOIN (SELECT value, count(*) c FROM meter_reading GROUP BY 1) r ON r.value = m.place WHERE m.id > 5000;

-- 41 a page of groups of groups
SELECT meter, max(s) FROM (SELECT meter, value, sum(id) s FROM meter_reading GROUP BY 1, 2) x GROUP BY 1 ORDER BY 1 LIMIT 10;

-- 42 a page of groups and their totals
SELECT shop, buyer, sum(total) FROM shop_purchase GROUP BY ROLLUP (1, 2) ORDER BY 1, 2 LIMIT 20;

-- 43 one tenant's part of a report with totals
SELECT * FROM (SELECT shop, city, sum(total) FROM shop_purchase GROUP BY ROLLUP (1, 2)) x WHERE shop = 3 ORDER BY 3 DESC, 2 LIMIT 5;

-- 44 the newest of two kinds, each once
SELECT id, made FROM meter_reading WHERE value < 100 UNION SELECT id, made FROM meter_reading WHERE meter % 7 = 0 ORDER BY made DESC LIMIT 20;

-- 45 a mapper loads 500 rows by their keys
-- before: SELECT string_agg(format('(%s, %s)', i % 40, i), ', ') AS keys FROM generate_series(7, 399999, 801) i \gset
SELECT sum(total) FROM shop_purchase WHERE (shop, id) IN (:keys);
-- or: SELECT sum(total) FROM shop_purchase WHERE (shop, id) IN => SELECT count(email) FROM shop_buyer WHERE shop = 7 AND (shop, id) NOT IN

-- 46 what is above a value that a subquery gives
SELECT count(*) FROM shop_purchase WHERE total > (SELECT max(place) * 2 FROM meter) AND city IS NOT NULL;
