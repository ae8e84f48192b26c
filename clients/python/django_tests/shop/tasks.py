import asyncio
import sys
from contextlib import suppress

from api import TaskContext, task
from asgiref.sync import sync_to_async
from django.db import connection, connections, transaction
from django.http import QueryDict
from pgqueue import Snooze
from pgqueue.django import current_task, unique

from .models import Order


class OutOfStock(Exception):
    pass


@task
def echo(*args: object, **kwargs: object) -> object:
    return args, kwargs


@task
def snoozes(seconds: str) -> None:
    if current_task().lease_number == 1:
        raise Snooze(float(seconds))


@unique
@task
def once(*args: object, **kwargs: object) -> None:
    pass


@task
def listed(n: int = 1) -> None:
    pass


def plain() -> None:
    Order.objects.create()


def wrapped() -> str:
    return "wrapped"


renamed = task(wrapped)


@task
def broken() -> None:
    raise OutOfStock("no more") from KeyError("shelf")


@task(takes_context=True)
def flaky(context: TaskContext) -> object:
    if context.attempt == 1:
        sys.exit(3)
    result = context.task_result
    return result.id, result.status, context.attempt, [error.exception_class_path for error in result.errors]


@task
def create(pk: int) -> int:
    with transaction.atomic(durable=True):
        pass
    return Order.objects.create(pk=pk).pk


@task(takes_context=True)
async def create_async(context: TaskContext, pk: int) -> object:
    if context.attempt == 1:
        raise OutOfStock
    return (await Order.objects.acreate(pk=pk)).pk, await current_task().steps.transaction("step", lambda db: 7)


@task
def unstorable(kind: str) -> object:
    order = Order.objects.create()
    return {"model": order, "nul": "\0", "large": "x" * 2**21}[kind]


@task
def approve() -> object:
    steps = current_task().steps
    steps.run("create", lambda key: Order.objects.create().pk)
    return steps.await_signal("approved", 3600)


committed: list[int] = []


def place() -> None:
    attempt = current_task().attempt
    Order.objects.create(pk=attempt)
    transaction.on_commit(lambda: committed.append(attempt))
    if attempt == 1:
        raise OutOfStock


@task
def transact(way: str) -> None:
    run = current_task()
    match way:
        case "step":
            run.steps.transaction("place", lambda db: place())
        case "completion":
            with run.transaction() as db:
                run.complete(db)
                place()
        case "atomic":
            transaction.atomic(place)()
        case "nested":
            with transaction.atomic():
                run.steps.transaction("place", lambda db: place())
        case "rollback":
            run.steps.transaction("place", lambda db: transaction.set_rollback(True))
        case "callback":
            run.steps.transaction("place", lambda db: transaction.on_commit(lambda: 1 / 0))
        case "slow":
            with run.transaction():
                Order.objects.create()
                connection.cursor().execute("select pg_sleep(600)")


@task
async def transact_async() -> None:
    await current_task().steps.transaction("place", lambda db: sync_to_async(place)())


@task
async def beside_a_rollback() -> None:
    barrier = asyncio.Barrier(2)

    async def undone() -> None:
        with suppress(OutOfStock):
            async with current_task().transaction():
                await Order.objects.acreate(pk=1)
                await barrier.wait()
                await barrier.wait()
                raise OutOfStock

    async def kept() -> None:
        await barrier.wait()
        await Order.objects.acreate(pk=2)
        await barrier.wait()

    await asyncio.gather(undone(), kept())


@task
async def forever() -> None:
    await asyncio.Event().wait()


@task
def read_line() -> str:
    print("reading", flush=True)
    return input()


@task
def receipt(shop: int | None, user: int | None = None, email: str = "") -> object:
    return QueryDict("id=1&id=9")


@unique(latest=True, key=["article"])
@task(takes_context=True, queue_name="mail", priority=7)
def reindex(context: TaskContext, article: object = 1, version: int = 0) -> int:
    return version


@unique
@task
def again() -> str:
    return again.enqueue().id


@task
def query(*statements: str, using: str = "default") -> object:
    with connections[using].cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchone()


@task
async def query_async(*statements: str) -> object:
    return await query.acall(*statements)


@task
def complain(text: str) -> None:
    raise OutOfStock(text)
