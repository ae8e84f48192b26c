-- Keys that outlast a change of their declaration.
alter table pgqueue.task_type add column former_keys jsonb;
comment on column pgqueue.task_type.former_keys is 'The earlier templates and selectors of the type''s keys; see _former_keys.';

alter type pgqueue._request add attribute own_spellings text[];
comment on column pgqueue._request.own_spellings is 'Set by _resolve if it has changed the spelling of a key: the request''s own active key and window key; see _respell_keys.';
-- A derived key is stored only as a hash, so the view derives it again, and shows it if it still has that hash. get_task reads it here.
-- A view cannot call _comparable, _derived_key and _lock_key, so it repeats them. The planner merges the subqueries, computes a key only
-- where the CASE reaches it, and drops the joins that a query does not need. A subquery in the select list would prevent parallel scans.
create or replace view pgqueue.task_view as
select t.namespace, t.id, t.name, t.queue, t.status, case when t.claimable is not true then t.waits_for end as waits_for, t.priority,
	t.attempt, t.max_attempts, t.run_after, t.scheduled_at, t.created_at,
	t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, '00000000-0000-0000-0000-000000000000') as lease_id, t.lease_number,
	coalesce(l.worker, t.worker) as worker, l.expires_at as lease_expires_at,
	coalesce(t.active_key, case when t.lock_key is null then null
		when y.key_name is not null
			and t.lock_key = encode(substring(sha256(convert_to(y.key_name || E'\x01' || k.shared, 'UTF8')) for 16), 'hex')::uuid then k.shared
		-- This also finds the key of a task that had finished before its type began to share keys.
		when t.lock_key = encode(substring(sha256(convert_to(t.name || E'\x01' || k.own, 'UTF8')) for 16), 'hex')::uuid then k.own
	end) as active_key,
	t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
from pgqueue.task t
left join pgqueue.lease l on l.namespace = t.namespace and l.id = t.lease_id
left join pgqueue.task_type y on y.namespace = t.namespace and y.name = t.name and y.key_name is not null
cross join lateral (
	-- Every task with an envelope requires its key. Testing that first saves reading other payloads twice.
	select case when t.policy ? 'requires' and t.payload ->> 'digest' <> '' and t.payload ->> '$pgqueue'
			= 'v1:' || left(encode(sha256(convert_to((t.payload ->> 'key') || ':' || (t.payload ->> 'digest'), 'UTF8')), 'hex'), 16)
		then jsonb_build_object('$pgqueue', t.payload -> 'digest') else t.payload end as comparable
) p
cross join lateral (
	select encode(sha256(convert_to(jsonb_build_array(t.namespace, t.name, t.queue, p.comparable)::text, 'UTF8')), 'hex') as own,
		encode(sha256(convert_to(jsonb_build_array(t.namespace, y.key_name, t.queue, p.comparable)::text, 'UTF8')), 'hex') as shared
) k;

{{ .functions }}
