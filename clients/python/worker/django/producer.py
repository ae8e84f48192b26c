"""Stores calls of a task with one query on Django's connection."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from django.db import OperationalError, transaction

from .. import session
from ..caller import note_enqueue
from ..errors import RaceError
from ..notices import warn_once
from ..producer import RECEIPTS, Answer, Receipt, answer_of, answers_of
from ..request import encode_each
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
        args = call.fields()
        function = "try_enqueue_unique" if args.pop("unique", None) else "try_enqueue"
        return self._store([call], lambda: [answer_of(self._call(function, args))])[0]

    def many(self, calls: Sequence[Call]) -> list[Enqueued]:
        """Stores all calls or none: as with bulk_create, a rejection rolls back the enclosing atomic().

        Inside one, the database returns its rejections instead of raising them, because some races are harmless.
        """
        items = encode_each(Call.item, calls)
        args = {"items": items, "continue_on_conflict": self._connection.in_atomic_block}
        with transaction.mark_for_rollback_on_error(self._options.database):
            return self._store(calls, lambda: answers_of(self._call("enqueue_many", args, RECEIPTS), len(calls) > 1))

    def _call(self, function: str, args: dict[str, Any], result: str | None = None) -> Any:
        return session.fetch(
            *session.call(self._connection, function, args | {"namespace": self._options.namespace}, result)
        )

    def _store(self, calls: Sequence[Call], query: Callable[[], list[Answer]]) -> list[Enqueued]:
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

    def _send(self, query: Callable[[], list[Answer]]) -> list[Answer]:
        """Outside a transaction, the caller has no snapshot to keep, so a race is decided at READ COMMITTED."""
        if not self._connection.get_autocommit():
            return raise_rejection(query(), keep_races=True)
        try:
            return raise_rejection(query())
        except (RaceError, OperationalError) as error:
            if not is_stale_snapshot(error):
                raise
        with transaction.atomic(self._options.database), self._connection.cursor() as cursor:
            cursor.execute("set transaction isolation level read committed")
            return raise_rejection(query())

    def _describe(self, accepted: Sequence[tuple[Call, Receipt]]) -> Iterator[Stored]:
        """Yields each call's task. It reads only those that have run, or may have other arguments than the call."""
        payloads: dict[str, object] = {}  # by task ID, as far as the calls imply them
        known = []
        for call, answer in accepted:
            if answer.disposition != "REUSED" or call.policy.keyed_by_payload:
                payloads[answer.task_id] = call.payload
            known.append(from_receipt(call, answer, payloads.get(answer.task_id, call.payload)))
        incomplete = {answer.task_id for _, answer in accepted if answer.attempt or answer.task_id not in payloads}
        details = read_details(self._connection, self._options.namespace, list(incomplete))
        return (details.get(stored.id, stored) for stored in known)


def from_receipt(call: Call, answer: Receipt, payload: object) -> Stored:
    return Stored(
        id=answer.task_id,
        name=call.policy.name,
        payload=payload,
        queue=answer.queue or call.policy.task.queue_name,
        status=answer.status or "READY",
        priority=answer.priority or 0,
        created_at=answer.created_at,
        run_after=answer.run_after,
    )


def raise_rejection(answers: list[Answer], keep_races: bool = False) -> list[Answer]:
    for answer in answers:
        if not (isinstance(answer, Receipt) or (keep_races and isinstance(answer, RaceError))):
            raise answer
    return answers
