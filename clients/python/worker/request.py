"""A task to enqueue later: in a batch, as a child or on a schedule."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Literal, TypeVar

from .arguments import OMITTED, as_members, as_object, as_text, invalid
from .errors import QueueError
from .key_checks import KeyChecks
from .times import Duration
from .values import Encoded

T = TypeVar("T")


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
    active_key: str | None = OMITTED
    window_key: str | None = OMITTED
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
    fairness_key: str | None = OMITTED
    sequence_key: str | None = OMITTED
    continue_sequence: bool | None = None
    metadata: object = None
    scheduled_at: datetime | None = None
    expires_at: datetime | None = None
    expires_after: Duration | None = None
    after: Sequence[int] | None = None  # in a batch: the 1-based positions of earlier requests that must end first
    needs_success: bool | None = None  # False starts the task whatever their outcome


def as_item(request: Request, checks: KeyChecks | None = None) -> Encoded:
    if not isinstance(request, Request):
        raise invalid("the request", request, "a Request")
    as_text("task_name", request.task_name)
    args = vars(request)
    item = as_object(as_members(args))
    if checks:
        checks.request(args)
    return item


def as_items(requests: Iterable[Request], checks: KeyChecks | None = None) -> list[Encoded]:
    return encode_each(lambda request: as_item(request, checks), requests)


def encode_each(encode: Callable[[T], Encoded], requests: Iterable[T]) -> list[Encoded]:
    items = []
    for ordinal, request in enumerate(requests, 1):
        try:
            items.append(encode(request))
        except QueueError as error:
            raise type(error)(f"item {ordinal}: {error}", detail={"ordinal": ordinal}) from error
    return items
