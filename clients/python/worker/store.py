"""The database calls and transactions of one attempt."""

import logging
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from time import sleep
from typing import Any, Protocol, TypeVar

from . import branch
from .backoff import jittered
from .child import Status
from .cleanup import uncommitted_writes
from .completion import complete_in, session_of
from .connection import RESET, Connection, is_idle
from .database import Database
from .drivers import IDLE, Cursor
from .errors import Stopped, is_bad_value, translate
from .lease import Lease
from .lent_transaction import HOLD, LentTransaction, lent_transaction
from .outcome import UnstorableResult, outcome
from .patches.loans import Loan, check_free, has_ended, lend
from .session import Operation
from .times import interval

log = logging.getLogger("pgqueue")
T = TypeVar("T")
Recorded = tuple[Status, BaseException | None]  # the task's new status, and the error that was stored
# The timeout releases guard's lock if this host disappears.
SETUP = f"""set transaction isolation level read committed; {HOLD};
    select pg_backend_pid() as pid, to_json(now()) #>> '{{}}' as started,
        set_config('idle_in_transaction_session_timeout', %s, true)"""
OTHER_TRANSACTION = "inside a transaction of the task, complete needs that one"  # another would wait for its lock


class Store(Protocol):
    """What a task needs of the database. pgqueue.testing has one in memory."""

    def call(self, function: str, args: dict[str, object], columns: str = "r") -> Any:
        """Makes an idempotent call for the task, in the current branch's transaction if it has one."""

    def complete(self, db: object, result: str | None) -> Operation[bool]:
        """Completes the task in db's transaction, and returns whether that is the application's own."""

    def transaction(self) -> AbstractContextManager[Cursor]: ...

    def connection(self) -> Connection | None:
        """Returns the connection of the current branch's transaction."""

    def in_transaction(self) -> bool: ...

    def record(self, result: str | None, error: BaseException | None) -> Recorded | None:
        """Stores the attempt's outcome. Returns None unless the database has confirmed it."""

    def stop(self, reason: Stopped) -> None:
        """Aborts the open transactions, and refuses new ones."""


class DatabaseStore:
    """Uses the worker's own connections, so no call waits for a pool of the application."""

    def __init__(self, db: Database, lease: Lease, row: Any) -> None:
        self._db, self._lease, self._id = db, lease, row.id
        self._key: dict[str, object] = {"task_id": row.id, "lease_number": row.lease_number}
        self._reason: Stopped | None = None
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._connections: dict[Connection, branch.Branch] = {}  # open transactions
        self._reserved: dict[Connection, Loan] | None = {}  # the handler still refers to them. None after close()

    def stop(self, reason: Stopped) -> None:
        with self._lock:
            self._reason = reason
            self._stopped.set()
            for connection in self._connections:
                connection.interrupt()

    def _check(self) -> None:
        if self._reason:
            raise self._reason

    @contextmanager
    def transaction(self) -> Iterator[Cursor]:
        connection, loan, backend = self._begin()
        lent, guard = connection, LentTransaction()
        try:
            try:
                with (
                    self._db.pool.borrow(loan.session) as lent,
                    self._interruptible(lent),
                    guard.guarding(lent.raw),
                    lent.raw.cursor() as cursor,
                ):
                    yield cursor
            except BaseException:
                has_ended(loan)
                raise
            ended = loan.end(self._db.timeout)
            # A new branch, so that no call joins the commit.
            with branch.nested(), self._interruptible(connection), guard.closing() as closing:
                connection.commit(closing)
        except BaseException:
            connection.close()  # rolls back
            if connection.interrupted or lent.interrupted:
                self._terminate(backend)
            raise
        if lent.interrupted or not is_idle(connection.raw):
            connection.close()
        elif ended:
            self._db.pool.release(connection)
        else:
            self._reserve(connection, loan)

    def _reserve(self, connection: Connection, loan: Loan) -> None:
        """What refers to the connection may be just a local variable, which ends with the handler."""
        with self._lock:
            if self._reserved is not None:
                self._reserved[connection] = loan
                return
        connection.close()

    def close(self) -> None:
        """Gives up the connections that were reserved for the handler, which may have used them again."""
        with self._lock:
            reserved, self._reserved = self._reserved or {}, None
        for connection, loan in reserved.items():
            try:
                if has_ended(loan) and is_idle(connection.raw):
                    connection.query(RESET + self._db.driver.session_setup, [], self._db.timeout)
                    self._db.pool.release(connection)
                    continue
            except self._db.driver.errors as error:
                log.info("replacing a database connection: %s", error)
            connection.close()

    def connection(self) -> Connection | None:
        here = branch.current()
        with self._lock:
            return next((c for c, owner in reversed(self._connections.items()) if branch.contains(owner, here)), None)

    def in_transaction(self) -> bool:
        connection = self.connection()
        return connection is not None and connection.raw.info.transaction_status != IDLE

    def complete(self, db: object, result: str | None) -> Operation[bool]:
        if lent := lent_transaction(session := session_of(db)):
            lent.complete(session, *self._db.statement("complete", self._key | {"result": result}))
            return False
        if self.connection():
            raise TypeError(OTHER_TRANSACTION)
        yield from complete_in(db, self._key | {"namespace": self._db.config.namespace}, result, self._db.config.lease)
        return True

    def call(self, function: str, args: dict[str, object], columns: str = "r") -> Any:
        key = {"task_id": self._id} if function in ("list_children", "get_result") else self._key
        sql, params = self._db.statement(function, {**key, **args}, columns)
        # A transaction would keep the resource keys of a report locked, and its rollback would lose the report.
        connection = None if function == "report_usage" else self.connection()
        try:
            if connection:
                check_free(connection.raw, self._db.timeout)
                return connection.query(sql, params, self._db.timeout)[0]
            return self._persist(lambda: self._db.query(sql, params))[0]
        except self._db.driver.errors as error:
            raise translate(error)  # noqa: B904 (translate sets the cause)

    def _persist(self, call: Callable[[], T]) -> T:
        """Outlasts a short outage. It makes one call even after a stop, so a step that has run is still saved."""
        return self._db.persist(f"task {self._id}", call, self._db.config.lease, self._stopped)

    def _begin(self) -> tuple[Connection, Loan, Any]:
        def begin() -> tuple[Connection, Loan, Any]:
            with self._lock:
                reserved, loan = self._reserved.popitem() if self._reserved else (None, None)
            params: list[object] = [interval(self._db.config.lease)]
            with self._db.pool.taking(reserved) as connection:
                [backend] = connection.query("begin; " + SETUP, params, self._db.timeout)
            return connection, loan or lend(connection.raw), backend

        return self._persist(begin)

    @contextmanager
    def _interruptible(self, connection: Connection) -> Iterator[None]:
        with self._lock:
            self._check()
            self._connections[connection] = branch.current()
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
            except self._db.driver.errors as error:
                log.warning("task %s: abort transaction: %s", self._id, error)

        threading.Thread(target=terminate, daemon=True).start()  # an outage must not make the handler look stuck

    def record(self, result: str | None, error: BaseException | None) -> Recorded | None:
        """Retrying is safe: lease_number makes a repeated write a no-op."""
        errors: tuple[type[Exception], ...] = (*self._db.driver.errors, UnicodeError)
        if error is None:
            error = uncommitted_writes()
        while True:
            function, args = outcome(result, error)
            try:
                [row] = self._db.call(function, self._key | args, "result as r, status" if function == "fail" else "r")
                if row.r == "OK":
                    return row.status if function == "fail" else "SUCCESSFUL" if error is None else "READY", error
                log.warning("task %s: the attempt had already ended", self._id)
                return None
            except errors as rejection:
                log.warning("task %s: %s: %s", self._id, function, rejection)
                if is_bad_value(rejection):  # such as an oversized result
                    error = UnstorableResult("the handler", rejection) if error is None else rejection
            if not self._lease.held():
                return None
            sleep(jittered(0.5))
