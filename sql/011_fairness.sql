-- Fair scheduling. The claim index gains the column lane, see after/011_*.

alter table pgqueue.task
	add column fairness_key text collate "C",
	add column lane text collate "C" not null default 'u';
comment on column pgqueue.task.fairness_key is 'Within a queue and priority, the keys that have due tasks take turns.';
comment on column pgqueue.task.lane is
'The task''s range of task_claim_idx. u: it has no fairness key. k followed by the key: it is due. t (timers): it has a key, and may not be due yet.';

alter table pgqueue.task_type add column fairness_key text;
comment on column pgqueue.task_type.fairness_key is 'A literal key, or a template such as tenant:{$.tenant_id}.';

alter type pgqueue.task_explanation add attribute fairness_key text;
comment on column pgqueue.task_explanation.fairness_key is 'The task''s fairness key; null if it has none.';

alter type pgqueue._request add attribute fairness_key text;
alter type pgqueue._claimed add attribute keyed_priority integer, add attribute promoted boolean;
comment on column pgqueue._claimed.keyed_priority is 'The lowest priority at which lanes took turns; null if the claim met no fairness key.';
comment on column pgqueue._claimed.promoted is 'True if it locked due tasks without claiming them, so that other claims may have skipped them.';

create table pgqueue.fairness_weight (
	namespace text collate "C" not null,
	key text collate "C" not null,
	weight integer not null,
	primary key (namespace, key)
);
comment on table pgqueue.fairness_weight is 'Weights of fairness keys and of classes such as tenant:*. Write it with set_fairness_weight.';

create type pgqueue._lane_head as (
	lane text collate "C",
	run_after timestamptz,
	id uuid
);
comment on type pgqueue._lane_head is 'The position of the first task of a lane in task_claim_idx.';

create table pgqueue.rotation (
	namespace text collate "C" not null,
	queue text collate "C" not null,
	priority integer not null,
	task_names_hash bigint not null,
	slot integer not null,
	used_at timestamptz not null,
	lane text collate "C" not null,
	served integer not null,
	limited_task_id uuid,
	heads pgqueue._lane_head[],
	heads_at timestamptz,
	first_timer timestamptz,
	first_timer_at timestamptz,
	primary key (namespace, queue, priority, task_names_hash, slot, used_at)
) with (fillfactor = 50, autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
comment on table pgqueue.rotation is 'Cursors of the round robin over lanes. Concurrent claims use different slots. Deleting a row only restarts its round.';
comment on column pgqueue.rotation.task_names_hash is 'Leases with different task types see different lanes. With a shared cursor they could skip each other''s lanes forever.';
comment on column pgqueue.rotation.used_at is 'In whole seconds. It is in the key so that a lookup passes at most a second of row versions under an old snapshot.';
comment on column pgqueue.rotation.served is 'How many tasks the lane has had in its current turn.';
comment on column pgqueue.rotation.limited_task_id is 'The last task claimed, if it has resource keys. If they blocked it, the turn is over.';
comment on column pgqueue.rotation.heads is 'The lanes that had due tasks at heads_at. Cached for a second when finding them is expensive.';
comment on column pgqueue.rotation.first_timer is 'The same cache for the timer lane: at first_timer_at, no task was due earlier.';

create type pgqueue.weight_rule as (
	key text,
	weight integer
);
comment on type pgqueue.weight_rule is 'The weight of a fairness key or class, see list_fairness_weights.
Never null: key, weight.';

create type pgqueue.fairness_stat as (
	queue text,
	key text,
	weight integer,
	ready bigint,
	blocked bigint,
	scheduled bigint,
	running bigint,
	longest_wait interval
);
comment on type pgqueue.fairness_stat is 'The pending tasks of one fairness key in one queue, see list_fairness_keys. key is null for the tasks without one.
Never null: queue, weight, ready, blocked, scheduled, running.';
comment on column pgqueue.fairness_stat.ready is 'The backlog: READY tasks that are due.';
comment on column pgqueue.fairness_stat.blocked is 'Those of the ready tasks that wait for something other than a worker, such as a resource key.';
comment on column pgqueue.fairness_stat.longest_wait is 'How long the oldest task that waits for a worker or a resource key has been due; null if there is none.';

{{ .functions }}
