"""The part of a run of pgbench that counts: what the server has spent in it, and the transactions that ended in it."""
import glob
import os
import threading
import time
from typing import NamedTuple

import machine

# Seconds by which the marks come before their time: processes that end while their times are added up would be missed.
EARLY = 0.1


class Mark(NamedTuple):
    """A moment, with the server's processor seconds and the device's bytes until then."""
    time: float
    cpu: float
    written: int | None


class Turn:
    """Around a run: all of it counts, or with `warming` the `seconds` that follow so many."""

    def __init__(self, server: machine.Server, work: str, warming: int, seconds: int):
        self.server, self.work = server, work
        self.marks: dict[str, Mark] = {}
        self.timers = [
            threading.Timer(after - EARLY, self.mark, [name])
            for name, after in (("start", warming), ("end", warming + seconds)) if warming]

    def mark(self, name: str) -> None:
        self.marks[name] = Mark(time.time(), self.server.processor_seconds(), machine.device_bytes(self.work))

    @property
    def start(self) -> Mark:
        return self.marks["start"]

    @property
    def end(self) -> Mark:
        return self.marks["end"]

    def __enter__(self) -> "Turn":
        if not self.timers:
            self.mark("start")
        for timer in self.timers:
            timer.start()
        return self

    def __exit__(self, failure: type | None, *_: object) -> None:
        if not self.timers:
            self.mark("end")
        for timer in self.timers:
            if failure:
                timer.cancel()
            timer.join()

    def logged(self, prefix: str, has_retries: bool) -> tuple[list[int], int]:
        """From pgbench's log, which is removed: the transactions' microseconds in order, all their tries included, and the retries."""
        latencies, retries = [], 0
        first, last = self.start.time, self.end.time
        for path in glob.glob(prefix + ".*"):
            with open(path) as file:
                for fields in map(str.split, file):
                    if fields[2].isdigit() and first <= int(fields[4]) + int(fields[5]) / 1e6 <= last:
                        latencies.append(int(fields[2]))
                        retries += int(fields[-1]) if has_retries else 0
            os.remove(path)
        if not latencies:
            raise RuntimeError("pgbench: no transaction ended in the time that counts")
        return sorted(latencies), retries
