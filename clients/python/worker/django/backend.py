"""Enqueues tasks and reads their results, on Django's connection."""

import sys
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any
from uuid import UUID

from django.core.checks import CheckMessage, register
from django.core.exceptions import ImproperlyConfigured

from .advice import advising
from .checks import check_backend
from .compat import (
    API_MODULE,
    BaseBackend,
    InvalidTask,
    Task,
    TaskResult,
    TaskResultDoesNotExist,
    task_backends,
    task_enqueued,
)
from .lookup import find_defined_task
from .options import Options
from .producer import Enqueued, Producer
from .request import Call, Policy
from .results import read_tasks, to_result

# The database and namespace of every backend that this process has had. override_settings can end before a flush.
namespaces: set[tuple[str, str]] = set()
task_paths: set[str] = set()  # of the tasks that this process has defined

Arguments = tuple[Sequence[object], Mapping[str, object]]


class PgqueueBackend(BaseBackend):
    supports_async_task = True
    supports_defer = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: Mapping[str, Any]) -> None:
        super().__init__(alias, params)
        self.queue_order: list[str] = list(params.get("QUEUES", self.queues)) or ["*"]

    @cached_property
    def config(self) -> Options:
        """It is read on first use, so that a system check can report a mistake."""
        options = Options(self.alias, self.options)
        namespaces.add(options.location)
        return options

    @property
    def connection(self) -> Any:
        return self.config.connection

    def check(self, **kwargs: object) -> list[CheckMessage]:
        return list(check_backend(self.alias, self.options))

    def validate_task(self, task: Task) -> None:
        super().validate_task(task)
        task_paths.add(task.module_path)

    def enqueue(self, task: Task, args: Sequence[object], kwargs: Mapping[str, object]) -> TaskResult:
        [call] = self._prepare(task, [(args, kwargs)])
        with advising(self.config.database):
            return self._announce(task, Producer(self.connection, self.config).one(call))

    def _enqueue_many(self, task: Task, arguments: list[Arguments]) -> list[TaskResult]:
        calls = self._prepare(task, arguments)
        with advising(self.config.database):
            return [self._announce(task, enqueued) for enqueued in Producer(self.connection, self.config).many(calls)]

    def _prepare(self, task: Task, arguments: list[Arguments]) -> list[Call]:
        self.validate_task(task)
        find_defined_task(task.module_path)  # or no worker could run it
        policy = Policy(self.config, task)
        return [Call(policy, args, kwargs) for args, kwargs in arguments]

    def _announce(self, task: Task, enqueued: Enqueued) -> TaskResult:
        stored, created = enqueued
        result = to_result(stored, self.alias, task)
        if created:
            task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> TaskResult:
        try:
            task_id = str(UUID(str(result_id)))
        except ValueError:
            raise TaskResultDoesNotExist(result_id) from None
        with advising(self.config.database):
            stored = read_tasks(self.connection, self.config.namespace, [task_id]).get(task_id)
        if stored is None:
            raise TaskResultDoesNotExist(result_id)
        try:
            return to_result(stored, self.alias)
        except InvalidTask as error:
            raise TaskResultDoesNotExist(f"{result_id}: {error}") from error


def enqueue_many(task: Task, calls: Iterable[Arguments]) -> list[TaskResult]:
    """Enqueues the task for each (args, kwargs) with one query, and returns the results in order.

    Another backend, such as ImmediateBackend in tests, gets one enqueue() for each.
    """
    if not isinstance(task, Task):
        raise InvalidTask(f"{task!r} is not a task.")
    arguments = list(calls)
    for ordinal, item in enumerate(arguments, 1):
        match item:
            case [list() | tuple(), Mapping() as kwargs] if all(isinstance(name, str) for name in kwargs):
                continue
        raise TypeError(f"item {ordinal} is {item!r:.100}, it must be (args, kwargs), such as ([1], {{}})")
    backend = task.get_backend()
    if arguments and isinstance(backend, PgqueueBackend):
        return backend._enqueue_many(task, arguments)
    return [task.enqueue(*args, **kwargs) for args, kwargs in arguments]


def backends() -> list[PgqueueBackend]:
    return [backend for backend in task_backends.all() if isinstance(backend, PgqueueBackend)]


def check_backends(**kwargs: object) -> list[CheckMessage]:
    """django-tasks checks the backends only if it is in INSTALLED_APPS, which a project does not need to run tasks."""
    if f"{API_MODULE}.checks" in sys.modules:
        return []
    return [message for backend in backends() for message in backend.check()]


register(check_backends)  # not in ready(), because it also reports that this app is not installed


def get_backend(alias: str | None) -> PgqueueBackend:
    """Without an alias, returns the only PgqueueBackend, or else the default one."""
    found = {backend.alias: backend for backend in backends()}
    alias = alias or (next(iter(found)) if len(found) == 1 else "default")
    if alias not in found:
        raise ImproperlyConfigured(
            f"TASKS has no PgqueueBackend named {alias!r}. It has: {', '.join(found) or 'none'}."
        )
    return found[alias]
