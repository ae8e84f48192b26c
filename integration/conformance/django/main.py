"""The Django worker of the conformance test (integration/conformance), with the manual's production settings."""

import io
import json
import logging
import os
import signal
from typing import Any

import django
from django.conf import settings
from pgqueue.django.management.commands.pgqueue_worker import Command
from psycopg.conninfo import conninfo_to_dict


class JsonFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return json.dumps({"level": record.levelname, "message": super().format(record)})


class Output(io.TextIOBase):
    def write(self, text: str) -> int:
        return os.write(1, text.replace("Serving the health check on", "health").encode())


options: dict[str, Any] = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
if "POOL_SIZE" in os.environ:
    options["pool"] = {"min_size": 1, "max_size": int(os.environ["POOL_SIZE"])}
else:
    database |= {"CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}

settings.configure(
    DATABASES={"default": database},
    INSTALLED_APPS=["pgqueue.django"],
    TASKS={
        "default": {
            "BACKEND": "pgqueue.django.PgqueueBackend",
            "OPTIONS": {"NAMESPACE": os.environ.get("PGQUEUE_NAMESPACE", "default"), "STRICT_KEYS": True},
        }
    },
)
handler = logging.StreamHandler()
handler.setFormatter(JsonFormatter())
logging.basicConfig(level=logging.INFO, handlers=[handler])

signal.signal(signal.SIGTERM, lambda *_: os.write(1, b"stopping\n"))
django.setup()
Command(stdout=Output()).run_from_argv(["manage.py", "pgqueue_worker", "--health=127.0.0.1:0"])
