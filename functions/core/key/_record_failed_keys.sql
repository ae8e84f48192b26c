{{- /* The task given as the argument, as a _keyed_task. */ -}}
{{- define "keyed task" -}}
row({{ . }}.id, {{ . }}.lock_key, {{ template "payload time" . }})::pgqueue._keyed_task
{{- end -}}

-- Gives tasks that have ended without success their rows in failed_key. A task that was retried has one already, and keeps what it says
-- unless the task has another key or payload by now. Such a row is left out of the insert, which would wait for _record_successors.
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
		select o.key, o.requested_at from pgqueue.failed_key o where o.namespace = p_namespace and o.task_id = t.task_id limit 1
	) f on true
	where (f.key = t.key and f.requested_at = t.requested_at) is not true;
	if v_ids is not null then
		insert into pgqueue.failed_key (namespace, task_id, key, requested_at)
		select p_namespace, t.id, t.key, t.requested_at from unnest(v_ids, v_keys, v_times) t (id, key, requested_at)
		on conflict (namespace, task_id) do update
		set key = excluded.key, requested_at = excluded.requested_at, newer_id = null, done = false;
	end if;
end
$$;
