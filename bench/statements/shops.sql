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
