"""A backend for Django's Tasks framework. See docs/clients/django.md."""

from .backend import PgqueueBackend, enqueue_many
from .context import current_task
from .exceptions import TaskDiscarded, TaskLost, UniqueEnqueueRace
from .uniqueness import unique

__all__ = ["PgqueueBackend", "TaskDiscarded", "TaskLost", "UniqueEnqueueRace", "current_task", "enqueue_many", "unique"]
