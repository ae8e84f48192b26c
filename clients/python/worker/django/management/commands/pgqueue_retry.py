"""Retries tasks by ID."""

from argparse import ArgumentParser
from typing import Any

from ...actions import Retry, RetryExceptDuplicates
from ..base import ActionCommand


class Command(ActionCommand):
    help = "Gives failed or cancelled tasks at least one more attempt."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument(
            "--skip-duplicates", action="store_true", help="Leave out the tasks whose work another task may do."
        )

    def handle(self, **options: Any) -> None:
        self.action = RetryExceptDuplicates if options["skip_duplicates"] else Retry
        super().handle(**options)
