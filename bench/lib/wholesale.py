"""Transactions of the shape of TPC-C: a wholesaler takes orders and payments, delivers, and is asked about orders and stock.

Each is a script of pgbench, one statement a round trip. There is no time to think, and no order goes to another warehouse's stock.
"""

WAREHOUSES = 4
DISTRICTS = 10
MOST_LINES = 15
# Times the usual length of a measurement: each session first prepares and plans over a hundred statements.
LONGER = 4

ADDRESS = "street varchar(20), city varchar(20), state char(2), zip char(9)"
AN_ADDRESS = "left(md5(i || 's'), 15), left(md5(i || 'c'), 15), 'NY', '123411111'"
SHELVES = [f"shelf_{district}" for district in range(1, DISTRICTS + 1)]


def sizes(rows: int) -> dict[str, int]:
    """Articles, customers of a district, and their different names. A million rows give TPC-C's own numbers."""
    customers = max(30, rows * 3 // 1000)
    return {"articles": max(10 * MOST_LINES, rows // 10), "customers": customers, "names": customers // 3}


def schema(rows: int) -> list[str]:
    """Statements, each for a transaction of its own."""
    articles, customers, names = sizes(rows).values()
    delivered = customers * 7 // 10
    each = f"generate_series(1, {WAREHOUSES}) w, generate_series(1, {DISTRICTS}) d, generate_series(1, {customers}) i"
    return f"""
CREATE TABLE warehouse (id int PRIMARY KEY, name varchar(10), {ADDRESS}, tax numeric(4, 4), paid numeric(12, 2));
CREATE TABLE district (
  warehouse int, id int, name varchar(10), {ADDRESS}, tax numeric(4, 4), paid numeric(12, 2), next_order int,
  PRIMARY KEY (warehouse, id));
CREATE TABLE client (
  warehouse int, district int, id int, first varchar(16), last varchar(16), {ADDRESS}, since timestamp, credit char(2),
  discount numeric(4, 4), balance numeric(12, 2), paid numeric(12, 2), payments int, deliveries int, notes varchar(500),
  PRIMARY KEY (warehouse, district, id));
CREATE TABLE payment (warehouse int, district int, client int, made timestamp, amount numeric(6, 2), notes varchar(24));
CREATE TABLE sale (
  warehouse int, district int, id int, client int, made timestamp, carrier int, lines int, PRIMARY KEY (warehouse, district, id));
CREATE TABLE open_sale (warehouse int, district int, sale int, PRIMARY KEY (warehouse, district, sale));
CREATE TABLE sale_line (
  warehouse int, district int, sale int, number int, article int, delivered timestamp, quantity int, amount numeric(6, 2),
  shelf char(24), PRIMARY KEY (warehouse, district, sale, number));
CREATE TABLE article (id int PRIMARY KEY, name varchar(24), price numeric(5, 2), notes varchar(50));
CREATE TABLE stock (
  warehouse int, article int, quantity int, sold int, sales int, {", ".join(f"{shelf} char(24)" for shelf in SHELVES)},
  notes varchar(50), PRIMARY KEY (warehouse, article));
INSERT INTO warehouse SELECT i, 'w' || i, {AN_ADDRESS}, 0.1, {DISTRICTS * customers * 10} FROM generate_series(1, {WAREHOUSES}) i;
INSERT INTO district SELECT w, i, 'd' || i, {AN_ADDRESS}, 0.05, {customers * 10}, {customers + 1}
FROM generate_series(1, {WAREHOUSES}) w, generate_series(1, {DISTRICTS}) i;
INSERT INTO client SELECT w, d, i, left(md5(w || '.' || d || '.' || i), 12), 'name' || i * 7919 % {names}, {AN_ADDRESS}, '2026-01-01',
  CASE WHEN i % 10 = 0 THEN 'BC' ELSE 'GC' END, i % 50 / 100.0, -10, 10, 1, 0, repeat(md5(w || '.' || d || 'n' || i), 12) FROM {each};
INSERT INTO payment SELECT w, d, i, '2026-01-01', 10, left(md5(i::text), 18) FROM {each};
INSERT INTO sale SELECT w, d, i, 1 + i * 7919 % {customers}, '2026-01-01', CASE WHEN i <= {delivered} THEN 1 + i % 10 END, 5 + i % 11
FROM {each};
INSERT INTO open_sale SELECT warehouse, district, id FROM sale WHERE carrier IS NULL;
INSERT INTO sale_line SELECT warehouse, district, id, n, 1 + ((id * 16 + n)::bigint * 104729 + district * 7919) % {articles},
  CASE WHEN carrier IS NOT NULL THEN made END, 5, CASE WHEN carrier IS NULL THEN id % 9999 ELSE 0 END,
  left(md5(district || '.' || id || '.' || n), 24)
FROM sale, generate_series(1, lines) n;
INSERT INTO article SELECT i, left(md5(i::text), 20), 1 + i % 9900 / 100.0, md5(i || 'n') FROM generate_series(1, {articles}) i;
INSERT INTO stock SELECT w, i, 10 + i * 7919 % 91, 0, 0, {", ".join(f"left(md5(w || '{shelf}' || i), 24)" for shelf in SHELVES)}, md5(i || 'k')
FROM generate_series(1, {WAREHOUSES}) w, generate_series(1, {articles}) i;
CREATE INDEX ON client (warehouse, district, last, first);
CREATE UNIQUE INDEX ON sale (warehouse, district, client, id);
ALTER TABLE district ADD FOREIGN KEY (warehouse) REFERENCES warehouse;
ALTER TABLE client ADD FOREIGN KEY (warehouse, district) REFERENCES district;
ALTER TABLE payment ADD FOREIGN KEY (warehouse, district, client) REFERENCES client;
ALTER TABLE sale ADD FOREIGN KEY (warehouse, district, client) REFERENCES client;
ALTER TABLE open_sale ADD FOREIGN KEY (warehouse, district, sale) REFERENCES sale;
ALTER TABLE sale_line ADD FOREIGN KEY (warehouse, district, sale) REFERENCES sale, ADD FOREIGN KEY (warehouse, article) REFERENCES stock;
ALTER TABLE stock ADD FOREIGN KEY (warehouse) REFERENCES warehouse, ADD FOREIGN KEY (article) REFERENCES article;
VACUUM ANALYZE warehouse, district, client, payment, sale, open_sale, sale_line, article, stock""".split(";\n")


def uneven(bits: int, count: str) -> str:
    """A number from 0 below `count`, some of which come far more often than others."""
    return f"((random(0, {2 ** bits - 1}) | random(0, {count} - 1)) % ({count}))"


HERE = "warehouse = :w AND district = :d"
BEGIN = f"""\\set w 1 + :client_id % {WAREHOUSES}
\\set d random(1, {DISTRICTS})
\\set c 1 + {uneven(10, ":customers")}
BEGIN;
"""
BY_NAME = f"""\\if random(1, 100) <= 60
\\set name {uneven(8, ":names")}
SELECT id AS c FROM client WHERE {HERE} AND last = 'name' || :name::int ORDER BY first \\aset
\\endif
"""


def line(number: int) -> str:
    """Articles rise with the lines, so that two orders lock them in one order."""
    part = f":articles / {MOST_LINES}"
    return f"""\\if :lines >= {number}
\\set a 1 + {number - 1} * ({part}) + {uneven(9, part)}
\\set q random(1, 10)
SELECT price, name, notes FROM article WHERE id = :a \\gset
SELECT quantity AS held, notes, {", ".join(SHELVES)} FROM stock WHERE warehouse = :w AND article = :a FOR UPDATE \\gset
\\set held :held - :q + CASE WHEN :held - :q < 10 THEN 91 ELSE 0 END
UPDATE stock SET quantity = :held, sold = sold + :q, sales = sales + 1 WHERE warehouse = :w AND article = :a;
INSERT INTO sale_line VALUES (:w, :d, :sale, {number}, :a, NULL, :q::int, :q::int * :price::numeric, substr(md5(:a::int::text), 9));
\\endif
"""


def delivery(district: int) -> str:
    return f"""\\set d {district}
\\set sale 0
SELECT sale FROM open_sale WHERE {HERE} ORDER BY sale LIMIT 1 FOR UPDATE \\aset
\\if :sale > 0
DELETE FROM open_sale WHERE {HERE} AND sale = :sale;
UPDATE sale SET carrier = :carrier WHERE {HERE} AND id = :sale RETURNING client AS c \\gset
UPDATE sale_line SET delivered = now() WHERE {HERE} AND sale = :sale;
SELECT sum(amount) AS due FROM sale_line WHERE {HERE} AND sale = :sale \\gset
UPDATE client SET balance = balance + :due, deliveries = deliveries + 1 WHERE {HERE} AND id = :c;
\\endif
"""


# Each with its share of a hundred.
SCRIPTS = {
    "new order": (45, BEGIN + f"""\\set lines random(5, {MOST_LINES})
SELECT c.discount, c.last, c.credit, w.tax FROM client c JOIN warehouse w ON w.id = c.warehouse WHERE {HERE} AND c.id = :c;
SELECT tax, next_order AS sale FROM district WHERE warehouse = :w AND id = :d FOR UPDATE \\gset
UPDATE district SET next_order = next_order + 1 WHERE warehouse = :w AND id = :d;
INSERT INTO sale VALUES (:w, :d, :sale, :c, now(), NULL, :lines);
INSERT INTO open_sale VALUES (:w, :d, :sale);
""" + "".join(line(number) for number in range(1, MOST_LINES + 1)) + """\\if random(1, 100) = 1
ROLLBACK;
\\else
COMMIT;
\\endif
"""),
    "payment": (43, BEGIN + """\\set amount random(1, 5000)
UPDATE warehouse SET paid = paid + :amount WHERE id = :w;
SELECT name, street, city, state, zip FROM warehouse WHERE id = :w;
UPDATE district SET paid = paid + :amount WHERE warehouse = :w AND id = :d;
SELECT name, street, city, state, zip FROM district WHERE warehouse = :w AND id = :d;
""" + BY_NAME + f"""SELECT first, last, street, city, state, zip, since, discount, balance, credit = 'BC' AS bad
FROM client WHERE {HERE} AND id = :c FOR UPDATE \\gset
\\if :bad
UPDATE client SET notes = left(concat_ws(' ', id, :amount::int, notes), 500) WHERE {HERE} AND id = :c;
\\endif
UPDATE client SET balance = balance - :amount, paid = paid + :amount, payments = payments + 1 WHERE {HERE} AND id = :c;
INSERT INTO payment VALUES (:w, :d, :c, now(), :amount, 'at the counter');
COMMIT;
"""),
    "order status": (4, BEGIN + BY_NAME + f"""SELECT first, last, balance FROM client WHERE {HERE} AND id = :c;
SELECT id AS sale, made, carrier FROM sale WHERE {HERE} AND client = :c ORDER BY id DESC LIMIT 1 \\gset
SELECT article, quantity, amount, delivered FROM sale_line WHERE {HERE} AND sale = :sale ORDER BY number;
COMMIT;
"""),
    "delivery": (4, BEGIN + "\\set carrier random(1, 10)\n" + "".join(delivery(d) for d in range(1, DISTRICTS + 1)) + "COMMIT;\n"),
    "stock level": (4, BEGIN + f"""\\set least random(10, 20)
SELECT next_order AS sale FROM district WHERE warehouse = :w AND id = :d \\gset
SELECT count(DISTINCT s.article) FROM sale_line l, stock s
WHERE l.warehouse = :w AND l.district = :d AND l.sale < :sale AND l.sale >= :sale - 20
  AND s.warehouse = :w AND s.article = l.article AND s.quantity < :least;
COMMIT;
"""),
}

# What must hold after any run: each row names a rule that does not.
BROKEN = """
SELECT 'a warehouse has what its districts were paid' FROM warehouse w WHERE paid <> (SELECT sum(paid) FROM district WHERE warehouse = w.id)
UNION SELECT 'a district has its payments' FROM district d
JOIN (SELECT warehouse, district id, sum(amount) FROM payment GROUP BY 1, 2) p USING (warehouse, id) WHERE d.paid <> p.sum
UNION SELECT 'orders are numbered without gaps' FROM district d
JOIN (SELECT warehouse, district id, max(id), count(*) FROM sale GROUP BY 1, 2) s USING (warehouse, id)
WHERE s.max <> s.count OR s.max <> d.next_order - 1
UNION SELECT 'orders have their lines' WHERE (SELECT sum(lines) FROM sale) <> (SELECT count(*) FROM sale_line)
UNION SELECT 'orders without a carrier are open' WHERE (SELECT count(*) FROM sale WHERE carrier IS NULL) <> (SELECT count(*) FROM open_sale)
UNION SELECT 'a client owes what was delivered and not paid'
WHERE (SELECT sum(balance + paid) FROM client) <> (SELECT sum(amount) FROM sale_line WHERE delivered IS NOT NULL)
"""
