"""What people do to tasks. An action returns a remark, which may be empty, or raises Refused."""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple
from uuid import uuid4

from ..arguments import as_text
from ..session import fetch
from .access import Refused, access, select
from .backend import PgqueueBackend

Action = Callable[[PgqueueBackend, str, list[str]], str]  # gets one task's ID, and those of all selected tasks

# The timeout keeps a request from waiting for a running task's transaction.
CONTEXT = """select to_json(set_config('lock_timeout', '2s', true))::text as result
    from pgqueue.set_audit_context(%s::text, nullif(%s::text, ''), %s::uuid)"""
RETRY = "select * from pgqueue.retry(%s::uuid, keep_order_with => %s::text[]::uuid[], namespace => %s::text)"
MAX_ACTOR_BYTES = 200


class Outcome(NamedTuple):
    task_id: str
    done: bool
    remark: str


def perform(
    backend: PgqueueBackend, action: Action, task_ids: Iterable[str], actor: str, reason: str
) -> Iterator[Outcome]:
    """Changes each task in its own transaction, oldest first. They share one entry in the audit log."""
    selected, bulk_id = sorted(set(task_ids)), str(uuid4())
    actor = actor.encode()[:MAX_ACTOR_BYTES].decode(errors="ignore")
    for task_id in selected:
        try:
            with access(backend, "grant_admin"):
                fetch(backend.connection, CONTEXT, (actor, as_text("the reason", reason), bulk_id))
                outcome = Outcome(task_id, True, action(backend, task_id, selected))
        except Refused as refusal:
            outcome = Outcome(task_id, False, str(refusal))
        yield outcome


def retry(backend: PgqueueBackend, task_id: str, selected: list[str]) -> str:
    [row] = select(backend, RETRY, task_id, selected)
    if not row["holds_key"] and row["key_holder_id"]:
        return f"The pending task {row['key_holder_id']} has the same unique key, and both will run."
    return ""


def cancel(backend: PgqueueBackend, task_id: str, selected: list[str]) -> str:
    """Also gives up a task that has failed, which lets its sequence continue."""
    found = select(backend, "select status from pgqueue.get_task(%s::uuid, %s::text)", task_id)
    if found and found[0]["status"] == "SUCCESSFUL":
        raise Refused("A task that has succeeded cannot be cancelled.")
    if found and found[0]["status"] in ("FAILED", "LOST", "DISCARDED"):
        select(backend, "select from pgqueue.discard(%s::uuid, %s::text)", task_id)
        return ""
    [row] = select(backend, "select pgqueue.cancel(%s::uuid, %s::text) as status", task_id)
    return "It is running, and is told to stop at its worker's next heartbeat." if row["status"] == "RUNNING" else ""


def run_now(backend: PgqueueBackend, task_id: str, selected: list[str]) -> str:
    [row] = select(backend, "select * from pgqueue.run_now(array[%s::uuid], namespace => %s::text)", task_id)
    if row["status"] != "READY":
        raise Refused(f"Only a READY task can run now, and this one is {row['status'] or 'unknown'}.")
    if row["run_after"] is None:
        raise Refused("It has expired, or another transaction is using it.")
    if row["waits_for"]:
        return f"It still waits for: {row['waits_for']}."
    return "Its queue is paused." if row["paused"] else ""
