"""What the commands share."""

import getpass
import re
from argparse import ArgumentParser, ArgumentTypeError
from collections import deque
from collections.abc import Iterable
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management import BaseCommand, CommandError
from django.db import DatabaseError

from ..access import Refused, parse_id
from ..actions import Action, Outcome
from ..backend import get_backend

BACKEND_HELP = "A key of TASKS. Default: the only PgqueueBackend, or 'default'."
CONTROL = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]")


class QueueCommand(BaseCommand):
    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--backend", metavar="ALIAS", help=BACKEND_HELP)

    def execute(self, *args: object, **options: object) -> Any:
        try:
            return super().execute(*args, **options)
        except (DatabaseError, ImproperlyConfigured, Refused) as error:
            raise CommandError(error) from error


class ActionCommand(QueueCommand):
    action: type[Action]

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("ids", nargs="+", type=task_id, metavar="ID")
        parser.add_argument("--reason", default="", help="Stored in the audit log.")
        parser.add_argument("--dry-run", action="store_true", help="Show counts, warnings and refusals only.")

    def handle(self, **options: Any) -> None:
        action = self.action(get_backend(options["backend"]), options["ids"])
        for task, warnings in action.warnings.items():
            for warning in warnings:
                self.stderr.write(printable(f"{task}: warning: {warning}"))
        for consequence in action.consequences():
            self.stderr.write(printable(consequence))
        if options["dry_run"]:
            for line in action.counts():
                self.stderr.write(printable(line))
            expected = [Outcome(i, i not in action.refusals, action.refusals.get(i, "")) for i in action.ids]
            refused = self._report(expected, action.ids, f"would be {action.done}", options["verbosity"])
        else:
            outcomes = action.perform(user(), options["reason"])
            refused = self._report(outcomes, action.ids, action.done, options["verbosity"])
        if refused:
            raise CommandError(f"{refused} task(s) could not be {action.done}.")

    def _report(self, outcomes: Iterable[Outcome], ids: list[str], done: str, verbosity: int) -> int:
        """Prints the outcomes in the order of ids, each as soon as possible. Returns the number of refusals."""

        def show(outcome: Outcome) -> None:
            if not outcome.done:
                self.stderr.write(printable(f"{outcome.task_id}: {outcome.remark}"))
            elif verbosity:
                self.stdout.write(printable(f"{outcome.task_id}: {done}. {outcome.remark}".strip()))

        refused, unreported, held = 0, deque(ids), {}
        try:
            for outcome in outcomes:
                refused += not outcome.done
                held[outcome.task_id] = outcome
                while unreported and unreported[0] in held:
                    show(held.pop(unreported.popleft()))
        finally:  # after an error or an interrupt, these changes are committed too
            for outcome in sorted(held.values()):
                show(outcome)
        return refused


def user() -> str:
    try:
        return getpass.getuser()
    except (KeyError, OSError):  # a container's user may have no name
        return "manage.py"


def printable(text: str) -> str:
    """Escapes what a terminal would interpret, except line breaks."""
    return CONTROL.sub(lambda match: repr(match[0])[1:-1], text)


def task_id(text: str) -> str:
    if (parsed := parse_id(text)) is None:
        raise ArgumentTypeError(f"{text!r} is not a task ID")
    return parsed


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise ArgumentTypeError(f"{text!r} is not a positive integer")
    return int(text)
