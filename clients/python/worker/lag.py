"""Tells a slow server from a distant one and from a busy process. See section 10 of docs/clients/protocol.md."""

import math
import threading
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from time import monotonic, sleep
from typing import Any

TICK = 0.1  # seconds between checks of the deadlines
MIN_LAG = 0.5
MAX_DISTANCE = 0.5
MAX_MEMORY = 15
MAX_SILENCE = 30
MAX_GROWTH = 10  # a lag explains a silence of up to this many times its length
MAX_TASKS, MAX_TEXT = 100, 256 * 1024  # of a small call


def is_small(values: Iterable[object]) -> bool:
    return sum(len(value) for value in values if isinstance(value, str)) <= MAX_TEXT


class FreeClock:
    """Advances only while the process is free to read a reply. One thread must keep calling tick()."""

    def __init__(self) -> None:
        self._last = 0.0, monotonic()  # the reading at the start of the latest tick, and when that was
        self._delays: deque[float] = deque(maxlen=10)  # a call waits for the GIL about this many times
        self.contention = 0.0  # what those waits add to a call

    def tick(self) -> None:
        self._last = self.now(), monotonic()
        sleep(TICK)
        self._delays.append(max(0, monotonic() - self._last[1] - TICK))
        self.contention = sum(self._delays)

    def now(self) -> float:
        reading, at = self._last
        return reading + min(monotonic() - at, TICK)


class Lag:
    """All durations are in seconds. A lag of 0 means that the server is not slow."""

    def __init__(self) -> None:
        self.clock = FreeClock()
        self._lock = threading.RLock()  # the garbage collector can run queries while it is held
        self._distance = MAX_DISTANCE
        self._lags: list[tuple[float, float]] = []  # each with the time after which a reply ends it
        self._replied_at = -math.inf
        self._in_flight: list[float] = []  # when each call was sent, by the free clock
        self._prompt_at = -math.inf  # the last reply without lag, by the free clock

    def measure(self, call: Callable[[], list[Any]], params: Sequence[object], may_block: bool = False) -> list[Any]:
        """Makes a call on an open connection, and times it if it is small and succeeds.

        If a row lock of the application may block the call, a late reply does not show that the server is slow.
        """
        if not is_small(params):
            return call()
        started, sent = monotonic(), self.clock.now()
        self._in_flight.append(sent)
        try:
            rows = call()
        finally:
            self._in_flight.remove(sent)
        lag, now = self._since(sent), monotonic()
        with self._lock:
            self._lags = [(earlier, until) for earlier, until in self._lags if until > now]
            self._replied_at, self._distance = now, min(self._distance, now - started)
            if not lag:
                self._prompt_at = self.clock.now()
            elif not may_block and len(rows) <= MAX_TASKS + 1 and is_small(chain.from_iterable(rows)):
                self._lags.append((lag, now + min(5 * lag, MAX_MEMORY)))
        return rows

    def _since(self, sent: float) -> float:
        lag = self.clock.now() - sent - self.clock.contention - self._distance
        return lag if lag >= MIN_LAG else 0

    def forget(self) -> None:
        with self._lock:
            self._lags, self._distance = [], MAX_DISTANCE

    def silence(self) -> float:
        return monotonic() - self._replied_at

    def known(self) -> float:
        lags = self._lags
        return max(lags)[0] if lags and self.silence() < MAX_SILENCE else 0

    def suspected(self) -> float:
        """Also counts the calls in flight. One that a prompt reply has overtaken is just large, or waits for a lock."""
        oldest = min(self._in_flight.copy(), default=math.inf)
        return max(self.known(), self._since(max(oldest, self._prompt_at)))

    def stretch(self, timeout: float) -> float:
        """Returns the factor for timeouts, given the usual one."""
        return min(max(1, MAX_GROWTH * self.known() / timeout), 3)


def patience(lag: float) -> float:
    return min(1 + 3 * lag, 8)
