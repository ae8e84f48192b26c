#!/usr/bin/python3
"""The handlers of the conformance test, specified in integration/conformance."""

import asyncio
import json
import logging
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from worker import Config, Discard, Request, RetryAfter, SignalTimeout, Snooze, Task, Worker

HOUR = 3600


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def is_open(task: Task) -> bool:
    return Path(os.environ["GATES"], task.payload).exists()


def end(task: Task) -> object:
    match task.payload:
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
    raise errors.get(task.payload, ValueError("boom '\\\0"))


def wait(task: Task) -> None:
    say(f"started {task.payload}")
    try:
        while not is_open(task):
            task.sleep(0.02)
    finally:
        say(f"ended {task.payload}")


def nap(task: Task) -> None:
    say(f"started {task.payload}")
    task.sleep(int(task.payload.split()[1]) / 1000)


def write(task: Task) -> None:
    with task.transaction() as cursor:
        cursor.execute("insert into shop_invoice values (1, 1)")
        task.complete(cursor)


def hang(task: Task) -> None:
    say(f"started {task.payload}")
    time.sleep(3600)


def fields(task: Task) -> object:
    plain = "id name queue payload metadata resource_keys priority attempt max_attempts lease_number fence timeout"
    result = {name: getattr(task, name) for name in plain.split()}
    for name in "run_after", "scheduled_at", "created_at", "claimed_at":
        result[name] = (getattr(task, name) - datetime.fromtimestamp(0, timezone.utc)) // timedelta(milliseconds=1)
    return result


def count(task: Task) -> int:
    n = (task.get_progress() or 0) + 1
    task.set_progress(n)
    if n != 2:
        raise ValueError("again")
    return n


def announce(task: Task, step: str, result: object = None) -> object:
    def function(key: str) -> object:
        say(f"{step} {task.payload}")
        return result or key

    return task.steps.run(step, function)


def reserve(task: Task, fail: bool = False) -> None:
    def function(cursor: Any) -> int:
        cursor.execute("insert into shop_reservation (order_id) values (1)")
        if fail:
            raise ValueError("out of stock")
        return int(cursor.rowcount)

    task.steps.transaction("reserve", function)


def order(task: Task) -> str:
    reserve(task)
    announce(task, "charge")
    try:
        task.steps.sleep("cool off", timedelta(days=30))
    except BaseException:
        with suppress(BaseException):
            announce(task, "refund")
        return "refunded"
    try:
        paid = task.steps.await_signal("paid", HOUR)
    except SignalTimeout:
        paid = "unpaid"
    decision, by = task.steps.await_any_signal("decision", HOUR, ["approved", "rejected"])
    return f"{paid} {decision} {by}"


class Declined(Exception):
    def __init__(self, *, code: int) -> None:
        super().__init__("declined")
        self.code = code


def pay(task: Task) -> object:
    def card(_: str) -> None:
        say(f"card {task.payload}")
        if not is_open(task):
            raise Declined(code=51)

    def ship(_: str) -> None:
        raise ValueError("no courier")

    try:
        task.steps.run("card", card)
        return "card"
    except Exception as error:
        code = error.code if isinstance(error, Declined) else 0
        announce(task, "invoice")
        task.steps.sleep("due", HOUR)
        if task.payload == "rethrow":
            raise
        if task.payload == "later":
            task.steps.run("ship", ship)
    if task.payload == "own":
        raise ValueError("not paid")
    if task.payload == "quoted":
        try:
            task.steps.run("ship", ship)
        except ValueError as error:
            raise RuntimeError(f"shipping: {error}") from None
    return code


def misuse(task: Task) -> None:
    if task.payload == "twice":
        announce(task, "first")
        announce(task, "first")
    elif task.payload == "rollback":
        reserve(task, fail=True)
    else:
        with suppress(BaseException):
            announce(task, "first", "\0" if task.payload == "nul" else "x" * (2 << 20))
        with suppress(BaseException):
            announce(task, "second")


def careless(task: Task) -> object:
    match task.payload:
        case "replace":
            try:
                task.steps.await_signal("paid", HOUR)
            except BaseException as error:
                raise Discard("no payment") from error
        case "complete":
            with suppress(BaseException):
                task.steps.sleep("nap", HOUR)
            write(task)
        case "loop":
            while True:
                with suppress(Exception):
                    task.steps.sleep("nap", HOUR)
        case "inside":

            def outer(_: str) -> None:
                with suppress(BaseException):
                    task.steps.sleep("nap", HOUR)

            task.steps.run("outer", outer)
        case "locked":
            with suppress(Exception), task.transaction():
                task.steps.sleep("nap", HOUR)
        case "progress":
            with task.transaction() as cursor:
                task.set_progress("committed")
                task.complete(cursor, task.get_progress())
        case "commit":
            task.steps.transaction("commit", lambda cursor: cursor.execute("commit"))
        case "async step":
            task.steps.run("async", lambda _: asyncio.sleep(0))
        case "interrupted":
            with suppress(BaseException):
                task.steps.run("wait", lambda _: wait(task))
    return None


def passon(task: Task) -> object:
    kept = task.steps.run("keep", lambda _: task.payload)
    task.set_progress(task.payload)
    return [task.payload, task.metadata, kept, task.steps.await_signal("go", HOUR), task.get_progress()]


def session(task: Task) -> object:
    def dirty(cursor: Any) -> None:
        cursor.execute("set app.tenant = 'a'; set work_mem = '77MB'; create temp table leftover ()")
        cursor.execute("select pg_advisory_lock(63)")

    def look(cursor: Any) -> object:
        cursor.execute("""select concat(current_setting('app.tenant', true),
            nullif(current_setting('work_mem') = '77MB', false), to_regclass('pg_temp.leftover'))""")
        return cursor.fetchone()[0]

    function = dirty if task.payload == "dirty" else look
    return task.steps.transaction(function.__name__, function)


def parent(task: Task) -> str:
    second = Request("end", "discard") if task.payload == "failing" else Request("echo", f"{task.payload} 2")
    children = task.steps.spawn("parts", [Request("echo", f"{task.payload} 1"), second])
    return ",".join(child.result for child in children.await_all(HOUR))


def own(task: Task) -> str:
    task.set_progress(task.payload)
    task.get_progress()
    task.report_usage({"llm": 3})
    announce(task, "first")
    task.steps.sleep("nap", 0.001)
    task.steps.await_signal("go", HOUR)
    return parent(task)


def record(task: Task) -> None:
    with task.transaction() as cursor:
        cursor.execute("insert into effect (payload) values (%s)", [task.payload])
        task.report_usage({"llm": 3})
        task.complete(cursor)


def swallow(task: Task) -> None:
    def work(cursor: Any) -> None:
        cursor.execute("insert into effect (payload) values (%s)", [task.payload])
        if task.payload == "complete":
            task.complete(cursor)
        if task.payload != "nothing":
            with suppress(Exception):
                cursor.execute("select 1 / 0")

    if task.payload == "step":
        task.steps.transaction("swallow", work)
    else:
        with task.transaction() as cursor:
            work(cursor)


def bug(task: Task) -> str:
    user: dict[str, str] = {}
    return user["email"]


class JSONFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return json.dumps({"level": record.levelname, "message": super().format(record)})


def stop(*_: object) -> None:
    worker.stop()
    say("stopping")


logging.basicConfig(level=logging.INFO)
logging.root.handlers[0].setFormatter(JSONFormatter())
named = end, wait, write, hang, fields, count, order, pay, misuse, careless, passon, session, parent, own, record, bug
handlers = {f.__name__: f for f in (*named, swallow, nap)}
worker = Worker(Config.from_env(["default"]), {"echo": lambda task: task.payload, "hog": wait, **handlers})
embedded = os.environ.get("EMBEDDED")
signal.signal(signal.SIGTERM, stop)
say("health {}:{}".format(*worker.serve_health("127.0.0.1", 0).server_address))
if not embedded:
    worker.main()
with ThreadPoolExecutor() as threads:
    running = threads.submit(worker.run)
    if embedded == "early":
        worker.stop()
    running.result()
