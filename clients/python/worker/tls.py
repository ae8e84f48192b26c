"""Refuses the TLS settings that libpq would ignore without an error."""

import os
from typing import Any

from .errors import InvalidArgumentError

PATHS = {
    "sslrootcert": "a PEM file with the certificate of the server's CA",
    "sslcert": "a PEM file with the client's certificate",
    "sslcrl": "a PEM file with a certificate revocation list",
    "sslcrldir": "a directory of certificate revocation lists",
}


def enforce_tls(params: dict[str, Any]) -> None:
    """Checks libpq's parameters for one connection, and sets sslmode if they imply one."""
    mode, root = params.get("sslmode", os.environ.get("PGSSLMODE")), params.get("sslrootcert")
    hosts = params.get("hostaddr") or params.get("host") or os.environ.get("PGHOST", "")
    if mode == "disable" or all(host.startswith(("/", "@")) for host in hosts.split(",")):
        return  # a Unix socket has no TLS
    if root == "system":  # before version 16, libpq takes that for a missing file, and then checks no certificate
        if mode not in (None, "verify-full"):
            raise InvalidArgumentError(f"sslrootcert=system needs sslmode=verify-full, not {mode}")
        params["sslmode"] = "verify-full"
    verifies = root != "system" and (root or os.environ.get("PGSSLROOTCERT") or mode in ("verify-ca", "verify-full"))
    for name in filter(params.get, PATHS):
        if name.startswith("sslcrl") and not verifies:
            raise InvalidArgumentError(f"{name} would be ignored: set sslrootcert to {PATHS['sslrootcert']}")
        if (name, params[name]) != ("sslrootcert", "system"):
            check_readable(name, params[name])


def check_readable(name: str, path: str) -> None:
    """An OSError counts as an outage, so a running worker waits for a file that is being replaced."""
    try:
        if name == "sslcrldir":
            os.scandir(path).close()
        elif name == "sslcrl":
            import ssl  # not every build of Python has it

            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(path)
        else:
            open(path, "rb").close()
    except OSError as error:
        raise OSError(f"{name} {path!r} cannot be read: {error.strerror}; it must be {PATHS[name]}") from error
