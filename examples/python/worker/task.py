"""One attempt of a task: the handler's API, and recording the outcome."""

import json
import logging
import math
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cached_property
from time import monotonic, sleep
from typing import Any

import psycopg2
from psycopg2.extensions import cursor as Cursor

from .database import Connection, Database, interval
from .lease import Lease

log = logging.getLogger("pgqueue")
Handler = Callable[["Task"], object]
Outcome = tuple[str, dict[str, object]]  # a SQL function and its arguments


class Discard(Exception):
    """Raise it to end the task without retries."""


class Snooze(Exception):
    """Raise it to run the task later without using an attempt."""

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds)
        self.delay = interval(seconds)


class Stopped(BaseException):
    """Why a handler must stop. Like KeyboardInterrupt, it passes through `except Exception`."""


class Timeout(Stopped):
    """The attempt exceeded the task's timeout."""


class Cancelled(Stopped):
    """pgqueue.cancel was called."""


class LeaseLost(Stopped):
    """Another worker may be running the task."""


class Shutdown(Stopped):
    """The shutdown deadline has passed."""


class Task:
    """Threads cannot be killed, so a long handler must call check() or sleep() regularly."""

    def __init__(self, db: Database, lease: Lease, row: Any) -> None:
        self.id: str = row.id
        self.name: str = row.name
        self.attempt: int = row.attempt
        self.lease_number: int = row.lease_number
        self.namespace = db.config.namespace
        self.fence: int | None = row.fence
        self.lease = lease
        self.deadline: float = math.inf if row.timeout is None else monotonic() + row.timeout
        self.reason: Stopped | None = None
        self.stopped_at = math.inf
        self.returned = False
        self._db, self._row = db, row
        self._key: dict[str, object] = {"task_id": row.id, "lease_number": row.lease_number}
        self._completed = False
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._connections: set[Connection] = set()

    @cached_property
    def payload(self) -> Any:
        return json.loads(self._row.payload or "null")

    @cached_property
    def metadata(self) -> Any:
        return json.loads(self._row.metadata or "null")

    def check(self) -> None:
        """Raises Stopped if the handler must stop."""
        if self.reason:
            raise self.reason

    def sleep(self, seconds: float) -> None:
        self._stopped.wait(seconds)
        self.check()

    @contextmanager
    def transaction(self) -> Iterator[Cursor]:
        """A transaction that commits only while this worker owns the task. Stopping the task aborts it."""
        connection, backend = self._begin()
        try:
            with self._interruptible(connection), connection.raw.cursor() as cursor:
                cursor.execute(*self._db.statement("guard", self._key))
                yield cursor
                cursor.execute("commit")
                if cursor.statusmessage != "COMMIT":
                    raise RuntimeError("the transaction was rolled back after an earlier error")
        except BaseException:
            self._completed = False
            connection.close()  # rolls back
            if connection.interrupted:
                self._terminate(backend)
            raise
        self._db.release(connection)

    def complete(self, cursor: Cursor, result: object = None) -> None:
        """Completes the task atomically with the other writes of transaction()."""
        cursor.execute(*self._db.statement("complete", {**self._key, "result": encode(result)}))
        self._completed = True

    def _begin(self) -> tuple[Connection, Any]:
        # The timeout releases guard's lock if this host disappears.
        sql = """begin isolation level read committed; set local idle_in_transaction_session_timeout = %s;
            select pg_backend_pid() as pid, now() as started"""
        params: list[object] = [interval(self._db.config.lease)]
        try:
            connection, [backend] = self._db.acquire(sql, params, self._db.timeout)
        except psycopg2.Error as error:  # a stale pooled connection should not cost an attempt
            log.warning("task %s: reconnecting: %s", self.id, error)
            self.check()
            connection, [backend] = self._db.acquire(sql, params, self._db.timeout)
        return connection, backend

    @contextmanager
    def _interruptible(self, connection: Connection) -> Iterator[None]:
        with self._lock:
            self.check()
            self._connections.add(connection)
        try:
            yield
        finally:
            with self._lock:
                self._connections.remove(connection)

    def _terminate(self, backend: Any) -> None:
        """A busy backend does not notice a disconnect, and would keep the task locked."""
        sql = "select pg_terminate_backend(pid) from pg_stat_activity where pid = %s and xact_start = %s"

        def terminate() -> None:
            try:
                self._db.query(sql, [backend.pid, backend.started])
            except (psycopg2.Error, OSError) as error:
                log.warning("task %s: abort transaction: %s", self.id, error)

        threading.Thread(target=terminate, daemon=True).start()  # an outage must not make the handler look stuck

    def stop(self, reason: Stopped) -> None:
        """Called by the worker. The first reason wins."""
        with self._lock:
            if self.reason is None:
                self.reason, self.stopped_at = reason, monotonic()
                self._stopped.set()
                for connection in self._connections:
                    connection.interrupt()

    def run(self, handler: Handler) -> None:
        """Called by the worker. Runs the handler and records the outcome."""
        outcome: Outcome
        try:
            self.check()
            outcome = "complete", {"result": encode(handler(self))}
        except Snooze as snooze:
            outcome = "snooze", {"delay": snooze.delay}
        except BaseException as error:  # including sys.exit() in a handler
            if isinstance(self.reason, Shutdown | LeaseLost):
                return  # close_lease or reap_lost takes the task back
            outcome = failure(self.reason or error)
            log.warning("task %s (%s) failed: %s", self.id, self.name, outcome[1]["error"])
        finally:
            self.returned = True
        if not self._completed:
            self._record(*outcome)

    def _record(self, function: str, args: dict[str, object]) -> None:
        """Retrying is safe: lease_number makes a repeated write a no-op."""
        while True:
            try:
                [row] = self._db.call(function, self._key | args, "result as r" if function == "fail" else "r")
                if row.r != "OK":
                    log.warning("task %s: the attempt had already ended", self.id)
                return
            except (psycopg2.Error, OSError, UnicodeError) as error:
                log.warning("task %s: %s: %s", self.id, function, error)
                if isinstance(error, UnicodeError) or str(getattr(error, "pgcode", "")).startswith(("22", "54")):
                    function, args = failure(error)  # the value was rejected, such as an oversized result
            if not self.lease.held():
                return
            sleep(0.5)


def encode(result: object) -> str | None:
    return None if result is None else json.dumps(result, allow_nan=False)


def failure(error: BaseException) -> Outcome:
    details = traceback.TracebackException.from_exception(error)  # tolerates a broken __str__
    return "fail", {
        "error": storable(str(details) or type(error).__name__),
        "error_type": type(error).__name__,
        "error_trace": storable("".join(details.format())),
        "discard": isinstance(error, Discard),
    }


def storable(text: str) -> str:
    """PostgreSQL text cannot hold NUL or lone surrogates."""
    return text[:65536].replace("\0", "\\0").encode(errors="backslashreplace").decode()
