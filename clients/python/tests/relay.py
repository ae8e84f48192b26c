"""A relay between a worker and the server, which shows the worker's requests and can hold them up."""

import socket
import threading
from contextlib import suppress

from fixtures import URL, Queue
from worker.connector import parse
from worker.loop import spawn


class Relay:
    def __init__(self, host, port):
        self._target, self._socket = (host, port), socket.create_server(("127.0.0.1", 0))
        self.port = self._socket.getsockname()[1]
        self.sessions = []  # the requests of each connection
        self.on_request = self.on_reply = lambda session, text: None  # they may block
        self.closed = threading.Event()
        spawn(self._accept)

    def close(self):
        self.closed.set()
        socket.create_connection(("127.0.0.1", self.port)).close()

    def count(self, text):
        return sum(text in request for session in self.sessions for request in session)

    def listener(self):
        return next(s for s in reversed(self.sessions) if any('listen "' in request for request in s))

    def _accept(self):
        with self._socket:
            while (client := self._socket.accept()[0]) and not self.closed.is_set():
                spawn(self._serve, client)
            client.close()

    def _serve(self, client):
        def request(text):
            session.append(text)
            self.on_request(session, text)

        self.sessions.append(session := [])
        with client, self._dial() as server:
            spawn(copy, client, server, request)
            copy(server, client, lambda text: self.on_reply(session, text))

    def _dial(self):
        host, port = self._target
        if not host.startswith("/"):
            return socket.create_connection(self._target)
        server = socket.socket(socket.AF_UNIX)
        server.connect(f"{host}/.s.PGSQL.{port}")
        return server


def copy(source, target, look):
    with suppress(OSError):  # either side has disconnected
        while data := source.recv(1 << 16):
            look(data.decode("latin1"))
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Relayed(Queue):
    def setUp(self):
        super().setUp()
        self.relay = Relay(*self.server())
        self.addCleanup(self.relay.close)
        address = {"host": "127.0.0.1", "port": self.relay.port, "sslmode": "disable", "gssencmode": "disable"}
        self.settings = {"connect_params": {**parse(URL), **address, "application_name": self.namespace}, "poll": 3600}

    def server(self):
        return self.db.info.host, self.db.info.port

    def leases(self, condition="true"):
        return self.value(f"select count(*) from pgqueue.lease where namespace = %s and {condition}", self.namespace)

    def await_more(self, text, more=1):
        goal = self.relay.count(text) + more
        self.eventually(lambda: self.relay.count(text) >= goal)

    def await_idle(self):
        self.eventually(lambda: self.leases("poll_state = 'waiting'"))
