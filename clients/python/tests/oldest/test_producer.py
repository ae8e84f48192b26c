"""Tests enqueue and send_signal. TestPackagesUnit in integration/ runs them on a new database with shop.sql."""

import inspect
import json
import unittest
from contextlib import closing, contextmanager
from datetime import datetime, timedelta, timezone

import django.db
import django.db.transaction
import psycopg2
import sqlalchemy
import sqlalchemy.orm
from psycopg2.extras import RealDictCursor

import worker as pgqueue
from fixtures import URL, configure_django

PLACE = "insert into shop_order (id) values (1)"


def connect(**options):
    return psycopg2.connect(URL, **options)


def query(sql, *params):
    with closing(connect()) as connection, connection, connection.cursor() as cursor:
        cursor.execute(sql, params)
        return cursor.fetchall() if cursor.description else None


class Database(unittest.TestCase):
    def setUp(self):
        query("delete from shop_order; select pgqueue.delete_namespace(namespace => 'default', force => true)")
        self.db = self.enter(closing(connect()))

    def enter(self, context):
        self.addCleanup(context.__exit__, None, None, None)
        return context.__enter__()


class ReleasedProducers(Database):
    def test_large_floats_keep_their_keys_and_windows(self):
        payload = {"n": [1e16, -1.5e300, 1.0]}
        for call, options in [
            ("enqueue_unique('t', %s)", {"unique": True}),
            ("enqueue('t', %s, window_key => 'k', window_length => '60 s')", {"window_key": "k", "window_length": 60}),
        ]:
            [(first,)] = query(f"select task_id::text from pgqueue.{call}", json.dumps(payload))
            single = pgqueue.enqueue(self.db, "t", payload, **options)
            [batched] = pgqueue.enqueue_many(self.db, [pgqueue.Request("t", payload, **options)])
            self.db.commit()
            self.assertEqual((single.task_id, batched.task_id), (first, first))


class Transactions(Database):
    def check(self, transaction):
        """transaction() yields the db argument and a function that runs SQL, and commits unless the block raises."""

        def committed():
            return query("select (select count(*) from shop_order), (select count(*) from pgqueue.task)")[0]

        with self.assertRaises(ZeroDivisionError), transaction() as (db, execute):
            execute(PLACE)
            pgqueue.enqueue(db, "mail")
            raise ZeroDivisionError
        self.assertEqual(committed(), (0, 0))

        payload = {"text": "'); \\u0000 é %s %(a)s :b ?", "big": 12345678901234567890}
        window = {"window_key": "100%", "window_length": timedelta(days=30), "resource_keys": ['a"', "b,"]}
        with transaction() as (db, execute):
            receipt = pgqueue.enqueue(db, "mail", payload, **window)
            with self.assertRaises(pgqueue.ConflictError) as conflict:
                pgqueue.enqueue(db, "mail", "another", **window)
            with self.assertRaises(pgqueue.UnknownTaskError):
                pgqueue.send_signal(db, "paid", task_name="mail", active_key="none")
            self.assertEqual(pgqueue.send_signal(db, "paid", [1], task_id=receipt.task_id).disposition, "SENT")
            execute(PLACE)  # the errors have left the transaction usable
            self.assertEqual(committed(), (0, 0))
        self.assertEqual(committed(), (1, 1))
        self.assertEqual((conflict.exception.code, conflict.exception.detail["task_id"]), ("PQ001", receipt.task_id))
        self.assertEqual(
            query("select id::text, payload, resource_keys, created_at from pgqueue.task"),
            [(receipt.task_id, payload, ['a"', "b,"], receipt.created_at)],
        )

        with self.assertRaises(pgqueue.StandbyError), transaction() as (db, execute):  # raised by the server
            execute("set transaction read only")
            pgqueue.enqueue(db, "mail")

    def test_connection(self):
        @contextmanager
        def transaction():
            with closing(connect(cursor_factory=RealDictCursor)) as connection, connection:
                yield connection, connection.cursor().execute

        self.check(transaction)

    def test_cursor(self):
        @contextmanager
        def transaction():
            with self.db, self.db.cursor() as cursor:
                yield cursor, cursor.execute

        self.check(transaction)

    def test_django(self):
        configure_django()
        self.addCleanup(django.db.connections.close_all)

        @contextmanager
        def transaction():
            with django.db.transaction.atomic(), django.db.connection.cursor() as cursor:
                yield django.db.connection, cursor.execute

        self.check(transaction)

    def engine(self):
        return sqlalchemy.create_engine("postgresql+psycopg2://", creator=connect, poolclass=sqlalchemy.pool.NullPool)

    def test_sqlalchemy_session(self):
        @contextmanager
        def transaction():
            with sqlalchemy.orm.Session(self.engine()) as session, session.begin():
                yield session, lambda sql: session.execute(sqlalchemy.text(sql))

        self.check(transaction)

    def test_sqlalchemy_connection(self):
        @contextmanager
        def transaction():
            with self.engine().begin() as connection:
                yield connection, connection.exec_driver_sql

        self.check(transaction)

    def test_sqlalchemy_autocommit(self):
        with self.engine().connect() as connection:  # SQLAlchemy 1 commits each write here, and 2 none
            connection.exec_driver_sql(PLACE)
            pgqueue.enqueue(connection, "mail")
        self.assertEqual(query("select count(*) from pgqueue.task"), query("select count(*) from shop_order"))

    def test_an_engine_has_no_transaction(self):
        with self.assertRaisesRegex(TypeError, "not Engine"):
            pgqueue.enqueue(self.engine(), "mail")


class Requests(Database):
    def test_every_sql_argument_is_an_option(self):
        [(names,)] = query("select proargnames from pg_proc where oid = 'pgqueue.enqueue'::regproc")
        options = set(inspect.signature(pgqueue.enqueue).parameters)
        self.assertEqual(options - {"db", "unique", "strict_keys"}, set(names))

    def test_options(self):
        start = datetime(2100, 1, 2, 3, 4, 5, 678901, timezone(timedelta(hours=2)))
        [(group,)] = query("""select task_id::text from pgqueue.open_group('{"task_name": "report"}')""")
        with self.db:
            receipt = pgqueue.enqueue(
                self.db,
                "mail",
                False,
                queue="q",
                priority=-3,
                run_after=start,
                scheduled_at=start,
                expires_at=datetime(2101, 1, 1, tzinfo=timezone.utc),
                max_attempts=2,
                backoff=1.1,
                max_backoff=2,
                timeout=timedelta(seconds=3),
                lease=40,
                metadata=0,
                fairness_key="f",
                group_id=group,
                wait=False,
            )
            pgqueue.enqueue(self.db, "a", delay=1, delay_at_most=9, on_duplicate="LATEST", active_key="k")
            pgqueue.enqueue(self.db, "b", sequence_key="s", continue_sequence=True, expires_after=60)
            pgqueue.enqueue(self.db, "c", window_key="w", window_length=60, window_key_only=True)
            pgqueue.enqueue(self.db, "d", namespace="other")
        self.assertEqual((receipt.queue, receipt.priority, receipt.run_after), ("q", -3, start))
        policy = {"backoff": 1100, "max_backoff": 2000, "timeout": 3000, "lease": 40000, "expires_at": 4133980800000}
        self.assertEqual(
            query("select payload, metadata, policy, scheduled_at from pgqueue.task where id = %s", receipt.task_id),
            [(False, 0, policy, start)],
        )
        self.assertEqual(query("select name from pgqueue.task where namespace = 'other'"), [("d",)])
        query("select pgqueue.delete_namespace(namespace => 'other')")

    def test_times_do_not_depend_on_the_settings_of_the_session(self):
        times = [
            datetime(*parts, tzinfo=timezone.utc)
            for parts in [
                (1, 1, 1),
                (1883, 1, 1, 0, 0, 0, 500000),
                (1969, 12, 31, 23, 59, 59, 999500),
                (2000, 2, 29, 23, 59, 59, 999999),
                (2100, 3, 1, 0, 0, 0, 10),
                (9999, 12, 31, 23, 59, 59),
                (9999, 12, 31, 23, 59, 59, 999999),
            ]
        ]
        for zone in "UTC", "America/New_York", "Asia/Kathmandu", "Africa/Monrovia", "Pacific/Kiritimati":
            with self.subTest(zone), self.db, self.db.cursor() as cursor:
                cursor.execute("set local datestyle = 'SQL, DMY'; set local timezone = %s", [zone])
                receipts = [pgqueue.enqueue(self.db, "mail", run_after=time) for time in times]
                receipts += pgqueue.enqueue_many(self.db, [pgqueue.Request("mail", run_after=time) for time in times])
                self.assertEqual([receipt.run_after for receipt in receipts], 2 * times)
                self.assertEqual({receipt.run_after.tzinfo for receipt in receipts}, {timezone.utc})
        self.assertEqual(query("select count(*) from pgqueue.task"), [(5 * 2 * len(times),)])

    def test_an_enqueue_is_called_in_the_select_list(self):
        """There it costs the server less."""
        pgqueue.enqueue(self.db, "mail")
        [(sql,)] = query("select query from pg_stat_activity where pid = %s", self.db.info.backend_pid)
        self.assertRegex(sql, r"^select to_json\(pgqueue\.try_enqueue\(")

    def test_unique(self):
        dispositions = [pgqueue.enqueue(self.db, "mail", 1, unique=u).disposition for u in (True, True, False)]
        self.assertEqual(dispositions, ["CREATED", "REUSED", "CREATED"])

    def test_the_callers_cursor_keeps_its_rows(self):
        with self.db.cursor() as cursor:
            cursor.execute("select generate_series(1, 3)")
            self.assertEqual(len([pgqueue.enqueue(cursor, "mail", n) for (n,) in cursor]), 3)

    def test_rejections_leave_the_transaction_usable(self):
        query("select pgqueue.declare_task('keyed', active_key_selector => '$.id')")
        invalid = pgqueue.InvalidArgumentError
        for kind, options in [
            (pgqueue.InvalidKeyError, {"active_key": ""}),
            (pgqueue.InvalidWindowError, {"window_key": "w"}),
            (pgqueue.KeyRequiredError, {"task_name": "keyed", "payload": {}}),
            (pgqueue.KeyMismatchError, {"task_name": "keyed", "payload": {"id": 1}, "active_key": "2"}),
            *[(invalid, {"payload": value}) for value in ("\0", "\\\0", "\ud800", float("nan"), {1}, {"\0": 1})],
            *[(invalid, {"priority": value}) for value in (101, 2**31, 1.5, "1", True)],
            *[(invalid, {"delay": value}) for value in (-1, float("inf"), float("nan"), "1 hour", timedelta.max)],
            (invalid, {"task_name": None}),
            (invalid, {"active_key": 42}),
            (invalid, {"queue": "a\0"}),
            (invalid, {"resource_keys": "tenant"}),
            (invalid, {"run_after": datetime(2100, 1, 1)}),
            (invalid, {"group_id": "7"}),
            (invalid, {"wait": "no"}),
        ]:
            with self.subTest(options=ascii(options)):
                with self.assertRaises(kind):
                    pgqueue.enqueue(self.db, **{"task_name": "mail", **options})
                self.assertEqual(pgqueue.enqueue(self.db, "mail").disposition, "CREATED")

    def test_race(self):
        pgqueue.enqueue(self.db, "mail", active_key="k")
        with closing(connect()) as other, self.assertRaises(pgqueue.RaceError) as race:
            pgqueue.enqueue(other, "mail", active_key="k", wait=False)
        self.assertEqual(race.exception.detail["cause"], "busy")
