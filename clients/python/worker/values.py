"""JSON that changes no number, in either direction."""

import inspect
import json
import math
from collections.abc import AsyncIterator, Collection, Iterable, Iterator
from dataclasses import is_dataclass
from datetime import date
from decimal import Decimal
from functools import partial
from typing import Any, NoReturn
from uuid import UUID

MAX_DIGITS, MAX_SCALE = 131072, 16383  # of PostgreSQL's numeric, before and after the point


def refuse(value: object) -> NoReturn:
    kind = type(value).__name__
    if inspect.isawaitable(value):
        raise TypeError(f"it holds a {kind} that was not awaited; use await or asyncio.gather")
    if inspect.isroutine(value) or isinstance(value, partial | Iterator | AsyncIterator):
        raise TypeError(f"it holds a {kind}, whose work has not run; call it or iterate over it")
    raise TypeError(f"Object of type {kind} is not JSON serializable")


encode_scalar = json.JSONEncoder(allow_nan=False, ensure_ascii=False, default=refuse).encode
encode_plain = json.JSONEncoder(check_circular=False, ensure_ascii=False).encode


class ExactFloat(float):
    """A number with more digits than a float has. It prints and is stored with all of them, but arithmetic rounds."""

    def __init__(self, text: str) -> None:
        self._text = text

    def __repr__(self) -> str:
        return self._text


class Encoded(str):
    """JSON text, which dumps() includes as it is."""

    __slots__ = ()


def parse_float(text: str) -> float:
    number = float(text)
    return number if len(text) <= 15 or Decimal(repr(number)) == Decimal(text) else ExactFloat(text)


def parse_int(text: str) -> int:
    try:
        return int(text)
    except ValueError:  # by default, int() takes at most 4,300 digits
        return int(Decimal(text))


DECODER = json.JSONDecoder(parse_float=parse_float, parse_int=parse_int)


def loads(text: str | None) -> Any:
    return None if text is None else DECODER.decode(text)


def plain_json(value: object) -> str | None:
    """Returns what dumps() would, several times faster, or None if the value needs dumps() and find_loss()."""
    try:
        return encode_plain(value) if are_plain((value,)) else None
    except RecursionError:
        return None


def are_plain(values: Iterable[Any]) -> bool:
    """Whether they have only JSON's own types, without subclasses, and no key or number that needs care."""
    for value in values:
        kind = type(value)
        if kind is str:
            continue
        if kind is dict:
            for key in value:
                if type(key) is not str:
                    return False
            plain = are_plain(value.values())
        elif kind is int:
            plain = value.bit_length() <= 64
        elif kind is float:
            plain = -1e16 < value < 1e16
        elif kind is list or kind is tuple:
            plain = are_plain(value)
        else:
            plain = value is None or kind is bool
        if not plain:
            return False
    return True


def dumps(value: object, exponents: bool = False, parents: tuple[int, ...] = ()) -> str:
    """Like json.dumps, which has no way to write a number with given digits.

    With exponents, a float from 1e16 up is written as json.dumps writes it, which jsonb stores as an integer.
    """
    if isinstance(value, str):
        return value if isinstance(value, Encoded) else encode_scalar(value)
    if not isinstance(value, dict | list | tuple):
        return dump_scalar(value, exponents)
    if id(value) in parents:
        raise ValueError("Circular reference detected")
    parents, parts = (*parents, id(value)), []
    if isinstance(value, dict):
        for key, item in value.items():
            parts.append(f"{dump_key(key)}: {dumps(item, exponents, parents)}")
        return "{" + ", ".join(parts) + "}"
    for item in value:
        parts.append(dumps(item, exponents, parents))
    return "[" + ", ".join(parts) + "]"


def dump_key(key: object) -> str:
    if not isinstance(key, str | int | float | None):
        raise TypeError(f"keys must be str, int, float, bool or None, not {type(key).__name__}")
    return encode_scalar(key if isinstance(key, str) else encode_scalar(key))


def dump_scalar(value: object, exponents: bool) -> str:
    if isinstance(value, ExactFloat):
        return repr(value)
    if isinstance(value, float) and math.isfinite(value):
        text = float.__repr__(value)
        return f"{Decimal(text):.1f}" if "e+" in text and not exponents else text
    if type(value) is int:
        if value.bit_length() <= 64:
            return repr(value)
        value = Decimal(value)
    if not isinstance(value, Decimal):
        return encode_scalar(value)
    if not value.is_finite() or value.adjusted() >= MAX_DIGITS or int(value.as_tuple().exponent) < -MAX_SCALE:
        raise ValueError(f"the number {value:.3e} is out of range")
    return str(value)


def find_loss(value: object, is_result: bool = False) -> str | None:
    """Describes data that is missing from the JSON of value, which dumps() or Django must have accepted.

    A result is often a library's response, whose containers have attributes, and are empty only in some calls.
    """
    pending = [value]
    while pending:
        if not isinstance(value := pending.pop(), dict | list | tuple):
            continue
        suspect = not value and type(value).__dictoffset__ and (not is_result or is_dataclass(value))
        if suspect and any(is_data(*attribute) for attribute in vars(value).items()):
            return f"the attributes of a {type(value).__name__}"
        if isinstance(value, dict):
            keys = (key.decode() if isinstance(key, bytes) else key for key in value)  # as Django does
            if not all(isinstance(key, str) for key in value) and len(set(map(dump_key, keys))) < len(value):
                return 'one of two keys with the same text, such as 1 and "1"'
            getlist = getattr(type(value), "getlist", None)  # the form data of Django and Flask
            if getlist and any(len(getlist(value, key)) > 1 for key in value):
                return f"the repeated values of a {type(value).__name__}"
        pending.extend(value.values() if isinstance(value, dict) else value)
    return None


def is_data(name: str, value: object) -> bool:
    """Containers also have attributes for their own use, such as the serializer that has made one."""
    return not name.startswith("_") and isinstance(value, str | int | float | Decimal | UUID | date | Collection)
