"""The Python module as its users have it: python dbapi.py DIRECTORY"""

import datetime
import decimal
import sys
import threading
import unittest
import uuid

import synod

PATH = sys.argv.pop()
utc = datetime.timezone.utc


class Values(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.connection = synod.connect(":memory:", autocommit=True)

    def same(self, value, type, given=None):
        """What goes in as a value of a type comes out as it."""
        row = self.connection.execute("SELECT %s::" + type if type else "SELECT %s", (value,)).fetchone()
        self.assertEqual(row, (value if given is None else given,))
        self.assertIs(row[0].__class__, (value if given is None else given).__class__)

    def test_types_of_python(self):
        for value in (
            True, False, 0, -1, 2**31 - 1, 2**31, -(2**63), 0.1, float("inf"), decimal.Decimal("12.50"), "héllo", "", "it's 5 %",
            b"\0\xff", b"", datetime.date(2024, 2, 29), datetime.time(23, 59, 59, 5), datetime.datetime(1999, 1, 1, 0, 0, 0, 120000),
            datetime.datetime(2024, 7, 1, 12, tzinfo=utc), datetime.timedelta(days=-3, microseconds=7), uuid.uuid4(),
            [1, None, 3], [[1, 2], [3, 4]], [1.5, 2.0], [True], [datetime.date(2000, 1, 1)], [uuid.uuid4()],
        ):
            with self.subTest(value=value):
                self.same(value, None)
        self.assertEqual(self.connection.execute("SELECT %s", (None,)).fetchone(), (None,))
        self.same(2**70, None, decimal.Decimal(2**70))
        self.same([1, 2**40], None)
        self.same([1, 2.5], None, [1.0, 2.5])

    def test_types_of_the_statement(self):
        self.same(["a", 'b"\\', "", "{,}", "NULL", None], "text[]")
        self.same({"a": [1, None, "x"]}, "jsonb")
        self.assertEqual(self.connection.execute("SELECT %s::json", (synod.Json([1, 2]),)).fetchone(), ([1, 2],))
        self.same("2024-01-01", "date", datetime.date(2024, 1, 1))
        self.same(datetime.time(1, 2, tzinfo=datetime.timezone(datetime.timedelta(hours=-5, minutes=-30))), "timetz")
        self.same("1 year 2 mons -3 days -04:05:06.7", "interval",
                  datetime.timedelta(days=422) - datetime.timedelta(hours=4, minutes=5, seconds=6.7))
        self.same([], "int[]")
        self.same("[0:1]={5,6}", "int[]", [5, 6])
        self.connection.execute("CREATE TYPE mood AS ENUM ('sad', 'happy')")
        self.same("happy", "mood")
        self.same(["happy", None], "mood[]")
        for text, type in (("infinity", "timestamp"), ("0044-03-15 BC", "date"), ("12345-01-01", "date"),
                           ("0044-03-15 12:00:00.123456 BC", "timestamp"), ("0044-03-15 BC", "timestamptz")):
            with self.assertRaises(synod.DataError, msg=text):
                self.same(text, type)

    def test_days_and_wide_lists(self):
        self.same(datetime.timedelta(days=3, seconds=1), "text", "3 days 00:00:01")
        self.same(-datetime.timedelta(days=3, microseconds=5), "text", "-3 days -00:00:00.000005")
        self.same([-(2**40), 1], None)
        self.same([1, 2**70], None, [decimal.Decimal(1), decimal.Decimal(2**70)])

    def test_places(self):
        execute = self.connection.execute
        self.assertEqual(execute("SELECT 1", {}).fetchone(), (1,))
        with self.assertRaisesRegex(synod.DataError, "parameter 2 "):
            execute("SELECT %s, %s", ("a", "\ud800"))
        self.assertEqual(execute("SELECT 5 % 3, '%s'").fetchone(), (2, "%s"))
        self.assertEqual(execute("SELECT 5 %% %s, '%%'", [3]).fetchone(), (2, "%"))
        self.assertEqual(execute("SELECT %(a)s + %(b)s * %(a)s", {"a": 2, "b": 3}).fetchone(), (8,))
        for statement, values in (
            ("SELECT %s", ()), ("SELECT %s", (1, 2)), ("SELECT %s", "1"), ("SELECT %s", 1), ("SELECT %d", (1,)), ("SELECT 1 %", ()),
            ("SELECT %(a)s", {}), ("SELECT %(a)s", (1,)), ("SELECT %s, %(a)s", {"a": 1}), ("SELECT %s", (object(),)),
        ):
            with self.assertRaises(synod.ProgrammingError, msg=statement):
                execute(statement, values)


class Statements(unittest.TestCase):
    def setUp(self):
        self.connection = synod.connect(":memory:")
        with self.connection:
            self.connection.execute("CREATE TABLE t (id int PRIMARY KEY, s text)")
        self.addCleanup(self.connection.close)

    def rows(self):
        with self.connection:
            return self.connection.execute("SELECT * FROM t ORDER BY id").fetchall()

    def test_cursor(self):
        cursor = self.connection.cursor()
        self.assertIsNone(cursor.description)
        self.assertEqual(cursor.rowcount, -1)
        cursor.executemany("INSERT INTO t VALUES (%s, %s)", ((i, None if i % 2 else "x" * i) for i in range(10)))
        self.assertEqual(cursor.rowcount, 10)
        with self.assertRaises(synod.ProgrammingError):
            cursor.fetchone()
        cursor.execute("SELECT id, s FROM t ORDER BY id")
        self.assertEqual([column[0] for column in cursor.description], ["id", "s"])
        self.assertEqual((cursor.description[0][1], cursor.description[1][1]), (synod.NUMBER, synod.STRING))
        self.assertNotEqual(cursor.description[0][1], synod.STRING)
        self.assertEqual(cursor.rowcount, 10)
        self.assertEqual(cursor.fetchone(), (0, ""))
        self.assertEqual(cursor.fetchmany(), [(1, None)])
        self.assertEqual(len(cursor.fetchmany(3)), 3)
        # The rows are those of the moment, and other cursors go their own ways.
        with self.connection:
            self.connection.execute("DELETE FROM t")
        self.assertEqual([row[0] for row in cursor], [5, 6, 7, 8, 9])
        self.assertIsNone(cursor.fetchone())
        self.assertEqual(cursor.execute("SELECT id FROM t").fetchall(), [])
        self.assertEqual(cursor.execute("SELECT").fetchall(), [()])
        cursor.close()
        with self.assertRaises(synod.InterfaceError):
            cursor.execute("SELECT 1")

    def test_changed_table(self):
        self.connection.execute("INSERT INTO t VALUES (1, 'a')")
        self.assertEqual(self.connection.execute("SELECT * FROM t").fetchall(), [(1, "a")])
        self.connection.execute("ALTER TABLE t ADD COLUMN n numeric DEFAULT 2")
        cursor = self.connection.execute("SELECT * FROM t")
        self.assertEqual((cursor.fetchall(), len(cursor.description)), ([(1, "a", decimal.Decimal(2))], 3))

    def test_changed_types(self):
        cursor, insert = self.connection.cursor(), "INSERT INTO t VALUES (%s)"
        cursor.execute(insert, ("1",))
        cursor.execute("ALTER TABLE t ALTER id TYPE text")
        cursor.execute(insert, ("007",))
        self.assertEqual(self.rows(), [("007", None), ("1", None)])

    def test_kept_statements_follow_time_and_settings(self):
        cursor = self.connection.cursor()
        for zone, epoch in (("UTC", 0), ("Etc/GMT+1", 3600), ("UTC", 0)):
            cursor.execute("SET timezone = '%s'" % zone)
            for runner in (cursor, self.connection):
                self.assertEqual(runner.execute("SELECT %s + extract(epoch FROM '1970-01-01'::timestamptz)", (0,)).fetchone(), (epoch,))
                for _ in range(2):
                    self.connection.commit()
                    self.assertEqual(runner.execute("SELECT %s AND 'now' = now()", (True,)).fetchone(), (True,))

    def test_changed_procedure(self):
        for id, type in enumerate(("int", "text")):
            self.connection.executescript("CREATE PROCEDURE p(x %s) LANGUAGE sql AS 'INSERT INTO t VALUES (%d, x)'" % (type, id))
            self.connection.execute("CALL p(%s)", ("007",))
            self.connection.executescript("DROP PROCEDURE p")
        self.assertEqual(self.rows(), [(0, "7"), (1, "007")])

    def test_many_with_nulls(self):
        many = self.connection.executemany
        self.assertEqual(many("INSERT INTO t VALUES (%s, %s)", [(1, 5), (2, None), (3, "03")]).rowcount, 3)
        many("INSERT INTO t VALUES (%s, coalesce(%s, %s))", [(4, 4, None), (5, None, "05")])
        self.assertEqual([row[1] for row in self.rows()], ["5", None, "03", "4", "05"])

    def test_transactions(self):
        self.connection.execute("INSERT INTO t VALUES (1, 'a')")
        self.assertTrue(self.connection.in_transaction)
        self.connection.rollback()
        self.assertEqual(self.rows(), [])
        with self.assertRaises(ZeroDivisionError):
            with self.connection:
                self.connection.execute("INSERT INTO t VALUES (1, 'a')")
                1 / 0
        self.assertEqual(self.rows(), [])
        with self.connection:
            self.connection.execute("INSERT INTO t VALUES (1, 'a')")
        with self.assertRaises(synod.IntegrityError) as caught:
            self.connection.execute("INSERT INTO t VALUES (1, 'b')")
        error = caught.exception
        self.assertEqual((error.sqlstate, error.table, error.constraint), ("23505", "t", "t_pkey"))
        with self.assertRaises(synod.InternalError):
            self.connection.execute("SELECT 1")
        with self.assertRaises(synod.InternalError):
            self.connection.commit()
        self.assertEqual(self.rows(), [(1, "a")])
        self.connection.isolation_level = "serializable"
        self.assertEqual(self.connection.isolation_level, "serializable")
        self.assertEqual(self.connection.execute("SHOW transaction_isolation").fetchone(), ("serializable",))
        with self.assertRaises(synod.ProgrammingError):
            self.connection.autocommit = True
        self.connection.rollback()
        self.connection.autocommit = True
        self.connection.execute("DELETE FROM t")
        self.assertFalse(self.connection.in_transaction)

    def test_errors(self):
        for statement, kind, position in (
            ("SELEC 1", synod.ProgrammingError, 1), ("SELECT x", synod.ProgrammingError, 8), ("SELECT 1/0", synod.DataError, None),
            ("SELECT 'a'::int", synod.DataError, 8), ("SELECT 1; SELECT 2", synod.ProgrammingError, None),
        ):
            with self.assertRaises(kind) as caught:
                self.connection.execute(statement)
            if position:
                self.assertEqual(caught.exception.position, position)
            self.connection.rollback()
        self.assertTrue(issubclass(synod.DataError, self.connection.DatabaseError))

    def test_threads(self):
        self.connection.autocommit = True
        failures = []

        def insert(start):
            try:
                for i in range(start, start + 20):
                    self.connection.execute("INSERT INTO t VALUES (%s, %s)", (i, str(i)))
            except Exception as error:
                failures.append(error)

        threads = [threading.Thread(target=insert, args=(start,)) for start in (0, 100, 200)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((failures, len(self.rows())), ([], 60))
        other = self.connection.another()
        self.assertEqual(other.execute("SELECT count(*) FROM t").fetchone(), (60,))
        other.close()

    def test_interrupt(self):
        def run():
            with self.assertRaises(synod.OperationalError) as caught:
                self.connection.execute("SELECT count(*) FROM generate_series(1, 1000000000000)")
            states.append(caught.exception.sqlstate)

        states = []
        thread = threading.Thread(target=run)
        thread.start()
        while thread.is_alive():
            self.connection.interrupt()
            thread.join(0.01)
        self.assertEqual(states, ["57014"])


class Files(unittest.TestCase):
    def test_opening(self):
        with self.assertRaises(synod.OperationalError):
            synod.connect(PATH, create=False)
        first = synod.connect(PATH, work_mem="8MB", isolation_level="repeatable read")
        second = synod.connect(PATH, read_only=True)
        with first:
            first.execute("CREATE TABLE t AS SELECT generate_series(1, 3) AS id")
        self.assertEqual(second.execute("SELECT sum(id) FROM t").fetchone(), (6,))
        second.rollback()
        with self.assertRaises(synod.InternalError) as caught:
            second.execute("DELETE FROM t")
        self.assertEqual(caught.exception.sqlstate, "25006")
        for connection in (first, second):
            connection.close()
            connection.close()
        with self.assertRaises(synod.InterfaceError):
            first.execute("SELECT 1")
        again = synod.connect(PATH)
        self.assertEqual(again.execute("SELECT count(*) FROM t").fetchone(), (3,))
        again.close()
        with self.assertRaises(synod.ProgrammingError):
            synod.connect(PATH, wrok_mem="8MB")


unittest.main()
