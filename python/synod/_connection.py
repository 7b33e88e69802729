"""Connections and cursors."""

import collections
import ctypes
import functools
import os
import re
import struct
import threading

from . import _errors, _library as library, _values
from ._errors import InterfaceError, ProgrammingError

_PLACE = re.compile(r"%(?:\(([^)]*)\))?(.)?", re.DOTALL)
#: A statement whose values are stored as they come: no value's type has a bearing on another's.
_PLAIN_INSERT = re.compile(r'\s*INSERT\s+INTO\s+[\w."]+\s*(?:\([\w",\s]*\)\s*)?VALUES\s*\([$\d,\s]*\)[^$]*', re.IGNORECASE)
#: What may be kept: the parameters of other statements do not follow their tables' types, nor does a backslash the settings.
_KEPT = re.compile(r"[\s(]*(?:SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES)\b[^\\]*", re.IGNORECASE)
#: A synod_value: type, number of the type, integer, real, content, size.
_VALUE = struct.Struct("@iIqdPq")


@functools.lru_cache(maxsize=512)
def _translated(text):
    """The statement with $1, $2, … for its %s and %(name)s, and the names; None for those without."""
    names = []

    def place(found):
        name, kind = found.groups()
        if kind == "%" and name is None:
            return "%"
        if kind != "s":
            raise ProgrammingError(
                'a value\'s place is %%s or %%(name)s, and not "%s"; a percent sign is written %%%%' % found.group())
        if name is None or name not in names:
            names.append(name)
            return "$%d" % len(names)
        return "$%d" % (names.index(name) + 1)

    translated = _PLACE.sub(place, text)
    if None in names and any(name is not None for name in names):
        raise ProgrammingError("a statement has either %s or %(name)s, not both")
    return translated, tuple(names)


def _arranged(names, parameters):
    """The values in the order of their numbers."""
    if names and names[0] is not None:
        try:
            return [parameters[name] for name in names]
        except KeyError as error:
            raise ProgrammingError("there is no value for %%(%s)s" % error.args[0])
        except TypeError:
            raise ProgrammingError("%(name)s takes its values from a dict")
    if not names and isinstance(parameters, dict):
        return []
    if isinstance(parameters, (str, bytes, dict)) or not hasattr(parameters, "__iter__"):
        raise ProgrammingError("the values of %s are a sequence: (value,) for one")
    values = list(parameters)
    if len(values) != len(names):
        raise ProgrammingError("the statement has places for %d values, and %d were given" % (len(names), len(values)))
    return values


def _setting(value):
    return ("on" if value else "off") if isinstance(value, bool) else str(value)


def connect(path, *, autocommit=False, isolation_level=None, read_only=False, create=True, **settings):
    """Opens the database in the directory `path`, which is made if it is not there; ":memory:" ends with the connection.

    Connections of one process to one directory share it. `settings` are those of synod_open (cache, memtable) and of SET:
    work_mem="64MB".
    """
    options = {"create": create, "read_only": read_only}
    if isolation_level is not None:
        options["isolation"] = isolation_level
    options.update(settings)
    for name, value in options.items():
        if ";" in _setting(value):
            raise ProgrammingError("the value of %s has a semicolon: set it by SET" % name)
    text = "; ".join("%s = %s" % (name, _setting(value)) for name, value in options.items())
    handle = ctypes.c_void_p()
    library.check(library.open_connection(_terminated(os.fspath(path)), _terminated(text), ctypes.byref(handle)))
    return Connection(handle, autocommit)


def _terminated(text):
    """A text as C takes it."""
    content = text if isinstance(text, bytes) else text.encode("utf-8")
    if b"\0" in content:
        raise ProgrammingError("a text for the database has no character 0")
    return content


class Connection:
    """A connection. Threads may share it: their calls wait for each other.

    Unless `autocommit` is set, the first statement begins a transaction, which `commit` or `rollback` ends. As a context
    manager it does one or the other, and stays open.
    """

    Warning = _errors.Warning
    Error = _errors.Error
    InterfaceError = _errors.InterfaceError
    DatabaseError = _errors.DatabaseError
    DataError = _errors.DataError
    OperationalError = _errors.OperationalError
    IntegrityError = _errors.IntegrityError
    InternalError = _errors.InternalError
    ProgrammingError = _errors.ProgrammingError
    NotSupportedError = _errors.NotSupportedError

    #: How many prepared statements wait to be used again.
    _MOST_STATEMENTS = 100

    def __init__(self, handle, autocommit):
        self._handle = handle
        self._lock = threading.RLock()
        self._statements = collections.OrderedDict()
        #: What cursors have left that were collected: (key, statement). They cannot wait for the lock.
        self._left = collections.deque()
        self._autocommit = autocommit

    def __del__(self):
        if getattr(self, "_handle", None):
            library.close_connection(self._handle)

    def _open_handle(self):
        if not self._handle:
            raise InterfaceError("the connection is closed")
        return self._handle

    def close(self):
        """Ends the connection; what was not committed is rolled back."""
        with self._lock:
            handle, self._handle = self._handle, None
            self._statements.clear()
            if handle:
                library.check(library.close_connection(handle))

    @property
    def closed(self):
        return not self._handle

    def another(self):
        """A connection to the same database, for another thread: the way to share one in memory."""
        handle = ctypes.c_void_p()
        library.check(library.another_connection(self._open_handle(), ctypes.byref(handle)))
        return Connection(handle, self._autocommit)

    def cursor(self):
        self._open_handle()
        return Cursor(self)

    def execute(self, statement, parameters=None):
        """Runs a statement with a new cursor, which it returns."""
        return self.cursor().execute(statement, parameters)

    def executemany(self, statement: str, rows) -> "Cursor":
        """Runs a statement for each of the rows of values with a new cursor, which it returns."""
        return self.cursor().executemany(statement, rows)

    def executescript(self, statements):
        """Runs any number of statements, without values. Outside of a transaction they are one together."""
        with self._lock:
            library.check(library.execute(self._open_handle(), _terminated(statements), None, None))

    # Transactions

    @property
    def in_transaction(self):
        with self._lock:
            return library.check(library.transaction(self._open_handle())) != 0

    def commit(self):
        """Returns when the transaction is durable. After a statement that has failed there is nothing to commit: 25P02."""
        with self._lock:
            state = library.check(library.transaction(self._open_handle()))
            if state == 2:
                self.rollback()
                raise _errors.error_for("25P02", "a statement has failed, and the transaction was rolled back")
            if state:
                self.executescript("COMMIT")

    def rollback(self):
        with self._lock:
            if self.in_transaction:
                self.executescript("ROLLBACK")

    def __enter__(self):
        self._open_handle()
        return self

    def __exit__(self, kind, error, trace):
        if kind is None:
            self.commit()
        elif self._handle:
            self.rollback()

    @property
    def autocommit(self):
        """Whether each statement is a transaction of its own."""
        return self._autocommit

    @autocommit.setter
    def autocommit(self, value):
        with self._lock:
            if self.in_transaction:
                raise ProgrammingError("autocommit is set between transactions: commit or roll back first")
            self._autocommit = bool(value)

    @property
    def isolation_level(self):
        """read committed, repeatable read or serializable."""
        with self._lock:
            handle = self._take("SHOW default_transaction_isolation", ())
            try:
                library.check(library.step(handle))
                return _cells(handle, 1)[0]
            finally:
                self._give_back(("SHOW default_transaction_isolation", ()), handle)

    @isolation_level.setter
    def isolation_level(self, value):
        if not re.fullmatch(r"[A-Za-z ]+", value):
            raise ProgrammingError("there is no isolation level %r" % value)
        with self._lock:
            if self.in_transaction:
                raise ProgrammingError("the isolation level is set between transactions: commit or roll back first")
            self.executescript("SET default_transaction_isolation = '%s'" % value)

    def interrupt(self):
        """Makes the statement that runs in another thread fail with 57014."""
        library.check(library.interrupt(self._open_handle()))

    # Prepared statements, each used by one cursor at a time

    def _begin(self):
        if not self._autocommit and library.check(library.transaction(self._open_handle())) == 0:
            self.executescript("BEGIN")

    def _take(self, text, types):
        handle = self._open_handle()
        while self._left:
            self._give_back(*self._left.popleft())
        waiting = self._statements.get((text, types))
        if waiting:
            return waiting.pop()
        statement = ctypes.c_void_p()
        given = (ctypes.c_uint32 * len(types))(*types) if types else None
        library.check(library.prepare(handle, _terminated(text), given, len(types), ctypes.byref(statement)))
        return statement

    def _give_back(self, key, statement):
        if not self._handle:
            return
        if not (key in self._statements or _KEPT.fullmatch(key[0])) or library.reset(statement) < 0:
            library.finalize(statement)
            return
        self._statements.setdefault(key, []).append(statement)
        self._statements.move_to_end(key)
        while len(self._statements) > self._MOST_STATEMENTS:
            for old in self._statements.popitem(last=False)[1]:
                library.finalize(old)


def _cells(statement, count):
    """The row's texts, where all columns are text."""
    address = library.row(statement)
    cells = (ctypes.c_char * (_VALUE.size * count)).from_address(address)
    return [ctypes.string_at(content, size).decode() for _, _, _, _, content, size in _VALUE.iter_unpack(cells)]


class Cursor:
    """Runs statements, and reads their rows.

    The rows are those of the moment when the statement ran, whatever is changed or committed while they are read.
    """

    #: How many rows `fetchmany` gives where it is not told.
    arraysize = 1

    def __init__(self, connection):
        self.connection = connection
        self._lock = connection._lock
        self._is_closed = False
        self._key = None
        self._statement = None
        self._forget()

    def __del__(self):
        # Of any thread, and perhaps while another one is at work with the connection. It must not fail: Python may come here
        # between a call that has failed and the question why.
        if getattr(self, "_statement", None) and not self.connection.closed:
            # What is kept holds its values and rows.
            if self._is_small and not self._has_row and (self.rownumber or 0) <= 100:
                self.connection._left.append((self._key, self._statement))
            else:
                library.finalize(self._statement)

    def _forget(self):
        self._cells = None
        self._readers = None
        self._has_row = False
        self._is_small = False
        self._description = None
        self._counted = None
        self.rownumber = None

    def _release(self):
        with self._lock:
            statement, self._statement = self._statement, None
            self._forget()
            if statement:
                self.connection._give_back(self._key, statement)

    def close(self):
        self._release()
        self._is_closed = True

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.close()

    def _check_open(self):
        if self._is_closed:
            raise InterfaceError("the cursor is closed")
        self.connection._open_handle()

    def execute(self, statement, parameters=None):
        """Runs one statement; returns the cursor. Without `parameters` the text is taken as it is."""
        self._check_open()
        with self._lock:
            self._release()
            names = ()
            if parameters is not None:
                statement, names = _translated(statement)
            self._run(statement, _arranged(names, parameters) if parameters is not None else [])
        return self

    def executemany(self, statement, rows):
        """Runs a statement once for each of the rows of values."""
        self._check_open()
        with self._lock:
            self._release()
            translated, names = _translated(statement)
            is_plain = _PLAIN_INSERT.fullmatch(translated) is not None
            counted = 0
            for parameters in rows:
                self._run(translated, _arranged(names, parameters), is_plain)
                counted += max(self.rowcount, 0)
            self._counted = counted
        return self

    def _run(self, text, values, nulls_keep_types=False):
        connection = self.connection
        parameters = list(map(_values.parameter, values, range(1, len(values) + 1)))
        types = [parameter[0] for parameter in parameters]
        if nulls_keep_types and self._statement and self._key[0] == text:
            # Otherwise each pattern of nulls is a statement of its own.
            types = [old if value is None else new for value, old, new in zip(values, self._key[1], types)]
        key = (text, tuple(types))
        if self._key != key or not self._statement:
            self._release()
        else:
            library.check(library.reset(self._statement))
            self._forget()
        connection._begin()
        if not self._statement:
            self._statement, self._key = connection._take(*key), key
        statement = self._statement
        size = len(text)
        try:
            for number, (_, bind, arguments) in enumerate(parameters, 1):
                code = bind(statement, number, *arguments)
                if code < 0:
                    library.check(code)
                if len(arguments) == 2:
                    size += arguments[1]
            self._has_row = library.check(library.step(statement)) == library.ROW
        except BaseException:
            self._release()
            raise
        self.rownumber = 0
        self._is_small = bool(values) and size <= 1 << 14
        if self._has_row:
            self._begin_rows()

    def _begin_rows(self):
        count = library.column_count(self._statement)
        # They stay at one place while the statement runs.
        self._cells = (ctypes.c_char * (_VALUE.size * count)).from_address(library.row(self._statement) or 0) if count else b""
        self._readers = [_values.reader(number) for _, number, _, _, _, _ in _VALUE.iter_unpack(self._cells)]

    # What is told of the result

    @property
    def description(self):
        """(name, type, None, None, None, None, None) for each column; None where the statement returns no rows."""
        with self._lock:
            if self._description is None and self._statement:
                count = library.column_count(self._statement)
                self._description = [
                    (library.column_name(self._statement, index).decode(),
                     library.column_type_number(self._statement, index), None, None, None, None, None)
                    for index in range(count)
                ]
            return self._description or None

    @property
    def rowcount(self):
        """The rows that the statement has returned or changed; -1 for others."""
        with self._lock:
            if self._counted is None and self._statement:
                tag = (library.tag(self._statement) or b"").split()
                self._counted = int(tag[-1]) if len(tag) > 1 and tag[-1].isdigit() else -1
            return -1 if self._counted is None else self._counted

    # Rows

    def _next(self):
        """The row that the statement stands at; goes to the one behind it."""
        row = []
        for (kind, _, integer, real, content, size), read in zip(_VALUE.iter_unpack(self._cells), self._readers):
            if kind == library.NULL:
                row.append(None)
            elif kind == library.INTEGER:
                row.append(integer)
            elif kind == library.FLOAT:
                row.append(real)
            elif kind == library.BOOLEAN:
                row.append(integer != 0)
            elif kind == library.BLOB:
                row.append(ctypes.string_at(content, size))
            else:
                text = ctypes.string_at(content, size).decode("utf-8")
                row.append(text if read is None else read(text))
        self.rownumber += 1
        # After a failure the next step would run the statement again.
        self._has_row = False
        self._has_row = library.check(library.step(self._statement)) == library.ROW
        return tuple(row)

    def _check_rows(self):
        self._check_open()
        if not self._statement:
            raise ProgrammingError("no statement was run")
        if not self._has_row and self.description is None:
            raise ProgrammingError("the statement returns no rows")

    def fetchone(self):
        """The next row; None behind the last."""
        with self._lock:
            self._check_rows()
            return self._next() if self._has_row else None

    def fetchmany(self, size=None):
        """At most `size` rows, `arraysize` where it is not given."""
        with self._lock:
            self._check_rows()
            rows = []
            while self._has_row and len(rows) < (self.arraysize if size is None else size):
                rows.append(self._next())
            return rows

    def fetchall(self):
        """All rows that are left."""
        with self._lock:
            self._check_rows()
            rows = []
            while self._has_row:
                rows.append(self._next())
            return rows

    def __iter__(self):
        return self

    def __next__(self):
        row = self.fetchone()
        if row is None:
            raise StopIteration
        return row

    def setinputsizes(self, sizes):
        """Does nothing: values say their type themselves."""

    def setoutputsize(self, size, column=None):
        """Does nothing: values come whole."""
