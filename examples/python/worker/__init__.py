"""A pgqueue worker on psycopg2. Copy this package into your application."""

from .config import Config
from .task import Discard, Handler, Snooze, Stopped, Task
from .worker import Worker

__all__ = ["Config", "Discard", "Handler", "Snooze", "Stopped", "Task", "Worker"]
