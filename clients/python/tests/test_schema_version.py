"""Tests that a worker starts only on a schema that it can use."""

import re
from contextlib import closing
from unittest.mock import patch
from uuid import uuid4

from psycopg.conninfo import make_conninfo

import worker as pgqueue
from fixtures import URL, Queue
from worker.schema import MigrationError, migrate, newest_version
from worker.schema.plan import plan
from worker.schema.session import Session

OWN = newest_version()


class SchemaVersion(Queue):
    def setUp(self):
        super().setUp()
        name = "schema_" + uuid4().hex
        self.db.execute(f"create database {name} template template0")
        self.addCleanup(self.db.execute, f"drop database {name} with (force)")
        self.url = make_conninfo(URL, dbname=name)
        self.db = self.enterContext(self.connect())

    def connect(self):
        db = pgqueue.connect(self.url, "psycopg")
        db.autocommit = True
        return closing(db)

    def pretend(self, version, breaking):
        self.db.execute(f"alter table pgqueue.schema_migration alter version set default {version}")
        self.db.execute(f"alter table pgqueue.schema_compatibility alter breaking_version set default {breaking}")

    def drain(self, driver):
        config = pgqueue.Config(self.url, ["default"], self.namespace, exit_when_empty=True, driver=driver)
        pgqueue.Worker(config, {"job": lambda task: None}).run()

    def test_versions(self):
        with self.assertLogs("pgqueue", "ERROR") as logs, self.assertRaisesRegex(Exception, "does not exist"):
            self.drain("psycopg")
        self.assertIn("pgqueue migrate", logs.output[0])

        migrate(self.connect, print)
        for driver in "psycopg", "psycopg2":
            task_id = self.enqueue("job")
            for version, breaking, remedy in (OWN - 1, 1, "pgqueue migrate"), (OWN + 1, OWN + 1, "update the package"):
                self.pretend(version, breaking)
                with self.assertRaisesRegex(MigrationError, f"version {version}.*{remedy}"):
                    self.drain(driver)
                self.assertEqual(self.state(task_id), "READY 0")
            self.pretend(OWN + 1, OWN)
            self.drain(driver)
            self.assertEqual(self.state(task_id), "SUCCESSFUL 1")

        self.pretend(OWN, OWN)
        self.db.execute("drop function pgqueue.oldest_client_version")  # only a newer schema is asked for it
        self.drain("psycopg")

    def test_no_message_mixes_set_with_other_statements(self):
        with patch.object(Session, "query", autospec=True, side_effect=Session.query) as query:
            migrate(self.connect, print)
            self.db.execute("drop function pgqueue.list_settled")
            migrate(self.connect, lambda _: None)
        for sql in plan(OWN - 1)[0], *(call.args[1] for call in query.call_args_list):
            statements = re.sub(r"(?s)(\$\w*\$).*?\1|'[^']*'|--[^\n]*", " ", sql).split(";")
            kinds = {words[0] in ("set", "reset") for statement in statements if (words := statement.lower().split())}
            self.assertEqual(len(kinds), 1, sql[:300])
