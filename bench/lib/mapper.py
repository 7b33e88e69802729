"""A shop's tables, and what an object mapper such as Django's asks of them: all columns by name, constants in the text.

Each statement is a script of pgbench. They find few rows, so that planning is most of the server's work.
"""

SCHEMA = """
CREATE TABLE shop_user (id serial PRIMARY KEY, password varchar(128) NOT NULL, last_login timestamptz,
  username varchar(150) NOT NULL UNIQUE, first_name varchar(150) NOT NULL, last_name varchar(150) NOT NULL,
  email varchar(254) NOT NULL, is_active bool NOT NULL, joined timestamptz NOT NULL);
CREATE TABLE shop_category (id bigserial PRIMARY KEY, name varchar(100) NOT NULL, slug varchar(50) NOT NULL UNIQUE);
CREATE TABLE shop_product (id bigserial PRIMARY KEY, name varchar(200) NOT NULL, sku varchar(40) NOT NULL UNIQUE,
  price numeric(10,2) NOT NULL, active bool NOT NULL, created timestamptz NOT NULL, category_id bigint NOT NULL);
CREATE TABLE shop_order (id bigserial PRIMARY KEY, status varchar(20) NOT NULL, total numeric(12,2) NOT NULL,
  created timestamptz NOT NULL, note text NOT NULL, user_id int NOT NULL);
CREATE TABLE shop_line (id bigserial PRIMARY KEY, quantity int NOT NULL, price numeric(10,2) NOT NULL,
  order_id bigint NOT NULL, product_id bigint NOT NULL);
INSERT INTO shop_user SELECT i, md5(i::text), now(), 'user' || i, 'F' || i, 'L' || i, i || '@example.com', i % 10 <> 0,
  now() - i * interval '1 min' FROM generate_series(1, 10000) i;
INSERT INTO shop_category SELECT i, 'category ' || i, 'category-' || i FROM generate_series(1, 200) i;
INSERT INTO shop_product SELECT i, 'product ' || i, 'SKU' || i, i % 1000 / 3.0, i % 7 <> 0, now() - i * interval '1 min',
  1 + i % 200 FROM generate_series(1, 10000) i;
INSERT INTO shop_order SELECT i, (ARRAY['new', 'paid', 'sent', 'done', 'done', 'done'])[1 + i % 6], i % 5000 / 3.0,
  now() - i * interval '1 min', '', 1 + i::bigint * 7919 % 10000 FROM generate_series(1, 50000) i;
INSERT INTO shop_line SELECT i, 1 + i % 4, i % 1000 / 3.0, 1 + (i - 1) / 3, 1 + i::bigint * 104729 % 10000
  FROM generate_series(1, 150000) i;
CREATE INDEX ON shop_product (category_id);
CREATE INDEX ON shop_order (user_id);
CREATE INDEX ON shop_order (created);
CREATE INDEX ON shop_line (order_id);
CREATE INDEX ON shop_line (product_id);
ANALYZE shop_user, shop_category, shop_product, shop_order, shop_line;
"""

COLUMNS = {
    "user": "id password last_login username first_name last_name email is_active joined",
    "category": "id name slug",
    "product": "id name sku price active created category_id",
    "order": "id status total created note user_id",
    "line": "id quantity price order_id product_id",
}
ROWS = {"user": 10000, "category": 200, "product": 10000, "order": 50000}


def columns(*tables: str) -> str:
    return ", ".join(f'"shop_{table}"."{column}"' for table in tables for column in COLUMNS[table].split())


def join(child: str, parent: str, kind: str = "INNER") -> str:
    return f'{kind} JOIN "shop_{parent}" ON ("shop_{child}"."{parent}_id" = "shop_{parent}"."id")'


def script(text: str, listed: str = "") -> str:
    """With `:user` for any user's number, and so on; `:list` for twenty of the table that is `listed`."""
    settings = [f"\\set {table} random(1, {rows})" for table, rows in ROWS.items()]
    if listed:
        settings += [f"\\set key{place} random(1, {ROWS[listed]})" for place in range(20)]
    return "\n".join(settings + [text.replace(":list", ", ".join(f":key{place}" for place in range(20))) + ";\n"])


SCRIPTS = {
    "a row by a unique name": script(
        f'''SELECT {columns("user")} FROM "shop_user" WHERE "shop_user"."username" = 'user:user' LIMIT 21'''),
    "is a name taken by another": script(
        '''SELECT 1 AS "a" FROM "shop_product" WHERE ("shop_product"."sku" = 'SKU:product'
        AND NOT ("shop_product"."id" = :user)) LIMIT 1'''),
    "rows by a list of keys": script(
        f'SELECT {columns("product")} FROM "shop_product" WHERE "shop_product"."id" IN (:list)', "product"),
    "children of a list of rows": script(
        f'SELECT {columns("line")} FROM "shop_line" WHERE "shop_line"."order_id" IN (:list)', "order"),
    "a page of a search": script(
        f'''SELECT {columns("product")} FROM "shop_product" WHERE ("shop_product"."active"
        AND "shop_product"."category_id" = :category AND UPPER("shop_product"."name"::text) LIKE UPPER('%:category%'))
        ORDER BY "shop_product"."price" ASC LIMIT 20'''),
    "a count over two tables": script(
        f'''SELECT COUNT(*) AS "__count" FROM "shop_order" {join("order", "user")}
        WHERE ("shop_user"."username" = 'user:user' AND NOT ("shop_order"."status" = 'new'))'''),
    "rows of three tables": script(
        f'''SELECT {columns("line", "product", "category")} FROM "shop_line" {join("line", "product")}
        {join("product", "category", "LEFT OUTER")} WHERE "shop_line"."order_id" = :order ORDER BY "shop_line"."id" ASC'''),
    "rows of five tables": script(
        f'''SELECT {columns("line", "order", "user", "product", "category")} FROM "shop_line" {join("line", "order")}
        {join("order", "user")} {join("line", "product")} {join("product", "category")}
        WHERE "shop_order"."user_id" = :user ORDER BY "shop_line"."id" ASC'''),
    "rows with sums": script(
        f'''SELECT {columns("order")}, SUM(("shop_line"."quantity" * "shop_line"."price")) AS "worth"
        FROM "shop_order" LEFT OUTER JOIN "shop_line" ON ("shop_order"."id" = "shop_line"."order_id")
        WHERE "shop_order"."user_id" = :user GROUP BY "shop_order"."id" ORDER BY 7 DESC'''),
    "rows with subqueries": script(
        f'''SELECT {columns("order")}, (SELECT U0."price" FROM "shop_line" U0 WHERE U0."order_id" = ("shop_order"."id")
        ORDER BY U0."price" DESC LIMIT 1) AS "dearest" FROM "shop_order" WHERE ("shop_order"."user_id" = :user
        AND EXISTS(SELECT 1 AS "a" FROM "shop_line" U0 WHERE (U0."order_id" = ("shop_order"."id") AND U0."quantity" > 2) LIMIT 1))'''),
}
