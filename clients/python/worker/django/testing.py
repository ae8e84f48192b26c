"""Lists and runs tasks on a test's own connection, which is the only one that sees a TestCase's transaction."""

from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

from asgiref.sync import async_to_sync
from django.db import DatabaseError, connections, transaction

from ..completion import NO_TRANSACTION, complete_in, session_of
from ..errors import QueueError, Stopped, is_bad_value, translate
from ..lease import COLUMNS
from ..lent_transaction import HOLD, LentTransaction, lent_transaction
from ..loop import Loop
from ..outcome import UnstorableResult, outcome
from ..patches.django_commit import check_intact, is_broken
from ..session import Operation, fetch
from ..store import OTHER_TRANSACTION
from ..task import Task
from ..writer import Recorded
from .backend import PgqueueBackend, get_backend
from .compat import TaskResult
from .results import read_attempts
from .runner import Runner
from .transactions import check_outermost, run_callbacks, take_callbacks

__all__ = ["pending_tasks", "run_tasks"]

WORKER = "test"
PENDING = """select jsonb_agg(id order by created_at, id)::text as result from pgqueue.task_view
    where namespace = %s and status in ('READY', 'RUNNING')"""
RUN_NOW = """select count(*)::text as result from pgqueue.run_now(
    array(select id from pgqueue.task_view where status = 'READY'), namespace => %s::text)"""


def pending_tasks(backend: str | None = None) -> list[TaskResult]:
    """Returns the unfinished tasks, oldest first."""
    found = get_backend(backend)
    return [found.get_result(task_id) for task_id in fetch(found.connection, PENDING, [found.config.namespace]) or []]


def run_tasks(backend: str | None = None, *, deferred: bool = False) -> list[TaskResult]:
    """Runs tasks one at a time until none is due, and returns their results in the order in which they first ran.

    As in a worker, an exception is stored in the result's errors, and a retry is due only after its backoff.
    deferred first makes the tasks due that are waiting for their run_after or a retry.
    """
    found = get_backend(backend)
    if deferred:
        fetch(found.connection, RUN_NOW, [found.config.namespace])
    calls, runner, ids = Calls(found), InlineRunner(found), []
    lease = {
        "lease_id": calls.call("open_lease", {"worker": WORKER, "length": "1 hour", "queues": found.queue_order}).r
    }
    found.connection.inc_thread_sharing()  # the steps of a coroutine are saved from other threads
    try:
        while (row := calls.call("poll", lease | {"max_tasks": 1}, COLUMNS)).id or calls.call("drain_step", lease).r:
            if row.id:
                ids.append(row.id)
                store = InlineStore(found, task_id=row.id, lease_number=row.lease_number)
                run = Task(row, found.config.namespace, WORKER, store, Loop(), found.config.strict_keys)
                if recorded := run.run(runner.handle, runner.hooks):
                    runner.on_outcome(run, *recorded)
    finally:
        found.connection.dec_thread_sharing()
    calls.call("close_lease", lease)
    return [found.get_result(task_id) for task_id in dict.fromkeys(ids)]


class InlineRunner(Runner):
    def _call(self, run: Task, result: TaskResult) -> object:
        """A worker's task runs in autocommit mode, so its writes stay unless a database error has broken the test's."""
        if not self._backend.connection.in_atomic_block:
            return super()._call(run, result)
        starts = {db: len(db.run_on_commit) for db in connections.all(initialized_only=True)}
        try:
            with self._savepoint():
                return super()._call(run, result)
        finally:
            with self._savepoint():
                while callbacks := [c for db, start in starts.items() for c in take_callbacks(db, start)]:
                    run_callbacks(callbacks)

    @contextmanager
    def _savepoint(self) -> Iterator[None]:
        database, connection = self._backend.config.database, self._backend.connection
        savepoint, start = connection.savepoint(), len(connection.run_on_commit)
        try:
            yield
        finally:
            if is_broken(connection):
                take_callbacks(connection, start)
                transaction.set_rollback(False, database)
                transaction.savepoint_rollback(savepoint, database)
            transaction.savepoint_commit(savepoint, database)

    def _attempts(self, run: Task) -> list[dict[str, Any]]:
        return read_attempts(self._backend.connection, run.namespace, run.id)

    def _await(self, run: Task, coroutine: Any) -> object:
        return async_to_sync(run._bridge.supervise)(coroutine)


class Calls:
    """Calls pgqueue's functions on this thread's connection. key has the arguments that all calls share."""

    def __init__(self, backend: PgqueueBackend, **key: object) -> None:
        self._db, self._key = backend.connection, {**key, "namespace": backend.config.namespace}

    def call(self, function: str, args: dict[str, object], columns: str = "r") -> Any:
        try:
            with self._atomic() as cursor:
                cursor.execute(self._db.ops.compose_sql(*self._statement(function, args, columns)))
                names = [column.name for column in cursor.description]
                return SimpleNamespace(**dict(zip(names, cursor.fetchone(), strict=True)))
        except DatabaseError as error:
            raise translate(error)  # noqa: B904 (translate sets the cause)

    def _statement(self, function: str, args: dict[str, object], columns: str = "r") -> tuple[str, list[object]]:
        args = self._key | args
        if function in ("list_children", "get_result"):
            del args["lease_number"]
        sql = f"select {columns} from pgqueue.{function}({', '.join(f'{name} => %s' for name in args)}) r"
        return sql, list(args.values())

    @contextmanager
    def _atomic(self) -> Iterator[Any]:
        """atomic() looks the connection up by thread, and a coroutine enters and leaves it in two new threads."""
        connections[self._db.alias] = self._db
        with transaction.atomic(self._db.alias), self._db.cursor() as cursor:
            try:
                yield cursor
            finally:
                connections[self._db.alias] = self._db


class InlineStore(Calls):
    """A Store whose transactions are savepoints of the test's."""

    _depth = 0

    @contextmanager
    def transaction(self) -> Iterator[Any]:
        check_outermost(self._db)
        start, lent = len(self._db.run_on_commit), LentTransaction()
        self._depth += 1
        try:
            with self._atomic() as own:
                own.execute(HOLD)
                with lent.guarding(self._db.connection), self._db.cursor() as cursor:
                    yield cursor.cursor
                check_intact(self._db)
                with lent.closing() as closing:
                    own.execute(closing)
                callbacks = take_callbacks(self._db, start)
        finally:
            self._depth -= 1
        run_callbacks(callbacks, robust=True)

    def complete(self, db: object, result: str | None) -> Operation[bool]:
        if lent := lent_transaction(session := session_of(db)):
            lent.complete(session, *self._statement("complete", {"result": result}))
            return False
        if self.in_transaction():
            raise TypeError(OTHER_TRANSACTION)
        if session is session_of(self._db) and self._db.atomic_blocks and self._db.atomic_blocks[-1]._from_testcase:
            raise TypeError(NO_TRANSACTION)  # a worker would be in autocommit mode
        yield from complete_in(db, self._key, result, 0)
        return True

    def in_transaction(self) -> bool:
        return self._depth > 0

    def connection(self) -> None:
        """There is none that may be interrupted."""

    def stop(self, reason: Stopped) -> None:
        """Nothing runs beside the task, so there is nothing to abort."""

    def record(self, result: str | None, error: BaseException | None) -> Recorded:
        if isinstance(error, KeyboardInterrupt):
            raise error
        function, args = outcome(result, error)
        try:
            row = self.call(function, args, "status" if function == "fail" else "r")
        except QueueError as rejection:
            if error is not None or not is_bad_value(rejection):
                raise
            return self.record(None, UnstorableResult("the task", rejection))
        return row.status if function == "fail" else "SUCCESSFUL" if error is None else "READY", error
