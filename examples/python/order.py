#!/usr/bin/python3
"""Fulfills orders in steps: reserve, charge, wait for the payment webhook, ship. Exits when no task is due."""

import logging
from datetime import timedelta

from worker import Config, SignalTimeout, Task, Worker


def charge(idempotency_key: str) -> str:
    """Stands in for a payment provider, which would deduplicate requests by their Idempotency-Key header."""
    logging.info("charging with idempotency key %s", idempotency_key)
    return f"ch_{idempotency_key}"


def fulfill(task: Task) -> None:
    def write(step: str, statement: str) -> None:
        task.steps.transaction(step, lambda cursor: cursor.execute(statement, [task.payload["order_id"]]))

    write("reserve", "insert into shop_reservation (order_id) values (%s)")
    task.steps.run("charge", charge)
    try:
        paid = task.steps.await_signal("paid", timedelta(hours=24))
    except SignalTimeout:
        paid = False
    if paid:
        write("ship", "update shop_reservation set state = 'shipped' where order_id = %s")
    else:
        write("release", "update shop_reservation set state = 'released' where order_id = %s")


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    Worker(Config.from_env(["orders"], exit_when_empty=True), {"fulfill_order": fulfill}).run()
