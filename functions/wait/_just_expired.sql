-- Whether a task expired less than 3 seconds ago. Queries for the first waiters of a resource key skip such tasks, because maintenance is
-- about to discard them. They do not skip older ones: if maintenance is behind, there can be any number, and every call would read them
-- all.
create or replace function pgqueue._just_expired(p_expires_at timestamptz, p_now timestamptz)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_expires_at <= p_now and p_now - p_expires_at < interval '3 seconds') is true $$;
