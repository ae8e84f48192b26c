"""Restarts a worker process when the project's files change.

Django's own reloader watches from inside the process, so it would kill running tasks, and end at a syntax error in a
model or in the settings.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from django.template.autoreload import get_template_directories
from django.utils.autoreload import get_child_arguments, iter_all_python_module_files

CHILD = "PGQUEUE_RELOADER_CHILD"


def is_child() -> bool:
    return CHILD in os.environ


def supervise(say: Callable[[str], None]) -> None:
    """Runs this command again as a child, until SIGTERM or SIGINT."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt):
        while True:
            files = snapshot()
            child = subprocess.Popen(get_child_arguments(), env=os.environ | {CHILD: "1"})
            try:
                watch(child, files, say)
            finally:
                child.terminate()
                child.wait()


def watch(child: "subprocess.Popen[bytes]", files: set[tuple[Path, int]], say: Callable[[str], None]) -> None:
    """Returns when a file has changed, or the child has ended without an error, as after --max-tasks."""
    while child.returncode != 0:
        time.sleep(1)
        if changed := snapshot() ^ files:
            say(f"{min(changed)[0]} changed, reloading.")
            return
        if child.returncode is None and child.poll():
            say("The worker has failed. It starts again when a file changes.")


def snapshot() -> set[tuple[Path, int]]:
    templates = [path for folder in get_template_directories() for path in folder.rglob("*.*") if path.name[0] != "."]
    found = set()
    for path in {*iter_all_python_module_files(), *project_files(), *templates}:
        with suppress(OSError):  # an editor is replacing it
            found.add((path, path.stat().st_mtime_ns))
    return found


def project_files() -> Iterator[Path]:
    """The Python files below manage.py, which include those that only the child imports."""
    for folder, folders, names in os.walk(Path(sys.path[0]).resolve()):
        is_environment = "pyvenv.cfg" in names or "conda-meta" in folders
        folders[:] = (
            [] if is_environment else [name for name in folders if name.isidentifier() and name != "node_modules"]
        )
        yield from (Path(folder, name) for name in names if name.endswith(".py"))
