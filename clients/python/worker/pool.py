"""The worker's connections, with client-side deadlines, so that a silent server cannot hang the worker."""

import math
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from time import monotonic
from typing import Any

from .config import Config
from .connection import Connection
from .connector import Connector
from .errors import is_transient, sqlstate
from .lag import MAX_GROWTH, TICK, Lag, patience


class Pool:
    def __init__(self, config: Config, timeout: float, lag: Lag) -> None:
        self._config, self._timeout, self._lag = config, timeout, lag
        self._connector = Connector(config.url, timeout, config.driver, config.connect_params)
        self._open: list[Connection] = []  # a thread watches them unless the list is empty
        self._idle: list[Connection] = []  # the most recently used is last
        self._calls = 0  # those that have a connection, or are opening one
        self._waiting: deque[object] = deque()  # a ticket for each call that waits for one of those
        self.closed = False
        self._changed = threading.Condition()
        self.trusted_since = -math.inf  # a connection without a later reply may lead to a server that is gone

    def connect(self, urgent: bool = False) -> Connection:
        if not urgent:
            self._connector.backoff.admit()
        return self._watched(self._connector.connect(1 if urgent else self._lag.stretch(self._timeout)))

    @contextmanager
    def borrow(self, raw: Any) -> Iterator[Connection]:
        """Enforces deadlines on a connection that is idle or in autocommit mode, and leaves it open."""
        connection = self._watched(raw)
        try:
            yield connection
        finally:
            connection.detach()
            connection.raw = None  # a reference would keep its loan from ending

    def _watched(self, raw: Any) -> Connection:
        connection = Connection(raw)
        with self._changed:
            if not self._open:
                threading.Thread(target=self._watch, name="pgqueue-deadlines", daemon=True).start()
            self._open.append(connection)
        return connection

    def _watch(self) -> None:
        """Interrupts overdue queries, and closes the connections that have been idle for a lease length."""
        while True:
            self._lag.clock.tick()
            with self._changed:
                stretch = self._lag.stretch(self._timeout)
                self._close_idle(monotonic() - stretch * self._config.lease)
                self._open = [connection for connection in self._open if not connection.closed]
                if not self._open:
                    return
                for connection in self._open:
                    if connection.overdue(1 if connection.urgent else stretch):
                        connection.interrupt()

    @contextmanager
    def connection(self, urgent: bool = False) -> Iterator[Connection]:
        """Lends a connection for one call.

        An urgent call goes ahead of others and ignores the backoff. Its timeouts do not grow on a slow server, because
        the end of a lease or of a shutdown does not move either.
        """
        with self.taking(urgent=urgent) as connection:
            yield connection
            self.release(connection)

    @contextmanager
    def taking(self, connection: Connection | None = None, urgent: bool = False) -> Iterator[Connection]:
        """Surrounds the first query on a connection. If that succeeds, the caller must release or close it."""
        with self._changed:
            connection = connection or self._await_idle(urgent)
            self._calls += 1
        try:
            connection = connection or self.connect(urgent)
            connection.urgent = urgent
            yield connection
        except BaseException as error:
            if connection:
                self._failed(connection, error)
            raise
        finally:
            with self._changed:
                self._calls -= 1

    def _await_idle(self, urgent: bool) -> Connection | None:
        """Waits for the connection of another call, if the server is slow or has no room for a new one."""
        ticket, started = object(), monotonic()
        limit = self._timeout / 5 if urgent else self._timeout
        self._waiting.insert(0 if urgent else len(self._waiting), ticket)
        try:
            while (lag := self._lag.known()) or self._connector.backoff.active():
                if self._waiting[0] is ticket and (self._idle or not self._calls):
                    break
                if self.closed or monotonic() - started >= min(patience(lag), limit):
                    break
                self._changed.wait(TICK)
            return self._idle.pop() if self._idle else None
        finally:
            self._waiting.remove(ticket)
            self._changed.notify_all()

    def _failed(self, connection: Connection, error: BaseException) -> None:
        if connection.survives(error):
            self.release(connection)
            return
        connection.close()
        if connection.interrupted:
            self.distrust()
        elif is_transient(error) or sqlstate(error) == "42501":
            self._close_idle()  # all are stale after a restart or failover, or once their role has lost its privileges

    def distrust(self) -> None:
        """Reacts to a call that has had no reply. Unless the server is just slow, other connections may be dead too."""
        if 0 < MAX_GROWTH * self._lag.known() <= self._lag.silence():
            self._lag.forget()
        lag = self._lag.known()
        # Even with a short lease, the patience must end before the next heartbeat picks a connection.
        if not lag or self._lag.silence() >= min(patience(lag), 0.8 * self._timeout):
            self.trusted_since = monotonic() - min(patience(lag), self._timeout / 2)
            self._close_idle(self.trusted_since)

    def release(self, connection: Connection) -> None:
        with self._changed:
            if connection.interrupted or self.closed:
                connection.close()
            else:
                connection.released_at = monotonic()
                self._idle.append(connection)
                self._changed.notify_all()

    def close(self) -> None:
        """Also interrupts the connections in use, which their threads then close."""
        with self._changed:
            self.closed = True
            self._close_idle()
            for connection in self._open:
                connection.interrupt()

    def _close_idle(self, released_by: float = math.inf) -> None:
        with self._changed:
            while self._idle and self._idle[0].released_at <= released_by:
                self._idle.pop(0).close()
