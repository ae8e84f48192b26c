{{- /* How far a claim of this many tasks looks into a wait list: far enough for itself and the next one, which wakes further tasks. */ -}}
{{- define "lookahead" }}least(8 + 2 * {{ . }}, {{ template "max capacity" }}){{ end -}}
-- Wakes the tasks that fit into the free capacity of p_keys, among the first p_limit of each wait list. Returns the queues to notify, or
-- null if it woke none. It locks no key, because only a claim decides whether a task starts.
create or replace function pgqueue._wake_fitting(p_namespace text, p_keys text[], p_limit integer, p_now timestamptz)
returns text[]
language plpgsql
volatile
strict
as $$
declare
	-- One expression has one snapshot, so a task that starts meanwhile counts either in its wait list or as a holder.
	v_rows constant tid[] := pgqueue._tasks_to_wake(p_namespace,
		pgqueue._read_capacities(p_namespace, pgqueue._no_slot_requests(p_keys), p_now, true), p_limit, p_now);
begin
	return pgqueue._wake_tasks(p_namespace, v_rows, true);
end
$$;
