"""What the commands share."""

import getpass
import re
from argparse import ArgumentParser, ArgumentTypeError
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management import BaseCommand, CommandError
from django.db import DatabaseError

from ..access import Refused, parse_id
from ..actions import Action, perform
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
    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("ids", nargs="+", type=task_id, metavar="ID")
        parser.add_argument("--reason", default="", help="Stored in the audit log.")

    def perform(self, action: Action, done: str, options: dict[str, Any]) -> None:
        refused = 0
        for outcome in perform(get_backend(options["backend"]), action, options["ids"], user(), options["reason"]):
            if not outcome.done:
                refused += 1
                self.stderr.write(printable(f"{outcome.task_id}: {outcome.remark}"))
            elif options["verbosity"]:
                self.stdout.write(printable(f"{outcome.task_id}: {done}. {outcome.remark}".strip()))
        if refused:
            raise CommandError(f"{refused} task(s) could not be {done}.")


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
