-- Returns the server's WAL timeline ID, which increases whenever a standby is promoted to primary. The timeline cannot change during a
-- session that can write, so the function is declared immutable, and plans keep its result as a constant.
create or replace function pgqueue._timeline()
returns integer
language plpgsql
immutable
as $$
begin
	return ('x' || left(pg_walfile_name('1/1'), 8))::bit(32)::integer;
exception when feature_not_supported or insufficient_privilege or object_not_in_prerequisite_state then
	-- Some managed servers do not allow pg_walfile_name, so assume the first timeline. On those servers, a lease number can be issued twice
	-- after a failover (see _next_lease_number and docs/reference/guarantees.md).
	return 1;
end
$$;
