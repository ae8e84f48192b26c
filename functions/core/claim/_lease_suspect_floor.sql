-- Returns the number that a suspect's crash_limit must exceed for this lease to start that suspect. A suspect is a task that was running
-- when its worker crashed (see _reap_tasks). _suspect_floor computes the number from the suspects that are already running under the lease.
-- If none is running, this function also clears lease.suspects, so that later claims need not call it.
--
-- p_suspects is the value that the caller read from lease.suspects. The column is cleared only if it still has this value, because a
-- concurrent claim may have added a suspect.
create or replace function pgqueue._lease_suspect_floor(p_namespace text, p_lease_id uuid, p_suspects uuid[])
returns integer
language plpgsql
volatile
as $$
declare
	v_floor integer;
begin
	select pgqueue._suspect_floor(cardinality(s.ids), s.lowest) into v_floor
	from pgqueue._running_suspects(p_namespace, p_lease_id, null) s;
	if v_floor = 0 then
		update pgqueue.lease l set suspects = null where l.namespace = p_namespace and l.id = p_lease_id and l.suspects = p_suspects;
	end if;
	return v_floor;
end
$$;
