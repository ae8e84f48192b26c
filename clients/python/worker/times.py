"""Converts durations and times to and from SQL."""

import math
import re
from datetime import datetime, timedelta, timezone
from functools import lru_cache

Duration = float | timedelta  # a number is in seconds
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
LATEST = datetime.max.replace(tzinfo=timezone.utc)
JSON_TIME = re.compile(r"(\d+)-(\d+)-(\d+)T(\d+):(\d+):([\d.]+)[-+](\d+):(\d+)(?::(\d+))?")
CALENDAR_CYCLE = timedelta(days=146097)  # the calendar repeats after 400 years


def to_seconds(duration: Duration) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def interval(duration: Duration) -> str:
    """Rounds up to milliseconds. The unit is seconds, because PostgreSQL 14 rejects a field above 2^31."""
    return f"{math.ceil(round(1000 * to_seconds(duration), 3)) / 1000:.3f} s"


def from_epoch(seconds: float) -> datetime:
    """A float rounds the last microseconds of the year 9999 up to a time that datetime lacks."""
    return EPOCH + min(timedelta(seconds=seconds), LATEST - EPOCH)


@lru_cache(maxsize=16)  # the receipts of a batch have few different times
def from_json(text: str) -> datetime:
    """Reads a time in PostgreSQL's JSON. In the session's zone, its year can be 1 BC or 10000, which datetime lacks."""
    if not (match := JSON_TIME.match(text)):
        raise ValueError(f"{text} is not a finite time")
    year, month, day, hour, minute, second, *zone = map(float, match.groups("0"))
    cycles, year = divmod((1 - year if text.endswith("BC") else year) - 2000, 400)
    midnight = datetime(2000 + int(year), int(month), int(day), tzinfo=timezone.utc) - EPOCH + cycles * CALENDAR_CYCLE
    offset = timedelta(hours=zone[0], minutes=zone[1], seconds=zone[2]) * (1 if "+" in text else -1)
    return EPOCH + (midnight + timedelta(hours=hour, minutes=minute, seconds=second) - offset)
