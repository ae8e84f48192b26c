"""Lets threads finish a burst of brief work, so that one call to the database serves all of it."""

import sys
import threading
from collections.abc import Hashable, Iterable
from time import monotonic


class Burst:
    """The parts of the work that other threads are about to do.

    Threads hand over the GIL whenever they start or block, so a caller would otherwise get a turn after every part.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._parts: set[Hashable] = set()

    def expect(self, parts: Iterable[Hashable]) -> None:
        with self._changed:
            self._parts.update(parts)

    def end(self, part: Hashable) -> None:
        with self._changed:
            self._parts.discard(part)
            if not self._parts:
                self._changed.notify_all()

    def wait(self, until: float) -> None:
        """Nobody waits again for the parts that are left."""
        with self._changed:
            if self._parts and not self._changed.wait(until - monotonic()):
                self._parts.clear()


def let_finish(*bursts: Burst) -> None:
    """Waits no longer in all than the interpreter lets any thread run."""
    until = monotonic() + sys.getswitchinterval()
    for burst in bursts:
        burst.wait(until)
