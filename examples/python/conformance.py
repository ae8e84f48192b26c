#!/usr/bin/python3
"""The handlers of the conformance test, specified in integration/conformance/main.go."""

import os
import signal
import time
from pathlib import Path

from worker import Config, Discard, Snooze, Task, Worker


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def end(task: Task) -> str:
    if task.payload == "oversized":
        return "x" * (2 << 20)
    errors = {"snooze": Snooze(3600), "discard": Discard("boom"), "panic": SystemExit("boom")}
    raise errors.get(task.payload, ValueError("boom '\\\0"))


def wait(task: Task) -> None:
    say(f"started {task.payload}")
    try:
        while not Path(os.environ["GATES"], task.payload).exists():
            task.sleep(0.02)
    finally:
        say(f"ended {task.payload}")


def write(task: Task) -> None:
    with task.transaction() as cursor:
        cursor.execute("insert into shop_invoice values (1, 1)")
        task.complete(cursor)


def hang(task: Task) -> None:
    say(f"started {task.payload}")
    time.sleep(3600)


def stop(*_: object) -> None:
    worker.stop()
    say("stopping")


worker = Worker(
    Config.from_env(["default"]),
    {"echo": lambda task: task.payload, "end": end, "wait": wait, "write": write, "hang": hang},
)
signal.signal(signal.SIGTERM, stop)
worker.run()
