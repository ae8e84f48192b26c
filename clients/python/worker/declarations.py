"""Declares task types and schedules."""

import logging
from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass
from typing import Literal

from .arguments import as_members, as_object, as_text, invalid
from .key_checks import KeyChecks
from .request import Request, as_item
from .session import Operation, awaitable, blocking, call
from .times import Duration

log = logging.getLogger("pgqueue")

# The arguments of pgqueue.declare_task that known_settings names by the setting they are part of.
SETTING_OF = {
    **dict.fromkeys(["active_key_required", "active_key_selector", "active_key_template"], "active_key"),
    **dict.fromkeys(
        ["window_key_required", "window_key_selector", "window_key_template", "window_length"], "window_key"
    ),
    "on_failure_discarded": "on_failure",
}

# The result of a declaration: the database's warning of what it has removed by omitting it, or null.
OMISSION = "to_jsonb(nullif(current_setting('pgqueue.omission_warning', true), ''))"


@dataclass(frozen=True)
class Schedule:
    """A recurring task. Pass either cron or every."""

    name: str
    task: Request
    _: KW_ONLY
    cron: str | None = None
    zone: str | None = None
    every: Duration | None = None
    catch_up: Duration | None = None


def _declare_task(
    db: object,
    task_name: str,
    *,
    queue: str | None = None,
    priority: int | None = None,
    max_attempts: int | None = None,
    backoff: Duration | None = None,
    max_backoff: Duration | None = None,
    timeout: Duration | None = None,
    lease: Duration | None = None,
    active_key_required: bool | None = None,
    active_key_selector: str | None = None,
    active_key_template: str | None = None,
    window_key_required: bool | None = None,
    window_key_selector: str | None = None,
    window_key_template: str | None = None,
    window_length: Duration | None = None,
    window_key_only: bool | None = None,
    on_duplicate: Literal["REUSE", "LATEST"] | None = None,
    max_payload_bytes: int | None = None,
    resource_keys: list[str] | tuple[str, ...] | None = None,
    resource_costs: Mapping[str, int | str] | None = None,
    fairness_key: str | None = None,
    sequence_key: str | None = None,
    continue_sequence: bool | None = None,
    expires_after: Duration | None = None,
    on_failure: str | None = None,
    on_failure_discarded: bool | None = None,
    known_settings: list[str] | tuple[str, ...] | None = None,
    release: int | None = None,
    namespace: str | None = None,
) -> Operation[list[str]]:
    """Declares a type in db's transaction, and resets the omitted settings, or only those in known_settings.

    Raises InvalidStateError instead of removing a key that other programs may rely on. To remove one, list only that
    key in known_settings, as in ["active_key"]. Logs and returns a warning if the declaration is ignored.
    """
    args = dict(locals())
    del args["db"]
    as_text("task_name", task_name)
    if known_settings is None:
        names = args.keys() - {"task_name", "known_settings", "release", "namespace"}
        args["known_settings"] = sorted({SETTING_OF.get(name, name) for name in names})
    log_omission((yield call(db, "declare_task", args, OMISSION)))
    return logged((yield from ignored(db, "type", [task_name], release, namespace)))


def _declare_schedules(
    db: object,
    owner: str,
    schedules: Iterable[Schedule],
    *,
    release: int | None = None,
    namespace: str | None = None,
    strict_keys: bool | None = None,
) -> Operation[list[str]]:
    """Replaces all of the owner's schedules in db's transaction. Logs and returns the warnings."""
    schedules, checks = list(schedules), KeyChecks(strict_keys)
    items = [as_schedule(schedule, checks) for schedule in schedules]
    args = {"owner": as_text("owner", owner), "schedules": items, "release": release, "namespace": namespace}
    log_omission((yield call(db, "declare_schedules", args, OMISSION)))
    warnings = yield from ignored(db, "owner", [owner], release, namespace)
    if schedules and not warnings:
        warnings = yield from ignored(db, "schedule", [s.name for s in schedules], release, namespace)
    for cron, zone in dict.fromkeys((s.cron, s.zone) for s in schedules if s.cron or s.zone):
        if warning := (yield call(db, "cron_warning", {"cron": cron, "zone": zone}, "to_jsonb(r)")):
            warnings.append(warning)
    return logged(warnings)


def as_schedule(schedule: Schedule, checks: KeyChecks | None = None) -> str:
    if not isinstance(schedule, Schedule):
        raise invalid("an item of schedules", schedule, "a Schedule")
    return as_object(as_members({**vars(schedule), "task": as_item(schedule.task, checks)}))


def ignored(
    db: object, kind: str, names: list[str], release: int | None, namespace: str | None
) -> Operation[list[str]]:
    if release is None:
        return []
    args = {"kind": kind, "names": names, "release": release, "namespace": namespace}
    return (yield call(db, "declaration_warnings", args, "jsonb_agg(r)")) or []


def log_omission(warning: str | None) -> None:
    """The warning is not returned, because a caller may take a returned one to mean that nothing was declared."""
    if warning:
        log.warning("%s", warning)


def logged(warnings: list[str]) -> list[str]:
    for warning in warnings:
        log.warning("%s", warning)
    return warnings


declare_task, declare_task_async = blocking(_declare_task), awaitable(_declare_task)
declare_schedules, declare_schedules_async = blocking(_declare_schedules), awaitable(_declare_schedules)
