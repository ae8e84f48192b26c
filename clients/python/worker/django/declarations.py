"""Stores the schedules and limits of a backend's settings."""

import logging
from typing import Any

from django.conf import settings
from django.db import transaction

from ..declarations import Schedule, declare_schedules
from ..errors import InvalidArgumentError
from ..session import fetch
from ..times import interval
from .keys import signature
from .lookup import find_task
from .options import Options
from .request import Call

log = logging.getLogger("pgqueue")

LIMIT = """select null::text as result
    from pgqueue.declare_scope(%s::text, %s::integer, %s::integer, %s::interval, %s::text, %s::bigint)"""
IGNORED_LIMITS = """select jsonb_agg(w)::text as result from pgqueue.declaration_warnings(
    kind => 'scope', names => %s::text[], release => %s::bigint, namespace => %s::text) w"""


def to_schedule(options: Options, name: str, entry: dict[str, Any]) -> Schedule:
    task = find_task(entry["task"]).using(backend=options.alias)
    args, kwargs = entry.get("args") or [], entry.get("kwargs") or {}
    signature(task, follow_wrapped=False).bind(*args, **kwargs)  # a decorator may supply arguments
    cron = entry.get("cron")
    follows_clock = cron and not cron.strip().lower().startswith(("@every", "cron_tz=", "tz="))
    return Schedule(
        name,
        Call(options, task, args, kwargs).request,
        cron=cron,
        zone=entry.get("time_zone") or (settings.TIME_ZONE if follows_clock else None),
        every=entry.get("every"),
        catch_up=entry.get("catch_up"),
    )


def declare(connection: Any, options: Options) -> None:
    """Applies all declarations or none. Without SCHEDULES, as in an earlier release's settings, it ends no schedule."""
    outermost = connection.get_autocommit()
    with transaction.atomic(connection.alias), connection.cursor() as cursor:
        if outermost:  # replicas may migrate at the same time
            cursor.execute("set transaction isolation level read committed")
        if options.schedules is not None:
            schedules = [to_schedule(options, name, entry) for name, entry in options.schedules.items()]
            owner = f"django:{options.alias}"
            declare_schedules(connection, owner, schedules, release=options.release, namespace=options.namespace)
        declare_limits(connection, options)


def declare_limits(connection: Any, options: Options) -> None:
    for key, limit in sorted(options.limits.items()):
        per = interval(limit["per"]) if limit.get("per") else None
        try:
            fetch(
                connection,
                LIMIT,
                (key, limit.get("capacity"), limit.get("rate"), per, options.namespace, options.release),
            )
        except InvalidArgumentError as error:
            raise InvalidArgumentError(f"LIMITS[{key!r}]: {error}") from error
    if options.limits and options.release:
        for warning in (
            fetch(connection, IGNORED_LIMITS, (list(options.limits), options.release, options.namespace)) or ()
        ):
            log.warning("%s", warning)
