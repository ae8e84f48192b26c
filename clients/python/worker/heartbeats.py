"""Renews the worker's leases: on the listener's connection, or on another while that is down or hung."""

import logging
import math
from collections.abc import Callable
from threading import Event
from time import monotonic

from .backoff import jittered
from .connection import Connection
from .database import Database
from .lag import TICK, patience
from .lease import Lease

log = logging.getLogger("pgqueue")


class Heartbeats:
    def __init__(
        self, db: Database, leases: list[Lease], send: Callable[[Lease, Connection, float], None], done: Event
    ) -> None:
        self._db, self._leases, self._send, self._done = db, leases, send, done
        self._listener: Connection | None = None
        self._changed = Event()

    def use(self, listener: Connection | None) -> None:
        """Names the connection whose thread calls send_due."""
        self._listener = listener
        self.reschedule()

    def reschedule(self) -> None:
        self._changed.set()

    def time_left(self) -> float:
        due = min((lease.renew_at for lease in list(self._leases) if lease.held()), default=math.inf)
        return max(0, min(due - monotonic(), self._db.timeout))

    def send_due(self, connection: Connection) -> None:
        # The listener can wait for a late reply, because stand_by sends the next heartbeat meanwhile.
        timeout = self._db.timeout * (2 if connection is self._listener else 1)
        for lease in sorted(self._leases, key=lambda lease: lease.expires_at):
            if not self._done.is_set() and lease.take_heartbeat():
                try:
                    self._send(lease, connection, timeout)
                except Exception as error:
                    self._db.note_error(error)
                    lease.renew_now()
                    raise

    def trusts(self, connection: Connection) -> bool:
        return connection.replied_at > self._db.pool.trusted_since

    def replace_silent_listener(self) -> None:
        """Call it after a write on another connection. Until then, the listener's reply may still be the first."""
        if (listener := self._listener) and not self.trusts(listener) and not self._db.lag.known():
            listener.interrupt()

    def stand_by(self) -> None:
        """Sends the heartbeats that the listener cannot, until done is set."""
        while not self._done.is_set():
            if (left := self.time_left()) or self._leave_to_listener():
                self._changed.wait(left or TICK)
                self._changed.clear()
                continue
            try:
                with self._db.pool.connection(urgent=True) as connection:
                    self.send_due(connection)
                self.replace_silent_listener()
            except Exception as error:
                self._db.note_error(error)
                if not self._done.is_set():
                    log.warning("heartbeat: retrying: %s", error)
                self._done.wait(jittered(self._db.retry_pause))

    def _leave_to_listener(self) -> bool:
        if (listener := self._listener) is None:
            return False
        if listener.waited() >= min(patience(self._db.lag.known()), self._db.timeout / 2):
            self._db.pool.distrust()
            return False
        return self.trusts(listener)
