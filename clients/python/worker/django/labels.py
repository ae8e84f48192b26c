"""Short texts for the rows of Inspector. They contain users' text, which the caller must escape."""

import re

from ..values import dumps, loads
from .access import Row

PAYLOAD_START = 200  # the characters of a payload that list_tasks returns
UNITS = ("week", 604_800_000), ("day", 86_400_000), ("hour", 3_600_000), ("minute", 60_000)  # in milliseconds


def state(task: Row) -> str:
    """The status, or why a READY task has not started, as in the filters of find_tasks."""
    if task["status"] != "READY":
        return str(task["status"]).capitalize()
    if task["waits_for"]:
        return "Blocked"
    if task["started"]:  # it resumes after a step
        return "Ready"
    return "Retrying" if task["attempt"] else "Scheduled" if task["deferred"] else "Ready"


def discard_reason(task: Row) -> str | None:
    if task["status"] != "DISCARDED":
        return None
    reasons = {
        "replaced by a newer task": task["superseded_by"],
        "cancelled": task["cancel_requested_at"],
        "expired": task["expired"],
        "a task that it needs did not succeed": (task["waits_for"] or "").startswith("member "),
        "the task whose failure it handles was retried": task["withdrawn"],
        "by its own code": task["gave_up"],
    }
    return next((text for text, applies in reasons.items() if applies), "by an operator")


def arguments(task: Row) -> str:
    """The arguments as in a call, with JSON values. An encrypted or foreign payload stays as list_tasks has it."""
    text: str = task["payload_start"]
    try:
        payload = loads(text)
    except ValueError:
        if len(text) < PAYLOAD_START:
            return text
        if call := re.match(r'\{"args": \[(?:\], "kwargs": \{)?', text):
            text = text[call.end() :].replace('], "kwargs": {', ", ", 1)
        return text + "…"
    if isinstance(payload, dict) and payload.keys() <= {"args", "kwargs", "backend"}:
        args, kwargs = payload.get("args", []), payload.get("kwargs", {})
        if isinstance(args, list) and isinstance(kwargs, dict):
            return ", ".join([*map(dumps, args), *(f"{name}={dumps(value)}" for name, value in kwargs.items())])
    return text


def last_error(task: Row) -> str:
    """As in the last line of a traceback. The worker stores the class's name in place of an empty message."""
    kind, message = (task["error_type"] or "").rpartition(".")[2], task["last_error"] or ""
    return ": ".join(dict.fromkeys(filter(None, (kind, message))))


def period(seconds: float) -> str:
    """Returns words that can follow "every"."""
    parts, rest = [], round(seconds * 1000)
    for unit, length in UNITS:
        if rest >= length and (unit != "week" or rest % length == 0):
            parts.append(amount(rest // length, unit))
            rest %= length
    if rest:
        parts.append(amount(rest / 1000, "second"))
    return parts[0].removeprefix("1 ") if len(parts) == 1 else " ".join(parts)


def amount(number: float, unit: str) -> str:
    return f"{number:g} {unit}{'' if number == 1 else 's'}"
