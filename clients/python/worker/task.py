"""One attempt of a task: the handler's API, and recording the outcome."""

import inspect
import json
import logging
import math
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from functools import cached_property
from time import monotonic, sleep
from typing import Any

import psycopg2
from psycopg2.extensions import cursor as Cursor

from .arguments import as_json
from .database import Connection, Database
from .error_copy import message_of, storable
from .errors import (
    Cancelled,
    Discard,
    LeaseLost,
    RetryAfter,
    Shutdown,
    Snooze,
    Stopped,
    Timeout,
    is_bad_value,
    is_transient,
    translate,
)
from .lease import Lease
from .steps import Steps
from .times import from_epoch, interval

# Applications import the exceptions from this module too.
__all__ = ["Cancelled", "Discard", "Handler", "LeaseLost", "Shutdown", "Snooze", "Stopped", "Task", "Timeout"]

log = logging.getLogger("pgqueue")
Handler = Callable[["Task"], object]
Outcome = tuple[str, dict[str, object]]  # a SQL function and its arguments


class Task:
    """Threads cannot be killed, so a long handler must call check() or sleep() regularly."""

    def __init__(self, db: Database, lease: Lease, row: Any) -> None:
        self.id: str = row.id
        self.name: str = row.name
        self.queue: str = row.queue
        self.resource_keys: list[str] = row.resource_keys or []
        self.priority: int = row.priority
        self.attempt: int = row.attempt
        self.max_attempts: int = row.max_attempts
        self.timeout: float | None = row.timeout  # in seconds
        self.lease_number: int = row.lease_number
        self.namespace = db.config.namespace
        self.fence: int | None = row.fence
        self.steps = Steps(self)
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
        self._connections: dict[Connection, int] = {}  # open transactions, and the ID of each one's thread
        self._calls, self._call_ended = 0, -math.inf

    @cached_property
    def payload(self) -> Any:
        return json.loads(self._row.payload or "null")

    @cached_property
    def metadata(self) -> Any:
        return json.loads(self._row.metadata or "null")

    @property
    def run_after(self) -> datetime:
        return from_epoch(self._row.run_after)

    @property
    def scheduled_at(self) -> datetime | None:
        """The task's logical time, or None if it was enqueued to start immediately."""
        return None if self._row.scheduled_at is None else from_epoch(self._row.scheduled_at)

    @property
    def created_at(self) -> datetime:
        return from_epoch(self._row.created_at)

    @property
    def claimed_at(self) -> datetime:
        return from_epoch(self._row.claimed_at)

    def check(self) -> None:
        """Raises Stopped if the handler must stop."""
        if self.reason:
            raise self.reason

    def sleep(self, seconds: float) -> None:
        """Pauses the thread, which keeps its slot. steps.sleep() suspends the task instead."""
        self._stopped.wait(seconds)
        self.check()

    def get_progress(self) -> Any:
        """Reads the last value that any attempt passed to set_progress(), or None."""
        self.check()
        return json.loads(self._call("get_checkpoint", {}, "progress::text").progress or "null")

    def set_progress(self, value: object) -> None:
        """Stores any JSON value. Inside a transaction of this task, it commits with that transaction."""
        self.check()
        self.steps._check()
        if self._call("set_progress", {"progress": as_json("progress", value)}).r != "OK":
            raise LeaseLost("the attempt has already ended")

    @contextmanager
    def transaction(self) -> Iterator[Cursor]:
        """A transaction that commits only while this worker owns the task. Stopping the task aborts it."""
        self.steps._check()
        with self._transaction() as cursor:
            cursor.execute(*self._db.statement("guard", self._key))
            yield cursor
            self.steps._check_halted()

    @contextmanager
    def _transaction(self) -> Iterator[Cursor]:
        connection, backend = self._begin()
        try:
            with self._interruptible(connection), connection.raw.cursor() as cursor:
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
        self.steps._check()
        cursor.execute(*self._db.statement("complete", {**self._key, "result": encode(result)}))
        self._completed = True

    def _connection(self) -> Connection | None:
        """Returns the current thread's open transaction."""
        with self._lock:
            return next(
                (c for c, thread in reversed(self._connections.items()) if thread == threading.get_ident()), None
            )

    def _call(self, function: str, args: dict[str, object], columns: str = "r") -> Any:
        """Makes an idempotent call for this task, in the current thread's transaction if it has one."""
        sql, params = self._db.statement(function, self._key | args, columns)
        connection = self._connection()
        with self._lock:
            self._calls += 1
        try:
            return (connection.query(sql, params, self._db.timeout) if connection else self._persist(sql, params))[0]
        except psycopg2.Error as error:
            raise translate(error)  # noqa: B904 (translate sets the cause)
        finally:
            with self._lock:
                self._calls, self._call_ended = self._calls - 1, monotonic()

    def _persist(self, sql: str, params: list[object]) -> list[Any]:
        """Outlasts a short outage. A stop ends the repeats but not a call, so a step that has run is still saved."""
        give_up_at, pause = monotonic() + self._db.config.lease, 0.05
        while True:
            try:
                return self._db.query(sql, params)
            except (psycopg2.Error, OSError) as error:
                if not is_transient(error) or monotonic() >= give_up_at or self._stopped.wait(pause):
                    raise
                log.warning("task %s: retrying: %s", self.id, error)
                pause = min(2 * pause, 1)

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
            self._connections[connection] = threading.get_ident()
        try:
            yield
        finally:
            with self._lock:
                del self._connections[connection]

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

    def ignores_stop(self, grace: float) -> bool:
        """Called by the worker. Waiting for the queue's own calls does not count, because they have deadlines."""
        with self._lock:
            waiting = self._calls > 0
            return not self.returned and not waiting and monotonic() >= max(self.stopped_at, self._call_ended) + grace

    def run(self, handler: Handler) -> None:
        """Called by the worker. Runs the handler and records the outcome."""
        result, error = None, None
        try:
            self.check()
            result = encode(handler(self))
        except BaseException as raised:  # including sys.exit() in a handler
            error = raised
        self.returned = True
        if not self._completed:
            error = self.steps._finish(error)
        outcome: Outcome
        if error is None:
            outcome = "complete", {"result": result}
        elif isinstance(error, Snooze):
            outcome = "snooze", {"delay": error.delay}
        elif isinstance(self.reason, Shutdown | LeaseLost):
            return  # close_lease or reap_lost takes the task back
        else:
            outcome = failure(self.reason or error)
            log.warning("task %s (%s) failed: %s", self.id, self.name, outcome[1]["error"])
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
                if is_bad_value(error):  # such as an oversized result
                    function, args = failure(error)
            if not self.lease.held():
                return
            sleep(0.5)


def encode(result: object) -> str | None:
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("the handler did not run: async functions are not supported")
    return None if result is None else json.dumps(result, allow_nan=False)


def failure(error: BaseException) -> Outcome:
    try:
        trace = traceback.format_exception(error)
    except Exception:  # it reads attributes of the error, whose __getattr__ may raise anything
        trace = traceback.format_tb(error.__traceback__)
    return "fail", {
        "error": storable(message_of(error) or type(error).__name__),
        "error_type": type(error).__name__,
        "error_trace": storable("".join(trace)),
        "discard": isinstance(error, Discard),
        "retry_after": error.delay if isinstance(error, RetryAfter) else None,
    }
