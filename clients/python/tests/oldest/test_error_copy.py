"""Tests that a stored error is caught by the same except clauses as the original."""

import dataclasses
import json
import os
import subprocess
import unittest
import urllib.error
from contextlib import closing

import psycopg2.errors

from worker import Discard, RetryAfter, error_copy
from worker.arguments import as_json


def copy_of(error):
    return error_copy.load(json.loads(as_json("error", error_copy.dump(error))))


def raised_by(function, *args):
    try:
        function(*args)
    except Exception as error:
        return error
    raise AssertionError(f"{function} raised nothing")


@dataclasses.dataclass(frozen=True)
class Frozen(Exception):
    code: int


class ErrorCopy(unittest.TestCase):
    def test_classes_messages_and_attributes(self):
        class Local(KeyError):
            pass

        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as connection:
            division = raised_by(connection.cursor().execute, "select 1 / 0")
        for original, attributes in [
            (Local("key"), ["args"]),
            (Frozen(51), ["code"]),
            (Discard("no"), ["args"]),
            (RetryAfter(5, "busy"), ["delay"]),
            (division, ["pgcode"]),
            (raised_by(open, "/no/such/file"), ["errno", "filename"]),
            (raised_by(json.loads, "{"), ["pos", "msg"]),
            (raised_by(b"\xff".decode), []),
            (subprocess.CalledProcessError(3, ["ls"]), ["returncode", "cmd"]),
            (urllib.error.HTTPError("url", 402, "Payment Required", None, None), ["code"]),
        ]:
            with self.subTest(type(original).__name__):
                copy = copy_of(copy_of(original))  # an outer step can store what an inner one has replayed
                self.assertIsInstance(copy, type(original))
                self.assertEqual((type(copy).__name__, str(copy)), (type(original).__name__, str(original)))
                self.assertFalse(hasattr(copy, "missing"))
                for name in attributes:
                    self.assertEqual(getattr(copy, name), getattr(original, name))

    def test_keeps_the_cause_and_drops_what_cannot_be_stored(self):
        original = ValueError("a\0" * 5000)
        original.__cause__, original.status, original.response, original.body = KeyError(), 402, object(), "x" * 5000
        copy = copy_of(original)
        self.assertIsInstance(copy.__cause__, KeyError)
        self.assertEqual(vars(copy), {"status": 402})
        self.assertEqual(str(copy), "a\\0" * 1000)

    def test_a_class_that_is_not_loaded_becomes_its_base(self):
        stored = {"message": "slow", "type": "Gone", "classes": ["lazy.Gone", "builtins.TimeoutError"]}
        self.assertIsInstance(error_copy.load(stored), TimeoutError)

    def test_a_record_of_another_shape_keeps_its_message(self):
        with self.assertLogs("pgqueue"):
            self.assertEqual(str(error_copy.load({"message": "declined", "fields": 3})), "declined")
