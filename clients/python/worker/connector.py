"""Connects to the primary with the URLs that Go and the CLI accept."""

import math
import re
from collections.abc import Callable, Mapping
from time import monotonic
from typing import Any

from .arguments import invalid
from .backoff import Backoff
from .drivers import DriverName, env_driver, load
from .tls import enforce_tls

# libpq's parameters, which override the URL's. A function is called for each connection, and can return a new password.
ConnectParams = Mapping[str, object] | Callable[[], Mapping[str, object]]

HOST_TIMEOUT = 3  # seconds for each of several hosts, unless the URL has connect_timeout
NOT_LIBPQ = re.compile(
    "pool_(max_conns|min_conns|min_idle_conns|max_conn_(lifetime|lifetime_jitter|idle_time)|health_check_period"
    "|ping_timeout)|default_query_exec_mode|(statement|description)_cache_capacity|uselibpqcompat"
)
# libpq reports no SQLSTATE for a failure to connect. The last two messages are PgBouncer's and Supavisor's.
FULL = re.compile("too many (clients|connections)|remaining connection slots|no more connections|[Mm]ax client conn")
URL = re.compile(r"(postgres(?:ql)?://(?:[^@/]*@)?[^?]*)\??(.*)", re.DOTALL)
KEYWORD = re.compile(r"(\w+)\s*=\s*(?:'(?:\\.|[^'\\])*'|(?:\\.|\S)*)")


def parse(url: str, driver: DriverName | None = None) -> dict[str, Any]:
    """Returns libpq's parameters. It drops those of pgx and Node's pg, and raises an error that names any other."""
    if parts := URL.fullmatch(url):
        url = parts[1] + "?" + "&".join(p for p in parts[2].split("&") if not NOT_LIBPQ.fullmatch(p.split("=")[0]))
    else:
        url = KEYWORD.sub(lambda pair: "" if NOT_LIBPQ.fullmatch(pair[1]) else pair[0], url)
    return load(driver).parse(url)


class Connector:
    """libpq reads the password file and the certificates again for each connection."""

    def __init__(
        self, url: str, limit: float = math.inf, driver: DriverName | None = None, params: ConnectParams | None = None
    ) -> None:
        self._url, self._limit, self._driver, self._params = url, limit, driver, params or {}
        self._first = 0  # the host that worked last, so that a silent one delays only one connection
        self.backoff = Backoff(min(4, limit / 2))

    def connect(self, stretch: float = 1) -> Any:
        params = parse(self._url, self._driver)
        overrides = self._params() if callable(self._params) else self._params
        params |= {name: str(value) for name, value in overrides.items() if value is not None}
        enforce_tls(params)
        params["target_session_attrs"] = "read-write"
        params.setdefault("client_encoding", "UTF8")  # in another, a claim fails on a character that it lacks
        hosts, ports = params.get("host", "").split(","), params.get("port", "").split(",")
        if (timeout := self._timeout(params.get("connect_timeout"), len(hosts), stretch)) < math.inf:
            params["connect_timeout"] = math.ceil(timeout)
        first = self._first
        for name in params.keys() & {"host", "hostaddr", "port"}:
            values = params[name].split(",")
            params[name] = ",".join(values[first:] + values[:first])
        raw = self._attempt(params, timeout * len(hosts))
        for i, host in enumerate(hosts):
            if host == raw.info.host and (len(ports) == 1 or int(ports[i] or 5432) == raw.info.port):
                self._first = i
        return raw

    def _attempt(self, params: dict[str, Any], timeout: float) -> Any:
        """Backs off if the server is full, or all hosts time out. A refusal, as during a restart, costs it little."""
        started = monotonic()
        try:
            raw = load(self._driver).connect(params)
        except Exception as error:
            # libpq counts whole seconds, and can give up one early.
            if FULL.search(str(error)) or monotonic() - started >= max(1, timeout - 1):
                self.backoff.failed(error)
            else:
                self.backoff.reset()
            raise
        self.backoff.reset()
        return raw

    def _timeout(self, setting: str | None, hosts: int, stretch: float) -> float:
        try:
            seconds = int(setting or 0)
        except ValueError:
            raise invalid("connect_timeout", setting, "a whole number of seconds") from None
        return min(stretch * self._limit, seconds if seconds > 0 else HOST_TIMEOUT if hosts > 1 else math.inf)


def connect(url: str, driver: DriverName | None = None) -> Any:
    """Opens a connection to the primary, as a worker does. driver defaults to PGQUEUE_DRIVER."""
    return Connector(url, driver=driver or env_driver()).connect()
