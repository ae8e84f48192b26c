-- Limits how many suspects run together under a lease. A suspect is a task that was running when its worker crashed (see _reap_tasks).
-- While a suspect runs, its lease may run at most crash_limit suspects, including that one. crash_limit is a column of the suspect's row.
--
-- p_tasks are the tasks that were just claimed. The function undoes the claim of each suspect whose start would exceed its own crash_limit
-- or that of a running suspect. Other workers can still claim those tasks. The function stores the IDs of the running suspects in
-- lease.suspects.
--
-- OUT tasks: the tasks that stay claimed.
-- OUT floor: the number that another suspect's crash_limit must exceed for this lease to start it (see _suspect_floor).
create or replace function pgqueue._isolate_suspects(
	p_namespace text, p_lease_id uuid, p_tasks pgqueue.claimed_task[], out tasks pgqueue.claimed_task[], out floor integer)
returns record
language plpgsql
volatile
as $$
declare
	v_running uuid[];
	v_lowest integer;
	v_task record;
	v_unclaimed uuid[];
begin
	-- Lock the lease's row to serialize concurrent claims under this lease. This may wait for a lease renewal while this transaction holds
	-- task locks. That wait cannot deadlock, because a renewal never locks a task.
	perform from pgqueue.lease l where l.namespace = p_namespace and l.id = p_lease_id for no key update;
	select s.ids, s.lowest into v_running, v_lowest
	from pgqueue._running_suspects(p_namespace, p_lease_id, array(select c.id from unnest(p_tasks) c)) s;
	for v_task in
		select c.id, t.crash_limit
		from unnest(p_tasks) with ordinality c
		cross join lateral (select o.crash_limit from pgqueue.task_live o where o.namespace = p_namespace and o.id = c.id limit 1) t
		where t.crash_limit is not null
		order by c.ordinality
	loop
		if v_task.crash_limit > pgqueue._suspect_floor(cardinality(v_running), v_lowest) then
			v_running := v_running || v_task.id;
			v_lowest := least(v_lowest, v_task.crash_limit);
		else
			v_unclaimed := v_unclaimed || v_task.id;
		end if;
	end loop;
	update pgqueue.lease l set suspects = v_running where l.namespace = p_namespace and l.id = p_lease_id;
	floor := pgqueue._suspect_floor(cardinality(v_running), v_lowest);
	tasks := pgqueue._unclaim_some(p_namespace, p_tasks, v_unclaimed);
end
$$;
