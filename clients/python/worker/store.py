"""The database calls and transactions of one attempt."""

import logging
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from queue import SimpleQueue
from typing import Any, Protocol, TypeVar

from . import branch
from .cleanup import uncommitted_writes
from .completion import complete_in, session_of
from .connection import PLAIN_RESET, RESET, Connection, is_idle
from .database import READ_COMMITTED, Database
from .drivers import IDLE, Cursor
from .errors import Stopped, Timeout, is_transient, translate
from .lazy import lazy
from .lease import Lease
from .lent_transaction import HOLD, LentTransaction, lent_transaction
from .patches.loans import Loan, check_free, has_ended, lend
from .session import Operation
from .times import interval
from .writer import Pending, Recorded, Writer

log = logging.getLogger("pgqueue")
T = TypeVar("T")
# The timeout releases guard's lock if this host disappears.
SETUP = f"""{HOLD};
    select pg_backend_pid() as pid, to_json(now()) #>> '{{}}' as started,
        has_language_privilege('public', 'plpgsql', 'usage') as allows_blocks,
        set_config('idle_in_transaction_session_timeout', %s, true)"""
# Some poolers themselves answer a message that starts with BEGIN. Here BEGIN continues the message's transaction.
BEGIN = f"{READ_COMMITTED}begin; {SETUP}"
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

    def __init__(self, db: Database, writer: Writer, lease: Lease, row: Any) -> None:
        self._db, self._writer, self._lease, self._id = db, writer, lease, row.id
        self._run = row.id, row.lease_number
        self._key: dict[str, object] = {"task_id": row.id, "lease_number": row.lease_number}
        self._reason: Stopped | None = None
        self._lock = threading.Lock()
        self._connections: dict[Connection, branch.Branch] = {}  # open transactions
        self._reserved: dict[Connection, Loan] | None = {}  # the handler still refers to them. None after close()

    @lazy
    def _stopped(self) -> threading.Event:
        return threading.Event()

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
                connection.commit(closing, RESET if backend.allows_blocks else PLAIN_RESET)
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
            return self._persist(lambda: self._db.query(sql, params), saving=function == "save_step")[0]
        except self._db.driver.errors as error:
            raise translate(error)  # noqa: B904 (translate sets the cause)

    def _persist(self, call: Callable[[], T], saving: bool = False) -> T:
        """Outlasts an outage for as long as the lease is held, or until the task is stopped.

        It makes one call even after a stop. The save of a step also outlasts a timeout, or the next attempt would
        repeat the step.
        """
        subject, until = f"task {self._id}", self._lease.held_until
        try:
            return self._db.persist(subject, call, until, self._stopped)
        except self._db.driver.errors as error:
            if not (saving and is_transient(error) and isinstance(self._reason, Timeout)):
                raise
        return self._db.persist(subject, call, until)

    def _begin(self) -> tuple[Connection, Loan, Any]:
        def begin() -> tuple[Connection, Loan, Any]:
            with self._lock:
                reserved, loan = self._reserved.popitem() if self._reserved else (None, None)
            params: list[object] = [interval(self._db.config.lease)]
            with self._db.pool.taking(reserved) as connection:
                [backend] = connection.query(BEGIN, params, self._db.timeout)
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
        answer: SimpleQueue[Recorded | None] = SimpleQueue()
        self.submit(result, uncommitted_writes() if error is None else error, answer.put)
        return answer.get()

    def submit(self, result: str | None, error: BaseException | None, done: Callable[[Recorded | None], None]) -> None:
        """Does not wait. done gets what record would return."""
        self._writer.add(Pending(self._run, result, error, done))
