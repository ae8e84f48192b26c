"""The admin's entries and their permissions. The models have no tables: their rows come from pgqueue's functions."""

from typing import Any

from django.db import models


class NoRows(models.Manager):
    """Keeps dumpdata, and other tools that visit every model, from querying a table."""

    def get_queryset(self) -> Any:
        return super().get_queryset().none()


class Entry(models.Model):
    id = models.TextField(primary_key=True)
    objects = NoRows()
    row: dict[str, Any]

    class Meta:
        abstract = True
        managed = False
        base_manager_name = "objects"
        default_permissions = ("view",)

    def __str__(self) -> str:
        return str(self.pk)


class QueuedTask(Entry):  # `manage.py shell` imports all models, so plain names could hide the project's own
    class Meta(Entry.Meta):
        verbose_name = "task"
        permissions = (
            ("retry_queuedtask", "Can retry task"),
            ("cancel_queuedtask", "Can cancel task"),
            ("run_queuedtask", "Can run task now"),
        )


class QueueSummary(Entry):
    class Meta(Entry.Meta):
        verbose_name = "queue"


class QueueWorker(Entry):
    class Meta(Entry.Meta):
        verbose_name = "worker"


class QueueSchedule(Entry):
    class Meta(Entry.Meta):
        verbose_name = "schedule"
