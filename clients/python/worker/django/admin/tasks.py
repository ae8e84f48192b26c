"""The list of tasks, a task's page, and the confirmation of actions."""

from collections import defaultdict
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from django.contrib import admin, messages
from django.contrib.admin.helpers import ACTION_CHECKBOX_NAME
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.defaultfilters import pluralize
from django.utils.text import Truncator

from ..access import Refused, Row, parse_id
from ..actions import Action, Outcome, cancel, perform, retry, run_now
from ..backend import PgqueueBackend, task_paths
from ..inspection import STATUSES, Inspector
from ..models import Entry
from .base import BackendFilter, EntryAdmin, Filter, Page, backend_of, column, distinct_backends, moment

SEARCH_SECONDS = 5  # for a page after the first, which gets only the database's short default


@dataclass(frozen=True)
class Offer:
    """An action, as the admin presents it."""

    name: str  # also of its permission
    action: Action
    label: str
    done: str
    statuses: tuple[str, ...]
    effect: str

    def as_admin_action(self) -> Any:
        def act(model_admin: "TaskAdmin", request: HttpRequest, queryset: object) -> HttpResponse:
            return model_admin.act(request, self)

        act.__name__ = self.name
        return admin.action(act, permissions=[self.name], description=self.label)


OFFERS = (
    Offer(
        "retry",
        retry,
        "Retry",
        "retried",
        ("FAILED", "LOST", "DISCARDED"),
        "Each task gets at least one more attempt, with the same arguments.",
    ),
    Offer(
        "run",
        run_now,
        "Run now",
        "made due",
        ("READY",),
        "Each task's delay or backoff ends. Limits and pauses still apply.",
    ),
    Offer(
        "cancel",
        cancel,
        "Cancel",
        "cancelled",
        ("READY", "RUNNING", "FAILED", "LOST"),
        "Waiting and failed tasks are discarded, and running ones are told to stop. "
        "A synchronous task that keeps running makes its worker shut down, which can interrupt other tasks.",
    ),
)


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
        self.lookup_choices = [(name, name) for name in sorted(filter(None, names))]
        return super().choices(changelist)


class TaskAdmin(EntryAdmin):
    key = "id"
    list_display = (
        column("name", "task"),
        column("status", "status", str.capitalize),
        column("queue", "queue"),
        "attempts",
        column("created_at", "enqueued", moment),
        column("last_error", "last error", lambda text: Truncator(text).chars(80)),
    )
    list_display_links = ()  # the first column
    list_filter = (BackendFilter, StatusFilter, QueueFilter, NameFilter)
    list_per_page = 50
    search_fields = ("id",)
    search_help_text = "A task's ID, or its whole path."
    actions = tuple(offer.as_admin_action() for offer in OFFERS)

    def attempts(self, entry: Entry) -> str:
        return f"{entry.row['attempt']} of {entry.row['max_attempts']}"

    def has_retry_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.retry_queuedtask"))

    def has_run_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.run_queuedtask"))

    def has_cancel_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.cancel_queuedtask"))

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        inspector, get = Inspector(backend), request.GET.get
        search, before = get("q", "").strip(), parse_id(get("before", ""))
        if task_id := parse_id(search):
            return Page(inspector.summaries([task_id]))
        ids, rest = inspector.find(
            [get("status")] if get("status") else None,
            name=search or get("name") or None,
            queue=get("queue") or None,
            before=before,
            limit=self.list_per_page,
            seconds=SEARCH_SECONDS if before else None,
        )
        page = Page(inspector.summaries(ids))
        if rest and len(ids) < self.list_per_page:
            page.note, page.link = "Older tasks have not been searched yet.", ("Keep searching", {"before": rest})
        elif rest:
            page.link = "Older tasks", {"before": rest}
        return page

    def change_view(
        self, request: HttpRequest, object_id: str, form_url: str = "", extra_context: Any = None
    ) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        try:
            alias, task = locate(object_id)
        except (ImproperlyConfigured, Refused) as problem:
            return self.render(request, "page", title="Task", problem=problem)
        permitted = [offer for offer in OFFERS if getattr(self, f"has_{offer.name}_permission")(request)]
        return self.render(
            request,
            "task",
            title=task["name"],
            task=task,
            facts=[(label, value) for label, value in self._facts(task).items() if value is not None],
            values=[("Arguments", task["payload"]), ("Result", task["result"]), ("Progress", task["progress"])],
            attempts=[row | {"at": moment(row["finished_at"])} for row in reversed(task["attempts"])],
            audit=[row | {"at": moment(row["acted_at"])} for row in task["actions"]],
            offers=[offer for offer in permitted if task["status"] in offer.statuses],
            action_url=f"{self.task_url('changelist')}?{urlencode({'backend': alias})}",
            **(extra_context or {}),
        )

    def _facts(self, task: Row) -> dict[str, object]:
        return {
            "ID": task["id"],
            "Status": task["status"].capitalize(),
            "Why it waits": " ".join(task["waits"]) or None,
            "Replaced by": self.task_link(task["superseded_by"]),
            "Queue": f"{task['queue']}, with priority {task['priority']}",
            "Attempts": f"{task['attempt']} of {task['max_attempts']}",
            "Enqueued": moment(task["created_at"]),
            "Due": moment(task["run_after"]) if task["status"] == "READY" else None,
            "Started": moment(task["started_at"]),
            "Cancellation requested": moment(task["cancel_requested_at"]),
            "Finished": moment(task["finished_at"]),
            "Worker": task["worker"],
            "Unique key": task["active_key"],
            "Resource keys": ", ".join(task["resource_keys"] or ()) or None,
            "Fairness key": task["fairness_key"],
        }

    def act(self, request: HttpRequest, offer: Offer) -> HttpResponse:
        backend = backend_of(request)
        ids = list(filter(None, map(parse_id, request.POST.getlist(ACTION_CHECKBOX_NAME))))
        back = self.task_url("change", ids[0]) if ids and "from_task" in request.POST else request.get_full_path()
        if "confirmed" not in request.POST:
            if not (tasks := Inspector(backend).summaries(ids)):
                raise Refused("The selected tasks no longer exist.")
            title = f"{offer.label}: {len(tasks)} task{pluralize(tasks)}"
            return self.render(
                request,
                "confirm",
                title=title,
                offer=offer,
                tasks=tasks,
                back=back,
                from_task="from_task" in request.POST,
            )
        user, reason = str(request.user.get_username()), request.POST.get("reason", "")
        self._report(request, offer, list(perform(backend, offer.action, ids, user, reason)))
        return HttpResponseRedirect(back)

    def _report(self, request: HttpRequest, offer: Offer, outcomes: list[Outcome]) -> None:
        if done := sum(outcome.done for outcome in outcomes):
            self.message_user(request, f"{done} task{pluralize(done)} {offer.done}.", messages.SUCCESS)
        remarks = defaultdict(list)
        for outcome in outcomes:
            if outcome.remark:
                remarks[outcome.remark, messages.WARNING if outcome.done else messages.ERROR].append(outcome.task_id)
        for (remark, level), ids in remarks.items():
            subject = f"Task {ids[0]}" if len(ids) == 1 else f"{len(ids)} tasks"
            self.message_user(request, f"{subject}: {remark}", level)


def locate(text: str) -> tuple[str, Row]:
    """Returns the task with this ID and its backend's alias. One backend's missing grant hides no other's tasks."""
    problem = Refused(f"There is no task {text}. It may have been pruned.")
    if task_id := parse_id(text):
        for alias, backend in distinct_backends().items():
            try:
                if task := Inspector(backend).task(task_id):
                    return alias, task
            except Refused as refusal:
                problem = refusal
    raise problem
