"""What very many sessions and very large transactions cost a server."""
import contextlib
import os
import re
import resource
import socket
import struct
import subprocess
import time

import cases
import targets

MEMORY_MEBIBYTES = 500

LEVELS = ("read committed", "serializable")
KINDS = 100_003
TABLES = [
    "CREATE TABLE kinds (id int PRIMARY KEY)",
    f"INSERT INTO kinds SELECT generate_series(0, {KINDS - 1})",
    "CREATE TABLE big (id bigint PRIMARY KEY, kind int, amount bigint)",
    "CREATE TABLE other (id bigint PRIMARY KEY, kind int, amount bigint)",
    "CREATE TABLE referring (id bigint PRIMARY KEY, kind int REFERENCES kinds, amount bigint)",
]
# In this order, each with the part of the rows that it writes.
STATEMENTS = {
    "COPY": ("\\copy big from pstdin csv", 1),
    "CREATE INDEX": ("CREATE INDEX ON big (kind)", 1),
    "UPDATE": ("UPDATE big SET amount = amount + 1", 1),
    "INSERT … SELECT": ("INSERT INTO other SELECT * FROM big", 1),
    "a tenth of them, with a foreign key": ("INSERT INTO referring SELECT * FROM big WHERE id % 10 = 0", 10),
}


def size(options):
    sessions = 50 if options.small else 10_000
    found = [cases.Case(
        "size", targets.IDLE, "8 clients", 1, ["synod"], lambda world, system: beside_idle(world, sessions),
        f"pgbench -S -M prepared without and beside {sessions} sessions, each of which has run one statement; the middle of three such pairs")]
    rows = 50_000_000 if options.large and not options.small else options.rows
    for position, (level, name) in enumerate((level, name) for level in LEVELS for name in STATEMENTS):
        found.append(cases.Case(
            "size", f"One transaction of {rows:_} rows, served".replace("_", " "), f"{name}, {level}", position,
            cases.SQL, lambda world, system, level=level, name=name: large(world, system, level, rows)[name],
            f"once; synod serve --memory {MEMORY_MEBIBYTES}, whose memory is the most that was resident from BEGIN to the end of COMMIT"))
    return found


def open_session(port):
    """A session that has run a statement."""
    line = socket.create_connection(("127.0.0.1", port))
    startup = struct.pack("!I", 3 << 16) + b"user\0synod\0database\0synod\0\0"
    query = b"SELECT 1\0"
    for message in (struct.pack("!I", len(startup) + 4) + startup, b"Q" + struct.pack("!I", len(query) + 4) + query):
        line.sendall(message)
        answer = b""
        while not answer.endswith(b"Z\0\0\0\5I"):
            more = line.recv(4096)
            if not more:
                raise RuntimeError(f"a session was refused: {answer[-200:]!r}")
            answer += more
    return line


def beside_idle(world, sessions):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    server = world.servers["idle"] = world.start_synod("synod-idle", ["--http", "off", "--max-connections", str(sessions + 100)])
    try:
        # Once for the caches.
        cases.pgbench(world, server, ["-S"], 8)
        turns = [idle_turn(world, server, sessions) for _ in range(3)]
        # Later sessions get the memory of the first.
        return {**sorted(turns, key=lambda turn: turn["kept"])[1], "session_kb": turns[0]["session_kb"]}
    finally:
        world.servers.pop("idle").stop()


def idle_turn(world, server, sessions: int) -> dict:
    world.settle()
    alone = cases.pgbench(world, server, ["-S"], 8)
    before = server.memory_bytes()
    with contextlib.ExitStack() as lines:
        for _ in range(sessions):
            lines.enter_context(open_session(server.port))
        grown = server.memory_bytes() - before
        world.settle()
        figures = cases.pgbench(world, server, ["-S"], 8)
    return {**figures, "kept": figures["per_second"] / alone["per_second"], "session_kb": grown / sessions / 1000}


LARGE = {}


def large(world, system: str, level: str, rows: int) -> dict:
    """The figures of all statements, which run once, though one fails."""
    if (system, level) not in LARGE:
        LARGE[system, level] = None
        more = ["--http", "off", "--memory", str(MEMORY_MEBIBYTES)] if system == "synod" else []
        server = getattr(world, "start_" + system)(system + "-large", more)
        try:
            cases.psql(server, *TABLES)
            figures = {
                name: transaction(server, level, statement, rows // part) for name, (statement, part) in STATEMENTS.items()}
            found = cases.psql(server, "\\pset tuples_only", "SELECT count(*) FROM other WHERE amount = id + 1")
            if int(found) != rows:
                raise RuntimeError(f"{int(found)} of {rows} rows are what they should be")
            LARGE[system, level] = figures
        finally:
            server.stop()
            world.directory(system + "-large")
    if LARGE[system, level] is None:
        raise RuntimeError("one of the statements has failed")
    return LARGE[system, level]


def transaction(server, level: str, statement: str, rows: int) -> dict:
    process = f"/proc/{server.process.pid}"
    # The system forgets the most that the process has had.
    with open(os.path.join(process, "clear_refs"), "w") as file:
        file.write("5")
    lines = rows if "pstdin" in statement else 0
    data = subprocess.Popen(
        ["awk", f'BEGIN {{ for (i = 0; i < {lines}; i++) printf "%d,%d,%d\\n", i, i * 7919 % {KINDS}, i }}'], stdout=subprocess.PIPE)
    start = time.monotonic()
    try:
        told = cases.psql(server, f"BEGIN ISOLATION LEVEL {level}", statement, "\\timing on", "COMMIT", stdin=data.stdout)
    finally:
        data.stdout.close()
        data.wait()
    figures = {"per_second": rows / (time.monotonic() - start), "commit_ms": float(re.search(r"Time: ([\d.]+) ms", told).group(1))}
    # PostgreSQL's session was a process of its own, which is gone.
    if server.name == "synod":
        with open(os.path.join(process, "status")) as file:
            figures["memory_mb"] = int(re.search(r"^VmHWM:\s+(\d+) kB", file.read(), re.M).group(1)) / 1024
    return figures
