"""Stores calls of a task with one query on Django's connection."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from django.db import OperationalError, transaction

from .. import session
from ..caller import note_enqueue
from ..errors import RaceError
from ..notices import warn_once
from ..producer import RECEIPTS, Receipt, receipt, rejection
from ..request import as_items
from .context import current_task
from .options import Options
from .races import explain, fresh_read, is_stale_snapshot
from .request import Call
from .results import Stored, read_details

Enqueued = tuple[Stored, bool]  # the task, and whether it is new

OWN_KEY = (
    "it has enqueued itself while holding its own key, so no further run was added. "
    "Use @unique(latest=True), or raise pgqueue.Snooze to run again later"
)


class Producer:
    def __init__(self, connection: Any, options: Options) -> None:
        self._connection, self._options = connection, options

    def one(self, call: Call) -> Enqueued:
        """A rejection leaves the caller's transaction usable."""
        args = dict(vars(call.request))
        function = "try_enqueue_unique" if args.pop("unique") else "try_enqueue"
        return self._store([call], lambda: [self._call(function, args)])[0]

    def many(self, calls: Sequence[Call]) -> list[Enqueued]:
        """Stores all calls or none: as with bulk_create, a rejection rolls back the enclosing atomic().

        Inside one, the database returns its rejections instead of raising them, because some races are harmless.
        """
        items = as_items(call.request for call in calls)
        args = {"items": items, "continue_on_conflict": self._connection.in_atomic_block}
        with transaction.mark_for_rollback_on_error(self._options.database):
            return self._store(calls, lambda: self._call("enqueue_many", args, RECEIPTS))

    def _call(self, function: str, args: dict[str, Any], result: str | None = None) -> Any:
        return session.fetch(
            *session.call(self._connection, function, args | {"namespace": self._options.namespace}, result)
        )

    def _store(self, calls: Sequence[Call], query: Callable[[], list[dict[str, Any]]]) -> list[Enqueued]:
        try:
            answers = list(zip(calls, self._send(query), strict=True))
        except RaceError as race:
            raise explain(self._options, race) from race
        races = [(call, answer) for call, answer in answers if isinstance(answer, RaceError)]
        holders = iter(fresh_read(self._options, races) if races else ())
        tasks = self._describe([(call, answer) for call, answer in answers if isinstance(answer, Receipt)])
        enqueued = [
            (next(tasks), answer.disposition == "CREATED") if isinstance(answer, Receipt) else (next(holders), False)
            for _, answer in answers
        ]
        note_enqueue()
        if (run := current_task()) and any(stored.id == run.id for stored, _ in enqueued):
            warn_once(run.name, OWN_KEY)
        return enqueued

    def _send(self, query: Callable[[], list[dict[str, Any]]]) -> list[Receipt | RaceError]:
        """Outside a transaction, the caller has no snapshot to keep, so a race is decided at READ COMMITTED."""
        if not self._connection.get_autocommit():
            return read_answers(query(), keep_races=True)
        try:
            return read_answers(query())
        except (RaceError, OperationalError) as error:
            if not is_stale_snapshot(error):
                raise
        with transaction.atomic(self._options.database), self._connection.cursor() as cursor:
            cursor.execute("set transaction isolation level read committed")
            return read_answers(query())

    def _describe(self, accepted: Sequence[tuple[Call, Receipt]]) -> Iterator[Stored]:
        """Yields each call's task. It reads only those that have run, or may have other arguments than the call."""
        payloads: dict[str, object] = {}  # by task ID, as far as the calls imply them
        known = []
        for call, answer in accepted:
            if answer.disposition != "REUSED" or (call.request.unique and not call.request.active_key):
                payloads[answer.task_id] = call.payload
            known.append(from_receipt(call, answer, payloads.get(answer.task_id, call.payload)))
        incomplete = {answer.task_id for _, answer in accepted if answer.attempt or answer.task_id not in payloads}
        details = read_details(self._connection, self._options.namespace, list(incomplete))
        return (details.get(stored.id, stored) for stored in known)


def from_receipt(call: Call, answer: Receipt, payload: object) -> Stored:
    return Stored(
        id=answer.task_id,
        name=call.request.task_name,
        payload=payload,
        queue=answer.queue or str(call.request.queue),
        status=answer.status or "READY",
        priority=answer.priority or 0,
        created_at=answer.created_at,
        run_after=answer.run_after,
    )


def read_answers(rows: list[dict[str, Any]], keep_races: bool = False) -> list[Receipt | RaceError]:
    answers: list[Receipt | RaceError] = []
    for row in rows:
        if row["error_code"] and len(rows) > 1:
            row["error_message"] = f"item {row['ordinal']}: {row['error_message']}"
        answer = rejection(row) if row["error_code"] else receipt(row)
        if isinstance(answer, Receipt) or (keep_races and isinstance(answer, RaceError)):
            answers.append(answer)
        else:
            raise answer
    return answers
