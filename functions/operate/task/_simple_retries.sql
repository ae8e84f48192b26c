{{- /* Whether retry accepts the task o, and has no failure task to withdraw. The argument is the time. */ -}}
{{- define "needs no option" -}}
o.status in ('FAILED', 'LOST', 'DISCARDED') and o.failure_task_id is null
			and not pgqueue._past_expiry(o.expires_at, {{ . }})
{{- end -}}

-- Returns those of the tasks whose retry concerns no other task and needs no option, in input order, with the hashes of their active keys.
-- Both arrays are null if there are none. It takes no locks.
create or replace function pgqueue._simple_retries(
	p_namespace text, p_task_ids uuid[], p_now timestamptz, out ids uuid[], out lock_keys uuid[])
returns record
language plpgsql
stable
as $$
declare
	v_related constant uuid[] := array(
		select e.awaited_id from unnest(pgqueue._wait_edges(p_namespace, p_task_ids, true, 'UNFINISHED', 1)) e
		union
		select e.task_id from unnest(pgqueue._wait_edges(p_namespace, p_task_ids, false, 'UNFINISHED', 1)) e);
	v_tasks record;
begin
	select array_agg(i.id) as ids, array_agg(i.ordinal) as ordinals, array_agg(t.name::text) as names,
		array_agg(t.active_key::text) as keys, array_agg(t.lock_key) as hashes
	into v_tasks
	from (
		select u.id, min(u.ordinal) as ordinal from unnest(p_task_ids) with ordinality u (id, ordinal)
		where u.id not in (select unnest(v_related))
		group by u.id
	) i
	cross join lateral (
		select o.name, o.active_key, o.lock_key from pgqueue.task o
		where o.namespace = p_namespace and o.id = i.id
			and ({{ template "needs no option" "p_now" }} and {{ template "stands alone" }}) is true
		limit 1
	) t
	left join lateral (
		select o.task_id from pgqueue.failure_record o where o.namespace = p_namespace and o.task_id = i.id limit 1
	) f on true
	where f.task_id is null;
	select array_agg(t.id order by t.ordinal), array_agg(t.hash order by t.ordinal) into ids, lock_keys
	from unnest(v_tasks.ids, v_tasks.ordinals, v_tasks.hashes,
		pgqueue._hashes_for_retry(p_namespace, v_tasks.ids, v_tasks.names, v_tasks.keys, v_tasks.hashes)) t (id, ordinal, hash, in_use)
	where t.hash is not distinct from t.in_use;
end
$$;
