"""Loans with psycopg2, whose connections are C objects that cannot be copied.

The borrower gets the session itself. The end of the loan expires its ordinary cursors, which a traceback or a local
variable often keeps. Everything else that can reach the session, such as a named cursor, shows in its reference count.
"""

import sys
from typing import Any

from ..expiring import Cursors

MODES = "isolation_level", "readonly", "deferrable"  # the driver stores them, so no SQL resets them


class CountedLoan:
    def __init__(self, layers: list[Any]) -> None:
        self._layers = layers
        self._modes = self._read_modes()
        self._cursor_factory = getattr(self.session, "cursor_factory", None)

    @property
    def session(self) -> Any:
        return self._layers[0]

    def end(self, patience: float = 0) -> bool:
        if not any(kind.__module__ == "psycopg2.extensions" for kind in type(self._layers[-1]).__mro__):
            return False  # an unknown wrapper, which hides the references to the session
        cursors = getattr(self._layers[-1], "pgqueue_cursors", None) or Cursors()
        cursors.generation += 1
        expired = cursors.alive()  # none may vanish during the count
        # Each layer is referred to by the lender or by the proxy around it.
        others = [references(self._layers, i) - 1 for i in range(len(self._layers))]
        others[-1] -= len(expired)
        if any(others) or cursors.running or self._read_modes() != self._modes:
            return False
        self.session.cursor_factory = self._cursor_factory
        return True

    def _read_modes(self) -> list[object]:
        return [getattr(self.session, name, None) for name in MODES]


def references(objects: list[Any], index: int) -> int:
    """Counts the references from outside the list."""
    unshared = [object()]
    return sys.getrefcount(objects[index]) - sys.getrefcount(unshared[0])
