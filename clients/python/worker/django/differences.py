"""Finds the schedules and limits that `manage.py migrate` would change. It changes none itself."""

import json
from collections.abc import Iterator
from typing import Any

from django.core.checks import CheckMessage, Info, Warning

from ..arguments import as_sent_json
from ..declarations import as_schedule
from ..session import fetch
from .advice import lacks_grant, migrate_command
from .connections import separate_connection
from .declarations import limit_values, owned_schedules, replaced_limits, why_ignored
from .options import Options

SCHEDULES = """select jsonb_agg(d)::text as result
    from pgqueue.compare_declarations(lease_id => null, schedules => %s::jsonb, namespace => %s::text) d"""
LIMIT = """select ('capacity' = any (replaced) and capacity is distinct from %s::integer
        or 'rate' = any (replaced) and (rate, per) is distinct from (%s::integer, %s::interval))::text as result
    from pgqueue.get_scope(%s::text, %s::text), (values (%s::text[])) r (replaced)"""
HINT = (
    "Run '{}', unless a newer release or an operator has made the change. To keep such changes, set the option RELEASE."
)


def check_declarations(options: Options) -> Iterator[CheckMessage]:
    """Needs a current schema. A comparison that fails is reported, and stops neither a command nor a worker."""
    for option, declared, compare, grant in (
        ("SCHEDULES", options.schedules, compare_schedules, "grant_worker"),
        ("LIMITS", options.limits, compare_limits, "grant_reader"),
    ):
        if not declared and option == "LIMITS":  # a migration keeps the limits that it does not name
            continue
        setting = f"{option} of TASKS[{options.alias!r}]"
        try:
            # The test runner forks after its checks, so they must not leave Django's connection or pool open.
            with separate_connection(options.database) as connection:
                found = list(compare(connection, options))
        except Exception as error:
            if lacks_grant(error) and not declared:
                continue
            reason = f"the database role needs pgqueue.{grant}." if lacks_grant(error) else error
            yield Info(f"{setting} could not be compared with the database: {reason}", id="pgqueue.I001")
            continue
        if found:
            hint = HINT.format(migrate_command(options.database))
            yield Warning(f"{setting} is not applied: {', '.join(found)}.", hint=hint, id="pgqueue.W003")


def compare_schedules(connection: Any, options: Options) -> Iterator[str]:
    owner, schedules = owned_schedules(options)
    if why_ignored(connection, options, "owner", [owner]):
        return
    lists = as_sent_json("schedules", {owner: [as_schedule(schedule) for schedule in schedules]})
    for line in fetch(connection, SCHEDULES, (lists, options.namespace)) or ():
        name, end = json.JSONDecoder().raw_decode(line, len("schedule "))  # as in: schedule "nightly" is not stored
        if why_ignored(connection, options, "schedule", [name]):
            continue
        if all(schedule.name != name for schedule in schedules):
            yield f"{name!r} is still stored"
        else:
            yield f"{name!r} is not stored" if line.startswith(" is not stored", end) else f"{name!r} differs"


def compare_limits(connection: Any, options: Options) -> Iterator[str]:
    """A stored limit that LIMITS does not name is no difference, because a migration keeps it."""
    for key, limit in sorted(options.limits.items()):
        replaced = replaced_limits(options, limit)
        differs = fetch(connection, LIMIT, (*limit_values(limit), key, options.namespace, replaced))
        if differs and not why_ignored(connection, options, "scope", [key]):
            yield f"{key!r} differs"
