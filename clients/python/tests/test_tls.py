"""Tests that a security setting is enforced or refused. The server has no TLS, and asks for no password."""

import socket
import tempfile
import threading
import unittest
from contextlib import closing, suppress
from pathlib import Path
from unittest.mock import patch
from urllib.parse import urlencode

from django.db import connections

from fixtures import configure_django
from worker import InvalidArgumentError
from worker.connector import Connector
from worker.drivers import DRIVERS, load

ACCEPTED = b"R\0\0\0\x08\0\0\0\0"
REFUSED = b"E\0\0\0\x14SFATAL\0Mno way\0\0"  # only a client that has accepted the connection reports this


class Security(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.address = {"host": "127.0.0.1", "port": self.server.getsockname()[1], "gssencmode": "disable"}
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "text")
        self.file.write_text("no PEM")
        self.missing = str(self.file.with_name("missing"))
        threading.Thread(target=self.serve, daemon=True).start()
        self.addCleanup(self.server.shutdown, socket.SHUT_RDWR)

    def serve(self) -> None:
        with suppress(OSError):  # the test has ended
            while True:
                with closing(self.server.accept()[0]) as client:
                    while len(client.recv(4096)) == 8:  # a request for encryption
                        client.sendall(b"N")
                    with suppress(ConnectionError):
                        client.sendall(ACCEPTED + REFUSED)

    def check(self, settings: dict[str, object], message: str) -> None:
        """Passes the settings in a URL, and as Django's worker does."""
        configure_django()
        from worker.django.connections import libpq_parameters

        with patch.dict(connections["default"].settings_dict["OPTIONS"], self.address | settings):
            derived = libpq_parameters("default")
        for driver in DRIVERS:
            for url, params in ("postgres://?" + urlencode(self.address | settings), None), ("", derived):
                errors = *load(driver).errors, InvalidArgumentError
                with self.subTest(settings, driver=driver, url=url), self.assertRaisesRegex(errors, message):
                    Connector(url, 60, driver, params).connect()

    def test_libpq_enforces(self) -> None:
        self.check({}, "no way")
        self.check({"sslmode": "require"}, "SSL was required")
        self.check({"sslmode": "verify-full"}, "SSL was required")
        self.check({"channel_binding": "require"}, "channel binding")
        self.check({"require_auth": "scram-sha-256"}, "require_auth|authentication method")
        self.check({"gssencmode": "require"}, "GSSAPI|gssencmode")
        self.check({"ssl_min_protocol_version": "TLSv9"}, "ssl_min_protocol_version")

    def test_what_libpq_would_ignore(self) -> None:
        for name in "sslrootcert", "sslcert", "sslcrl", "sslcrldir":
            settings = {"sslmode": "require", "sslrootcert": self.file, name: self.missing}
            self.check(settings, f"{name} '{self.missing}' cannot be read: No such file or directory; it must be a ")
            self.check(settings | {"sslmode": "disable"}, "no way")
        self.check({"sslmode": "verify-ca", "sslcrl": self.file}, "sslcrl .* cannot be read")
        self.check({"sslmode": "require", "sslcrl": self.file}, "sslcrl would be ignored")
        self.check({"sslmode": "verify-full", "sslrootcert": "system", "sslcrl": self.file}, "sslcrl would be ignored")
        self.check({"sslmode": "require", "sslrootcert": "system"}, "needs sslmode=verify-full")
