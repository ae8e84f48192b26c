"""Tests a worker whose LISTEN is refused."""

from unittest.mock import patch

from fixtures import Queue
from worker.connection import Connection
from worker.delivery import MAX_FAILURES


class RefusedListen(Queue):
    def run_with(self, answer: str, times: int) -> list[str]:
        """Runs answer in place of the first LISTENs, and returns the warnings after a task has run."""

        def refuse(connection: Connection, sql: str, params: list[object], timeout: float) -> object:
            if sql.startswith("listen"):
                self.listens += 1
                sql = answer if self.listens <= times else sql
            return query(connection, sql, params, timeout)

        self.listens, query = 0, Connection.query
        with (
            patch.object(Connection, "query", refuse),
            patch("worker.listener.jittered", return_value=0),
            self.assertLogs("pgqueue", "INFO") as logs,
            self.working(bool),
        ):
            self.eventually(lambda: self.is_waiting() or any("WARNING" in line for line in logs.output))
            self.enqueue("bool")
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
            if self.listens <= times:
                self.assertFalse(self.is_waiting())
        return [line for line in logs.output if not line.startswith("INFO")]

    def is_waiting(self) -> bool:
        sql = "select exists (select from pgqueue.lease where namespace = %s and poll_state = 'waiting')"
        return bool(self.value(sql, self.namespace))

    def test_an_error(self) -> None:  # L31
        [warning] = self.run_with("do $$ begin raise feature_not_supported; end $$", 100)
        self.assertIn("LISTEN is refused: feature_not_supported", warning)
        self.assertEqual(self.listens, 1)

    def test_a_disconnection(self) -> None:
        [warning] = self.run_with("select pg_terminate_backend(pg_backend_pid())", 100)
        self.assertIn("LISTEN is refused", warning)
        self.assertEqual(self.listens, MAX_FAILURES)

    def test_an_outage_is_no_refusal(self) -> None:
        self.assertEqual(self.run_with("select pg_terminate_backend(pg_backend_pid())", MAX_FAILURES - 1), [])
