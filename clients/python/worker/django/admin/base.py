"""A read-only change list whose rows come from a function instead of a QuerySet."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from django.contrib import admin
from django.contrib.admin.views.main import SEARCH_VAR, ChangeList
from django.core.exceptions import ImproperlyConfigured
from django.core.paginator import Paginator
from django.http import HttpRequest, HttpResponse
from django.template.response import TemplateResponse
from django.urls import reverse
from django.utils.dateparse import parse_datetime
from django.utils.html import escape, format_html
from django.utils.safestring import mark_safe
from django.utils.timezone import localtime

from ..access import Refused, Row
from ..backend import PgqueueBackend, backends
from ..models import Entry


@dataclass
class Page:
    rows: list[Row]
    note: str = ""
    link: tuple[str, dict[str, str]] | None = None  # its text and parameters
    total: int | None = None  # the matches on all pages, if there may be others than these rows
    partial: bool = False  # whether total is only a lower bound


def distinct_backends() -> dict[str, PgqueueBackend]:
    """Returns one backend for each database and namespace, by alias. The default one comes first."""
    found: dict[tuple[str, str], PgqueueBackend] = {}
    for backend in sorted(backends(), key=lambda backend: backend.alias != "default"):
        found.setdefault(backend.config.location, backend)
    if not found:
        raise Refused("TASKS has no PgqueueBackend.")
    return {backend.alias: backend for backend in found.values()}


def backend_of(request: HttpRequest) -> PgqueueBackend:
    found = distinct_backends()
    if (alias := request.GET.get("backend") or next(iter(found))) not in found:
        raise Refused(f"The backend must be one of: {', '.join(found)}.")
    return found[alias]


class Filter(admin.SimpleListFilter):
    """It only offers the choices. EntryAdmin.page applies them."""

    def queryset(self, request: HttpRequest, queryset: Any) -> Any:
        return queryset

    def has_output(self) -> bool:
        return True


class BackendFilter(Filter):
    title = parameter_name = "backend"

    def lookups(self, request: HttpRequest, model_admin: Any) -> list[tuple[str, str]]:
        self.used_parameters["backend"] = backend_of(request).alias
        return [(alias, alias) for alias in distinct_backends()]

    def has_output(self) -> bool:
        return len(self.lookup_choices) > 1

    def choices(self, changelist: Any) -> Iterator[Any]:
        _, *choices = super().choices(changelist)  # without "All"
        yield from choices


class EntryList(ChangeList):
    def get_queryset(self, request: HttpRequest, *args: object, **kwargs: object) -> Any:
        """Other parameters, such as the position of a page, must neither reach the ORM nor outlast a new filter."""
        kept = {SEARCH_VAR, *(spec.parameter_name for spec in self.list_filter)}
        for name in self.params.keys() - kept:
            del self.params[name], self.filter_params[name]
        return super().get_queryset(request, *args, **kwargs)

    def get_results(self, request: HttpRequest) -> None:
        backend = backend_of(request)
        self.page = self.model_admin.page(request, backend)
        self.link_url = self.page.link and self.get_query_string(self.page.link[1])
        self.result_list = []
        for row in self.page.rows:
            entry = self.model(pk=row[self.model_admin.key])
            entry.row = row | {"backend": backend.alias}
            self.result_list.append(entry)
        self.total = max(self.page.total or 0, len(self.result_list))
        # If result_count exceeds the page, Django offers to select that many.
        self.result_count = self.full_result_count = len(self.result_list) if self.page.partial else self.total
        self.paginator = Paginator(self.result_list, len(self.result_list) or 1)
        self.can_show_all = self.multi_page = self.show_full_result_count = False
        self.show_admin_actions = bool(self.result_list)


class EntryAdmin(admin.ModelAdmin):
    key: str  # the column that identifies a row
    change_list_template = "admin/pgqueue/entries.html"
    list_display_links: Any = None
    list_filter: tuple[type[Filter], ...] = (BackendFilter,)
    actions: Any = None
    show_facets = admin.ShowFacets.NEVER
    sortable_by = ()

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        raise NotImplementedError

    def has_add_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False

    has_change_permission = has_delete_permission = has_add_permission

    def get_changelist(self, request: HttpRequest, **kwargs: object) -> type[EntryList]:
        return EntryList

    def changelist_view(self, request: HttpRequest, extra_context: Any = None) -> HttpResponse:
        context = {"title": self.opts.verbose_name_plural.capitalize(), **(extra_context or {})}
        try:
            return super().changelist_view(request, context)
        except (ImproperlyConfigured, Refused) as problem:
            return self.render(request, "page", problem=problem, **context)

    def render(self, request: HttpRequest, template: str, **context: object) -> HttpResponse:
        request.current_app = self.admin_site.name
        context = {**self.admin_site.each_context(request), "opts": self.opts, "subtitle": None, **context}
        return TemplateResponse(request, f"admin/pgqueue/{template}.html", context)

    def task_url(self, view: str, *args: str) -> str:
        return str(reverse(f"admin:pgqueue_queuedtask_{view}", args=args, current_app=self.admin_site.name))

    def task_link(self, task_id: str | None, text: str | None = None) -> Any:
        url = task_id and self.task_url("change", task_id)
        return task_id and format_html('<a href="{}">{}</a>', url, dotted(text or task_id))


def dotted(path: str) -> Any:
    """Lets a line break after each dot."""
    return mark_safe(escape(path).replace(".", ".<wbr>"))


def column(name: str, title: str, show: Callable[[Any], object] = lambda value: value) -> Any:
    def value(entry: Entry) -> object:
        return None if entry.row.get(name) is None else show(entry.row[name])

    value.__name__ = name
    return admin.display(value, description=title)


def moment(text: str | None) -> str | None:
    """Formats a time in the current time zone, with seconds. One that datetime cannot hold stays as it is."""
    parsed = text and parse_datetime(text)
    return f"{localtime(parsed):%Y-%m-%d %H:%M:%S}" if parsed and 1 < parsed.year < 9999 else text
