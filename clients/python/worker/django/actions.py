"""What people do to tasks, with the order, warnings and refusals of the CLI's commands in internal/ops."""

import re
from bisect import bisect_right, insort
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Container, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import cached_property
from hashlib import sha256
from typing import NamedTuple
from uuid import uuid4

from ..arguments import as_text
from ..session import fetch
from .access import Busy, Refused, Row, access, select
from .backend import PgqueueBackend
from .graph import UNSUCCESSFUL, Graph
from .inspection import SUMMARIES
from .labels import state

# The timeout keeps a request from waiting for a running task's transaction.
CONTEXT = """select to_json(set_config('lock_timeout', '2s', true))::text as result
    from pgqueue.set_audit_context(%s::text, nullif(%s::text, ''), %s::uuid, nullif(%s::text, ''))"""
MATCH = "select to_json(true)::text as result from pgqueue.require_match(%s::text[], queue => %s::text)"
GIVEN = "with g (ids, namespace) as (select %s::text[]::uuid[], %s::text) "
STATES = f"""{GIVEN} select w.*, f.failure_task_status, f.failure_task_started, f.failed_task_id, f.outdated
    from (select w.* from g, pgqueue.list_wait_states(g.ids, g.namespace) w) w
    left join (select f.* from g, pgqueue.list_failure_links(g.ids, g.namespace) f) f using (task_id)"""
DEPENDENTS = """select * from pgqueue.list_waits(%s::text[]::uuid[], dependents => true, transitive => true,
    namespace => %s::text)"""
MEMBERS = """select * from pgqueue.list_waits(%s::text[]::uuid[], max_neighbors => %s::integer, namespace => %s::text)
    where kind = 'member'"""
COPIES = f"""{GIVEN} select i as id, array_agg(c.copy_id order by c.ordinality) as copies
    from g, unnest(g.ids) i, pgqueue.list_copies(i, g.namespace) with ordinality c where c.copy_id <> i group by i"""
KEYED = "select * from pgqueue.explain_duplicates(%s::text[]::uuid[], %s::text)"
HOLDER = "select i as holder_id from pgqueue.duplicate_holder(%s::uuid, %s::text) i"
OUTDATED = """select task_id, newer_id from pgqueue.explain_latest(%s::text[]::uuid[], %s::text)
    where newer_id is not null"""
HASHES = "select task_id, encode(hash, 'hex') as hash from pgqueue.list_payloads(%s::text[]::uuid[], true, %s::text)"
RETRY = """select * from pgqueue.retry(%s::uuid, keep_order_with => nullif(%s::text[]::uuid[], '{}'),
    namespace => %s::text)"""
RETRY_MANY = "select i from pgqueue.retry_many(%s::text[]::uuid[], %s::boolean, %s::text) i"
DISCARD_MANY = """select i from pgqueue.discard_many(%s::text[]::uuid[], %s::boolean,
    unrelated_statuses => %s::text[], namespace => %s::text) i"""
RUN_NOW = f"""{GIVEN} select r.*, exists(select from pgqueue.list_past_expiry(g.ids, g.namespace)) as past_expiry
    from g, pgqueue.run_now(g.ids, namespace => g.namespace) r"""

MAX_ACTOR_BYTES = 200
MAX_IDS = 10_000  # in one call
CHUNK = 1000  # the tasks of one transaction, which claims skip until it commits
MAX_PEERS = 100  # Only the nearest one that is still in the sequence matters.
SHOWN_NAMES = 3
TASK_IDS = re.compile(r"[0-9a-f-]{36}(, )?")
CHANGED = "Its arguments have changed, or it has a new warning, since the confirmation page was shown."

Transaction = Callable[[list[str]], AbstractContextManager[list[str]]]


class Outcome(NamedTuple):
    task_id: str
    done: bool
    remark: str


class Match(NamedTuple):
    """What the tasks were searched for."""

    statuses: list[str] | None = None
    queue: str | None = None


class Action:
    """One action on a fixed set of tasks. Only perform() changes anything, and the rest predicts what it will do."""

    done: str  # the past participle, for messages
    has_risks = True  # so that a warning must have been seen
    selection = ""  # for the audit log

    def __init__(self, backend: PgqueueBackend, task_ids: Iterable[str], left_out: Iterable[str] = ()) -> None:
        """left_out has the selected tasks that a preview has refused. A retry still keeps the order with them."""
        self._backend = backend
        self.ids = sorted(set(task_ids))
        self._tasks = self._states({*self.ids, *left_out})

    @cached_property
    def refusals(self) -> dict[str, str]:
        """Why the action cannot apply to a task, by ID."""
        found = {i: self._refusal(self._tasks[i]) if i in self._tasks else "It does not exist." for i in self.ids}
        return {task_id: reason for task_id, reason in found.items() if reason}

    @cached_property
    def accepted(self) -> list[str]:
        return [task_id for task_id in self.ids if task_id not in self.refusals]

    @cached_property
    def warnings(self) -> dict[str, list[str]]:
        """The risks for each accepted task, by ID."""
        return {task_id: list(self._warnings(self._tasks[task_id])) for task_id in self.accepted}

    def counts(self) -> list[str]:
        """For each type, most frequent first, the number of accepted tasks in each displayed state, if several."""
        if len(self.accepted) < 2:
            return []
        states: dict[str, Counter[str]] = defaultdict(Counter)
        for task in filter(None, map(self._summaries.get, self.accepted)):
            states[task["name"]][state(task).lower()] += 1
        return [
            f"{name}: " + ", ".join(f"{count:,} {label}" for label, count in states[name].most_common())
            for name in sorted(states, key=lambda name: (-sum(states[name].values()), name))
        ]

    def consequences(self) -> list[str]:
        """What happens besides the change to the accepted tasks."""
        return [f"{text}: {tally(names)}." for text, names in self._consequences().items() if names]

    def fingerprints(self) -> list[str]:
        """Identifies the present arguments of each accepted task, and each kind of risk that it has."""
        return [mark for row in self._read(HASHES, self.accepted) for mark in self._fingerprints(row)]

    def perform(
        self, actor: str, reason: str, confirmed: Container[str] | None = None, match: Match | None = None
    ) -> Iterator[Outcome]:
        """Changes unrelated tasks in chunks, and then the others one by one, in a safe order.

        They share one entry in the audit log. With the fingerprints of a preview in confirmed, it refuses the tasks
        that have changed since. With match, it refuses those that have ceased to match.
        """
        actor, bulk_id = actor.encode()[:MAX_ACTOR_BYTES].decode(errors="ignore"), str(uuid4())
        warnings = self.warnings  # as they are before the first change

        @contextmanager
        def transaction(task_ids: list[str]) -> Iterator[list[str]]:
            """Yields those of the tasks that are still as they were confirmed."""
            with access(self._backend, "grant_admin"):
                context = actor, as_text("the reason", reason), bulk_id, self.selection
                fetch(self._backend.connection, CONTEXT, context)
                if match is not None:
                    fetch(self._backend.connection, MATCH, (match.statuses, match.queue))
                changed = self._changed([i for i in task_ids if i in warnings], confirmed)
                yield [task_id for task_id in task_ids if task_id not in changed]

        done: set[str] = set()
        for start in range(0, len(self.accepted), CHUNK):
            for task_id in self._change_chunk(self.accepted[start : start + CHUNK], transaction):
                done.add(task_id)
                yield Outcome(task_id, True, "")
        if len(done) == len(self.ids):
            return
        self._recheck([i for i in self.accepted if i not in done])
        for task_id in [i for i in self._order() if i not in done] + [i for i in self.ids if i not in self._tasks]:
            try:
                with transaction([task_id]) as unchanged:
                    if not unchanged:
                        raise Refused(CHANGED)
                    outcome = Outcome(task_id, True, self._change(task_id))
            except Refused as refusal:
                outcome = Outcome(task_id, False, str(refusal))
            yield outcome

    def _change_chunk(self, task_ids: list[str], transaction: Transaction) -> Iterator[str]:
        """Yields the tasks that it has changed. The single calls report why another cannot be."""
        try:
            with transaction(task_ids) as unchanged:
                done = self._change_unrelated(unchanged)
        except Busy:  # try each half, so that only the task at fault is left
            if half := len(task_ids) // 2:
                yield from self._change_chunk(task_ids[:half], transaction)
                yield from self._change_chunk(task_ids[half:], transaction)
        except Refused:
            return
        else:
            yield from done

    def _change_unrelated(self, task_ids: list[str]) -> list[str]:
        """Changes those of the tasks whose order does not matter, without waiting for one, and returns them."""
        return []

    def _recheck(self, task_ids: list[str]) -> None:
        """Is called with the tasks that are left to _change, before the first of them."""

    def _refusal(self, task: Row) -> str | None:
        raise NotImplementedError

    def _warnings(self, task: Row) -> Iterator[str]:
        raise NotImplementedError

    def _change(self, task_id: str) -> str:
        """Returns a remark, which may be empty, or raises Refused. The prediction in refusals may be outdated."""
        raise NotImplementedError

    def _consequences(self) -> dict[str, list[str]]:
        """Returns the names of the affected tasks under each heading."""
        return {}

    def _order(self) -> list[str]:
        return [task_id for task_id in self.ids if task_id in self._tasks]

    def _changed(self, task_ids: list[str], confirmed: Container[str] | None) -> set[str]:
        if confirmed is None or not task_ids:
            return set()
        rows = select(self._backend, HASHES, task_ids)
        return {row["task_id"] for row in rows if any(mark not in confirmed for mark in self._fingerprints(row))}

    def _fingerprints(self, payload: Row) -> list[str]:
        risks = self.warnings[payload["task_id"]] if self.has_risks else []
        facts = payload["hash"], *(TASK_IDS.sub("", risk) for risk in risks)
        return [sha256(repr((payload["task_id"], fact)).encode()).hexdigest()[:16] for fact in facts]

    @cached_property
    def _summaries(self) -> dict[str, Row]:
        """Their waits_for also names the step in which a task is suspended."""
        return {row["id"]: row for row in self._read(SUMMARIES, self.ids)}

    @cached_property
    def _graph(self) -> Graph:
        waits = self._read(DEPENDENTS, self.ids)
        return Graph(self._tasks | self._states({wait["task_id"] for wait in waits} - self._tasks.keys()), waits)

    def _names(self, task_ids: Iterable[str]) -> list[str]:
        return [self._graph.tasks[task_id]["name"] for task_id in task_ids]

    def _states(self, task_ids: Collection[str]) -> dict[str, Row]:
        return {row["task_id"]: row for row in self._read(STATES, task_ids)}

    def _read(self, query: str, task_ids: Collection[str], *params: object) -> list[Row]:
        ids, rows = list(task_ids), []
        for start in range(0, len(ids), MAX_IDS):
            with access(self._backend, "grant_admin"):
                rows += select(self._backend, query, ids[start : start + MAX_IDS], *params)
        return rows


class Retry(Action):
    done = "retried"
    skips_duplicates = False

    def __init__(self, backend: PgqueueBackend, task_ids: Iterable[str], left_out: Iterable[str] = ()) -> None:
        super().__init__(backend, task_ids, left_out)
        self._revived: set[str] = set()  # by the retries so far, directly or with a member
        self._placed: dict[str, list[tuple[float, str]]] = defaultdict(list)  # by sequence, the tasks to pass
        # Tasks that returned one by one may be out of order. The first retry orders them.
        self._unordered = [task_id for task_id, task in self._tasks.items() if task["in_sequence"]]

    def _refusal(self, task: Row) -> str | None:
        if task["status"] not in UNSUCCESSFUL:
            return f"It is {task['status']}."
        if task["outdated"]:
            return "It is a failure task that was withdrawn or replaced."
        if task["failure_task_status"] == "RUNNING":
            return "Its failure task is running."
        if task["failure_task_started"]:
            return "Its failure task has started, and may have undone its work."
        if task["past_expiry"]:
            return "Its expiry has passed."
        return None

    @cached_property
    def _copies(self) -> dict[str, list[str]]:
        return {row["id"]: row["copies"] for row in self._read(COPIES, self.accepted)}

    @cached_property
    def _keyed(self) -> dict[str, Row]:
        return {row["task_id"]: row for row in self._read(KEYED, self.accepted)}

    @cached_property
    def _key_counts(self) -> Counter[str]:
        return Counter(row["key_hash"] for row in self._keyed.values())

    @cached_property
    def _newer(self) -> dict[str, str]:
        return {row["task_id"]: row["newer_id"] for row in self._read(OUTDATED, self.accepted)}

    def _warnings(self, task: Row) -> Iterator[str]:
        if newer := task["superseded_by"]:
            yield f"The newer task {newer} has replaced it. A retry runs the old arguments."
        if copies := [copy for copy in self._copies.get(task["task_id"], ()) if copy != newer]:
            yield f"It was copied to {', '.join(copies)}, so its work may be done twice."
        keyed = self._keyed.get(task["task_id"])
        if keyed and self._key_counts[keyed["key_hash"]] > 1:
            yield "Another selected task has the same unique key, and both will run."
        if keyed and keyed["holder_id"]:
            yield same_key(keyed["holder_id"])
        elif not newer and (latest := self._newer.get(task["task_id"])):
            yield f"The newer task {latest} has had the same key. A retry runs the old arguments."
        elif keyed and (latest := keyed["newer_id"]) and latest not in (newer, *copies):
            yield f"The newer task {latest} has had its own or its parent's key, so its work may be done twice."
        elif keyed and keyed["reason"] and not (keyed["newer_id"] or newer or copies):
            yield f"Work may be done twice, because {keyed['reason']}."
        if task["failure_task_status"] == "READY":
            yield "A retry discards its failure task, which has not started."

    def _consequences(self) -> dict[str, list[str]]:
        others = self._graph.revived_with(self.accepted)
        revived = others.union(self.accepted)
        groups = [i for i in revived if needs_success(self._graph.tasks[i])]
        waits = self._read(MEMBERS, groups, len(revived) + 1)  # enough to find one that is not revived
        members = self._states({wait["awaited_id"] for wait in waits} - revived)
        failed = {task_id for task_id, task in members.items() if task["status"] in UNSUCCESSFUL}
        return {
            "Discarded dependent tasks will run again": self._names(others),
            "Tasks will stay blocked, or be discarded again, unless you also retry the members of their group": (
                self._names({wait["task_id"] for wait in waits if wait["awaited_id"] in failed})
            ),
        }

    def _order(self) -> list[str]:
        """A task that has left its sequence is appended, so in this order hardly any has to be moved."""
        self._place(self._unordered)
        # The database moves a task ahead of one that waits for it, so the selected tasks before it must go there too.
        for key, task_id, waiter in self._graph.overtaken_by(self.accepted):
            insort(self._placed[key], (self._graph.position(task_id)[0] - 0.5, waiter))  # not for task_id itself
        return self._graph.in_sequence_order(super()._order())

    def _change_unrelated(self, task_ids: list[str]) -> list[str]:
        if self._unordered:  # only a single retry can order them, so leave one
            task_ids = [task_id for task_id in task_ids if task_id != self.accepted[0]]
        return [row["i"] for row in select(self._backend, RETRY_MANY, task_ids, self.skips_duplicates)]

    def _change(self, task_id: str) -> str:
        if task_id in self._revived:
            now = select(self._backend, STATES, [task_id])
            if not now or now[0]["status"] != "DISCARDED":  # it may even have run and failed already
                return ""
        returning = {task_id}
        if task_id not in self.refusals:
            returning |= self._graph.revived_with([task_id], self._revived)
        selected = returning & self._tasks.keys()
        peers = selected.union(*map(self._later_peers, selected), self._unordered) - {task_id}
        [row] = select(self._backend, RETRY, task_id, sorted(peers))
        self._unordered = []
        self._revived |= returning
        self._place(i for i in selected if not self._tasks[i]["in_sequence"])
        return same_key(row["key_holder_id"]) if not row["holds_key"] and row["key_holder_id"] else ""

    def _place(self, task_ids: Iterable[str]) -> None:
        for key, ids in self._graph.sequences(task_ids).items():
            for position in sorted(map(self._graph.position, ids)):
                insort(self._placed[key], position)

    def _later_peers(self, task_id: str) -> list[str]:
        """Returns the nearest tasks that this one must move ahead of when it returns to its sequence."""
        placed = self._placed[self._tasks[task_id]["sequence_key"]]
        start = bisect_right(placed, self._graph.position(task_id))
        return [peer for _, peer in placed[start : start + MAX_PEERS]]


class RetryExceptDuplicates(Retry):
    """Leaves the tasks as they are whose work another task may do."""

    selection = "(duplicates skipped)"
    skips_duplicates = True

    @cached_property
    def _explained(self) -> list[Row]:
        # A selected task counts as a request of its key even if it has expired, so leave out those that are refused.
        eligible = [i for i in self.ids if i in self._tasks and not Retry._refusal(self, self._tasks[i])]
        return self._read(KEYED, eligible)

    @cached_property
    def _keyed(self) -> dict[str, Row]:
        return {row["task_id"]: row for row in self._explained if not row["reason"]}

    @cached_property
    def _skipped(self) -> dict[str, str]:
        return skip_reasons(self._explained)

    def _recheck(self, task_ids: list[str]) -> None:
        self._skipped.update(skip_reasons(self._read(KEYED, [i for i in task_ids if i in self._keyed])))

    def _refusal(self, task: Row) -> str | None:
        return super()._refusal(task) or self._skipped.get(task["task_id"])

    def _change(self, task_id: str) -> str:
        if refusal := self._skipped.get(task_id):
            raise Refused(refusal)
        if task_id in self._keyed and select(self._backend, HOLDER, task_id):  # enqueued since _recheck
            raise Refused(skipped("a pending task holds its active key"))
        return super()._change(task_id)


class Cancel(Action):
    """Also gives up a task that has failed, which lets its sequence continue."""

    done = "cancelled"

    def _refusal(self, task: Row) -> str | None:
        ended = task["status"] == "SUCCESSFUL" or (task["status"] == "DISCARDED" and not task["in_sequence"])
        return f"It is {task['status']}." if ended else None

    def _warnings(self, task: Row) -> Iterator[str]:
        if task["failed_task_id"] and not task["outdated"]:
            yield f"It handles the failure of {task['failed_task_id']}. Its work, such as a refund, will remain undone."

    def _consequences(self) -> dict[str, list[str]]:
        graph, tasks = self._graph, self._graph.tasks
        others = graph.discarded_with(self.accepted)
        ended = others.union(self.accepted)
        halting = {i for i in others if tasks[i]["in_sequence"] and not tasks[i]["continue_sequence"]}
        released = graph.held_by(ended, "member", "latest") | (graph.next_in_turn(ended - halting) - ended)
        return {
            "Other tasks will stop waiting for these, and may start": self._names(released),
            "Dependent tasks will be discarded": self._names(others),
            "Of those, these will halt their sequences": self._names(halting),
            "Parents will see a discarded child": self._names(graph.held_by(ended, "child")),
            "Failure tasks will be enqueued": [tasks[i]["on_discard"] for i in ended if tasks[i]["on_discard"]],
        }

    def _order(self) -> list[str]:
        """No selected task may start because an earlier one has freed its turn, a resource key or a worker."""

        def stage(task_id: str) -> int:
            task = self._tasks[task_id]
            return 2 if task["status"] == "RUNNING" else 0 if task["waits_for"] else 1

        return self._graph.waiters_first(sorted(super()._order(), key=stage))

    def _change_unrelated(self, task_ids: list[str]) -> list[str]:
        rows = []
        for cancel, statuses in (True, ["READY"]), (False, ["FAILED", "LOST"]):
            if ids := [task_id for task_id in task_ids if self._tasks[task_id]["status"] in statuses]:
                rows += select(self._backend, DISCARD_MANY, ids, cancel, statuses)
        return [row["i"] for row in rows]

    def _change(self, task_id: str) -> str:
        found = select(self._backend, "select status from pgqueue.get_task(%s::uuid, %s::text)", task_id)
        if found and found[0]["status"] == "SUCCESSFUL":
            raise Refused("A task that has succeeded cannot be cancelled.")
        if found and found[0]["status"] in UNSUCCESSFUL:
            select(self._backend, "select from pgqueue.discard(%s::uuid, %s::text)", task_id)
            return ""
        [row] = select(self._backend, "select pgqueue.cancel(%s::uuid, %s::text) as status", task_id)
        running = row["status"] == "RUNNING"
        return "It is running, and is told to stop at its worker's next heartbeat." if running else ""


class RunNow(Action):
    done = "made due"
    has_risks = False

    def _refusal(self, task: Row) -> str | None:
        if task["status"] != "READY":
            return f"Only a READY task can run now, and this one is {task['status'] or 'unknown'}."
        if task["past_expiry"]:
            return "Its expiry has passed."
        return step_refusal(self._summaries.get(task["task_id"], {}).get("waits_for")) if task["suspended"] else None

    def _warnings(self, task: Row) -> Iterator[str]:
        if task["waits_for"]:
            yield f"It will still wait for: {', '.join(task['waits_for'])}."

    def _change(self, task_id: str) -> str:
        [row] = select(self._backend, RUN_NOW, [task_id])
        if refusal := self._refusal(row | {"suspended": False}) or step_refusal(row["waits_for"]):
            raise Refused(refusal)
        if row["run_after"] is None:
            raise Refused("Another transaction is using the task. Try again.")
        remarks = {f"It still waits for: {row['waits_for']}.": row["waits_for"], "Its queue is paused.": row["paused"]}
        return " ".join(text for text, applies in remarks.items() if applies)


def step_refusal(waits_for: str | None) -> str | None:
    """The due time of such a task is the timeout of its wait, which pgqueue.run_now leaves alone."""
    if waits_for and waits_for.startswith(("signal ", "children ")):
        return f"It waits for the {waits_for}, and Run now does not end that wait."
    return None


def skipped(reason: str) -> str:
    return f"It is skipped: {reason}. To run it anyway, include duplicates."


def skip_reasons(explained: list[Row]) -> dict[str, str]:
    return {row["task_id"]: skipped(row["reason"]) for row in explained if row["reason"]}


def same_key(holder: str) -> str:
    return f"The pending task {holder} has the same unique key, and both will run."


def needs_success(task: Row) -> bool:
    return any(wait.startswith("member ") or wait == f"group {task['task_id']} success" for wait in task["waits_for"])


def tally(names: list[str]) -> str:
    counts = sorted(Counter(names).items(), key=lambda item: (-item[1], item[0]))
    parts = [f"{name} ({count:,})" for name, count in counts[:SHOWN_NAMES]]
    if others := sum(count for _, count in counts[SHOWN_NAMES:]):
        parts.append(f"others ({others:,})")
    return ", ".join(parts)
