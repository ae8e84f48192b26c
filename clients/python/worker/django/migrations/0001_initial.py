"""A built package has a second migration, named after its schema version; see setup.py."""

from django.db import migrations, models

from ..schema import SchemaMigration


def entry(name: str, **options: object) -> migrations.CreateModel:
    """An unmanaged model changes no database, so it can be added to a migration that projects have applied."""
    shared = {"managed": False, "base_manager_name": "objects", "default_permissions": ("view",)}
    return migrations.CreateModel(name, [("id", models.TextField(primary_key=True, serialize=False))], shared | options)


class Migration(SchemaMigration):
    operations = (
        *SchemaMigration.operations,
        entry(
            "QueuedTask",
            verbose_name="task",
            permissions=(
                ("retry_queuedtask", "Can retry task"),
                ("cancel_queuedtask", "Can cancel task"),
                ("run_queuedtask", "Can run task now"),
            ),
        ),
        entry("QueueSummary", verbose_name="queue"),
        entry("QueueWorker", verbose_name="worker"),
        entry("QueueSchedule", verbose_name="schedule"),
    )
