{{- /* Whether the payload of the task o is no newer than that of the task with the given ID. A payload that copy_task wrote is as old as
its original, and one that a producer has replaced counts as newer than any. IDs are ordered only by their first 6 bytes, the millisecond,
so a tie counts as newer too. */ -}}
{{- define "no newer than" -}}
(o.id = {{ . }} or (
			select s.id = {{ . }} or substr(uuid_send(s.id), 1, 6) < substr(uuid_send({{ . }}), 1, 6)
			from (
				select coalesce((
					select c.original_id from pgqueue.task_copy c
					where c.namespace = p_namespace and c.copy_id between o.id and o.id
						and c.copy_id <> '00000000-0000-0000-0000-000000000000'
						and coalesce(c.generation, c.copy_id) = coalesce(o.generation, o.id)
					order by c.copy_id limit 1), case when coalesce(o.generation, o.id) = o.id then o.id end)
			) s (id))) is true
{{- end -}}

-- Returns p_request, the LATEST request for a copy of the task p_task_id, with on_duplicate REUSE unless its key's holder has an older
-- payload. It locks the key, so that no producer gets in between. Because the caller has locked a task, it does not wait for the key.
create or replace function pgqueue._yield_to_newer(p_namespace text, p_task_id uuid, p_request pgqueue._request)
returns pgqueue._request
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_holder_id uuid;
begin
	select l.task_id into v_holder_id from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = r.lock_key for update nowait;
	if found then
		perform from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = v_holder_id and o.status in ('READY', 'RUNNING')
			and {{ template "no newer than" "p_task_id" }};
	end if;
	if not found then
		r.on_duplicate := 'REUSE';
	end if;
	return r;
exception when lock_not_available then
	r.refusal := pgqueue._race_error('busy', r.task_name, r.active_key);
	return r;
end
$$;
