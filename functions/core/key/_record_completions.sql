-- Calls _record_successors for running tasks that are about to be completed and deleted.
create or replace function pgqueue._record_completions(p_namespace text, p_tasks pgqueue._ended_task[])
returns void
language plpgsql
volatile
{{ template "indexed profile" }}
as $$
declare
	v_keyed pgqueue._keyed_task[];
begin
	select array_agg({{ template "keyed task" "t" }}) into v_keyed
	from unnest(p_tasks) e
	cross join lateral ({{ template "open failed key" "e" }} order by o.key limit 1) f
	cross join lateral (
		select o.id, o.lock_key, o.requested_at, o.generation, o.created_at from pgqueue.task_live o
		where o.namespace = p_namespace and o.id = e.task_id and f.found
		limit 1
	) t;
	perform pgqueue._record_successors(p_namespace, v_keyed, true);
end
$$;
