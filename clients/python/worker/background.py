"""Notifications and maintenance. Each function runs in its own thread until done is set."""

import logging
import selectors
from contextlib import closing
from threading import Event

from .database import Database

log = logging.getLogger("pgqueue")

# SQL function: an expression for the seconds until its next call.
MAINTENANCE = {
    "reap_lost": "case when requeued + lost + discarded > 0 then 0 else 5 end",
    "prune_step": "case when tasks > 0 then 0 else 5 end",
    "wake_step": "extract(epoch from r)",
    "run_schedules": "extract(epoch from r)",
}


def maintain(db: Database, function: str, done: Event) -> None:
    sql, params = db.statement(function, {}, f"({MAINTENANCE[function]})::float8 as pause")
    pause, timeout = 0.0, db.timeout
    while not done.wait(pause):
        try:
            pause, timeout = db.query(sql, params, timeout)[0].pause, db.timeout
        except Exception as error:
            log.warning("%s: %s", function, error)
            pause, timeout = 1, min(2 * timeout, 60)  # a slow step must eventually finish


def listen(db: Database, wake: Event, done: Event) -> None:
    queues = db.config.queues
    channel = "pgqueue:" + db.config.namespace.replace('"', '""')
    while not done.is_set():
        try:
            with closing(db.connect()) as connection, selectors.DefaultSelector() as selector:
                raw = connection.raw
                connection.query(f'listen "{channel}"', [], db.timeout)
                selector.register(raw, selectors.EVENT_READ)
                wake.set()  # for notifications missed while disconnected
                while not done.is_set():
                    if not selector.select(db.timeout):
                        connection.query("select 1", [], db.timeout)  # detects a silent connection
                    raw.poll()
                    if any("*" in queues or n.payload in queues or n.payload == "*" for n in raw.notifies):
                        wake.set()
                    raw.notifies.clear()
        except Exception as error:
            log.warning("listen: %s", error)
            done.wait(1)
