-- Returns the threshold for starting another suspect under a lease: a suspect may start only if its crash_limit is greater than the result.
-- A suspect is a task that was running when its worker crashed. Its crash_limit is the maximum number of suspects, including itself, that
-- may run together under one lease (see _reap_tasks).
--
-- Normally the result is p_running, the number of suspects already running under the lease. If p_running has reached the lowest crash_limit
-- of those running suspects (p_lowest_limit), the result is the largest integer, so that no further suspect starts.
create or replace function pgqueue._suspect_floor(p_running integer, p_lowest_limit integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_running >= p_lowest_limit then 2147483647 else p_running end $$;
