"""Turns a call of a task into a request. Enqueues, batches and schedules all use it, so their keys match."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

from django.utils import timezone

from ..arguments import as_json, as_members, as_object, check_kept, storable
from ..values import Encoded, plain_json
from .compat import Task, normalize_json
from .keys import active_key, check_names, check_present, choose
from .options import Options
from .uniqueness import uniqueness_of

SINGLE_KEYS = "sequence_key", "fairness_key"


class Policy:
    """What the requests for all calls of a task have in common."""

    def __init__(self, options: Options, task: Task) -> None:
        self.task, self.alias, self.name = task, options.alias, task.module_path
        run_after = task.run_after
        if run_after is not None and timezone.is_naive(run_after):  # USE_TZ is off
            run_after = timezone.make_aware(run_after, timezone.get_default_timezone())
        self.fields = fields = options.policy(self.name)
        fields |= {"task_name": self.name, "queue": task.queue_name, "priority": int(task.priority)}
        fields["run_after"] = run_after
        self._templates = {name: template for name in SINGLE_KEYS if (template := fields.pop(name, None))}
        self._resource_templates = fields.pop("resource_keys") if fields.get("resource_keys") else ()
        self._key_names: Sequence[str] | None = None
        if rule := uniqueness_of(options, task):
            self._key_names = rule.key
            fields |= {"unique": True, "on_duplicate": "LATEST" if rule.latest else None}
            if run_after is None:
                fields |= {"delay": rule.debounce, "delay_at_most": rule.max_delay}
        self.keyed_by_payload = rule is not None and rule.key is None

    @cached_property
    def members(self) -> str:
        return ", ".join(as_members(self.fields))

    def keys(self, args: Sequence[object], kwargs: Mapping[str, object]) -> dict[str, Any]:
        call = self.task, args, kwargs
        keys: dict[str, Any] = {name: template.render(*call) for name, template in self._templates.items()}
        if templates := self._resource_templates:
            keys["resource_keys"] = list(dict.fromkeys(template.render(*call) for template in templates))
        if self._key_names is not None:
            values = choose(self.task, self._key_names, args, kwargs)
            check_present(self.task, values, args, kwargs)
            keys["active_key"] = active_key(values)
        return keys


class Call:
    __slots__ = "_encoded", "_keys", "payload", "policy"

    def __init__(self, policy: Policy, args: Sequence[object], kwargs: Mapping[str, object]) -> None:
        self.policy = policy
        # SQL derives the key of a bare @unique from the task's name, its queue and this payload.
        self.payload = payload = {"backend": policy.alias, "args": args, "kwargs": kwargs}
        if text := plain_json(payload):
            payload["args"], self._encoded = list(args), storable("payload", text)
        else:
            payload |= {"args": normalize_json(args), "kwargs": normalize_json(kwargs)}
            self._encoded = as_json("payload", payload)  # keeps 1e16 a float
            check_kept(f"the arguments of {policy.name}", [args, kwargs])  # normalize_json drops data too
        self._keys = policy.keys(args, kwargs)

    def fields(self) -> dict[str, Any]:
        """The arguments of a Request."""
        return {**self.policy.fields, "payload": Encoded(self._encoded), **self._keys}

    def item(self) -> Encoded:
        """The same fields, as an item of a batch."""
        return as_object([self.policy.members, f'"payload": {self._encoded}', *as_members(self._keys)])


def check_keys(options: Options, task: Task) -> None:
    """Raises InvalidTask if the settings name a parameter that the task lacks."""
    policy = options.policy(task.module_path)
    for template in filter(None, [*map(policy.get, SINGLE_KEYS), *(policy.get("resource_keys") or ())]):
        check_names(task, template.names)
    if rule := uniqueness_of(options, task):
        check_names(task, rule.key or ())
