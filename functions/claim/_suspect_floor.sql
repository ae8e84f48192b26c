-- Returns the number that a suspect's crash_limit must exceed for a lease to start it (see _reap_tasks). That is p_running, the number of
-- suspects already running under the lease. Once p_running has reached the lowest crash_limit among them (p_lowest_limit), it returns the
-- largest integer, so that no further suspect starts.
create or replace function pgqueue._suspect_floor(p_running integer, p_lowest_limit integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_running >= p_lowest_limit then 2147483647 else p_running end $$;
