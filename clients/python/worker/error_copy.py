"""Turns a step's exception into JSON, and back into one that the same except clauses catch."""

import logging
from typing import Any

from .arguments import as_json
from .errors import InvalidArgumentError
from .values import loads

log = logging.getLogger("pgqueue")

MAX_ERROR = 65536  # the characters that the database stores of an attempt's error
MAX_MESSAGE = 2000
MAX_FIELDS = 4000  # characters of JSON, for the attributes of one exception
MAX_CAUSES = 4
NATIVE_FIELDS = ("errno", "strerror", "filename", "pgcode", "pgerror")  # of OSError and psycopg2, and not in vars()


def storable(text: str, limit: int = MAX_ERROR) -> str:
    """PostgreSQL text cannot hold NUL or lone surrogates."""
    return text[:limit].replace("\0", "\\0").encode(errors="backslashreplace").decode()


def message_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return f"<unprintable {type(error).__name__}>"


def dump(error: BaseException, causes: int = MAX_CAUSES) -> dict[str, object]:
    """message, type, fields and causes mean the same as in the errors that Go stores."""
    message = storable(message_of(error), MAX_MESSAGE)
    native = {name: getattr(error, name) for name in NATIVE_FIELDS if getattr(error, name, None) is not None}
    fields, room = {}, float(MAX_FIELDS)
    for name, value in {**native, **vars(error)}.items():
        if (size := plain_size({name: value})) <= room:
            fields[name] = value
            room -= size
    return {
        "message": message,
        "type": type(error).__name__,
        "classes": [full_name(kind) for kind in type(error).__mro__ if issubclass(kind, Exception)],
        "args": error.args if plain_size(list(error.args)) <= MAX_FIELDS else [message],
        "fields": fields,
        "causes": [dump(error.__cause__, causes - 1)] if error.__cause__ and causes else [],
    }


def plain_size(value: object) -> float:
    """Returns the length of the value's JSON, or infinity if JSON would not preserve it."""
    try:
        text = as_json("value", value)
    except InvalidArgumentError:
        return float("inf")
    return len(text) if loads(text) == value else float("inf")


def load(stored: dict[str, Any]) -> Exception:
    """An error that another language stored has none of our classes, and becomes a direct subclass of Exception."""
    try:
        return restore(stored)
    except Exception as error:  # such as a class that cannot be subclassed, or a record of another shape
        log.warning("the stored error %r is restored as a plain Exception: %s", stored["message"], error)
        return Exception(stored["message"])


def restore(stored: dict[str, Any]) -> Exception:
    """Runs no constructor and imports nothing. A class that is not loaded cannot be in an except clause either."""
    message = stored["message"]
    fields = {name: value for name, value in (stored.get("fields") or {}).items() if not name.startswith("__")}
    loaded = exception_classes()
    bases = tuple(kind for name in stored.get("classes", []) for kind in loaded.pop(name, []))
    # Class attributes also override read-only ones of the bases. Their __getattr__ may need what was not stored.
    members = {**fields, "__str__": lambda _: message, "__getattr__": object.__getattribute__, "__module__": __name__}
    kind: Any = type(stored.get("type", "Exception"), bases or (Exception,), members)
    copy: Exception = kind.__new__(kind, *stored.get("args", [message]))
    vars(copy).update(fields)
    object.__setattr__(copy, "args", tuple(stored.get("args", [message])))
    for cause in stored.get("causes", [])[:1]:
        object.__setattr__(copy, "__cause__", load(cause))
    return copy


def exception_classes() -> dict[str, set[type]]:
    """Classes that a function or factory defines can share a name."""
    found: dict[str, set[type]] = {}
    pending: list[type] = [Exception]
    while pending:
        kind = pending.pop()
        if kind.__module__ != __name__:
            found.setdefault(full_name(kind), set()).add(kind)
            pending += type.__subclasses__(kind)
    return found


def full_name(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"
