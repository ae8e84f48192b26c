{{- /* The task given as the argument, as a _keyed_task. */ -}}
{{- define "keyed task" -}}
row({{ . }}.id, {{ . }}.lock_key, {{ template "payload time" . }})::pgqueue._keyed_task
{{- end -}}

-- Gives tasks that have ended without success their rows in failed_key. A task that was retried has one already. If it has
-- another key or payload by now, the row is reset. Otherwise its work no longer counts as done, because it may have taken a request
-- while it was pending. A row that needs no change is left out of the insert, which would wait for _record_successors.
create or replace function pgqueue._record_failed_keys(p_namespace text, p_tasks pgqueue._keyed_task[])
returns void
language plpgsql
volatile
strict
as $$
declare
	v_ids uuid[];
	v_keys uuid[];
	v_times timestamptz[];
begin
	select array_agg(t.task_id), array_agg(t.key), array_agg(t.requested_at) into v_ids, v_keys, v_times
	from unnest(p_tasks) t
	left join lateral (
		select o.key, o.requested_at, o.done from pgqueue.failed_key o where o.namespace = p_namespace and o.task_id = t.task_id limit 1
	) f on true
	where (f.key = t.key and f.requested_at = t.requested_at and not f.done) is not true;
	if v_ids is not null then
		insert into pgqueue.failed_key as o (namespace, task_id, key, requested_at)
		select p_namespace, t.id, t.key, t.requested_at from unnest(v_ids, v_keys, v_times) t (id, key, requested_at)
		on conflict (namespace, task_id) do update
		set key = excluded.key, requested_at = excluded.requested_at, done = false,
			newer_id = case when o.key = excluded.key and o.requested_at = excluded.requested_at then o.newer_id end;
	end if;
end
$$;
