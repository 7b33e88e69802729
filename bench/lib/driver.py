"""Sends statements by the extended protocol, in the ways of drivers that prepare each for one run. psql 15 cannot."""
import ctypes
import glob
from typing import Callable, Optional

# How each way names a statement, and what gives the name up again.
WAYS = {"unnamed": (b"", None), "named": (b"s%d", b"DEALLOCATE s%d")}
COMMAND_OK, TUPLES_OK = 1, 2

Row = list[Optional[bytes]]


def library() -> ctypes.CDLL:
    """libpq, which psql brings along."""
    pq = ctypes.CDLL("libpq.so.5")
    for name in ("PQconnectdb", "PQexec", "PQprepare", "PQexecPrepared", "PQexecParams"):
        getattr(pq, name).restype = ctypes.c_void_p
    pq.PQerrorMessage.restype = pq.PQgetvalue.restype = ctypes.c_char_p
    return pq


class Connection:
    def __init__(self, url: str) -> None:
        self.pq = library()
        self.handle = ctypes.c_void_p(self.pq.PQconnectdb(url.encode()))

    def close(self) -> None:
        self.pq.PQfinish(self.handle)

    def rows(self, function: Callable[..., int], *arguments: object) -> list[Row]:
        pq, result = self.pq, ctypes.c_void_p(function(self.handle, *arguments))
        try:
            if pq.PQresultStatus(result) not in (COMMAND_OK, TUPLES_OK):
                raise RuntimeError(pq.PQerrorMessage(self.handle).decode().split("\n")[0])
            columns = range(pq.PQnfields(result))
            return [[None if pq.PQgetisnull(result, row, column) else pq.PQgetvalue(result, row, column) for column in columns]
                    for row in range(pq.PQntuples(result))]
        finally:
            pq.PQclear(result)

    def query(self, text: bytes) -> list[Row]:
        return self.rows(self.pq.PQexec, text)

    def send(self, way: str, number: int, text: bytes, values: list[bytes]) -> list[Row]:
        name, closing = WAYS[way]
        array = (ctypes.c_char_p * len(values))(*values)
        if not closing:
            return self.rows(self.pq.PQexecParams, text, len(values), None, array, None, None, 0)
        self.rows(self.pq.PQprepare, name % number, text, 0, None)
        found = self.rows(self.pq.PQexecPrepared, name % number, len(values), array, None, None, 0)
        self.query(closing % number)
        return found


def processor_time(process: int) -> int:
    """Nanoseconds that its threads have run."""
    total = 0
    for path in glob.glob(f"/proc/{process}/task/*/schedstat"):
        with open(path) as file:
            total += int(file.read().split()[0])
    return total


def measure(url: str, process: Optional[int], way: str, query: str, repetitions: int) -> tuple[Optional[float], str]:
    """(milliseconds, answer), or (None, what went wrong). Each row of `query` is a text, and its values with `|` between them."""
    connection = Connection(url)
    try:
        process = process or int(connection.query(b"SELECT pg_backend_pid()")[0][0])
        statements = [(text, values.split(b"|") if values else []) for text, values in connection.query(query.encode())]
        times, answers = [], []
        for _ in range(1 + repetitions):
            start = processor_time(process)
            answers.append([connection.send(way, number, *statement) for number, statement in enumerate(statements)])
            times.append((processor_time(process) - start) / 1e6)
        return min(times[1:]), repr(answers[0])
    except RuntimeError as error:
        return None, str(error)
    finally:
        connection.close()
