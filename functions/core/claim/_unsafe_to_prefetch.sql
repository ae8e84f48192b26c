{{- /* Whether the task t, which a claim at p_now has locked or started, must not be prefetched. That is so for:
  - a task on its last attempt, because a worker crash would use up that attempt although the task never ran
  - a task with resource keys, whose limits would count a start that has not happened
  - a suspect of an earlier crash (see _reap_tasks), which would be blamed for another crash although it was not running
  - a task that expires soon */ -}}
{{- define "cannot be prefetched" -}}
t.attempt + (t.status = 'READY')::integer >= t.max_attempts or t.resource_keys <> '{}'
					or t.crash_limit is not null or pgqueue._expires_soon(t.expires_at, p_now)
{{- end -}}
{{- /* The uncompressed size of a jsonb value, or 0 for null. The expression "value #> '{}'" decompresses it. */ -}}
{{- define "full size" -}}
coalesce(pg_column_size(case when pg_column_compression({{ . }}) is null then {{ . }} else {{ . }} #> '{}' end), 0)
{{- end -}}
-- Finds the tasks in p_claimed that must not be prefetched. A prefetched task waits inside the worker until a slot is free.
--
-- p_starting: how many tasks at the front of p_claimed are exempt from all checks, because they start immediately.
-- p_bytes: the budget for the payloads and metadata of the other tasks, or null for no limit.
-- p_batch: true if the tasks form a batch. A batch's tasks do not wait, so only the byte budget is checked, to limit the batch's size.
--
-- OUT ids: the tasks that the caller must unclaim, or null. They include the first task that exceeds the byte budget, and all after it.
-- OUT bytes_left: the unused part of p_bytes, negative if it was exceeded.
create or replace function pgqueue._unsafe_to_prefetch(
	p_namespace text, p_claimed pgqueue._claimed, p_starting integer, p_bytes bigint, p_batch boolean, p_now timestamptz,
	out ids uuid[], out bytes_left bigint)
returns record
language plpgsql
stable
as $$
declare
	c alias for p_claimed;
	v_task pgqueue.claimed_task;
begin
	if (c.deferred is not null or c.suspects or c.last_attempts) and not p_batch then
		select array_agg(p.id) into ids
		from unnest(c.tasks[p_starting + 1:]) p
		where (select {{ template "cannot be prefetched" }} from pgqueue.task_live t where t.namespace = p_namespace and t.id = p.id);
	end if;
	bytes_left := p_bytes - pg_column_size(c.tasks);
	if bytes_left >= 0 then
		perform from (select unnest(c.tasks) as task) t
		where coalesce(pg_column_compression((t.task).payload), pg_column_compression((t.task).metadata)) is not null
		limit 1;
	end if;
	-- The size of the whole array c.tasks is only a quick estimate. Measure the prefetched tasks one by one if that estimate exceeds
	-- p_bytes, or if the query above found a compressed payload or metadata value, which makes the estimate too low.
	if bytes_left < 0 or bytes_left >= 0 and found then
		bytes_left := p_bytes;
		foreach v_task in array c.tasks[p_starting + 1:] loop
			if bytes_left >= 0 then
				bytes_left := bytes_left - {{ template "full size" "v_task.payload" }} - {{ template "full size" "v_task.metadata" }};
			end if;
			if bytes_left < 0 then
				ids := ids || v_task.id;
			end if;
		end loop;
	end if;
end
$$;
