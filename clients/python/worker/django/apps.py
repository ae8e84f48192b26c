"""The Django app."""

from django.apps import AppConfig
from django.core import checks
from django.db.models.signals import post_migrate, pre_migrate

from .schema import LABEL, apply_declarations, check_schemas, migrate_unplanned


class PgqueueConfig(AppConfig):
    name = __package__
    label = verbose_name = LABEL

    def ready(self) -> None:
        checks.register(check_schemas, checks.Tags.database)
        pre_migrate.connect(migrate_unplanned, sender=self)
        post_migrate.connect(apply_declarations, sender=self)
