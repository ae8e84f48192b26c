"""What differs with django-tasks on Django 5.2. These settings take effect only in a new process."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase

from api import MODULE
from django.test import SimpleTestCase, TransactionTestCase, tag
from shop import tasks
from support import options, start


def manage(test: TestCase, changes: str, *args: str) -> tuple[int, str]:
    folder = test.enterContext(TemporaryDirectory())
    Path(folder, "changed.py").write_text("from settings import *\n" + changes)
    Path(folder, "failing.py").write_text("from api import task\n@task\ndef run(): pass\n1 / 0")
    path = os.pathsep.join([folder, os.environ["PYTHONPATH"]])
    process = start(test, "-m", "manage_merged", *args, "--settings=changed", PYTHONPATH=path)
    output = process.communicate(timeout=60)[0]
    return process.returncode, output


@tag("once")
class WithoutTheBackportsApp(SimpleTestCase):
    def test_mistakes_are_errors(self) -> None:
        for changes, text in [
            ("TASKS['default']['OPTIONS']['UNIQUE_TASKS'] = ['shop.tasks.typo']", "pgqueue.E004"),
            ("TASKS['default']['OPTIONS']['UNIQUE_TASKS'] = ['failing.run']", "ZeroDivisionError"),
            ("INSTALLED_APPS[0] = 'django.contrib.sessions'; ROOT_URLCONF = None; import pgqueue.django", "E001"),
        ]:
            with self.subTest(changes):
                status, output = manage(self, "INSTALLED_APPS.remove('django_tasks')\n" + changes, "check")
                self.assertEqual(status, 1, output)
                self.assertIn(text, output)


@tag("once")
class Mail(TransactionTestCase):
    def fail_a_task(self, changes: str = "") -> str:
        with options(MAX_ATTEMPTS=1):
            tasks.broken.enqueue()
        mail = "ADMINS = [('', 'a@example.com')]; EMAIL_BACKEND = 'django.core.mail.backends.console.EmailBackend'\n"
        status, output = manage(self, mail + changes, "pgqueue_worker", "--drain")
        self.assertEqual(status, 0, output)
        return output

    def test_final_failure_is_mailed_once(self) -> None:
        own_handler = """LOGGING = {"version": 1, "disable_existing_loggers": False, "root": {"handlers": ["mail"]},
            "handlers": {"mail": {"class": "django.utils.log.AdminEmailHandler", "level": "ERROR"}}}"""
        for changes in "", own_handler:
            with self.subTest(changes):
                output = self.fail_a_task(changes)
                self.assertEqual(output.count("Subject: [Django] ERROR: Task id="), 1, output)

    def test_failure_is_printed_even_if_the_mail_fails(self) -> None:
        output = self.fail_a_task("EMAIL_BACKEND = 'missing.Backend'")
        self.assertRegex(output, "(?ms)No module named 'missing'.*^Task id=.* state=FAILED")


if MODULE != "django_tasks":  # Django 6 has no app for tasks, and sends the mail itself. CI accepts no skipped test.
    del WithoutTheBackportsApp, Mail
