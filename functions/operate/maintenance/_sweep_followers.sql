-- Repairs tasks that are blocked on a predecessor whose attempt has already ended.
--
-- An enqueue with on_duplicate => 'LATEST' creates a "follower" if the holder of its active key is running. The follower waits for that
-- running task, its "predecessor". Normally, the transaction that records the predecessor's outcome unblocks the follower. This function
-- handles the cases in which that transaction could not see or lock the follower:
-- - If the predecessor is settled or deleted, the follower is unblocked.
-- - If the predecessor is READY again, it is discarded as superseded, provided that the follower holds the active key and has not expired.
--   Only a LATEST follower does that. One that has taken the key of an expired or cancelled task goes on waiting if that task is retried.
-- p_isolate: see _run_batch.
create or replace function pgqueue._sweep_followers(p_sweep pgqueue._sweep, p_time_limit interval, p_isolate boolean default false)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s pgqueue._sweep := p_sweep;
	v_namespace constant text := s.namespace;
	v_now constant timestamptz := s.now;
	v_settled uuid[];
	v_ready uuid[];
	v_released record;
	v_superseded record;
begin
	if not s.searching then
		return s;
	end if;
	select array_agg(f.predecessor) filter (where (p.status in ('READY', 'RUNNING')) is not true),
		array_agg(r.id) filter (where r.id is not null)
	into v_settled, v_ready
	from (
		select t.id, t.lock_key, t.expires_at, t.requested_at, pgqueue._waited_task(t.waits_for) as predecessor
		from pgqueue.task_live t
		where t.namespace = v_namespace and pgqueue._is_wait(t.waits_for, 'task') and t.status = 'READY'
		order by t.waits_for
	) f
	left join lateral (select t.status from pgqueue.task_live t where t.namespace = v_namespace and t.id = f.predecessor limit 1) p on true
	left join lateral (
		select t.id
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.id = f.predecessor and t.status = 'READY' and p.status = 'READY'
			and f.requested_at is not null and not pgqueue._past_expiry(f.expires_at, v_now)
			and f.id = (select l.task_id from pgqueue.unique_lock l where l.namespace = v_namespace and l.key = f.lock_key)
			and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
		limit 1
		for no key update skip locked
	) r on true;
	if coalesce(v_settled, v_ready) is not null then
		v_released := pgqueue._run_slices(v_namespace, 'release followers', v_settled::text[], v_now, p_time_limit,
			p_isolate => p_isolate);
		v_superseded := pgqueue._run_slices(v_namespace, 'supersede', v_ready::text[], v_now, p_time_limit, p_isolate => p_isolate);
		s.woken := s.woken || v_released.woken || v_superseded.woken;
		s.unfinished := s.unfinished or v_released.unfinished or v_superseded.unfinished;
		s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
	end if;
	return s;
exception when {{ template "bad row" }} then
	if p_isolate then
		raise;
	end if;
	return pgqueue._sweep_followers(p_sweep, p_time_limit, true);
end
$$;
