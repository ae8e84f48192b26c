"""Tests that an invalid worker setting is rejected with an error that names it."""

import os
import unittest
from datetime import timedelta
from unittest import mock

from worker import Config, InvalidArgumentError

VALID = {"url": "postgres:///app", "queues": ["orders"]}


class ConfigTest(unittest.TestCase):
    def test_invalid_settings(self):
        for name, value in [
            ("queues", "orders"),
            ("concurrency", "4"),
            ("concurrency", 0),
            ("concurrency", 2.5),
            ("lease", "30"),
            ("lease", timedelta(seconds=30)),
            ("poll", float("nan")),
            ("shutdown", None),
            ("grace", -1),
            ("driver", "asyncpg"),
        ]:
            with (
                self.subTest(name=name, value=value),
                self.assertRaisesRegex(InvalidArgumentError, f"^{name} is .*, it must be "),
            ):
                Config(**{**VALID, name: value})

    def test_environment(self):
        with mock.patch.dict(
            os.environ, {"DATABASE_URL": VALID["url"], "CONCURRENCY": "3", "POLL_SECONDS": "0.5"}, clear=True
        ):
            self.assertEqual(Config.from_env(["orders"]), Config(**VALID, concurrency=3, poll=0.5))
            for name, value in ("CONCURRENCY", "2.5"), ("LEASE_SECONDS", "30s"):
                with (
                    self.subTest(name),
                    mock.patch.dict(os.environ, {name: value}),
                    self.assertRaisesRegex(InvalidArgumentError, f"^{name} is "),
                ):
                    Config.from_env(["orders"])

    def test_missing_url(self):
        with mock.patch.dict(os.environ, clear=True):
            with self.assertRaisesRegex(InvalidArgumentError, "^the environment variable DATABASE_URL is not set$"):
                Config.from_env(["orders"])
            self.assertEqual(Config.from_env(**VALID), Config(**VALID))
