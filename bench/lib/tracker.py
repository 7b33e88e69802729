"""Tables of an issue tracker, 390,000 rows in all, and queries over them that are made by chance (bench/plans --random).

Keys that refer are skewed, times rise with the primary keys, and some columns have nulls or no index. Queries join along the
foreign keys, as applications do, and each has one right answer.
"""
import random

SIZES = {"team": 100, "person": 10000, "project": 2000, "task": 80000, "note": 200000, "tag": 300, "task_tag": 100000}
# Table, column, the table that it refers to.
REFERENCES = [
    ("person", "team", "team"), ("person", "boss", "person"), ("project", "team", "team"), ("project", "person", "person"),
    ("task", "project", "project"), ("task", "person", "person"), ("note", "task", "task"), ("note", "person", "person"),
    ("task_tag", "task", "task"), ("task_tag", "tag", "tag")]

COMMON = "name text NOT NULL, state text NOT NULL, score int, made timestamp NOT NULL"
SCHEMA = f"""
DROP SCHEMA IF EXISTS tracker CASCADE;
CREATE SCHEMA tracker;
SET search_path = tracker;
CREATE FUNCTION draw(i int, salt int, below int) RETURNS int IMMUTABLE LANGUAGE sql
AS $$ SELECT ('x' || left(md5(i || '.' || salt), 7))::bit(28)::int % below $$;
CREATE FUNCTION skewed(i int, salt int, most int) RETURNS int IMMUTABLE LANGUAGE sql
AS $$ SELECT 1 + draw(i, salt, most) * draw(i, salt + 1, most) / most $$;
CREATE FUNCTION common(n int, salt int) RETURNS TABLE (i int, name text, state text, score int, made timestamp) LANGUAGE sql AS $$
  SELECT i, md5(i || 'n' || salt), CASE WHEN draw(i, salt, 100) < 80 THEN 'done' WHEN draw(i, salt, 100) < 99 THEN 'open' ELSE 'held' END,
    CASE WHEN draw(i, salt + 1, 10) > 0 THEN draw(i, salt + 2, 1000) END,
    timestamp '2024-01-01' + (i * 31000000::bigint / n + draw(i, salt + 3, 50000)) * interval '1 s'
  FROM generate_series(1, n) i $$;
CREATE TABLE team (id int PRIMARY KEY, {COMMON}, UNIQUE (name));
CREATE TABLE person (id int PRIMARY KEY, {COMMON}, team int NOT NULL, boss int, UNIQUE (name));
CREATE TABLE project (id int PRIMARY KEY, {COMMON}, team int NOT NULL, person int);
CREATE TABLE task (id bigint PRIMARY KEY, {COMMON}, project int NOT NULL, person int, body text);
CREATE TABLE note (id bigint PRIMARY KEY, {COMMON}, task bigint NOT NULL, person int NOT NULL, body text);
CREATE TABLE tag (id int PRIMARY KEY, {COMMON}, UNIQUE (name));
CREATE TABLE task_tag (id int NOT NULL UNIQUE, {COMMON}, task bigint, tag int, PRIMARY KEY (task, tag));
INSERT INTO team SELECT * FROM common(100, 20);
INSERT INTO person SELECT *, skewed(i, 1, 100), nullif(i / 8, 0) FROM common(10000, 30);
INSERT INTO project SELECT *, 1 + draw(i, 3, 100), nullif(draw(i, 4, 10000), 0) FROM common(2000, 40);
INSERT INTO task SELECT *, skewed(i, 5, 2000), CASE WHEN i % 4 > 0 THEN 1 + draw(i, 7, 10000) END, repeat(name, 3) FROM common(80000, 50);
INSERT INTO note SELECT *, least(80000, 1 + i * 2 / 5 + draw(i, 8, 300)), skewed(i, 9, 10000), repeat(name, 2) FROM common(200000, 60);
INSERT INTO tag SELECT * FROM common(300, 70);
INSERT INTO task_tag SELECT *, 1 + draw(i, 11, 80000), skewed(i, 12, 300) FROM common(100000, 80) ON CONFLICT DO NOTHING;
""" + "".join(f"CREATE INDEX ON {index};\n" for index in [
    "person (team)", "person (boss)", "project (team)", "task (project, state)", "task (person)", "task (made)", "task (name)",
    "task (score) WHERE state = 'open'", "note (task)", "note (person, made)", "note (made)", "task_tag (tag)",
]) + "".join(f"ALTER TABLE {table} ADD FOREIGN KEY ({column}) REFERENCES {other};\n" for table, column, other in REFERENCES) + """
VACUUM ANALYZE;
"""

# A table and its alias.
Named = tuple[str, str]


class QueryMaker:
    """The same query for the same seed."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.pick = self.random.choice
        self.aliases = 0

    def alias(self) -> str:
        self.aliases += 1
        return f"t{self.aliases}"

    def neighbour(self, table: str) -> tuple[str, str, str]:
        """A column, another table, and the column there that it is joined with."""
        return self.pick([(column, other, "id") for own, column, other in REFERENCES if own == table]
                         + [("id", own, column) for own, column, other in REFERENCES if other == table])

    def comparison(self, table: str, alias: str) -> str:
        key, target = self.pick([("id", table)] + [(column, other) for own, column, other in REFERENCES if own == table])
        a, b, c = (self.random.randint(1, SIZES[target]) for _ in range(3))
        month = self.random.randint(1, 12)
        return f"{alias}." + self.pick([f"{key} = {a}"] * 4 + [
            f"{key} IN ({a}, {b}, {c})", f"{key} BETWEEN {a} AND {a + SIZES[target] // 100}", f"{key} > {a}", "state = 'open'",
            "state = 'held'", "state <> 'done'", f"score > {self.pick([100, 900, 995])}", "score IS NULL", "made > '2024-12-20'",
            f"made BETWEEN '2024-{month}-03' AND '2024-{month}-05'", f"name LIKE '{month:x}a%'", f"name LIKE '%ab{month}%'"])

    def condition(self, tables: list[Named], depth: int) -> str:
        table, a = self.pick(tables)
        chance = self.random.random()
        if chance < 0.62 or depth > 1:
            return self.comparison(table, a)
        if chance < 0.74:
            return f"({self.condition(tables, depth)} OR {self.condition(tables, depth + 1)})"
        column, other, key = self.neighbour(table)
        rows, inner = self.joins(other, self.pick([0, 0, 1]), depth + 1)
        b, own = inner[0][1], self.condition(inner, depth + 1)
        partners, keys = f"FROM {rows} WHERE {b}.{key} = {a}.{column}", f"SELECT {b}.{key} FROM {rows}"
        return self.pick([f"EXISTS (SELECT {partners} AND {own})", f"{a}.{column} IN ({keys} WHERE {own})"] * 2 + [
            f"NOT EXISTS (SELECT {partners} AND {own})", f"{a}.{column} NOT IN ({keys} WHERE {own})",
            f"(SELECT count(*) {partners}) > 2", f"{a}.made < (SELECT max({b}.made) {partners})",
            f"{a}.{column} IN ({keys} WHERE {own} GROUP BY 1 HAVING sum({b}.score) > 500)",
            f"{a}.{column} IN ({keys} ORDER BY {b}.id DESC LIMIT 50)"])

    def relation(self, table: str, depth: int) -> str:
        if depth > 0 or self.random.random() < 0.88:
            return table
        a = self.alias()
        some, others = (f"SELECT * FROM {table} {a} WHERE {self.comparison(table, a)}" for _ in range(2))
        return self.pick([f"({some} UNION ALL {others})", f"({some} ORDER BY made DESC, id LIMIT 100)",
                          f"(SELECT *, coalesce(score, 0) FROM {table} {a} WHERE {self.condition([(table, a)], 1)})"])

    def joins(self, first: str, count: int, depth: int) -> tuple[str, list[Named]]:
        tables = [(first, self.alias())]
        text = f"{self.relation(first, depth)} {tables[0][1]}"
        for _ in range(count):
            table, a = self.pick(tables)
            column, other, key = self.neighbour(table)
            b = self.alias()
            text += self.pick([" JOIN ", " JOIN ", " LEFT JOIN "])
            if key != "id" and self.random.random() < 0.08:
                text += f"LATERAL (SELECT * FROM {other} WHERE {key} = {a}.id ORDER BY made DESC, id LIMIT 2) {b} ON true"
            else:
                text += f"{self.relation(other, depth)} {b} ON {b}.{key} = {a}.{column}"
                if self.random.random() < 0.15:
                    text += f" AND {self.comparison(other, b)}"
            tables.append((other, b))
        return text, tables

    def query(self) -> str:
        rows, tables = self.joins(self.pick(list(SIZES)), self.pick([0, 1, 1, 2, 2, 3, 4]), 0)
        for place in range(self.pick([0, 1, 1, 1, 2, 2, 3])):
            rows += f" {'AND' if place else 'WHERE'} {self.condition(tables, 0)}"
        (table, a), b = tables[0], self.pick(tables)[1]
        by, way = self.pick(["id", "id", "made", "made", "name", "score"]), self.pick(["", " DESC"])
        limit = f"LIMIT {self.pick([1, 20, 20, 100])}"
        column, other, key = self.neighbour(table)
        return self.pick([
            f"SELECT count(*) FROM {rows}",
            f"SELECT {', '.join(f'sum({each}.score)' for _, each in tables)} FROM {rows}",
            f"SELECT max({b}.{by}) FROM {rows}",
            f"SELECT EXISTS (SELECT FROM {rows})",
            f"SELECT 1 FROM {rows} {limit}",
            f"SELECT {a}.name, {b}.name FROM {rows} ORDER BY {a}.{by}{way}, {a}.id, {b}.id {limit}",
            f"SELECT {b}.{by} FROM {rows} ORDER BY 1{way} {limit}",
            f"SELECT DISTINCT {a}.* FROM {rows} ORDER BY {a}.{by}{way}, {a}.id {limit}",
            f"SELECT DISTINCT ON ({a}.id) {a}.id, {b}.made FROM {rows} ORDER BY 1, 2 DESC {limit}",
            f"SELECT {a}.id, count({b}.score) FROM {rows} GROUP BY 1 ORDER BY 1{way} {limit}",
            f"SELECT {a}.name, count(DISTINCT {b}.id) FROM {rows} GROUP BY 1 ORDER BY 2 DESC, 1 {limit}",
            f"SELECT {a}.id, (SELECT count(*) FROM {other} z WHERE z.{key} = {a}.{column}) FROM {rows} "
            f"ORDER BY {a}.{by}{way}, 1 {limit}"])
