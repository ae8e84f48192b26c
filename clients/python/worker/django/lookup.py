"""Finds the Task that a path names. Paths come from the database, so they must not cause arbitrary imports or calls."""

import ast
import sys
from collections.abc import Iterator
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec, resolve_name

from .compat import API_MODULES, InvalidTask, Task


def find_task(path: str) -> Task:
    """Returns the module-level Task that has this path, or is still exported under it. Otherwise raises InvalidTask."""
    module, _, name = path.rpartition(".")
    if (module in sys.modules or exports_task(module, name, set())) and (task := member(module, name)):
        return task
    raise InvalidTask(f"{path!r} is not a task that is defined at the top level of its module.")


def find_defined_task(path: str) -> Task:
    """Like find_task, but accepts only the path under which the task is enqueued."""
    if (task := find_task(path)).module_path != path:
        raise InvalidTask(f"{path!r} names a task whose own path is {task.module_path!r}.")
    return task


def member(module: str, name: str) -> Task | None:
    members = vars(import_module(module))
    named = members.get(name)
    for value in named, *members.values():  # `later = task(function)` has another name
        if is_task(value) and getattr(value, "module_path", None) == f"{module}.{name}":
            return value
    return named if is_task(named) else None


def is_task(value: object) -> bool:
    return issubclass(type(value), Task)  # isinstance would evaluate lazy objects


def exports_task(module: str, name: str, seen: set[tuple[str, str]]) -> bool:
    """Whether the source defines a task of this name, or gets one by an import or assignment. It imports nothing."""
    if module in sys.modules:
        return member(module, name) is not None
    spec = locate(module)
    get_source = getattr(spec.loader, "get_source", None) if spec else None
    if not spec or not get_source or (module, name) in seen:
        return False
    seen.add((module, name))
    source = get_source(spec.name) or ""
    nodes = list(ast.walk(ast.parse(source, spec.origin or module)))
    package = module if spec.submodule_search_locations else module.rpartition(".")[0]
    return defines_task(source, nodes, name) or any(
        exports_task(origin or module, original, seen) for origin, original in origins(nodes, package, name)
    )


def defines_task(source: str, nodes: list[ast.AST], name: str) -> bool:
    """Whether the source has a function of this name, and uses the Tasks API or gives it a decorator such as @task."""
    return any(
        any(api in source for api in API_MODULES) or any("task" in ast.unparse(d) for d in node.decorator_list)
        for node in nodes
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == name
    )


def origins(nodes: list[ast.AST], package: str, name: str) -> Iterator[tuple[str, str]]:
    """Yields each module and name that this name may stand for. An empty module is the source's own."""
    yield from imports(nodes, package, name)
    for node in nodes:
        if isinstance(node, ast.Assign) and name in map(ast.unparse, node.targets):
            first, *rest = ast.unparse(node.value).split(".")
            for start in [("", first), *imports(nodes, package, first)]:
                module, _, original = ".".join([*start, *rest]).lstrip(".").rpartition(".")
                yield module, original


def imports(nodes: list[ast.AST], package: str, name: str) -> Iterator[tuple[str, str]]:
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (("", alias.name) for alias in node.names if alias.asname == name)
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                if (alias.asname or alias.name) in (name, "*"):
                    module = resolve_name("." * node.level + (node.module or ""), package)
                    yield module, name if alias.name == "*" else alias.name


def locate(module: str) -> ModuleSpec | None:
    """Like find_spec, but does not import the packages above the module."""
    if module in sys.modules:
        return getattr(sys.modules[module], "__spec__", None)
    parent, dot, name = module.rpartition(".")
    if not name.isidentifier():
        return None
    if not dot:
        return find_spec(module)
    folders = getattr(locate(parent), "submodule_search_locations", None)
    return PathFinder.find_spec(name, list(folders)) if folders else None
