"""Lends a driver's connection, here called a session, so that nothing the borrower keeps can reach it afterwards.

A handler can keep cursors, generators, threads and the connection itself, in a global or just in a traceback. Resetting
the session on the server does not stop them: when Python collects a generator, it closes that generator's cursor in
whichever transaction the session has by then. So the end of a loan cuts them off, or else forbids reusing the session.
"""

from contextlib import suppress
from typing import Any, Protocol

from .counted import CountedLoan
from .twin import Busy, TwinLoan, check_free

__all__ = ["Loan", "check_free", "has_ended", "lend"]


class Loan(Protocol):
    @property
    def session(self) -> Any:
        """What the borrower gets."""

    def end(self, patience: float = 0) -> bool:
        """Returns whether the lender has the session to itself again. Otherwise it must close it.

        The lender must hold exactly one reference to the session, and none to what the borrower got. If a query does
        not finish within patience seconds, this may disconnect the session and raise Busy.
        """


def lend(session: Any) -> Loan:
    layers = [session]
    while hasattr(layers[-1], "__wrapped__"):  # tracers put proxies around a connection
        layers.append(layers[-1].__wrapped__)
    return TwinLoan(layers) if "pgconn" in getattr(layers[-1], "__dict__", ()) else CountedLoan(layers)


def has_ended(loan: Loan) -> bool:
    """Ends the loan without waiting, and returns whether its session may be reused."""
    with suppress(Busy):  # the session is disconnected
        return loan.end()
    return False
