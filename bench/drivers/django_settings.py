"""The settings of django_driver.py: a project with the admin, and otherwise Django's defaults."""

from protocol import NAME, URL
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(URL)
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": options.pop("dbname"),
        "OPTIONS": options,
        "CONN_MAX_AGE": 600 if NAME.endswith("CONN_MAX_AGE") else 0,
    }
}
TASKS = {
    "default": {
        "BACKEND": "pgqueue.django.PgqueueBackend",
        "OPTIONS": {"TASK_OPTIONS": {"django_app.order_once": {"MAX_ATTEMPTS": 1}}},
    }
}
INSTALLED_APPS = [*(f"django.contrib.{app}" for app in ("admin", "auth", "contenttypes", "sessions")), "pgqueue.django"]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": ["django.contrib.auth.context_processors.auth"]},
    }
]
ROOT_URLCONF = "django_app"
ALLOWED_HOSTS = ["testserver"]
STATIC_URL = "/static/"
SECRET_KEY = "bench"
