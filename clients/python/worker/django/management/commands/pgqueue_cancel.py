"""Cancels tasks by ID."""

from typing import Any

from ...actions import cancel
from ..base import ActionCommand


class Command(ActionCommand):
    help = "Discards waiting or failed tasks, and tells running ones to stop."

    def handle(self, **options: Any) -> None:
        self.perform(cancel, "cancelled", options)
