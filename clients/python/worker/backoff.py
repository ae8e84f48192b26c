"""Pauses between attempts to reach the server."""

import math
import random
import threading
from collections.abc import Iterator
from time import monotonic

FIRST_PAUSE = 0.25  # seconds


def jittered(seconds: float) -> float:
    return random.uniform(0.5, 1) * seconds


def growing_pauses(longest: float) -> Iterator[float]:
    """Yields the pauses between the repeats of a call."""
    pause = 0.05
    while True:
        yield jittered(pause := min(pause, longest))
        pause *= 2


class Backoff:
    """After a costly failure, admits one attempt per pause from all threads together. The pauses double."""

    def __init__(self, longest: float) -> None:
        self._longest = longest
        self._pause, self._until, self._reason = 0.0, -math.inf, ""
        self._lock = threading.Lock()

    def active(self) -> bool:
        return self._pause > 0

    def admit(self) -> None:
        with self._lock:
            if monotonic() < self._until:
                raise ConnectionError(f"pausing before the next attempt to connect: {self._reason}")
            if self._pause:
                self._begin(2 * self._pause)

    def failed(self, error: Exception) -> None:
        with self._lock:
            self._reason = str(error)
            if not self._pause:
                self._begin(FIRST_PAUSE)

    def reset(self) -> None:
        with self._lock:
            self._pause, self._until = 0, -math.inf

    def _begin(self, pause: float) -> None:
        self._pause = min(pause, self._longest)
        self._until = monotonic() + jittered(self._pause)
