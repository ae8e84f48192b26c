"""System checks of a backend's settings. They do not connect to the database."""

from collections.abc import Iterator

from django.apps import apps
from django.core.checks import CheckMessage, Error, Warning
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from ..errors import QueueError
from .compat import InvalidTask
from .declarations import to_schedule
from .lookup import find_defined_task, find_task
from .options import Options
from .request import check_keys


def check_backend(alias: str, settings: object) -> Iterator[CheckMessage]:
    if not apps.is_installed(__package__):
        yield Error(f"TASKS[{alias!r}] needs {__package__!r} in INSTALLED_APPS.", id="pgqueue.E001")
    try:
        options = Options(alias, settings)
    except ImproperlyConfigured as error:
        yield Error(str(error), id="pgqueue.E002")
        return
    try:
        _ = options.connection
    except ImproperlyConfigured as error:
        yield Error(str(error), hint="Name a PostgreSQL database in the option DATABASE.", id="pgqueue.E003")
    for path in options.hooks:
        try:
            import_string(path)
        except ImportError as error:
            yield Error(f"HOOKS of TASKS[{alias!r}]: {error}", id="pgqueue.E002")
    yield from check_tasks(options)
    yield from check_schedules(options)


def check_tasks(options: Options) -> Iterator[CheckMessage]:
    for option, paths in ("UNIQUE_TASKS", options.unique_tasks), ("TASK_OPTIONS", list(options.task_policies)):
        for path in paths:
            try:
                task = find_defined_task(path)  # under a former path, the settings would have no effect
            except (InvalidTask, ImportError) as error:
                yield unknown_path(options, option, path, error)
                continue
            try:
                check_keys(options, task)
            except InvalidTask as error:
                yield Error(f"TASK_OPTIONS of TASKS[{options.alias!r}]: {error}", id="pgqueue.E002")


def check_schedules(options: Options) -> Iterator[CheckMessage]:
    for name, entry in options.schedules.items():
        option = f"SCHEDULES[{name!r}]"
        try:
            find_task(entry["task"])
        except (InvalidTask, ImportError) as error:
            yield unknown_path(options, option, entry["task"], error)
            continue
        try:
            request = to_schedule(options, name, entry).task
        except (InvalidTask, QueueError, TypeError, ValueError) as error:
            yield Error(f"{option} of TASKS[{options.alias!r}]: {error}", id="pgqueue.E002")
            continue
        if request.unique:
            yield Warning(
                f"{option} of TASKS[{options.alias!r}] runs the unique task {request.task_name}, so a tick coalesces "
                "with a pending manual enqueue or an earlier tick.",
                hint="If that is intended, add 'pgqueue.W002' to SILENCED_SYSTEM_CHECKS.",
                id="pgqueue.W002",
            )


def unknown_path(options: Options, option: str, path: str, error: Exception) -> Error:
    message = f"{option} of TASKS[{options.alias!r}] has the unknown path {path!r}."
    return Error(message, hint=str(error), id="pgqueue.E004")
