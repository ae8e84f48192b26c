-- Begins, continues or ends the watch for open transactions, and updates the absent peers (see README.md). p_queue is the peers' first
-- queue, which has p_waiter and p_watch. p_gap: true if open transactions may notify none of the peers, false if the poll has changed a
-- waiter without causing that, and otherwise null. p_missing: a waiter that has missed a task. p_paced: whether p_waiter is paced.
--
-- notify, next_poll: as in _update_waiters. settled: false if a change could not be written.
create or replace function pgqueue._update_watch(
	p_claim pgqueue._claiming, p_queue text, p_waiter pgqueue._waiter, p_paced boolean, p_watch pgqueue._watch, p_gap boolean,
	p_missing uuid, out notify text[], out next_poll interval, out settled boolean)
returns record
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	w alias for p_waiter;
	v_watch pgqueue._watch := row(c.peer_key, p_watch.open is true, coalesce(p_watch.since, c.now),
		/* absent */ nullif(array_remove(p_watch.absent, c.lease_id), '{}'))::pgqueue._watch;
begin
	if p_missing is not null then
		v_watch.absent := p_missing || array(
			select l.id from pgqueue.lease l where l.namespace = c.namespace and l.id = any (v_watch.absent) and l.expires_at > c.now);
	end if;
	if p_missing is not null or p_gap and w.lease_id is not null then
		v_watch.open := true;
		v_watch.since := c.now;
		-- Writers see this poll's changes only once it has committed, so it takes another poll to test for those that did not.
		next_poll := case when w.lease_id = c.lease_id then interval '0' end;
	elsif v_watch.open and w.lease_id = c.lease_id and not w.polling then
		v_watch.open := pgqueue._has_open_writers(c.namespace, c.queues);
		next_poll := case when v_watch.open then least(greatest(c.now - v_watch.since, interval '20 ms'), interval '250 ms')
			-- The last of them may have committed since this poll's claim.
			when c.ranges is not null or pgqueue._first_due(c, c.queues) < c.now + w.within then interval '0' end;
	end if;
	if v_watch.open and p_gap is not null and w.lease_id <> c.lease_id then
		notify := array_remove(array[pgqueue._waiters_to_wake(array[w], c.now, c.now)], null);
	end if;
	settled := coalesce(v_watch = p_watch, not v_watch.open)
		or pgqueue._set_waiter(c.namespace, p_queue, c.peer_key, w, w, p_watch, v_watch, c.now, p_paced);
end
$$;
