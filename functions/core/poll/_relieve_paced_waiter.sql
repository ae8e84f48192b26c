{{- $taskIsLate := "v_due <= c.now - v_turn.next_poll or v_due = c.now" -}}
-- For a poll without a free slot: passes on the turn of a paced waiter that is this worker, is full or does not poll. If there is no idle
-- peer, the next one takes it. p_turn is the result so far of _pass_paced_turn, whose arguments the others are.
--
-- Passing the turn takes a notification. So if p_pause is given, the waiter keeps it for as long as standby peers take the tasks in time.
create or replace function pgqueue._relieve_paced_waiter(
	p_claim pgqueue._claiming, p_queue text, p_turn pgqueue._paced_turn, p_watch pgqueue._watch, p_me pgqueue._waiter, p_pause interval)
returns pgqueue._paced_turn
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_turn alias for p_turn;
	v_namespace constant text := c.namespace;
	v_absent constant uuid[] := p_watch.absent;
	v_due constant timestamptz := pgqueue._first_due(c, c.queues); -- c.now if there are too many lanes to tell
	v_next pgqueue._waiter;
begin
	v_turn.next_poll := {{ template "standby pause" }};
	if p_pause is not null and ({{ $taskIsLate }}) is not true then
		perform from pgqueue.lease l
		where l.namespace = v_namespace and l.peer_key = p_me.peer_key and l.closed_at is null and l.expires_at > p_me.since
			and l.poll_state = 'standby' and l.id <> p_me.lease_id and (l.id = any (v_absent)) is not true
		order by l.id desc
		limit 1;
		if found then
			return v_turn;
		end if;
	end if;

	v_next := pgqueue._next_waiter(v_namespace, p_me, v_absent);
	v_next.polling := true;
	if v_next.lease_id is null then -- a waiter is stored nevertheless, to show that the other queues have none
		v_next.lease_id := '00000000-0000-0000-0000-000000000000'::uuid;
		v_next.since := null;
	end if;
	if not pgqueue._set_waiter(v_namespace, p_queue, c.peer_key, v_turn.waiter, v_next, p_watch, p_watch, c.now, p_paced => true) then
		return v_turn;
	end if;
	v_turn.waiter := v_next;
	v_turn.next_poll := null;
	if v_next.since is not null then -- for the second target, see _wake_waiter
		v_turn.notify := array[concat({{ template "lease mark" }}, v_next.lease_id)]
			|| case when c.exclusive is null and v_due <= pgqueue._now() then array[p_queue] end;
	end if;
	return v_turn;
end
$$;
