"""Retries tasks by ID."""

from typing import Any

from ...actions import retry
from ..base import ActionCommand


class Command(ActionCommand):
    help = "Gives failed or cancelled tasks at least one more attempt."

    def handle(self, **options: Any) -> None:
        self.perform(retry, "retried", options)
