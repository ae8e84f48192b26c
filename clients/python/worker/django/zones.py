"""The project's time zone, under a name that schedules accept."""

from django.conf import settings

# The database rejects these names, because PostgreSQL reads some of them as fixed offsets. Django takes them from the
# time zone database, where each is a link to this region.
REGIONS = {
    "CET": "Europe/Brussels",
    "CST6CDT": "America/Chicago",
    "EET": "Europe/Athens",
    "EST": "America/Panama",
    "EST5EDT": "America/New_York",
    "GB-Eire": "Europe/London",
    "GMT+0": "UTC",
    "GMT-0": "UTC",
    "GMT0": "UTC",
    "HST": "Pacific/Honolulu",
    "Kwajalein": "Pacific/Kwajalein",
    "MET": "Europe/Brussels",
    "MST": "America/Phoenix",
    "MST7MDT": "America/Denver",
    "NZ-CHAT": "Pacific/Chatham",
    "Navajo": "America/Denver",
    "PST8PDT": "America/Los_Angeles",
    "W-SU": "Europe/Moscow",
    "WET": "Europe/Lisbon",
}


def project_zone() -> str:
    name: str = settings.TIME_ZONE
    return REGIONS.get(name, name)
