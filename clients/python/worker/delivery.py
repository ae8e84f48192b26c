"""Decides whether a connection may listen for notifications, as internal/conn/delivery.go does."""

import logging
from uuid import uuid4

from .connection import Connection
from .database import Database
from .errors import is_transient

log = logging.getLogger("pgqueue")
# With a constant name, PgDog would repeat the setting in every session, and so look like a session pooler.
WRITE_TOKEN = "select pg_catalog.set_config(name, %s, false) from (values ('pgqueue.listener')) setting (name)"
READ_TOKEN = "select pg_catalog.current_setting('pgqueue.listener', true) as token"
ROUNDS = 5
MAX_FAILURES = 3  # of LISTEN in a row. A pooler can refuse it with an error that looks like an outage


class Delivery:
    def __init__(self, db: Database) -> None:
        self._db = db
        self._failures = 0
        self._refusal: Exception | None = None
        self._warned = False

    def may_listen(self, connection: Connection) -> bool:
        """Tests a new connection. The answer holds until it is lost, because the next may lead to another server."""
        [session] = connection.query("select pg_catalog.pg_backend_pid() as pid", [], self._db.timeout)
        self._db.direct = direct = session.pid == connection.raw.info.backend_pid  # a pooler makes up its own ID
        if self._refusal:
            problem, self._refusal = f"LISTEN is refused: {str(self._refusal).strip()}", None
        elif not direct and self._shares_session(connection):
            problem = "LISTEN does not work through a transaction pooler"
        else:
            return True
        if not self._warned:
            log.warning("notifications do not arrive, so new tasks wait for the next poll: %s", problem)
        self._warned = True
        return False

    def listen_succeeded(self) -> None:
        self._failures = 0

    def listen_failed(self, error: Exception) -> None:
        """Takes an error of LISTEN on a connection that has answered another query."""
        self._failures += 1
        if self._failures >= MAX_FAILURES or not is_transient(error):
            self._failures, self._refusal = 0, error

    def _shares_session(self, connection: Connection) -> bool:
        """Stores a token in the session, which is shared if another connection sees the token or this one does not."""
        token, timeout = uuid4().hex, self._db.timeout

        def sees_token(reader: Connection) -> bool:
            return bool(reader.query(READ_TOKEN, [], timeout)[0].token == token)

        connection.query(WRITE_TOKEN, [token], timeout)
        with self._db.pool.connection() as other:
            # If the connections only alternated, a pooler that rotates two sessions would always give each the same.
            return any(
                sees_token(other) or not sees_token(connection) or not sees_token(connection) for _ in range(ROUNDS)
            )
