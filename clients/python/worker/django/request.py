"""Turns a call of a task into a request. Enqueues, batches and schedules all use it, so their keys match."""

from collections.abc import Mapping, Sequence
from typing import Any

from django.utils import timezone

from ..arguments import as_json, check_kept
from ..request import Request
from ..values import Encoded
from .compat import Task, normalize_json
from .keys import active_key, check_names, check_present, choose
from .options import Options, Uniqueness
from .uniqueness import uniqueness_of

SINGLE_KEYS = "sequence_key", "fairness_key"


class Call:
    def __init__(self, options: Options, task: Task, args: Sequence[object], kwargs: Mapping[str, object]) -> None:
        self._options, self._task, self._args, self._kwargs = options, task, args, kwargs
        # SQL derives the key of a bare @unique from the task's name, its queue and this payload.
        self.payload = {"backend": options.alias, "args": normalize_json(args), "kwargs": normalize_json(kwargs)}
        encoded = Encoded(as_json("payload", self.payload))  # keeps 1e16 a float
        check_kept(f"the arguments of {task.module_path}", [args, kwargs])  # normalize_json drops data too
        run_after = task.run_after
        if run_after is not None and timezone.is_naive(run_after):  # USE_TZ is off
            run_after = timezone.make_aware(run_after, timezone.get_default_timezone())
        fields = self._policy()
        if rule := uniqueness_of(options, task):
            fields |= self._deduplication(rule)
        self.request = Request(
            task.module_path, encoded, queue=task.queue_name, priority=int(task.priority), run_after=run_after, **fields
        )

    def _policy(self) -> dict[str, Any]:
        fields, call = self._options.policy(self._task.module_path), (self._task, self._args, self._kwargs)
        for name in filter(fields.get, SINGLE_KEYS):
            fields[name] = fields[name].render(*call)
        if templates := fields.get("resource_keys"):
            fields["resource_keys"] = list(dict.fromkeys(template.render(*call) for template in templates))
        return {name: value for name, value in fields.items() if value is not None}

    def _deduplication(self, rule: Uniqueness) -> dict[str, Any]:
        fields: dict[str, Any] = {"unique": True, "on_duplicate": "LATEST" if rule.latest else None}
        if self._task.run_after is None:
            fields |= {"delay": rule.debounce, "delay_at_most": rule.max_delay}
        if rule.key is not None:
            values = choose(self._task, rule.key, self._args, self._kwargs)
            check_present(self._task, values, self._args, self._kwargs)
            fields["active_key"] = active_key(values)
        return fields


def check_keys(options: Options, task: Task) -> None:
    """Raises InvalidTask if the settings name a parameter that the task lacks."""
    policy = options.policy(task.module_path)
    for template in filter(None, [*map(policy.get, SINGLE_KEYS), *(policy.get("resource_keys") or ())]):
        check_names(task, template.names)
    if rule := uniqueness_of(options, task):
        check_names(task, rule.key or ())
