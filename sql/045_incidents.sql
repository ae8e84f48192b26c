comment on column pgqueue.duplicate_explanation.key_hash is 'Identifies its active key. For a child that has none, it is the task''s ID.';
comment on column pgqueue.duplicate_explanation.holder_id is 'The pending task that holds that key. For a LATEST task, it must have a newer payload.';
comment on column pgqueue.duplicate_explanation.newer_id is 'The newest finished task with that key, if it is newer than this one. For the keyless child of a duplicate, the task that takes the parent''s place.';
comment on column pgqueue.duplicate_explanation.awaited is 'Whether it halts a sequence, or is a member or child of a task that has not succeeded. A parent that is a duplicate counts only if it is awaited too.';

-- lease_expires_at respects a task's own lease.
--
-- A derived key is stored only as a hash, so the view derives it again, and shows it if it still has that hash. get_task reads it here.
-- A view cannot call _comparable, _derived_key, _lock_key and _reclaimable_at, so it repeats them. The planner merges the subqueries,
-- computes a key only where the CASE reaches it, and drops the joins that a query does not need. A subquery in the select list would
-- prevent parallel scans, and Citus rejects a lateral one without FROM.
create or replace view pgqueue.task_view as
select t.namespace, t.id, t.name, t.queue, t.status, case when t.claimable is not true then t.waits_for end as waits_for, t.priority,
	t.attempt, t.max_attempts, t.run_after, t.scheduled_at, t.created_at,
	t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, '00000000-0000-0000-0000-000000000000') as lease_id, t.lease_number,
	coalesce(l.worker, t.worker) as worker,
	case when t.status = 'RUNNING' and coalesce(l.expires_at, l.lost_at) is not null
		then greatest(coalesce(l.expires_at, l.lost_at), l.renewed_at + (t.policy ->> 'lease')::bigint * interval '1 millisecond')
		else l.expires_at end as lease_expires_at,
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
comment on column pgqueue.task_view.lease_expires_at is
'When a RUNNING task can be reclaimed unless its worker sends a heartbeat: when the lease in lease_id expires, or later if the task has a longer lease of its own. Null if the worker has closed that lease.';

{{ .functions }}
