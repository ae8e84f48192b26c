"""Like manage.py, but writes errors and logs to standard output, where a test reads them in order."""

import os

from django.core.management import execute_from_command_line

if __name__ == "__main__":
    os.dup2(1, 2)
    execute_from_command_line()
