"""Settings for the tests of pgqueue.django. DATABASE_URL names a server on which they may create databases."""

import json
import os
import sys

if os.environ.get("DRIVER") == "psycopg2":
    sys.modules["psycopg"] = None  # Django prefers psycopg 3 if it can import it

import django
from psycopg2.extensions import parse_dsn

parameters = parse_dsn(os.environ["DATABASE_URL"])
name = parameters.pop("dbname")
server = {key.upper(): parameters.pop(key, "") for key in ("host", "port", "user", "password")}
parameters |= json.loads(os.environ.get("DATABASE_OPTIONS", "{}"))


def database(name: str) -> dict[str, object]:
    test = {"MIGRATE": "NO_MIGRATIONS" not in os.environ}
    return {"ENGINE": "django.db.backends.postgresql", "NAME": name, "OPTIONS": {**parameters}, "TEST": test, **server}


DATABASES = {
    "default": database(os.environ.get("DATABASE_NAME", name)),
    "other": database(name + "_other"),
    "sqlite": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
}
INSTALLED_APPS = [
    "pgqueue.django",
    "shop",
    *(f"django.contrib.{app}" for app in ("admin", "auth", "contenttypes", "messages")),
]
if django.VERSION < (6, 0):
    INSTALLED_APPS += ["django_tasks"]
TASKS = {
    "default": {
        "BACKEND": "pgqueue.django.PgqueueBackend",
        "QUEUES": ["mail", "default"],
        "OPTIONS": {"MAX_ATTEMPTS": 2, "BACKOFF": 3600, "UNIQUE_TASKS": ["shop.tasks.listed"]},
    },
    "second": {"BACKEND": "pgqueue.django.PgqueueBackend"},
}
DATABASES["default"]["CONN_MAX_AGE"] = int(os.environ.get("CONN_MAX_AGE", 0))
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
MIGRATION_MODULES = {"admin": None, "auth": None, "contenttypes": None}  # for speed
ROOT_URLCONF = "urls"
SESSION_ENGINE = "django.contrib.sessions.backends.signed_cookies"
STATIC_URL = "static/"
processors = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": processors},
    }
]
SECRET_KEY = "test"
TIME_ZONE = "Asia/Kolkata"
