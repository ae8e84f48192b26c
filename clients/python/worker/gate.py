"""Limits concurrent calls, so that a worker's connections do not grow with its slots."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from time import monotonic

MAX_CALLS = 6
STALLED = 1  # seconds after which a call no longer counts, so that those that wait for locks do not hold up the rest


class Gate:
    def __init__(self) -> None:
        self._line = threading.RLock()  # the garbage collector can run queries while it is held
        self._left = threading.Condition()
        self._entered: list[float] = []  # when each running call began, in order

    @contextmanager
    def passing(self) -> Iterator[None]:
        with self._line, self._left:
            while len(self._entered) >= MAX_CALLS and (left := self._entered[-MAX_CALLS] + STALLED - monotonic()) > 0:
                self._left.wait(left)
            self._entered.append(entered := monotonic())
        try:
            yield
        finally:
            with self._left:
                self._entered.remove(entered)
                self._left.notify()
