-- A lease can start another suspect only if that task's crash_limit is above this number. It is the number of running suspects, or the
-- largest integer once they have reached the lowest limit among them.
create or replace function pgqueue._suspect_floor(p_running integer, p_lowest_limit integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_running >= p_lowest_limit then 2147483647 else p_running end $$;
