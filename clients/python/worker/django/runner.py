"""Runs a claimed task as a Django task, and sends the signals."""

import logging
from abc import ABC, abstractmethod
from datetime import datetime, timezone
from inspect import iscoroutine, iscoroutinefunction
from typing import Any
from weakref import WeakKeyDictionary

from django.utils.module_loading import import_string

from ..aio import AsyncTask
from ..arguments import check_kept
from ..errors import Snooze
from ..notices import warn_once
from ..outcome import UnstorableResult, outcome
from ..task import Hook, Task
from .backend import PgqueueBackend
from .compat import InvalidTask, TaskContext, TaskResult, normalize_json, task_finished, task_started
from .compat import Task as Definition
from .context import running
from .lookup import find_task
from .results import Stored, class_path, to_result

MAX_PAUSE = 30  # seconds before a task that this worker does not know is offered again


class Runner(ABC):
    def __init__(self, backend: PgqueueBackend) -> None:
        self.hooks: list[Hook] = [import_string(path) for path in backend.config.hooks]
        self._backend = backend
        self._started: WeakKeyDictionary[Task, Stored] = WeakKeyDictionary()

    def handle(self, run: Task) -> object:
        """The handler for every task name."""
        try:
            task, stored = find_or_leave(run), self._describe(run)
            result = to_result(stored, self._backend.alias, task)
            self._started[run] = stored
            run._failure_level = logging.WARNING  # Django's own receiver of task_finished logs the ERROR
            task_started.send_robust(type(self._backend), task_result=result)
            stored.result = normalize_result(self._call(run, result))
            return stored.result
        except BaseException as error:
            vars(error).setdefault("pgqueue_error_type", class_path(type(error)))
            raise

    def on_outcome(self, run: Task, status: str, error: BaseException | None) -> None:
        """Sends task_finished, unless the task will be retried. It reads nothing: the task may already be pruned."""
        stored = self._started.pop(run, None)
        if stored is None or status == "READY":
            return
        stored.status, stored.finished_at = status, datetime.now(timezone.utc)
        if error is None:
            self._send_finished(stored)
            return
        attempt = {"lease_number": run.lease_number, "worker": run.worker, "started_at": run.claimed_at}
        stored.attempts.append({**attempt, "outcome": status, **outcome(None, error)[1]})
        try:
            raise error
        except BaseException:  # Django's own receiver logs sys.exc_info()
            self._send_finished(stored)

    def _send_finished(self, stored: Stored) -> None:
        task_finished.send_robust(type(self._backend), task_result=to_result(stored, self._backend.alias))

    def _describe(self, run: Task) -> Stored:
        stored = Stored(
            id=run.id,
            name=run.name,
            payload=run.payload,
            queue=run.queue,
            status="RUNNING",
            priority=run.priority,
            created_at=run.created_at,
            run_after=run.run_after,
            started_at=run.claimed_at,
            worker=run.worker,
            lease_number=run.lease_number,
        )
        if run.lease_number > 1:  # a first run needs no query
            stored.attempts = self._attempts(run)
        return stored

    def _call(self, run: Task, result: TaskResult) -> object:
        task, is_async = result.task, iscoroutinefunction(result.task.func)
        args = [TaskContext(task_result=result), *result.args] if task.takes_context else result.args
        token = running.set(AsyncTask(run) if is_async else run)
        try:
            if is_async:
                return self._await(run, task.acall(*args, **result.kwargs))
            value = task.call(*args, **result.kwargs)
            return self._await(run, value) if iscoroutine(value) else value  # a plain decorator hides `async def`
        finally:
            running.reset(token)

    @abstractmethod
    def _attempts(self, run: Task) -> list[dict[str, Any]]: ...

    @abstractmethod
    def _await(self, run: Task, coroutine: Any) -> object: ...


def find_or_leave(run: Task) -> Definition:
    """A worker cannot list the tasks that it could import, so it claims every name and snoozes the unknown ones."""
    try:
        return find_task(run.name)
    except InvalidTask as error:
        warn_once(run.name, f"leaving its tasks for another worker: {error}")
        raise Snooze(min(run.lease_number**2, MAX_PAUSE)) from error  # short at first, because the task may expire


def normalize_result(value: object) -> object:
    try:
        normalized = normalize_json(value)
        check_kept("result", value)
        return normalized
    except Exception as error:
        unstorable = UnstorableResult("the task", error)
        unstorable.pgqueue_error_type = class_path(type(error))  # as Django's own backend reports it
        raise unstorable from error
