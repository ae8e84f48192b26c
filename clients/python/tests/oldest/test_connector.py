"""Tests that the URLs of the manual work. It needs a database in DATABASE_URL."""

import os
import socket
import unittest
from contextlib import closing

import psycopg2
from psycopg2.extensions import make_dsn

from worker import InvalidArgumentError, connect
from worker.connector import Connector, parse

URL = os.environ["DATABASE_URL"]


class ConnectorTest(unittest.TestCase):
    def test_go_settings_are_dropped(self) -> None:
        for url, want in {
            "postgres://a:1,b:2?pool_max_conns=9": {"host": "a,b", "port": "1,2"},
            "postgres://?pool_min_conns=1&user=a%26b&default_query_exec_mode=exec": {"user": "a&b"},
            "postgres://u:?pool_max_conns=1@a": {"user": "u", "password": "?pool_max_conns=1", "host": "a"},
            "pool_max_conns = 9 password='a pool_max_conns=1'": {"password": "a pool_max_conns=1"},
            "": {},
        }.items():
            self.assertEqual(parse(url), want)

    def test_errors_name_the_parameter(self) -> None:
        with self.assertRaisesRegex(psycopg2.ProgrammingError, "pool_max_con"):
            parse("postgres://?pool_max_con=9")
        with self.assertRaisesRegex(InvalidArgumentError, "connect_timeout"):
            connect(make_dsn(URL, connect_timeout="soon"))

    def test_utf8_is_requested(self) -> None:
        inherited = make_dsn(URL, options="-c client_encoding=LATIN1")
        with closing(connect(inherited)) as connection:
            self.assertEqual(connection.info.parameter_status("client_encoding"), "UTF8")

    def test_silent_host_delays_one_connection(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent, closing(connect(URL)) as direct:
            hosts, ports = f"127.0.0.1,{direct.info.host}", f"{silent.getsockname()[1]},{direct.info.port}"
            connector = Connector(make_dsn(URL, host=hosts, port=ports))
            for _ in range(3):
                connector.connect().close()
            silent.setblocking(False)
            silent.accept()[0].close()
            self.assertRaises(BlockingIOError, silent.accept)
