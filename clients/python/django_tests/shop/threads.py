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
def hold_two(route):
    """Every task has one connection before it asks for another."""
    uses = [Order.objects.count, lambda: leftovers.ROUTES[route](Order.objects.count)]
    for use in [*uses, *reversed(uses)]:
        use()
        together.wait(60)


def closing_connections(function, *args):
    try:
        return function(*args)
    finally:
        connections.close_all()


@task
async def count_backends():
    """Every call closes its connection."""
    calls = (asyncio.to_thread(closing_connections, query.call, "select pg_backend_pid()") for _ in range(3))
    return len({str(await call) for call in calls})


@task
def skip_if_locked():
    with transaction.atomic(), suppress(OperationalError):
        Order.objects.count()
        return Order.objects.select_for_update(nowait=True).get().pk
    return "locked"


@task
def in_executor(name, argument, close):
    function = {"leave": leave, "write": transaction.atomic(careless.create)}[name]
    executor.submit(*([closing_connections] if close else []), function, argument).result()


def leave(kind):
    leftovers.kept.append(careless.KINDS[kind](None))


@task
def write_after_a_suspended_atomic(route):
    call = leftovers.ROUTES.get(route, lambda function: executor.submit(function).result())
    call(lambda: leave("suspended_atomic"))
    call(lambda: Order.objects.create().pk)
