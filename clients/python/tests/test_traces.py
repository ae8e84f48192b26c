"""Tests that the cache of stacks does not change the text of a traceback."""

import builtins
import traceback
import unittest
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from unittest.mock import patch

from worker import traces


def caught(function: Callable[[], object]) -> Exception:
    try:
        function()
    except Exception as error:
        return error
    raise AssertionError("it did not fail")


def divide(first: int, second: int) -> float:
    return 1 / first + 1 / second


def wrap(how: str) -> None:
    try:
        divide(0, 1)
    except ZeroDivisionError as error:
        outer = ValueError(how)
        outer.add_note("a note")
        if how == "cause":
            raise outer from error
        if how == "cycle":
            error.__cause__ = outer
        if how == "hidden":
            raise outer from None
        raise outer  # noqa: B904 (to test the context)


def group() -> None:
    kind = builtins.ExceptionGroup
    raise kind("outer", [caught(partial(wrap, "cause")), kind("inner", [KeyError(1)])])


def recurse() -> None:
    recurse()


class Traces(unittest.TestCase):
    def test_the_text_is_that_of_the_standard_library(self) -> None:
        functions: list[Callable[[], object]] = [group, recurse, partial(compile, "1 +", "source", "exec")]
        functions += [partial(divide, 0, 1), partial(divide, 1, 0)]  # the same line
        functions += [partial(wrap, how) for how in ("cause", "context", "cycle", "hidden")]
        functions += [partial(exec, compile("1 / 0", name, "exec")) for name in ("one", "another")]  # equal code
        for error in [ValueError("never raised"), *map(caught, functions * 2)]:
            self.assertEqual(traces.format_trace(error), "".join(traceback.format_exception(error)))

    def test_a_stack_is_formatted_once(self) -> None:
        traces._stacks.clear()
        with patch.object(traces, "format_tb", side_effect=traceback.format_tb) as formatted:
            texts = [traces.format_trace(caught(partial(int, text))) for text in "ab"]
        self.assertEqual(([text[-3] for text in texts], formatted.call_count), (["a", "b"], 1))

    def test_an_exception_that_is_raised_again_does_not_fill_the_cache(self) -> None:
        traces._stacks.clear()
        failed: Future[None] = Future()
        failed.set_exception(OSError())
        for _ in range(50):
            text = traces.format_trace(error := caught(failed.result))
        self.assertEqual(text, "".join(traceback.format_exception(error)))
        self.assertLessEqual(max(map(len, traces._stacks)), 100)
