"""Formats tracebacks as the module traceback does. Reading and parsing the source is costly, so stacks are cached."""

from traceback import StackSummary, TracebackException, format_tb
from types import TracebackType
from typing import Any

MAX_STACKS = 256
MAX_FRAMES = 100  # of a cached stack. That of a stored exception grows each time it is raised
_stacks: dict[tuple[object, ...], list[str]] = {}


class FormattedStack(StackSummary):
    """Holds the text of each frame in place of its summary."""

    def format(self, *_: Any, **__: Any) -> list[str]:
        return list(map(str, self))


def format_trace(error: BaseException) -> str:
    try:
        whole = TracebackException(type(error), error, error.__traceback__, limit=0, compact=True)
        links: list[tuple[Any, Any]] = [(whole, error)]
        for summary, link in links:
            summary.stack = FormattedStack(format_stack(link.__traceback__))
            others = [(summary.__cause__, link.__cause__), (summary.__context__, link.__context__)]
            if members := getattr(summary, "exceptions", None):  # of a group, from Python 3.11
                others += zip(members, link.exceptions, strict=True)
            links += [other for other in others if other[0] is not None]
        return "".join(whole.format())
    except Exception:  # it reads attributes of the error, whose __getattr__ may raise anything
        return "".join(format_tb(error.__traceback__))


def format_stack(traceback: TracebackType | None) -> list[Any]:
    places, step = [], traceback
    while step:
        code = step.tb_frame.f_code  # its equality ignores the file
        places.append((code.co_filename, code, step.tb_lineno, step.tb_lasti))
        step = step.tb_next
    if len(places) > MAX_FRAMES:
        return format_tb(traceback)
    if (lines := _stacks.get(key := tuple(places))) is None:
        if len(_stacks) >= MAX_STACKS:
            _stacks.clear()
        lines = _stacks[key] = format_tb(traceback)
    return lines
