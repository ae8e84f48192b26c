"""It was a module, and still exports its tasks under their old paths. Only the lookup of a task imports it."""

from . import mail
from .mail import remind

__all__ = ["nag", "remind"]

nag = mail.remind
