-- Keys that outlast a change of their declaration.
alter table pgqueue.task_type add column former_keys jsonb;
comment on column pgqueue.task_type.former_keys is 'The earlier templates and selectors of the type''s keys; see _former_keys.';

alter type pgqueue._request add attribute own_spellings text[];
comment on column pgqueue._request.own_spellings is 'Set by _resolve if it has changed the spelling of a key: the request''s own active key and window key; see _respell_keys.';

-- A derived key is stored only as a hash, so the view derives it again, and shows it if it still has that hash. get_task reads it here.
-- A view cannot call _comparable, _derived_key and _lock_key, so it repeats them. The planner merges the subqueries, computes a key only
-- where the CASE reaches it, and drops the joins that a query does not need. A subquery in the select list would prevent parallel scans,
-- and Citus rejects a lateral one without FROM.
create or replace view pgqueue.task_view as
select t.namespace, t.id, t.name, t.queue, t.status, case when t.claimable is not true then t.waits_for end as waits_for, t.priority,
	t.attempt, t.max_attempts, t.run_after, t.scheduled_at, t.created_at,
	t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, '00000000-0000-0000-0000-000000000000') as lease_id, t.lease_number,
	coalesce(l.worker, t.worker) as worker, l.expires_at as lease_expires_at,
	coalesce(t.active_key, case when t.lock_key is null then null
		when t.key_name is not null
			and t.lock_key = encode(substring(sha256(convert_to(t.key_name || E'\x01' || t.shared_key, 'UTF8')) for 16), 'hex')::uuid
			then t.shared_key
		-- This also finds the key of a task that had finished before its type began to share keys.
		when t.lock_key = encode(substring(sha256(convert_to(t.name || E'\x01' || t.own_key, 'UTF8')) for 16), 'hex')::uuid then t.own_key
	end) as active_key,
	t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
from (
	select t.*, y.key_name,
		encode(sha256(convert_to(jsonb_build_array(t.namespace, t.name, t.queue, t.comparable)::text, 'UTF8')), 'hex') as own_key,
		encode(sha256(convert_to(jsonb_build_array(t.namespace, y.key_name, t.queue, t.comparable)::text, 'UTF8')), 'hex') as shared_key
	from (
		select namespace, id, name, queue, status, claimable, waits_for, priority, attempt, max_attempts, run_after, scheduled_at, created_at,
			started_at, finished_at, cancel_requested_at, lease_id, lease_number, worker, active_key, lock_key, payload, metadata,
			resource_keys, policy, result, progress,
			-- Every task with an envelope requires its key. Testing that first saves reading other payloads twice.
			case when policy ? 'requires' and payload ->> 'digest' <> '' and payload ->> '$pgqueue'
					= 'v1:' || left(encode(sha256(convert_to((payload ->> 'key') || ':' || (payload ->> 'digest'), 'UTF8')), 'hex'), 16)
				then jsonb_build_object('$pgqueue', payload -> 'digest') else payload end as comparable
		from pgqueue.task
	) t
	left join pgqueue.task_type y on y.namespace = t.namespace and y.name = t.name and y.key_name is not null
) t
left join pgqueue.lease l on l.namespace = t.namespace and l.id = t.lease_id;

-- Repairs that keep the newest payload of a key.
alter table pgqueue.task add column requested_at timestamptz;
comment on column pgqueue.task.requested_at is
'If the payload came from a LATEST request, the time of that request, which copies and imports keep. Otherwise null; see _payload_time.';

alter type pgqueue._request add attribute requested_at timestamptz;
comment on column pgqueue._request.requested_at is
'Of a copy or an import of a LATEST task: the time of its payload. It replaces or follows only an older one.';

create type pgqueue._origin as (id uuid, latest boolean, requested_at timestamptz, on_duplicate text);
comment on type pgqueue._origin is 'The field origin of an item of enqueue_many. on_duplicate is the one that the item was exported with.';

create type pgqueue.latest_task as (
	task_id uuid,
	status pgqueue.task_status,
	key_hash uuid,
	requested_at timestamptz,
	newer_id uuid,
	newer_status pgqueue.task_status
);
comment on type pgqueue.latest_task is 'How new the payload of a LATEST task is; see explain_latest.
Never null: task_id, status, key_hash, requested_at.';
comment on column pgqueue.latest_task.task_id is 'The task.';
comment on column pgqueue.latest_task.status is 'Its status.';
comment on column pgqueue.latest_task.key_hash is 'Identifies its active key.';
comment on column pgqueue.latest_task.requested_at is 'When its payload was requested. A copy or an import has the time of its original.';
comment on column pgqueue.latest_task.newer_id is 'The task with the newest payload for that key, if that is newer and not DISCARDED.';
comment on column pgqueue.latest_task.newer_status is 'That task''s status.';
comment on column pgqueue.copy_explanation.key_hashes is
'With resolve: identifies the copy''s window key, and its active key unless it is LATEST. Of two replacing copies that share one, the second is refused.';
comment on column pgqueue.copy_explanation.sequence_key is
'With resolve: the copy''s sequence key. Null if the copy would replace the payload of another task, which keeps its place.';

{{ .functions }}
