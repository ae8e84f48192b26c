"""Builds keys from a task's arguments, by the names of its parameters."""

import hashlib
import inspect
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import lru_cache
from string import Formatter
from typing import Any

from ..arguments import as_text, invalid
from ..errors import InvalidKeyError
from .compat import InvalidTask, Task, normalize_json

MAX_KEY_BYTES = 512
encode_key = json.JSONEncoder(sort_keys=True).encode


class Template:
    """A key such as "account:{account_id}"."""

    def __init__(self, name: str, value: object) -> None:
        self._text = as_text(name, value)
        error = invalid(name, value, "a key with plain argument names in braces, such as 'account:{account_id}'")
        try:
            fields = [part[1:] for part in Formatter().parse(self._text) if part[1] is not None]
        except ValueError:
            raise error from None
        self.names = [str(field) for field, *_ in fields]
        if not self._text or not all(map(str.isidentifier, self.names)) or any(any(rest) for _, *rest in fields):
            raise error

    def render(self, task: Task, args: Sequence[object], kwargs: Mapping[str, object]) -> str:
        values = choose(task, self.names, args, kwargs)
        for name, value in values.items():
            if not isinstance(value, str | int) or value == "":
                raise InvalidKeyError(
                    f"the key {self._text!r} of {task.module_path} needs an integer or a non-empty string, "
                    f"but {name} is {value!r:.100}"
                )
        return self._text.format_map(values)


def signature(task: Task, follow_wrapped: bool = True) -> inspect.Signature:
    """The signature of the task's enqueue()."""
    return signature_of(task.func, task.takes_context, follow_wrapped)


@lru_cache(maxsize=4096)
def signature_of(function: Callable[..., object], takes_context: bool, follow_wrapped: bool) -> inspect.Signature:
    parameters = inspect.signature(function, follow_wrapped=follow_wrapped).parameters.values()
    return inspect.Signature([p for p in parameters if not (takes_context and p.name == "context")])


def check_names(task: Task, names: Iterable[str]) -> None:
    for name in names:
        if name not in signature(task).parameters:
            raise InvalidTask(f"A key names the parameter {name!r}, which {task.module_path} does not have.")


def choose(task: Task, names: Sequence[str], args: Sequence[object], kwargs: Mapping[str, object]) -> dict[str, Any]:
    """Returns the named arguments as plain JSON values, whether they are passed by position, keyword or default."""
    if not names:
        return {}
    bound = signature(task).bind(*args, **kwargs)
    if missing := [name for name in names if name not in bound.arguments]:
        check_names(task, missing)
        bound.apply_defaults()
    return {name: as_plain(bound.arguments[name]) for name in names}


def as_plain(value: object) -> object:
    return value if type(value) in (str, int) else json.loads(json.dumps(normalize_json(value)))


def check_present(task: Task, key: Mapping[str, object], args: Sequence[object], kwargs: Mapping[str, object]) -> None:
    """Rejects a unique key that lacks a value, such as the ID of a guest, if that could merge different calls."""
    missing = [name for name, value in key.items() if value in (None, "")]
    if not missing or signature(task).parameters.keys() <= key.keys():
        return
    if len(missing) < len(key):  # the other parts identify something, and a default is the function's own choice
        passed = signature(task).bind(*args, **kwargs).arguments
        missing = [name for name in missing if key[name] is None and name in passed]
    if missing:
        raise InvalidKeyError(
            f"the key of {task.module_path} needs a value, but {missing[0]} is {key[missing[0]]!r}, so different calls "
            'would count as duplicates; if they are, pass a value such as "all"'
        )


def active_key(values: Mapping[str, object]) -> str:
    """Pending tasks have these keys, so their form must never change."""
    text = encode_key(values)
    return text if len(text) <= MAX_KEY_BYTES else hashlib.sha256(text.encode()).hexdigest()
