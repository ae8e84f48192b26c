"""Waits for child tasks. The waits have the names that Go gives them, so that either can continue a parent."""

from collections import Counter
from collections.abc import Callable
from typing import Any

from .child import Child
from .envelope import readable_result
from .errors import ChildTimeout, InvalidArgumentError, NoKey, UnknownTaskError, Unsuccessful
from .times import Duration

PENDING = ("READY", "RUNNING")
Wait = Callable[[str, str, str, Duration, int], tuple[bool, list[Any]]]  # Steps._await_children


class Children:
    """Each wait suspends the parent, and raises ChildTimeout at its deadline. The children then keep running."""

    def __init__(self, name: str, ids: list[str], wait: Wait, on_error: Callable[[str, Exception], None]) -> None:
        self.ids = ids
        self._name, self._await, self._on_error = name, wait, on_error
        self._calls: Counter[str] = Counter()
        self._returned: set[str] = set()

    def await_all(self, timeout: Duration) -> list[Child]:
        """Returns the children in the order of their requests, or raises Unsuccessful if any did not succeed."""
        return self._wait("all", timeout)

    def await_first(self, timeout: Duration) -> Child:
        """Returns the first child to finish, or raises Unsuccessful if that one did not succeed."""
        return self._wait("first", timeout)[0]

    def await_first_success(self, timeout: Duration) -> Child:
        """Returns the first child to succeed, or raises Unsuccessful if all have finished without success."""
        return self._wait("first success", timeout)[0]

    def _next_wait(self, condition: str) -> str:
        return f"{condition} of {self._name}" + (f" ({n + 1})" if (n := self._calls[condition]) else "")

    def _wait(self, condition: str, timeout: Duration) -> list[Child]:
        if condition in self._returned:
            raise InvalidArgumentError(f"the {condition} of step {self._name!r} was already returned: use await_all")
        name = self._next_wait(condition)
        self._calls[condition] += 1
        until = condition.upper().replace(" ", "_")
        timed_out, rows = self._await(name, self._name, until, timeout, len(self.ids))
        children = [as_child(row) for row in rows]
        if first := [child for child in children if rows[child.index]["first"]][:1]:
            self._returned.add(condition)
        error: ChildTimeout | Unsuccessful
        among = f"of {len(children)} children in step {self._name!r}"
        if timed_out:
            error = ChildTimeout(f"timed out: {sum(c.status in PENDING for c in children)} {among} had not finished")
        elif failed := [child for child in first or children if child.status != "SUCCESSFUL"]:
            child = failed[0]
            reason = f"child {child.id} is {child.status or 'deleted'}: {child.error or 'no error'}"
            error = Unsuccessful(f"{len(failed)} {among} failed: {reason}", child.id, child.status)
        elif condition != "all" and not first:
            error = Unsuccessful(f"step {self._name!r} has no children")
        else:
            return first or children
        error.children = children
        self._on_error(name, error)
        raise error


def as_child(row: dict[str, Any]) -> Child:
    fields = row["ordinal"] - 1, row["task_id"], row["status"], row["error"]
    if row["result_lost"]:
        lost = UnknownTaskError(
            f"child {row['task_id']} succeeded, but was deleted before it became a child; "
            "to read its result, keep its retention at least as long as its window"
        )
        return Child(*fields, None, lost)
    try:
        return Child(*fields, readable_result(row["task_id"], row["result"]))
    except NoKey as error:
        return Child(*fields, None, error)
