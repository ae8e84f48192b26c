-- Returns whether a task expired less than 3 seconds ago. The query that reads a resource key's next waiting tasks (_wait_list_heads)
-- skips a task that has just expired, because maintenance is about to discard it. It does not skip tasks that expired earlier:
-- if maintenance is behind, there can be any number of those, and every query would have to read past them all.
create or replace function pgqueue._just_expired(p_expires_at timestamptz, p_now timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_expires_at <= p_now and p_now - p_expires_at < interval '3 seconds') is true $$;
