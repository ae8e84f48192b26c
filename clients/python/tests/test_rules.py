"""L44: the rules that all workers share, from the file that the tests of Go and Node read too."""

import json
import threading
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

from worker.lag import TICK, Lag, patience
from worker.maintenance import JOBS, Maintenance

VECTORS = json.loads(
    (Path(__file__).resolve().parents[3] / "integration/testdata/worker_rule_vectors.json").read_text()
)


class SharedRules(unittest.TestCase):
    def setUp(self):
        self.now = 0
        self.enterContext(patch.multiple("worker.lag", monotonic=lambda: self.now, sleep=self.advance))
        self.enterContext(patch("worker.maintenance.monotonic", lambda: self.now))

    def advance(self, seconds):
        self.now += seconds

    def time_call(self, lag, seconds, request=0, reply=0, rows=1):
        def call():
            for _ in range(round(seconds / TICK)):
                lag.clock.tick()
            return [("x" * reply,)] * rows

        lag.measure(call, ["x" * request])

    def with_lag(self, seconds, **size):
        self.time_call(lag := Lag(), 0)
        self.time_call(lag, seconds, **size)
        return lag

    def test_jobs(self):
        self.assertCountEqual(JOBS, VECTORS["jobs"])

    def test_lag(self):
        for case in VECTORS["lag"]:
            lag = Lag()
            for seconds in case["round_trips"]:
                self.time_call(lag, seconds)
            self.advance(case.get("silence", 0))
            for seconds in case.get("then", []):
                self.time_call(lag, seconds)
            self.assertAlmostEqual(lag.known(), case["lag"], msg=case["name"])

    def test_a_slow_server(self):
        for case in VECTORS["slow"]:
            lag, usual = self.with_lag(case["lag"]), case["usual_timeout"]
            self.assertAlmostEqual(patience(lag.known()), case["patience"])
            self.assertAlmostEqual(usual * lag.stretch(usual), case["timeout"]["python"])
            with patch("random.uniform", min):
                db = SimpleNamespace(lag=SimpleNamespace(suspected=lambda case=case: case["lag"]))
                maintenance = Maintenance(db, threading.Event())
            for seconds, taken in (0, False), (case["takeover"] - 0.1, False), (0.2, True):
                self.advance(seconds)
                maintenance.report(["archive"])
                self.assertEqual(maintenance._overdue["archive"].is_set(), taken)

    def test_small_calls(self):
        small = VECTORS["small_call"]
        limits = {"rows": small["rows"], **{side: small[f"{side}_bytes"]["python"] for side in ("request", "reply")}}
        for name, limit in limits.items():
            self.assertEqual([bool(self.with_lag(2, **{name: n}).known()) for n in (limit, limit + 1)], [True, False])
