"""Pooled connections with client-side deadlines, so that a silent server cannot hang the worker."""

import logging
import math
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from time import monotonic, sleep
from typing import Any, TypeVar

from .config import Config
from .connector import Connector
from .drivers import driver_of, load
from .errors import is_transient, sqlstate
from .times import interval

log = logging.getLogger("pgqueue")
T = TypeVar("T")
TICK = 0.1  # seconds between checks of the deadlines
# DISCARD ALL would drop the plans of the queue's functions, and cannot share a message with the commit. In a message of
# its own, a transaction pooler could send the reset to another session.
RESET = """reset all; close all; reset session authorization; reset role; unlisten *;
    select pg_advisory_unlock_all(); discard temp; discard sequences; """
ROLLED_BACK = "the transaction was rolled back after an earlier error"


class Connection:
    """An autocommit connection that another thread can interrupt."""

    def __init__(self, raw: Any) -> None:
        self.raw, self._driver = raw, driver_of(raw)
        if not raw.autocommit:
            raw.autocommit = True
        self.interrupted = self.closed = False
        self.deadline = math.inf  # of the running query
        self.released_at = math.inf
        # A duplicate, because libpq may close its descriptor at any time and the number be reused.
        self._socket = socket.socket(fileno=socket.dup(self.raw.fileno()))
        self._lock = threading.Lock()

    def query(self, sql: str, params: list[object], timeout: float) -> list[Any]:
        self.deadline = monotonic() + timeout
        try:
            return self._driver.query(self.raw, sql, params)
        finally:
            self.deadline = math.inf

    def commit(self) -> None:
        """In autocommit mode, it also undoes what was done to the session. Deferred triggers may take any time."""
        driver = self._driver
        then = RESET + driver.session_setup if self.raw.autocommit else driver.after_commit
        try:
            # In a failed transaction, COMMIT alone would roll back without an error. The SELECT fails, and skips it.
            self.query("select 1; commit; " + then, [], math.inf)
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


class Database:
    """Keeps no session state, so it also works through a transaction pooler."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.timeout = config.lease / 3  # leaves time for a heartbeat after one call has hung
        self.driver = load(config.driver)
        self._connector = Connector(config.url, self.timeout, config.driver, config.connect_params)
        self._open: list[Connection] = []  # a thread watches them unless the list is empty
        self._idle: list[Connection] = []  # the most recently used is last
        self._closed = False
        self._lock = threading.Lock()

    def connect(self) -> Connection:
        return self._watched(self._connector.connect())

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
        with self._lock:
            if not self._open:
                threading.Thread(target=self._watch, name="pgqueue-deadlines", daemon=True).start()
            self._open.append(connection)
        return connection

    def _watch(self) -> None:
        """Interrupts overdue queries, and closes the connections that have been idle for a lease length."""
        while True:
            sleep(TICK)
            with self._lock:
                now = monotonic()
                while self._idle and now >= self._idle[0].released_at + self.config.lease:
                    self._idle.pop(0).close()
                self._open = [connection for connection in self._open if not connection.closed]
                if not self._open:
                    return
                for connection in self._open:
                    if now >= connection.deadline:
                        connection.interrupt()

    def acquire(
        self, sql: str, params: list[object], timeout: float, connection: Connection | None = None
    ) -> tuple[Connection, list[Any]]:
        """Runs sql on a pooled connection, unless one is given. The caller must release or close it."""
        with self._lock:
            connection = connection or (self._idle.pop() if self._idle else None)
        connection = connection or self.connect()
        try:
            return connection, connection.query(sql, params, timeout)
        except BaseException:
            connection.close()
            self.close_idle()  # after a restart or failover they are all stale
            raise

    def release(self, connection: Connection) -> None:
        with self._lock:
            if connection.interrupted or self._closed:
                connection.close()
            else:
                connection.released_at = monotonic()
                self._idle.append(connection)

    def close(self) -> None:
        """Also interrupts the connections in use, which their threads then close."""
        with self._lock:
            self._closed = True
        self.close_idle()
        for connection in list(self._open):
            connection.interrupt()

    def close_idle(self) -> None:
        with self._lock:
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def query(self, sql: str, params: list[object], timeout: float | None = None) -> list[Any]:
        """Runs one statement in its own transaction, in one round trip."""
        timeout = timeout or self.timeout
        setup = "set transaction isolation level read committed; set local statement_timeout = %s; "
        connection, rows = self.acquire(setup + sql, [interval(timeout), *params], timeout)
        self.release(connection)
        return rows

    def persist(self, subject: str, call: Callable[[], T], seconds: float, stop: threading.Event | None = None) -> T:
        """Repeats an idempotent call during an outage. stop ends the repeats, but not a call."""
        give_up_at, pause = monotonic() + seconds, 0.05
        while True:
            try:
                return call()
            except self.driver.errors as error:
                if not is_transient(error) or monotonic() >= give_up_at or (stop or threading.Event()).wait(pause):
                    raise
                log.warning("%s: retrying: %s", subject, error)
                pause = min(2 * pause, 1)

    def statement(self, function: str, args: dict[str, object], columns: str = "*") -> tuple[str, list[object]]:
        """Builds a call of a pgqueue function, aliased r. Only the values of args may be untrusted."""
        args = {**args, "namespace": self.config.namespace}
        names = ", ".join(f"{name} => %s" for name in args)
        return f"select {columns} from pgqueue.{function}({names}) r", list(args.values())

    def call(self, function: str, args: dict[str, object], columns: str = "*") -> list[Any]:
        return self.query(*self.statement(function, args, columns))
