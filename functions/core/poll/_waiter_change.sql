-- Decides what a poll does about its peers' waiter w in one queue (see "Waking one worker" in README.md):
--
--   take     the polling worker becomes the waiter
--   pass     it stops being the waiter, in favor of an idle peer
--   extend   the waiter's time is nearly over, and begins again
--   null     nothing changes
--
-- w is null if there is no waiter. p_me: the polling worker as a waiter, since now. p_state: its new lease.poll_state. p_served: whether it
-- has just claimed tasks from this queue. p_first: whether this is its first poll.
create or replace function pgqueue._waiter_change(
	p_waiter pgqueue._waiter, p_me pgqueue._waiter, p_state text, p_served boolean, p_first boolean)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	w alias for p_waiter;
	v_mine constant boolean := w.lease_id = p_me.lease_id;
begin
	if p_state in ('busy', 'away') then
		return case when v_mine then 'pass' end;
	elsif (w.until > p_me.since) is not true then
		return case when p_state = 'waiting' then 'take' end;
	elsif p_state = 'polling' then
		return case when not w.polling then 'take' end;
	elsif v_mine and w.polling or p_first and not v_mine then
		-- A new worker takes over, because it may be replacing a waiter that has died.
		return 'take';
	elsif p_served and p_me.since - w.since not between interval '0' and interval '20 ms' then
		-- A waiter keeps its turn for a moment, so that it notices a stream of tasks. A worker that got tasks out of turn takes over,
		-- because the waiter may be dead.
		return case when v_mine then 'pass' else 'take' end;
	end if;
	return case when w.until - p_me.since < (p_me.until - p_me.since) / 2 then 'extend' end;
end
$$;
