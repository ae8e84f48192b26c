"""L42: Django's connections in the threads of executors belong to one task."""

import asyncio
import select
import threading
import tracemalloc
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from functools import partial
from itertools import product
from unittest.mock import Mock, patch

from asgiref.sync import sync_to_async
from django.db import DataError, OperationalError, connections, transaction
from psycopg.sql import SQL

import leftovers
import worker as pgqueue
from fixtures import PATIENCE, Queue, configure_django
from worker.loop import in_thread
from worker.statements import MAX_DEFERRED, STRING_OR_COMMENT, Statements

WAITING = "select count(*) from pg_locks where locktype = 'advisory' and objid = %s and not granted"


def fetch(sql="select pg_backend_pid()", alias="default"):
    with connections[alias].cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]


def rows():
    """Like QuerySet.iterator()."""
    with connections["default"].chunked_cursor() as cursor:
        cursor.execute("select generate_series(1, 3)")
        while row := cursor.fetchone():
            yield row[0]


class Threads(Queue):
    def setUp(self):
        super().setUp()
        configure_django()
        self.addCleanup(connections["pooled"].close_pool)
        self.without_garbage_collection()
        self.workers = []

    def run_task(self, name, payload=None):
        """Also waits until the task has released its connections."""
        task_id = self.enqueue(name, payload, max_attempts=1)
        self.eventually(lambda: self.has_ended(task_id) and not any(worker._running() for worker in self.workers))
        return self.result(task_id)

    def has_ended(self, task_id):
        """Unlike result(), it lets handlers use the test's connection meanwhile."""
        return not self.state(task_id).startswith(("READY", "RUNNING"))

    @contextmanager
    def working(self, *handlers, **options):
        with super().working(*handlers, **options) as worker:
            self.workers = [worker]
            yield worker

    def alive(self, pids):
        return self.value("select count(*) from pg_stat_activity where pid = any(%s)", list(pids))

    def test_no_task_gets_the_state_or_the_dead_session_of_another(self):
        def use(alias):
            before = fetch("select coalesce(current_setting('app.left', true), '')", alias)
            fetch("select set_config('app.left', 'behind', false)", alias)
            return before, fetch(alias=alias)

        def plain(task):
            return leftovers.ROUTES[task.payload[0]](partial(use, task.payload[1]))

        async def coroutine(task):
            return await leftovers.ASYNC_ROUTES[task.payload[0]](partial(use, task.payload[1]))

        routes = [("plain", route) for route in leftovers.ROUTES] + [("coroutine", r) for r in leftovers.ASYNC_ROUTES]
        with self.working(plain, coroutine):
            for (name, route), alias in product(routes, ["default", "pooled"]):
                with self.subTest(name=name, route=route, alias=alias):
                    runs = [self.run_task(name, [route, alias]) for _ in range(2)]
                    self.value("select pg_terminate_backend(%s)", pid := runs[-1][1])
                    self.eventually(lambda pid=pid: not self.alive([pid]))
                    runs.append(self.run_task(name, [route, alias]))
                    self.assertEqual([left for left, _ in runs], [""] * 3)

    def test_tasks_reuse_the_sessions_of_shared_threads(self):
        def and_close(alias):
            try:
                return fetch(alias=alias)
            finally:
                connections[alias].close()

        async def fan_out(_):
            calls = [partial(fetch), partial(and_close, "pooled")] * 20
            return list(set(await asyncio.gather(*map(asyncio.to_thread, calls))))

        def orm(_):
            return [asyncio.run(sync_to_async(and_close)("pooled")) for _ in range(3)]

        self.settings["concurrency"] = 1
        with self.working(orm):
            pids = {pid for _ in range(3) for pid in self.run_task("orm")}
        self.assertEqual(len(pids), 1)
        with self.working(fan_out):
            pids |= {pid for _ in range(5) for pid in self.run_task("fan_out")}
        self.assertLessEqual(len(pids), 2 + ThreadPoolExecutor()._max_workers)
        connections["pooled"].close_pool()
        self.eventually(lambda: not self.alive(pids))

    def test_idle_sessions_are_limited_for_all_databases_together_and_then_close(self):
        def handler(task):
            return fetch(alias=task.payload)

        tenants = dict.fromkeys("abc", connections.settings["default"])
        self.enterContext(patch.dict(connections.settings, tenants))
        with patch("worker.kept_sessions.MIN_LIMIT", 1), self.working(handler):
            first, *others = [self.run_task("handler", alias) for alias in tenants]
            self.eventually(lambda: not self.alive([first]))
            with patch("worker.kept_sessions.MAX_IDLE", 0.01):
                self.assertEqual([self.run_task("handler", alias) for alias in "bc"], others)
            self.eventually(lambda: not self.alive(others))

    def test_the_applications_loop_keeps_its_own_connections(self):
        async def handler(_):
            return await asyncio.to_thread(fetch)

        async def main():
            asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
            worker = pgqueue.Worker(self.config(), {"handler": handler})
            self.workers = [worker]
            running, before = asyncio.create_task(worker.run_async()), await asyncio.to_thread(fetch)
            with ThreadPoolExecutor(1) as thread:
                pids = [await asyncio.wrap_future(thread.submit(self.run_task, "handler")) for _ in range(2)]
            worker.stop()
            await running
            self.assertEqual(await asyncio.to_thread(fetch), before)
            await asyncio.to_thread(connections.close_all)
            return {before, *pids}

        self.assertEqual(len(pids := asyncio.run(main())), 2)
        self.eventually(lambda: not self.alive(pids))

    def test_the_lifespan_keeps_its_sessions_and_leaves_the_pool_to_the_tasks(self):
        async def through_all(sql):
            return [await route(partial(fetch, sql, "pooled")) for route in (leftovers.to_thread, leftovers.orm_thread)]

        @asynccontextmanager
        async def lifespan():
            await through_all(f"select pg_advisory_lock_shared({key})")
            yield
            unlocked.extend(await through_all(unlock))

        async def handler(_):
            return await through_all(unlock)

        key, unlocked = self.value("select pg_backend_pid()"), []
        unlock = f"select pg_advisory_unlock_shared({key})"
        with self.working(handler, lifespan=lifespan):
            self.assertEqual(self.run_task("handler"), [False, False])
        self.assertEqual(unlocked, [True, True])

    def test_the_lifespan_replaces_its_dead_sessions_without_a_pool(self):
        @asynccontextmanager
        async def lifespan():
            for route in leftovers.to_thread, leftovers.orm_thread:
                self.value("select pg_terminate_backend(%s, %s)", await route(fetch), PATIENCE * 1000)
                results.append(await route(partial(fetch, "select 1")))
            yield

        results = []
        with self.working(print, lifespan=lifespan):
            self.eventually(lambda: results)
        self.assertEqual(results, [1, 1])

    def test_the_lifespan_can_listen(self):
        def is_readable():
            return bool(select.select([session], [], [], PATIENCE)[0])

        def listen():
            connections["default"].cursor().execute(f'listen "{self.namespace}"').close()
            return connections["default"].connection

        @asynccontextmanager
        async def lifespan():
            nonlocal session
            session = await sync_to_async(listen)()
            self.value("select pg_notify(%s, '')", self.namespace)
            results.extend([is_readable(), await sync_to_async(is_readable)()])
            yield

        session, results = None, []
        with self.working(print, lifespan=lifespan):
            self.eventually(lambda: results)
        self.assertEqual(results, [True, True])

    def test_only_the_connections_that_an_initializer_has_opened_stay_with_their_thread(self):
        @asynccontextmanager
        async def lifespan():
            executor = ThreadPoolExecutor(1, initializer=fetch, initargs=[change])
            asyncio.get_running_loop().set_default_executor(executor)
            yield
            executor.submit(connections.close_all)

        async def handler(_):
            paths = [await asyncio.to_thread(fetch, "show search_path", alias) for alias in ("default", "pooled")]
            await asyncio.to_thread(fetch, change, "pooled")
            return [path == "tenant" for path in paths]

        change = "select set_config('search_path', 'tenant', false)"
        with self.working(handler, lifespan=lifespan):
            self.assertEqual([self.run_task("handler") for _ in range(2)], [[True, False]] * 2)

    def test_the_pool_limits_the_calls_of_executors_but_not_their_tasks(self):
        def use(_=None):
            return fetch(alias="pooled")

        async def coroutine(_):
            return await sync_to_async(use)(), await asyncio.gather(*(asyncio.to_thread(use) for _ in range(4)))

        def under_run(task):
            return asyncio.run(coroutine(task))

        def plain(_):
            with ThreadPoolExecutor(2) as executor:
                return use(), list(executor.map(use, range(4)))

        pooled = use()
        connections["pooled"].close()
        with self.working(coroutine, under_run, plain):
            for name in "coroutine", "under_run", "plain":
                own, calls = self.run_task(name)
                self.assertEqual((own == pooled, calls), (False, [pooled] * 4), name)

    def test_a_call_that_holds_the_whole_pool_can_wait_for_another(self):
        def outer():
            return fetch(alias="pooled") != executor.submit(fetch, alias="pooled").result()

        def handler(_):
            return executor.submit(outer).result()

        with ThreadPoolExecutor(2) as executor, self.working(handler):
            self.assertTrue(self.run_task("handler"))

    def test_an_executor_of_one_thread_keeps_its_session_until_that_thread_ends(self):
        def handler(_):
            pids = []
            for _ in range(4):
                with ThreadPoolExecutor(1) as brief:
                    pids.append([each.submit(fetch, alias="pooled").result() for each in (brief, lasting, brief)])
            return pids

        with ThreadPoolExecutor(1) as lasting, self.working(handler):
            first, between, second = zip(*self.run_task("handler"), strict=True)
        self.assertEqual((first, len(set(between)), len({*first, *between})), (second, 1, 3))

    def test_concurrent_calls_leave_only_the_first_session_with_their_owner(self):
        def meet(is_last):
            pid = fetch()
            together.wait(PATIENCE)
            if is_last:
                self.eventually(lambda: calls[-1].done())
            return pid

        @asynccontextmanager
        async def lifespan():
            first = await asyncio.to_thread(fetch)
            calls.append(asyncio.create_task(asyncio.to_thread(meet, True)))
            await in_thread(lambda: self.eventually(lambda: together.n_waiting))
            calls.append(asyncio.create_task(asyncio.to_thread(meet, False)))
            pids.extend([first, *await asyncio.gather(*calls), await asyncio.to_thread(fetch)])
            yield

        together, calls, pids = threading.Barrier(2), [], []
        with self.working(print, lifespan=lifespan):
            self.eventually(lambda: pids and self.alive(pids) == 1)
        self.assertEqual([pid == pids[0] for pid in pids], [True, True, False, True])

    def test_to_thread_replaces_a_session_that_died_between_calls_as_the_pool_would(self):
        async def handler(_):
            pid = await asyncio.to_thread(fetch, alias="pooled")
            await asyncio.to_thread(fetch, f"select pg_terminate_backend({pid}, {PATIENCE * 1000})")
            return pid != await asyncio.to_thread(fetch, alias="pooled")

        @asynccontextmanager
        async def lifespan():
            replaced.append(await handler(None))
            yield

        replaced = []
        with self.working(handler, lifespan=lifespan):
            self.assertEqual([self.run_task("handler"), *replaced], [True, True])

    def test_a_task_keeps_its_connection_from_call_to_call(self):
        async def handler(_):
            pids, iterator = {await asyncio.to_thread(fetch) for _ in range(20)}, rows()
            return len(pids), [await asyncio.to_thread(next, iterator, None) for _ in range(4)]

        with self.working(handler):
            self.assertEqual(self.run_task("handler"), [1, [1, 2, 3, None]])

    def test_a_cursor_keeps_its_connection_before_its_first_query(self):
        async def handler(_):
            cursor = await asyncio.to_thread(lambda: connections["pooled"].cursor())
            await asyncio.to_thread(cursor.execute, "select 1")
            return await asyncio.to_thread(cursor.fetchall)

        with self.working(handler):
            self.assertEqual(self.run_task("handler"), [[1]])

    def test_a_call_can_change_the_settings_of_a_database(self):
        def query(name):
            connections.settings["tenant"] = default | {"OPTIONS": default["OPTIONS"] | {"application_name": name}}
            try:
                return fetch("show application_name", "tenant")
            finally:
                connections["tenant"].close()
                del connections["tenant"]

        async def handler(task):
            return await asyncio.to_thread(query, task.payload)

        default = connections.settings["default"]
        with patch.dict(connections.settings), self.working(handler):
            self.assertEqual([self.run_task("handler", name) for name in "ab"], ["a", "b"])

    def test_a_loop_in_another_thread_keeps_its_session_until_the_task_ends(self):
        async def use():
            before = await sync_to_async(fetch)(show)
            await sync_to_async(fetch)("select set_config('app.left', 'behind', false)")
            return before, await sync_to_async(fetch)(show)

        def handler(_):
            return executor.submit(loop.run_until_complete, use()).result()

        show = "select coalesce(current_setting('app.left', true), '')"
        with closing(asyncio.new_event_loop()) as loop, ThreadPoolExecutor(1) as executor, self.working(handler):
            self.assertEqual([self.run_task("handler") for _ in range(2)], [["", "behind"]] * 2)

    def test_a_lost_session_fails_one_call(self):
        async def handler(_):
            with suppress(OperationalError):
                await asyncio.to_thread(fetch, "select pg_terminate_backend(pg_backend_pid())")
            return await asyncio.to_thread(fetch, "select 1")

        with self.working(handler):
            self.assertEqual(self.run_task("handler"), 1)

    def test_a_call_that_outlives_its_task_keeps_its_connection_until_it_returns(self):
        def slow():
            with transaction.atomic("pooled"):
                pid = fetch(alias="pooled")
                started.set()
                ended.wait(PATIENCE)
                same.append(fetch(alias="pooled") == pid)

        async def abandon(_):
            call = asyncio.create_task(asyncio.to_thread(slow))
            await in_thread(lambda: started.wait(PATIENCE))
            call.cancel()

        def later(_):
            return fetch("select 1", "pooled")

        started, ended, same = threading.Event(), threading.Event(), []
        with self.working(abandon, later):
            self.run_task("abandon")
            ended.set()
            self.assertEqual((self.run_task("later"), same), (1, [True]))

    def test_a_coroutine_that_outlives_its_handler_keeps_no_connection(self):
        async def later():
            await asyncio.to_thread(ended.wait, PATIENCE)
            for route in leftovers.orm_thread, leftovers.to_thread:
                await route(partial(fetch, f"select pg_advisory_lock({key})::text", "pooled"))
            done.set()
            await asyncio.Event().wait()

        async def handler(_):
            background.append(asyncio.create_task(later()))

        key, ended, done, background = self.value("select pg_backend_pid()"), threading.Event(), threading.Event(), []
        with self.working(handler):
            self.run_task("handler")
            ended.set()
            self.assertTrue(done.wait(PATIENCE))
            self.assertEqual(self.value("select count(*) from pg_locks where objid = %s", key), 0)

    def test_a_call_that_starts_as_its_handler_ends_does_not_block_the_loop(self):
        def wait_for(loop):
            results.append(asyncio.run_coroutine_threadsafe(asyncio.sleep(0.05, "done"), loop).result(PATIENCE))

        async def handler(_):
            loop, queued = asyncio.get_running_loop(), threading.Event()
            background.append(asyncio.create_task(sync_to_async(queued.wait)(PATIENCE)))
            await asyncio.sleep(0)
            background.append(asyncio.create_task(sync_to_async(wait_for)(loop)))  # behind the worker's own last call
            loop.call_soon(queued.set)

        background, results = [], []
        with self.working(handler):
            self.run_task("handler")
            self.assertEqual(results, ["done"])

    def test_closing_a_connection_frees_nothing_that_a_thread_is_using(self):
        def wait(cursor):
            with suppress(Exception):
                cursor.execute("select pg_advisory_xact_lock(%s)", [key])

        def handler(_):
            cursor = connections["default"].cursor()
            sessions.append(cursor.connection)
            threads.append(threading.Thread(target=wait, args=[cursor.cursor]))
            threads[0].start()
            self.eventually(lambda: self.value(WAITING, key))

        key, sessions, threads = self.value("select pg_backend_pid()"), [], []
        self.value("select pg_advisory_lock(%s)", key)
        self.addCleanup(self.value, "select pg_advisory_unlock(%s)", key)
        with self.working(handler):
            self.run_task("handler")
        threads[0].join(PATIENCE)
        self.assertEqual((threads[0].is_alive(), sessions[0].closed), (False, True))
        self.assertIsNotNone(sessions[0].pgconn.pgconn_ptr)

    def test_a_task_that_waits_for_a_lock_does_not_block_its_holder(self):
        async def hold():
            block = transaction.atomic()
            await sync_to_async(block.__enter__)()
            await sync_to_async(fetch)(f"select pg_advisory_xact_lock({key})")
            await asyncio.to_thread(self.eventually, lambda: released.is_set() or self.value(WAITING, key))
            released.set()
            await sync_to_async(block.__exit__)(None, None, None)

        def under_run(_):
            asyncio.run(hold())

        def in_executor(task):
            with ThreadPoolExecutor() as executor:
                executor.submit(under_run, task).result()

        key, released = self.value("select pg_backend_pid()"), threading.Event()
        with self.working(under_run, in_executor):
            for name in "under_run", "in_executor":
                released.clear()
                for _ in range(2):
                    self.enqueue(name, max_attempts=1)
                self.assertEqual([self.outcome() for _ in range(2)], [("SUCCESSFUL", None)] * 2)

    def test_an_async_task_ends_after_the_thread_sensitive_calls_that_it_has_abandoned(self):
        def slow():
            started.set()
            self.eventually(lambda: events)
            fetch()
            events.append("call")

        async def handler(_):
            call = asyncio.create_task(sync_to_async(slow)())
            await in_thread(lambda: started.wait(PATIENCE))
            call.cancel()
            events.append("handler")

        @contextmanager
        def hook(_):
            yield
            events.append("task")

        started, events = threading.Event(), []
        with self.working(handler, hooks=[hook]):
            self.run_task("handler")
        self.assertEqual(events, ["handler", "call", "task"])

    def test_a_block_that_catches_an_error_fails_only_if_it_may_have_written(self):
        def handler(task):
            try:
                with transaction.atomic(), connections["default"].cursor() as cursor:
                    for statement in task.payload:
                        cursor.execute(SQL(statement[0]) if isinstance(statement, list) else statement)
                    with suppress(DataError):
                        cursor.execute("select 1 / 0")
            except transaction.TransactionManagementError:
                return "failed"
            return "ended"

        reads = [
            "set local lock_timeout = '1s'",
            'SELECT 1 AS "a" FROM "pg_class" LIMIT 1',
            "select max(oid), pg_try_advisory_xact_lock(1), set_config('app.tenant', '; insert into', true) from pg_am",
            "-- a comment\nwith one as (values (1)) select * from one;",
            ["select id from pgqueue.task_live where false for update"],
            "select * from pgqueue.list_queues()",
        ]
        writes = [
            ["create temp table lost ()"],
            ["SELECT pg_notify('lost', '')", *reads],
            [["select pgqueue.enqueue('lost')"]],
            ["select 1 into temp lost"],
            ["select 1; create temp table lost ()"],
            ["with t as (update pgqueue.task_live set priority = 1 where false) select 1"],
        ]
        with self.working(handler):
            for room in MAX_DEFERRED, 0:
                with self.subTest(room=room), patch("worker.statements.MAX_DEFERRED", room):
                    outcomes = [self.run_task("handler", statements) for statements in ([], reads, *writes)]
                    self.assertEqual(outcomes, ["ended"] * 2 + ["failed"] * len(writes))

    def test_raw_sql_is_searched_only_if_its_block_has_too_much_to_keep(self):
        def handler(task):
            with transaction.atomic():
                for _ in range(task.payload):
                    fetch(sql)
            for _ in range(3):
                fetch(sql)
            return search.sub.call_count

        sql, search = "select 1", Mock(wraps=STRING_OR_COMMENT)
        changes = patch.multiple("worker.statements", STRING_OR_COMMENT=search, MAX_DEFERRED=2 * len(sql))
        with changes, self.working(handler):
            self.assertEqual([self.run_task("handler", count) for count in (2, 3)], [0, 1])

    def test_a_bulk_write_is_recognized_without_copying_its_text(self):
        statements, sql = Statements(), "INSERT INTO entry VALUES " + ", ".join(["('tag')"] * 100_000)
        context = {"connection": Mock(in_atomic_block=True)}
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        statements(lambda *_: None, sql, None, False, context)
        self.assertLess(tracemalloc.get_traced_memory()[1], len(sql))
        self.assertTrue(statements.wrote)

    def test_tasks_do_not_share_the_applications_connection_in_its_executor(self):
        def handler(_):
            return executor.submit(fetch).result()

        with ThreadPoolExecutor(1) as executor, self.working(handler):
            first, own, second = self.run_task("handler"), executor.submit(fetch).result(), self.run_task("handler")
            self.assertEqual((first, executor.submit(fetch).result()), (second, own))
            self.assertNotEqual(first, own)
            executor.submit(connections.close_all)
