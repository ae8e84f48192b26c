-- Returns the namespace's paused task types and fairness keys. Each is formatted like the waits_for value of a task that the pause blocks,
-- for example 'pause type send_email' (see _pause_wait).
create or replace function pgqueue._current_pauses(p_namespace text)
returns text[]
language plpgsql
stable
as $$
begin
	return array(select pgqueue._pause_wait(p.kind, p.key) from pgqueue.pause p where p.namespace = p_namespace order by p.key, p.kind);
end
$$;
