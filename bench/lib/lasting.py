"""What small commits cost in a database that is full already, for long enough that tables are flushed and merged."""
import os

import cases

# Of `--seconds`.
LONGER = 15

SCRIPTS = {
    "inserts all over a large table": (
        "\\set id random(1, 9223372036854775806)\nINSERT INTO stored VALUES (:id, md5(:id::text));\n"),
    "updates and a serial key beside it": (
        "\\set id random(1, 1000)\n"
        "WITH seen AS (UPDATE visitor SET visits = visits + 1 WHERE id = :id RETURNING id)\n"
        "INSERT INTO journal (visitor) SELECT id FROM seen;\n"),
    "an outbox that is filled, emptied and counted": (
        "INSERT INTO outbox (body) VALUES (repeat('x', 200));\n"
        "DELETE FROM outbox WHERE id IN (SELECT id FROM outbox ORDER BY id LIMIT 10 FOR UPDATE SKIP LOCKED) RETURNING body;\n"
        "SELECT count(*) FROM outbox;\n"),
    "claims that are taken and given back": (
        "\\set id random(1, 1000000)\nINSERT INTO claim VALUES (:id, :client_id) ON CONFLICT DO NOTHING;\n"
        "DELETE FROM claim WHERE holder = :client_id;\n"),
}


def lasting(options) -> list:
    return [
        cases.Case(
            "lasting", "Small commits beside many rows, served", name, position, cases.SQL,
            lambda world, system, script=script: commits(world, system, script),
            f"2 clients of pgbench for {LONGER} times the usual seconds, beside {options.rows:_} rows".replace("_", " "))
        for position, (name, script) in enumerate(SCRIPTS.items())]


def fill(world, server) -> None:
    # Values that do not compress.
    cases.psql(
        server, "CREATE TABLE visitor (id int PRIMARY KEY, visits int)",
        "INSERT INTO visitor SELECT generate_series(1, 1000), 0", "CREATE TABLE stored (id bigint PRIMARY KEY, value text)",
        f"INSERT INTO stored SELECT i * (9223372036854775806 / {world.options.rows}), "
        f"md5(i::text) || md5('a' || i) || md5('b' || i) FROM generate_series(1, {world.options.rows}) i",
        "CREATE TABLE journal (id bigserial PRIMARY KEY, visitor int)",
        "CREATE TABLE outbox (id bigserial PRIMARY KEY, body text)", "CREATE TABLE claim (id int PRIMARY KEY, holder int)",
        "VACUUM FULL stored", "CHECKPOINT")


def commits(world, system: str, script: str) -> dict:
    path = os.path.join(world.work, "lasting.sql")
    with open(path, "w") as file:
        file.write(script)
    server = world.server(system)
    try:
        fill(world, server)
        world.settle()
        return cases.pgbench(world, server, ["-f", path], 2, what="lasting", make=lambda server: None, longer=LONGER)
    finally:
        cases.psql(server, "DROP TABLE IF EXISTS visitor, stored, journal, outbox, claim")
