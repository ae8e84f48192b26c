"""L42: Django's connections in the threads of asyncio and asgiref belong to one task."""

import asyncio
import math
import select
import threading
import tracemalloc
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from contextvars import Context
from functools import partial
from itertools import product
from time import monotonic
from unittest.mock import Mock, patch

from asgiref.sync import SyncToAsync, sync_to_async
from django.db import DataError, OperationalError, connections, transaction
from psycopg import Connection
from psycopg.sql import SQL
from psycopg_pool import PoolTimeout

import leftovers
import worker as pgqueue
from fixtures import PATIENCE, Queue, configure_django
from worker.loop import in_thread
from worker.patches import pool_overflow
from worker.patches.django_reuse import blocks_others
from worker.patches.executors import wrap_orm_executor
from worker.shared_threads import EXECUTOR_SIZE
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
        with patch.object(pool_overflow, "WAIT", PATIENCE), self.working(fan_out):
            pids |= {pid for _ in range(5) for pid in self.run_task("fan_out")}
        self.assertLessEqual(len(pids), 2 + EXECUTOR_SIZE)
        connections["pooled"].close_pool()
        self.eventually(lambda: not self.alive(pids))

    def test_a_burst_leaves_a_limited_number_of_sessions(self):
        async def main():
            pid = await sync_to_async(fetch)()
            together.wait(PATIENCE)
            return pid

        def handler(_):
            return asyncio.run(main())

        together = threading.Barrier(2)
        with patch("worker.shared_threads.MAX_HELD", 1), self.working(handler):
            pids = {self.result(task_id) for task_id in [self.enqueue("handler") for _ in range(2)]}
            self.assertEqual(len(pids), 2)
            self.eventually(lambda: self.alive(pids) == 1)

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
        fresh = self.enterContext(ThreadPoolExecutor(1))  # as in a process that has run no task yet
        self.enterContext(patch.object(SyncToAsync, "single_thread_executor", fresh))
        wrap_orm_executor.cache_clear()
        self.addCleanup(wrap_orm_executor.cache_clear)
        with patch("worker.shared_threads.MAX_HELD", 1), self.working(handler, lifespan=lifespan):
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

    def test_the_lifespan_can_listen_and_use_the_pool_object(self):
        def is_readable():
            return bool(select.select([session], [], [], PATIENCE)[0])

        def listen():
            connections["default"].cursor().execute(f'listen "{self.namespace}"').close()
            return connections["default"].connection

        @asynccontextmanager
        async def lifespan():
            nonlocal session
            await sync_to_async(lambda: connections["pooled"].pool.open(wait=True))()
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

    def test_to_thread_uses_the_pool_while_it_has_a_free_connection(self):
        def look():
            return fetch(alias="pooled"), connections["pooled"].pool.max_size

        def direct(_):
            return look()

        async def coroutine(_):
            return await asyncio.to_thread(look)

        def plain(task):
            return asyncio.run(coroutine(task))

        with self.working(direct, coroutine, plain):
            expected = self.run_task("direct")
            self.assertEqual([self.run_task("coroutine"), self.run_task("plain")], [expected] * 2)

    def test_a_pool_that_another_call_is_using_stays_a_limit(self):
        async def overlap(lock_through):
            def slow():
                with closing(connections["pooled"]):
                    fetch(alias="pooled")
                    fetch(f"select pg_advisory_xact_lock({key})", lock_through)

            def has_asked_again():
                return pool.get_stats().get("requests_num", 0) > 4

            self.value("select pg_advisory_lock(%s)", key)
            first = asyncio.create_task(asyncio.to_thread(slow))
            await in_thread(lambda: self.eventually(lambda: self.value(WAITING, key)))
            pool.pop_stats()
            with patch.object(pool_overflow, "WAIT", 0.01):  # not earlier, or the first call could miss the pool
                second = asyncio.create_task(asyncio.to_thread(fetch, alias="pooled"))
                await in_thread(lambda: self.eventually(lambda: second.done() or has_asked_again()))
            has_waited = not second.done()
            self.value("select pg_advisory_unlock(%s)", key)
            await asyncio.gather(first, second)
            return has_waited

        async def coroutine(_):
            return await overlap("default")  # the pool's connection is idle, as during an HTTP call

        def plain(_):
            return asyncio.run(overlap("pooled"))

        key, pool = self.value("select pg_backend_pid()"), connections["pooled"].pool
        pool.open(wait=True)
        for handler in coroutine, plain:
            for max_wait in PATIENCE, 0.02:  # a call that has taken longer than that no longer makes the pool busy
                waits = patch.multiple(pool_overflow, WAIT=10, MAX_WAIT=max_wait)
                with self.subTest(handler.__name__, max_wait=max_wait), waits, self.working(handler):
                    self.assertEqual(self.run_task(handler.__name__), max_wait == PATIENCE)

    def test_a_pool_whose_connection_has_just_come_back_stays_a_limit(self):
        def getconn(timeout=None):
            if timeout and not passed_over:  # the connection goes to a thread that has waited longer
                pool.putconn(original())
                passed_over.append(True)
                raise PoolTimeout
            return original(timeout)

        def direct(_):
            return fetch(alias="pooled")

        async def coroutine(_):
            return await asyncio.to_thread(fetch, alias="pooled")

        pool, passed_over = connections["pooled"].pool, []
        original, pool.getconn = pool.getconn, getconn
        with patch.object(pool_overflow, "WAIT", PATIENCE), self.working(direct, coroutine):
            self.assertEqual([self.run_task("coroutine"), passed_over], [self.run_task("direct"), [True]])

    def test_a_session_beyond_the_pool_does_not_make_it_busy(self):
        def meet():
            pid = fetch(alias="pooled")
            together.wait(PATIENCE)
            return pid

        async def handler(_):
            await sync_to_async(fetch)(alias="pooled")
            return len(set(await asyncio.gather(asyncio.to_thread(meet), after_first(asyncio.to_thread(meet)))))

        async def after_first(call):
            await in_thread(lambda: self.eventually(lambda: together.n_waiting))
            return await call

        together = threading.Barrier(2)
        (pool := connections["pooled"].pool).open(wait=True)
        pool.timeout = 2 * PATIENCE
        with patch.multiple(pool_overflow, WAIT=0.01, MAX_WAIT=2 * PATIENCE), self.working(handler):
            self.assertEqual(self.run_task("handler"), 2)

    def test_a_busy_pool_overflows_before_a_call_would_time_out(self):
        def outer(loop):
            pid = fetch(alias="pooled")
            with patch.object(connections["pooled"].pool, "timeout", 0.2):
                inner = asyncio.run_coroutine_threadsafe(asyncio.to_thread(fetch, alias="pooled"), loop)
                return inner.result(PATIENCE) != pid

        async def handler(_):
            return await asyncio.to_thread(outer, asyncio.get_running_loop())

        connections["pooled"].pool.open(wait=True)
        with patch.object(pool_overflow, "WAIT", 0.01), self.working(handler):
            self.assertTrue(self.run_task("handler"))

    def test_a_connection_that_stays_with_its_task_between_calls_does_not_make_the_pool_busy(self):
        async def handler(_):
            cursor = await asyncio.to_thread(lambda: connections["pooled"].cursor())
            other = self.enqueue("second")
            await in_thread(lambda: self.eventually(lambda: self.has_ended(other)))
            await asyncio.to_thread(cursor.close)
            return self.state(other)

        async def second(_):
            await asyncio.to_thread(fetch, alias="pooled")

        (pool := connections["pooled"].pool).open(wait=True)
        pool.timeout = 2 * PATIENCE
        with patch.object(pool_overflow, "WAIT", 0.01), self.working(handler, second):
            self.assertEqual(self.run_task("handler"), "SUCCESSFUL 1")

    def test_connecting_beyond_the_pool_counts_toward_its_timeout(self):
        def now():
            return monotonic() + sum(skipped)

        def silent(*_, connect_timeout, **__):
            skipped.append(connect_timeout)
            raise Connection.OperationalError("connection timeout expired")

        async def handler(_):
            await sync_to_async(fetch)(alias="pooled")
            with patch.multiple(pool := connections["pooled"].pool, connection_class=Mock(connect=silent), timeout=20):
                start = now()
                with self.assertRaises(OperationalError):
                    await asyncio.to_thread(fetch, alias="pooled")
                return (now() - start) / pool.timeout

        skipped = []
        with patch.multiple(pool_overflow, WAIT=0.01, monotonic=now), self.working(handler):
            self.assertAlmostEqual(self.run_task("handler"), 1, delta=0.5)

    def test_the_first_timeout_of_the_pool_is_logged_with_the_size_to_choose(self):
        def handler(_):
            fetch(alias="pooled")
            with patch.object(connections["pooled"].pool, "timeout", 0.01), ThreadPoolExecutor(1) as executor:
                executor.submit(fetch, alias="pooled").result()

        with self.working(handler), self.assertLogs("pgqueue", "WARNING") as logs:
            for _ in range(2):
                self.enqueue("handler", max_attempts=1)
                self.assertIsInstance(self.outcome()[1], OperationalError)
        [advice] = [line for line in logs.output if "max_size" in line]
        self.assertRegex(advice, r"DATABASES\['pooled'\].* at least 3.* CONCURRENCY=2")

    def test_calls_beyond_the_pool_share_a_limited_number_of_sessions_until_the_worker_stops(self):
        def use():
            left = fetch("select coalesce(current_setting('app.left', true), '')", "pooled")
            fetch("select set_config('app.left', 'behind', false)", "pooled")
            return left or fetch(alias="pooled")

        async def handler(_):
            await sync_to_async(fetch)(alias="pooled")  # the pool's only connection
            return list(set(await asyncio.gather(*(asyncio.to_thread(use) for _ in range(3)))))

        with patch.multiple(pool_overflow, WAIT=0.01, LIMIT=1, MAX_IDLE=math.inf), self.working(handler):
            [first] = self.run_task("handler")
            self.assertEqual(self.run_task("handler"), [first])
            self.value("select pg_terminate_backend(%s, %s)", first, PATIENCE * 1000)
            [second] = self.run_task("handler")
        self.eventually(lambda: not self.alive([second]))

    def test_to_thread_keeps_waiting_for_the_pool_if_the_server_allows_no_more_connections(self):
        def refuse(*_, **__):
            refused.set()
            raise Connection.OperationalError("too many connections for role")

        async def handler(_):
            pid = await sync_to_async(fetch)(alias="pooled")
            with patch.object(connections["pooled"].pool, "connection_class", Mock(connect=refuse)):
                call = asyncio.create_task(asyncio.to_thread(fetch, alias="pooled"))
                await asyncio.to_thread(refused.wait, PATIENCE)
                await sync_to_async(connections.close_all)()
                return await call == pid

        refused = threading.Event()
        with self.working(handler), self.assertLogs("pgqueue", "WARNING") as logs:
            self.assertTrue(self.run_task("handler"))
        self.assertIn("too many connections for role", "".join(logs.output))

    def test_the_overflow_closes_once_the_pool_suffices_or_is_closed(self):
        async def once(_):
            return await asyncio.to_thread(fetch, alias="pooled")

        async def twice(task):
            return await sync_to_async(fetch)(alias="pooled"), await once(task)

        with patch.multiple(pool_overflow, WAIT=0.01, MAX_IDLE=math.inf), self.working(once, twice):
            pooled, extra = self.run_task("twice")
            self.assertEqual(self.run_task("once"), pooled)
            with patch.object(pool_overflow, "MAX_IDLE", 0.01):
                self.eventually(lambda: not self.alive([extra]))
            both = self.run_task("twice")
            connections["pooled"].close_pool()
            self.eventually(lambda: not self.alive(both))

    def test_the_overflow_obeys_max_lifetime(self):
        async def handler(_):
            await sync_to_async(fetch)(alias="pooled")
            with patch.object(connections["pooled"].pool, "max_lifetime", 0):
                return len({await asyncio.to_thread(fetch, alias="pooled") for _ in range(2)})

        with patch.object(pool_overflow, "WAIT", 0.01), self.working(handler):
            self.assertEqual(self.run_task("handler"), 2)

    def test_a_full_overflow_reports_the_pools_whole_timeout(self):
        async def handler(_):
            await sync_to_async(fetch)(alias="pooled")
            with patch.object(connections["pooled"].pool, "timeout", 0.2):
                try:
                    await asyncio.to_thread(fetch, alias="pooled")
                except OperationalError as error:
                    return str(error)

        with patch.object(pool_overflow.Overflow, "_open", return_value=None), self.working(handler):
            self.assertIn("after 0.20 sec", self.run_task("handler"))

    def test_a_pool_with_max_waiting_does_not_overflow(self):
        async def handler(_):
            pid = await sync_to_async(fetch)(alias="pooled")
            with patch.object(connections["pooled"].pool, "max_waiting", 1):
                call = asyncio.create_task(asyncio.to_thread(fetch, alias="pooled"))
                await asyncio.wait([call], timeout=0.3)
                await sync_to_async(connections.close_all)()
                return await call == pid

        with patch.object(pool_overflow, "WAIT", 0.01), self.working(handler):
            self.assertTrue(self.run_task("handler"))

    def test_a_session_beyond_the_pool_connects_as_the_pool_does(self):
        class Custom(Connection):
            @classmethod
            def connect(cls, *args, **params):
                return super().connect(*args, **params | {"application_name": "custom"})

        def pool(connection):
            if found := original.fget(connection):
                found.kwargs["application_name"] = "custom"
            return found

        async def coroutine(_):
            await sync_to_async(fetch)(alias="pooled")
            return await asyncio.to_thread(fetch, "show application_name", "pooled")

        def plain(task):
            fetch(alias="pooled")
            return asyncio.run(coroutine(task))

        pooled = connections["pooled"]
        original = type(pooled).pool
        changes = {
            "class": patch.dict(pooled.settings_dict["OPTIONS"]["pool"], connection_class=Custom),
            "engine": patch.object(type(pooled), "pool", property(pool)),
        }
        for name, change in changes.items():
            pooled.close_pool()
            with self.subTest(name), change, self.working(coroutine, plain):
                self.assertEqual([self.run_task("coroutine"), self.run_task("plain")], ["custom"] * 2)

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

    def test_a_call_takes_over_another_tasks_session_unless_that_is_in_use(self):
        async def first(task):
            iterator = rows() if task.payload else iter([1, 2, 3])
            pid = await asyncio.to_thread(lambda: next(iterator) and fetch())
            other = self.enqueue("second")
            await in_thread(lambda: self.eventually(lambda: self.has_ended(other)))
            return pid == pids.pop(), await asyncio.to_thread(list, iterator)

        async def second(_):
            pids.append(await asyncio.to_thread(fetch))

        pids = []
        with patch("worker.shared_threads.MAX_HELD", 1), self.working(first, second):
            self.assertEqual([self.run_task("first", reads) for reads in (0, 1)], [[True, [2, 3]], [False, [2, 3]]])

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

        def handler(_):
            asyncio.run(hold())

        key, released = self.value("select pg_backend_pid()"), threading.Event()
        with self.working(handler):
            for _ in range(2):
                self.enqueue("handler", max_attempts=1)
            self.assertEqual([self.outcome() for _ in range(2)], [("SUCCESSFUL", None)] * 2)

    def test_a_call_that_is_still_queued_in_asgirefs_thread_stays_in_its_tasks_transaction(self):
        async def main():
            block, queued, free = transaction.atomic(), threading.Event(), threading.Event()
            enter = asyncio.create_task(sync_to_async(lambda: queued.wait(PATIENCE) and block.__enter__())())
            await asyncio.sleep(0)
            Context().run(SyncToAsync.single_thread_executor.submit, free.wait, PATIENCE)  # as another task would
            early = asyncio.create_task(sync_to_async(fetch)())
            await asyncio.sleep(0)
            queued.set()
            await enter
            pids = {await sync_to_async(lambda: free.set() or fetch())(), await early}
            await sync_to_async(block.__exit__)(None, None, None)
            return len(pids)

        def handler(_):
            return asyncio.run(main())

        with self.working(handler):
            self.assertEqual(self.run_task("handler"), 1)

    def test_thread_sensitive_calls_of_all_tasks_share_one_thread(self):
        def handler(_):
            threads.add(asyncio.run(sync_to_async(threading.current_thread)()))

        threads = {asyncio.run(sync_to_async(threading.current_thread)())}
        with self.working(handler):
            for _ in range(2):
                self.run_task("handler")
        self.assertEqual(len(threads), 1)

    def test_a_queued_call_waits_for_asgirefs_thread_unless_its_task_holds_up_another(self):
        def check(*args):
            blocks = blocks_others(*args)
            checked.set()
            return blocks

        async def main():
            await sync_to_async(fetch)("select pg_advisory_lock(pg_backend_pid())")
            Context().run(SyncToAsync.single_thread_executor.submit, free.wait, PATIENCE)
            checked.clear()
            cancelled, kept = (asyncio.create_task(note()) for _ in range(2))
            self.assertTrue(await asyncio.to_thread(checked.wait, PATIENCE))
            cancelled.cancel()
            await asyncio.wait([cancelled])
            await asyncio.sleep(0)  # the cancellation reaches the executor
            free.set()
            await kept

        def handler(_):
            asyncio.run(main())

        checked, free, threads = threading.Event(), threading.Event(), []
        note = sync_to_async(lambda: threads.append(threading.current_thread()))
        with patch("worker.shared_threads.blocks_others", check), self.working(handler):
            self.run_task("handler")
        self.assertEqual(threads, [asyncio.run(sync_to_async(threading.current_thread)())])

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

    def test_the_applications_executor_keeps_its_connections(self):
        def handler(_):
            return executor.submit(fetch).result()

        with ThreadPoolExecutor(1) as executor, self.working(handler):
            self.assertEqual({self.run_task("handler") for _ in range(2)}, {executor.submit(fetch).result()})
            executor.submit(connections.close_all)
