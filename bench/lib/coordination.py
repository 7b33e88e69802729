"""What programs use to agree with each other, beside etcd: both asked by gRPC, in etcd's own API."""
import json

import machine
from cases import Case, counted, flat

SYSTEMS = ["synod", "etcd"]


def coordination(options):
    small = options.small
    crowds = (1,) if small else (1, 32)
    cases = []
    for what, title, counts, how in [
        ("lock", "Lock and unlock, served", (1, 32), "v3lockpb.Lock, each client a name of its own"),
        ("queue", "One lock in turn, served", (32,), "v3lockpb.Lock, one name for all"),
        ("swap", "Compare and swap, served", (1, 32), "a Txn that compares a key's revision and writes it, each client a key of its own"),
        ("event", "From a put until a watch has told of it, served", (1, 32),
         "a put, and the event on another connection: both ways and the commit"),
        ("previous", "From a swap until a watch has told what it replaced, served", crowds,
         "Kubernetes' way: a Txn that compares a revision and puts or else reads, and a watch of a prefix with prev_kv"),
        ("get", "Range of one key, served", crowds, "linearizable, at random among 1,000 keys with values of 256 bytes"),
        ("list", "Range of 100 keys by their prefix, served", crowds, "linearizable, among 1,000 keys with values of 256 bytes"),
        ("page", "Range of the first 10 of 1,000 keys, served", crowds, "linearizable, with a limit: the answer counts all keys"),
        ("cycle", "Put and delete a new key, served", crowds, "a Put and a DeleteRange: two commits"),
        ("batch", "Eight puts in a transaction, served", crowds, "a Txn without comparisons, each client keys of its own"),
        ("guard", "A put that another key guards, served", crowds, "a Txn that compares one key and writes another"),
        ("mutex", "A lock made of transactions, served", crowds,
         "a Txn that creates a key and reads the oldest of its prefix, then a DeleteRange; each client a prefix of its own"),
        ("pair", "Compare and swap of two keys, served", crowds, "a Txn that compares and writes both, each client keys of its own"),
        ("race", "Swaps that win a race for one key, served", crowds[-1:], "a Txn that swaps or else reads, until it succeeds"),
        ("late", "Creation of a key that is there, served", crowds, "a Txn that creates or else reads, one key for all"),
        ("missing", "Deletion of a key that is not there, served", crowds, "a DeleteRange, one key for all"),
    ]:
        for clients in counts:
            cases.append(Case(
                "coordination", title, counted(clients, "client"), clients, SYSTEMS,
                lambda world, system, what=what, clients=clients: ask(world, system, what, clients, world.options.seconds), how))
    for watches in (1, 100) if small else (1, 100, 10_000):
        cases.append(Case(
            "coordination", "Events told by watches of one key, served", f"{watches:,} watch{'es' if watches > 1 else ''}", watches, SYSTEMS,
            lambda world, system, watches=watches: ask(world, system, "watch", watches, world.options.seconds),
            "one client writes the key, one put after the other; until every watch has heard of every put"))
    leases = 100 if small else 10_000
    cases.append(Case(
        "coordination", "Leases, served", f"{leases:,} grants", 1, SYSTEMS,
        lambda world, system: ask(world, system, "grant", leases), "32 clients"))
    cases.append(Case(
        "coordination", "Leases, served", f"signs of life of {leases:,}", 2, SYSTEMS,
        lambda world, system: ask(world, system, "keep", leases, world.options.seconds), "32 clients, LeaseKeepAlive"))
    return cases


def ask(world, system, what, count, *seconds):
    server = world.server("gateway" if system == "synod" else "etcd")
    cpu = server.processor_seconds()
    found = json.loads(machine.output(
        [world.peer("etcd_calls"), what, str(server.port), str(count)] + [str(value) for value in seconds]))
    figures = flat(found)
    figures["cpu_us"] = (server.processor_seconds() - cpu) * 1e6 / max(1, found["operations"])
    return figures
