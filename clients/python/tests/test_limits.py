"""Tests that oversized values reach neither the database nor the log."""

import logging
import unittest
from types import SimpleNamespace

from worker.failures import log_failure
from worker.outcome import UnstorableResult, encode_result


class Limits(unittest.TestCase):
    def test_an_oversized_result_is_not_sent(self) -> None:
        self.assertEqual(len(encode_result("x" * ((1 << 20) - 2))), 1 << 20)
        with self.assertRaisesRegex(UnstorableResult, "result has 1048578 bytes, at most 1048576"):
            encode_result("é" * (1 << 19))

    def test_the_log_has_the_beginning_of_a_long_error(self) -> None:
        task = SimpleNamespace(id="1", name="t", attempt=1, max_attempts=2)
        long, wrapper = ValueError("x" * 1_000_000), ValueError("wrapper")
        wrapper.__cause__ = long
        for error, text in (long, "ValueError: xxx"), (wrapper, "ValueError: wrapper"):
            with self.assertLogs("pgqueue") as logs:
                log_failure(task, error, False, logging.ERROR)
            self.assertIn(text, logs.output[0][:100])
            self.assertLess(len(logs.output[0]), 70_000)
