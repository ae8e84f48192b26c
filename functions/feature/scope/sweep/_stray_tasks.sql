-- Returns the rows of tasks that wait for the keys p_capacities ahead of their recorded wait lists, or null. That happens if a task's row
-- is edited by hand. It checks the first task of each key, unless an old snapshot makes that slow (see _cleanup_deferred).
create or replace function pgqueue._stray_tasks(p_namespace text, p_capacities pgqueue._key_capacity[])
returns tid[]
language plpgsql
stable
as $$
declare
	v_rows tid[];
begin
	if pgqueue._cleanup_deferred(p_namespace) then
		return null;
	end if;
	select array_agg(t.row_id) into v_rows
	from unnest(p_capacities) r
	cross join lateral (
		select o.ctid as row_id, o.queue, o.priority, o.run_after, o.id from pgqueue.task_live o
		where o.namespace = p_namespace and o.waits_for = pgqueue._key_wait(r.key)
		order by o.queue, o.priority desc, o.run_after, o.id limit 1
	) t
	where not exists (
		select from unnest(r.wait_lists) l where l.queue = t.queue and l.priority = t.priority and (l.due, l.id) <= (t.run_after, t.id));
	return v_rows;
end
$$;
