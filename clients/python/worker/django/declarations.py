"""Stores the schedules and limits of a backend's settings."""

from typing import Any

from django.db import transaction

from ..declarations import Schedule, declare_schedules, ignored, logged
from ..errors import InvalidArgumentError, InvalidStateError
from ..request import Request
from ..session import blocking, fetch
from ..times import interval
from .keys import signature
from .lookup import find_task
from .options import Options
from .request import Call, Policy
from .zones import project_zone

LIMIT = """select 'null' as result
    from pgqueue.declare_scope(%s::text, %s::integer, %s::integer, %s::interval, %s::text, %s::bigint, %s::text[])"""


def to_schedule(options: Options, name: str, entry: dict[str, Any]) -> Schedule:
    task = find_task(entry["task"]).using(backend=options.alias)
    args, kwargs = entry.get("args") or [], entry.get("kwargs") or {}
    signature(task, follow_wrapped=False).bind(*args, **kwargs)  # a decorator may supply arguments
    cron = entry.get("cron")
    follows_clock = cron and not cron.strip().lower().startswith(("@every", "cron_tz=", "tz="))
    return Schedule(
        name,
        Request(**Call(Policy(options, task), args, kwargs).fields()),
        cron=cron,
        zone=entry.get("time_zone") or (project_zone() if follows_clock else None),
        every=entry.get("every"),
        catch_up=entry.get("catch_up"),
    )


def owned_schedules(options: Options) -> tuple[str, list[Schedule]]:
    entries = options.schedules.items()
    return f"django:{options.alias}", [to_schedule(options, name, entry) for name, entry in entries]


def limit_values(limit: dict[str, Any]) -> tuple[int | None, int | None, str | None]:
    return limit.get("capacity"), limit.get("rate"), interval(limit["per"]) if limit.get("per") else None


def replaced_limits(options: Options, limit: dict[str, Any]) -> list[str]:
    """Returns the limits that an entry of LIMITS sets or removes. The database keeps the other one."""
    both = ["capacity", "rate"]
    named = [name for name in both if name in limit]
    return named if named and options.release is None else both


def why_ignored(connection: Any, options: Options, kind: str, names: list[str]) -> list[str]:
    """Returns a warning for each of these declarations that the database does not accept from this RELEASE."""
    return blocking(ignored)(connection, kind, names, options.release, options.namespace)


def declare(connection: Any, options: Options) -> None:
    """Applies all declarations or none."""
    outermost = connection.get_autocommit()
    with transaction.atomic(connection.alias), connection.cursor() as cursor:
        if outermost:  # replicas may migrate at the same time
            cursor.execute("set transaction isolation level read committed")
        owner, schedules = owned_schedules(options)
        declare_schedules(connection, owner, schedules, release=options.release, namespace=options.namespace)
        declare_limits(connection, options)


def declare_limits(connection: Any, options: Options) -> None:
    for key, limit in sorted(options.limits.items()):
        replaced = replaced_limits(options, limit)
        try:
            fetch(connection, LIMIT, (key, *limit_values(limit), options.namespace, options.release, replaced))
        except (InvalidArgumentError, InvalidStateError) as error:
            raise InvalidArgumentError(f"LIMITS[{key!r}]: {error}") from error
    if options.limits:
        logged(why_ignored(connection, options, "scope", list(options.limits)))
