"""The backend's exceptions."""

from .compat import TaskException


class UniqueEnqueueRace(TaskException):
    """Another transaction has or changed the task's key. Nothing was enqueued, and the message says what to repeat."""


class TaskLost(TaskException):
    """In TaskResult.errors: the worker died or lost its lease during the attempt."""


class TaskDiscarded(TaskException):
    """In TaskResult.errors: the task was cancelled, discarded or expired without raising an exception."""
