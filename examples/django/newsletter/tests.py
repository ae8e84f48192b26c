from unittest.mock import patch

from django.core import mail
from django.db import transaction
from django.test import TestCase
from pgqueue.django.testing import pending_tasks, run_tasks

from .subscriptions import subscribe


class Subscribe(TestCase):
    def test_welcomes_once(self) -> None:
        for _ in range(2):
            subscribe("ada@example.com")
            run_tasks()
        self.assertEqual([message.to for message in mail.outbox], [["ada@example.com"]])

    def test_rollback_leaves_no_task(self) -> None:
        with transaction.atomic():
            subscribe("ada@example.com")
            transaction.set_rollback(True)
        self.assertEqual(pending_tasks(), [])

    def test_retries_after_an_outage(self) -> None:
        subscribe("ada@example.com")
        with patch("newsletter.tasks.send_mail", side_effect=ConnectionRefusedError):
            run_tasks()
        self.assertEqual(mail.outbox, [])

        run_tasks(deferred=True)
        self.assertEqual(len(mail.outbox), 1)
