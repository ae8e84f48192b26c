"""Converts durations and times to and from SQL."""

import math
from datetime import datetime, timedelta, timezone

Duration = float | timedelta  # a number is in seconds
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def to_seconds(duration: Duration) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def interval(duration: Duration) -> str:
    """Rounds up to milliseconds. The unit is seconds, because PostgreSQL 14 rejects a field above 2^31."""
    return f"{math.ceil(round(1000 * to_seconds(duration), 3)) / 1000:.3f} s"


def from_epoch(seconds: float) -> datetime:
    return EPOCH + timedelta(seconds=seconds)
