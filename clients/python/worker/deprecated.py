"""Keeps the import paths of the modules that have moved to the package patches."""

import sys
from importlib import import_module

MOVED = "django_guards", "django_reuse", "expiring", "loans", "loans.counted", "loans.twin"


def alias_moved_modules(package: str) -> None:
    for name in MOVED:
        module = sys.modules[f"{package}.{name}"] = import_module(f"{package}.patches.{name}")
        if "." not in name:
            setattr(sys.modules[package], name, module)
