"""Which tasks a request of the task list means: its filters, its page and its selection."""

from typing import Any

from django.contrib.admin.helpers import ACTION_CHECKBOX_NAME
from django.http import HttpRequest

from ..access import Refused, parse_id
from ..actions import Match
from ..backend import task_paths
from ..inspection import STATUSES, Inspector
from .base import Filter, Page, backend_of, dotted

FIRST_PAGE_SECONDS = 0.02
SEARCH_SECONDS = 5  # for a page after the first
MAX_MATCHES = 1000  # that the list counts, and that one action can select
COUNT_SECONDS = 0.1


class StatusFilter(Filter):
    title = parameter_name = "status"

    def lookups(self, request: HttpRequest, model_admin: Any) -> list[tuple[str, str]]:
        return [(status, status.capitalize()) for status in STATUSES]


class QueueFilter(Filter):
    title = parameter_name = "queue"

    def lookups(self, request: HttpRequest, model_admin: Any) -> list[tuple[str, str]]:
        return [(name, name) for name in Inspector(backend_of(request)).queue_names()]


class NameFilter(Filter):
    """Offers the tasks that this process has defined or the page shows. Finding all names would read all tasks."""

    title, parameter_name = "task", "name"

    def lookups(self, request: HttpRequest, model_admin: Any) -> list[tuple[str, str]]:
        return []

    def choices(self, changelist: Any) -> Any:
        names = {*task_paths, *(row["name"] for row in changelist.page.rows), self.value()}
        self.lookup_choices = [(name, dotted(name)) for name in sorted(filter(None, names))]
        return super().choices(changelist)


def find_page(request: HttpRequest, size: int) -> Page:
    before = parse_id(request.GET.get("before", ""))
    ids, rest = search(request, size, SEARCH_SECONDS if before else FIRST_PAGE_SECONDS, before)
    page = Page(Inspector(backend_of(request)).summaries(ids), partial=bool(rest))
    if rest and len(ids) < size:
        page.note, page.link = "Older tasks have not been searched yet.", ("Keep searching", {"before": rest})
    elif rest:
        page.link = "Older tasks", {"before": rest}
    if before or (rest and not page.note):
        matches, uncounted = search(request, MAX_MATCHES, COUNT_SECONDS)
        page.total, page.partial = len(matches), bool(uncounted)
    return page


def search(
    request: HttpRequest, limit: int, seconds: float, before: str | None = None, *, to_end: bool = False
) -> tuple[list[str], str | None]:
    """Applies the list's filters; see Inspector.find. A search for tasks to_end finds failure tasks only by name."""
    text, get = request.GET.get("q", "").strip(), request.GET.get
    if task_id := parse_id(text):
        return [task_id], None
    name, match = text or get("name") or None, required_match(request)
    return Inspector(backend_of(request)).find(
        match.statuses,
        name=name,
        queue=match.queue,
        failure_tasks=not to_end or name is not None,
        before=before,
        limit=limit,
        seconds=seconds,
    )


def required_match(request: HttpRequest) -> Match:
    """The list's filters that a task can cease to match. A search for an ID ignores them."""
    get = request.GET.get
    if parse_id(get("q", "")):
        return Match()
    return Match([get("status")] if get("status") else None, get("queue") or None)


def posted_ids(request: HttpRequest, field: str) -> list[str]:
    """The confirmation has all IDs in one field, because Django limits the number of fields."""
    return list(filter(None, map(parse_id, " ".join(request.POST.getlist(field)).split())))


def selection(request: HttpRequest, *, to_end: bool) -> list[str]:
    if request.POST.get("select_across") != "1":
        return posted_ids(request, ACTION_CHECKBOX_NAME)
    ids, rest = search(request, MAX_MATCHES, SEARCH_SECONDS, to_end=to_end)
    if rest:
        raise Refused("Too many tasks match by now to select them all. Narrow the filter, or use a command.")
    return ids
