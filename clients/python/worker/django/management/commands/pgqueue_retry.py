"""Retries tasks by ID."""

from ...actions import Retry
from ..base import ActionCommand


class Command(ActionCommand):
    help = "Gives failed or cancelled tasks at least one more attempt."
    action = Retry
