"""The worker, the commands and the admin refuse a schema that the package cannot use."""

from admin_support import TASKS, AdminCase, failed, manage, status, text
from api import SUCCESSFUL
from django.core.checks import run_checks
from django.core.management import CommandError
from django.test import TransactionTestCase, tag
from pgqueue.schema import newest_version
from shop.tasks import echo
from support import drain, sql

OWN = newest_version()
REFUSED = (OWN - 1, 1, "manage.py migrate.*pgqueue migrate"), (OWN + 1, OWN + 1, "update the package")


def pretend(version: int, breaking: int) -> None:
    sql(f"alter table pgqueue.schema_migration alter version set default {version}")
    sql(f"alter table pgqueue.schema_compatibility alter breaking_version set default {breaking}")


class Repairs(AdminCase):
    def test_commands(self) -> None:
        task_id = failed()
        for version, breaking, remedy in REFUSED:
            pretend(version, breaking)
            for command in "pgqueue_tasks", "pgqueue_retry", "pgqueue_cancel":
                with self.subTest(command, version=version), self.assertRaisesRegex(CommandError, remedy):
                    manage(command, task_id)
        self.assertEqual(status(task_id), "FAILED")
        pretend(OWN + 1, OWN)
        manage("pgqueue_retry", task_id)
        self.assertEqual(status(task_id), "READY")

    def test_admin(self) -> None:
        task_id = failed()
        page = self.act("retry", task_id)
        for version, breaking, remedy in REFUSED:
            pretend(version, breaking)
            for response in self.confirm(page), self.client.get(TASKS), self.detail(task_id):
                self.assertRegex(text(response), remedy)
        self.assertEqual(status(task_id), "FAILED")


@tag("once")
class Start(TransactionTestCase):
    def test_worker(self) -> None:
        self.addCleanup(pretend, OWN, sql("select pgqueue.oldest_client_version()"))
        result = echo.enqueue()
        for version, breaking, remedy in REFUSED:
            pretend(version, breaking)
            self.assertRaisesRegex(CommandError, remedy, drain)
            warnings = [message.id for message in run_checks(databases=["default"])]
            self.assertEqual(warnings, ["pgqueue.W001"] if version < OWN else [])
        self.assertEqual(status(result.id), "READY")
        pretend(OWN + 1, OWN)
        drain()
        self.assertEqual(echo.get_result(result.id).status, SUCCESSFUL)
