"""Changes for who follows them: PostgreSQL's walsender and SynodDB, followed by the same pg_recvlogical; and both as subscribers."""
import datetime
import os
import re
import subprocess
import threading
import time

import cases
import machine

CAUGHT_UP = "Changes to one follower that catches up, served"
DELAY = "Delay from commit to follower, served"
SLOW = "Commits while others follow, served"
ALONE, FOLLOWED = "nobody follows", "ten slow followers"
SUBSCRIBED = "Rows that a subscription takes from PostgreSQL, served"
ROWS = "INSERT INTO taken SELECT g, g % 1000, g / 4.0, md5(g::text), now() FROM generate_series({first}, {last}) g"
# What the publisher does while the subscription is disabled; without anything, the table is copied.
TAKEN = {
    "rows that are there": None,
    "inserts": ROWS.format(first="-{count}", last=-1),
    "updates": "UPDATE taken SET amount = amount + 1",
    "deletes": "DELETE FROM taken",
    "updates, 1 row each":
        "DO $$ BEGIN FOR g IN 1..{count} LOOP UPDATE taken SET amount = 0 WHERE id = g; COMMIT; END LOOP; END $$",
}


def changes(options):
    found = []
    tool = "pg_recvlogical and the plugin pgoutput, from a slot that has all to come; processor time is the server's, for each change"
    count = 400 if options.small else 200_000
    for position, (label, rows) in enumerate((("1 row each", 1), ("100 rows each", 100), ("one transaction", count))):
        found.append(cases.Case(
            "changes", CAUGHT_UP, label, position, cases.SQL,
            lambda world, system, rows=rows: catch_up(world, system, rows, count if rows > 1 else count // 4), tool))
    found.append(cases.Case(
        "changes", DELAY, "one client, 500 commits a second", 1, cases.SQL, delay,
        "from the time of the commit, as test_decoding tells it, until pg_recvlogical has written it into a pipe"))
    for position, (label, followers) in enumerate(((ALONE, 0), (FOLLOWED, 10))):
        found.append(cases.Case(
            "changes", SLOW, label, position, cases.SQL,
            lambda world, system, followers=followers: beside(world, system, followers),
            "an INSERT by each of 8 clients of pgbench; a slow follower takes 64 KiB a second"))
    for position, (label, change) in enumerate(TAKEN.items()):
        found.append(cases.Case(
            "subscriptions", SUBSCRIBED, label, position, cases.SQL,
            lambda world, system, change=change: subscribed(world, system, change, count if change else 5 * count),
            "from ENABLE until the last row is seen; five columns; processor time is the subscriber's, for each row"))
    return found


def server_of(world, system, purpose="changes"):
    """A server of its own: the others have no slots to keep the log for."""
    name = f"{system}-{purpose}"
    if name not in world.servers:
        machine.say(f"starting {name}")
        # PostgreSQL would begin to follow up to five seconds after ENABLE.
        settings = ["wal_level=logical", "max_replication_slots=20", "max_wal_senders=20", "wal_retrieve_retry_interval=20"]
        more = {"postgresql": {"more": ["--" + setting for setting in settings]}}
        world.servers[name] = getattr(world, "start_" + system)(name, **more.get(system, {}))
        cases.psql(
            world.servers[name], "CREATE TABLE followed (id bigint PRIMARY KEY, value text)",
            "CREATE PUBLICATION bench FOR TABLE followed")
    return world.servers[name]


def follow(server, slot, *more, **options):
    return subprocess.Popen(
        ["pg_recvlogical", "--dbname", server.environment["PGDATABASE"], "--slot", slot, "--start", "--no-loop", "-f", "-", *more],
        env=cases.environment(server), stderr=subprocess.PIPE, **options)


PGOUTPUT = ["-o", "proto_version=1", "-o", "publication_names=bench"]


def catch_up(world, system, rows, count):
    server = server_of(world, system)
    cases.psql(server, "TRUNCATE followed", "SELECT pg_create_logical_replication_slot('catch_up', 'pgoutput')")
    script = os.path.join(world.work, "followed.sql")
    with open(script, "w") as file:
        for first in range(0, count, rows):
            file.write(
                f"INSERT INTO followed SELECT g, repeat('v', 100) FROM generate_series({first}, {min(count, first + rows) - 1}) g;\n")
    # As quickly as it goes: it is not what is measured.
    machine.output(
        ["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", script],
        env=dict(cases.environment(server), PGOPTIONS="-c synchronous_commit=off"))
    end = cases.psql(server, "\\pset tuples_only", "SELECT pg_current_wal_insert_lsn()").split()[-1]
    cpu, start = server.processor_seconds(), time.monotonic()
    follower = follow(server, "catch_up", "--endpos", end, *PGOUTPUT, stdout=subprocess.DEVNULL)
    try:
        said = follower.communicate(timeout=600)[1]
    finally:
        follower.kill()
    took, cpu = time.monotonic() - start, server.processor_seconds() - cpu
    if follower.returncode != 0:
        raise RuntimeError(f"pg_recvlogical ended with {follower.returncode}: {said.decode()[-300:]}")
    drop(server, "catch_up")
    return {"per_second": count / took, "cpu_us": cpu * 1e6 / count}


def subscribed(world, system: str, change: str | None, count: int) -> dict:
    publisher, server = server_of(world, "postgresql", "source"), server_of(world, system)

    def both(*statements: str) -> list:
        return [cases.psql(each, *statements) for each in (publisher, server)]

    def wait(condition: str) -> None:
        cases.psql(server, f"DO $$ BEGIN WHILE NOT ({condition}) LOOP PERFORM pg_sleep(0.01); END LOOP; END $$", timeout=600)

    rows = ROWS.format(first=1, last=count)
    both("CREATE TABLE taken (id bigint PRIMARY KEY, kind int, amount numeric(12, 2), code text, made timestamptz)")
    cases.psql(publisher, rows, "CREATE PUBLICATION taken FOR TABLE taken")
    cases.psql(
        server, f"CREATE SUBSCRIPTION taken CONNECTION '{publisher.url()}' PUBLICATION taken "
        f"WITH (enabled = false, copy_data = {not change})")
    if change:
        cases.psql(server, rows)
        cases.psql(publisher, "SET synchronous_commit = off", change.format(count=count))
    cases.psql(publisher, "INSERT INTO taken VALUES (0)")
    cpu, start = server.processor_seconds(), time.monotonic()
    cases.psql(server, "ALTER SUBSCRIPTION taken ENABLE")
    wait("EXISTS (SELECT FROM taken WHERE id = 0)")
    took, cpu = time.monotonic() - start, server.processor_seconds() - cpu
    cases.psql(server, "DROP SUBSCRIPTION taken")
    cases.psql(publisher, "DROP PUBLICATION taken")
    there, here = both("SELECT count(*), sum(id), sum(amount), max(code) FROM taken", "DROP TABLE taken")
    if there != here:
        raise RuntimeError(f"the subscriber has {here}, the publisher {there}")
    return {"per_second": count / took, "cpu_us": cpu * 1e6 / count}


def drop(server, *slots):
    for slot in slots:
        for attempt in range(100):
            try:
                cases.psql(server, f"SELECT pg_drop_replication_slot('{slot}')")
                break
            except RuntimeError:
                # Its follower is gone, and the server has not noticed yet.
                if attempt == 99:
                    raise
                time.sleep(0.1)


def insert(world, server, clients, *more):
    """Rows under keys that nobody had, one to a transaction."""
    script = os.path.join(world.work, "follow.sql")
    with open(script, "w") as file:
        file.write(f"\\set id random(1, 9223372036854775806)\nINSERT INTO followed VALUES (:id, '{'v' * 100}');\n")
    server.follows = getattr(server, "follows", 0) + 1
    return cases.pgbench(
        world, server, ["-f", script, "--random-seed", str(cases.SEED + server.follows), *more], clients, what="followed",
        make=lambda server: None)


def delay(world, system):
    server = server_of(world, system)
    cases.psql(server, "SELECT pg_create_logical_replication_slot('delay', 'test_decoding')")
    follower = follow(server, "delay", "-o", "include-timestamp=on", stdout=subprocess.PIPE)
    delays = []

    def listen():
        for line in follower.stdout:
            at = time.time()
            told = re.search(rb"^COMMIT.*\(at ([^)]+)\)", line)
            if told:
                delays.append(at - datetime.datetime.fromisoformat(whole(told.group(1).decode())).timestamp())

    listener = threading.Thread(target=listen)
    listener.start()
    try:
        time.sleep(0.5)
        cpu = server.processor_seconds()
        done = insert(world, server, 1, "-R", "500")["operations"]
        time.sleep(0.5)
        cpu = server.processor_seconds() - cpu
    finally:
        follower.kill()
        listener.join()
        follower.wait()
    drop(server, "delay")
    if len(delays) < done:
        raise RuntimeError(f"{len(delays)} of {done} commits were told")
    delays = sorted(delay * 1e6 for delay in delays)
    figures = {name: delays[int((len(delays) - 1) * part)] for name, part in (("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("max", 1))}
    return {**figures, "cpu_us": cpu * 1e6 / done}


def whole(moment):
    """A time with all its digits, which PostgreSQL leaves out at the end."""
    found = re.match(r"([^.+]+)(\.\d+)?([+-]\d\d)(:?\d\d)?$", moment)
    return f"{found.group(1)}{(found.group(2) or '.').ljust(7, '0')}{found.group(3)}{found.group(4) or ':00'}"


def beside(world, system, followers):
    """Commits a second, while each follower's pipe is emptied slowly."""
    server = server_of(world, system)
    slots = [f"slow_{number}" for number in range(followers)]
    for slot in slots:
        cases.psql(server, f"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')")
    processes = [follow(server, slot, *PGOUTPUT, stdout=subprocess.PIPE) for slot in slots]
    done = threading.Event()

    def sip():
        while not done.wait(0.25):
            for process in processes:
                os.set_blocking(process.stdout.fileno(), False)
                process.stdout.read(16 << 10)

    sipper = threading.Thread(target=sip)
    sipper.start()
    try:
        time.sleep(0.5)
        return insert(world, server, 8)
    finally:
        done.set()
        sipper.join()
        for process in processes:
            process.kill()
            process.wait()
        drop(server, *slots)
