"""Marks tasks as unique."""

from collections.abc import Callable, Sequence
from typing import Any, TypeVar, overload
from weakref import WeakKeyDictionary

from ..errors import InvalidArgumentError
from ..times import Duration
from .compat import InvalidTask, Task
from .keys import check_names
from .options import Options, Uniqueness, read_uniqueness

T = TypeVar("T")
marked: WeakKeyDictionary[Any, Uniqueness] = WeakKeyDictionary()  # by function, because using() copies a Task


@overload
def unique(task: T) -> T: ...
@overload
def unique(
    *,
    latest: bool = False,
    key: Sequence[str] | None = None,
    debounce: Duration | None = None,
    max_delay: Duration | None = None,
) -> Callable[[T], T]: ...
def unique(
    task: Any = None,
    *,
    latest: bool = False,
    key: Sequence[str] | None = None,
    debounce: Duration | None = None,
    max_delay: Duration | None = None,
) -> Any:
    """Put it above @task. While a task with the same arguments is pending, enqueue() returns that one's result.

    With latest, a run starts after the last enqueue has committed, and has its arguments. key names the parameters that
    are compared. debounce postpones the task on each enqueue, to at most max_delay after the first.
    """
    try:
        rule = read_uniqueness("@unique", {"LATEST": latest, "KEY": key, "DEBOUNCE": debounce, "MAX_DELAY": max_delay})
    except InvalidArgumentError as error:
        raise InvalidTask(f"{error}.") from None

    def mark(task: Task) -> Task:
        if not isinstance(task, Task):
            raise InvalidTask("@unique must be above @task.")
        check_names(task, rule.key or ())
        marked[task.func] = rule
        return task

    return mark if task is None else mark(task)


def uniqueness_of(options: Options, task: Task) -> Uniqueness | None:
    listed = Uniqueness() if task.module_path in options.unique_tasks else None
    return options.policy(task.module_path).get("unique") or marked.get(task.func) or listed
