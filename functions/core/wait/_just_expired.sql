-- Returns whether a task expired less than 3 seconds ago. The queries that pick a resource key's next waiting tasks (_first_waiters and
-- _wake_first) skip a task that has just expired, because maintenance is about to discard it. They do not skip tasks that expired earlier:
-- if maintenance is behind, there can be any number of those, and every query would have to read past them all.
create or replace function pgqueue._just_expired(p_expires_at timestamptz, p_now timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_expires_at <= p_now and p_now - p_expires_at < interval '3 seconds') is true $$;
