"""Reads tasks, queues, workers and schedules for people. The cost does not grow with the number of tasks."""

from ..arguments import as_text
from ..times import interval
from .access import Row, access, select
from .backend import PgqueueBackend

STATUSES = "READY", "SCHEDULED", "RETRYING", "BLOCKED", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED"
COUNT_LIMIT = 5000  # of pending tasks, which queue_stats must read

FIND = """select * from pgqueue.find_tasks(statuses => %s::text[], task_name => %s::text, queue => %s::text,
    before => %s::uuid, max_tasks => %s::integer, time_limit => %s::interval, failure_tasks => %s::boolean,
    namespace => %s::text)"""
# The planner expects 1,000 rows from each call. Without "limit 1", it would spend up to 200 ms on JIT compilation.
SUMMARIES = """with g (ids, namespace) as (select %s::text[]::uuid[], %s::text)
    select s.*, s.run_after > clock_timestamp() as deferred, w.started, a.error_type, d.*,
        a.outcome = 'DISCARDED' and a.finished_at = s.finished_at as gave_up
    from g cross join pgqueue.list_tasks(g.ids, g.namespace) with ordinality s
    left join (select w.* from g, pgqueue.list_wait_states(g.ids, g.namespace) w) w on w.task_id = s.id
    left join lateral (
        select a.error_type, a.outcome, a.finished_at from pgqueue.list_attempts(s.id, g.namespace) a
        where s.last_error is not null order by a.lease_number desc limit 1) a on true
    left join lateral (
        select (select e.superseded_by from pgqueue.explain_task(s.id, g.namespace) e limit 1) as superseded_by,
            (select x.expired from pgqueue.get_expiry(s.id, g.namespace) x limit 1) as expired,
            (select f.outdated from pgqueue.list_failure_links(array[s.id], g.namespace) f limit 1) as withdrawn
        where s.status = 'DISCARDED' offset 0) d on true
    order by s.ordinality"""
# Indented text grows with the product of its length and its depth, so a deeply nested value stays on one line.
PRETTY = "case when {0} @? 'strict $.**{{33}}' then {0}::text else jsonb_pretty({0}) end"
TASK = f"""select t.id, t.name, t.queue, t.status, t.priority, t.attempt, t.max_attempts, t.run_after, t.created_at,
    t.started_at, t.finished_at, t.cancel_requested_at, t.worker, t.active_key, t.resource_keys,
    e.waits_for as all_waits, e.superseded_by, e.fairness_key, {PRETTY.format("t.payload")} as payload,
    {PRETTY.format("t.result")} as result, {PRETTY.format("t.progress")} as progress,
    (select x.expires_at from pgqueue.get_expiry(t.id, t.namespace) x limit 1) as expires_at,
    array(select c from pgqueue.list_copies(t.id, t.namespace) c) as copies,
    array(select a from pgqueue.list_attempts(t.id, t.namespace) a) as attempts,
    array(select a from pgqueue.list_task_actions(t.id, namespace => t.namespace) a) as actions
    from (select * from pgqueue.get_task(%s::uuid, %s::text) limit 1) t,
        lateral (select * from pgqueue.explain_task(t.id, t.namespace) limit 1) e"""
SCHEDULES = """select s.*, s.task ->> 'task_name' as task_name, extract(epoch from s.every)::float as seconds
    from pgqueue.list_schedules(%s::text) s"""
STARTABLE = "select pgqueue.count_startable(array[%s::text], max_tasks => %s::integer, namespace => %s::text) as tasks"

WAITS = {  # by the first word of waits_for
    "task": "It follows the task {}, which has the same unique key.",
    "key": "The resource key {} is at its limit.",
    "sequence": "An earlier task of the sequence {} has not succeeded yet.",
    "pause": "An operator has paused it: {}.",
    "sleep": "It sleeps in the step {}.",
    "signal": "It waits for the signal {}.",
    "children": "It waits for the child tasks of the step {}.",
}


class Inspector:
    def __init__(self, backend: PgqueueBackend) -> None:
        self._backend = backend

    def _select(self, query: str, *params: object) -> list[Row]:
        with access(self._backend, "grant_reader"):
            return select(self._backend, query, *(as_text("a filter", p) if isinstance(p, str) else p for p in params))

    def find(
        self,
        statuses: list[str] | None,
        *,
        limit: int,
        name: str | None = None,
        queue: str | None = None,
        before: str | None = None,
        seconds: float,
        failure_tasks: bool = True,
    ) -> tuple[list[str], str | None]:
        """Returns IDs, newest first, and where to continue if the search has stopped at limit or after seconds."""
        [page] = self._select(FIND, statuses, name, queue, before, limit, interval(seconds), failure_tasks)
        return page["task_ids"], page["next_id"]

    def summaries(self, task_ids: list[str]) -> list[Row]:
        return self._select(SUMMARIES, task_ids)

    def task(self, task_id: str) -> Row | None:
        for summary, task in zip(self.summaries([task_id]), self._select(TASK, task_id), strict=False):
            task = summary | task
            return task | {"waits": self._waits(task) if task["status"] == "READY" else []}
        return None

    def _waits(self, task: Row) -> list[str]:
        reasons = []
        for wait in task["all_waits"] or ():
            kind, _, subject = wait.partition(" ")
            reasons.append(WAITS[kind].format(subject) if kind in WAITS else f"It waits for: {wait}.")
        if task["deferred"] and not reasons:
            reasons.append("Its next attempt is not due yet." if task["attempts"] else "It is not due yet.")
        if task["queue"] in self._paused_queues():
            reasons.append("Its queue is paused.")
        if not any(serves(worker, task) for worker in self.workers()):
            reasons.append(f"No running worker takes it from the queue {task['queue']}.")
        return reasons or ["It is due, and waits for a free worker."]

    def _paused_queues(self) -> set[str]:
        return {row["queue"] for row in self._select("select queue from pgqueue.list_pauses(%s::text)")}

    def queue_names(self) -> list[str]:
        stored = {row["name"] for row in self._select("select * from pgqueue.list_queues(%s::text) q (name)")}
        return sorted(stored | self._backend.queues)

    def has_backlog(self) -> bool:
        """Whether too many tasks are pending to count them cheaply."""
        return self.find(["READY", "RUNNING"], limit=COUNT_LIMIT, seconds=1)[1] is not None

    def queue_counts(self) -> list[Row]:
        """Unlike the other methods, it reads all pending tasks."""
        return self._select("select * from pgqueue.queue_stats(%s::text)")

    def queue_samples(self) -> list[Row]:
        """Counts only the tasks that could start now, up to COUNT_LIMIT in each queue."""
        paused = self._paused_queues()
        return [
            {
                "queue": name,
                "paused": name in paused,
                "startable": self._select(STARTABLE, name, COUNT_LIMIT)[0]["tasks"],
            }
            for name in self.queue_names()
        ]

    def workers(self) -> list[Row]:
        return self._select("select * from pgqueue.list_workers(%s::text)")

    def schedules(self) -> list[Row]:
        return self._select(SCHEDULES)


def serves(worker: Row, task: Row) -> bool:
    has_queue = worker["queues"] is None or not {"*", task["queue"]}.isdisjoint(worker["queues"])
    return not worker["expired"] and has_queue and task["name"] in (worker["task_names"] or [task["name"]])
