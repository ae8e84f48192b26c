-- Whether the waiters of a resource key are read without this one, because it has expired and maintenance is about to discard it.
-- If maintenance is further behind, there can be any number of such tasks, and every call would read them all. They then keep their turn.
create or replace function pgqueue._just_expired(p_expires_at timestamptz, p_now timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_expires_at <= p_now and p_now - p_expires_at < interval '3 seconds') is true $$;
