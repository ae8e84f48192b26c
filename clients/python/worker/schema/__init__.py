"""Installs and upgrades the schema from the same SQL as `pgqueue migrate`. It imports neither a driver nor Django."""

from .compatibility import check_schema
from .migrator import migrate, read_state
from .session import MigrationError
from .sources import newest_version

__all__ = ["MigrationError", "check_schema", "migrate", "newest_version", "read_state"]
