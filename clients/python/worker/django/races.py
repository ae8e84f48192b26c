"""Resolves the races for a key that are harmless, and explains the others."""

from collections.abc import Sequence
from typing import Any

from django.db import Error, connections

from ..errors import QueueError, RaceError, sqlstate
from ..session import fetch
from .connections import separate_connection
from .exceptions import UniqueEnqueueRace
from .options import Options
from .request import Call
from .results import TIMES, Stored, read_details

BEGIN = "begin isolation level read committed read only"
TIMEOUTS = "set local lock_timeout = '100ms'; set local statement_timeout = '2s'"
HOLDER = f"""select (select to_jsonb(r)::text from (
    select t.task_id as id, t.queue, t.status, t.priority, {TIMES}
    from pgqueue.pending_holder(%s::text, %s::text, %s::text) t where t.task_id = %s::uuid) r) as result"""


def is_stale_snapshot(error: Exception) -> bool:
    if isinstance(error, RaceError):
        return error.detail.get("cause") != "lock_timeout"
    return sqlstate(error.__cause__ or error) == RaceError.code


def fresh_read(options: Options, races: Sequence[tuple[Call, RaceError]]) -> list[Stored]:
    """Returns the tasks that hold the keys in the caller's snapshot, if a new connection finds them all still pending.

    Otherwise it raises UniqueEnqueueRace.
    """
    for _, race in races:
        if not (race.detail.get("fresh_read_key") and race.detail.get("holder_id")):
            raise explain(options, race) from race
    try:
        with (
            connections[options.database].wrap_database_errors,
            separate_connection(options.database, default_timeout=2) as db,
            db.cursor() as cursor,
        ):
            cursor.execute(BEGIN)
            cursor.execute(TIMEOUTS)  # some poolers refuse a message that has both SET and other statements
            holders = [read_holder(db, options, call, race) for call, race in races]
            details = read_details(db, options.namespace, [holder.id for holder in holders])
            cursor.execute("rollback")
    except (Error, QueueError) as error:
        race = races[0][1]
        raise explain(options, race, f"A second connection could not check that task: {str(error).strip()}.") from race
    return [details.get(holder.id, holder) for holder in holders]


def read_holder(db: Any, options: Options, call: Call, race: RaceError) -> Stored:
    name = call.policy.name
    if row := fetch(db, HOLDER, (name, race.detail["fresh_read_key"], options.namespace, race.detail["holder_id"])):
        return Stored(name=name, payload=call.payload, **row)
    raise explain(options, race, "That task no longer holds the key.") from race


def explain(options: Options, race: RaceError, *findings: str) -> UniqueEnqueueRace:
    remedy = "Nothing was enqueued: repeat the whole transaction, from its outermost atomic()."
    if connections[options.database].get_autocommit() or not is_stale_snapshot(race):
        remedy = "Nothing was enqueued: repeat the call or its transaction, or raise lock_timeout."
    return UniqueEnqueueRace(" ".join([f"{race}.", *findings, remedy]))
