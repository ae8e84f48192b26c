"""Django's commands for the newsletter project. They need DATABASE_URL in the environment."""

import os

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "newsletter.settings")
    execute_from_command_line()
