"""Reads the project's sql/ and functions/. A built package has a copy of them, which setup.py makes."""

import re
from functools import cache
from pathlib import Path
from typing import TypedDict

from .session import LOCK_TIMEOUT, MigrationError
from .template import Templates

FIRST_MARKED_VERSION = 14  # see sql/script/version.sql


class Step(TypedDict):
    """An index build or a repair of sql/after, with the fields of afterStep in sql/after.go."""

    Function: str
    Index: str
    Text: str


@cache
def root() -> Path:
    here = Path(__file__).resolve().parent
    for folder in here / "bundled", here / "../../../..":
        if (folder / "sql/shapes.txt").is_file():
            return folder.resolve()
    raise MigrationError("this copy of the package has no migrations: install it with pip, or run pgqueue migrate")


def read(folder: str, pattern: str) -> dict[str, str]:
    base = root() / folder
    return {path.relative_to(base).as_posix(): path.read_text("utf-8") for path in sorted(base.glob(pattern))}


@cache
def migrations() -> list[tuple[str, str]]:
    """The name and text of each migration, in order."""
    return list(read("sql", "*.sql").items())


def newest_version() -> int:
    """The schema version that this package installs."""
    return len(migrations())


@cache
def functions() -> str:
    return Templates(read("functions", "**/*.sql")).render("install.sql")


def function_file(sql: str) -> str | None:
    """The file of functions/ that the last line of sql belongs to, if any, judging by the last definition."""
    _, first_line, rest = sql.partition(functions().partition("\n")[0])
    if not first_line or not functions().startswith(first_line + rest):
        return None
    *_, name = "", *re.findall(r"(?m)^(?:create .*?pgqueue\.(\w+)|do \$)", rest)
    return next(iter(read("functions", f"**/{name}.sql")), "install.sql")


@cache
def steps() -> list[Step]:
    found = []
    for name, text in read("sql/after", "*.sql").items():
        build = re.search(r"(?ms)^create index concurrently (\w+)\s+(on .*);", text)
        index, text = build.groups() if build else ("", text)
        found.append(Step(Function="_after_" + name.removesuffix(".sql"), Index=index, Text=text))
    return found


def tables() -> list[str]:
    """The tables that the migrations leave."""
    statement = re.compile(r"(?m)^\s*(create|drop) table pgqueue\.(\w+)")
    last = {name: verb for _, text in migrations() for verb, name in statement.findall(text)}
    return [name for name, verb in last.items() if verb == "create"]


def render(*names: str, version: int = 0, start: int = 0, **fields: object) -> str:
    """Renders templates of sql/script. Their data is described at the type script in sql/script.go."""
    data = {"Version": version, "From": start, "Marked": version >= FIRST_MARKED_VERSION, **fields}
    return "".join(scripts().render(name, data) for name in names)


@cache
def scripts() -> Templates:
    files = read("sql/script", "*.sql")
    return Templates(
        files, functionNames=function_names, shape=shape, schema4=schema4, lockTimeout=lambda: LOCK_TIMEOUT
    )


def function_names() -> str:
    return ",".join(sorted(re.findall(r"(?m)^create or replace (?:function|procedure) pgqueue\.(\w+)\(", functions())))


def shape(version: int | str) -> str:
    line = re.search(rf"(?m)^{version} (.*)", (root() / "sql/shapes.txt").read_text("utf-8"))
    return line[1].strip() if line else ""


def schema4(pattern: str) -> str:
    """The statements of the first three migrations that begin with pattern; see sql/legacy.go."""
    text = "\n".join(text for _, text in migrations()[:3])
    statements = re.findall(r"(?m)^(?:create|comment on) (?:--.*|'[^']*'|[^;'])*;", text)
    return "\n".join(statement for statement in statements if re.match(pattern + r"\s", statement))
