"""The names that the worker patches in other libraries."""

import re
import sys
import unittest
from pathlib import Path
from unittest.mock import patch

import psycopg
import psycopg2.extras

import worker as pgqueue
from fixtures import Queue, configure_django
from worker.patches.names import PATCHED

CLIENTS = Path(__file__).resolve().parents[2]


class Names(Queue):
    def start_and_stop(self):
        worker = pgqueue.Worker(self.config(), {"unused": print})
        worker.stop()
        worker.run()

    def test_the_libraries_have_every_name(self):
        configure_django()
        with self.assertNoLogs("pgqueue"):
            self.start_and_stop()

    def test_a_worker_reports_a_missing_name_at_its_start(self):
        def without(kind, name):
            members = {key: value for base in reversed(kind.__mro__[:-1]) for key, value in vars(base).items()}
            kept = {key: value for key, value in members.items() if key != name and not key.startswith("__")}
            return type(kind.__name__, (), kept)

        configure_django()
        transaction = sys.modules["django.db.transaction"]
        for module, owner, name, changed in [
            (transaction, "Atomic", "__exit__", without(transaction.Atomic, "__exit__")),
            (psycopg, "Connection", "_check_connection_ok", without(psycopg.Connection, "_check_connection_ok")),
            (psycopg2.extras, "Json", "_conn", type("Json", (), {})),
        ]:
            with patch.object(module, owner, changed), self.assertLogs("pgqueue", "ERROR") as logs:
                self.start_and_stop()
            self.assertRegex("\n".join(logs.output), rf"{module.__name__.split('.')[0]} \d.* lacks .*{owner}\.{name}")


class Map(unittest.TestCase):
    def test_the_readme_has_every_name_and_existing_tests(self):
        readme = (CLIENTS / "README.md").read_text()
        for patched in (entry for entries in PATCHED.values() for entry in entries):
            for name in *patched.names, *patched.instance_names:
                self.assertRegex(readme, rf"[`.]{name}`")
        tests = "".join(path.read_text() for path in CLIENTS.glob("python/*tests/test_*.py"))
        for name in re.findall(r"`(test_\w+)`", readme):
            self.assertTrue(f"def {name}(" in tests, name)
