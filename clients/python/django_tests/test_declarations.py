"""Schedules, limits and keys in the settings."""

from datetime import time, timedelta
from zoneinfo import ZoneInfo, available_timezones

from django.apps import apps
from django.core.management import CommandError, call_command
from django.db.models.signals import post_migrate
from django.test import TestCase, tag
from pgqueue import InvalidKeyError
from pgqueue.django.testing import pending_tasks, run_tasks
from shop import tasks
from support import count, options, sql

DAILY = {"TASK": "shop.tasks.echo", "CRON": "0 7 * * *"}


def migrate(**changes: object) -> str | None:
    """Returns the names of the schedules."""
    with options(**changes):
        call_command("migrate", verbosity=0)
    return sql("select string_agg(name, ' ') from pgqueue.list_schedules()")


class Schedules(TestCase):
    def test_tick_is_like_an_enqueue(self) -> None:
        entry = {"TASK": "shop.tasks.reindex", "ARGS": [5], "KWARGS": {"version": 2}, "EVERY": timedelta(hours=1)}
        debounced = {"shop.tasks.reindex": {"UNIQUE": {"LATEST": True, "DEBOUNCE": 1, "MAX_DELAY": 2}}}
        migrate(
            SCHEDULES={"a": entry, "b": DAILY | {"TASK": "shop.tasks.once", "ARGS": [1e16]}}, TASK_OPTIONS=debounced
        )
        manual = tasks.once.enqueue(1e16)
        sql("select pgqueue.run_schedule_now('a'), pgqueue.run_schedule_now('b')")
        first, tick = pending_tasks()
        self.assertEqual((first, tick.args, tick.kwargs), (manual, [5], {"version": 2}))
        query = "select concat_ws(' ', queue, priority, max_attempts) from pgqueue.get_task(%s)"
        self.assertEqual(sql(query, tick.id), "mail 7 2")

    def test_time_zone(self) -> None:
        migrate(SCHEDULES={"a": DAILY, "b": DAILY | {"TIME_ZONE": "Asia/Tokyo"}})
        times = sql("select array_agg(to_char(next_at at time zone 'UTC', 'HH24:MI')) from pgqueue.list_schedules()")
        self.assertEqual(times, ["01:30", "22:00"])

    @tag("slow")
    def test_every_time_zone_of_a_project(self) -> None:
        """Each name without a region, such as CET, in winter and in summer."""
        names = {name for name in available_timezones() if "/" not in name} - {"Factory", "localtime"}
        self.assertIn("CET", names)
        app = apps.get_app_config("pgqueue")
        for name in names:
            with self.subTest(name), self.settings(TIME_ZONE=name), options(SCHEDULES={"a": DAILY}):
                post_migrate.send(app, app_config=app, using="default")
                for day in "2030-01-15Z", "2030-07-15Z":
                    tick = sql("select pgqueue.next_tick(cron, zone, %s) from pgqueue.list_schedules()", day)
                    self.assertEqual(tick.astimezone(ZoneInfo(name)).time(), time(7))

    def test_rollout(self) -> None:
        self.assertEqual(migrate(SCHEDULES={"a": DAILY, "b": DAILY}, LIMITS={"k": {"CAPACITY": 2}}, RELEASE=2), "a b")
        with self.assertLogs("pgqueue", "WARNING") as logs:
            self.assertEqual(migrate(SCHEDULES={"a": DAILY}, LIMITS={"k": {"CAPACITY": 1}}, RELEASE=1), "a b")
        self.assertEqual(len(logs.records), 2)
        self.assertEqual(migrate(SCHEDULES={"b": DAILY}, RELEASE=3), "b")
        with self.assertLogs("pgqueue", "WARNING"):
            self.assertEqual(migrate(RELEASE=2), "b")
        self.assertIsNone(migrate(RELEASE=4))

    def test_deleting_the_option_ends_its_schedules(self) -> None:
        sql("""select pgqueue.declare_schedule('theirs', '{"task_name": "x"}', '@daily', owner => 'script')""")
        for without in {}, {"SCHEDULES": None}, {"SCHEDULES": {}}:
            self.assertEqual([migrate(SCHEDULES={"a": DAILY}), migrate(**without)], ["a theirs", "theirs"])

    def test_omitted_limit_is_kept(self) -> None:
        for limit, release, stored in [
            ({"CAPACITY": 2}, None, "2/"),
            ({"RATE": 3, "PER": 60}, None, "2/3"),
            ({"CAPACITY": None}, None, "/3"),
            ({}, None, "/"),
            ({"CAPACITY": 2, "RATE": 3, "PER": 60}, 1, "2/3"),
            ({"CAPACITY": 4}, 2, "4/"),
        ]:
            migrate(LIMITS={"k": limit}, RELEASE=release)
            self.assertEqual(sql("select concat(capacity, '/', rate) from pgqueue.get_scope('k')"), stored)

    def test_first_rate_of_a_used_key_needs_a_capacity(self) -> None:
        sql("select task_id from pgqueue.enqueue('t', resource_keys => '{k}')")
        with self.assertRaisesRegex(CommandError, r"LIMITS\['k'\].*Set a capacity too.*1000$"):
            migrate(LIMITS={"k": {"RATE": 3, "PER": 60}})

    def test_rejection_applies_nothing(self) -> None:
        sql("""select pgqueue.declare_schedule('theirs', '{"task_name": "x"}', '@daily', owner => 'script')""")
        for text, changes in [
            ("SCHEDULES['b']", {"SCHEDULES": {"a": DAILY, "b": DAILY | {"CRON": "61 * * * *"}}}),
            ("LIMITS['k']", {"SCHEDULES": {"a": DAILY}, "LIMITS": {"k": {"CAPACITY": 5000}}}),
            ("end that schedule", {"SCHEDULES": {"theirs": DAILY}}),
        ]:
            self.assertRaisesMessage(CommandError, text, migrate, **changes)
        self.assertEqual(migrate(), "theirs")


class Keys(TestCase):
    @options(TASK_OPTIONS={"shop.tasks.reindex": {"RESOURCE_KEYS": ["version:{version}"]}})
    def test_limits(self) -> None:
        migrate(LIMITS={"version:*": {"RATE": 2, "PER": 3600}})
        for article, version in enumerate([1, 1, 1, 2]):
            tasks.reindex.enqueue(article, version)
        self.assertEqual(sorted(result.return_value for result in run_tasks()), [1, 1, 2])

    @options(TASK_OPTIONS={"shop.tasks.listed": {"FAIRNESS_KEY": "tenant:{n}", "EXPIRES_AFTER": 60}})
    def test_fairness_and_expiry(self) -> None:
        for value in None, "", [1]:
            self.assertRaisesMessage(InvalidKeyError, "tenant:{n}", tasks.listed.enqueue, value)
        tasks.listed.enqueue()
        stored = sql("select concat_ws(' ', fairness_key, expires_at - run_after) from pgqueue.task")
        self.assertEqual((count(), stored), (1, "tenant:1 00:01:00"))

    @options(MAX_ATTEMPTS=1, TASK_OPTIONS={"shop.tasks.complain": {"SEQUENCE_KEY": "about:{text}"}})
    def test_sequence_halts_until_the_task_is_cancelled(self) -> None:
        first, second, other = (tasks.complain.enqueue(text).id for text in "aab")
        self.assertEqual([result.id for result in run_tasks()], [first, other])
        call_command("pgqueue_cancel", first, verbosity=0)
        self.assertEqual([result.id for result in run_tasks()], [second])
