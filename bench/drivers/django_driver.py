"""The drivers of Django. The worker must be able to import the tasks, so everything else is in django_app.py."""

import os
from importlib import import_module

import django

os.environ["DJANGO_SETTINGS_MODULE"] = "django_settings"
django.setup()
import_module("django_app").main()
