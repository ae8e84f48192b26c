"""Tasks that rely on having one session from their first query to their last."""

import asyncio
from collections.abc import Callable
from contextlib import closing

from api import task
from asgiref.sync import async_to_sync, sync_to_async
from django.db import connection
from pgqueue.loop import in_thread

meet: Callable[[], object] = object  # a test makes the running tasks wait for each other here


def fetch(statement: str) -> object:
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchone()[0] if cursor.description else None


def script(number: int) -> list[str | None]:
    """None stands for a call in another thread. Tasks 0 and 1 compete for a lock."""
    return [
        f"select pg_try_advisory_lock(1, {number})",
        f"create temp table mine as select {number} as id",
        f"set app.number = {number}",
        None,
        f"select pg_advisory_lock(2, {max(number, 1)})::text",
        "insert into shop_order (id) select id from mine returning id",
        "show app.number",
        "drop table mine",
        f"select pg_advisory_unlock(1, {number}) and pg_advisory_unlock(2, {max(number, 1)})",
    ]


def query_and_close() -> object:
    with closing(connection):
        return fetch("select 1")


async def elsewhere() -> object:
    await in_thread(meet)  # asyncio's executor has too few threads for all tasks
    return await asyncio.to_thread(query_and_close)


async def follow(number: int) -> list[object]:
    return [await (sync_to_async(fetch)(line) if line else elsewhere()) for line in script(number)]


@task
def plain(number: int) -> list[object]:
    return [fetch(line) if line else asyncio.run(elsewhere()) for line in script(number)]


@task
async def coroutine(number: int) -> list[object]:
    return await follow(number)


@task
def under_run(number: int) -> list[object]:
    return asyncio.run(follow(number))


@task
def under_async_to_sync(number: int) -> list[object]:
    return async_to_sync(follow)(number)
