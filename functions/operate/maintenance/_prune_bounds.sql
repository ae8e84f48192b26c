-- Returns the times at which searches for the oldest rows may start, or null if _renew_prune_bounds has saved none lately. The object has a
-- finished_at for each combination of queue, type and status, and an expires_at as 'windows'. Without a member, a search reads everything.
create or replace function pgqueue._prune_bounds(p_namespace text, p_now timestamptz)
returns jsonb
language plpgsql
stable
as $$
declare
	v_due timestamptz;
	v_position text;
begin
	select c.due_at, c.position into v_due, v_position from pgqueue.chore c
	where c.namespace = p_namespace and c.name between 'prune bounds' and 'prune bounds'
	order by c.name desc limit 1;
	return case when v_due > p_now and v_due <= p_now + {{ template "life of prune bounds" }} then v_position::jsonb end;
end
$$;
