"""The Tasks API: django.tasks from Django 6 on, and before that the backport django-tasks, 0.11 or later.

On Django 6, a package may still use the backport's @task, which creates the class that the backend names.
"""

from dataclasses import fields
from importlib.util import find_spec
from typing import Any

import django

if django.VERSION >= (6, 0):
    from django.tasks import exceptions, task_backends
    from django.tasks.backends.base import BaseTaskBackend
    from django.tasks.base import Task, TaskContext, TaskError, TaskResult, TaskResultStatus
    from django.tasks.signals import task_enqueued, task_finished, task_started
    from django.utils.json import normalize_json
elif django.VERSION >= (5, 2) and find_spec("django_tasks"):
    from django_tasks import exceptions, task_backends
    from django_tasks.backends.base import BaseTaskBackend
    from django_tasks.base import Task, TaskContext, TaskError, TaskResult, TaskResultStatus
    from django_tasks.signals import task_enqueued, task_finished, task_started
    from django_tasks.utils import normalize_json
else:
    raise ImportError("pgqueue.django needs Django 6, or Django 5.2 and the package django-tasks")

__all__ = [
    "API_MODULE",
    "API_MODULES",
    "BaseBackend",
    "InvalidTask",
    "Task",
    "TaskContext",
    "TaskError",
    "TaskException",
    "TaskResult",
    "TaskResultDoesNotExist",
    "new_result",
    "normalize_json",
    "task_backends",
    "task_enqueued",
    "task_finished",
    "task_started",
]

API_MODULES = "django.tasks", "django_tasks"
API_MODULE: str = Task.__module__.removesuffix(".base")  # the one in use
InvalidTask = getattr(exceptions, "InvalidTask", None) or exceptions.InvalidTaskError
TaskException = exceptions.TaskException
TaskResultDoesNotExist = exceptions.TaskResultDoesNotExist

# Only django-tasks 0.11 has metadata and the status SUCCEEDED.
HAS_METADATA = any(field.name == "metadata" for field in fields(TaskResult))
SUCCESSFUL = "SUCCEEDED" if "SUCCEEDED" in TaskResultStatus.values else "SUCCESSFUL"


class BaseBackend(BaseTaskBackend):
    if HAS_METADATA:

        def save_metadata(self, result_id: str, metadata: dict[str, Any]) -> None:
            raise NotImplementedError("pgqueue stores no task metadata: use current_task().set_progress().")


def new_result(*, status: str, return_value: object, **values: object) -> TaskResult:
    if HAS_METADATA:
        values["metadata"] = {}
    result = TaskResult(status=TaskResultStatus(SUCCESSFUL if status == "SUCCESSFUL" else status), **values)
    object.__setattr__(result, "_return_value", return_value)
    return result
