"""The tasks of the conformance test, specified in integration/conformance."""

import asyncio
import os
import time
from contextlib import ExitStack, suppress
from datetime import timedelta
from pathlib import Path
from typing import Any

from django.db import connection
from django.tasks import task
from pgqueue import Discard, Request, RetryAfter, SignalTimeout, Snooze
from pgqueue.django import current_task

HOUR = 3600


@task
def echo(payload: object) -> object:
    return payload


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def is_open(payload: str) -> bool:
    return Path(os.environ["GATES"], payload).exists()


@task
def end(payload: str) -> object:
    match payload:
        case "oversized":
            return "x" * (2 << 20)
        case "nul":
            return "a\0b"
        case "circular":
            circle: list[object] = []
            circle.append(circle)
            return circle
        case "cause":
            raise Exception("not sent") from Exception("connection reset")
    errors = {
        "snooze": Snooze(HOUR),
        "retry": RetryAfter(HOUR, "busy"),
        "discard": Discard("boom"),
        "panic": SystemExit("boom"),
    }
    raise errors.get(payload, ValueError("boom '\\\0"))


@task
def wait(payload: str) -> None:
    say(f"started {payload}")
    try:
        while not is_open(payload):
            current_task().sleep(0.02)
    finally:
        say(f"ended {payload}")


@task
def nap(payload: str) -> None:
    say(f"started {payload}")
    current_task().sleep(int(payload.split()[1]) / 1000)


@task
def write(payload: str) -> None:
    run = current_task()
    with run.transaction() as cursor:
        cursor.execute("insert into shop_invoice values (1, 1)")
        run.complete(cursor)


@task
def hang(payload: str) -> None:
    say(f"started {payload}")
    time.sleep(3600)


@task
def count(payload: str) -> int:
    run = current_task()
    n = (run.get_progress() or 0) + 1
    run.set_progress(n)
    if n != 2:
        raise ValueError("again")
    return n


def announce(payload: str, step: str, result: object = None) -> object:
    def function(key: str) -> object:
        say(f"{step} {payload}")
        return result or key

    return current_task().steps.run(step, function)


def reserve(fail: bool = False) -> None:
    def function(cursor: Any) -> int:
        cursor.execute("insert into shop_reservation (order_id) values (1)")
        if fail:
            raise ValueError("out of stock")
        return int(cursor.rowcount)

    current_task().steps.transaction("reserve", function)


@task
def order(payload: str) -> str:
    run = current_task()
    reserve()
    announce(payload, "charge")
    try:
        run.steps.sleep("cool off", timedelta(days=30))
    except BaseException:
        with suppress(BaseException):
            announce(payload, "refund")
        return "refunded"
    try:
        paid = run.steps.await_signal("paid", HOUR)
    except SignalTimeout:
        paid = "unpaid"
    decision, by = run.steps.await_any_signal("decision", HOUR, ["approved", "rejected"])
    return f"{paid} {decision} {by}"


class Declined(Exception):
    def __init__(self, *, code: int) -> None:
        super().__init__("declined")
        self.code = code


@task
def pay(payload: str) -> object:
    run = current_task()

    def card(_: str) -> None:
        say(f"card {payload}")
        if not is_open(payload):
            raise Declined(code=51)

    def ship(_: str) -> None:
        raise ValueError("no courier")

    try:
        run.steps.run("card", card)
        return "card"
    except Exception as error:
        code = error.code if isinstance(error, Declined) else 0
        announce(payload, "invoice")
        run.steps.sleep("due", HOUR)
        if payload == "rethrow":
            raise
        if payload == "later":
            run.steps.run("ship", ship)
    if payload == "own":
        raise ValueError("not paid")
    if payload == "quoted":
        try:
            run.steps.run("ship", ship)
        except ValueError as error:
            raise RuntimeError(f"shipping: {error}") from None
    return code


@task
def misuse(payload: str) -> None:
    if payload == "twice":
        announce(payload, "first")
        announce(payload, "first")
    elif payload == "rollback":
        reserve(fail=True)
    else:
        with suppress(BaseException):
            announce(payload, "first", "\0" if payload == "nul" else "x" * (2 << 20))
        with suppress(BaseException):
            announce(payload, "second")


@task
def passon(payload: str) -> object:
    run = current_task()
    kept = run.steps.run("keep", lambda _: payload)
    run.set_progress(payload)
    return [payload, run.metadata, kept, run.steps.await_signal("go", HOUR), run.get_progress()]


def child(name: str, payload: str) -> Request:
    return Request(f"{__name__}.{name}", {"args": [payload], "kwargs": {}})


@task
def parent(payload: str) -> str:
    second = child("end", "discard") if payload == "failing" else child("echo", f"{payload} 2")
    children = current_task().steps.spawn("parts", [child("echo", f"{payload} 1"), second])
    return ",".join(part.result for part in children.await_all(HOUR))


@task
def hog(payload: str) -> None:
    with ExitStack() as stack:
        for _ in range(int(os.environ.get("POOL_SIZE", 0))):
            pool = asyncio.run(asyncio.to_thread(lambda: connection.pool))  # the task's own connection has none
            stack.callback(pool.putconn, pool.getconn())
        wait.call(payload)


@task
def own(payload: str) -> object:
    run = current_task()
    run.set_progress(payload)
    if run.get_progress() != payload:
        raise ValueError("the progress was not stored")
    run.report_usage({"llm": 3})
    announce(payload, "first")
    run.steps.sleep("nap", 0.001)
    run.steps.await_signal("go", HOUR)
    return parent.call(payload)


@task
def record(payload: str) -> None:
    run = current_task()
    with run.transaction() as db, connection.cursor() as cursor:
        cursor.execute("insert into effect (payload) values (%s)", [payload])
        run.report_usage({"llm": 3})
        run.complete(db)


@task
def swallow(payload: str) -> None:
    run = current_task()

    def work(cursor: Any) -> None:
        cursor.execute("insert into effect (payload) values (%s)", [payload])
        if payload == "complete":
            run.complete(cursor)
        if payload != "nothing":
            with suppress(Exception):
                cursor.execute("select 1 / 0")

    if payload == "step":
        run.steps.transaction("swallow", work)
    else:
        with run.transaction() as cursor:
            work(cursor)


@task
def bug(payload: str) -> object:
    return {}["email"]  # type: ignore[index]
