"""The names of the Tasks API that the tests use, from Django or from the backport."""

from importlib import import_module

import django

MODULE = "django.tasks" if django.VERSION >= (6, 0) else "django_tasks"
tasks, exceptions, signals = (import_module(MODULE + name) for name in ("", ".exceptions", ".signals"))

task, default_task_backend = tasks.task, tasks.default_task_backend
TaskContext, TaskResult = tasks.TaskContext, tasks.TaskResult
task_enqueued, task_started, task_finished = signals.task_enqueued, signals.task_started, signals.task_finished
TaskException, TaskResultMismatch = exceptions.TaskException, exceptions.TaskResultMismatch
TaskResultDoesNotExist = exceptions.TaskResultDoesNotExist
InvalidTask = getattr(exceptions, "InvalidTask", None) or exceptions.InvalidTaskError
SUCCESSFUL = getattr(tasks.TaskResultStatus, "SUCCESSFUL", "SUCCEEDED")
