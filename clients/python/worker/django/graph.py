"""The waits around selected tasks, which decide the order of an action and what it does to other tasks."""

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from itertools import pairwise

from .access import Row

UNSUCCESSFUL = "FAILED", "LOST", "DISCARDED"


class Graph:
    def __init__(self, tasks: dict[str, Row], waits: Iterable[Row]) -> None:
        """tasks has rows of list_wait_states by ID, and waits those of list_waits."""
        self.tasks = tasks
        self._waiters: dict[str, list[Row]] = defaultdict(list)
        for wait in waits:
            if wait["task_id"] in tasks:  # it may have been pruned between the two reads
                self._waiters[wait["awaited_id"]].append(wait)

    def waiters(self, task_id: str, *kinds: str) -> Iterator[tuple[str, str | None]]:
        """Yields the tasks that wait for this one, each with what ends its wait."""
        return ((wait["task_id"], wait["until"]) for wait in self._waiters[task_id] if wait["kind"] in kinds)

    def position(self, task_id: str) -> tuple[float, str]:
        """Sorts the tasks of a sequence as the argument keep_order_with of pgqueue.retry does."""
        task = self.tasks[task_id]
        number = task["sequence_number"] if task["former_number"] is None else task["former_number"]
        return float("inf") if number is None else number, task_id

    def sequences(self, task_ids: Iterable[str]) -> dict[str, list[str]]:
        found = defaultdict(list)
        for task_id in task_ids:
            if (key := self.tasks[task_id]["sequence_key"]) is not None:
                found[key].append(task_id)
        return found

    def in_sequence_order(self, task_ids: list[str]) -> list[str]:
        """Reorders the tasks of each sequence among themselves."""
        lines = {key: iter(sorted(ids, key=self.position)) for key, ids in self.sequences(task_ids).items()}
        return [next(lines[key]) if (key := self.tasks[i]["sequence_key"]) in lines else i for i in task_ids]

    def overtaken_by(self, task_ids: Iterable[str]) -> Iterator[tuple[str, str, str]]:
        """Yields each task that is in a sequence and waits for these, after the key and the last of them in it."""
        for key, ids in self.sequences(task_ids).items():
            seen = set(ids)
            for task_id in sorted(ids, key=self.position, reverse=True):
                pending = [task_id]
                while pending:
                    waiters = {i for i, _ in self.waiters(pending.pop(), "member", "child", "latest")} - seen
                    seen |= waiters
                    pending += waiters
                    for waiter in waiters:
                        if self.tasks[waiter]["in_sequence"] and self.tasks[waiter]["sequence_key"] == key:
                            yield key, task_id, waiter

    def waiters_first(self, task_ids: list[str]) -> list[str]:
        """Reorders tasks so that each comes after those that wait for it, directly or through others."""
        behind: dict[str, list[str]] = {}
        for ids in self.sequences(i for i, task in self.tasks.items() if task["in_sequence"]).values():
            ids.sort(key=lambda i: self.tasks[i]["sequence_number"])
            behind |= {first: [second] for first, second in pairwise(ids)}
        selected, seen, order = set(task_ids), set(), []
        stack = [(task_id, False) for task_id in reversed(task_ids)]  # a sequence can be too long for recursion
        while stack:
            task_id, finished = stack.pop()
            if finished and task_id in selected:
                order.append(task_id)
            elif task_id not in seen:
                seen.add(task_id)
                waiters = [i for i, _ in self.waiters(task_id, "member", "child", "latest")] + behind.get(task_id, [])
                stack += [(task_id, True), *((i, False) for i in waiters)]
        return order

    def revived_with(self, task_ids: Iterable[str], revived: Container[str] = ()) -> set[str]:
        """Returns the other tasks that a retry of these makes READY, because they were discarded for lack of one.

        revived has the tasks that have become READY since the graph was read.
        """

        def revives(member: str, task_id: str, until: str | None) -> bool:
            task = self.tasks[task_id]
            blamed = task["status"] == "DISCARDED" and f"member {member}" in task["waits_for"]
            return blamed and task_id not in revived and not (task["past_expiry"] or task["failure_task_started"])

        return self._spread(task_ids, revives)

    def discarded_with(self, task_ids: Iterable[str]) -> set[str]:
        """Returns the other tasks that need the success of one of these."""
        return self._spread(task_ids, lambda member, task_id, until: until == "SUCCESS")

    def _spread(self, task_ids: Iterable[str], follows: Callable[[str, str, str | None], bool]) -> set[str]:
        given = set(task_ids)
        found, pending = set(), list(given)
        while pending:
            member = pending.pop()
            for task_id, until in self.waiters(member, "member"):
                if task_id not in given and task_id not in found and follows(member, task_id, until):
                    found.add(task_id)
                    pending.append(task_id)
        return found

    def held_by(self, task_ids: set[str], *kinds: str) -> set[str]:
        """Returns the other tasks that would stop waiting for one of these if it were discarded."""
        waits = (wait for task_id in task_ids for wait in self.waiters(task_id, *kinds))
        return {task_id for task_id, until in waits if until not in (None, "SEAL")} - task_ids

    def next_in_turn(self, leaving: set[str]) -> set[str]:
        """Returns the READY tasks that become the first of their sequences when these have left."""
        found = set()
        for first in (task_id for task_id in leaving if self.tasks[task_id]["has_turn"]):
            task_id: str | None = first
            passed = set()  # the waits were not read in one snapshot, so they could form a loop
            while task_id in leaving and task_id not in passed:
                passed.add(task_id)
                task_id = next((i for i, _ in self.waiters(task_id, "turn")), None)
            if task_id and task_id not in leaving and self.tasks[task_id]["status"] == "READY":
                found.add(task_id)
        return found
