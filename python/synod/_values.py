"""Values on their way into a statement and out of a row, by PostgreSQL's numbers of types."""

import datetime
import decimal
import json
import re
import uuid

from . import _library as library
from ._errors import DataError, NotSupportedError, ProgrammingError

_UNKNOWN, _BOOL, _BYTEA, _INT8, _INT4, _FLOAT8, _NUMERIC = 0, 16, 17, 20, 23, 701, 1700
_DATE, _TIME, _TIMESTAMP, _TIMESTAMPTZ, _INTERVAL, _TIMETZ, _UUID = 1082, 1083, 1114, 1184, 1186, 1266, 2950

#: The array type of each element type.
_ARRAYS = {
    16: 1000, 17: 1001, 18: 1002, 19: 1003, 20: 1016, 21: 1005, 23: 1007, 25: 1009, 26: 1028, 114: 199, 700: 1021, 701: 1022,
    1042: 1014, 1043: 1015, 1082: 1182, 1083: 1183, 1114: 1115, 1184: 1185, 1186: 1187, 1266: 1270, 1700: 1231, 2950: 2951,
    3802: 3807,
}

#: Arrays of numbers, the widest last: int4, int8, numeric, float8.
_WIDTHS = (1007, 1016, 1231, 1022)


class Json:
    """A value for a json or jsonb column: lists, numbers and texts, which would be something else without. A dict needs none."""

    def __init__(self, value):
        self.value = value


class _TypeGroup:
    """Equals the type codes of `Cursor.description` that belong to it."""

    def __init__(self, *numbers):
        self._numbers = frozenset(numbers)

    def __eq__(self, other):
        return other in self._numbers if isinstance(other, int) else NotImplemented

    def __hash__(self):
        return hash(self._numbers)


STRING = _TypeGroup(18, 19, 25, 1042, 1043)
BINARY = _TypeGroup(17)
NUMBER = _TypeGroup(20, 21, 23, 700, 701, 1700)
DATETIME = _TypeGroup(1082, 1083, 1114, 1184, 1186, 1266)
ROWID = _TypeGroup(26, 27)


# Into a statement. A value has a type where Python's says one; texts take the type that the statement gives them.

def _interval(value):
    # Days are the calendar's, as in Python's own arithmetic. All parts have one sign.
    sign, length = "-" if value.days < 0 else "+", abs(value)
    return "%s%d days %s%d.%06d seconds" % (sign, length.days, sign, length.seconds, length.microseconds)


def _integer_type(value):
    return _INT4 if -(1 << 31) <= value < 1 << 31 else _INT8 if -(1 << 63) <= value < 1 << 63 else _NUMERIC


def _scalar(value):
    """The type's number and the text of a value."""
    if isinstance(value, str):
        return _UNKNOWN, value
    if isinstance(value, bool):
        return _BOOL, "t" if value else "f"
    if isinstance(value, int):
        return _integer_type(value), str(int(value))
    if isinstance(value, float):
        return _FLOAT8, repr(float(value))
    if isinstance(value, decimal.Decimal):
        return _NUMERIC, str(value)
    if isinstance(value, datetime.datetime):
        return (_TIMESTAMP if value.utcoffset() is None else _TIMESTAMPTZ), value.isoformat(" ")
    if isinstance(value, datetime.date):
        return _DATE, value.isoformat()
    if isinstance(value, datetime.time):
        return (_TIME if value.utcoffset() is None else _TIMETZ), value.isoformat()
    if isinstance(value, datetime.timedelta):
        return _INTERVAL, _interval(value)
    if isinstance(value, uuid.UUID):
        return _UUID, str(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return _BYTEA, "\\x" + bytes(value).hex()
    if isinstance(value, dict):
        return _UNKNOWN, json.dumps(value)
    if isinstance(value, Json):
        return _UNKNOWN, json.dumps(value.value)
    raise ProgrammingError(
        "a value of type %s cannot be given to a statement: convert it first" % type(value).__name__)


def _array(values):
    """An array's type and text. Elements that differ in type go by the statement's."""
    if set(map(type, values)) == {int}:
        widest = max((_ARRAYS[_integer_type(end(values))] for end in (min, max)), key=_WIDTHS.index)
        return widest, "{" + ",".join(map(str, values)) + "}"
    types, parts = set(), []
    for value in values:
        if value is None:
            parts.append("NULL")
            continue
        if isinstance(value, (list, tuple)):
            number, text = _array(value)
            parts.append(text)
        else:
            number, text = _scalar(value)
            parts.append('"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"')
            number = _ARRAYS.get(number, _UNKNOWN)
        types.add(number)
    if types and types.issubset(_WIDTHS):
        types = {max(types, key=_WIDTHS.index)}
    return types.pop() if len(types) == 1 else _UNKNOWN, "{" + ",".join(parts) + "}"


def _text(place: int, number: int, text: str) -> tuple:
    try:
        content = text.encode("utf-8")
    except UnicodeEncodeError as error:
        raise DataError("parameter %d is no text: %s" % (place, error))
    return number, library.bind_text, (content, len(content))


def parameter(value: object, place: int) -> tuple:
    """The type by which a parameter is prepared (0: the statement says), what binds it, and that function's last arguments."""
    if value is None:
        return _UNKNOWN, library.bind_null, ()
    if isinstance(value, int):
        if value is True or value is False:
            return _BOOL, library.bind_boolean, (value,)
        number = _integer_type(value)
        if number != _NUMERIC:
            return number, library.bind_int64, (value,)
    elif isinstance(value, str):
        return _text(place, _UNKNOWN, value)
    elif isinstance(value, float):
        return _FLOAT8, library.bind_double, (value,)
    elif isinstance(value, (bytes, bytearray, memoryview)):
        content = bytes(value)
        return _BYTEA, library.bind_blob, (content, len(content))
    return _text(place, *(_array(value) if isinstance(value, (list, tuple)) else _scalar(value)))


# Out of a row: from PostgreSQL's text form.

_DATE_TIME = re.compile(
    r"(?:(\d{4,})-(\d\d)-(\d\d))?[ ]?(?:(\d\d):(\d\d):(\d\d)(?:\.(\d{1,6}))?)?([+-]\d\d(?::\d\d){0,2})?")
_UNITS = {"year": 365, "mon": 30, "day": 1}


def _beyond(text):
    return DataError('Python has no value for "%s": read it as text (::text)' % text)


def _zone(text):
    parts = [int(part) for part in text[1:].split(":")] + [0, 0]
    offset = datetime.timedelta(hours=parts[0], minutes=parts[1], seconds=parts[2])
    return datetime.timezone(-offset if text[0] == "-" else offset) if offset else datetime.timezone.utc


def _parsed(text):
    """The numbers of a date, those of a time, and the zone."""
    found = _DATE_TIME.fullmatch(text)
    if not found:
        raise _beyond(text)
    groups = found.groups()
    date = [int(part) for part in groups[:3]] if groups[0] else []
    time = [int(part) for part in groups[3:6]] + [int((groups[6] or "0").ljust(6, "0"))] if groups[3] else []
    return date, time, _zone(groups[7]) if groups[7] else None


def _date(text):
    try:
        return datetime.date.fromisoformat(text)
    except ValueError:
        raise _beyond(text)


def _timestamp(text):
    # Before Python 3.11 that reads few of the forms. It would overlook a BC.
    if text[-1] != "C":
        try:
            return datetime.datetime.fromisoformat(text)
        except ValueError:
            pass
    date, time, zone = _parsed(text)
    try:
        return datetime.datetime(*(date + time), tzinfo=zone)
    except (ValueError, TypeError, OverflowError):
        raise _beyond(text)


def _time(text):
    _, time, zone = _parsed(text)
    try:
        return datetime.time(*time, tzinfo=zone)
    except (ValueError, TypeError):
        raise _beyond(text)


def _timedelta(text):
    """1 year 2 mons -3 days +04:05:06.5, a month being 30 days and a year 365."""
    days, clock = 0, datetime.timedelta(0)
    words = text.split()
    try:
        while words:
            word = words.pop(0)
            if ":" in word:
                hours, minutes, seconds = word.lstrip("+-").split(":")
                whole, _, fraction = seconds.partition(".")
                clock = datetime.timedelta(
                    hours=int(hours), minutes=int(minutes), seconds=int(whole), microseconds=int(fraction.ljust(6, "0")))
                if word[0] == "-":
                    clock = -clock
            else:
                days += int(word) * _UNITS[words.pop(0).rstrip("s")]
        return datetime.timedelta(days=days) + clock
    except (ValueError, KeyError, IndexError, OverflowError):
        raise _beyond(text)


def _bytes(text):
    if not text.startswith("\\x"):
        raise NotSupportedError("bytes are read as hexadecimal: SET bytea_output = hex")
    return bytes.fromhex(text[2:])


_TOKEN = re.compile(r'[{},]|"((?:[^"\\]|\\.)*)"|[^{},"]+', re.DOTALL)


def _list_of(element):
    """Reads {1,2,NULL} and {{"a","b"},{"c","d"}}."""

    def read(text):
        # Bounds other than from 1 are written before it: [0:1]={…}
        start = text.index("{")
        stack, result = [], None
        for token in _TOKEN.finditer(text, start):
            word = token.group()
            if word == "{":
                stack.append([])
            elif word == "}":
                result = stack.pop()
                if stack:
                    stack[-1].append(result)
            elif word == ",":
                continue
            elif word[0] == '"':
                stack[-1].append(element(re.sub(r"\\(.)", r"\1", token.group(1), flags=re.DOTALL)))
            else:
                stack[-1].append(None if word == "NULL" else element(word))
        return result

    return read


def _bool(text):
    return text == "t"


#: Types whose text is not what Python wants.
_READERS = {
    16: _bool, 17: _bytes, 20: int, 21: int, 23: int, 26: int, 114: json.loads, 700: float, 701: float, 1082: _date,
    1083: _time, 1114: _timestamp, 1184: _timestamp, 1186: _timedelta, 1266: _time, 1700: decimal.Decimal, 2950: uuid.UUID,
    3802: json.loads,
}
_READERS.update({array: _list_of(_READERS.get(element, str)) for element, array in _ARRAYS.items()})


_TEXTS = _list_of(str)


def reader(number):
    """What makes a value of a type's text; None where the text is it."""
    # Numbers from here on are those of enums and of extensions' types; an odd one is an array's.
    return _TEXTS if number >= 1 << 29 and number & 1 else _READERS.get(number)
