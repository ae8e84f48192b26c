"""A worker's health, with the rules and JSON fields of the Go worker."""

import json
import logging
import socket
import socketserver
import threading
from collections.abc import Callable
from dataclasses import asdict, dataclass
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler
from time import monotonic

from .config import Config

log = logging.getLogger("pgqueue")


@dataclass(frozen=True)
class Health:
    healthy: bool  # running, with a valid lease, able to claim, and with a slot that is not stuck
    problem: str | None
    running: bool
    draining: bool
    lease_valid: bool
    last_heartbeat: datetime | None
    stuck_handlers: int


class Vitals:
    """What the worker has last seen of the database."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._heartbeat: datetime | None = None
        self._valid_until = float("-inf")
        self._claiming_since = float("inf")  # the start of the first claim after the last successful one
        self._claim_error = ""

    def heartbeat(self) -> None:
        self._heartbeat, self._valid_until = datetime.now(timezone.utc), monotonic() + self._config.lease

    def claim_started(self) -> None:
        self._claiming_since = min(self._claiming_since, monotonic())

    def claim_succeeded(self) -> None:
        self._claiming_since, self._claim_error = float("inf"), ""

    def claim_failed(self, code: str) -> None:
        """Keeps only the SQLSTATE, because health endpoints are often public."""
        if code:
            self._claim_error = f" (SQLSTATE {code})"

    def health(self, running: bool, draining: bool, stuck: int) -> Health:
        lease_valid = running and monotonic() < self._valid_until
        problem = None
        if not running:
            problem = "the worker is not running"
        elif not lease_valid:
            problem = "the worker has no valid lease"
        elif not draining and monotonic() - self._claiming_since >= min(self._config.lease, 30):
            problem = "the worker cannot claim tasks" + self._claim_error
        elif stuck >= self._config.concurrency:
            problem = "all handlers are stuck"
        return Health(problem is None, problem, running, running and draining, lease_valid, self._heartbeat, stuck)


def serve(health: Callable[[], Health], host: str, port: int) -> socketserver.TCPServer:
    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            state = health()
            fields = {name: value for name, value in asdict(state).items() if value is not None}
            body = json.dumps(fields, default=datetime.isoformat).encode()
            self.send_response(200 if state.healthy else 503)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Cache-Control", "no-store")
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body)

        do_HEAD = do_GET

        def log_message(self, format: str, *args: object) -> None:
            log.debug("health: %r", format % args)

    class Server(socketserver.ThreadingTCPServer):  # HTTPServer would look up the host's name
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        allow_reuse_address = daemon_threads = True

    server = Server((host, port), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server
