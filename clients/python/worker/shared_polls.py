"""Lets the waits for results on one pool share their queries.

There is no thread or asyncio task in the background. One of the waits leads: it polls for all that are due, and passes
the lead on when it ends.
"""

import math
import os
from collections.abc import Callable, Generator, Hashable, Iterator
from contextlib import contextmanager
from operator import attrgetter
from threading import RLock
from time import monotonic
from typing import Any
from weakref import WeakValueDictionary

FIRST_PAUSE, LONGEST_PAUSE = 0.01, 0.5
GAP = 0.05  # the least time between two polls of many waits
STALL = 2  # seconds by which a poll can be late before another wait takes the lead, with another connection
MAX_TASKS = 1000  # in one poll

# Yields a wait's group, and for how long the wait may sleep unless it is woken. After 0, it must poll for the group.
Turns = Generator[tuple["Group", float], None, None]


class Wait:
    def __init__(self, task_id: str, timeout: float, wake: Callable[[], object]) -> None:
        self.task_id, self.wake = task_id, wake
        self.due = monotonic()
        self.deadline, self.pause = self.due + timeout, 0.0
        self.ended = False
        self.row: dict[str, Any] | None = None  # of list_settled, unless the wait has timed out
        self.outage: Exception | None = None  # the error of the last poll
        self.alone = False  # a shared poll has failed, so it must poll by itself


class Group:
    """Waits that share their polls."""

    def __init__(self, db: object, namespace: str | None, identity: str | None = None) -> None:
        self.db, self.namespace, self.identity = db, namespace, identity  # the roles and database of its polls
        self.connected = identity is not None  # whether db has lent a connection
        self.outage: Exception | None = None  # the error of the last poll
        self._waits: dict[Wait, None] = {}  # in the order of arrival
        self._leader: Wait | None = None
        self._polled_at = -math.inf  # when the last poll began
        self._poll_at = math.inf  # until when the leader sleeps
        self._lock = RLock()

    def turns(self, wait: Wait, until: Callable[[], object] = lambda: False) -> Turns:
        """Has the wait in the group until it ends, or until() is true."""
        if wait.ended:
            return
        try:
            with self._lock:
                self._waits[wait] = None
                if self._leader and self._earliest(wait.due) < self._poll_at:
                    self._leader.wake()
            while not (wait.ended or until()):
                yield self, self._pause(wait)
        finally:
            with self._lock:
                self._waits.pop(wait, None)
                if self._leader in (wait, None):
                    self._leader = next(reversed(self._waits), None)  # the newest probably stays the longest
                    if self._leader:
                        self._leader.wake()

    def _pause(self, wait: Wait) -> float:
        with self._lock:
            now = monotonic()
            if wait not in self._waits:  # another thread has just released it, and woken it
                return FIRST_PAUSE
            if self._leader not in (wait, None) and (left := max(wait.due, self._polled_at) + STALL - now) > 0:
                return left
            self._leader, self._poll_at = wait, self._earliest(min(other.due for other in self._waits))
            return max(0, self._poll_at - now)

    def _earliest(self, due: float) -> float:
        return max(due, self._polled_at + min(FIRST_PAUSE * len(self._waits), GAP))

    @contextmanager
    def polling(self, leader: Wait) -> Iterator[tuple[list[str], list[dict[str, Any]]]]:
        """Yields the IDs to ask about, and a list to which the caller adds the rows."""
        with self._lock:
            started = self._polled_at = monotonic()
            # A wait that is almost due is asked early, and so falls into step with the others.
            due = [wait for wait in self._waits if wait.due - wait.pause / 2 <= started]
        asked = sorted(due, key=attrgetter("due"))[:MAX_TASKS]
        rows: list[dict[str, Any]] = []
        try:
            yield [wait.task_id for wait in asked], rows  # two waits for one task each get a row of their own
        except Exception:
            if asked == [leader]:
                raise
            with self._lock:  # the cause may be one task's result, and each wait needs an exception of its own
                for wait in filter(self._waits.__contains__, asked):
                    wait.alone = True
                    self._release(wait)
        else:
            self._answer(asked, rows, started)

    def _answer(self, asked: list[Wait], rows: list[dict[str, Any]], started: float) -> None:
        settled: dict[str, list[dict[str, Any]]] = {}
        for row in rows:
            settled.setdefault(row["task_id"], []).append(row)
        with self._lock:
            now = monotonic()
            for wait in filter(self._waits.__contains__, asked):
                wait.row = found.pop() if (found := settled.get(wait.task_id)) else None
                wait.outage = self.outage
                if wait.row or started >= wait.deadline:
                    wait.ended = True
                    self._release(wait)
                else:
                    wait.pause = min(max(1.3 * wait.pause, FIRST_PAUSE), LONGEST_PAUSE)
                    wait.due = min(now + wait.pause, wait.deadline)

    def _release(self, wait: Wait) -> None:
        del self._waits[wait]
        wait.wake()


# Only its waits keep a group alive. The group keeps its pool alive, so the pool's id() is not reused meanwhile.
groups: WeakValueDictionary[Hashable, Group] = WeakValueDictionary()


def sharing_turns(wait: Wait, own: Group, loop: object) -> Turns:
    """The first poll is the wait's own, because a pool's hooks can give each caller another role or database."""
    yield from own.turns(wait, until=lambda: own.identity)
    if not wait.ended:
        key = os.getpid(), loop, id(own.db), own.namespace, own.identity  # a fork has none of the waiting threads
        shared = groups.setdefault(key, Group(own.db, own.namespace, own.identity))  # a race only makes two groups
        yield from shared.turns(wait, until=lambda: wait.alone)
        yield from own.turns(wait)
