-- Returns the namespace's paused task types and fairness keys, each as the wait reason of the tasks that it blocks (see _pause_wait).
create or replace function pgqueue._current_pauses(p_namespace text)
returns text[]
language plpgsql
stable
as $$
begin
	return array(select pgqueue._pause_wait(p.kind, p.key) from pgqueue.pause p where p.namespace = p_namespace order by p.key, p.kind);
end
$$;
