{{- $vacant := "(w.until > p_me.since) is not true" -}}
{{- $waitsDifferently := "p_state <> 'waiting' or w.polling or w.within <> p_me.within" -}}
{{- $halfExpired := "w.until - p_me.since < p_me.until - w.until" -}}
{{- $turnIsOver := `p_me.since - w.since not between interval '0'
				and (case when p_exclusive then interval '500 ms' else '20 ms' end)` -}}
-- Decides what a poll does about p_waiter, the waiter of its peers in one queue, which is null if there is none (see README.md):
--
--   take     the polling worker becomes the waiter, because nobody who could take a task is notified
--   stream   it becomes a waiter that is not notified
--   leave    the waiter can take no task, so the turn passes to an idle peer, or to nobody
--   rotate   the turn passes to an idle peer, if there is one
--   extend   the waiter stays, and its time begins again
--   doubt    another worker has had the turn for a while, and yet this one got tasks
--   null     nothing changes
--
-- p_me: the polling worker as a waiter, since now. p_state: its new lease.poll_state. p_absent: as in _watch. p_served: whether it has just
-- claimed tasks from this queue. p_first: whether this is its first poll. p_exclusive: that field of its claim.
create or replace function pgqueue._waiter_change(
	p_waiter pgqueue._waiter, p_me pgqueue._waiter, p_state text, p_absent uuid[], p_served boolean, p_first boolean, p_exclusive boolean)
returns text
language plpgsql
immutable
parallel safe
as $$
declare
	w alias for p_waiter;
begin
	if {{ $vacant }} then
		return case when p_state = 'waiting' then 'take' end;
	elsif w.lease_id = p_me.lease_id then
		if {{ $waitsDifferently }} then
			return case when p_state = 'waiting' then 'take' when p_state <> 'polling' then 'leave' when not w.polling then 'stream' end;
		elsif p_served and w.since is not null then
			-- A waiter keeps its turn for a moment, so that it notices a stream of tasks. After an exclusive claim, a longer turn lets one
			-- worker fill up, for larger outcomes and claims.
			if {{ $turnIsOver }} then
				return 'rotate';
			end if;
		end if;
	elsif p_state = 'polling' and not w.polling then
		return 'stream';
	elsif w.lease_id = any (p_absent) or p_first and p_state = 'waiting' then -- a new worker may be replacing one that has died
		return case when p_state = 'waiting' then 'take' else 'leave' end;
	elsif p_served and p_me.since - w.since >= {{ template "time to answer" }} then
		return 'doubt';
	elsif w.since is null and p_state = 'waiting' then
		return 'extend';
	end if;
	return case when p_state = 'waiting' and {{ $halfExpired }} then 'extend' end;
end
$$;
