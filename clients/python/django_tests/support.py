"""Helpers of the tests."""

import logging
import os
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import TestCase

from api import TaskResult
from django.conf import settings
from django.core.management import call_command
from django.db import connection, connections
from django.dispatch import Signal
from django.test import override_settings
from pgqueue import kept_sessions

logging.getLogger("pgqueue").setLevel(logging.ERROR)  # tasks fail on purpose
logging.getLogger("django_tasks").addHandler(logging.NullHandler())
kept_sessions.MAX_IDLE = 600  # so that reuse does not depend on the machine's speed


def sql(statement: str, *params: object, using: str = "default") -> Any:
    """Returns the first value of the result, if there is one."""
    with connections[using].cursor() as cursor:
        cursor.execute(statement, params or None)
        return cursor.fetchone()[0] if cursor.description else None


def count(using: str = "default") -> int:
    return sql("select count(*) from pgqueue.task", using=using)


def claim(queue: str = "default") -> None:
    sql("select id from pgqueue.claim(pgqueue.open_lease('elsewhere'), array[%s::text])", queue)


def drain(*args: str) -> None:
    call_command("pgqueue_worker", "--drain", *args, verbosity=0)


def in_another_session(function: Callable[..., Any], *args: object) -> Any:
    with ThreadPoolExecutor(1) as thread:
        result = thread.submit(function, *args)
        thread.submit(connections.close_all).result()
        return result.result()


def options(**changes: object) -> override_settings:
    default = settings.TASKS["default"]
    return override_settings(TASKS={"default": default | {"OPTIONS": default["OPTIONS"] | changes}})


def connect(test: TestCase, signal: Signal, receiver: Callable[..., object]) -> None:
    signal.connect(receiver)
    test.addCleanup(signal.disconnect, receiver)


def received(test: TestCase, signal: Signal) -> list[TaskResult]:
    results = []
    connect(test, signal, lambda task_result, **kwargs: results.append(task_result))
    return results


def start(test: TestCase, *args: str, **variables: str) -> subprocess.Popen[str]:
    """Starts Python with the test's database."""
    env = os.environ | {"DATABASE_NAME": connection.settings_dict["NAME"], **variables}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    process = test.enterContext(subprocess.Popen([sys.executable, *args], env=env, text=True, **pipes))
    test.addCleanup(process.kill)
    return process
