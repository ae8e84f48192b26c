"""The connection that receives notifications. It is otherwise idle, so it also carries the heartbeats."""

import logging
import math
import selectors
import socket
from contextlib import closing, suppress
from threading import Event, Lock
from time import monotonic

from .backoff import jittered
from .connection import Connection
from .database import Database
from .delivery import Delivery
from .drivers import Notifications
from .heartbeats import Heartbeats
from .lease import Lease

log = logging.getLogger("pgqueue")
MUTED = "select current_setting('pgqueue.notify', true) = any ('{off,false,no,0}') as muted"


class ListenFailed(Exception):
    """The first LISTEN on a connection has failed, although the server had just answered."""


class Listener:
    def __init__(self, db: Database, heartbeats: Heartbeats, wake: Event, done: Event) -> None:
        self._db, self._heartbeats, self._wake, self._done = db, heartbeats, wake, done
        self._delivery = Delivery(db)
        self._may_listen = False  # otherwise the connection only carries the heartbeats
        self._lease: Lease | None = None  # the newest
        self._subscribed: Lease | None = None
        self._reconnect = Event()  # ends the pause after a failure
        self._bell: socket.socket | None = None  # ends a wait for notifications
        self._bell_lock = Lock()
        self._muted = False  # the worker's own outcomes send no notifications
        self._heard_at = self._missed_at = -math.inf

    def follow(self, lease: Lease) -> None:
        """Listens on the channel of a lease that has just been opened."""
        self._lease = lease
        self._reconnect.set()
        self._heartbeats.replace_silent_listener()
        self.reschedule()

    def reschedule(self) -> None:
        """Makes both senders of heartbeats look at the leases again."""
        self._heartbeats.reschedule()
        with self._bell_lock, suppress(BlockingIOError):  # it is ringing already
            if self._bell:
                self._bell.send(b"!")

    def reliable(self) -> bool:
        """Whether notifications have been seen to arrive, and none has been missed since."""
        return not self._muted and self._heard_at > max(self._missed_at, self._db.pool.trusted_since)

    def expect_since(self, moment: float) -> None:
        """Notes that a task has become available after the moment, which should have caused a notification."""
        self._missed_at = moment

    def run(self) -> None:
        while not self._done.is_set():
            try:
                self._reconnect.clear()
                self._connect_and_serve()
            except ListenFailed as failure:
                log.debug("listen: %s", failure.__cause__)  # Delivery warns if it keeps failing
                self._reconnect.wait(jittered(1))
            except Exception as error:
                if not self._done.is_set():
                    log.warning("listen: %s", error)
                    self._reconnect.wait(jittered(1))

    def _connect_and_serve(self) -> None:
        ringing, bell = socket.socketpair()
        with ringing, bell, closing(self._db.pool.connect()) as connection:
            self._may_listen = self._delivery.may_listen(connection)
            bell.setblocking(False)
            self._bell = bell
            self._heartbeats.use(connection)
            try:
                self._serve(connection, ringing)
            finally:
                with self._bell_lock:
                    self._bell = None
                self._heartbeats.use(None)
                self._heard_at = -math.inf
                if self._subscribed:
                    self._subscribed.listening, self._subscribed = False, None
                    self._wake.set()  # to tell the database that tasks must wake other workers

    def _serve(self, connection: Connection, ringing: socket.socket) -> None:
        notifications = self._db.driver.notifications(connection.raw)
        with selectors.DefaultSelector() as selector:
            selector.register(connection.raw, selectors.EVENT_READ)
            selector.register(ringing, selectors.EVENT_READ)
            while not self._done.is_set():
                replied_at = connection.replied_at
                self._send(connection)
                if connection.replied_at != replied_at:
                    self._deliver(notifications)  # during a query, even a transaction pooler passes some on
                for key, _ in selector.select(self._heartbeats.time_left()):
                    if key.fileobj is ringing:
                        ringing.recv(4096)
                    else:
                        self._deliver(notifications, idle=True)

    def _send(self, connection: Connection) -> None:
        # A connection in doubt takes no heartbeat until it has answered something else.
        if self._lease and (self._lease is not self._subscribed or not self._heartbeats.trusts(connection)):
            self._subscribe(connection, self._lease)
        try:
            self._heartbeats.send_due(connection)
        except Exception as error:
            if not connection.survives(error):
                raise
            log.warning("heartbeat: retrying: %s", error)
            self._done.wait(jittered(self._db.retry_pause))

    def _subscribe(self, connection: Connection, lease: Lease) -> None:
        if self._may_listen:
            self._listen(connection, lease)
        else:
            connection.query("select 1", [], self._db.timeout)
        self._subscribed, lease.listening = lease, self._may_listen
        self._reconnect.clear()
        self._wake.set()  # for notifications missed until now

    def _listen(self, connection: Connection, lease: Lease) -> None:
        shared = self._db.config.namespace.replace('"', '""')
        sql = f'listen "pgqueue:{shared}"; listen "pgqueue:{lease.id}"; '
        if self._subscribed and self._subscribed is not lease:
            sql += f'unlisten "pgqueue:{self._subscribed.id}"; '
        try:
            [session] = connection.query(sql + MUTED, [], self._db.timeout)
        except self._db.driver.errors as error:
            if self._subscribed or connection.interrupted:
                raise
            self._delivery.listen_failed(error)
            raise ListenFailed from error
        self._delivery.listen_succeeded()
        self._muted = bool(session.muted)

    def _deliver(self, notifications: Notifications, idle: bool = False) -> None:
        lease, queues = self._subscribed, self._db.config.queues
        for channel, queue in notifications():
            if lease and channel == "pgqueue:" + lease.id:
                lease.called = True
            elif not ("*" in queues or queue in queues or queue == "*"):
                continue
            if idle:
                self._heard_at = monotonic()
            self._wake.set()
