{{- define "match is required" }}current_setting('pgqueue.required_match', true) <> ''{{ end -}}
-- Returns those of the tasks that fail the search that this transaction has passed to require_match, or null if none does.
create or replace function pgqueue._unmatched_tasks(p_namespace text, p_task_ids uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_page_size constant integer := 10000;
	v_search jsonb;
	v_statuses text[];
	v_page uuid[];
	v_listed uuid[];
	v_part record;
	v_found pgqueue.task_page;
	v_unmatched uuid[];
begin
	if ({{ template "match is required" }}) is not true then
		return null;
	end if;
	v_search := current_setting('pgqueue.required_match')::jsonb;
	v_statuses := (v_search ->> 'statuses')::text[];
	for v_first in 1 .. coalesce(cardinality(p_task_ids), 0) by v_page_size loop
		v_page := p_task_ids[v_first:v_first + v_page_size - 1];
		-- A task in the wait list of a resource key matches both DUE and BLOCKED, because ending the task before it wakes it.
		v_listed := array(
			select i.id from unnest(v_page) i (id)
			cross join lateral (select o.waits_for from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t
			where v_statuses && '{DUE,BLOCKED}' and pgqueue._is_wait(t.waits_for, 'key'));
		for v_part in
			select p.*
			from (values (v_statuses, array(select unnest(v_page) except select unnest(v_listed))),
				(v_statuses || '{DUE,BLOCKED}'::text[], v_listed)) p (statuses, ids)
			where p.ids <> '{}'
		loop
			v_found := pgqueue.find_tasks(v_part.statuses, queue => v_search ->> 'queue', error => v_search ->> 'error',
				error_contains => v_search ->> 'error_contains', cause => v_search ->> 'cause',
				discard_reason => v_search ->> 'discard_reason', awaited_signal => v_search ->> 'awaited_signal',
				among => v_part.ids, max_tasks => v_page_size, namespace => p_namespace);
			if cardinality(v_found.task_ids) < cardinality(v_part.ids) then
				v_unmatched := v_unmatched || array(select unnest(v_part.ids) except select unnest(v_found.task_ids) order by 1);
			end if;
		end loop;
	end loop;
	return v_unmatched;
end
$$;
