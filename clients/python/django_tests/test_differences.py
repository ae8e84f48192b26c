"""Schedules and limits that differ between the settings and the database."""

from contextlib import closing
from functools import partial
from io import StringIO
from unittest.mock import patch

from django.core.checks import run_checks
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.test import TransactionTestCase, tag
from pgqueue.django.schema import apply_declarations
from support import options, sql

DAILY = {"TASK": "shop.tasks.echo", "CRON": "0 7 * * *"}
OLD = {"SCHEDULES": {"a": DAILY, 'b" differs': DAILY}, "LIMITS": {"k": {"CAPACITY": 2}}}
NEW = {"SCHEDULES": {"a": DAILY | {"ARGS": [1]}, "c": DAILY}, "LIMITS": {"k": {"CAPACITY": 3}}}


def migrate(**changes: object) -> None:
    with options(**changes):
        call_command("migrate", verbosity=0)


def check(**changes: object) -> list[str]:
    with options(**changes):
        return [f"{message.id} {message.msg}" for message in run_checks(databases=["default"])]


def work(**changes: object) -> str:
    with options(**changes):
        call_command("pgqueue_worker", drain=True, verbosity=0, stderr=(errors := StringIO()))
    return errors.getvalue()


@tag("once")
class Differences(TransactionTestCase):
    def test_reported_until_a_migration(self) -> None:
        migrate(**OLD)
        self.assertRegex(work(**NEW), r"(?s)W003\) SCHEDULES.*manage.py migrate.*W003\) LIMITS")
        self.assertEqual(
            check(**NEW),
            [
                "pgqueue.W003 SCHEDULES of TASKS['default'] is not applied: "
                "'a' differs, 'b\" differs' is still stored, 'c' is not stored.",
                "pgqueue.W003 LIMITS of TASKS['default'] is not applied: 'k' differs.",
            ],
        )
        with self.settings(SILENCED_SYSTEM_CHECKS=["pgqueue.W003"]):
            self.assertEqual(work(**NEW), "")
        self.assertEqual((check(**OLD), check(**OLD | {"LIMITS": {"other": {}}})), ([], []))
        self.assertRegex(work(), r"W003\) SCHEDULES.*'a' is still stored")
        self.assertEqual(len(check(SCHEDULES={}, LIMITS={"k": {}})), 2)

        with options(**NEW), patch("sys.argv", ["manage.py", "migrate"]):
            call_command("migrate", verbosity=0, skip_checks=False, stderr=(errors := StringIO()))
        self.assertEqual((errors.getvalue(), check(**NEW), work(**NEW)), ("", [], ""))

    def test_any_form_is_equal_to_what_was_stored(self) -> None:
        entries = [
            DAILY | {"CRON": " CRON_TZ=Asia/Tokyo  0 7 * * *", "ARGS": [1e16, 0.1, "é%s"], "KWARGS": {"b": None}},
            DAILY | {"CRON": "@every 1h30m", "CATCH_UP": 0},
            DAILY | {"TIME_ZONE": "gmt", "CATCH_UP": 86400},
            {"TASK": "shop.tasks.echo", "EVERY": 3600.0005},
        ]
        declared = {
            "NAMESPACE": "shop",
            "SCHEDULES": {str(n): entry for n, entry in enumerate(entries)},
            "LIMITS": {"a:*": {"RATE": 1, "PER": 0.0015}, "b": {"CAPACITY": 0}, "c": {}},
        }
        migrate(**declared)
        sql("select pgqueue.pause_schedule('0', namespace => 'shop')")
        sql("""select pgqueue.declare_schedule('theirs', '{"task_name": "x"}', '@daily', namespace => 'shop')""")
        self.assertEqual(check(**declared), [])

    def test_what_a_migration_would_leave_is_no_difference(self) -> None:
        migrate(**OLD, RELEASE=1)
        self.assertEqual(len(check(**NEW, RELEASE=2)), 2)
        migrate(**NEW, RELEASE=2)
        self.assertEqual(check(**OLD, RELEASE=1), [])
        sql("select from pgqueue.withdraw_release(2)")
        self.assertEqual((check(**OLD, RELEASE=1), check(**NEW, RELEASE=2)), ([], []))

        sql("select pgqueue.end_schedule('b\" differs', release => 3)")
        with transaction.atomic():
            sql("set local pgqueue.actor = 'operator'")
            sql("select pgqueue.end_schedule('a'), pgqueue.declare_scope('k', capacity => 1)")
        self.assertEqual(check(**OLD, RELEASE=1), [])

    def test_role_that_cannot_compare(self) -> None:
        role = connection.settings_dict["NAME"] + " producer"
        sql(f'create role "{role}"')
        self.addCleanup(sql, f'drop owned by "{role}"; drop role "{role}"')
        self.addCleanup(sql, "select pgqueue.revoke_grants(%s)", role)
        sql("select pgqueue.grant_producer(%s)", role)
        connection.close()
        with options(**NEW), patch.dict(connection.settings_dict["OPTIONS"], assume_role=role), closing(connection):
            call_command("check", database=["default"], fail_level="WARNING", stderr=(out := StringIO()))
        self.assertRegex(out.getvalue(), r"(?s)I001\) LIMITS.*grant_reader.*I001\) SCHEDULES.*grant_worker")

    def test_a_role_needs_a_grant_only_for_what_the_settings_declare(self) -> None:
        role = connection.settings_dict["NAME"] + " stranger"
        sql(f'create role "{role}"')
        self.addCleanup(sql, f'drop role "{role}"')
        connection.close()
        apply = partial(apply_declarations, "default", plan=[])  # the other apps' receivers would need grants
        with patch.dict(connection.settings_dict["OPTIONS"], assume_role=role), closing(connection):
            apply()
            self.assertEqual(check(), [])
            with options(**NEW):
                self.assertRaisesMessage(CommandError, "grant_producer", apply)

    def test_invalid_schedule_does_not_stop_a_worker(self) -> None:
        self.assertIn("could not be compared", work(SCHEDULES={"a": DAILY | {"CRON": "@every never"}}))
