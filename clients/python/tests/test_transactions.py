"""L43: handlers that complete in the application's transaction, and handlers that try to end the task's."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import asyncpg
import psycopg
import psycopg2.extras
import psycopg_pool
import sqlalchemy
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

import worker as pgqueue
from fixtures import URL, Queue, long
from worker.testing import TestTask
from worker.transaction_end import ends_transaction

WRITE = "insert into ledger (n) values (1)"
FAIL_COMMIT = "insert into ledger (n, once) values (2, 1), (2, 1)"
MISUSE = "must not end the transaction"
WAYS = "commit", "raise", "rollback", "failed commit", "ignored failed commit"


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "ledger"
    id: Mapped[int] = mapped_column(primary_key=True)
    n: Mapped[int]


def new_engine(driver: str = "psycopg", **options: Any) -> sqlalchemy.Engine:
    return sqlalchemy.create_engine(f"postgresql+{driver}://", creator=lambda: pgqueue.connect(URL, driver), **options)


def way_of(task: Any) -> str:
    return task.payload if task.attempt == 1 else "commit"


def bill(task: pgqueue.Task) -> None:
    way, engine = way_of(task), new_engine(poolclass=sqlalchemy.NullPool)
    with suppress(sqlalchemy.exc.IntegrityError if "ignored" in way else ()), Session(engine) as session:
        session.add(Entry(n=1))
        session.flush()
        task.complete(session, {"text": "%s :a"})
        if way == "kill":
            os.kill(os.getpid(), signal.SIGKILL)
        if way == "raise":
            raise ValueError("declined")
        if "failed" in way:
            session.execute(sqlalchemy.text(FAIL_COMMIT))
        if way != "rollback":
            session.commit()


class Ledger(Queue):
    def setUp(self) -> None:
        super().setUp()
        self.settings["poll"] = 0.05
        self.db.execute("create table ledger (id serial, n int, once int unique deferrable initially deferred)")
        self.addCleanup(self.db.execute, "drop table ledger")

    def take_rows(self) -> list[int]:
        return sorted(n for [n] in self.db.execute("delete from ledger returning n"))

    def check_fails(self, name: str, payload: object, message: str) -> None:
        task_id = self.enqueue(name, payload, max_attempts=1)
        status, error = self.outcome()
        self.assertEqual((status, self.take_rows()), ("FAILED", []))
        self.assertIn(message, str(error))
        self.assertEqual(self.value("select count(*) from pgqueue.list_steps(%s, %s)", task_id, self.namespace), 0)


class ApplicationTransactions(Ledger):
    def check_exactly_once(self, handler: Callable[[Any], object]) -> None:
        with self.working(handler):
            for way in WAYS:
                with self.subTest(way):
                    task_id = self.enqueue(handler.__name__, way, backoff=0.001)
                    expected = ["SUCCESSFUL"] if way == "commit" else ["READY", "SUCCESSFUL"]
                    self.assertEqual([self.outcome()[0] for _ in expected], expected)
                    self.assertEqual((self.result(task_id), self.take_rows()), ({"text": "%s :a"}, [1]))

    def test_sqlalchemy(self) -> None:
        self.check_exactly_once(bill)

    def test_async_sqlalchemy(self) -> None:
        async def bill(task: pgqueue.AsyncTask) -> None:
            way = way_of(task)
            engine = create_async_engine(
                "postgresql+asyncpg://", async_creator=lambda: asyncpg.connect(URL), poolclass=sqlalchemy.NullPool
            )
            with suppress(sqlalchemy.exc.IntegrityError if "ignored" in way else ()):
                async with AsyncSession(engine) as session:
                    session.add(Entry(n=1))
                    await task.complete(session, {"text": "%s :a"})
                    if way == "raise":
                        raise ValueError("declined")
                    if "failed" in way:
                        await session.execute(sqlalchemy.text(FAIL_COMMIT))
                    if way != "rollback":
                        await session.commit()

        self.check_exactly_once(bill)

    @long
    def test_a_killed_worker(self) -> None:
        task_id, self.settings["lease"] = self.enqueue("bill", "kill", backoff=0.001), 3
        program = f"""import test_transactions as t, worker as w
w.Worker(w.Config(t.URL, ["default"], "{self.namespace}", lease=3), {{"bill": t.bill}}).main()"""
        env = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
        self.assertEqual(subprocess.run([sys.executable, "-c", program], env=env).returncode, -signal.SIGKILL)
        with self.working(bill):
            self.result(task_id)
        self.assertEqual((self.state(task_id), self.take_rows()), ("SUCCESSFUL 2", [1]))

    @long
    def test_a_transaction_that_stays_open(self) -> None:
        def leave(task: pgqueue.Task) -> None:
            db.execute(WRITE)
            task.complete(db)

        db, self.settings["lease"] = self.enterContext(closing(psycopg.connect(URL))), 3
        with self.working(leave):
            self.check_fails("leave", None, "has not committed")

    def test_a_hook_commits(self) -> None:
        @contextmanager
        def transaction(_: pgqueue.Task) -> Iterator[None]:
            with db.transaction():
                yield

        def complete(task: pgqueue.Task) -> None:
            task.complete(db.cursor())

        db = self.enterContext(psycopg.connect(URL, autocommit=True))
        self.value("select pgqueue.set_retention(retention => '0', namespace => %s)", self.namespace)
        with self.working(complete, hooks=[transaction]):
            self.enqueue("complete")
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))

    def test_a_db_without_a_transaction_is_refused(self) -> None:
        def complete(task: pgqueue.Task) -> None:
            task.complete(dbs[task.payload])

        async def with_asyncpg(task: pgqueue.AsyncTask) -> None:
            async with asyncpg.create_pool(URL, min_size=1) as pool, pool.acquire() as db:
                await task.complete(pool if task.payload else db)

        def nested(task: pgqueue.Task) -> None:
            with task.transaction(), psycopg.connect(URL) as db:
                task.complete(db)

        idle = self.enterContext(closing(pgqueue.connect(URL, "psycopg2")))
        idle.autocommit, engine = True, new_engine(isolation_level="AUTOCOMMIT", poolclass=sqlalchemy.NullPool)
        pool = psycopg_pool.ConnectionPool(URL, open=False)
        dbs = [idle, idle.cursor(), self.db.cursor(), pool, engine, self.enterContext(Session(engine))]
        with self.working(complete, with_asyncpg, nested):
            for index in range(len(dbs)):
                self.check_fails("complete", index, "needs an open transaction")
            for is_pool in False, True:
                self.check_fails("with_asyncpg", is_pool, "needs an open transaction")
            self.check_fails("nested", None, "needs that one")
        self.assertEqual(self.value("select query from pg_stat_activity where pid = %s", idle.info.backend_pid), "")
        for index in range(len(dbs) - 1):
            self.assertIn("needs an open transaction", str(TestTask(complete, index).run().error))

    def test_a_test_task_takes_an_error_for_a_rollback(self) -> None:
        def complete(task: pgqueue.Task) -> None:
            task.complete(MagicMock(), task.attempt)
            if task.attempt == 1:
                raise ValueError("declined")

        task = TestTask(complete)
        runs = task.run(), task.run()
        self.assertEqual([(run.status, run.result) for run in runs], [("READY", None), ("SUCCESSFUL", 2)])


def with_block(cursor: Any) -> None:
    with cursor.connection:
        cursor.execute(WRITE)


def other_cursor(cursor: Any) -> Any:
    if isinstance(cursor, psycopg.Cursor):
        return psycopg.ClientCursor(cursor.connection)  # only the server can refuse its statements
    return cursor.connection.cursor(cursor_factory=psycopg2.extras.RealDictCursor)


ENDINGS: dict[str, Callable[[Any], object]] = {
    "commit()": lambda cursor: cursor.connection.commit(),
    "rollback()": lambda cursor: cursor.connection.rollback(),
    "COMMIT": lambda cursor: cursor.execute("commit"),
    "one message": lambda cursor: cursor.execute(f"rollback; {WRITE}".encode()),
    "with": with_block,
    "another cursor's COMMIT": lambda cursor: other_cursor(cursor).execute("commit"),
    "another cursor's ROLLBACK": lambda cursor: other_cursor(cursor).execute("rollback"),
}


def careless(cursor: Any, ending: str) -> None:
    cursor.execute(WRITE)
    with suppress(Exception):
        ENDINGS[ending](cursor)
    cursor.execute(WRITE)


def step(task: pgqueue.Task) -> None:
    with suppress(Exception):
        task.steps.transaction("step", lambda cursor: careless(cursor, task.payload))


async def completion(task: pgqueue.AsyncTask) -> None:
    with suppress(Exception):
        async with task.transaction() as cursor:
            await task.complete(cursor)
            await cursor.run_sync(careless, task.payload)


class TaskTransactions(Ledger):
    def test_a_handler_cannot_end_the_transaction(self) -> None:
        for self.driver in "psycopg", "psycopg2":
            with self.working(step, completion):
                for ending in ENDINGS:
                    with self.subTest(ending, driver=self.driver):
                        self.check_fails("step", ending, MISUSE)
                        self.check_fails("completion", ending, MISUSE)

    def test_a_test_task_refuses_the_same(self) -> None:
        for handler in step, completion:
            for ending in list(ENDINGS)[:4]:
                self.assertIn(MISUSE, str(TestTask(handler, ending, cursor=MagicMock()).run().error))
            self.assertIn(MISUSE, str(TestTask(handler, "COMMIT").run().error))

    def test_savepoints(self) -> None:
        def nested(task: pgqueue.Task) -> None:
            with task.transaction() as cursor:
                cursor.execute(WRITE)
                with cursor.connection.transaction(force_rollback=task.payload):
                    task.complete(cursor.connection)
                with cursor.connection.transaction(force_rollback=True):
                    cursor.execute(WRITE)

        with self.working(nested):
            self.check_fails("nested", True, "rolled back the completion")
            self.result(self.enqueue("nested", False))
        self.assertEqual(self.take_rows(), [1])

    def test_statements_are_recognized_as_in_the_other_clients(self) -> None:
        path = Path(__file__).parents[3] / "integration/testdata/transaction_end_vectors.json"
        vectors = json.loads(path.read_text(encoding="utf-8"))
        self.assertEqual(list(filter(ends_transaction, vectors["ending"] + vectors["harmless"])), vectors["ending"])
