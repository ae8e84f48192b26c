"""Checks and encodes arguments. A value that the server cannot parse would abort the caller's transaction."""

import re
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from enum import Enum
from functools import partial
from typing import Any
from uuid import UUID

from .errors import InvalidArgumentError, InvalidWindowError
from .times import interval, to_seconds
from .values import Encoded, dumps, find_loss, plain_json

MAX_VALUE = 1 << 20  # bytes of JSON
CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f]")


class Omitted(Enum):
    """A member of an enum keeps its identity when a request is copied or pickled."""

    OMITTED = "OMITTED"

    def __bool__(self) -> bool:
        return False


OMITTED: Any = Omitted.OMITTED  # the default of a key, for which None is reported


def invalid(name: str, value: object, expected: str) -> InvalidArgumentError:
    return InvalidArgumentError(f"{name} is {value!r:.100}, it must be {expected}")


def as_json(name: str, value: object, exponents: bool = False) -> str:
    if text := plain_json(value):
        return storable(name, text)
    try:
        text = dumps(value, exponents)
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidArgumentError(f"{name} cannot be encoded as JSON: {error}") from error
    storable(name, text)
    check_kept(name, value)
    return text


def storable(name: str, text: str) -> str:
    """Checks JSON text, in which an escaped backslash can precede u0000. A regular expression would be far slower."""
    has_nul = "\\" in text and "\\u0000" in text and "\\u0000" in text.replace("\\\\", "")
    if has_nul or has_surrogate(text):
        raise InvalidArgumentError(f"{name} contains NUL or a lone surrogate, which PostgreSQL cannot store")
    return text


def has_surrogate(text: str) -> bool:
    try:
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError:
        return True
    return False


def as_value(name: str, value: object) -> str:
    """Encodes a result or the like. A much larger one could exhaust the server's memory, which looks like an outage."""
    text = as_json(name, value)
    if (size := len(text.encode())) > MAX_VALUE:
        raise InvalidArgumentError(f"{name} has {size} bytes, at most {MAX_VALUE} are allowed")
    return text


def check_kept(name: str, value: object) -> None:
    if loss := find_loss(value, is_result=name == "result"):
        raise InvalidArgumentError(f"{name} must be plain data, because JSON drops {loss}")


def as_sent_json(name: str, value: object) -> str:
    """For what producers send. Keys and windows tell 1e+16 from 10000000000000000.0, so its form must never change."""
    return as_json(name, value, exponents=True)


def as_text(name: str, value: object) -> str:
    if not isinstance(value, str) or "\0" in value or has_surrogate(value):
        raise invalid(name, value, "a string without NUL or lone surrogates")
    return str.__str__(value)  # for a member of an enum, str() would return its name


def as_texts(name: str, value: object) -> list[str]:
    if not isinstance(value, list | tuple):
        raise invalid(name, value, "a list of strings")
    return [as_text(f"an item of {name}", item) for item in value]


def as_step_name(name: str, value: object) -> str:
    text = as_text(name, value)
    if not 1 <= len(text.encode()) <= 200 or CONTROL.search(text):
        raise invalid(name, value, "1 to 200 bytes without control characters")
    return text


def as_integer(name: str, value: object, bits: int = 32) -> int:
    if not isinstance(value, int) or isinstance(value, bool) or abs(value) >= 2 ** (bits - 1):
        raise invalid(name, value, f"a {bits}-bit integer")
    return int(value)


def as_boolean(name: str, value: object) -> bool:
    if not isinstance(value, bool):
        raise invalid(name, value, "True or False")
    return value


def as_interval(name: str, value: object) -> str:
    if not isinstance(value, int | float | timedelta) or isinstance(value, bool) or not abs(to_seconds(value)) < 2e9:
        raise invalid(name, value, "a timedelta or a number of seconds, below 2e9 seconds")
    if name == "window_length" and 0 < to_seconds(value) < 0.001:  # rounding it up would hide a wrong unit
        raise InvalidWindowError(f"{name} is {value!r}, it must be at least 1 ms")
    return interval(value)


def as_time(name: str, value: object) -> str:
    if not isinstance(value, datetime) or value.utcoffset() is None:
        raise invalid(name, value, "a datetime with a time zone")
    return value.isoformat()


def as_uuid(name: str, value: object) -> str:
    try:
        return str(UUID(str(value)))
    except ValueError:
        raise invalid(name, value, "a UUID") from None


ENCODERS: dict[str, Callable[[str, object], object]] = {
    "bigint": partial(as_integer, bits=64),
    "boolean": as_boolean,
    "integer": as_integer,
    "interval": as_interval,
    "jsonb": as_sent_json,
    "text": as_text,
    "text[]": as_texts,
    "timestamptz": as_time,
    "uuid": as_uuid,
    "uuid[]": as_texts,
}

# The SQL types of the arguments that are not text.
TYPES = {
    **dict.fromkeys(["payload", "metadata", "value", "resource_costs", "items", "after", "task", "schedules"], "jsonb"),
    **dict.fromkeys(["priority", "max_attempts", "max_payload_bytes", "lease_number"], "integer"),
    **dict.fromkeys(["run_after", "scheduled_at", "expires_at"], "timestamptz"),
    **dict.fromkeys(["delay", "delay_at_most", "window_length", "expires_after", "every", "catch_up"], "interval"),
    **dict.fromkeys(["backoff", "max_backoff", "timeout", "lease"], "interval"),
    **dict.fromkeys(["wait", "continue_sequence", "window_key_only", "unique", "needs_success"], "boolean"),
    **dict.fromkeys(["active_key_required", "window_key_required"], "boolean"),
    **dict.fromkeys(["continue_on_conflict", "on_failure_discarded"], "boolean"),
    **dict.fromkeys(["force", "start_over", "ignore_members", "ignore_failure_task", "ignore_expiry"], "boolean"),
    **dict.fromkeys(["group_id", "task_id"], "uuid"),
    **dict.fromkeys(["resource_keys", "known_settings", "names"], "text[]"),
    "release": "bigint",
    "result": "jsonb",
    "task_ids": "uuid[]",
}


def encode(args: Mapping[str, object]) -> dict[str, object]:
    """Leaves out the arguments that are None or OMITTED."""
    return {
        name: ENCODERS[TYPES.get(name, "text")](name, value)
        for name, value in args.items()
        if value is not None and value is not OMITTED
    }


def as_members(args: Mapping[str, object]) -> list[str]:
    """Returns arguments as the members of a JSON object."""
    items = encode(args).items()
    return [f'"{name}": {value if TYPES.get(name) == "jsonb" else dumps(value)}' for name, value in items]


def as_object(members: list[str]) -> Encoded:
    return Encoded(f"{{{', '.join(members)}}}")
