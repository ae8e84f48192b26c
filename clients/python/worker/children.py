"""Waits for child tasks. The waits have the names that Go gives them, so that either can continue a parent."""

from collections import Counter
from typing import TYPE_CHECKING

from .child import Child
from .errors import ChildTimeout, InvalidArgumentError, Unsuccessful
from .times import Duration

if TYPE_CHECKING:
    from .steps import Steps

PENDING = ("READY", "RUNNING")


class Children:
    """Each wait suspends the parent, and raises ChildTimeout at its deadline. The children then keep running."""

    def __init__(self, steps: "Steps", name: str, ids: list[str]) -> None:
        self.ids = ids
        self._steps, self._name = steps, name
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

    def _wait(self, condition: str, timeout: Duration) -> list[Child]:
        if condition in self._returned:
            raise InvalidArgumentError(f"the {condition} of step {self._name!r} was already returned: use await_all")
        self._calls[condition] += 1
        name = f"{condition} of {self._name}" + (f" ({n})" if (n := self._calls[condition]) > 1 else "")
        until = condition.upper().replace(" ", "_")
        timed_out, rows = self._steps._await_children(name, self._name, until, timeout, len(self.ids))
        children = [
            Child(r["ordinal"] - 1, r["task_id"], r["status"], r["error"], r["result"], r["result_lost"]) for r in rows
        ]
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
        self._steps._wait_failed(name, error)
        raise error
