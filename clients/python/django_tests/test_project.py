"""System checks, several databases, and the test runner."""

from io import StringIO
from unittest.mock import patch

from api import SUCCESSFUL
from django.core.checks import run_checks
from django.core.management import CommandError, call_command
from django.db import ProgrammingError, transaction
from django.test import SimpleTestCase, TransactionTestCase, modify_settings, override_settings, tag
from shop.tasks import echo, once
from support import count, drain, options, sql


class Checks(SimpleTestCase):
    def test_settings(self) -> None:
        self.assertEqual(run_checks(), [])
        for code, text, changes in [
            ("E002", "'UNIQUE'", {"UNIQUE": []}),
            ("E002", "a list", {"UNIQUE_TASKS": "shop.tasks.echo"}),
            ("E002", "BACKOFF", {"TASK_OPTIONS": {"shop.tasks.echo": {"BACKOFF": "5s"}}}),
            ("E002", "positive", {"MAX_ATTEMPTS": 0}),
            ("E002", "typo", {"HOOKS": ["shop.typo"]}),
            ("E002", "'rotate'", {"QUEUE_ORDER": "random"}),
            ("E002", "RATE and PER", {"LIMITS": {"api": {"RATE": 1}}}),
            ("E002", "needs latest", {"TASK_OPTIONS": {"shop.tasks.echo": {"UNIQUE": {"DEBOUNCE": 1}}}}),
            ("E002", "'typo'", {"TASK_OPTIONS": {"shop.tasks.create": {"UNIQUE": {"KEY": ["typo"]}}}}),
            ("E002", "'typo'", {"TASK_OPTIONS": {"shop.tasks.create": {"RESOURCE_KEYS": ["a:{typo}"]}}}),
            ("E002", "plain argument", {"TASK_OPTIONS": {"shop.tasks.create": {"SEQUENCE_KEY": "{pk.real}"}}}),
            ("E002", "CRON or EVERY", {"SCHEDULES": {"a": {"TASK": "shop.tasks.echo"}}}),
            ("E002", "'pk'", {"SCHEDULES": {"a": {"TASK": "shop.tasks.create", "EVERY": 1}}}),
            ("E004", "shop.tasks.typo", {"SCHEDULES": {"a": {"TASK": "shop.tasks.typo", "EVERY": 1}}}),
            ("W002", "coalesces", {"SCHEDULES": {"a": {"TASK": "shop.tasks.once", "EVERY": 1}}}),
            ("E003", "'typo', which is not in DATABASES", {"DATABASE": "typo"}),
            ("E003", "'sqlite', which is not PostgreSQL", {"DATABASE": "sqlite"}),
            ("E004", "shop.typo.echo", {"UNIQUE_TASKS": ["shop.typo.echo"]}),
            ("E004", "shop.tasks.plain", {"UNIQUE_TASKS": {"shop.tasks.plain"}}),
            ("E004", "shop.tasks.renamed", {"TASK_OPTIONS": {"shop.tasks.renamed": {}}}),
        ]:
            with self.subTest(changes), options(**changes):
                [message] = run_checks()
                self.assertEqual(message.id, "pgqueue." + code)
                self.assertIn(text, message.msg)

    @modify_settings(INSTALLED_APPS={"remove": "pgqueue.django"})
    def test_app_is_missing(self) -> None:
        self.assertEqual({message.id for message in run_checks()}, {"pgqueue.E001"})


class NoMigrations:
    def allow_migrate(self, database: str, app_label: str, **hints: object) -> bool:
        return False


@tag("once")
class Databases(TransactionTestCase):
    databases = "__all__"

    @options(DATABASE="other")
    @tag("slow")
    def test_moving_the_queue(self) -> None:
        """Django has recorded the app's migrations in this database, although they did nothing there."""
        with override_settings(DATABASE_ROUTERS=[NoMigrations()]):
            call_command("migrate", database="other", verbosity=0)
            self.assertIn("router", run_checks(databases=["other"])[0].msg)
        [message] = run_checks(databases=["default", "other", "sqlite"])
        self.assertEqual(message.id, "pgqueue.W001")
        self.assertRaisesMessage(CommandError, "manage.py migrate --database other", drain)
        self.assertRaisesMessage(CommandError, "manage.py migrate --database other", call_command, "pgqueue_tasks")
        with self.assertRaises(ProgrammingError) as raised:
            echo.enqueue()
        self.assertRegex("".join(raised.exception.__notes__), "^[^`]*manage.py migrate --database other")
        call_command("migrate", database="other", verbosity=0)
        self.addCleanup(sql, "drop schema pgqueue cascade", using="other")
        self.assertEqual(run_checks(databases=["other"]), [])

        for database in "other", "default":
            with transaction.atomic(database):
                result = echo.enqueue(database)
                transaction.set_rollback(True, database)
        drain()
        self.assertEqual((count(), count("other"), echo.get_result(result.id).status), (0, 1, SUCCESSFUL))

    def test_reversing_keeps_the_tasks(self) -> None:
        echo.enqueue()
        call_command("migrate", "pgqueue", "zero", verbosity=0)
        call_command("migrate", verbosity=0)
        call_command("makemigrations", "pgqueue", check=True, verbosity=0)
        call_command("dumpdata", "pgqueue", "--all", stdout=(dump := StringIO()))
        self.assertEqual(dump.getvalue().strip(), "[]")
        self.assertEqual(count(), 1)


class EmptyQueue(TransactionTestCase):
    def test_first(self) -> None:
        self.assertEqual(count(), 0)
        once.enqueue()
        with options(NAMESPACE="overridden"):
            once.enqueue()

    def test_second(self) -> None:
        self.test_first()


class EmptyQueueWithoutPostMigrate(EmptyQueue):
    available_apps = ("pgqueue.django",)


class Flush(TransactionTestCase):
    def test_needs_confirmation_and_spares_other_namespaces(self) -> None:
        echo.enqueue()
        sql("select pgqueue.enqueue('task', namespace => 'foreign')")
        self.addCleanup(sql, "select pgqueue.delete_namespace(namespace => 'foreign')")
        for answer, left in ("no", 2), ("yes", 1):
            with patch("builtins.input", return_value=answer):
                call_command("flush", stdout=StringIO())
            self.assertEqual(count(), left)
