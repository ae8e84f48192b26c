"""The list of tasks, a task's page, and the confirmation of actions."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from django.contrib import admin, messages
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.defaultfilters import pluralize
from django.utils.html import format_html, format_html_join
from django.utils.text import Truncator

from ...envelope import is_envelope
from ...values import loads
from .. import labels
from ..access import Refused, Row, parse_id
from ..actions import Action, Cancel, Outcome, Retry, RetryExceptDuplicates, RunNow
from ..backend import PgqueueBackend
from ..graph import UNSUCCESSFUL
from ..inspection import Inspector
from ..models import Entry
from .base import BackendFilter, EntryAdmin, Page, backend_of, distinct_backends, moment
from .search import NameFilter, QueueFilter, StatusFilter, find_page, posted_ids, required_match, selection

SHOWN_CHARACTERS = 100  # of arguments and errors in a list
VALUES = {"payload": "Arguments", "result": "Result", "progress": "Progress"}


@dataclass(frozen=True)
class Offer:
    """An action, as the admin presents it."""

    name: str  # also of its permission, up to an underscore
    action: type[Action]
    label: str
    effect: str

    def as_admin_action(self) -> Any:
        def act(model_admin: "TaskAdmin", request: HttpRequest, queryset: object) -> HttpResponse:
            return model_admin.act(request, self)

        act.__name__ = self.name
        return admin.action(act, permissions=[self.name.partition("_")[0]], description=self.label)


RETRY_EFFECT = "Each task gets at least one more attempt, with the same arguments."
RETRY = Offer("retry", RetryExceptDuplicates, "Retry", RETRY_EFFECT)
RETRY_ALL = Offer("retry_all", Retry, "Retry, including duplicates", RETRY_EFFECT)
# These are on the page of a task, where a retry bypasses the task's key.
OFFERS = (
    Offer("retry", Retry, "Retry", RETRY_EFFECT),
    Offer("run", RunNow, "Run now", "Each task's delay or backoff ends. Limits and pauses still apply."),
    Offer(
        "cancel",
        Cancel,
        "Cancel",
        "Waiting and failed tasks are discarded, and running ones are told to stop. "
        "A synchronous task that keeps running makes its worker shut down, which can interrupt other tasks. "
        "Selecting all matches leaves out failure tasks and their children, unless you filter by their name.",
    ),
)


class TaskAdmin(EntryAdmin):
    key = "id"
    list_display = "task", "status", "enqueued", "last_error"
    list_filter = (BackendFilter, StatusFilter, QueueFilter, NameFilter)
    list_per_page = 50
    search_fields = ("id",)
    search_help_text = "A task's ID, or its whole path."
    actions = tuple(offer.as_admin_action() for offer in (RETRY, RETRY_ALL, *OFFERS[1:]))

    def task(self, entry: Entry) -> Any:
        return self._identity(entry.row)

    def _identity(self, task: Row) -> Any:
        link, arguments = self.task_link(task["id"], task["name"]), shorten(labels.arguments(task))
        return format_html('{} <code>{}</code> <small class="pgqueue-id">{}</small>', link, arguments, task["id"])

    def status(self, entry: Entry) -> Any:
        task, state = entry.row, labels.state(entry.row)
        if state == "Blocked":
            detail = f"by {task['waits_for']}"
        elif task["status"] == "READY" and task["deferred"]:
            detail = f"due {moment(task['run_after'])}"
        else:
            detail = labels.discard_reason(task) or ""
        return stack(state, detail, f"attempt {task['attempt']} of {task['max_attempts']}" if task["attempt"] else "")

    def enqueued(self, entry: Entry) -> Any:
        return stack(moment(entry.row["created_at"]), f"in {entry.row['queue']}")

    def last_error(self, entry: Entry) -> str | None:
        return shorten(labels.last_error(entry.row)) or None

    def has_retry_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.retry_queuedtask"))

    def has_run_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.run_queuedtask"))

    def has_cancel_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm("pgqueue.cancel_queuedtask"))

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        return find_page(request, self.list_per_page)

    def change_view(
        self, request: HttpRequest, object_id: str, form_url: str = "", extra_context: Any = None
    ) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        try:
            backend, task = locate(object_id)
            refusals = {offer.name: offer.action(backend, [task["id"]]).refusals.get(task["id"]) for offer in OFFERS}
        except (ImproperlyConfigured, Refused) as problem:
            return self.render(request, "page", title="Task", problem=problem)
        permitted = [offer for offer in OFFERS if getattr(self, f"has_{offer.name}_permission")(request)]
        return self.render(
            request,
            "task",
            title=task["name"],
            task=task,
            facts=[(label, value) for label, value in self._facts(task, refusals["retry"]).items() if value],
            values=[(label, readable(task[name])) for name, label in VALUES.items() if task[name] is not None],
            attempts=[row | {"at": moment(row["finished_at"])} for row in reversed(task["attempts"])],
            audit=[row | {"at": moment(row["acted_at"])} for row in task["actions"]],
            offers=[offer for offer in permitted if not refusals[offer.name]],
            action_url=f"{self.task_url('changelist')}?{urlencode({'backend': backend.alias})}",
            **(extra_context or {}),
        )

    def _facts(self, task: Row, retry_refusal: str | None) -> dict[str, object]:
        def links(column: str) -> Any:
            ids = [copy[column] for copy in task["copies"] if copy[column] != task["id"]]
            return format_html_join(", ", "{}", ([self.task_link(task_id)] for task_id in ids))

        return {
            "ID": task["id"],
            "Status": ": ".join(filter(None, (labels.state(task), labels.discard_reason(task)))),
            "Why it waits": " ".join(task["waits"]),
            "Why it cannot be retried": retry_refusal if task["status"] in UNSUCCESSFUL else None,
            "Replaced by": self.task_link(task["superseded_by"]),
            "Copied to": links("copy_id"),
            "Copy of": links("original_id"),
            "Queue": f"{task['queue']}, with priority {task['priority']}",
            "Attempts": f"{task['attempt']} of {task['max_attempts']}",
            "Enqueued": moment(task["created_at"]),
            "Due": moment(task["run_after"]) if task["status"] == "READY" else None,
            "Expiry": moment(task["expires_at"]),
            "Started": moment(task["started_at"]),
            "Cancellation requested": moment(task["cancel_requested_at"]),
            "Finished": moment(task["finished_at"]),
            "Worker": task["worker"],
            "Unique key": task["active_key"],
            "Resource keys": ", ".join(task["resource_keys"] or ()),
            "Fairness key": task["fairness_key"],
        }

    def act(self, request: HttpRequest, offer: Offer) -> HttpResponse:
        if offer is RETRY and "from_task" in request.POST:
            offer = OFFERS[0]
        ids = selection(request, to_end=offer.action is Cancel)
        action = offer.action(backend_of(request), ids, posted_ids(request, "left_out"))
        back = self.task_url("change", ids[0]) if ids and "from_task" in request.POST else request.get_full_path()
        if "confirmed" not in request.POST:
            return self._confirm(request, offer, action, back)
        user, reason = str(request.user.get_username()), request.POST.get("reason", "")
        confirmed = set(request.POST["fingerprints"].split()) if "fingerprints" in request.POST else None
        self._report(request, action, list(action.perform(user, reason, confirmed, required_match(request))))
        return HttpResponseRedirect(back)

    def _confirm(self, request: HttpRequest, offer: Offer, action: Action, back: str) -> HttpResponse:
        fingerprints = action.fingerprints()  # first, so that they are not newer than the arguments on the page
        if not (tasks := Inspector(backend_of(request)).summaries(action.ids)):
            raise Refused("The selected tasks no longer exist.")
        rows = [
            {
                "task": self._identity(task),
                "state": stack(labels.state(task), labels.discard_reason(task)),
                "refusal": action.refusals.get(task["id"]),
                "warnings": action.warnings.get(task["id"]),
            }
            for task in tasks
        ]
        return self.render(
            request,
            "confirm",
            title=f"{offer.label}: {len(action.accepted)} task{pluralize(action.accepted)}",
            offer=offer,
            action=action,
            rows=sorted(rows, key=lambda row: (not row["warnings"], not row["refusal"])),
            warned=sum(map(bool, action.warnings.values())),
            fingerprints=fingerprints,
            consequences=action.consequences(),
            back=back,
            from_task="from_task" in request.POST,
        )

    def _report(self, request: HttpRequest, action: Action, outcomes: list[Outcome]) -> None:
        if done := sum(outcome.done for outcome in outcomes):
            self.message_user(request, f"{done} task{pluralize(done)} {action.done}.", messages.SUCCESS)
        remarks = defaultdict(list)
        for outcome in outcomes:
            if outcome.remark:
                remarks[outcome.remark, messages.WARNING if outcome.done else messages.ERROR].append(outcome.task_id)
        for (remark, level), ids in remarks.items():
            subject = f"Task {ids[0]}" if len(ids) == 1 else f"{len(ids)} tasks"
            self.message_user(request, f"{subject}: {remark}", level)


def stack(text: str | None, *details: str | None) -> Any:
    return format_html("{}{}", text, format_html_join("", " <small>{}</small>", ([d] for d in details if d)))


def shorten(text: str) -> str:
    return str(Truncator(text).chars(SHOWN_CHARACTERS))


def readable(document: str) -> str:
    with suppress(RecursionError):  # a stored value can be too deep to parse, but an envelope is flat
        if '"$pgqueue"' in document and is_envelope(value := loads(document)):
            return f"(encoded with key {value['key']})"
    return document


def locate(text: str) -> tuple[PgqueueBackend, Row]:
    """Returns the task with this ID and its backend. One backend's missing grant hides no other's tasks."""
    problem = Refused(f"There is no task {text}. It may have been pruned.")
    if task_id := parse_id(text):
        for backend in distinct_backends().values():
            try:
                if task := Inspector(backend).task(task_id):
                    return backend, task
            except Refused as refusal:
                problem = refusal
    raise problem
