-- Called by _enqueue when it holds the request's keys and is about to insert the task. A subscriber adds a reason for the task to wait.
-- p_follows: the running task that the new one must wait for (see _supersede and _take_expired_key), or null.
-- id, created_at: p_id and p_now, the task's ID and creation time, unless a subscriber has waited for a lock and renewed them.
-- waits: the reasons, in order.
create or replace function pgqueue._on_inserting(
	p_namespace text, p_request pgqueue._request, p_follows uuid, p_id uuid, p_now timestamptz,
	out id uuid, out created_at timestamptz, out waits text[])
returns record
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_turn record;
begin
	id := p_id;
	created_at := p_now;
	if r.sequence_key is not null then
		v_turn := pgqueue._join_sequence(p_namespace, r, p_id, p_now);
		id := v_turn.id;
		created_at := v_turn.created_at;
		waits := array[v_turn.reason];
	end if;
	if r.awaits is not null or p_follows is not null then
		waits := pgqueue._ordered_waits('READY', array[pgqueue._task_wait(p_follows), pgqueue._group_wait(id, r.awaits), waits[1]]);
	end if;
end
$$;
