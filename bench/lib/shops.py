"""Tables for statements/shops.sql: 40 shops with 2,000 buyers and 10,000 purchases each, and 400,000 flagged readings of 2,000 meters."""

SCHEMA = """
DROP TABLE IF EXISTS shop_owner, shop_buyer, shop_purchase, meter, meter_reading, meter_flag CASCADE;
CREATE TABLE shop_owner (shop int PRIMARY KEY, name text);
INSERT INTO shop_owner SELECT i, md5(i::text) FROM generate_series(0, 39) i;
CREATE TABLE shop_buyer (shop int, id int, email text, city int, PRIMARY KEY (shop, id));
CREATE TABLE shop_purchase (shop int, id int, buyer int NOT NULL, city int, total int, PRIMARY KEY (shop, id));
INSERT INTO shop_buyer SELECT i % 40, i, md5(i::text), i % 997 FROM generate_series(0, 79999) i;
INSERT INTO shop_purchase SELECT i % 40, i, i / 40 * 797 % 2000 * 40 + i % 40, i % 991, i % 1001 FROM generate_series(0, 399999) i;
CREATE TABLE meter (id int PRIMARY KEY, state text, place int);
CREATE TABLE meter_reading (id int PRIMARY KEY, meter int NOT NULL, made timestamp, value int);
-- Meters are replaced as time goes on: those that are retired have the oldest readings, spare ones have none.
INSERT INTO meter SELECT i, CASE WHEN i < 40 THEN 'retired' WHEN i >= 1960 THEN 'spare' ELSE 'used' END, i % 500 FROM generate_series(0, 1999) i;
INSERT INTO meter_reading
SELECT i, i / 210 + i % 50, timestamp '2024-01-01' + i * interval '1 min', i * 31 % 1000 FROM generate_series(0, 399999) i;
CREATE TABLE meter_flag (flag int, reading int, PRIMARY KEY (flag, reading));
INSERT INTO meter_flag SELECT i * 37 % 101, i FROM generate_series(0, 399999) i;
"""

INDEXES = """
CREATE UNIQUE INDEX ON shop_buyer (shop, email);
CREATE INDEX ON shop_purchase (shop, buyer);
CREATE INDEX ON meter_reading (meter);
CREATE INDEX ON meter_reading (made);
"""


def rows(scale: float) -> list:
    return []
