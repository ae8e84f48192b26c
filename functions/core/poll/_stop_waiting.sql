-- Gives up the turns of a lease that is being closed, and returns what the caller must pass to _notify.
-- p_last: whether there will be no other call. It then waits briefly for the polls of peers, which may be passing it a turn.
create or replace function pgqueue._stop_waiting(p_namespace text, p_lease_id uuid, p_now timestamptz, p_last boolean)
returns text[]
language plpgsql
volatile
as $$
declare
	c pgqueue._claiming;
	v_first text;
	v_lock_timeout text;
begin
	select p_namespace, l.id, p_now, coalesce(l.queues, '{default}'), coalesce(l.claim_filter, l.task_names), l.peer_key, l.poll_state
	into c.namespace, c.lease_id, c.now, c.queues, c.task_names, c.peer_key, c.poll_state
	from pgqueue.lease l
	where l.namespace = p_namespace and l.id = p_lease_id and l.poll_state is not null;
	if not found then
		return null;
	end if;
	if p_last then
		v_first := (select min(q collate "C") from unnest(c.queues) q);
		begin
			v_lock_timeout := pgqueue._swap_lock_timeout('100ms');
			perform from pgqueue.queue q where q.namespace = p_namespace and q.name = v_first for no key update;
			perform pgqueue._set_lock_timeout(v_lock_timeout);
		exception when lock_not_available or deadlock_detected then
			c.poll_state := 'unsettled'; -- a turn that it keeps ends like that of a dead worker
		end;
	end if;
	c.ranges := (pgqueue._load_position(p_namespace, c.queues, c.task_names, p_now)).ranges;
	return (pgqueue._update_waiters(c, 'away', null, false)).notify;
end
$$;
