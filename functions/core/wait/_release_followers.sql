-- Ends the wait of the followers of the settled tasks p_task_ids, and returns the queues to notify. A follower is a newer task with the
-- same active key, which starts only after the older task has settled (see _supersede and _take_expired_key). Each follower also inherits
-- the older task's retry backoff (see _inherit_backoff), and may get its signals (see _pass_signals). A follower is skipped if another
-- transaction has locked it or is sending it one of those signals, and maintenance releases it later.
create or replace function pgqueue._release_followers(p_namespace text, p_task_ids uuid[])
returns text[]
language plpgsql
volatile
as $$
declare
	v_follower record;
	v_woken text[];
begin
	for v_follower in
		select f.id, f.also_waits_for, i.id as predecessor
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select t.id, t.also_waits_for
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = pgqueue._task_wait(i.id) and t.status = 'READY'
				and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
			order by t.queue, t.priority desc, t.run_after, t.id -- This ORDER BY makes the planner use task_wait_idx.
			for no key update skip locked
		) f
	loop
		continue when not pgqueue._pass_signals(p_namespace, v_follower.predecessor, v_follower.id);
		perform pgqueue._inherit_backoff(p_namespace, v_follower.predecessor, v_follower.id);
		v_woken := v_woken || pgqueue._set_waits(p_namespace, v_follower.id, v_follower.also_waits_for);
	end loop;
	return v_woken;
end
$$;
