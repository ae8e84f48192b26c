"""Cancels tasks by ID."""

from ...actions import Cancel
from ..base import ActionCommand


class Command(ActionCommand):
    help = "Discards waiting or failed tasks, and tells running ones to stop."
    action = Cancel
