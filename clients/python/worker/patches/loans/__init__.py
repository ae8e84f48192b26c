"""Lends a driver's connection, here called a session, so that nothing the borrower keeps can reach it afterwards.

A handler can keep cursors, generators, threads and the connection itself, in a global or just in a traceback. Resetting
the session on the server does not stop them: when Python collects a generator, it closes that generator's cursor in
whichever transaction the session has by then. So the end of a loan cuts them off, or else forbids reusing the session.
"""

from contextlib import suppress
from typing import Any, Protocol

from .counted import CountedLoan
from .twin import Busy, TwinLoan, exclusive

__all__ = ["Busy", "Loan", "check_free", "close_if_free", "has_ended", "lend"]


class Loan(Protocol):
    @property
    def session(self) -> Any:
        """What the borrower gets."""

    def end(self, patience: float = 0) -> bool:
        """Returns whether the lender has the session to itself again. Otherwise it must not lend it to another task.

        The lender must hold exactly one reference to the session, and none to what the borrower got. If a query does
        not finish within patience seconds, this may disconnect the session and raise Busy.
        """


def lend(session: Any) -> Loan:
    layers = unwrap(session)
    return TwinLoan(layers) if is_psycopg3(layers[-1]) else CountedLoan(layers)


def unwrap(session: Any) -> list[Any]:
    """Returns the proxies that tracers have put around a session, outermost first, and then the driver's object."""
    layers = [session]
    while hasattr(layers[-1], "__wrapped__"):
        layers.append(layers[-1].__wrapped__)
    return layers


def is_psycopg3(session: Any) -> bool:
    return "pgconn" in getattr(session, "__dict__", ())


def check_free(session: Any, patience: float) -> None:
    """Raises Busy where a query would wait forever. psycopg2 needs no check: its calls cannot be suspended."""
    if is_psycopg3(session := unwrap(session)[-1]):
        with exclusive(session, patience):
            pass


def close_if_free(session: Any) -> None:
    """Like check_free, and closes the session before a query can start. psycopg2's own close() waits for a query."""
    if is_psycopg3(session := unwrap(session)[-1]):
        with exclusive(session, 0):
            session.close()


def has_ended(loan: Loan) -> bool:
    """Ends the loan without waiting, and returns whether its session may be reused."""
    with suppress(Busy):  # the session is disconnected
        return loan.end()
    return False
