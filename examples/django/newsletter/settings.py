import os

from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": options.pop("dbname"),
        "OPTIONS": options,
        "CONN_MAX_AGE": 600,
        "CONN_HEALTH_CHECKS": True,
    }
}

INSTALLED_APPS = ["pgqueue.django", "newsletter"]

TASKS = {
    "default": {
        "BACKEND": "pgqueue.django.PgqueueBackend",
        # A worker takes every task in its queues. The namespace keeps it from those of the other examples.
        "OPTIONS": {"NAMESPACE": "newsletter", "MAX_ATTEMPTS": 5},
    }
}

EMAIL_BACKEND = "django.core.mail.backends.console.EmailBackend"
