"""What the tests of the worker share. They need a migrated database in DATABASE_URL."""

import gc
import logging
import os
import queue
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from uuid import uuid4

import django.conf

import worker as pgqueue
from worker import kept_sessions
from worker.connector import parse

URL = os.environ["DATABASE_URL"]
PATIENCE = 60  # seconds
long = unittest.skipUnless(os.environ.get("PGQUEUE_TEST_LONG") == "1", "long: set PGQUEUE_TEST_LONG=1")
logging.getLogger("pgqueue").addHandler(logging.NullHandler())
kept_sessions.MAX_IDLE = 10 * PATIENCE  # so that reuse does not depend on the machine's speed


def configure_django():
    if not django.conf.settings.configured:
        options = {**parse(URL), "application_name": "django"}
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
        pool = {"application_name": "pool", "pool": {"min_size": 1, "max_size": 1}}
        pooled = {**database, "TIME_ZONE": "Asia/Tokyo", "OPTIONS": {**options, **pool}}
        django.conf.settings.configure(DATABASES={"default": database, "pooled": pooled}, USE_TZ=True)
        django.setup()


class Queue(unittest.TestCase):
    """Gives each test a namespace."""

    driver = "psycopg"

    @classmethod
    def setUpClass(cls):
        cls.db = cls.enterClassContext(closing(pgqueue.connect(URL, "psycopg")))
        cls.db.autocommit = True
        cls.db.execute("set default_transaction_isolation = 'read committed'")

    def setUp(self):
        self.namespace = uuid4().hex
        self.outcomes = queue.Queue()
        self.settings = {}  # of the workers

    def value(self, sql, *params):
        return self.db.execute(sql, params or None).fetchone()[0]

    def enqueue(self, name, payload=None, **options):
        return pgqueue.enqueue(self.db, name, payload, namespace=self.namespace, **options).task_id

    def result(self, task_id):
        return pgqueue.await_result(self.db, task_id, timeout=PATIENCE, namespace=self.namespace)

    def count(self, name):
        return self.value("select count(*) from pgqueue.task where namespace = %s and name = %s", self.namespace, name)

    def sessions(self, application):
        sql = "select count(*) from pg_stat_activity where datname = current_database() and application_name = %s"
        return self.value(sql, application)

    def eventually(self, condition):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def without_garbage_collection(self):
        """The collector would close what the worker has forgotten."""
        gc.disable()
        self.addCleanup(gc.enable)

    def config(self):
        def params():
            return {**parse(URL), "application_name": self.namespace}

        settings = {"concurrency": 2, "poll": 0.5, "driver": self.driver, "connect_params": params, **self.settings}
        return pgqueue.Config("", ["default"], self.namespace, **settings)

    def state(self, task_id):
        return self.value("select concat(status, ' ', attempt) from pgqueue.task where id = %s", task_id)

    @contextmanager
    def working(self, *handlers, **options):
        def on_outcome(_, status, error):
            self.outcomes.put((status, error))

        worker = pgqueue.Worker(self.config(), {h.__name__: h for h in handlers}, on_outcome=on_outcome, **options)
        with ThreadPoolExecutor() as threads:
            running = threads.submit(worker.run)
            try:
                yield worker
            finally:
                worker.stop()
                running.result()

    def outcome(self):
        return self.outcomes.get(timeout=PATIENCE)
