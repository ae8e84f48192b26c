"""A connection of either driver, as the worker uses it."""

import math
import socket
import threading
from contextlib import suppress
from time import monotonic
from typing import Any

from .drivers import IDLE, driver_of
from .errors import sqlstate

# DISCARD ALL would drop the plans of the queue's functions, and cannot share a message with the commit. In a message of
# its own, a transaction pooler could send the reset to another session. Some poolers refuse a message that has
# both RESET and other statements, unless it is inside a block.
SETTINGS = "reset all; reset session authorization; reset role;"
OTHER_STATE = "close all; unlisten *; select pg_advisory_unlock_all(); discard temp; discard sequences; "
RESET = f"do $$ begin {SETTINGS} end $$; {OTHER_STATE}"
PLAIN_RESET = f"{SETTINGS} {OTHER_STATE}"  # for a database in which not every role may run a block
ROLLED_BACK = "the transaction was rolled back after an earlier error"


class Connection:
    """An autocommit connection that another thread can interrupt."""

    def __init__(self, raw: Any) -> None:
        self.raw, self._driver = raw, driver_of(raw)
        if not raw.autocommit:
            raw.autocommit = True
        self.interrupted = self.closed = False
        self.urgent = False  # whether the call that has it from the pool is urgent
        self._running: tuple[float, float] | None = None  # when the current query was sent, and its timeout
        self.replied_at, self.released_at = monotonic(), math.inf
        self.prepared: set[str] | None = set()  # None once the session has turned out not to keep statements
        # A duplicate, because libpq may close its descriptor at any time and the number be reused.
        self._socket = socket.socket(fileno=socket.dup(self.raw.fileno()))
        self._lock = threading.Lock()

    def query(self, sql: str, params: list[object], timeout: float) -> list[Any]:
        self._running = monotonic(), timeout
        try:
            return self._driver.query(self.raw, sql, params)
        finally:
            self._running, self.replied_at = None, monotonic()

    def waited(self) -> float:
        """Returns how long the current query has taken, or 0."""
        return monotonic() - running[0] if (running := self._running) else 0

    def overdue(self, stretch: float) -> bool:
        now, running = monotonic(), self._running
        return running is not None and now >= running[0] + stretch * running[1]

    def survives(self, error: BaseException) -> bool:
        """Whether the error is just a timeout or a full disk, which leaves the session usable."""
        return sqlstate(error) in ("57014", "55P03", "53100") and is_idle(self.raw)

    def commit(self, first: str, reset: str = RESET) -> None:
        """In autocommit mode, it also undoes what was done to the session. Deferred triggers may take any time."""
        driver = self._driver
        then = reset + driver.session_setup if self.raw.autocommit else driver.after_commit
        try:
            # In a failed transaction, COMMIT alone would roll back without an error. first fails, and skips it.
            self.query(f"{first}; commit; {then}", [], math.inf)
        except driver.errors as error:
            if sqlstate(error) == "25P02":
                raise RuntimeError(ROLLED_BACK) from error
            raise

    def interrupt(self) -> None:
        with self._lock, suppress(OSError):  # already disconnected
            self.interrupted = True
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.raw.close()
        self.detach()

    def detach(self) -> None:
        with self._lock:
            self.closed = True
            self._socket.close()


def is_idle(raw: Any) -> bool:
    return bool(not raw.closed and raw.autocommit and raw.info.transaction_status == IDLE)
