"""The pages in Django's admin."""

from django.contrib import admin

from ..models import QueuedTask, QueueSchedule, QueueSummary, QueueWorker
from .overview import QueueAdmin, ScheduleAdmin, WorkerAdmin
from .tasks import TaskAdmin

__all__ = ["register"]


def register(site: admin.AdminSite) -> None:
    """Adds the pages to a site. The default site has them already."""
    site.register(QueuedTask, TaskAdmin)
    site.register(QueueSummary, QueueAdmin)
    site.register(QueueWorker, WorkerAdmin)
    site.register(QueueSchedule, ScheduleAdmin)


register(admin.site)
