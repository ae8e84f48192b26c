"""Tasks that query in other threads."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

from api import task
from django.db import connections, transaction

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
