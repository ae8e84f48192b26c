"""A task to enqueue later: in a batch, as a child or on a schedule."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, fields
from datetime import datetime
from functools import wraps
from typing import Any, Literal

from .arguments import as_object, as_text, invalid
from .errors import QueueError
from .key_checks import KeyChecks, none_keys
from .times import Duration


def noting_none_keys(cls: Any) -> Any:
    """Makes a request remember the keys that were passed as None, because omitted ones are None too."""
    init, count = cls.__init__, len(fields(cls))

    @wraps(init)
    def noting(self: object, *args: object, **options: object) -> None:
        init(self, *args, **options)
        is_copy = len(options) == count  # dataclasses.replace passes every field
        if not is_copy and (missing := none_keys(options)):
            vars(self)["_none_keys"] = missing

    cls.__init__ = noting
    return cls


@noting_none_keys
@dataclass(frozen=True)
class Request:
    """Has the options of enqueue(), except group_id, wait, namespace and strict_keys, which apply to a whole call."""

    task_name: str
    payload: object = None
    _: KW_ONLY
    unique: bool | None = None
    queue: str | None = None
    priority: int | None = None
    run_after: datetime | None = None
    delay: Duration | None = None
    active_key: str | None = None
    window_key: str | None = None
    window_length: Duration | None = None
    window_key_only: bool | None = None
    on_duplicate: Literal["REUSE", "LATEST", "BY_PAYLOAD"] | None = None
    delay_at_most: Duration | None = None
    max_attempts: int | None = None
    backoff: Duration | None = None
    max_backoff: Duration | None = None
    timeout: Duration | None = None
    lease: Duration | None = None
    resource_keys: list[str] | tuple[str, ...] | None = None
    resource_costs: Mapping[str, int] | None = None
    fairness_key: str | None = None
    sequence_key: str | None = None
    continue_sequence: bool | None = None
    metadata: object = None
    scheduled_at: datetime | None = None
    expires_at: datetime | None = None
    expires_after: Duration | None = None
    after: Sequence[int] | None = None  # in a batch: the 1-based positions of earlier requests that must end first
    needs_success: bool | None = None  # False starts the task whatever their outcome


def as_item(request: Request, checks: KeyChecks | None = None) -> dict[str, object]:
    if not isinstance(request, Request):
        raise invalid("the request", request, "a Request")
    as_text("task_name", request.task_name)
    args = dict(vars(request))
    missing = args.pop("_none_keys", ())
    item = as_object(args)
    if checks:
        checks.request(args, missing)
    return item


def as_items(requests: Iterable[Request], checks: KeyChecks | None = None) -> list[dict[str, object]]:
    items = []
    for ordinal, request in enumerate(requests, 1):
        try:
            items.append(as_item(request, checks))
        except QueueError as error:
            raise type(error)(f"item {ordinal}: {error}", detail={"ordinal": ordinal}) from error
    return items
