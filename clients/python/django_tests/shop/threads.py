"""Tasks that query in other threads."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from queue import SimpleQueue

from api import task
from django.db import OperationalError, connection, transaction

from . import careless, leftovers
from .models import Order
from .tasks import query

executor = ThreadPoolExecutor(1)
requests, replies = SimpleQueue(), SimpleQueue()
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


@task
def skip_if_locked():
    with transaction.atomic(), suppress(OperationalError):
        Order.objects.count()
        query.call("select max(id) from shop_order")
        return Order.objects.select_for_update(nowait=True).get().pk
    return "locked"


@task
def in_executor(name, argument):
    executor.submit({"leave": leave, "write": transaction.atomic(careless.create)}[name], argument).result()


@task
def in_own_thread(name, argument):
    """The thread has a queue of its own, so the worker cannot tell one task's calls from another's."""
    requests.put(({"leave": leave, "write": transaction.atomic(careless.create)}[name], argument))
    if error := replies.get(timeout=60):
        raise error


def serve():
    with closing(connection):
        for function, argument in iter(requests.get, None):
            try:
                function(argument)
            except Exception as error:
                replies.put(error)
            else:
                replies.put(None)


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
