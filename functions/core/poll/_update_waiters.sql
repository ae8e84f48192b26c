-- Brings the waiters of a lease's queues, and its own poll_state, up to date after the claim p_claim (see "Waking one worker" in
-- README.md). It writes only what has changed, and skips rows that are locked. p_state: the new poll_state. p_wait_for and p_routine: as in
-- poll.
--
-- notify: what the caller must pass to _notify. timed: the queues for whose delayed tasks this worker must set a timer. next_poll: how soon
-- it must poll again because of these changes, or null.
create or replace function pgqueue._update_waiters(
	p_claim pgqueue._claiming, p_state text, p_wait_for interval, p_routine boolean,
	out notify text[], out timed text[], out next_poll interval)
returns record
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	-- A waiter lasts for longer in a long list of queues, because extending it writes each of them.
	v_me pgqueue._waiter := row(c.peer_key, c.lease_id, p_state = 'polling', c.now,
		c.now + make_interval(secs => greatest(60, cardinality(c.queues), 2 * date_part('epoch', p_wait_for))),
		p_wait_for)::pgqueue._waiter;
	v_queue text;
	v_waiters pgqueue._waiter[];
	v_has_tasks boolean;
	w pgqueue._waiter;
	v_change text;
	v_new pgqueue._waiter;
	v_next pgqueue._waiter;
	v_passed text[];
	v_settled boolean := true;
begin
	if c.peer_key is null then
		v_me.peer_key := pgqueue._peer_key(c.queues, coalesce(c.lease_names, c.task_names), c.batch_names);
	end if;
	foreach v_queue in array case when cardinality(c.queues) > {{ template "few queues" }}
			then pgqueue._queues_to_check(c, v_me, p_state) else c.queues end loop
		select (
				select q.waiters from pgqueue.queue q where q.namespace = c.namespace and q.name between v_queue and v_queue
				order by q.name desc limit 1
			), v_queue = '*' or c.ranges is not null or (
				select true from pgqueue.task_live t where t.namespace = c.namespace and t.queue = v_queue and t.claimable limit 1)
		into v_waiters, v_has_tasks;
		w := pgqueue._waiter_of(v_waiters, v_me.peer_key);
		v_change := pgqueue._waiter_change(w, v_me, p_state, v_queue = any (c.served), c.poll_state is null, c.exclusive);
		if v_change is not null then
			v_new := v_me;
			if v_change = 'extend' then
				v_new := w;
				v_new.until := v_me.until;
			elsif v_change = 'pass' then
				if v_next.peer_key is null then
					v_next := row(v_me.peer_key, pgqueue._next_waiter(c.namespace, v_me.peer_key, c.lease_id, c.now), false, c.now,
						v_me.until, w.within)::pgqueue._waiter;
				end if;
				v_new := v_next;
			elsif v_me.polling then
				v_new.within := w.within; -- for the peer that comes next
			end if;
			if v_new.lease_id is null and p_state = 'waiting' then
				null; -- no peer is idle, so this worker keeps its turn
			elsif not pgqueue._set_waiter(c.namespace, v_queue, w, v_new, c.now) then
				v_settled := false;
			else
				if v_change = 'pass' and v_new.lease_id is not null and v_has_tasks then
					v_passed := v_passed || v_queue;
				elsif v_change = 'take' and not v_me.polling and (w.polling or w.until <= c.now or c.poll_state is null) is not false then
					next_poll := interval '0'; -- for the tasks that were enqueued without waking anyone since this claim
				end if;
				w := v_new;
			end if;
		end if;
		if v_has_tasks then
			if c.max_tasks = 0 and v_change is null then -- this worker was woken for a task just before it lost its turn
				notify := notify || array_remove(array[pgqueue._waiters_to_wake(array[w], c.now, c.now)], null);
			elsif p_state <> 'polling' and (p_routine and p_state = 'waiting' and w.lease_id <> c.lease_id) is not true then
				timed := timed || v_queue;
			end if;
		end if;
	end loop;
	if v_passed is not null then
		notify := notify || pgqueue._wake_peers(c, v_passed, v_next, p_state = 'waiting');
	end if;
	if p_state is distinct from c.poll_state or not v_settled then
		if p_state = 'waiting' or not v_settled then
			-- Look again soon: either a row was locked, or a waiter that is leaving at this moment does not see this worker yet.
			next_poll := least(next_poll, interval '50 ms' + interval '200 ms' * random());
		end if;
		if not v_settled then
			p_state := 'unsettled';
		end if;
		if p_state is distinct from c.poll_state then
			perform pgqueue._set_poll_state(c.namespace, c.lease_id, v_me.peer_key, p_state);
		end if;
	end if;
end
$$;
