#!/usr/bin/python3
"""Fulfills orders in steps: reserve, charge, wait for the payment webhook, ship. Exits when no task is due."""

import json
import logging
import uuid
from collections.abc import Callable
from typing import Any

from psycopg2.extensions import cursor as Cursor

from worker import Config, Snooze, Task, Worker


class Steps:
    """Steps and signals for one attempt, by direct SQL."""

    def __init__(self, task: Task) -> None:
        self.task = task
        with task.transaction() as cursor:
            generation, self.saved = self.query(cursor, "generation::text, steps from pgqueue.get_checkpoint(%s,%s,%s)")
        self.generation = uuid.UUID(generation)

    def query(self, cursor: Cursor, sql: str, *args: object) -> Any:
        cursor.execute("select " + sql, [self.task.id, self.task.lease_number, *args, self.task.namespace])
        return cursor.fetchone()

    def save(self, cursor: Cursor, name: str, result: object) -> Any:
        created, stored = self.query(cursor, "* from pgqueue.save_step(%s,%s,%s,%s,%s)", name, json.dumps(result))
        if not created:
            raise ValueError(f"step {name!r} is used twice")  # rolls back
        return stored

    def write(self, name: str, statement: str, *args: object) -> None:
        """Exactly once: the statement commits together with the step."""
        if name not in self.saved:
            with self.task.transaction() as cursor:
                cursor.execute(statement, args)
                self.save(cursor, name, cursor.rowcount)

    def call(self, name: str, effect: Callable[[uuid.UUID], object]) -> Any:
        """At least once, always with the same idempotency key."""
        if name in self.saved:
            return self.saved[name]["result"]
        result = effect(uuid.uuid5(self.generation, name))
        with self.task.transaction() as cursor:
            return self.save(cursor, name, result)

    def await_signal(self, name: str, timeout: str) -> Any:
        """Returns the signal's value, or None after a timeout."""
        sql = "state, value, extract(epoch from delay)::float8 from pgqueue.await_signal(%s,%s,%s,%s,%s)"
        with self.task.transaction() as cursor:
            state, value, delay = self.query(cursor, sql, name, timeout)
        if state == "WAITING":
            raise Snooze(delay)  # after the commit, which stores the deadline
        return value


def charge(idempotency_key: uuid.UUID) -> str:
    """Stands in for a payment provider, which would deduplicate requests by their Idempotency-Key header."""
    logging.info("charging with idempotency key %s", idempotency_key)
    return f"ch_{idempotency_key}"


def fulfill(task: Task) -> None:
    steps, order_id = Steps(task), task.payload["order_id"]
    steps.write("reserve", "insert into shop_reservation (order_id) values (%s)", order_id)
    steps.call("charge", charge)
    if steps.await_signal("paid", "24 hours"):
        steps.write("ship", "update shop_reservation set state = 'shipped' where order_id = %s", order_id)
    else:
        steps.write("release", "update shop_reservation set state = 'released' where order_id = %s", order_id)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    Worker(Config.from_env(["orders"], exit_when_empty=True), {"fulfill_order": fulfill}).run()
