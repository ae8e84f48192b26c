"""Tasks that query in other threads."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from api import task
from django.db import OperationalError, connections, transaction

from . import careless, leftovers
from .models import Order
from .tasks import query

executor = ThreadPoolExecutor(1)
together = threading.Barrier(4)  # the size of Django's pool


@task
async def query_in_thread(*statements):
    return await asyncio.to_thread(query.call, *statements)


@task
def hold_two():
    """Every task has one connection before it asks for another."""
    uses = [Order.objects.count, lambda: asyncio.run(Order.objects.acount())]
    for use in [*uses, *reversed(uses)]:
        use()
        together.wait(60)


@task
async def overlap():
    """Every task has used a thread before any goes on."""
    await asyncio.to_thread(lambda: (Order.objects.count(), together.wait(60)))
    await Order.objects.acount()


def closing_connections(function, *args):
    try:
        return function(*args)
    finally:
        for connection in connections.all(initialized_only=True):
            connection.close()
            del connections[connection.alias]


@task
def skip_if_locked():
    with transaction.atomic(), suppress(OperationalError):
        Order.objects.count()
        query.call("select max(id) from shop_order")
        return Order.objects.select_for_update(nowait=True).get().pk
    return "locked"


@task
def in_executor(name, argument, close):
    function = {"leave": leave, "write": transaction.atomic(careless.create)}[name]
    executor.submit(*([closing_connections] if close else []), function, argument).result()


def leave(kind):
    leftovers.kept.append(careless.KINDS[kind](None))


@task
def write_after_a_suspended_atomic():
    for function in lambda: leave("suspended_atomic"), Order.objects.create:
        leftovers.ROUTES["run orm_thread"](function)


@task
async def write_after_a_suspended_atomic_async():
    await asyncio.to_thread(leave, "suspended_atomic")
    await asyncio.to_thread(Order.objects.create)
