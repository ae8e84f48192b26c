{{- /* The predicate of task_wait_group_idx, for the task t. Only a query that repeats it can use that index. */ -}}
{{- define "waits for a key" }}starts_with(t.waits_for, 'key '){{ end -}}
-- Returns the wait reason (see _is_wait) of a task that waits for the concurrency or rate limit of the resource key p_key.
create or replace function pgqueue._key_wait(p_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'key ' || p_key $$;
