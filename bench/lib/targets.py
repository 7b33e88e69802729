"""The project's targets, and what a run says of each: so that none is quoted without the figure beside it.

A target is a ratio within one run, of SynodDB's figure to a peer's or to the floor.
"""
import mapper
import sharing
from cases import counted

PEERS = {"postgresql": "PostgreSQL", "sqlite": "SQLite", "rocksdb": "RocksDB", "lmdb": "LMDB", "redis": "Redis", "etcd": "etcd"}

EMBEDDED = "Durable commits, embedded"
PUT = "Durable put of one row or key, served"
REPLICATED = "Replicated durable put, three nodes"
SELECT = "SELECT by primary key, served"
QUERIES = "Queries over many rows, served"
STALLS = "Inserts at a steady rate while tables are flushed and merged, served"
SLOW = "Commits while others follow, served"
IDLE = "SELECT by primary key beside idle sessions, served"
GROWTH = {
    "load in batches": "Loading as the data grows", "point reads": "Reads as the data grows",
    "overwrites": "Writes as the data grows", "reads after overwrites": "Reads after the writes"}

AT_MOST, AT_LEAST = "≤", "≥"


def floor(floors, name, key="p50"):
    """A floor's latency, at the median unless told; where it was measured at both ends of the run, the mean of both, for disks drift."""
    found = [part[name]["latency_us"][key] for part in (floors, floors.get("after", {})) if name in part]
    return sum(found) / len(found) if found else None


class Run:
    def __init__(self, floors, results):
        self.floors = floors
        self.rows = {(result["table"], result["label"]): result["summary"] for result in results}

    def figure(self, table, label, system, key):
        value = self.rows.get((table, label), {}).get(system, {}).get(key)
        return value[0] if value else None

    def floor(self, name, key="p50"):
        return floor(self.floors, name, key)


def to_peer(table, label, key, peer):
    """Our figure to a peer's."""
    return lambda run: divide(run.figure(table, label, "synod", key), run.figure(table, label, peer, key))


def to_floor(table, label, system="synod"):
    return lambda run: divide(run.figure(table, label, system, "p50"), run.floor("overwrite_fdatasync"))


def to_path(table, disk, trips):
    """A lone client's commit to a floor of the disk and so many round trips."""
    def compute(run):
        write, trip = run.floor(disk), run.floor("loopback")
        return divide(run.figure(table, "1 client", "synod", "p50"), write + trips * trip if write and trip else None)
    return compute


def stall(key):
    """A steady load's slow commits while tables are written, to its usual commit."""
    usual = "100 bytes, next to nothing to flush"
    return lambda run: divide(run.figure(STALLS, "4000 bytes", "synod", key), run.figure(STALLS, usual, "synod", key))


def stall_to_floor(key):
    """The same, to what the disk alone needs longer when it is given such writes beside a log's."""
    def compute(run):
        longer = divide(run.floor("steady_beside_tables", key), run.floor("steady_alone", key))
        return divide(stall(key)(run), max(1, longer) if longer else None)
    return compute


def retries(run):
    """Retries at serializable to those at repeatable read, 8 clients of TPC-B: both may be none."""
    mine = run.figure("TPC-B, serializable, served", "8 clients", "synod", "retries")
    base = run.figure("TPC-B, repeatable read, served", "8 clients", "synod", "retries")
    if mine is None or base is None:
        return None
    return 1.0 if mine <= base else divide(mine, base) or float("inf")


def plain(table, label, key):
    return lambda run: run.figure(table, label, "synod", key)


def divide(mine, theirs):
    return mine / theirs if mine is not None and theirs else None


def each(name, table, peer, wanted):
    """Targets of throughput beside a peer, for several numbers of clients."""
    return [
        (f"{name}, {counted(clients, 'client')} ÷ {PEERS[peer]}", AT_LEAST, least,
         to_peer(table, counted(clients, "client"), "per_second", peer))
        for clients, least in wanted.items()]


def beside(name, table, label, wanted):
    """Targets of throughput of one case, beside several peers."""
    return [(f"{name} ÷ {PEERS[peer]}", AT_LEAST, least, to_peer(table, label, "per_second", peer)) for peer, least in wanted.items()]


TARGETS = [
    ("embedded commit, 1 thread: p50 ÷ disk floor", AT_MOST, 1.15, to_floor(EMBEDDED, "1 thread")),
    *beside("embedded commits, 32 threads", EMBEDDED, "32 threads", {"rocksdb": 1, "sqlite": 1}),
    *beside("unsynced writes, 1 thread", "Commits that need not be durable at once, embedded", "1 thread", {"rocksdb": 1}),
    *beside("point read, 1 thread", "Point reads by key, embedded", "1 thread", {"rocksdb": 2, "lmdb": 0.7}),
    *beside("ordered scan of keys", "Ordered scan, embedded", "keys", {"rocksdb": 4, "lmdb": 0.7}),
    *beside("prepared SELECT by key, 1 thread", "Prepared SELECT by primary key, embedded", "1 thread", {"sqlite": 1.2}),
    *beside("scan of rows", "Ordered scan, embedded", "rows of a table", {"sqlite": 1.2}),
    *beside("bulk load", "Bulk load of rows with a primary key, embedded", "one transaction", {"sqlite": 1.2}),
    *(target for rows in ("1 000 000", "10 000 000", "100 000 000") for name, table in GROWTH.items()
      for target in beside(f"{name}, {rows} rows", table, f"{rows} rows", {"rocksdb": 1})),
    ("served insert, 1 client: p50 ÷ (disk floor + round trip)", AT_MOST, 1.3, to_path(PUT, "overwrite_fdatasync", 1)),
    *each("inserts", PUT, "postgresql", {1: 1.2, 8: 1.5, 32: 2, 128: 2.5}),
    *each("inserts", PUT, "redis", {1: 1, 8: 1, 32: 1, 128: 1}),
    *each("inserts by one client program", "Durable put by one client program, served", "redis",
          {1: 1, 2: 1, 4: 1, 8: 1, 32: 1, 128: 1}),
    *each("TPC-B at read committed", "TPC-B, read committed, served", "postgresql", {1: 1.5, 8: 1.5, 32: 1.5, 128: 1.5}),
    *each("TPC-B at serializable", "TPC-B, serializable, served", "postgresql", {1: 1.5, 8: 2, 32: 4, 128: 4}),
    ("TPC-B, 8 clients: retries at serializable ÷ at repeatable read", AT_MOST, 1.2, retries),
    *(target for level in ("read committed", "serializable")
      for target in each(f"a wholesaler's orders at {level}", f"Orders of a wholesaler, {level}, served", "postgresql", {1: 1, 8: 1, 32: 1})),
    *each("select by key", SELECT, "postgresql", {1: 1.2, 8: 1.5, 32: 2, 128: 2}),
    *each("select by key, as text", "SELECT by primary key as text with constants, served", "postgresql", {1: 1, 8: 1, 32: 1}),
    *each("TPC-B, as text", "TPC-B as text with constants, served", "postgresql", {1: 1, 8: 1, 32: 1}),
    *(target for label in sharing.SCRIPTS
      for target in beside(f"shared rows: {label}", "Transactions that share rows, served", label, {"postgresql": 1})),
    *(target for label in [*mapper.SCRIPTS, "all, by 8 clients"]
      for target in beside(f"object mapper: {label}", "Statements of an object mapper, served", label, {"postgresql": 1})),
    ("select by key, 8 clients: processor time ÷ PostgreSQL's", AT_MOST, 0.7, to_peer(SELECT, "8 clients", "cpu_us", "postgresql")),
    ("select by key, 8 clients: beside idle sessions ÷ without", AT_LEAST, 0.9, plain(IDLE, "8 clients", "kept")),
    *beside("COPY of rows with a primary key", "COPY of rows with a primary key, served", "one transaction", {"postgresql": 1}),
    *(target for label in ("count of a scan", "filtered sum", "group by", "join", "order, limit")
      for target in beside(f"1 M rows, {label}", QUERIES, label, {"postgresql": 1})),
    ("replicated commit, 1 client: p50 ÷ PostgreSQL's", AT_MOST, 0.6, to_peer(REPLICATED, "1 client", "p50", "postgresql")),
    ("replicated commit, 1 client: p50 ÷ etcd's", AT_MOST, 0.4, to_peer(REPLICATED, "1 client", "p50", "etcd")),
    ("replicated commit, 1 client: p50 ÷ (disk floor + two round trips)", AT_MOST, None, to_path(REPLICATED, "overwrite_fdatasync", 2)),
    ("the same ÷ (two of three nodes' writes on one disk + two round trips)", AT_MOST, None, to_path(REPLICATED, "quorum", 2)),
    *each("replicated commits", REPLICATED, "postgresql", {32: 1.5, 128: 1.5}),
    *each("replicated commits", REPLICATED, "etcd", {32: 5, 128: 4}),
    ("LZ4 on the wire, 32 clients: raw ÷ sent", AT_LEAST, 2, plain(REPLICATED, "32 clients", "compression")),
    ("commits while tables are written: p99 ÷ usual p99", AT_MOST, 3, stall("p99")),
    ("commits while tables are written: p99.9 ÷ usual p99.9", AT_MOST, 3, stall("p999")),
    ("commits while tables are written: p99 ÷ usual p99, to the disk's own", AT_MOST, 3, stall_to_floor("p99")),
    ("commits while tables are written: p99.9 ÷ usual p99.9, to the disk's own", AT_MOST, 3, stall_to_floor("p999")),
    ("commits while tables are written: longest, ms", AT_MOST, 100,
     lambda run: divide(run.figure(STALLS, "4000 bytes", "synod", "max"), 1000)),
    ("commits a second with ten slow followers ÷ without", AT_LEAST, 0.95,
     lambda run: divide(run.figure(SLOW, "ten slow followers", "synod", "per_second"),
                        run.figure(SLOW, "nobody follows", "synod", "per_second"))),
    ("changes to a follower that catches up, 100 rows each: PostgreSQL ×", AT_LEAST, 1,
     to_peer("Changes to one follower that catches up, served", "100 rows each", "per_second", "postgresql")),
    ("failover, kill -9 to the next commit: median ms", AT_MOST, 1000, plain("Failover: kill -9 of the leader until the next commit", "10 kills", "ms")),
]


def section(floors, results, number):
    """The report's table of targets."""
    run = Run(floors, results)
    text = ["", "## Targets", "", "Ratios within this run.", "", "| what | target | measured | |", "|---|---:|---:|---|"]
    left_out = 0
    for name, kind, wanted, compute in TARGETS:
        value = compute(run)
        if value is None:
            left_out += 1
            continue
        met = wanted is None or (value <= wanted if kind == AT_MOST else value >= wanted)
        text.append(
            f"| {name} | {'' if wanted is None else f'{kind} {wanted}'} | {number(value) if value >= 100 else f'{value:.2f}'} "
            f"| {'' if met else 'missed'} |")
    if left_out:
        text += ["", f"{left_out} more were not measured in this run."]
    return text if left_out < len(TARGETS) else []


def behind(results):
    """The report's table of all cases in which a peer does more in a second, or keeps a given rate with a lower p99."""
    rows = []
    for result in results:
        rates = {system: figures["per_second"][0] for system, figures in result["summary"].items() if "per_second" in figures}
        if "at a steady rate" in result["table"]:
            rates = {system: 1 / figures["p99"][0] for system, figures in result["summary"].items()}
        if "synod" not in rates:
            continue
        rows += [
            f"| {result['table']}, {result['label']} | {PEERS[system]} | {rates['synod'] / rate:.2f} |"
            for system, rate in rates.items() if rate > rates["synod"]]
    return ["", "## Behind a peer", "", "| case | peer | SynodDB ÷ peer |", "|---|---|---:|"] + rows if rows else []
