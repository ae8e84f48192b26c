-- Tables and types for the lines of resource keys, for wake-ups and for the totals of steps. Tasks that are blocked keep their rows, and the
-- first claim of a key finds its lines.
create type pgqueue._line as (
	queue text collate "C",
	priority integer,
	due timestamptz,
	id uuid,
	other_key text,
	scout uuid,
	other_due timestamptz,
	other_id uuid
);
comment on type pgqueue._line is 'Where the tasks of one queue and priority that wait for a resource key begin in task_wait_idx.';
comment on column pgqueue._line.due is 'With id, a lower bound of the line''s tasks. Scans start there, past the dead entries.';
comment on column pgqueue._line.other_key is 'Another key that has blocked a task of this line.';
comment on column pgqueue._line.scout is 'That task. While other_key blocks it, scans skip the tasks that have other_key too.';
comment on column pgqueue._line.other_due is 'With other_id, a lower bound of the line''s tasks that do not have other_key.';

alter table pgqueue.resource_key add column lines pgqueue._line[], add column rate_bound boolean;
alter table pgqueue.resource_state add column lines pgqueue._line[], add column rate_bound boolean;
comment on column pgqueue.resource_key.lines is 'The key''s lines, or null if no claim has recorded them.';
comment on column pgqueue.resource_key.rate_bound is
'Whether the last claim left more slots free than the key''s rate can fill, so that an outcome need not wake a task.';
comment on column pgqueue.resource_state.floors is 'Unused. A publisher with an older schema still sends it.';
comment on column pgqueue.resource_state.checked_xid is 'Unused. A publisher with an older schema still sends it.';
comment on type pgqueue._wait_floor is 'The type of the unused column resource_state.floors.';

-- Every claim rewrites the holders, so do not compress them or move them out of the row while they fit into a page.
alter table pgqueue.resource_state set (toast_tuple_target = 8160);

create table pgqueue.resource_stall (
	namespace text collate "C" not null,
	key text collate "C" not null,
	id uuid not null,
	locker bigint,
	lines pgqueue._line[] not null,
	created_at timestamptz not null,
	primary key (namespace, key, id)
) with (vacuum_truncate = off);
comment on table pgqueue.resource_stall is
'The lines that tasks have joined while a stalled transaction had their resource key locked. The next claim that locks the key moves them into its state.';
comment on column pgqueue.resource_stall.locker is 'The stalled transaction, for which no other claim waits; null if it is inserting the key.';

alter type pgqueue._room drop attribute floors, drop attribute waiting, add attribute lines pgqueue._line[], add attribute stalls uuid[],
	add attribute ended uuid[], add attribute grows_at timestamptz;
comment on type pgqueue._room is 'The limits and state of a resource key; see _read_rooms.';

create type pgqueue._contender as (
	id uuid,
	row_id tid,
	queue text collate "C",
	priority integer,
	lane text collate "C",
	run_after timestamptz,
	keys text[],
	costs jsonb,
	line_key text,
	awake boolean,
	requeued_at timestamptz,
	expires_at timestamptz,
	picked boolean
);
comment on type pgqueue._contender is 'A READY task that competes for the slots of its resource keys.';
comment on column pgqueue._contender.line_key is 'The key in whose line it stands, if any.';
comment on column pgqueue._contender.awake is 'Whether it is claimable.';
comment on column pgqueue._contender.picked is 'Whether the current claim has locked it. Otherwise it competes only for line_key.';

alter type pgqueue._claimed drop attribute limited, add attribute deferred tid[], add attribute contenders pgqueue._contender[];
comment on type pgqueue._claimed is 'The tasks that one round of a claim has picked; see _start_tasks.';

alter type pgqueue._claiming drop attribute cut_short, add attribute next_poll interval, add attribute exclusive boolean,
	add attribute yielding boolean, add attribute gate bigint, add attribute queued boolean;
comment on column pgqueue._claiming.queued is 'If its gate was closed: whether it waited, instead of leaving the tasks to a peer that did.';
comment on column pgqueue._claiming.gate is 'The advisory lock that makes the polls of its peers wait, or null; see _await_gate.';
comment on column pgqueue._claiming.next_poll is 'How soon to claim again, because the claim has left a queue that may have more tasks.';
comment on column pgqueue._claiming.exclusive is 'Whether it holds a lock that other claims of the same tasks would have to wait for.';
comment on column pgqueue._claiming.yielding is 'Whether the last subscribers of _on_claimed leave the rest of the queue to the next claim.';

alter type pgqueue._claimed add attribute next_due timestamptz;
alter type pgqueue._claiming add attribute wait_for interval, add attribute next_due timestamptz;
comment on column pgqueue._claiming.next_due is
'When the first delayed task of the queues that it has searched is due: infinity if they have none, and -infinity if that is not known.';

alter table pgqueue.lease add column wait_for interval;
comment on column pgqueue.lease.wait_for is 'That argument of the last poll.';
comment on column pgqueue._waiter.since is 'When it became the waiter. Null if it has found no idle peer, and none has polled since.';

create type pgqueue._watch as (
	peer_key bigint,
	open boolean,
	since timestamptz,
	absent uuid[]
);
comment on type pgqueue._watch is 'Why the workers with one peer_key cannot rely on notifications alone.';
comment on column pgqueue._watch.open is 'Whether a transaction that will notify none of them may be open.';
comment on column pgqueue._watch.absent is 'The leases that get no turn until they poll again, because they have missed a task.';
alter table pgqueue.queue add column watches pgqueue._watch[];
comment on column pgqueue.queue.watches is 'The watches of the workers whose first queue, in byte order, is this one.';

alter table pgqueue.step add column total_bytes integer;
comment on column pgqueue.step.total_bytes is 'The bytes of this step and all earlier ones, including any that were deleted since.';

create or replace view pgqueue.task_view as
select t.namespace, t.id, t.name, t.queue, t.status, case when t.claimable is not true then t.waits_for end as waits_for, t.priority,
	t.attempt, t.max_attempts, t.run_after, t.scheduled_at, t.created_at,
	t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, '00000000-0000-0000-0000-000000000000') as lease_id, t.lease_number,
	coalesce(l.worker, t.worker) as worker, l.expires_at as lease_expires_at,
	-- A derived key is stored only as a hash (see _lock_key), so it is derived again, and shown if it still has that hash.
	coalesce(t.active_key, case when t.lock_key is null then null
		when t.lock_key = encode(substring(sha256(convert_to(t.name || E'\x01'
			|| encode(sha256(convert_to(jsonb_build_array(t.namespace, t.name, t.queue, t.payload)::text, 'UTF8')), 'hex'), 'UTF8')) for 16), 'hex')::uuid
		then encode(sha256(convert_to(jsonb_build_array(t.namespace, t.name, t.queue, t.payload)::text, 'UTF8')), 'hex') end) as active_key,
	t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
from pgqueue.task t
left join pgqueue.lease l on l.namespace = t.namespace and l.id = t.lease_id;
comment on column pgqueue.task_view.active_key is
'The explicit or derived active key. A derived key is null if the row no longer yields it, as after a move to another queue.';
