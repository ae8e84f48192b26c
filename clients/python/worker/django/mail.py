"""Mails final failures to ADMINS on Django 5.2. Django 6 does so itself, because its logger is below `django`."""

import logging

from django.utils.log import AdminEmailHandler

from .compat import API_MODULE


def mail_final_failures() -> None:
    """Adds a filter, because a handler would keep Python from printing the record when the project has no other."""
    if API_MODULE == "django_tasks":
        logging.getLogger(API_MODULE).addFilter(mail)


def mail(record: logging.LogRecord) -> bool:
    """A project that mails these records already, or has stopped their propagation, keeps its own arrangement."""
    source = logging.getLogger(record.name)
    if record.levelno >= logging.ERROR and source.propagate and not mailers(source) and not mailers(logging.root):
        for handler in mailers(logging.getLogger("django")):
            try:
                if record.levelno >= handler.level:
                    handler.handle(record)
            except Exception:  # the record must still reach its own handlers
                handler.handleError(record)
    return True


def mailers(logger: logging.Logger) -> list[logging.Handler]:
    return [handler for handler in logger.handlers if isinstance(handler, AdminEmailHandler)]
