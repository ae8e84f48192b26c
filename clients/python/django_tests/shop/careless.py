"""Tasks that leave something behind, and tasks whose writes must survive that."""

import asyncio
import gc
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

from api import task
from asgiref.sync import sync_to_async
from django.db import IntegrityError, connection, connections, transaction
from pgqueue.django import current_task

from . import leftovers
from .models import Order


def series():
    return Order.objects.extra(tables=["pg_class"]).iterator(chunk_size=1)


def iterator(_):
    return leftovers.suspended(series())


@transaction.atomic
def iterator_from_atomic(_):
    return leftovers.suspended(series())


def suspended_atomic(_):
    def rows():
        with transaction.atomic():
            yield

    next(generator := rows())
    return generator.close


def query_in_finally(_):
    def rows():
        try:
            yield
        finally:
            Order.objects.create(pk=-1)  # a duplicate

    cycle = [leftovers.suspended(rows())]
    cycle.append(cycle)  # so only the garbage collector closes it
    return cycle.__len__


def iterator_of_a_thread(_):
    def read():
        with closing(connections["default"]):
            return iterator(None)

    connection.close()  # or tasks that hold a connection of the pool could all wait for a second
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(read).result()


KINDS = leftovers.of_driver(connection.Database.__name__) | {
    kind.__name__: kind
    for kind in (iterator, iterator_from_atomic, suspended_atomic, query_in_finally, iterator_of_a_thread)
}


@task
def leave(kind, way):
    leftovers.leave(KINDS[kind](connection.cursor()), way)


@task
async def leave_async(kind, way):
    def spoil():
        connection.cursor().execute("set default_transaction_read_only = on")

    async def later():
        await asyncio.sleep(0)  # until the handler has ended
        await sync_to_async(spoil)()

    use = await sync_to_async(lambda: KINDS[kind](connection.cursor()))()
    background = asyncio.create_task(later())
    leftovers.leave(lambda: (use(), background), way)


@task
def leave_in_thread(kind, way, route):
    leftovers.leave(leftovers.ROUTES[route](lambda: KINDS[kind](connection.cursor())), way)


@task
async def leave_in_thread_async(kind, way, route):
    leftovers.leave(await leftovers.ASYNC_ROUTES[route](lambda: KINDS[kind](connection.cursor())), way)


def create(pk):
    connection.cursor().execute("do $$ begin raise notice 'for any callback'; end $$")
    Order.objects.create(pk=pk)
    leftovers.disturb()


@task
def write(pk):
    if pk % 2:
        current_task().steps.transaction("create", lambda _: create(pk))
    else:
        transaction.atomic(create)(pk)


@task
def write_in_thread(pk, route):
    leftovers.ROUTES[route](lambda: transaction.atomic(create)(pk))


@task
async def write_in_thread_async(pk, route):
    await leftovers.ASYNC_ROUTES[route](lambda: transaction.atomic(create)(pk))


@task
def collect_quickly():
    sys.unraisablehook = lambda _: None  # leftovers fail as they are collected
    gc.freeze()


@task
def ordinary(n):
    cursor = connection.cursor()
    cursor.execute("select pg_backend_pid(), %s::int[]", [[1, 2]])
    pids.add(cursor.fetchone()[0])
    list(Order.objects.iterator())
    with suppress(IntegrityError), transaction.atomic():
        Order.objects.create(pk=1)
    current_task().steps.transaction("step", lambda db: db.execute("select"))
    if n % 10 == 0:
        cursor.execute("select 1 / 0")


pids = set()


@task
def fail_before_commit():
    """A query that fails after the last check, as one in another thread or a finalizer can."""

    class Callbacks(list):
        def __delitem__(self, index):
            with suppress(Exception):
                connection.connection.cursor().execute("select 1 / 0")

    with current_task().transaction():
        Order.objects.create()
        connection.run_on_commit = Callbacks()


@task
def fail_in_commit():
    """Likewise, after atomic() has decided to commit."""

    def commit():
        with suppress(Exception):
            connection.connection.cursor().execute("select 1 / 0")
        original()

    with current_task().transaction():
        Order.objects.create()
        original, connections["default"].commit = connection.commit, commit


@task
def ignore_an_error():
    with transaction.atomic():
        Order.objects.create()
        transaction.on_commit(Order.objects.create)
        with suppress(Exception):
            connection.cursor().execute("select 1 / 0")


@task
def undo_completion():
    with current_task().transaction() as db, suppress(leftovers.Failed), transaction.atomic():
        current_task().complete(db)
        raise leftovers.Failed


@task
def write_after_a_suspended_atomic(collect):
    cycle = [suspended_atomic(None)]
    if collect:
        cycle.append(cycle)
        del cycle
        gc.collect()
    else:
        leftovers.kept.append(cycle)
    Order.objects.create()


@task
def abandon_generator(pk, way):
    def rows():
        try:
            yield
        finally:
            Order.objects.create(pk=pk)

    leftovers.kept.append(holder := [leftovers.suspended(rows())])
    if way == "cycle":
        holder.append(holder)


@task
def finalize_and_write(pk, fail=False):
    with transaction.atomic():
        Order.objects.create(pk=pk)
        leftovers.kept.clear()
        gc.collect()
        if fail:
            raise leftovers.Failed


@task
def replace_pool():
    connection.close()
    connection.close_pool()
    leftovers.kept.append(leftovers.connection(connection.cursor()))


@task
def lock_in_a_suspended_atomic():
    leftovers.kept.append(suspended_atomic(None))
    list(Order.objects.select_for_update())


@task
def leave_with_another_object():
    transaction.atomic().__enter__()
    Order.objects.create(pk=1)
    transaction.atomic().__exit__(None, None, None)


@task
def refused_before_commit():
    def refuse():
        raise IntegrityError("refused")

    with current_task().transaction():
        Order.objects.create()
        connections["default"].commit = refuse
