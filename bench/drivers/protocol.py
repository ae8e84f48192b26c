"""Reads a driver's requests and answers them. bench/driver.go describes both."""

import json
import logging
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

NAME = os.environ["PGQUEUE_BENCH_DRIVER"]
URL = os.environ["DATABASE_URL"]
Job = dict[str, Any]


def key(job: Job) -> str:
    return f"order:{job['number']}"


@dataclass
class Call:
    """A request that the driver is working on."""

    action: str
    count: int
    first: int
    batch: int
    note: str
    fail: bool
    slots: int
    warm: int
    query: bool
    status: str
    expect: str
    millis: Sequence[int] = ()
    ids: Sequence[str] = ()

    def __post_init__(self) -> None:
        self.handled = 0
        self.ended = 0.0
        self.on_last: Callable[[], object] = lambda: None
        self._lock = threading.Lock()
        self._begin()

    def _begin(self) -> None:
        self.began, self.cpu = time.perf_counter(), time.process_time()

    def batches(self) -> Iterator[list[Job]]:
        for start in range(0, self.count, self.batch):
            yield [
                {"number": self.first + i, "ms": self.millis[i] if self.millis else 0, "note": self.note}
                for i in range(start, min(start + self.batch, self.count))
            ]

    def handle(self, job: Job) -> float:
        """Begins a handler, and returns the seconds that it must sleep."""
        with self._lock:
            self.handled += 1
            if self.handled == self.warm:
                self._begin()
                reply(warmed=True)
            elif self.handled == self.warm + self.count:
                self.ended = time.perf_counter()
                self.on_last()
        if self.fail:
            raise ValueError("failed on purpose")
        return float(job["ms"] / 1000)


def reply(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


def serve(**actions: Callable[[Call], int]) -> None:
    logging.disable()
    for line in sys.stdin:
        call = Call(**json.loads(line))
        done = 0 if call.action == "ready" else actions[call.action](call)
        reply(done=done, seconds=(call.ended or time.perf_counter()) - call.began, cpu=time.process_time() - call.cpu)
