"""pgqueue_worker --reload."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import pgqueue
from django.db import connection
from django.test import TransactionTestCase, tag
from support import start

MANAGE = "from django.core.management import execute_from_command_line as main; import work; main()"
WORK = "from api import task\n@task\ndef greet():\n    print({!r}, flush=True)\n    print(input(), flush=True)\n"


@tag("slow")
class Reload(TransactionTestCase):
    def test_finishes_the_running_task_and_survives_a_broken_file(self) -> None:
        folder = Path(self.enterContext(TemporaryDirectory()))
        (folder / "manage.py").write_text(MANAGE)
        (folder / "work.py").write_text(WORK.format("old"))
        path = os.pathsep.join([os.getcwd(), os.environ["PYTHONPATH"]])
        worker = start(self, str(folder / "manage.py"), "pgqueue_worker", "--reload", "-v0", PYTHONPATH=path)

        pgqueue.enqueue(connection, "work.greet")
        self.assertEqual(worker.stdout.readline(), "old\n")
        (folder / "work.py").write_text("def")
        self.assertIn("work.py changed", worker.stdout.readline())
        print("finished", file=worker.stdin, flush=True)
        self.assertEqual(worker.stdout.readline(), "finished\n")
        self.assertIn("has failed", worker.stdout.readline())

        (folder / "work.py").write_text(WORK.format("corrected"))
        pgqueue.enqueue(connection, "work.greet")
        self.assertIn("work.py changed", worker.stdout.readline())
        self.assertEqual(worker.stdout.readline(), "corrected\n")
        worker.terminate()
        self.assertEqual((worker.communicate("finished\n", timeout=60)[0], worker.returncode), ("finished\n", 0))

    def test_waits_after_a_failed_check(self) -> None:
        folder = Path(self.enterContext(TemporaryDirectory()))
        (folder / "manage.py").write_text(MANAGE)
        (folder / "work.py").write_text("from django.core.checks import *; register(lambda **_: [Error('broken')])")
        path = os.pathsep.join([os.getcwd(), os.environ["PYTHONPATH"]])
        worker = start(self, str(folder / "manage.py"), "pgqueue_worker", "--reload", "-v0", PYTHONPATH=path)
        self.assertIn("has failed", worker.stdout.readline())
