"""What serving costs besides time: stalls while tables are written, indexes built or batches committed, and memory."""
import os
import re
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

import cases

# Inserts a second in the stall cases: far below what either server takes, so that a latency is its own and not a queue's.
RATE = 4000
# The least that `synod serve --memory` takes, in MiB.
LEAST_MEMORY = 256
# What goes on beside small commits: the statements, with the share of --rows that they write.
LOAD = ("INSERT INTO loaded SELECT i, md5(i::text) FROM generate_series(1, {rows}) i", "TRUNCATE loaded")
CHANGE = "UPDATE changed SET n = n + 1 WHERE id <= {rows}"
LONG_ROWS = "a thousandth, with 20 KB each"
BATCHES = {
    "inserts of a hundredth of --rows": (100, LOAD),
    "inserts of a tenth": (10, LOAD),
    "inserts of all": (1, LOAD),
    "updates of a tenth": (10, (CHANGE,)),
    "the same at serializable": (10, ("BEGIN ISOLATION LEVEL SERIALIZABLE", CHANGE, "COMMIT")),
    LONG_ROWS: (1000, (
        "INSERT INTO loaded SELECT i, i || (SELECT string_agg(md5(j::text), '') FROM generate_series(1, 625) j) "
        "FROM generate_series(1, {rows}) i", "TRUNCATE loaded")),
}


def costs(options):
    found = []
    table = "Inserts at a steady rate while tables are flushed and merged, served"
    for position, (label, size, longer) in enumerate(
            (("100 bytes, next to nothing to flush", 100, 2), ("4000 bytes", 4000, 6))):
        found.append(cases.Case(
            "costs", table, label, position, cases.SQL,
            lambda world, system, size=size, longer=longer: stalls(world, system, size, longer),
            f"pgbench -M prepared -c 8 -R {RATE}; latency counts from when a transaction was due, so a stall is felt by all that "
            "it holds up; the first row is the baseline of the second"))
    found.append(cases.Case(
        "costs", "Updates at a steady rate while indexes are built concurrently, served", "4 clients", 0, cases.SQL, beside_builds,
        "pgbench -M prepared -c 4 -R 500 changes the indexed column of --rows rows; ms is the time of CREATE INDEX CONCURRENTLY"))
    batches = [(label, batch, 0) for label, batch in BATCHES.items()] + [("those of 20 KB, one a second", BATCHES[LONG_ROWS], 1)]
    for position, (label, batch, period) in enumerate(batches):
        found.append(cases.Case(
            "costs", "Updates at a steady rate beside batches, served", label, position, cases.SQL,
            lambda world, system, batch=batch, period=period: beside_batches(world, system, *batch, period),
            "pgbench -M prepared -c 4 -R 500 changes rows of another table; ms is the time of a batch; but for the last row one "
            "comes behind the other, so a quicker system has more of them"))
    note = (
        "proportional set size of all its processes: freshly started, the most meanwhile, and 2 s after; PostgreSQL does not "
        "count what the kernel caches for it, and has 128 MB of buffers; SynodDB's cache may grow to 256 MB")
    loads = (
        ("32 clients of TPC-B", transactions),
        # Caches and memtables fill with time.
        ("32 clients of TPC-B, ten times as long", lambda world, server: transactions(world, server, longer=10)),
        ("pgbench -i, whose COPY is one transaction", initialisation))
    for position, (bound, (label, load)) in enumerate((bound, load) for bound in (None, LEAST_MEMORY) for load in loads):
        found.append(cases.Case(
            "costs", "Memory of a server", label + (f", SynodDB with --memory {bound}" if bound else ""), position, cases.SQL,
            lambda world, system, load=load, bound=bound: memory(world, system, load, bound), note))
    return found


def stalls(world, system, size, longer):
    rate = RATE if not world.options.small else 200
    figures = cases.insert_rows(
        world, world.server(system), 8, size=size, more=["-R", str(rate)], longer=1 if world.options.small else longer)
    if "bytes" in figures:
        figures["amplification"] = figures["bytes"] / (8 + size)
    return figures


def make_indexed(world, server) -> None:
    cases.prepared(server, "indexed", lambda server: cases.psql(
        server, "CREATE TABLE indexed (id int PRIMARY KEY, name text)",
        f"INSERT INTO indexed SELECT i, md5(i::text) FROM generate_series(1, {world.options.rows}) i", "VACUUM ANALYZE indexed"))


def beside_builds(world, system) -> dict:
    return beside(
        world, world.server(system), ["CREATE INDEX CONCURRENTLY indexed_name ON indexed (name)"], ["DROP INDEX CONCURRENTLY indexed_name"])


def beside_batches(world, system, share: int, statements: tuple[str, ...], period: float) -> dict:
    server, rows = world.server(system), world.options.rows
    cases.prepared(server, "batches", lambda server: cases.psql(
        server, "CREATE TABLE loaded (id int PRIMARY KEY, name text)", "CREATE TABLE changed (id int PRIMARY KEY, name text, n int)",
        f"INSERT INTO changed SELECT i, md5(i::text), 0 FROM generate_series(1, {rows // 10}) i", "VACUUM ANALYZE changed"))
    return beside(world, server, [statement.format(rows=rows // share) for statement in statements], [], period)


def beside(world, server, timed: list[str], after: list[str], period: float = 0) -> dict:
    """The latencies of small updates while some statements run again and again, and the time of those by the client's clock.

    They begin once in `period` seconds at most."""
    make_indexed(world, server)
    world.settle()
    script = os.path.join(world.work, "indexed.sql")
    with open(script, "w") as file:
        file.write(f"\\set id random(1, {world.options.rows})\nUPDATE indexed SET name = md5(name) WHERE id = :id;\n")
    times = []
    with ThreadPoolExecutor() as pool:
        updates = pool.submit(cases.pgbench, world, server, ["-f", script, "-R", "500"], 4, what="indexed", longer=4)
        while not times or not updates.done():
            start = time.monotonic()
            text = cases.psql(server, "\\timing on", *timed, "\\timing off", *after)
            times.append(sum(float(taken) for taken in re.findall(r"^Time: ([\d.]+) ms", text, re.M)))
            wait([updates], timeout=max(0, start + period - time.monotonic()))
    return {"ms": statistics.median(times), **{name: updates.result()[name] for name in ("p50", "p95", "p99", "p999")}}


def transactions(world, server, longer=1):
    """Its tables are there before the memory is watched."""
    cases.prepared(server, "pgbench", cases.make_pgbench(world))
    clients, longer = (4, 1) if world.options.small else (32, longer)
    return lambda: cases.pgbench(world, server, ["-b", "tpcb-like"], clients, longer=longer)


def initialisation(world, server):
    return lambda: cases.prepared(server, "pgbench", cases.make_pgbench(world))


def memory(world, system, load, bound):
    more = {"more": ["--http", "off", "--memory", str(bound)]} if bound and system == "synod" else {}
    server = getattr(world, "start_" + system)(system + "-memory", **more)
    try:
        time.sleep(0.5)
        rest = server.memory_bytes()
        run = load(world, server)
        most, done = [], threading.Event()

        def watch():
            while not done.wait(0.1):
                most.append(server.memory_bytes())

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            figures = run()
        finally:
            done.set()
            watcher.join()
        time.sleep(0 if world.options.small else 2)
        after = server.memory_bytes()
        megabyte = 1 << 20
        speed = {"per_second": figures["per_second"]} if load is not initialisation else {}
        return {"rest_mb": rest / megabyte, "load_mb": max([after, *most]) / megabyte, "after_mb": after / megabyte, **speed}
    finally:
        server.stop()
