"""Tests the waits for results that share a pool."""

import asyncio
import gc
import os
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from typing import Any
from unittest.mock import patch

import asyncpg
import psycopg_pool
import sqlalchemy
import sqlalchemy.ext.asyncio

import worker as pgqueue
from fixtures import PATIENCE, URL, Queue
from worker import results, shared_polls


def sharing() -> list[int]:
    """The number of waits in each shared group."""
    return sorted(len(group._waits) for group in list(shared_polls.groups.values()) if group._waits)


class Waits(Queue):
    def setUp(self) -> None:
        super().setUp()
        self.threads = self.enterContext(ThreadPoolExecutor(20))
        self.pool = self.enterContext(psycopg_pool.ConnectionPool(URL, min_size=2, open=True))
        self.polls: list[list[str]] = []
        self.on_poll: Callable[[list[str]], object] = len
        settled = results.settled

        def noted(group: shared_polls.Group, task_ids: list[str]) -> object:
            self.polls.append(task_ids)
            self.on_poll(task_ids)
            return settled(group, task_ids)

        self.enterContext(patch.object(results, "settled", noted))

    def tearDown(self) -> None:
        self.assertEqual(sharing(), [])

    def wait(self, task_id: str, db: object = None, timeout: float = PATIENCE) -> Any:
        return pgqueue.await_result(db or self.pool, task_id, timeout=timeout, namespace=self.namespace)

    async def wait_async(self, pool: object, task_id: str, timeout: float = PATIENCE) -> Any:
        return await pgqueue.await_result_async(pool, task_id, timeout=timeout, namespace=self.namespace)

    def tasks(self, count: int) -> list[str]:
        return [self.enqueue("echo", [number]) for number in range(count)]

    def finish(self) -> None:
        config = pgqueue.Config(URL, ["default"], self.namespace, exit_when_empty=True)
        pgqueue.Worker(config, {"echo": lambda task: task.payload}).run()

    def engine(self) -> sqlalchemy.Engine:
        engine = sqlalchemy.create_engine("postgresql+psycopg://", creator=lambda: pgqueue.connect(URL, "psycopg"))
        self.addCleanup(engine.dispose)
        return engine

    def test_threads_share_a_poll(self) -> None:
        for db in self.pool, self.engine():
            ids = self.tasks(10)
            waits = [self.threads.submit(self.wait, task_id, db) for task_id in [*ids, ids[0]]]
            self.eventually(lambda ids=ids: set(ids) in map(set, list(self.polls)))
            self.assertRaises(pgqueue.ResultTimeout, self.wait, ids[1], db, 0.05)
            self.finish()
            self.assertEqual([wait.result() for wait in waits], [[number] for number in [*range(10), 0]])
            self.assertIsNot(waits[0].result(), waits[-1].result())
        gc.collect()
        self.assertEqual(len(shared_polls.groups), 0)

    def test_a_cancelled_leader_passes_the_lead_on(self) -> None:
        async def run() -> list[object]:
            def cancel_leader(task_ids: list[str]) -> None:
                if len(task_ids) >= 3 and (leader := asyncio.current_task()):
                    leader.cancel()  # during its query

            self.on_poll = cancel_leader
            async with asyncpg.create_pool(URL, min_size=2) as pool:
                waits = asyncio.gather(*(self.wait_async(pool, task_id) for task_id in ids), return_exceptions=True)
                await asyncio.to_thread(self.eventually, lambda: sharing() == [2] and max(map(len, self.polls)) >= 3)
                await asyncio.to_thread(self.finish)
                return list(await waits)

        ids = self.tasks(5)
        with patch.object(shared_polls, "STALL", 2 * PATIENCE):
            outcomes = asyncio.run(run())
        self.assertEqual(sum(isinstance(outcome, asyncio.CancelledError) for outcome in outcomes), 3)
        self.assertEqual(sum(outcome == [number] for number, outcome in enumerate(outcomes)), 2)

    def test_a_hung_poll_holds_up_no_other_wait(self) -> None:
        def hang(task_ids: list[str]) -> None:
            if len(task_ids) == 2 and first.acquire(blocking=False):
                resumed.wait(PATIENCE)

        first, resumed, self.on_poll = threading.Lock(), threading.Event(), hang
        self.enterContext(patch.object(shared_polls, "STALL", 0.1))
        waits = [self.threads.submit(self.wait, task_id) for task_id in self.tasks(2)]
        self.eventually(first.locked)
        self.finish()
        self.eventually(lambda: sum(wait.done() for wait in waits) == 1)
        resumed.set()
        self.assertEqual([wait.result() for wait in waits], [[0], [1]])

    def test_an_error_ends_only_the_wait_that_causes_it(self) -> None:
        def fail(task_ids: list[str]) -> None:
            if bad in task_ids and max(map(len, self.polls)) == 3:
                raise RecursionError

        bad, *_ = ids = self.tasks(3)
        self.on_poll = fail
        failed, *others = [self.threads.submit(self.wait, task_id) for task_id in ids]
        self.assertRaises(RecursionError, failed.result)
        self.finish()
        self.assertEqual([wait.result() for wait in others], [[1], [2]])

    def test_a_closed_pool_ends_each_wait(self) -> None:
        async def run() -> list[object]:
            async with asyncpg.create_pool(URL, min_size=2) as pool:
                waits = asyncio.gather(*(self.wait_async(pool, task_id) for task_id in ids), return_exceptions=True)
                await asyncio.to_thread(self.eventually, lambda: sharing() == [3])
            return list(await waits)

        ids = self.tasks(3)
        errors = asyncio.run(run())
        self.assertEqual([type(error) for error in errors], [asyncpg.InterfaceError] * 3)
        self.assertEqual(len(set(errors)), 3)

    def test_other_roles_do_not_share(self) -> None:
        def wait_as(name: str, task_id: str) -> object:
            role.set(name)
            return self.wait(task_id, engine)

        role: ContextVar[str] = ContextVar("role")
        engine, reader, stranger = self.engine(), "reader_" + self.namespace, "stranger_" + self.namespace
        for name in reader, stranger:
            self.db.execute(f"create role {name}")
            self.addCleanup(self.db.execute, f"drop owned by {name}; drop role {name}")
        self.value("select pgqueue.grant_reader(%s)::text", reader)
        sqlalchemy.event.listen(engine, "begin", lambda db: db.connection.execute(f"set local role {role.get()}"))
        ids = self.tasks(3)
        waits = [self.threads.submit(wait_as, *pair) for pair in zip(("none", "none", reader), ids, strict=True)]
        self.eventually(lambda: sharing() == [1, 2])
        self.assertRaisesRegex(Exception, "permission denied", self.threads.submit(wait_as, stranger, ids[0]).result)
        self.finish()
        self.assertEqual([wait.result() for wait in waits], [[0], [1], [2]])

    def test_other_loops_do_not_share(self) -> None:
        engine = sqlalchemy.ext.asyncio.create_async_engine(
            "postgresql+asyncpg://", async_creator=lambda: asyncpg.connect(URL), poolclass=sqlalchemy.NullPool
        )
        waits = []
        for task_id in self.tasks(2):  # in turn, because SQLAlchemy ties its first connect to one loop
            waits.append(self.threads.submit(asyncio.run, self.wait_async(engine, task_id)))
            self.eventually(lambda: sharing() == [1] * len(waits))
        self.finish()
        self.assertEqual([wait.result() for wait in waits], [[0], [1]])

    def test_a_fork_does_not_wait_for_its_parent(self) -> None:
        engine, [task_id] = self.engine(), self.tasks(1)
        self.enterContext(patch.object(shared_polls, "STALL", 2 * PATIENCE))
        parents = self.threads.submit(self.wait, task_id, engine)
        self.eventually(lambda: sharing() == [1])
        with patch.object(os, "getpid", return_value=0):
            childs = self.threads.submit(self.wait, task_id, engine)
            self.eventually(lambda: sharing() == [1, 1])
        self.finish()
        self.assertEqual([parents.result(), childs.result()], [[0], [0]])
