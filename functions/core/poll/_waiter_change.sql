-- Decides what a poll does about p_waiter, the waiter of its peers in one queue (see "Waking one worker" in README.md):
--
--   take     the polling worker becomes the waiter
--   pass     it stops being the waiter, in favor of an idle peer
--   extend   the waiter's time is nearly over, and begins again
--   null     nothing changes
--
-- p_waiter is null if there is none. p_me: the polling worker as a waiter, since now. p_state: its new lease.poll_state. p_served: whether
-- it has just claimed tasks from this queue. p_first: whether this is its first poll. p_exclusive: that field of its claim.
create or replace function pgqueue._waiter_change(
	p_waiter pgqueue._waiter, p_me pgqueue._waiter, p_state text, p_served boolean, p_first boolean, p_exclusive boolean)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	w alias for p_waiter;
begin
	if p_state = 'polling' then
		return case when w.until > p_me.since and not w.polling then 'take' end;
	elsif p_state <> 'waiting' then
		return case when w.lease_id = p_me.lease_id then 'pass' end;
	end if;
	return case
		-- A new worker takes over, because it may be replacing a waiter that has died.
		when (w.until > p_me.since) is not true or case when w.lease_id = p_me.lease_id then w.polling else p_first end then 'take'
		-- A waiter keeps its turn for a moment, so that it notices a stream of tasks. A worker that got tasks out of turn takes over,
		-- because the waiter may be dead. After an exclusive claim, a longer turn lets one worker fill up, for larger outcomes and claims.
		when p_served and p_me.since - w.since not between interval '0' and case when p_exclusive then interval '500 ms' else '20 ms' end
			then case when w.lease_id = p_me.lease_id then 'pass' else 'take' end
		when w.until - p_me.since < p_me.until - w.until then 'extend'
	end;
end
$$;
